-- Jobs that wait for others, their parents. It is a part of queue.lua, and needs queue_states.lua. A link names jobs by their `order`, because
-- an id can be used again. The links are not in the jobs' records, where an older library would drop them.
--
--   KEY:blocked    sorted set  id of each job that waits for a parent, by the end of its delay
--   KEY:parents    hash        order -> the ids of the job's parents
--   KEY:needs      hash        order -> how many of them are not done; negative if one was removed
--   KEY:children   sorted set  the parent's order .. the child's order .. its id, all with the score 0
--   KEY:awaited    sorted set  order .. id of each parent, by the time at which to check that it still exists
--   KEY:ended      list        the parents whose end has not reached all their children yet

local links_per_put = 10000

-- Gives each new job `parents`: those of its `after` that are not done. A parent is older than its child, so there are no cycles.
local function find_parents(queue, jobs)
  local earlier, count = {}, 0
  for _, job in ipairs(jobs) do
    if job.after and not (job.id and (earlier[job.id] or knows_job(queue, job.id))) then
      count, job.parents = count + #job.after, {}
      if #job.after > batch_max or count > links_per_put then
        refuse('INVALID', 'a job may wait for up to ' .. batch_max .. ' others, and the jobs of one call for ' .. links_per_put .. ' in all')
      end
      for i, stored in ipairs(load_jobs(queue, job.after)) do
        if stored or not has_result(queue, job.after[i]) then
          job.parents[#job.parents + 1] = stored or earlier[job.after[i]] or
            refuse('NOTFOUND', 'the queue has neither a job nor a result for parent number ' .. i .. '. Add a parent before the jobs that wait for it')
        end
      end
    end
    if job.id then
      earlier[job.id] = earlier[job.id] or job
    end
  end
end

local function bury_child(queue, job, parent_id, outcome)
  leave_place(queue, job)
  bury(queue, job, 'it waited for the job ' .. parent_id .. (outcome == 'dead' and ', which became a dead letter' or ', which was removed'))
end

-- For a job that find_parents has seen, and that has just been enqueued.
local function link_to_parents(queue, job)
  local key, links, awaited, dead = queue.key, {}, {}, nil
  for _, parent in ipairs(job.parents) do
    append(links, '0', parent.order .. job.order .. job.id)
    append(awaited, queue.now + wait_max, parent.order .. parent.id)
    dead = dead or parent.state == 'dead' and parent
  end
  redis.call('HSET', key .. ':parents', job.order, cmsgpack.pack(job.after))
  queue.has_links = true
  if #links > 0 then
    redis.call('HSET', key .. ':needs', job.order, call_for_all('ZADD', key .. ':children', links))
    call_for_all('ZADD', key .. ':awaited', awaited)
  end
  if dead then
    bury_child(queue, job, dead.id, 'dead')
  end
end

local function parents_needed(queue, job)
  return has_links(queue) and tonumber(redis.call('HGET', queue.key .. ':needs', job.order)) or 0
end

local function load_linked(queue, order_and_id)
  local job = load_jobs(queue, {string.sub(order_and_id, order_width + 1)})[1]
  return job and job.order .. job.id == order_and_id and job
end

-- A child that is dead keeps count too, because it may be retried.
local function tell_child(queue, job, parent_id, outcome)
  if outcome == 'done' then
    if redis.call('HINCRBY', queue.key .. ':needs', job.order, '-1') == 0 and job.state == 'blocked' then
      leave_place(queue, job)
      enter_state(queue, job, job.at > queue.now and 'delayed' or 'waiting', job.at)
    end
    return
  end
  if outcome == 'removed' then
    redis.call('HSET', queue.key .. ':needs', job.order, '-1')
  end
  if job.state == 'blocked' then
    bury_child(queue, job, parent_id, outcome)
  end
end

-- Tells up to `most` children of the parent at the head of KEY:ended, and returns how many.
local function tell_children(queue, most, parent, outcome, last_told)
  local key, order, links = queue.key, string.sub(parent, 1, order_width), {}
  if outcome ~= 'dead' or (load_linked(queue, parent) or {}).state == 'dead' then -- it may have been retried since
    links = redis.call('ZRANGE', key .. ':children', '(' .. (last_told or order), '(' .. order .. '~', 'BYLEX', 'LIMIT', '0', most)
  end
  for _, link in ipairs(links) do
    local child = load_linked(queue, string.sub(link, order_width + 1))
    if child then
      tell_child(queue, child, string.sub(parent, order_width + 1), outcome)
    end
  end
  if #links == most then
    redis.call('LSET', key .. ':ended', '0', cmsgpack.pack(parent, outcome, links[most]))
  else
    redis.call('LPOP', key .. ':ended')
  end
  if outcome ~= 'dead' then
    call_for_all('ZREM', key .. ':children', links)
    call_for_all('ZREM', key .. ':awaited', {#links < most and parent or nil})
  end
  return #links
end

-- One job's end can reach any number of others, so each call does a bounded part. True: more may be left.
local function pass_on_ends(queue)
  local budget = batch_max
  while budget > 0 do
    local head = has_links(queue) and redis.call('LINDEX', queue.key .. ':ended', '0')
    if not head then
      return false
    end
    budget = budget - 1 - tell_children(queue, budget, cmsgpack.unpack(head))
  end
  queue.needs_worker = true
  return true
end

-- Finds parents that have gone without a word: they were evicted, or ended while an older library was loaded.
local function check_parents(queue)
  local awaited = queue.key .. ':awaited'
  for _, parent in ipairs(redis.call('ZRANGE', awaited, '-inf', queue.now, 'BYSCORE', 'LIMIT', '0', timers_per_call)) do
    redis.call('ZADD', awaited, queue.now + wait_max, parent)
    if not load_linked(queue, parent) then
      redis.call('RPUSH', queue.key .. ':ended', cmsgpack.pack(parent, has_result(queue, string.sub(parent, order_width + 1)) and 'done' or 'removed'))
    end
  end
end

-- The last step of a call that may have ended jobs. Returns what pass_on_ends does.
local function close_queue(queue)
  local has_more = pass_on_ends(queue)
  wake_waiters(queue)
  return has_more
end
