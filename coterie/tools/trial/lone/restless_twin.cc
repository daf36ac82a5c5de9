// See restless_twin.h.
#include "coterie/tools/trial/lone/restless_twin.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>

#include "coterie/base/out_of_memory.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/rewrite_budget.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"

namespace coterie::trial::lone {

namespace {

using Goal = state::ValueSweep::Goal;

// These may come upon keys that they do not name.
constexpr std::string_view unforeseeable_commands =
    "transaction once fence eval eval_ro evalsha evalsha_ro fcall fcall_ro sort sort_ro";
// Only for these do the arguments tell all blocks of a collection or a stream.
constexpr std::string_view commands_with_foreseen_blocks =
    "type exists ttl pttl hget hmget hexists hstrlen hlen hgetall hkeys hvals httl hpttl scard "
    "sismember smismember smembers llen lindex lrange zcard zscore zmscore zrank zrevrank zcount "
    "zrevrange zrangebyscore zrevrangebyscore geopos geodist geohash xlen xpending xrange";

bool is_listed_in(std::string_view names, std::string_view name) {
  return std::ranges::contains(words_of(names), name);
}

// Among equal scores, only a search through the blocks finds a member whose name a stored leaf cannot hold.
bool has_foreseen_blocks(std::string_view request) {
  const auto [command, db, args] = parts_of_request(request);
  return is_listed_in(commands_with_foreseen_blocks, command.name) &&
         !(command.name.ends_with("rank") &&
           args[1].size() >= state::tree::StoredLeaf::prefix_bytes_max);
}

// It moves every piece, and overwrites what was vacated, so that a stale pointer shows.
class MovingHeap final : public Heap {
 public:
  void* better_place(const void* /*piece*/, size_t bytes) override {
    return allocate_or_stop(last_bytes_ = bytes);
  }
  void vacate(void* piece) override {
    std::fill_n(static_cast<volatile char*>(piece), last_bytes_, 'Z');
    std::free(piece);
  }

 private:
  size_t last_bytes_ = 0;
};

// Whether it names a value that is stored in blocks.
bool names_blocks(const state::State& state, std::string_view request) {
  const auto [command, db, args] = parts_of_request(request);
  return std::ranges::any_of(args, [&](std::string_view word) {
    const auto* record = state.data().keyspace.find(db, state::KeyPlace(word), INT64_MIN);
    return record != nullptr &&
           (record->value.has_stored_leaves() || record->value.is(state::ValueType::stream));
  });
}

// The keys whose values are stored whole, and not in the cache.
class ColdKeys {
 public:
  explicit ColdKeys(const state::State& state) {
    visit_records(state, [&](uint8_t db, const state::Record& record) {
      if (record.value.is_stored() && !record.value.stored().is_cached())
        keys_.push_back({db, std::string(record.key()), record.value, record.footprint().storable});
    });
  }

  // Of those that were read and now have another value.
  uint64_t rewritten_bytes(const state::State& later) const {
    uint64_t bytes = 0;
    for (const Key& key : keys_) {
      const auto* now = later.data().keyspace.find(key.db, state::KeyPlace(key.name), INT64_MIN);
      if (now != nullptr && !now->value.is_stored() && now->value.digest() != key.value.digest())
        bytes += key.value.stored().is_cached() ? key.bytes : 0;
    }
    return bytes;
  }

 private:
  struct Key {
    uint8_t db;
    std::string name;
    state::Value value;
    uint64_t bytes;
  };
  std::vector<Key> keys_;
};

Wrong differs_from(const state::State& calm, const state::State& other, std::string_view which) {
  if (other.digest() != calm.digest()) return fmt::format("{} has another digest", which);
  if (other.memory_bytes() != calm.memory_bytes() || other.nominal_bytes() != calm.nominal_bytes())
    return fmt::format("{} has another estimate of its memory", which);
  if (other.next_deadline_ms() != calm.next_deadline_ms() || other.keys() != calm.keys() ||
      other.expiring_in(0) != calm.expiring_in(0))
    return fmt::format("{} counts its keys or deadlines differently", which);
  return {};
}

}  // namespace

RestlessTwin::RestlessTwin(uint64_t seed)
    : random_(seed),
      stores_values_(random_.chance(0.65)),
      disk_(random_.chance(0.25) ? state::storable::block_bytes : 256u << random_.below(4)),
      blocks_{64u << random_.below(5)} {
  disk_.values->limits.directory_bytes_max = 1 << 30;
}

Wrong RestlessTwin::apply(const Entry& entry, std::string_view only_request,
                          state::ApplyEffects& effects) {
  if (!stores_values_ || only_request.empty()) return state_.apply(entry, effects), Wrong();
  state::RewriteBudget budget(UINT64_MAX);
  budget.admits(state_.data(), state::CommandView::trusted(only_request));
  disk_.values->trim();
  const ColdKeys cold(state_);
  const bool had_blocks = names_blocks(state_, only_request);
  state::WantedValues wanted;
  fetch_for(only_request, wanted);
  state_.apply(entry, effects);
  if (effects.replies.size() != 1) return {};  // it has served a waiter
  if (auto wrong = unforeseen_reads(only_request, had_blocks)) return wrong;
  const uint64_t rewritten = cold.rewritten_bytes(state_);
  const std::string_view name = parts_of_request(only_request).command.name;
  if (rewritten <= budget.bytes() || is_listed_in(unforeseeable_commands, name)) return {};
  return fmt::format("{} rewrites {} bytes of stored values, but the budget counts {}",
                     describe_request(only_request), rewritten, budget.bytes());
}

void RestlessTwin::fetch_for(std::string_view request, state::WantedValues& wanted) {
  std::vector<std::string_view> args;
  do {
    state::want_values(state_.data(), state::CommandView::trusted(request), wanted, args);
    wanted.fetch();
  } while (wanted.take_second_look());
  disk_.reads = 0;
}

Wrong RestlessTwin::unforeseen_reads(std::string_view request, bool had_blocks) const {
  const std::string_view name = parts_of_request(request).command.name;
  if (disk_.reads == 0 || is_listed_in(unforeseeable_commands, name) ||
      (had_blocks && !has_foreseen_blocks(request)))
    return {};
  return fmt::format("{} waits for a stored value that was not fetched for it",
                     describe_request(request));
}

Wrong RestlessTwin::read(const std::string& request, uint64_t chance, const Reply& expected) {
  const auto [command, db, args] = parts_of_request(request);
  if (command.has(state::flag_large_reply) && random_.chance(0.5)) {
    reads_.push_back({state::LongRead(state_, command, db, args, chance), request, expected});
    return {};
  }
  disk_.values->trim();
  state::WantedValues wanted;
  fetch_for(request, wanted);
  if (state_.read(command, db, args, chance).view() != expected.view())
    return fmt::format("the twin gives {} another reply", describe_request(request));
  return stores_values_ ? unforeseen_reads(request, names_blocks(state_, request)) : Wrong();
}

Wrong RestlessTwin::advance_reads() {
  constexpr size_t reads_max = 3;
  for (auto one = reads_.begin(); one != reads_.end();) {
    const size_t elements = 1 + random_.below(reads_.size() > reads_max ? 100 : 4);
    const std::optional<Reply> reply = one->read.advance(elements);
    if (reply && reply->view() != one->expected.view())
      return fmt::format("{} gets another reply in slices", describe_request(one->request));
    one = reply ? reads_.erase(one) : one + 1;
  }
  return {};
}

Wrong RestlessTwin::stir(const state::State& calm) {
  if (auto wrong = differs_from(calm, state_, "the twin")) return wrong;
  if (auto wrong = advance_reads()) return wrong;
  if (stores_values_ && random_.chance(0.5)) {
    // Without room for a directory, collections are stored whole.
    if (random_.chance(0.05))
      disk_.values->limits.directory_bytes_max = random_.chance(0.8) ? 1 << 30 : 0;
    const Goal goal = random_.chance(0.05) ? Goal::load : Goal::store_all;
    disk_.sweep(state_, random_.chance(0.2) ? Goal::store : goal, 100u << random_.below(10));
  }
  if (MovingHeap heap; random_.chance(0.1))
    defragmenter_.step(state_, heap, 1 + random_.below(100));
  return random_.chance(0.025) ? save_and_load() : Wrong();
}

Wrong RestlessTwin::save_and_load() {
  const uint32_t checkpoint = stores_values_ && random_.chance(0.6) ? ++checkpoint_ : 0;
  state::ChangedKeys changes = state_.take_changes(!stores_values_);
  state::SnapshotSource source(state_, checkpoint);
  if (!stores_values_) source.cut_into_blocks(blocks_);
  if (changes.since()) {
    source.keep_to(std::move(changes));
  } else {
    saved_parts_.clear();
  }
  std::string part;
  while (const auto piece = source.next(1 + random_.below(3'000))) {
    part += piece->view();
    source.release_sent_keys();
  }
  if (!stores_values_) blocks_.values = source.take_blocks().values;
  saved_parts_.insert(0, part);
  state::SnapshotLoader loader(state::SnapshotLoader::Keep::all,
                               stores_values_ ? disk_.values : nullptr, checkpoint);
  for (std::string_view rest = saved_parts_; !rest.empty();) {
    const std::string_view piece = rest.substr(0, 1 + random_.below(9'000));
    if (const auto fed = loader.feed(piece); !fed)
      return "a snapshot cannot be loaded: " + fed.error().message;
    rest.remove_prefix(piece.size());
  }
  Result<state::State> loaded = loader.finish();
  if (!loaded) return "a snapshot cannot be loaded: " + loaded.error().message;
  if (auto wrong = differs_from(state_, *loaded, "a loaded snapshot")) return wrong;
  if (checkpoint != 0) {
    disk_.values->keep_checkpoints_from(checkpoint);
    while (disk_.values->free_retired(16)) continue;
  }
  if (stores_values_ || random_.chance(0.3)) state_ = *std::move(loaded);
  return {};
}

}  // namespace coterie::trial::lone
