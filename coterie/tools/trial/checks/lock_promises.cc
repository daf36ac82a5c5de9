// See lock_promises.h.
#include "coterie/tools/trial/checks/lock_promises.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/tools/trial/checks/judged_state.h"

namespace coterie::trial {

namespace {

using Words = LockPromises::Words;

bool takes_lock(const Words& words) {
  return words.size() == 7 && words[0] == "SET" && words[6] == "TOKEN";
}
bool shows_token(const Words& words) { return words.size() > 3 && words[0] == "FENCE"; }

int64_t number(const std::string& text) { return std::strtoll(text.c_str(), nullptr, 10); }

}  // namespace

int64_t LockPromises::asked(const Words& words) {
  if (takes_lock(words)) {
    time_to_live_ms_[words[2]] = number(words[5]);
    return given_[words[1]];
  }
  if (words[0] == "DELIFEQ") given_back_.insert(words[2]);
  if (!shows_token(words)) return 0;
  int64_t& shown = shown_[words[1]];
  shown = std::max(shown, number(words[2]));
  return taken_[words[1]];
}

std::optional<std::string> LockPromises::answered(const Words& words, int64_t token,
                                                  const resp::Value& value) {
  if (takes_lock(words) && value.kind == resp::Value::Kind::integer) {
    if (value.integer <= token)
      return fmt::format("the lock {} is given with token {}, after token {}", words[1],
                         value.integer, token);
    int64_t& given = given_[words[1]];
    given = std::max(given, value.integer);
  }
  if (!shows_token(words)) return {};
  const int64_t own = number(words[2]);
  if (value.is_error()) {
    if (!value.text.starts_with("STALETOKEN") || own < shown_[words[1]]) return {};
    return fmt::format("{} refuses token {}, and was shown no newer one", words[1], own);
  }
  if (own < token)
    return fmt::format("{} takes token {}, after it has taken token {}", words[1], own, token);
  int64_t& taken = taken_[words[1]];
  taken = std::max(taken, own);
  return {};
}

std::optional<std::string> LockPromises::look(NodeId node, const state::State& state) {
  for (const auto& [lock, token] : given_) {
    Seen& seen = seen_[{node, lock}];
    if (seen.applied == state.applied()) continue;
    Seen now{state.applied(), state.now_ms(), {}};
    const resp::Value owner = value_from(state, 0, {"GET", lock});
    // This node cannot tell who owns it. The next look covers the time in between.
    if (owner.is_error() && owner.text == state::unreadable_value_error) continue;
    if (!owner.is_null())
      now.lease = {owner.text, value_from(state, 0, {"PEXPIRETIME", lock}).integer};
    const Seen before = std::exchange(seen, now);
    // A node that has started again comes once more by what it had applied.
    if (before.applied > now.applied || !before.applied) continue;
    if (auto broken = compare(node, lock, before, now)) return broken;
  }
  return {};
}

std::optional<std::string> LockPromises::compare(NodeId node, const std::string& lock,
                                                 const Seen& before, const Seen& now) const {
  if (before.lease.owner == now.lease.owner) return {};
  if (!before.lease.owner.empty() && now.now_ms < before.lease.until_ms &&
      !given_back_.contains(before.lease.owner)) {
    return fmt::format(
        "node {} takes the lock {} from {} at {} ms of log time: it is leased until {} ms", node,
        lock, before.lease.owner, now.now_ms, before.lease.until_ms);
  }
  const auto time_to_live = time_to_live_ms_.find(now.lease.owner);
  if (time_to_live == time_to_live_ms_.end()) return {};
  // It was taken at some moment since the last look.
  if (now.lease.until_ms >= before.now_ms + time_to_live->second &&
      now.lease.until_ms <= now.now_ms + time_to_live->second)
    return {};
  return fmt::format(
      "node {} leases the lock {} to {} until {} ms of log time: taken for {} ms between {} and {} "
      "ms",
      node, lock, now.lease.owner, now.lease.until_ms, time_to_live->second, before.now_ms,
      now.now_ms);
}

}  // namespace coterie::trial
