-- The functions that inspect and configure a queue, and that retry or delete jobs. It is a part of queue.lua, and needs queue_links.lua.

local function delete_job(queue, job)
  redis.call('HDEL', queue.key .. ':jobs', job.id)
  redis.call('HDEL', queue.key .. ':payloads', job.id)
  announce_end(queue, job, 'removed')
  return true
end

-- A job whose parent was removed can never run. It goes behind the other dead letters, so that it does not keep them from being retried.
local function revive(queue, job)
  local needed = parents_needed(queue, job)
  if needed < 0 then
    enter_state(queue, job, 'dead', queue.now + 1)
    return false
  end
  job.attempt, job.suspect = 0, job.crashes > 1
  enter_state(queue, job, needed > 0 and 'blocked' or 'waiting', queue.now)
  return true
end

local function for_dead_letters(change)
  return function(keys, arguments)
    local queue, ids, usage = open_queue(object_key(keys)), {}, 'COUNT and a number, or ID and an id for each of up to ' .. batch_max .. ' jobs'
    local dead, changed = queue.key .. ':dead', 0
    expect_arguments(arguments, 2, 2 * batch_max, usage)
    if arguments[1] == 'COUNT' and #arguments == 2 then
      ids = redis.call('ZRANGE', dead, '0', whole_number(arguments[2], 'the count', 1, batch_max) - 1)
    else
      for i = 1, #arguments, 2 do
        ids[#ids + 1] = arguments[i] == 'ID' and checked_id(arguments[i + 1]) or refuse('INVALID', 'the function takes ' .. usage)
      end
    end
    for i, job in ipairs(load_jobs(queue, ids)) do
      if redis.call('ZREM', dead, ids[i]) == 1 and job and change(queue, job) then
        changed = changed + 1
      end
    end
    close_queue(queue)
    return {changed, redis.call('ZCARD', dead)}
  end
end

local function remove(keys, arguments)
  expect_arguments(arguments, 1, 1, 'the id of a job')
  local queue, id = open_queue(object_key(keys)), checked_id(arguments[1])
  local job = load_jobs(queue, {id})[1]
  if not job then
    local had_result = has_result(queue, id)
    redis.call('ZREM', queue.key .. ':done', id)
    redis.call('HDEL', queue.key .. ':results', id)
    return had_result and 1 or 0
  end
  leave_place(queue, job)
  delete_job(queue, job)
  close_queue(queue)
  return 1
end

local function inspect(keys, arguments)
  expect_arguments(arguments, 0, 0, 'no arguments')
  local queue = open_queue(object_key(keys))
  local function count(suffix, after)
    return redis.call('ZCOUNT', queue.key .. suffix, after and '(' .. digits(after) or '-inf', '+inf')
  end
  local delayed = count(':delayed', queue.now)
  return {'waiting', count(':waiting') + count(':suspects') + count(':delayed') - delayed, 'delayed', delayed, 'running', count(':running'),
          'dead', count(':dead'), 'done', count(':done', queue.now - queue.retention), 'max_length', queue.max_length, 'attempts', queue.attempts,
          'backoff', queue.backoff, 'max_backoff', queue.max_backoff, 'timeout', queue.timeout, 'retention', queue.retention,
          'max_results', queue.max_results, 'now', queue.now, 'blocked', count(':blocked')}
end

local function configure(keys, arguments)
  local key = object_key(keys)
  local most = {max_length = 1e12, attempts = 1e6, backoff = duration_max, max_backoff = duration_max, timeout = duration_max, retention = duration_max,
                max_results = 1e12}
  expect_arguments(arguments, 0, 64, 'a name and a value for each setting')
  for i = 1, #arguments, 2 do
    local name = arguments[i]
    if not most[name] then
      refuse('INVALID', 'the settings are max_length, attempts, backoff, max_backoff, timeout, retention and max_results')
    elseif arguments[i + 1] ~= 'default' then
      whole_number(arguments[i + 1], name, name == 'attempts' and 1 or 0, most[name])
    end
  end
  local before = open_queue(key)
  for i = 1, #arguments, 2 do
    if arguments[i + 1] == 'default' then
      redis.call('HDEL', key, arguments[i])
    else
      redis.call('HSET', key, arguments[i], arguments[i + 1])
    end
  end
  local queue = open_queue(key)
  if queue.retention ~= before.retention or queue.max_results ~= before.max_results then
    trim_results(queue, batch_max)
  end
  if before.max_length > 0 and queue.max_length ~= before.max_length then
    signal(key .. ':room')
  end
  return inspect(keys, {})
end

local function describe(queue, job, payload_max)
  local payload = job.size <= payload_max and redis.call('HGET', queue.key .. ':payloads', job.id) or ''
  local state = job.state == 'delayed' and job.at <= queue.now and 'waiting' or job.state
  return {job.id, state, job.priority, job.attempt, job.put_at, state == 'waiting' and 0 or job.at, job.worker, job.error, job.size, payload,
          job.progress or '', math.max(0, parents_needed(queue, job))}
end

local function describe_one(keys, arguments)
  expect_arguments(arguments, 1, 1, 'the id of a job')
  local queue, id = open_queue(object_key(keys)), checked_id(arguments[1])
  local job = load_jobs(queue, {id})[1]
  if job then
    local description, parents = describe(queue, job, data_max), redis.call('HGET', queue.key .. ':parents', job.order)
    description[#description + 1] = parents and cmsgpack.unpack(parents) or {}
    return description
  end
  local text = stored_result(queue, id)
  return {id, 'done', 0, 0, 0, tonumber(redis.call('ZSCORE', queue.key .. ':done', id)), '', '', #text, text, '', 0, {}}
end

local function list(keys, arguments)
  expect_arguments(arguments, 3, 3, 'a state, an offset and a count')
  local queue, state = open_queue(object_key(keys)), arguments[1]
  local offset, count = whole_number(arguments[2], 'the offset', 0, 1e12), whole_number(arguments[3], 'the count', 1, batch_max)
  local key, ids, found = queue.key, {}, {}
  -- Lists the ranks from `first` to before `last` of a set, as far as they are within the page.
  local function add(suffix, first, last, prefix_width)
    last = last or redis.call('ZCARD', key .. suffix)
    local from, to = first + offset, math.min(last, first + offset + count - #ids)
    for _, member in ipairs(from < to and redis.call('ZRANGE', key .. suffix, from, to - 1) or {}) do
      ids[#ids + 1] = string.sub(member, (prefix_width or 0) + 1)
    end
    offset = math.max(0, from - last)
  end
  local due = redis.call('ZCOUNT', key .. ':delayed', '-inf', queue.now)
  if state == 'waiting' then
    add(':suspects', 0, nil, order_width)
    add(':waiting', 0, nil, order_width)
    add(':delayed', 0, due)
  elseif state == 'delayed' or state == 'blocked' or state == 'running' or state == 'dead' then
    add(':' .. state, state == 'delayed' and due or 0)
  else
    refuse('INVALID', 'the state must be waiting, delayed, blocked, running or dead')
  end
  for _, job in ipairs(load_jobs(queue, ids)) do
    found[#found + 1] = job and describe(queue, job, 1024) or nil
  end
  return found
end
