// See cache.h.
#include "coterie/course/algorithms/cache/cache.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::cache {

using Kind = Message::Kind;

Cache::Cache(const CacheOptions& options)
    : options_(options),
      random_(options.seed),
      copies_(options.capacity),
      number_(uint64_t{options.incarnation} << 40) {
  COTERIE_ASSERT(options.retry_every > Duration{} && options.incarnation < (1u << 24));
}

void Cache::step(Input&& input, Now now, Effects& out) {
  std::visit([&](const auto& one) { on(one, now.monotonic, out); }, input);
}

Instant Cache::next_deadline() const {
  return alarms_.empty() ? Instant::never() : alarms_.begin()->first;
}

void Cache::on(const Get& get, Instant now, Effects& out) {
  if (get.key.size() > options_.bytes_most)
    return out.answers.push_back({get.request, Outcome::failed});
  if (options_.writes == Writes::behind) {
    if (const Call* write = newest_call(Kind::write, get.key))
      return out.answers.push_back({get.request, Outcome::done, write->message.value});
  }
  const Copy* held = copies_.use(get.key);
  if (held == nullptr || now >= held->expires + options_.stale_for)
    return fetch(get.key, {{get.request, now}}, options_.coalesce, now, out);
  out.answers.push_back({get.request, Outcome::done, held->value});
  if (wants_refresh(*held, now)) fetch(get.key, {}, options_.coalesce, now, out);
}

bool Cache::wants_refresh(const Copy& held, Instant now) {
  const double mean_s = options_.early_refresh * held.fetch_time.seconds();
  return (mean_s > 0 ? random_.exponential(mean_s) : 0) >= (held.expires - now).seconds();
}

void Cache::fetch(const std::string& key, const std::vector<Waiter>& waiters, bool may_join,
                  Instant now, Effects& out) {
  Call* call = may_join ? newest_call(Kind::read, key) : nullptr;
  // A fetch that began before a write may bring the old value.
  if (call == nullptr || call->newest_version != 0) {
    call = open(Kind::read, key);
    if (call != nullptr) send(*call, now, out);
  }
  for (const Waiter& waiter : waiters) {
    if (call != nullptr && call->waiters.size() < options_.waiting_most) {
      call->waiters.push_back(waiter);
    } else {
      out.answers.push_back({waiter.request, Outcome::failed});
    }
  }
}

void Cache::on(const Put& put, Instant now, Effects& out) {
  if (put.key.size() + put.value.size() > options_.bytes_most)
    return out.answers.push_back({put.request, Outcome::failed});
  Call* call = newest_call(Kind::write, put.key);
  if (call == nullptr || call->sent != Instant::never()) call = open(Kind::write, put.key);
  if (call == nullptr) return out.answers.push_back({put.request, Outcome::failed});
  call->message.value = put.value;
  if (is_behind(*call)) {
    set_due(*call, std::min(call->due, now + options_.flush_after));
    out.answers.push_back({put.request});
  } else {
    call->waiters.push_back({put.request, now});
    send(*call, now, out);
  }
}

void Cache::on(const Received<Message>& input, Instant now, Effects& out) {
  const Message& message = input.message;
  if (message.kind == Kind::invalidate) {
    invalidate(message.key, message.version);
    if (message.number != 0)
      out.messages.push_back({input.from, {Kind::invalidated, message.number, message.key}});
    return;
  }
  const auto call = calls_.find({message.key, message.number});
  if (call == calls_.end()) return;
  if (message.kind == Kind::reply) return complete(close(call), message, now, out);
  if (!is_behind(call->second)) give_up(call, out);
}

void Cache::complete(const Call& call, const Message& reply, Instant now, Effects& out) {
  const bool write = call.message.kind == Kind::write;
  if (write) invalidate(reply.key, reply.version);
  // Earlier writes behind would else be read again; the origin will not apply them now.
  if (is_behind(call)) {
    const auto end = calls_.lower_bound({reply.key, reply.number});
    for (auto next = calls_.lower_bound({reply.key, 0}); next != end;) {
      const auto earlier = next++;
      if (is_behind(earlier->second)) close(earlier);
    }
  }
  const Instant expires = call.sent + reply.time_to_live;
  const Copy* held = copies_.peek(reply.key);
  if (reply.version < call.newest_version) {
    COTERIE_COVERAGE_MARK("a reply was overtaken by news of a write");
  } else if (now < expires && (held == nullptr || held->version <= reply.version)) {
    copies_.put(reply.key, {reply.value, reply.version, expires, now - call.sent});
  }
  std::vector<Waiter> too_late;  // they joined when this value may no longer have been used
  for (const Waiter& waiter : call.waiters) {
    if (waiter.since <= call.sent || waiter.since < expires) {
      out.answers.push_back({waiter.request, Outcome::done, write ? "" : reply.value});
    } else {
      COTERIE_COVERAGE_MARK("a read joined a fetch whose value is too old for it");
      too_late.push_back(waiter);
    }
  }
  if (!too_late.empty()) fetch(reply.key, too_late, false, now, out);
}

void Cache::invalidate(const std::string& key, uint64_t version) {
  if (const Copy* held = copies_.peek(key); held != nullptr && held->version < version)
    copies_.erase(key);
  if (!options_.fill_leases) return;
  for (auto at = calls_.lower_bound({key, 0}); at != calls_.end() && at->first.first == key; ++at)
    at->second.newest_version = std::max(at->second.newest_version, version);
}

void Cache::on(Tick, Instant now, Effects& out) {
  while (next_deadline() <= now) {
    const auto call = calls_.find(alarms_.begin()->second);
    if (is_behind(call->second) || now < call->second.sent + options_.timeout) {
      send(call->second, now, out);
    } else {
      give_up(call, out);
    }
  }
}

bool Cache::is_behind(const Call& call) const {
  return options_.writes == Writes::behind && call.message.kind == Kind::write;
}

// Null: there are too many.
Cache::Call* Cache::open(Kind kind, const std::string& key) {
  if (calls_.size() >= options_.calls_most) return nullptr;
  Call& call = calls_[{key, ++number_}];
  call.message = {kind, number_, key};
  call.message.wants_copy =
      options_.capacity > 0 && (kind == Kind::read || options_.writes != Writes::aside);
  call.sent = call.due = Instant::never();
  return &call;
}

Cache::Call* Cache::newest_call(Kind kind, const std::string& key) {
  const auto first = calls_.lower_bound({key, 0});
  for (auto at = calls_.upper_bound({key, number_}); at != first;) {
    if ((--at)->second.message.kind == kind) return &at->second;
  }
  return nullptr;
}

void Cache::send(Call& call, Instant now, Effects& out) {
  call.sent = std::min(call.sent, now);
  const Instant deadline = is_behind(call) ? Instant::never() : call.sent + options_.timeout;
  set_due(call, std::min(deadline, now + options_.retry_every));
  out.messages.push_back({options_.origin, call.message});
}

void Cache::set_due(Call& call, Instant due) {
  const CallId id{call.message.key, call.message.number};
  if (call.due != Instant::never()) alarms_.erase({call.due, id});
  call.due = due;
  alarms_.emplace(due, id);
}

Cache::Call Cache::close(Calls::iterator call) {
  alarms_.erase({call->second.due, call->first});
  return std::move(calls_.extract(call).mapped());
}

void Cache::give_up(Calls::iterator call, Effects& out) {
  const Call closed = close(call);
  const Outcome outcome = closed.message.kind == Kind::write ? Outcome::unknown : Outcome::failed;
  for (const Waiter& waiter : closed.waiters) out.answers.push_back({waiter.request, outcome});
}

}  // namespace coterie::cache
