// See crowded_tables.h.
#include "coterie/tools/trial/lone/crowded_tables.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/keyspace/deadline_index.h"
#include "coterie/server/state/sharding/name_sender.h"

namespace coterie::trial::lone {

namespace {

constexpr size_t crowded_count = 48;
using NumbersByName = std::array<uint64_t, crowded_count>;

// They have one bucket, and one family of FENCE.
const Words& crowded_names() {
  static const Words names = [] {
    Words found;
    char name[] = "n:1....";
    const std::string_view view = name;
    for (uint32_t number = 0; found.size() < crowded_count; ++number) {
      std::memcpy(name + 3, &number, sizeof number);
      if (state::FingerprintTable::bucket_of(state::FingerprintTable::fingerprint_of(view)) == 7)
        found.emplace_back(view);
    }
    return found;
  }();
  return names;
}

state::StateData state_with_small_buckets() {
  state::StateData data = opened_state(first_ms).data();
  data.settings.fence_memory = data.settings.once_memory = 4 << 20;
  return data;
}

Wrong restart_tables(state::StateData& data) {
  state::State whole(data);
  Wrong wrong = restart(whole);
  data = whole.data();
  return wrong;
}

// No token is underestimated, and none of the 32 highest of a family holds up another resource.
Wrong wrong_thresholds(const state::FenceTable& fences, const NumbersByName& highest) {
  NumbersByName sorted = highest;
  std::ranges::sort(sorted, std::greater());
  for (size_t i = 0; i < crowded_count; ++i) {
    const uint64_t token = fences.threshold(crowded_names()[i]).token;
    if (token < highest[i] || token > std::max(highest[i], sorted[state::FenceFamily::highest_max]))
      return fmt::format("FENCE demands token {} of a resource that has seen {}", token,
                         highest[i]);
  }
  return fences.threshold("other:1").token == 0 ? Wrong() : "FENCE confuses two families";
}

Wrong wrong_fences(Random& random) {
  std::array tables{state_with_small_buckets(), state_with_small_buckets()};
  std::array<NumbersByName, 2> highest{};
  for (int step = 0; step < 900; ++step) {
    const size_t own = random.below(2), name = random.below(crowded_count);
    state::FenceTable& fences = tables[own].fences;
    highest[own][name] =
        fences.threshold(crowded_names()[name]).token + random.below(step % 9 == 0 ? 90'000 : 300);
    fences.raise(crowded_names()[name], highest[own][name], 0);
    if (random.chance(0.01)) {
      state::merge_all_names(tables[own], tables[1 - own]);
      for (size_t i = 0; i < crowded_count; ++i)
        highest[own][i] = std::max(highest[own][i], highest[1 - own][i]);
    } else if (step % 8 != 0) {
      continue;
    }
    if (auto wrong = random.chance(0.2) ? restart_tables(tables[own]) : Wrong()) return wrong;
    if (auto wrong = wrong_thresholds(fences, highest[own])) return wrong;
  }
  return {};
}

// What a table of ONCE must remember: the numbers of each name that is still within the retention time.
struct ExecutedNumbers {
  void forget_until(int64_t ms) {
    for (size_t name = 0; name < crowded_count; ++name) {
      if (last_ms[name] <= ms) numbers[name].clear();
    }
  }

  std::array<std::set<uint64_t>, crowded_count> numbers;
  std::array<int64_t, crowded_count> last_ms{};
};

Wrong wrong_once_table(Random& random) {
  using Fate = state::OnceTable::Fate;
  const state::OnceRetention retention{.table_bytes = 3'000,
                                       .least_ms = 3'600'000,
                                       .clients_bytes = 1'000,
                                       .reserved_names = random.below(2) * 3};
  std::array tables{state_with_small_buckets(), state_with_small_buckets()};
  std::array<ExecutedNumbers, 2> executed;
  NumbersByName next{};
  int64_t now_ms = first_ms;
  for (size_t step = 0; step < 900; ++step) {
    const size_t own = random.below(2),
                 name = (step / 30 + random.below(step % 5 == 0 ? 20 : 7)) % crowded_count;
    const std::string& client = crowded_names()[name];
    state::OnceTable& once = tables[own].once;
    tables[0].now_ms = tables[1].now_ms = now_ms += random.between(0, 30'000);
    for (ExecutedNumbers& one : executed) one.forget_until(now_ms - retention.least_ms);
    const bool is_new = next[name] == 0 || random.chance(0.4);
    const uint64_t number =
        is_new ? next[name]++ : next[name] - 1 - random.below(std::min<uint64_t>(next[name], 3));
    const std::string reply = fmt::format("+{} {:{}}\r\n", name, number, 1 + number % 4 * 200);
    const state::OnceTable::Answer answer = once.ask(client, number, now_ms);
    if (answer.fate == Fate::fresh ? executed[own].numbers[name].contains(number) : is_new)
      return "a full table of ONCE takes an old number for a new one, or the reverse";
    if (answer.fate == Fate::known && answer.reply.view() != reply)
      return "a full table of ONCE gives a wrong reply";
    if (!once.has_room_for(client, now_ms + retention.least_ms + 60'000, retention) ||
        (!executed[own].numbers[name].empty() && !once.has_room_for(client, now_ms, retention)))
      return "a full table of ONCE refuses a name that it knows, or does so beyond the retention "
             "time";
    if (is_new && once.has_room_for(client, now_ms, retention)) {
      once.keep(client, number, Payload::copy_of(reply), now_ms, retention);
      executed[own].numbers[name].insert(number);
      executed[own].last_ms[name] = now_ms;
      if (once.ask(client, number, now_ms).fate != Fate::known ||
          once.kept_bytes() > retention.table_bytes)
        return "a full table of ONCE drops the newest reply, or keeps too many";
    }
    if (auto wrong = random.chance(0.03) ? restart_tables(tables[own]) : Wrong()) return wrong;
    if (!random.chance(0.01)) continue;
    state::merge_all_names(tables[own], tables[1 - own]);
    for (size_t i = 0; i < crowded_count; ++i) {
      const bool was_empty = executed[own].numbers[i].empty();
      if (executed[1 - own].numbers[i].empty()) continue;
      executed[own].numbers[i].insert_range(executed[1 - own].numbers[i]);
      if (was_empty) executed[own].last_ms[i] = executed[1 - own].last_ms[i];
      executed[own].last_ms[i] = std::min(executed[own].last_ms[i], executed[1 - own].last_ms[i]);
    }
  }
  return {};
}

using KeysByDeadline = std::map<std::pair<int64_t, std::string>, state::SharedRecord>;

bool index_agrees(const state::DeadlineIndex& index, const KeysByDeadline& keys, int64_t ms) {
  if (index.size() != keys.size() || index.empty() != keys.empty()) return false;
  std::set<const state::Record*> drawn;
  for (uint64_t rank = 0; rank < keys.size(); ++rank) drawn.insert(&index.at(rank));
  for (const auto& [place, record] : keys) {
    if (!drawn.contains(record.get())) return false;
  }
  const auto later = keys.lower_bound({ms + 1, ""});
  const state::Record* found =
      index.first_from(ms + 1, "").value_or(state::DeadlineIndex::Entry()).record;
  return (keys.empty() || &index.first() == keys.begin()->second.get()) &&
         std::cmp_equal(index.passed(ms), std::distance(keys.begin(), later)) &&
         found == (later == keys.end() ? nullptr : later->second.get());
}

Wrong wrong_deadline_index(Random& random) {
  state::DeadlineIndex index;
  KeysByDeadline keys;
  for (int step = 0; step < 400; ++step) {
    const std::string tag = fmt::format("{{{}}}", random.below(3));
    const uint16_t slot = state::key_slot(tag);
    const state::DeadlineIndex frozen = step % 8 == 0 ? index : state::DeadlineIndex();
    const KeysByDeadline frozen_keys = step % 8 == 0 ? keys : KeysByDeadline();
    const auto drawn = std::next(keys.begin(), random.between(0, std::ssize(keys)));
    if (random.chance(0.1) && !index.is_apart(slot)) {
      index.set_apart(slot);
      for (const auto& [place, record] : keys) {
        if (place.second.starts_with(tag)) index.move_apart(place.first, *record);
      }
    } else if (random.chance(0.04) && index.is_apart(slot)) {
      index.drop(slot);
      std::erase_if(keys, [&](const auto& one) { return one.first.second.starts_with(tag); });
    } else if (random.chance(0.05)) {
      const state::DeadlineIndex arriving = std::exchange(index, {});
      index.merge(arriving);
    } else if (drawn == keys.end() || random.chance(0.45)) {
      const std::pair place(random.between(1, 20), tag + std::to_string(step));
      index.insert(place.first, keys[place].assign(place.second, "", place.first));
    } else if (random.chance(0.5)) {
      index.erase(drawn->first.first, *drawn->second);
      keys.erase(drawn);
    } else {
      const state::SharedRecord old = drawn->second;
      index.follow(drawn->first.first, drawn->second.reallocate(),
                   state::DeadlineIndex::address_of(old.get()));
    }
    if (!index_agrees(index, keys, random.between(0, 20)) || !index_agrees(frozen, frozen_keys, 9))
      return "an index of deadlines with crowded slots has other keys than it was given";
  }
  return {};
}

}  // namespace

Wrong wrong_table(Random& random) {
  constexpr std::array checks{wrong_fences, wrong_once_table, wrong_deadline_index};
  return checks[random.below(checks.size())](random);
}

}  // namespace coterie::trial::lone
