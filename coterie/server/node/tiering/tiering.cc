// See tiering.h.
#include "coterie/server/node/tiering/tiering.h"

#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/leader_section.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/sharding/slot_import.h"

namespace coterie::node {

namespace {
using state::bytes_above;

constexpr uint64_t ceiling_if_unknown = uint64_t{1} << 30;
constexpr uint64_t sweep_step_bytes = 128u << 10;
constexpr uint64_t swept_bytes_per_changed_byte = 3;
constexpr Duration sweep_step_pause = microseconds(500), sweep_retry = milliseconds(500);
constexpr uint64_t retired_values_a_turn = 2'048;
constexpr size_t entries_ahead_max = 64;
constexpr uint64_t read_ahead_bytes_least = 1u << 20;

// A replay fills the cache before memory pressure can shrink it. On a small node, an eighth would then
// leave no room for the threads that read, and for a large reply.
uint64_t cache_part_of(uint64_t room_bytes) {
  constexpr uint64_t spare_bytes = 20u << 20;
  return std::min(room_bytes / 8 * 7,
                  std::max(room_bytes / 2, bytes_above(room_bytes, spare_bytes)));
}

TieringOptions with_memory(TieringOptions options) {
  if (options.memory == nullptr) options.memory = std::make_shared<TieredMemory>();
  return options;
}

state::Footprint footprint_of_keys(const state::State& state) {
  return state.data().keyspace.footprint();
}
}  // namespace

Tiering::Tiering(TieringIo io, TieringOptions options, uint64_t ceiling, uint64_t reserve_bytes)
    : io_(std::move(io)),
      options_(with_memory(std::move(options))),
      ceiling_(ceiling > 0 ? ceiling : ceiling_if_unknown),
      store_(io_, options_, reserve_bytes) {
  values().block_bytes = options_.block_bytes;
  // For loading a checkpoint, while it is not known what the keys will take.
  values().limits.unstored_bytes_max = ceiling_ / 16;
  values().limits.changing_bytes_max = options_.burst_bytes / 4;
}

Tiering::~Tiering() {
  if (care_.is_moving()) --options_.memory->compactions;
  options_.memory->fixed_bytes -= own_.fixed_bytes;
  options_.memory->storable_bytes -= own_.storable_bytes;
}

bool Tiering::is_needed(const state::State& state) const {
  const TieredMemory& all = *options_.memory;
  return std::max({all.fixed_bytes + all.storable_bytes, state.memory_bytes(),
                   static_cast<uint64_t>(state.settings().maxmemory)}) > ceiling_;
}

bool Tiering::is_in_use(const state::State& state) const {
  return options_.on || !values().empty() || !store_.files().all().empty() ||
         state.settings().tiering || own_.fixed_bytes > 0;
}

bool Tiering::end_turn(state::State& state, MemoryPressure pressure, bool disk_is_tight,
                       Instant now) {
  bool goes_on = false;
  share_memory(state, pressure, now);
  disk_is_tight |= rewrites_.is_holding();
  if (state.keys_dropped() || state.predates(Old::tiering)) {
    sweep_.reset();
    preparation_ = Preparation::none;
    values().limits = {
        .unstored_bytes_max = ceiling_ / 16,
        .changing_bytes_max = state.predates(Old::tiering) ? UINT64_MAX : options_.burst_bytes / 4};
  } else {
    state::Keyspace& keyspace = state.store_values_in(store_.values());
    if (!sweep_) begin_sweep_if_due(state, now);
    goes_on = sweep_ && sweep(keyspace, now);
    unstored_after_step_ = keyspace.footprint().unstored;
  }
  values().trim();
  goes_on |= values().free_retired(retired_values_a_turn);
  uint32_t& compactions = options_.memory->compactions;
  if (care_.is_moving()) --compactions;
  care_.turn(disk_is_tight, now);
  if (care_.is_moving()) ++compactions;
  store_.end_turn(sweep_ || care_.is_moving());
  consider_checkpoint(disk_is_tight, now);
  return goes_on;
}

Instant Tiering::next_deadline() const {
  const bool sweeps = sweep_ ? !store_.files().is_behind() : preparation_ == Preparation::wanted;
  return std::min(
      {care_.next_deadline(), exchange_.next_deadline(), sweeps ? sweep_at_ : Instant::never()});
}

void Tiering::share_memory(const state::State& state, MemoryPressure pressure, Instant now) {
  const state::Footprint keys = footprint_of_keys(state);
  const state::Footprint arriving = state::import_footprint(state.data());
  const uint64_t storable = keys.storable + arriving.storable - arriving.unstored;
  const TieredMemory own{bytes_above(state.memory_bytes(), storable) + keys.directory +
                             values().retired() * state::storable::overhead_bytes,
                         storable};
  TieredMemory& all = *options_.memory;
  all.fixed_bytes += own.fixed_bytes - own_.fixed_bytes;
  all.storable_bytes += own.storable_bytes - own_.storable_bytes;
  own_ = own;
  // Without tiering the data may exceed the ceiling by a little, and then are not worth storing.
  const bool fits = all.fixed_bytes + all.storable_bytes <= ceiling_ ||
                    (values().empty() && !state.settings().tiering);
  const bool follows = state.settings().tiering;
  if (!std::exchange(stores_, options_.on || follows || !fits) && !options_.on && stores_) {
    io_.log(
        world::LogLevel::warning,
        follows
            ? "this node lacks `--tiering yes`, but keeps values on its disk while the cluster has "
              "tiering"
            : "tiering is off, but the data do not fit into memory: values stay on the disk until "
              "they do");
  }
  const uint64_t room =
      std::min(options_.cache_bytes.value_or(UINT64_MAX),
               std::max(cache_part_of(bytes_above(ceiling_, all.fixed_bytes)), ceiling_ / 16));
  const double part =
      static_cast<double>(own.storable_bytes + 1) / static_cast<double>(all.storable_bytes + 1);
  const auto share = static_cast<uint64_t>(static_cast<double>(room) * part);
  pressure_ = pressure;
  if (now - pressed_at_ >= milliseconds(pressure == MemoryPressure::none ? 1'000 : 50)) {
    pressed_at_ = now;
    const uint64_t used = std::min(share_bytes_, keys.unstored + values().cache.bytes());
    if (pressure != MemoryPressure::none) {
      pressed_bytes_ =
          std::max(used - used / (pressure == MemoryPressure::high ? 16 : 2), share / 16);
    } else {
      pressed_bytes_ = pressed_bytes_ >= share ? UINT64_MAX : pressed_bytes_ + share / 32 + 1;
    }
  }
  share_bytes_ = std::min(share, pressed_bytes_);
  rewrites_.end_turn(share_bytes_, part, now);
  // What is read ahead is in memory twice for a moment, beside the cache.
  values().read_ahead_bytes = static_cast<uint32_t>(std::clamp<uint64_t>(
      ceiling_ / 16, read_ahead_bytes_least, state::StoredValues::read_ahead_bytes_max));
  const uint64_t cache_bytes = bytes_above(share_bytes_, keys.unstored);
  values().limits = {cache_bytes, cache_bytes + options_.burst_bytes,
                     stores_ ? std::max(share_bytes_ / 2, keys.unstored) + options_.burst_bytes
                     : state.settings().tiering ? ceiling_
                                                : UINT64_MAX,
                     stores_ ? options_.burst_bytes / 4 : UINT64_MAX, keys.unstored};
  // Blocks that are not needed leave a third of the ceiling to the cache.
  values().limits.directory_bytes_max =
      bytes_above(keys.directory + ceiling_ / 3 * 2, all.fixed_bytes);
}

void Tiering::begin_sweep_if_due(const state::State& state, Instant now) {
  using enum state::ValueSweep::Goal;
  if (now < sweep_at_) return;
  const state::Footprint keys = footprint_of_keys(state);
  const bool is_asked = exchange_.take_unknown_name() || preparation_ == Preparation::wanted;
  const bool has_changed = swept_index_ != state.applied();
  if (!stores_) {
    preparation_ = Preparation::none;
    if (values().size() > values().retired() && (has_changed || keys.unstored < keys.storable))
      sweep_.emplace(values(), load);
  } else if (options_.cache_bytes == 0) {
    if (is_asked || has_changed) sweep_.emplace(values(), store_all);
  } else if (is_asked || keys.unstored > share_bytes_ / 4 ||
             (has_changed && state::ValueSweep::is_crowded(state.data().keyspace, values()))) {
    sweep_.emplace(values(), state::ValueSweep::Goal::store);
  }
  if (!sweep_) return;
  swept_index_ = state.applied();
  if (preparation_ == Preparation::wanted) preparation_ = Preparation::sweeping;
}

bool Tiering::sweep(state::Keyspace& keyspace, Instant now) {
  using enum state::ValueSweep::Outcome;
  const bool loads = sweep_->goal() == state::ValueSweep::Goal::load;
  if (loads == stores_) {
    sweep_.reset();
    return true;
  }
  const uint64_t changed = bytes_above(keyspace.footprint().unstored, unstored_after_step_);
  if (store_.files().is_behind() || (now < sweep_at_ && changed < sweep_step_bytes / 4))
    return false;
  const uint64_t bytes = std::min(changed, options_.burst_bytes) * swept_bytes_per_changed_byte;
  const auto outcome = sweep_->step(keyspace, std::max(bytes, sweep_step_bytes));
  const bool is_urgent = keyspace.footprint().unstored > share_bytes_ / 2;
  sweep_at_ = outcome == goes_on && !is_urgent ? now + sweep_step_pause : now;
  if (outcome == goes_on) return is_urgent;
  if (outcome == failed || loads) sweep_at_ = now + sweep_retry;
  if (outcome == failed) swept_index_ = {};
  if (preparation_ == Preparation::sweeping) preparation_ = Preparation::done;
  sweep_.reset();
  return preparation_ == Preparation::done;
}

bool Tiering::is_ready_for_checkpoint(const state::State& state) {
  if (replay_.is_half_way(state) && !rewrites_.is_holding()) return false;
  if (changed_bytes(state) > 0 && preparation_ != Preparation::done) {
    if (!sweep_ || preparation_ == Preparation::none) preparation_ = Preparation::wanted;
    return false;
  }
  preparation_ = Preparation::none;
  replay_.begin_checkpoint(state);
  has_begun_checkpoint_ = true;
  wants_checkpoint_ = false;
  return true;
}

void Tiering::consider_checkpoint(bool disk_is_tight, Instant now) {
  if (std::exchange(has_begun_checkpoint_, false)) checkpoint_at_ = now;
  const uint64_t retired = values().retired_bytes(), stored = store_.counters.stored_bytes;
  const auto is_retired = [&](const state::ValueName& name) {
    return values().find(name)->references == 0;
  };
  const bool is_urgent = (disk_is_tight && retired > stored / 64) ||
                         (rewrites_.is_holding() && retired > 0) ||
                         (!stores_ && !sweep_ && values().retired() > 0) ||
                         (!store_.knows_checkpoint() && !store_.files().all().empty()) ||
                         (values().is_beyond_repair && !store_.damaged().empty() &&
                          is_retired(*store_.damaged().begin()));
  wants_checkpoint_ = (is_urgent || retired > stored / 5 + options_.file_bytes / 4) &&
                      now - checkpoint_at_ >= seconds(is_urgent ? 2 : 30);
}

uint64_t Tiering::checkpoint_bytes(const state::State& state) const {
  if (values().empty()) return state.nominal_bytes();
  const state::Footprint keys = footprint_of_keys(state);
  return std::min(state.nominal_bytes(),
                  bytes_above(state.memory_bytes(),
                              bytes_above(keys.storable_at(state.feature_level()), keys.unstored)));
}

uint64_t Tiering::changed_bytes(const state::State& state) const {
  return stores_ && !state.predates(Old::tiering) ? footprint_of_keys(state).unstored : 0;
}

uint64_t Tiering::disk_bytes_to_spare() const {
  return std::min(store_.counters.stored_bytes, uint64_t{2} * options_.file_bytes);
}

uint64_t Tiering::disk_bytes_of_node() const {
  return store_.counters.stored_bytes + options_.memory->storable_bytes - own_.storable_bytes;
}

bool Tiering::must_wait(const state::State& state, bool has_peers) const {
  // A script could need a damaged value without naming it.
  if (!store_.damaged().empty() && has_peers &&
      (!values().is_beyond_repair || store_.has_fatal_damage())) {
    COTERIE_COVERAGE_MARK("tiering: entries wait for the repair of a value");
    return true;
  }
  if (changed_bytes(state) <= share_bytes_ / 2 + options_.burst_bytes) return false;
  return store_.files().is_behind() || (sweep_ && pressure_ == MemoryPressure::critical);
}

bool Tiering::is_ready_for(const std::deque<Entry>& entries, const state::State& state,
                           bool has_peers) {
  // No limit holds until end_turn() has given the state its table, and a replay applies many entries in a turn.
  if (state.settings().tiering && state.data().stored_values == nullptr)
    return holds_entries_ = false;
  rewrites_.forget_entry();
  holds_entries_ = must_wait(state, has_peers) || rewrites_.holds(entries.front(), state);
  if (holds_entries_ || (ahead_.empty() && values().are_all_cached())) return !holds_entries_;
  const bool is_lone_replay = !has_peers && replay_.covers(entries.front());
  // A damaged value never comes.
  const bool has_values =
      (is_lone_replay && !store_.damaged().empty()) || has_values_for(entries, state);
  holds_entries_ = !has_values || (is_lone_replay && !replay_.prepare(state, entries.front()));
  return !holds_entries_;
}

bool Tiering::has_values_for(const std::deque<Entry>& entries, const state::State& state) {
  // An earlier entry may have replaced a lost value since the first one was looked at.
  std::optional<std::deque<state::WantedValues>> outdated;
  if (!ahead_.empty() && ahead_.front().are_beyond_repair()) outdated.emplace().swap(ahead_);
  if (!ahead_.empty() && ahead_.front().take_second_look())
    fetch_for(entries.front(), state, ahead_.front());
  uint64_t bytes = 0;
  for (const state::WantedValues& wanted : ahead_) bytes += wanted.bytes();
  while (ahead_.empty() || !ahead_.front().are_ready()) {
    if (ahead_.size() >= std::min(entries.size(), entries_ahead_max) ||
        bytes >= values().read_ahead_bytes)
      return false;
    const Entry& entry = entries[ahead_.size()];
    state::WantedValues& wanted = ahead_.emplace_back();
    fetch_for(entry, state, wanted);
    bytes += wanted.bytes();
  }
  return true;
}

void Tiering::fetch_for(const Entry& entry, const state::State& state,
                        state::WantedValues& wanted) {
  state::want_for_any_entry(state.data(), entry, wanted);
  // An entry that was tried does without the lost values that its requests name.
  if (entry.kind != EntryKind::commands ||
      state::find_leader_command(entry.body().view(), state::stop_calls_number))
    return wanted.fetch();
  (void)state::each_section(entry.body().view(), [&](const state::SectionView& block) {
    block.each([&](uint64_t, const state::CommandView& command) {
      state::want_values(state.data(), command, wanted, args_);
    });
  });
  wanted.fetch();
}

void Tiering::applied() {
  constexpr size_t arguments_kept_max = 1'024;
  replay_.applied();
  if (ahead_.empty()) return;
  ahead_.pop_front();
  if (args_.capacity() > arguments_kept_max) std::vector<std::string_view>().swap(args_);
}

bool Tiering::has_lost_values(Instant now) const {
  const Instant since = exchange_.in_vain_since();
  return since != Instant::never() && now - since >= options_.repair_patience &&
         std::ranges::any_of(store_.damaged(), [&](const state::ValueName& name) {
           return values().find(name)->references > 0;
         });
}

std::vector<store::KeyId> Tiering::master_keys() const {
  std::vector<store::KeyId> masters;
  masters.reserve(store_.files().all().size());
  for (const auto& [number, file] : store_.files().all())
    masters.push_back(file.format.key.master());
  return masters;
}

TieringStatus Tiering::status(const state::State& state) const {
  TieringStatus status = store_.counters;
  status.on = options_.on;
  status.in_force = state.settings().tiering;
  status.tried_entries = guard_.tries();
  status.stored_values = values().size();
  for (const auto& [number, file] : store_.files().all()) status.file_bytes += file.size;
  status.unstored_bytes = changed_bytes(state);
  status.cache_bytes = values().cache.bytes();
  status.written_bytes = store_.files().appended();
  status.damaged_values = store_.damaged().size();
  return status;
}

}  // namespace coterie::node
