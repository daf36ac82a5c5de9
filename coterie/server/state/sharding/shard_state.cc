// See shard_state.h.
#include "coterie/server/state/sharding/shard_state.h"

#include <algorithm>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/view_leases.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/sharding/budget_report.h"
#include "coterie/server/state/sharding/slot_import.h"

namespace coterie::state {

namespace {

struct StoredShares {
  std::string view;
  std::vector<ViewShare> shares;
};

// A further frame for each outbox, and one for each of its chunks.
struct StoredOutbox {
  FeedName feed;
  uint64_t lost_until = 0;
  std::optional<FeedChunk> chunk = {};
};

// As it stands in a snapshot.
struct StoredShard {
  GroupId group;
  SlotRanges owned;
  uint64_t catalog_version = 0;
  uint64_t script_flushes = 0;
  uint64_t maxmemory_of_cluster = 0;
  uint64_t epoch = 0;
  Revision slots_arrived;
  uint64_t mismatches = 0;
  std::vector<GroupTransaction> transactions;
  Payload map;  // empty: it has none
  bool retired = false;
  uint64_t feed_clock = 0;
  uint64_t feeds_version = 0;
  std::vector<StoredShares> views = {};
  uint64_t data_groups = 0;
};

// It follows in the same frame, unless all of it is empty.
struct StoredNames {
  bool keeps_names = false;
  Payload voided_numbers = {};
  std::vector<MessageMark> messages_heard = {}, messages_followed = {};

  bool operator==(const StoredNames&) const = default;
};

Payload stored_names(const ShardState& shard) {
  const StoredNames stored{shard.keeps_names, shard.voided_numbers, shard.messages_heard,
                           shard.messages_followed};
  return stored == StoredNames() ? Payload() : to_wire(stored);
}

bool read_names(ShardState& shard, snapshot::FrameReader& in) {
  auto stored = from_wire<StoredNames>(Payload::copy_of(in.get_bytes()));
  if (!stored) return false;
  shard.keeps_names = stored->keeps_names;
  shard.voided_numbers = stored->voided_numbers;
  shard.messages_heard = std::move(stored->messages_heard);
  shard.messages_followed = std::move(stored->messages_followed);
  return true;
}

Payload stored_form(const ShardState& shard) {
  StoredShard stored{shard.group,
                     ranges_of(shard.owned),
                     shard.catalog_version,
                     shard.script_flushes,
                     shard.maxmemory_of_cluster,
                     shard.epoch,
                     shard.slots_arrived,
                     shard.mismatches,
                     {},
                     shard.map != nullptr ? encode(*shard.map) : Payload(),
                     shard.retired};
  stored.transactions.reserve(shard.locks.all().size());
  for (const auto& [id, transaction] : shard.locks.all())
    stored.transactions.push_back(transaction);
  stored.data_groups = shard.data_groups;
  stored.feed_clock = shard.feed_clock;
  stored.feeds_version = shard.feeds_version;
  stored.views.reserve(shard.view_shares.size());
  for (const auto& [view, shares] : shard.view_shares) stored.views.push_back({view, shares});
  return to_wire(stored);
}

template <class Visit>
void visit_stored_forms(const ShardState& shard, const Visit& visit) {
  visit(stored_form(shard));
  for (const auto& [feed, outbox] : shard.outboxes) {
    visit(to_wire(StoredOutbox{feed, outbox.lost_until}));
    for (const FeedChunk& chunk : outbox.chunks) visit(to_wire(StoredOutbox{feed, 0, chunk}));
  }
}

bool read_outbox(ShardState& shard, snapshot::FrameReader& in) {
  auto stored = from_wire<StoredOutbox>(Payload::copy_of(in.get_bytes()));
  if (!stored || stored->feed.db >= databases) return false;
  FeedOutbox& outbox = shard.outboxes[stored->feed];
  outbox.lost_until = std::max(outbox.lost_until, stored->lost_until);
  if (stored->chunk) outbox.insert(*std::move(stored->chunk));
  return true;
}

void share_by_need(StateData& state) {
  ShardState& shard = shard_for_write(state);
  state.settings.out_of_memory = false;
  if (shard.map == nullptr)
    state.settings.maxmemory = static_cast<int64_t>(shard.maxmemory_of_cluster);
  if (shard.map != nullptr && shard.owned.none()) {
    state.budget = nullptr;
    shard.reservations.clear();
    shard.sweep = {};
  } else if (state.budget == nullptr) {
    state.budget = std::make_shared<GroupBudget>();
  }
}

}  // namespace

ShardState& shard_for_write(StateData& state) {
  if (state.shard.use_count() > 1) state.shard = std::make_shared<ShardState>(*state.shard);
  return *state.shard;
}

const std::vector<ViewShare>* shares_of_view(const StateData& state, std::string_view id) {
  if (state.shard == nullptr) return nullptr;
  const auto found = state.shard->view_shares.find(id);
  return found == state.shard->view_shares.end() ? nullptr : &found->second;
}

int64_t removal_time_ms(const StateData& state) {
  if (state.shard == nullptr || !state.shard->locks.holds_any()) return state.now_ms;
  const int64_t until_ms = std::min(state.now_ms, state.shard->locks.expiry_horizon_ms());
  const int64_t due_ms = state.keyspace.next_deadline_ms();
  if (due_ms > until_ms || !state.has(Feature::claimed_events)) return until_ms;
  // Expired keys move with their slots, and both groups would announce their removal.
  const bool hands_over = std::ranges::any_of(state.shard->locks.all(), [](const auto& one) {
    const GroupTransaction& holder = one.second;
    return holder.stage == GroupTransaction::Stage::holding && !holder.locks.slots.empty() &&
           holder.locks.slots.back().first < slots;  // unlike with Lock::all
  });
  return hands_over ? std::max<int64_t>(due_ms, 1) - 1 : until_ms;
}

uint64_t working_bytes_of_group(const StateData& state) {
  uint64_t groups = state.budget != nullptr ? state.budget->shares.groups_on_node : 0;
  if (groups == 0 && state.shard != nullptr) groups = state.shard->data_groups;
  return working_bytes(state) / std::max<uint64_t>(groups, 1);
}

uint64_t most_groups_on_node(const ShardMap& map) {
  std::map<NodeId, uint64_t> groups;
  uint64_t most = 0;
  for (const GroupRecord& group : map.groups) {
    for (const NodeId node : group.nodes) most = std::max(most, ++groups[node]);
  }
  return most;
}

uint64_t subscribed_bytes_of_nodes(const StateData& control) {
  const bool has_map = control.shard != nullptr && control.shard->map != nullptr;
  return 2 * subscriber_bytes_max(control) /
         std::max<uint64_t>(has_map ? most_groups_on_node(*control.shard->map) : 0, 2);
}

uint64_t copied_prefix_bytes(const StateData& control) {
  uint64_t bytes = 0;
  const auto add = [&](const auto& all) {
    for (const auto& one : all) {
      for (const std::string& prefix : one.prefixes) bytes += sizeof(std::string) + prefix.size();
    }
  };
  if (control.feeds != nullptr) add(control.feeds->all);
  if (control.views != nullptr) add(control.views->all);
  return bytes;
}

void share_maxmemory(StateData& state) {
  if (!state.predates(Old::memory_by_need)) return share_by_need(state);
  const ShardState& shard = *state.shard;
  if (shard.map != nullptr) return;  // CONFIG GET reads the control group's setting
  const uint64_t total = shard.maxmemory_of_cluster, owned = shard.owned.count();
  const uint64_t share = std::max(total / slots * owned + total % slots * owned / slots,
                                  shard.data_groups == 0 ? 0 : total / shard.data_groups);
  state.settings.maxmemory =
      static_cast<int64_t>(total == 0 || owned == 0 ? total : std::max<uint64_t>(share, 1));
  if (total == 0) state.settings.out_of_memory = false;
}

void write_shard_state(const StateData& state, snapshot::FrameWriter& frame) {
  if (state.shard == nullptr) return;
  Payload names = stored_names(*state.shard);
  visit_stored_forms(*state.shard, [&](const Payload& bytes) {
    frame.begin(snapshot::FrameKind::shard);
    frame.put_bytes(bytes.view());
    if (!names.empty()) frame.put_bytes(std::exchange(names, {}).view());
    frame.end();
  });
  write_budget(state, frame);
}

bool read_shard_state(StateData& state, snapshot::FrameReader& in) {
  if (state.shard != nullptr) return read_outbox(*state.shard, in);
  auto stored = from_wire<StoredShard>(Payload::copy_of(in.get_bytes()));
  if (!stored) return false;
  state.shard = std::make_shared<ShardState>();
  ShardState& shard = *state.shard;
  if (!in.at_end() && !read_names(shard, in)) return false;
  shard.group = stored->group;
  shard.owned = slot_set_of(stored->owned);
  shard.catalog_version = stored->catalog_version;
  shard.script_flushes = stored->script_flushes;
  shard.maxmemory_of_cluster = stored->maxmemory_of_cluster;
  shard.data_groups = stored->data_groups;
  shard.epoch = stored->epoch;
  shard.slots_arrived = stored->slots_arrived;
  shard.mismatches = stored->mismatches;
  shard.retired = stored->retired;
  shard.feed_clock = stored->feed_clock;
  shard.feeds_version = stored->feeds_version;
  for (StoredShares& one : stored->views) {
    if (one.shares.empty()) return false;
    shard.view_shares[one.view] = std::move(one.shares);
  }
  for (GroupTransaction& transaction : stored->transactions) {
    if (!shard.locks.restore(std::move(transaction))) return false;
  }
  if (stored->map.empty()) return true;
  auto map = decode_request<ShardMap>(stored->map);
  if (!map) return false;
  shard.map = std::make_shared<const ShardMap>(*std::move(map));
  return true;
}

void add_shard_state_to(Digest& digest, const StateData& state) {
  if (state.shard == nullptr) return;
  visit_stored_forms(*state.shard, [&](const Payload& bytes) { digest.add(bytes.view()); });
  add_budget_to(digest, state);
  if (const Payload names = stored_names(*state.shard); !names.empty()) digest.add(names.view());
  add_imports_to(digest, state);
}

}  // namespace coterie::state
