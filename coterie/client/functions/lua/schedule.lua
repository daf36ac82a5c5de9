#!lua name=coterie_schedule_v1
--#include common.lua
--#include named_arguments.lua
--#include queue_core.lua
--#include calendar.lua
--#include time_zone.lua
--#include cron.lua

-- Schedules that put jobs into a queue. There is no scheduler: any worker calls `advance`, which enqueues a run and moves its schedule on in one
-- step. See docs/recipes/schedule.md. KEY is the queue's.
--
--   KEY:schedules       sorted set  the names, all with the score 0
--   KEY:schedules:due   sorted set  the names, by the time in milliseconds at which `advance` has work for them
--   KEY:schedules:busy  sorted set  the periods in which workers were alive but held jobs, so that their runs do not count as missed: the
--                                   beginning, by the end, in milliseconds. The queue adds them while runs are due
--   KEY:schedule:NAME   hash        the definition, and these times in seconds:
--       next    the first run that has not been enqueued; 0 if there is none
--       last    the last run that was enqueued, or 0
--       since   the expression has no runs up to this time
--       owed    the runs up to this time have waited for room in the queue, and so do not count as missed

local SCHEDULES_MAX = 10000
local RUNS_PER_CALL = 100
local FULL_QUEUE_RETRY_MS = 1000

local function schedule_name(text)
  return checked_text(text, 'the name of a schedule', 1, 1024)
end

-- Nil if there is none.
local function load_schedule(key, name)
  local schedule, words = {name = name}, redis.call('HGETALL', key .. ':schedule:' .. name)
  for i = 1, #words, 2 do
    schedule[words[i]] = words[i + 1]
  end
  for _, field in ipairs({'grace', 'next', 'last', 'since', 'owed'}) do
    schedule[field] = tonumber(schedule[field] or 0)
  end
  return schedule.expression and schedule
end

local function save_progress(key, schedule, due_ms)
  redis.call('HSET', key .. ':schedule:' .. schedule.name, 'next', digits(schedule.next), 'last', digits(schedule.last), 'since', digits(schedule.since),
             'owed', digits(schedule.owed))
  if schedule.next == 0 then
    redis.call('ZREM', key .. ':schedules:due', schedule.name)
  else
    redis.call('ZADD', key .. ':schedules:due', digits(due_ms or schedule.next * 1000), schedule.name)
  end
end

local function delete_schedule(key, name)
  redis.call('ZREM', key .. ':schedules', name)
  redis.call('ZREM', key .. ':schedules:due', name)
  if redis.call('EXISTS', key .. ':schedules:due') == 0 then
    redis.call('DEL', key .. ':schedules:busy')
  end
  return redis.call('DEL', key .. ':schedule:' .. name)
end

local function zone_of(schedule)
  local offset, changes, rule = cmsgpack.unpack(schedule.rules)
  return {offset = offset, changes = changes, rule = rule}
end

-- ZONE is only a label. The times come from RULES.
local function zone_argument(options, from)
  local name = options.ZONE or 'UTC'
  if #name > 255 or not string.find(name, '^[!-~]+$') then
    refuse('INVALID', 'the name of a time zone must have from 1 to 255 printable characters, without spaces')
  elseif (options.RULES ~= nil) ~= (options.ZONE ~= nil) and options.ZONE ~= 'UTC' then
    refuse('INVALID', 'a time zone needs both ZONE with its name and RULES with its TZif file or POSIX TZ string')
  end
  return name, parse_zone(options.RULES or 'UTC0', from)
end

-- The options that each job of the schedule gets, as words for set_job_option.
local function job_words(options)
  local words = {}
  for _, name in ipairs({'PRIORITY', 'ATTEMPTS', 'BACKOFF', 'TIMEOUT', 'FORGET'}) do
    if options[name] then
      set_job_option({}, name, options[name])
      append(words, name, options[name])
    end
  end
  return words
end

-- add KEY name expression [ZONE name RULES bytes] [PAYLOAD data] [MISSED skip|once|all] [GRACE ms] [PRIORITY|ATTEMPTS|BACKOFF|TIMEOUT|FORGET n]...
--   -> ['added', 'changed' or 'unchanged', next run in ms]
local function add(keys, args)
  local key, name, expression = object_key(keys), schedule_name(args[1]), args[2]
  local cron = parse_cron(expression)
  local options = named_arguments(args, 3, {'ZONE', 'RULES', 'PAYLOAD', 'MISSED', 'GRACE', 'PRIORITY', 'ATTEMPTS', 'BACKOFF', 'TIMEOUT', 'FORGET'})
  local missed, payload = options.MISSED or 'once', options.PAYLOAD or ''
  if missed ~= 'skip' and missed ~= 'once' and missed ~= 'all' then
    refuse('INVALID', 'the policy for missed runs must be skip, once or all')
  elseif #payload > 65536 then
    refuse('INVALID', 'the payload of a schedule may have at most 64 KiB')
  end
  local grace = whole_number(options.GRACE or '60000', 'the grace time in milliseconds', 1000, duration_max)
  local now, old = math.floor(now_ms() / 1000), load_schedule(key, name)
  local is_due = old and old.next > 0 and old.next <= now
  local zone_name, zone = zone_argument(options, is_due and old.next or now)
  local run_after = checked_runs_of(cron, zone, now)
  if not redis.call('ZSCORE', key .. ':schedules', name) and redis.call('ZCARD', key .. ':schedules') >= SCHEDULES_MAX then
    refuse('FULL', 'a queue can have at most ' .. SCHEDULES_MAX .. ' schedules. Remove some, or use another queue')
  end
  expression = string.gsub(string.match(expression, '%S.*%S'), '%s+', ' ')
  local definition = {'expression', expression, 'zone', zone_name, 'payload', payload, 'missed', missed, 'grace', grace,
                      'job', cmsgpack.pack(job_words(options))}
  local outcome = old and 'unchanged' or 'added'
  for i = 1, old and #definition or 0, 2 do
    outcome = old[definition[i]] == definition[i + 1] and outcome or 'changed'
  end
  local schedule = old or {name = name, last = 0, since = now, owed = 0}
  if schedule.expression ~= expression or schedule.zone ~= zone_name then
    schedule.since = now
  end
  if not is_due then -- a run that is due stays so: starting an application must not swallow it
    schedule.next = run_after(math.max(now, schedule.last)) or 0
  end
  redis.call('HSET', key .. ':schedule:' .. name, 'rules', cmsgpack.pack(zone.offset, zone.changes, zone.rule), unpack(definition))
  redis.call('ZADD', key .. ':schedules', 0, name)
  save_progress(key, schedule)
  wake_worker(key)
  return {outcome, schedule.next * 1000}
end

-- remove KEY name -> 1, or 0 if there was none. Jobs that are in the queue stay there.
local function remove(keys, args)
  local key, name = object_key(keys), schedule_name(args[1])
  named_arguments(args, 2, {})
  return delete_schedule(key, name)
end

-- The last run up to `now`, given the earlier run `first`. Bisects, because there may be millions between them.
local function latest_run(run_after, first, now)
  local limit = now
  while first < limit do
    local middle = math.floor((first + limit) / 2)
    local run = run_after(middle)
    if run and run <= now then
      first = run
    else
      limit = middle
    end
  end
  return first
end

-- Enqueues at most `budget` runs of a schedule, and returns how many.
local function advance_schedule(queue, schedule, budget)
  local any_run_after = runs_of(parse_cron(schedule.expression), zone_of(schedule))
  local function run_after(time)
    return any_run_after(math.max(time, schedule.since))
  end
  local now, room, jobs, retry_at = math.floor(queue.now / 1000), room_in(queue), {}, nil
  local missed_until = math.ceil((queue.now - schedule.grace) / 1000) - 1
  local words, run = cmsgpack.unpack(schedule.job), schedule.next
  while run and run <= now and #jobs < budget do
    if run > schedule.owed and run <= missed_until and schedule.missed ~= 'all' then
      local busy_from = redis.call('ZRANGE', queue.key .. ':schedules:busy', digits(run * 1000), '+inf', 'BYSCORE', 'LIMIT', 0, 1)[1]
      local unattended_until = busy_from and math.ceil((busy_from - schedule.grace) / 1000) - 1
      if not busy_from or run <= unattended_until then
        run = schedule.missed == 'once' and latest_run(run_after, run, unattended_until or now) or run_after(unattended_until or missed_until)
      end
    end
    if not run or run > now then
      break
    elseif #jobs == room then -- a schedule that got some room goes behind those that got none
      schedule.owed, retry_at = now, queue.now + FULL_QUEUE_RETRY_MS + math.min(#jobs, 1)
      break
    end
    local job = {id = schedule.name .. '@' .. utc_text(run), payload = schedule.payload}
    for i = 1, #words, 2 do
      set_job_option(job, words[i], words[i + 1])
    end
    table.insert(jobs, job)
    schedule.last, run = run, run_after(run)
  end
  enqueue(queue, jobs)
  schedule.next = run or 0
  save_progress(queue.key, schedule, retry_at)
  return #jobs
end

-- advance KEY -> [runs enqueued, ms until it has work again: 0 if it has more now, -1 if there is no schedule]
local function advance(keys, args)
  local queue = open_queue(object_key(keys))
  named_arguments(args, 1, {})
  local due, enqueued = queue.key .. ':schedules:due', 0
  for _, name in ipairs(redis.call('ZRANGE', due, '-inf', digits(queue.now), 'BYSCORE', 'LIMIT', 0, RUNS_PER_CALL)) do
    local schedule = load_schedule(queue.key, name)
    if not schedule then -- it was evicted
      delete_schedule(queue.key, name)
    elseif enqueued < RUNS_PER_CALL then
      enqueued = enqueued + advance_schedule(queue, schedule, RUNS_PER_CALL - enqueued)
    end
  end
  local first = redis.call('ZRANGE', due, 0, 0, 'WITHSCORES')[2]
  if not first or tonumber(first) > queue.now then
    redis.call('DEL', queue.key .. ':schedules:busy')
  end
  return {enqueued, first and math.max(0, first - queue.now) or -1}
end

local function coming_runs(cron, zone, after, options)
  local count = whole_number(options.COUNT or '5', 'the number of runs', 1, 1000)
  local run_after, period_at, runs = runs_of(cron, zone), periods_of(zone), {}
  local run = run_after(after)
  while run and run < 253402214400 and #runs < count do -- before the year 10000
    table.insert(runs, {run * 1000, (period_at(run))})
    run = run_after(run)
  end
  return runs
end

-- next KEY name [COUNT n] -> [[run in ms, the zone's offset from UTC in seconds], ...], or NOTFOUND
local function next_runs(keys, args)
  local options = named_arguments(args, 2, {'COUNT'})
  local schedule = load_schedule(object_key(keys), schedule_name(args[1])) or refuse('NOTFOUND', 'the queue has no schedule with this name')
  return coming_runs(parse_cron(schedule.expression), zone_of(schedule), math.floor(now_ms() / 1000), options)
end

-- preview KEY expression [ZONE name RULES bytes] [AFTER ms] [COUNT n] -> as next. The key is not used.
local function preview(keys, args)
  object_key(keys)
  local cron, options = parse_cron(args[1]), named_arguments(args, 2, {'ZONE', 'RULES', 'AFTER', 'COUNT'})
  local after = math.floor((options.AFTER and whole_number(options.AFTER, 'the time in milliseconds', 0, 2e14) or now_ms()) / 1000)
  local _, zone = zone_argument(options, after)
  checked_runs_of(cron, zone, after)
  return coming_runs(cron, zone, after, options)
end

-- inspect KEY [AFTER name] [COUNT n] -> [[name, expression, zone, missed, grace, payload, next run, last run, job options, overdue], ...]
-- In milliseconds, and in the order of the names. An empty reply is the end.
local function inspect(keys, args)
  local key, options = object_key(keys), named_arguments(args, 1, {'AFTER', 'COUNT'})
  local count, after, found = whole_number(options.COUNT or '100', 'the count', 1, 100), options.AFTER or '', {}
  repeat -- a second time only if a whole page was evicted
    local names = redis.call('ZRANGE', key .. ':schedules', '(' .. after, '+', 'BYLEX', 'LIMIT', 0, count)
    for _, name in ipairs(names) do
      local one = load_schedule(key, name)
      found[#found + 1] = one and {name, one.expression, one.zone, one.missed, one.grace, one.payload, one.next * 1000, one.last * 1000,
                                   cmsgpack.unpack(one.job), one.next > 0 and math.max(0, now_ms() - one.next * 1000) or 0}
      after = name
    end
  until #found > 0 or #names == 0
  return found
end

redis.register_function('coterie_schedule_v1_add', add)
redis.register_function{function_name = 'coterie_schedule_v1_remove', callback = remove, flags = {'allow-oom'}}
-- Workers call it, and only they can free the memory.
redis.register_function{function_name = 'coterie_schedule_v1_advance', callback = advance, flags = {'allow-oom'}}
redis.register_function{function_name = 'coterie_schedule_v1_next', callback = next_runs, flags = {'no-writes'}}
redis.register_function{function_name = 'coterie_schedule_v1_preview', callback = preview, flags = {'no-writes'}}
redis.register_function{function_name = 'coterie_schedule_v1_inspect', callback = inspect, flags = {'no-writes'}}
