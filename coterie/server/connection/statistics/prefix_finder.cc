// See prefix_finder.h.
#include "coterie/server/connection/statistics/prefix_finder.h"

#include <algorithm>
#include <utility>

#include "coterie/base/crc32c.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/format/slot.h"
#include "coterie/server/state/keyspace/prefix_rules.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::server {

namespace {

constexpr Duration prefix_half_life = seconds(3'600);
constexpr uint64_t proposed_transactions_min = 50;

// What all keys begin with, up to a separator. Empty: there is none, or a hash tag decides a slot.
std::string_view common_key_prefix(PrefixFinder::Words keys) {
  if (std::ranges::any_of(keys, state::has_hash_tag)) return {};
  std::string_view common = keys[0].substr(0, state::prefix_bytes_max);
  for (const std::string_view key : keys) {
    const auto differs = std::ranges::mismatch(common, key).in1;
    common = common.substr(0, static_cast<size_t>(differs - common.begin()));
  }
  // The other separators are also common within names, as in "bull:send-mail:".
  size_t last = common.rfind(':');
  if (last == std::string_view::npos) last = common.find_last_of("./|_-");
  return last == std::string_view::npos ? std::string_view() : common.substr(0, last + 1);
}

bool could_be_rule(const std::string& prefix, std::span<const std::string> rules) {
  const auto overlaps = [&](const std::string& rule) {
    return rule.starts_with(prefix) || prefix.starts_with(rule);
  };
  return state::is_valid_prefix(prefix) && !prefix.ends_with('*') && readable(prefix) == prefix &&
         std::ranges::none_of(rules, overlaps);
}

// Ascending. Transactions whose keys rarely repeat, such as transfers among all accounts, do not wait
// for each other, and a rule would only put all their data into one group.
std::vector<ProposedPrefix> much_used_prefixes(std::span<const PrefixCounts> of_nodes,
                                               std::span<const std::string> rules) {
  std::map<std::string, PrefixCounts::Prefix> sums;
  double all = 0;
  for (const PrefixCounts& node : of_nodes) {
    all += static_cast<double>(node.transactions);
    for (const PrefixCounts::Prefix& one : node.prefixes) {
      sums[one.prefix].transactions += one.transactions;
      sums[one.prefix].repeating += one.repeating;
    }
  }
  std::vector<ProposedPrefix> used;
  for (const auto& [prefix, sum] : sums) {
    const double share = static_cast<double>(sum.transactions) / std::max(all, 1.0);
    if (sum.transactions >= proposed_transactions_min && share * state::prefix_rules_max >= 1 &&
        sum.repeating >= sum.transactions / 2 && could_be_rule(prefix, rules))
      used.push_back({prefix, sum.transactions, share});
  }
  return used;
}

}  // namespace

void PrefixFinder::sample(const state::CommandDefinition& command, Words args, Instant now) {
  const uint64_t weight = std::exchange(unsampled_, 0);
  choose_gap(now);
  state::Scope scope;
  scope.assign(state::command_table(), command, args);
  std::vector<std::string_view>& keys = scope.keys;
  std::erase(keys, "");  // scripts are given it in place of a key that they do not need
  if (std::ranges::all_of(keys, [&](std::string_view key) { return key == keys[0]; })) return;
  age(now);
  transactions_ += weight;
  if (const std::string_view prefix = common_key_prefix(keys); !prefix.empty())
    count(prefix, keys, weight);
}

// The more samples a second has had, the longer the gaps. They are random because clients repeat
// themselves in a fixed rhythm.
void PrefixFinder::choose_gap(Instant now) {
  constexpr uint64_t samples_per_step = 32, mean_gap_max = 64;
  if (now - second_began_ >= seconds(1)) {
    second_began_ = now;
    samples_in_second_ = 0;
  }
  const uint64_t mean = std::min(1 + ++samples_in_second_ / samples_per_step, mean_gap_max);
  gap_ = 1 + random_.below(2 * mean - 1);
}

void PrefixFinder::count(std::string_view prefix, Words keys, uint64_t weight) {
  auto found = tallies_.find(prefix);
  if (found == tallies_.end()) {
    if (tallies_.size() == prefixes_max) forget_rare_prefixes();
    found = tallies_.emplace(prefix, Tally()).first;
  }
  Tally& tally = found->second;
  const auto before = tally.recent_keys;
  bool repeats = false;
  for (const std::string_view key : keys.first(std::min(keys.size(), before.size()))) {
    const uint32_t checksum = crc32c(key);
    repeats = repeats || std::ranges::find(before, checksum) != before.end();
    tally.recent_keys[tally.next_key++ % before.size()] = checksum;
  }
  tally.transactions += weight;
  if (repeats) tally.repeating += weight;
}

void PrefixFinder::forget_rare_prefixes() {
  for (uint64_t least = 2; tallies_.size() > prefixes_max / 2; least *= 2)
    std::erase_if(tallies_, [&](const auto& one) { return one.second.transactions < least; });
}

void PrefixFinder::age(Instant now) {
  const int64_t periods = (now - aged_at_).ns / prefix_half_life.ns;
  if (periods <= 0) return;
  aged_at_ = aged_at_ + nanoseconds(periods * prefix_half_life.ns);
  const int64_t halvings = std::min<int64_t>(periods, 63);
  transactions_ >>= halvings;
  for (auto& [prefix, tally] : tallies_) {
    tally.transactions >>= halvings;
    tally.repeating >>= halvings;
  }
}

PrefixCounts PrefixFinder::counts(Instant now) {
  age(now);
  PrefixCounts counts{transactions_};
  for (const auto& [prefix, tally] : tallies_)
    counts.prefixes.push_back({prefix, tally.transactions, tally.repeating});
  return counts;
}

// No rule may begin with another. So "bull:" takes the place of the queues below it only if many
// transactions join those queues.
std::vector<ProposedPrefix> propose_prefixes(std::span<const PrefixCounts> of_nodes,
                                             std::span<const std::string> rules) {
  const std::vector<ProposedPrefix> used = much_used_prefixes(of_nodes, rules);
  std::vector<ProposedPrefix> proposed;
  for (size_t at = 0; at < used.size();) {
    ProposedPrefix whole = used[at];
    size_t end = at + 1;
    for (; end < used.size() && used[end].prefix.starts_with(whole.prefix); ++end) {
      whole.transactions += used[end].transactions;
      whole.share += used[end].share;
    }
    const bool is_chosen = used[at].transactions >= whole.transactions / 10;
    const auto is_less_used = [&](const auto& other) {
      return other.transactions < whole.transactions;
    };
    if (is_chosen) proposed.insert(std::ranges::find_if(proposed, is_less_used), whole);
    at = is_chosen ? end : at + 1;
  }
  while (proposed.size() + rules.size() > state::prefix_rules_max) proposed.pop_back();
  return proposed;
}

}  // namespace coterie::server
