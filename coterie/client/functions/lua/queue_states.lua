-- A job's record, and its moves from one state to another. It is a part of queue.lua, and needs queue_core.lua.

local order_width, timers_per_call, bytes_per_take, error_max = 19, 200, 1048576, 4096

local function decode_job(id, record)
  local state, order, size, put_at, priority, attempts, backoff, timeout, forget, at, attempt, token, worker, started_at, crashes, suspect, overdue,
        watched, last_error, progress = cmsgpack.unpack(record)
  return {id = id, state = state, order = order, size = size, put_at = put_at, priority = priority, attempts = attempts, backoff = backoff,
          timeout = timeout, forget = forget, at = at, attempt = attempt, token = token, worker = worker, started_at = started_at, crashes = crashes,
          suspect = suspect, overdue = overdue, watched = watched, error = last_error, progress = progress}
end

-- The jobs with these ids; false for each that is unknown.
local function load_jobs(queue, ids)
  local jobs = call_for_all('HMGET', queue.key .. ':jobs', ids)
  for i, record in ipairs(jobs) do
    jobs[i] = record and decode_job(ids[i], record)
  end
  return jobs
end

local function save_job(queue, job)
  redis.call('HSET', queue.key .. ':jobs', job.id, encode_job(job))
end

local function checked_id(text)
  return checked_text(text, 'the id of a job', 1, 2048)
end

local function checked_data(text, what)
  if #text > data_max then
    refuse('INVALID', what .. ' may have at most 16 MiB. Store the data elsewhere, and pass its name')
  end
  return text
end

local function expect_arguments(arguments, least, most, usage)
  if #arguments < least or #arguments > most then
    refuse('INVALID', 'the function takes ' .. usage)
  end
end

-- The sorted set that holds a job in its state, with the job's member and score.
local function place_of(queue, job)
  if job.state == 'waiting' then
    return queue.key .. (job.suspect and ':suspects' or ':waiting'), job.order .. job.id, 0 - job.priority
  end
  return queue.key .. ':' .. job.state, job.id, job.at
end

local function leave_place(queue, job)
  local set, member = place_of(queue, job)
  redis.call('ZREM', set, member)
end

local function enter_state(queue, job, state, at)
  job.state, job.at = state, at
  local set, member, score = place_of(queue, job)
  redis.call('ZADD', set, score, member)
  save_job(queue, job)
  queue.needs_worker = queue.needs_worker or state ~= 'dead'
end

-- Whether any job waits for another, or has: see queue_links.lua.
local function has_links(queue)
  if queue.has_links == nil then
    queue.has_links = redis.call('EXISTS', queue.key .. ':parents', queue.key .. ':awaited', queue.key .. ':ended') > 0
  end
  return queue.has_links
end

-- `outcome` is done, dead or removed. Any number of callers can see one entry of a stream.
local function announce_end(queue, job, outcome)
  queue.has_shrunk = true
  if has_links(queue) then
    if redis.call('ZSCORE', queue.key .. ':awaited', job.order .. job.id) then
      redis.call('RPUSH', queue.key .. ':ended', cmsgpack.pack(job.order .. job.id, outcome))
    end
    if outcome ~= 'dead' and redis.call('HDEL', queue.key .. ':parents', job.order) == 1 then
      redis.call('HDEL', queue.key .. ':needs', job.order)
    end
  end
  if job.watched then
    local stream = queue.key .. ':end:' .. job.id
    redis.call('XADD', stream, 'MAXLEN', '1', '*', 'ended', '1')
    redis.call('PEXPIRE', stream, wait_max)
    job.watched = false
  end
end

local function bury(queue, job, message)
  job.error = string.sub(message, 1, error_max)
  announce_end(queue, job, 'dead')
  enter_state(queue, job, 'dead', queue.now)
end

local function fail_attempt(queue, job, message, at_once)
  if job.attempt >= (job.attempts or queue.attempts) then
    return bury(queue, job, message)
  end
  job.error = string.sub(message, 1, error_max)
  local first = job.backoff or queue.backoff
  local pause = at_once and 0 or math.min(first * 2 ^ math.min(job.attempt - 1, 40), math.max(first, queue.max_backoff))
  -- Jobs that failed together do not all return together.
  enter_state(queue, job, pause == 0 and 'waiting' or 'delayed', queue.now + math.floor(pause * (1 + math.random() / 4)))
end

-- A job that kills its worker takes that worker's other jobs with it, and they would be retried together until all were dead. So a job becomes
-- a suspect when it has lost two workers, or one and has a single attempt left, and a worker runs only one suspect at a time.
local function end_lease(queue, job)
  if job.overdue then
    return fail_attempt(queue, job, 'the attempt took longer than its timeout of ' .. digits(job.timeout or queue.timeout) .. ' ms')
  end
  job.crashes = job.crashes + 1
  job.suspect = job.crashes > 1 or job.attempt + 1 >= (job.attempts or queue.attempts)
  fail_attempt(queue, job, 'the lease ended: the worker ' .. job.worker .. ' died, hung or was cut off', job.crashes == 1)
end

local function end_delay(queue, job)
  enter_state(queue, job, 'waiting', 0)
end

local function run_timers(queue, state, on_due)
  local set = queue.key .. ':' .. state
  local ids = redis.call('ZRANGE', set, '-inf', queue.now, 'BYSCORE', 'LIMIT', '0', timers_per_call)
  call_for_all('ZREM', set, ids)
  for _, job in ipairs(load_jobs(queue, ids)) do
    if job and job.state == state then
      on_due(queue, job)
    end
  end
end

local function time_until_first(queue, suffix)
  local first = redis.call('ZRANGE', queue.key .. suffix, '0', '0', 'WITHSCORES')[2]
  return first and math.max(0, math.ceil(tonumber(first) - queue.now)) or wait_max
end

-- For a call that may have moved jobs. `is_busy`: the caller knows that a job is running.
local function wake_waiters(queue, is_busy)
  local key = queue.key
  if queue.has_shrunk and queue.max_length > 0 then
    signal(key .. ':room')
  end
  if not is_busy and (queue.needs_worker or queue.has_shrunk) and
      redis.call('EXISTS', key .. ':running', key .. ':waiting', key .. ':delayed', key .. ':suspects', key .. ':schedules:due', key .. ':ended') == 0 then
    redis.call('DEL', key .. ':wake')
  elseif queue.needs_worker then
    wake_worker(key)
  end
end

-- Coterie can undo the ZREM of one member without copying a part of the set beforehand.
local function remove_first(set, count, first_member)
  if count == 1 then
    redis.call('ZREM', set, first_member)
  elseif count > 1 then
    redis.call('ZREMRANGEBYRANK', set, '0', count - 1)
  end
end

-- Drops results beyond the retention or the maximum number. Both keys expire with the newest result.
local function trim_results(queue, most)
  local done, results = queue.key .. ':done', queue.key .. ':results'
  local surplus = math.max(redis.call('ZCARD', done) - queue.max_results, redis.call('ZCOUNT', done, '-inf', queue.now - queue.retention))
  if surplus > 0 then
    local ids = redis.call('ZRANGE', done, '0', math.min(surplus, most) - 1)
    call_for_all('HDEL', results, ids)
    remove_first(done, #ids, ids[1])
  end
  redis.call('PEXPIRE', done, queue.retention)
  redis.call('PEXPIRE', results, queue.retention)
end

local function stored_result(queue, id)
  return has_result(queue, id) and redis.call('HGET', queue.key .. ':results', id) or
         refuse('NOTFOUND', 'the queue has no job with this id. It was never added, or was removed, or its result is no longer kept')
end
