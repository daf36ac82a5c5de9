-- What it takes to add a job to a queue. The queue and the schedules both include it, after common.lua.
--
--   KEY            hash        the settings that differ from the defaults
--   KEY:jobs       hash        id -> record of each job that is not done
--   KEY:payloads   hash        id -> payload, apart from the record so that a heartbeat does not copy it
--   KEY:waiting    sorted set  order .. id, by falling priority; equal scores sort by `order`, which has a fixed width
--   KEY:suspects   sorted set  the same, for jobs that may have killed their workers
--   KEY:delayed    sorted set  id, by the time at which it is due
--   KEY:running    sorted set  id, by the end of its lease
--   KEY:dead       sorted set  id, by the time of its last failure
--   KEY:done       sorted set  id, by the time of its acknowledgement
--   KEY:results    hash        id -> result
--   KEY:wake       list        idle workers block on it
--   KEY:room       list        producers block on it while the queue is full

local batch_max, data_max, duration_max = 1000, 16777216, 315360000000

-- No caller blocks for longer, which makes up for a wake-up that went to a caller who then died.
local wait_max = 15000

-- The queue's key, its settings and the time, for one call.
local function open_queue(key)
  local set = redis.call('HMGET', key, 'max_length', 'attempts', 'backoff', 'max_backoff', 'timeout', 'retention', 'max_results')
  return {key = key, now = now_ms(), max_length = tonumber(set[1] or 0), attempts = tonumber(set[2] or 5), backoff = tonumber(set[3] or 1000),
          max_backoff = tonumber(set[4] or 600000), timeout = tonumber(set[5] or 3600000), retention = tonumber(set[6] or 3600000),
          max_results = tonumber(set[7] or 100000)}
end

-- Wakes one of those who block on the list, or else the next who does.
local function signal(list)
  if redis.call('EXISTS', list) == 0 then
    redis.call('RPUSH', list, '1')
    redis.call('PEXPIRE', list, wait_max)
  end
end

local function wake_worker(key)
  signal(key .. ':wake')
end

-- How many jobs are waiting, delayed, blocked or running.
local function queue_length(queue)
  return redis.call('HLEN', queue.key .. ':jobs') - redis.call('ZCARD', queue.key .. ':dead')
end

-- How many more jobs the length limit allows.
local function room_in(queue)
  return queue.max_length == 0 and math.huge or math.max(0, queue.max_length - queue_length(queue))
end

local function has_result(queue, id)
  local done_at = redis.call('ZSCORE', queue.key .. ':done', id)
  return done_at and done_at + queue.retention > queue.now
end

local function knows_job(queue, id)
  return redis.call('HEXISTS', queue.key .. ':jobs', id) == 1 or has_result(queue, id)
end

-- Checks one option of a job, such as PRIORITY 5, and stores it in `job`. False: there is no option of this name.
local function set_job_option(job, name, value)
  if name == 'PRIORITY' then
    job.priority = whole_number(value, 'the priority', -1000000, 1000000)
  elseif name == 'DELAY' then
    job.delay = whole_number(value, 'the delay in milliseconds', 0, duration_max)
  elseif name == 'ATTEMPTS' then
    job.attempts = whole_number(value, 'the number of attempts', 1, 1000000)
  elseif name == 'BACKOFF' then
    job.backoff = whole_number(value, 'the backoff in milliseconds', 0, duration_max)
  elseif name == 'TIMEOUT' then
    job.timeout = whole_number(value, 'the timeout in milliseconds', 0, duration_max)
  elseif name == 'FORGET' then
    job.forget = whole_number(value, 'FORGET', 0, 1) == 1
  else
    return false
  end
  return true
end

-- A job's record. An option that is false follows the queue's setting. `at` is the job's score unless it is waiting.
local function encode_job(job)
  return cmsgpack.pack(job.state, job.order, job.size, job.put_at, job.priority or 0, job.attempts or false, job.backoff or false, job.timeout or false,
                       job.forget or false, job.at or 0, job.attempt or 0, job.token or '', job.worker or '', job.started_at or 0, job.crashes or 0,
                       job.suspect or false, job.overdue or false, job.watched or false, job.error or '', job.progress or '')
end

local function append(words, first, second)
  local count = #words
  words[count + 1], words[count + 2] = first, second
end

-- One command for a whole batch, or none if the batch is empty.
local function call_for_all(command, key, words)
  return #words > 0 and redis.call(command, key, unpack(words)) or {}
end

-- Adds up to batch_max jobs, and wakes a worker. A job is a table with a `payload`, and optionally an `id`, `parents` and what set_job_option stores.
-- Each gets an `id` if it has none, and `added`, which is false if the queue knows its id already. Returns how many were added.
-- If `limited` is set and they do not all fit, the call is refused with FULL. Otherwise the length limit is the caller's concern: see room_in.
local function enqueue(queue, jobs, limited)
  local key, seen, count = queue.key, {}, 0
  for _, job in ipairs(jobs) do
    job.added = not (job.id and (seen[job.id] or knows_job(queue, job.id)))
    if job.added then
      count, seen[job.id or ''] = count + 1, true
    end
  end
  if count == 0 then
    return 0
  end
  if limited and count > room_in(queue) then
    refuse(count > queue.max_length and 'INVALID' or 'FULL',
           'the queue has no room for ' .. (count == 1 and 'another job' or count .. ' more jobs') .. ': its length limit is ' .. digits(queue.max_length))
  end
  -- A token orders the jobs and names them, so an empty queue needs no counter.
  local token = digits(new_token(key .. ':token'))
  local padded = string.rep('0', 16 - #token) .. token
  local records, payloads, waiting, delayed, blocked = {}, {}, {}, {}, {}
  for i, job in ipairs(jobs) do
    if job.added then
      local number = string.format('%03d', i - 1)
      job.id, job.order, job.size, job.put_at = job.id or '@' .. token .. '-' .. number, padded .. number, #job.payload, queue.now
      if job.parents and #job.parents > 0 then
        job.state, job.at = 'blocked', queue.now + (job.delay or 0)
        append(blocked, job.at, job.id)
      elseif (job.delay or 0) > 0 then
        job.state, job.at = 'delayed', queue.now + job.delay
        append(delayed, job.at, job.id)
      else
        job.state = 'waiting'
        append(waiting, job.priority and 0 - job.priority or '0', job.order .. job.id)
      end
      append(records, job.id, encode_job(job))
      append(payloads, job.id, job.payload)
    end
  end
  call_for_all('HSET', key .. ':payloads', payloads)
  call_for_all('HSET', key .. ':jobs', records)
  call_for_all('ZADD', key .. ':waiting', waiting)
  call_for_all('ZADD', key .. ':delayed', delayed)
  call_for_all('ZADD', key .. ':blocked', blocked)
  wake_worker(key)
  return count
end
