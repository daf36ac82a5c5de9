#!lua name=coterie_breaker_v1
--#include common.lua
--#include named_arguments.lua

-- A circuit breaker (Nygard, "Release It!", 2007, section 5.2). See docs/recipes/circuit-breaker.md.
--
-- KEY is coterie:breaker:{NAME}. It is a string, "state period failures due". No call passes before the time `due`. Without the key, the breaker is closed.
-- Each change of state, and each probe, begins a new period. A ticket names the period in which its call was admitted, and counts only in that one.
-- The key outlives its last change by a day, and a ticket counts for less than that. So the period 0 of a missing key is never mistaken for an earlier one.

local DAY_MS = 86400000

local function load_breaker(key)
  local state, period, failures, due = string.match(redis.call('GET', key) or 'closed 0 0 0', '^(%S+) (%d+) (%d+) (%d+)')
  if not state then
    refuse('WRONGTYPE', 'the key holds something other than a circuit breaker. Delete it, or use another name')
  end
  return {key = key, now = now_ms(), state = state, period = tonumber(period), failures = tonumber(failures), due = tonumber(due)}
end

local function wait_ms(breaker)
  return math.max(0, breaker.due - breaker.now)
end

local function save_breaker(breaker)
  local text = table.concat({breaker.state, digits(breaker.period), digits(breaker.failures), digits(breaker.due)}, ' ')
  redis.call('SET', breaker.key, text, 'PX', digits(wait_ms(breaker) + DAY_MS))
end

-- Periods follow the time, so that their numbers do not come again after the key was lost.
local function begin_period(breaker, state, refuse_for_ms)
  breaker.state, breaker.period = state, math.max(breaker.period + 1, breaker.now)
  breaker.due = refuse_for_ms and breaker.now + refuse_for_ms or 0
  breaker.failures = state == 'closed' and 0 or breaker.failures
  save_breaker(breaker)
end

-- admit KEY [FAILURES n] [OPEN ms] [PROBE ms] -> [ticket, state, wait_ms]
-- An empty ticket refuses the call. A ticket with the state half-open makes it the probe.
local function admit(keys, args)
  local key = object_key(keys)
  local options = named_arguments(args, 1, {'FAILURES', 'OPEN', 'PROBE'})
  local failures = whole_number(options.FAILURES or '5', 'the number of failures', 1, 1e9)
  local open_ms = whole_number(options.OPEN or '30000', 'the time to stay open, in milliseconds,', 1, DAY_MS)
  local probe_ms = whole_number(options.PROBE or '60000', 'the timeout of a probe, in milliseconds,', 1, DAY_MS)
  local breaker = load_breaker(key)
  if wait_ms(breaker) > 0 then
    return {'', breaker.state, wait_ms(breaker)}
  end
  if breaker.state ~= 'closed' then
    begin_period(breaker, 'half-open', probe_ms)
  end
  return {table.concat({digits(breaker.period), digits(breaker.now), digits(failures), digits(open_ms)}, ' '), breaker.state, 0}
end

-- VERB KEY ticket -> 1, or 0 if the ticket's period is over and nothing has changed
local function report(record)
  return function(keys, args)
    local key = object_key(keys)
    local period, admitted, failures, open_ms = string.match(args[1] or '', '^(%d+) (%d+) (%d+) (%d+)$')
    if not period or #args ~= 1 or tonumber(open_ms) > DAY_MS then
      refuse('INVALID', 'the only argument is a ticket from admit')
    end
    local breaker = load_breaker(key)
    if tonumber(period) ~= breaker.period or breaker.now - admitted >= DAY_MS then
      return 0
    end
    record(breaker, tonumber(failures), tonumber(open_ms))
    return 1
  end
end

local function succeed(breaker)
  if breaker.state ~= 'closed' then
    begin_period(breaker, 'closed')
  elseif breaker.failures > 0 then
    breaker.failures = 0
    save_breaker(breaker)
  end
end

local function fail(breaker, failures_max, open_ms)
  breaker.failures = breaker.failures + 1
  if breaker.state ~= 'closed' or breaker.failures >= failures_max then
    begin_period(breaker, 'open', open_ms)
  else
    save_breaker(breaker)
  end
end

-- The call says nothing about the service. If it was the probe, the next call may take its place.
local function cancel(breaker)
  if breaker.state ~= 'closed' then
    begin_period(breaker, 'open')
  end
end

-- reset KEY -> 1
local function reset(keys)
  begin_period(load_breaker(object_key(keys)), 'closed')
  return 1
end

-- inspect KEY -> [state, failures in a row, wait_ms]
local function inspect(keys)
  local breaker = load_breaker(object_key(keys))
  return {breaker.state, breaker.failures, wait_ms(breaker)}
end

-- A full cluster must not keep callers from a healthy service.
redis.register_function{function_name = 'coterie_breaker_v1_admit', callback = admit, flags = {'allow-oom'}}
redis.register_function{function_name = 'coterie_breaker_v1_succeed', callback = report(succeed), flags = {'allow-oom'}}
redis.register_function{function_name = 'coterie_breaker_v1_cancel', callback = report(cancel), flags = {'allow-oom'}}
redis.register_function('coterie_breaker_v1_fail', report(fail))
redis.register_function('coterie_breaker_v1_reset', reset)
redis.register_function{function_name = 'coterie_breaker_v1_inspect', callback = inspect, flags = {'no-writes'}}
