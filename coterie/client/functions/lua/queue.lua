#!lua name=coterie_queue_v1
--#include common.lua
--#include queue_core.lua
--#include queue_states.lua
--#include queue_links.lua
--#include queue_admin.lua

-- A work queue. The key is coterie:queue:{NAME}, and durations are in milliseconds. docs/recipes/queue.md has the details.
--
--   put [ID id] [option value]... PAYLOAD data ...    -> {{id, added}, ...}; all or nothing. FULL: block on KEY:room
--   link ... [AFTER id]... PAYLOAD data ...           -> as put, for jobs that wait for others
--   take worker ttl count [SUSPECT 0] [WAKE 1] [ACK|FAIL|REJECT|RELEASE id token text]...
--                                                     -> {{{id, payload, token, attempt, timeout, suspect}, ...}, wait, schedule_due, {state, ...}}
--                                                        With too few jobs: block on KEY:wake for at most `wait`
--   renew ttl id token [id token]...                  -> {1 or 0, ...}
--   ack|fail|reject|release id token [text]           -> the job's new state, or the error LOST
--   progress id token text                            -> 1, or the error LOST
--   result id                                         -> {state, result or error, wait}. If wait > 0: XREAD BLOCK wait STREAMS KEY:end:ID 0
--   retry|purge COUNT n | ID id [ID id]...            -> {dead letters changed, dead letters left}
--   remove id                                         -> 1 or 0
--   configure [setting value]...                      -> as inspect
--   inspect                                           -> {name, number, ...}
--   list state offset count;  job id                  -> descriptions of jobs; one of them
--   blocked offset count                              -> as list

local function holds(queue, job, token)
  return job and job.state == 'running' and job.token == token and job.at > queue.now
end

-- The caller has held a job since `started_at`, and so could not ask for the runs that have fallen due: see schedule.lua.
local function note_busy_worker(queue, started_at)
  local busy = queue.key .. ':schedules:busy'
  if not started_at or time_until_first(queue, ':schedules:due') > 0 then
    return
  end
  local joined = digits(started_at - 1000)
  local first = redis.call('ZRANGE', busy, joined, '+inf', 'BYSCORE', 'LIMIT', '0', '1')[1]
  redis.call('ZREMRANGEBYSCORE', busy, joined, '+inf')
  redis.call('ZADD', busy, digits(queue.now), digits(math.min(tonumber(first or started_at), started_at)))
  redis.call('ZREMRANGEBYRANK', busy, '0', '-101')
end

local function checked_report(verb, id, token, text)
  if not token or not string.find(token, '^%d+$') or not text then
    refuse('INVALID', verb .. " takes the id of a job, its attempt's token, and a result or an error")
  end
  return {verb = verb, id = checked_id(id), token = token, text = verb == 'ACK' and checked_data(text, 'a result') or text}
end

-- Ends the attempts that the reports are about. Returns each job's new state, or 'lost' if the attempt had ended before; and when the
-- first of them began.
local function settle(queue, reports)
  local key, ids, states, ended, seen, done, times, results = queue.key, {}, {}, {}, {}, {}, {}, {}
  for i, report in ipairs(reports) do
    ids[i] = report.id
  end
  local now, began = digits(queue.now), nil
  for i, job in ipairs(load_jobs(queue, ids)) do
    local report = reports[i]
    if holds(queue, job, report.token) and not seen[job.id] then
      ended[#ended + 1], seen[job.id], job.suspect = job.id, true, job.suspect and report.verb == 'RELEASE'
      began = math.min(began or job.started_at, job.started_at)
      if report.verb == 'ACK' then
        job.state, done[#done + 1] = 'done', job.id
        announce_end(queue, job, 'done')
        if not job.forget and queue.retention > 0 and queue.max_results > 0 then
          append(times, now, job.id)
          append(results, job.id, report.text)
        end
      elseif report.verb == 'FAIL' then
        fail_attempt(queue, job, report.text)
      elseif report.verb == 'REJECT' then
        bury(queue, job, report.text)
      else
        job.attempt = job.attempt - 1
        enter_state(queue, job, 'waiting', 0)
      end
      states[i] = job.state
    else
      states[i] = 'lost'
    end
  end
  call_for_all('ZREM', key .. ':running', ended)
  call_for_all('HDEL', key .. ':jobs', done)
  call_for_all('HDEL', key .. ':payloads', done)
  if #results > 0 then
    call_for_all('HSET', key .. ':results', results)
    call_for_all('ZADD', key .. ':done', times)
    trim_results(queue, #done + timers_per_call)
  end
  return states, began
end

-- Moves up to `count` jobs from the front of a set to `batch`, as far as their payloads fit. One job always fits into an unused batch.
local function pick(queue, suffix, count, batch)
  local set, used = queue.key .. suffix, 0
  local members, ids = redis.call('ZRANGE', set, '0', count - 1), {}
  for i, member in ipairs(members) do
    ids[i] = string.sub(member, order_width + 1)
  end
  for _, job in ipairs(load_jobs(queue, ids)) do
    if job and job.state == 'waiting' then
      if batch.bytes > 0 and batch.bytes + job.size > bytes_per_take then
        batch.is_cut_short = true
        break
      end
      batch[#batch + 1], batch.bytes = job, batch.bytes + job.size
    else
      batch.is_cut_short = true  -- its record was evicted or deleted
    end
    used = used + 1
  end
  remove_first(set, used, members[1])
end

local function start_attempts(queue, batch, worker, ttl)
  local ids, taken, records, leases = {}, {}, {}, {}
  for i, job in ipairs(batch) do
    ids[i] = job.id
  end
  local token = new_token(queue.key .. ':token')
  local token_text, lease_end = digits(token), digits(queue.now + ttl)
  for i, payload in ipairs(call_for_all('HMGET', queue.key .. ':payloads', ids)) do
    local job = batch[i]
    if payload then
      job.state, job.at, job.attempt, job.token = 'running', queue.now + ttl, job.attempt + 1, token_text
      job.worker, job.started_at, job.overdue, job.progress = worker, queue.now, false, ''
      append(records, job.id, encode_job(job))
      append(leases, lease_end, job.id)
      taken[#taken + 1] = {job.id, payload, token, job.attempt, job.timeout or queue.timeout, job.suspect and 1 or 0}
    else
      bury(queue, job, 'the payload was evicted or deleted')
      batch.is_cut_short = true
    end
  end
  call_for_all('HSET', queue.key .. ':jobs', records)
  call_for_all('ZADD', queue.key .. ':running', leases)
  return taken
end

local function put(keys, arguments)
  local key, jobs, job = object_key(keys), {}, {}
  for i = 1, #arguments, 2 do
    local name, value = arguments[i], arguments[i + 1]
    if name == 'PAYLOAD' and value then
      job.payload = checked_data(value, 'a payload')
      jobs[#jobs + 1], job = job, {}
    elseif name == 'ID' then
      job.id = checked_id(value)
      if string.find(value, '^@%d+%-%d+$') then
        refuse('INVALID', 'ids such as @17-000 are reserved for the jobs that the queue names itself')
      end
    elseif name == 'AFTER' then
      job.after = job.after or {}
      table.insert(job.after, checked_id(value))
    elseif not set_job_option(job, name, value) then
      refuse('INVALID', 'a job is any of ID, AFTER, PRIORITY, DELAY, ATTEMPTS, BACKOFF, TIMEOUT and FORGET, and then PAYLOAD, each with a value')
    end
  end
  if #jobs == 0 or #jobs > batch_max or next(job) then
    refuse('INVALID', 'one call adds from 1 to ' .. batch_max .. ' jobs, and each ends with its PAYLOAD')
  end
  local queue = open_queue(key)
  find_parents(queue, jobs)
  enqueue(queue, jobs, true)
  for i, one in ipairs(jobs) do
    if one.parents then
      link_to_parents(queue, one)
    end
    jobs[i] = {one.id, one.added and 1 or 0}
  end
  if queue.max_length > 0 and room_in(queue) > 0 then
    signal(key .. ':room')
  end
  return jobs
end

local function take(keys, arguments)
  local key, worker = object_key(keys), checked_text(arguments[1], 'the name of the worker', 1, 1024)
  local ttl, count = whole_number(arguments[2], 'the ttl in milliseconds', 1, duration_max), whole_number(arguments[3], 'the count', 0, batch_max)
  local options, reports, batch, i = {SUSPECT = 1, WAKE = 0}, {}, {bytes = 0}, 4
  while arguments[i] do
    local name = arguments[i]
    if options[name] then
      options[name], i = whole_number(arguments[i + 1], name, 0, 1), i + 2
    elseif (name == 'ACK' or name == 'FAIL' or name == 'REJECT' or name == 'RELEASE') and #reports < batch_max then
      reports[#reports + 1] = checked_report(name, arguments[i + 1], arguments[i + 2], arguments[i + 3])
      batch.bytes, i = batch.bytes + #arguments[i + 3], i + 4
    else
      refuse('INVALID', 'the count may be followed by SUSPECT and WAKE, and by up to ' .. batch_max .. ' of ACK, FAIL, REJECT and RELEASE')
    end
  end
  local queue = open_queue(key)
  local states, began = {}, nil
  if #reports > 0 then
    states, began = settle(queue, reports)
  end
  run_timers(queue, 'running', end_lease)
  if has_links(queue) then
    check_parents(queue)
    batch.is_cut_short = pass_on_ends(queue)
  end
  -- Most calls find none of these, and one command is cheaper than three.
  local is_plain = redis.call('EXISTS', key .. ':delayed', key .. ':suspects', key .. ':schedules:due') == 0
  if not is_plain then
    run_timers(queue, 'delayed', end_delay)
    note_busy_worker(queue, began)
  end
  if not is_plain and options.SUSPECT == 1 and count > 0 then
    pick(queue, ':suspects', 1, batch)
  end
  if #batch < count then
    pick(queue, ':waiting', count - #batch, batch)
  end
  local taken = #batch > 0 and start_attempts(queue, batch, worker, ttl) or {}
  -- A caller that gets busy or leaves hands over to an idle worker, which takes the next job or learns when the next lease ends.
  queue.needs_worker = queue.needs_worker or #taken > 0 or count == 0
  wake_waiters(queue, #taken > 0)
  if options.WAKE == 1 then
    wake_worker(key)
  end
  local next_run, wait = is_plain and wait_max or time_until_first(queue, ':schedules:due'), 0
  if #taken < count and not batch.is_cut_short then
    wait = math.min(time_until_first(queue, ':running'), time_until_first(queue, ':delayed'), next_run > 0 and next_run or wait_max, wait_max)
  end
  return {taken, wait, next_run == 0 and 1 or 0, states}
end

local function renew(keys, arguments)
  local key, ttl, ids = object_key(keys), whole_number(arguments[1], 'the ttl in milliseconds', 1, duration_max), {}
  expect_arguments(arguments, 3, 1 + 2 * batch_max, 'a ttl, and the id and token of each of up to ' .. batch_max .. ' jobs')
  for i = 2, #arguments, 2 do
    ids[i / 2] = checked_report('renew', arguments[i], arguments[i + 1], '').id
  end
  local queue, renewed, records, leases, began = open_queue(key), {}, {}, {}, nil
  for i, job in ipairs(load_jobs(queue, ids)) do
    renewed[i] = 0
    if holds(queue, job, arguments[2 * i + 1]) then
      local timeout = job.timeout or queue.timeout
      began = math.min(began or job.started_at, job.started_at)
      -- An overdue attempt keeps the rest of its lease, in which the worker can stop the handler.
      job.overdue = timeout > 0 and queue.now >= job.started_at + timeout
      if not job.overdue then
        renewed[i], job.at = 1, math.max(job.at, queue.now + ttl)
        append(leases, job.at, job.id)
      end
      append(records, job.id, encode_job(job))
    end
  end
  call_for_all('HSET', key .. ':jobs', records)
  call_for_all('ZADD', key .. ':running', leases)
  note_busy_worker(queue, began)
  return renewed
end

local function refuse_as_lost()
  refuse('LOST', 'this attempt no longer holds the job: its lease has ended, or the job was finished or removed')
end

local function progress(keys, arguments)
  expect_arguments(arguments, 3, 3, "the id of a job, its attempt's token, and its progress")
  local report = checked_report('progress', arguments[1], arguments[2], checked_text(arguments[3], 'the progress', 0, error_max))
  local queue = open_queue(object_key(keys))
  local job = load_jobs(queue, {report.id})[1]
  if not holds(queue, job, report.token) then
    refuse_as_lost()
  end
  job.progress = report.text
  save_job(queue, job)
  return 1
end

-- A lost lease is an error here, so that it rolls back the transaction that holds the job's writes.
local function report_as(verb)
  return function(keys, arguments)
    expect_arguments(arguments, 2, 3, "the id of a job, its attempt's token, and optionally a result or an error")
    local queue = open_queue(object_key(keys))
    local states, began = settle(queue, {checked_report(verb, arguments[1], arguments[2], arguments[3] or '')})
    if states[1] == 'lost' then
      refuse_as_lost()
    end
    note_busy_worker(queue, began)
    close_queue(queue)
    return states[1]
  end
end

local function result(keys, arguments)
  expect_arguments(arguments, 1, 1, 'the id of a job')
  local queue, id = open_queue(object_key(keys)), checked_id(arguments[1])
  local job = load_jobs(queue, {id})[1]
  if not job then
    return {'done', stored_result(queue, id), 0}
  end
  local wait = wait_max
  -- The job, or a parent, may have killed the last worker that could have noticed.
  if job.state == 'running' and job.at <= queue.now then
    leave_place(queue, job)
    end_lease(queue, job)
    close_queue(queue)
  elseif job.state == 'blocked' then
    run_timers(queue, 'running', end_lease)
    wait = close_queue(queue) and 1 or wait_max
    job = load_jobs(queue, {id})[1]
  end
  if job.state == 'dead' then
    return {'dead', job.error, 0}
  end
  job.watched = true
  save_job(queue, job)
  redis.call('DEL', queue.key .. ':end:' .. id)
  return {job.state, job.error, job.state == 'running' and math.min(job.at - queue.now, wait) or wait}
end

local function register(verb, callback, flag)
  redis.register_function{function_name = 'coterie_queue_v1_' .. verb, callback = callback, flags = {flag}}
end

-- Only new jobs are refused at the memory limit, because working off the jobs is what frees memory.
register('put', put)
register('take', take, 'allow-oom')
register('renew', renew, 'allow-oom')
register('ack', report_as('ACK'), 'allow-oom')
register('fail', report_as('FAIL'), 'allow-oom')
register('reject', report_as('REJECT'), 'allow-oom')
register('release', report_as('RELEASE'), 'allow-oom')
register('result', result, 'allow-oom')
register('retry', for_dead_letters(revive), 'allow-oom')
register('purge', for_dead_letters(delete_job), 'allow-oom')
register('remove', remove, 'allow-oom')
register('configure', configure, 'allow-oom')
register('inspect', inspect, 'no-writes')
register('job', describe_one, 'no-writes')
register('list', list, 'no-writes')
-- An older library lacks these names, which makes a client load this one.
register('link', put)
register('progress', progress, 'allow-oom')
register('blocked', function(keys, arguments) return list(keys, {'blocked', unpack(arguments)}) end, 'no-writes')
