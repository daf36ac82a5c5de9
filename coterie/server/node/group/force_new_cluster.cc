// See force_new_cluster.h.
#include "coterie/server/node/group/force_new_cluster.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/features.h"
#include "coterie/server/node/group/ancestry.h"
#include "coterie/server/node/group/skip_entry.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/snapshots/snapshots.h"
#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/format/leader_section.h"
#include "coterie/server/state/sharding/after_loss.h"

namespace coterie::node {

raft::Membership newest_membership(const store::Recovery& recovery,
                                   const store::ReplicaIdentity& identity) {
  raft::Membership membership;
  if (auto record = from_wire<BootstrapRecord>(Payload::copy_of(identity.bootstrap)))
    membership = record->membership;
  if (recovery.snapshot) {
    if (auto point = snapshot_point(*recovery.snapshot)) membership = point->membership;
  }
  for (const auto* entries : {&recovery.outline.memberships, &recovery.entries}) {
    for (const Entry& entry : *entries) {
      if (entry.kind != EntryKind::membership) continue;
      if (auto changed = from_wire<raft::Membership>(entry.body())) membership = *changed;
    }
  }
  return membership;
}

namespace {
// Not the highest one: log time may have been set back.
int64_t newest_stamp_ms(const store::Recovery& recovery) {
  const Entry* last = recovery.entries.empty() ? nullptr : &recovery.entries.back();
  if (recovery.snapshot && (last == nullptr || last->index <= recovery.snapshot->index)) {
    if (auto point = snapshot_point(*recovery.snapshot)) return point->stamp_ms;
  }
  return last == nullptr ? 0 : last->stamp_ms;
}
}  // namespace

ForceNewCluster::ForceNewCluster(world::World& world, std::shared_ptr<const store::Keyring> keys,
                                 const world::BlockCodec* codec)
    : world_(world), keys_(std::move(keys)), codec_(codec) {}
ForceNewCluster::~ForceNewCluster() = default;

void ForceNewCluster::choose(GroupId group, world::Disk& files) {
  group_ = group;
  files_ = &files;
}

Result<void> ForceNewCluster::open() {
  log_ = std::make_unique<store::Log>(
      *files_, store::LogOptions{.keys = keys_},
      [this](uint64_t) { log_->close([this] { std::exchange(done_, nullptr)({}); }); },
      [this](Error error) { std::exchange(done_, nullptr)(std::unexpected(std::move(error))); });
  StateTaker taker(codec_);  // a snapshot that a start could not use is none
  COTERIE_TRY(recovery, log_->open(&taker, {.bytes = 0}));
  recovery_ = std::move(recovery);
  return {};
}

Result<DirectoryReport> ForceNewCluster::look() {
  const Result<Payload> map = world_.disk().load(shard_map_file);
  is_sharded_ = group_ != only_group || map || map.error().fault != Fault::not_found;
  COTERIE_CHECK(open());
  DirectoryReport report;
  report.lost_term = !recovery_.identity && recovery_.former;
  if (!recovery_.identity && !recovery_.former) {
    return fail(
        Fault::not_found,
        recovery_.orphaned
            ? "the file `identity`, which says whose data these are, is lost: put a copy of it back"
            : "this directory holds no replica: nothing can be recovered from it");
  }
  identity_ = recovery_.identity ? *recovery_.identity : *recovery_.former;
  if (!identity_.cluster)
    return fail(Fault::not_found, "this replica has never been in a cluster: start it as usual");
  if (const auto record = from_wire<BootstrapRecord>(Payload::copy_of(identity_.bootstrap));
      record && record->witness) {
    return fail(Fault::not_found,
                "this is the directory of a witness, which holds no data: start it together with a "
                "node that has data, or recover from such a node or a backup");
  }
  report.node = identity_.node;
  report.cluster = identity_.cluster;
  report.replica = identity_.replica;
  report.term = recovery_.hard_state.term;
  report.damaged = recovery_.hard_state.damaged;
  if (recovery_.snapshot) {
    report.snapshot = report.last = recovery_.snapshot->index;
    report.last_term = recovery_.snapshot->term;
  }
  if (!recovery_.entries.empty()) {
    report.last = recovery_.entries.back().index;
    report.last_term = recovery_.entries.back().term;
  }
  for (const raft::Member& member : newest_membership(recovery_, identity_).members) {
    report.members += (report.members.empty() ? "" : " ") + std::to_string(member.node.value);
  }
  report.clock_behind_ms = std::max<int64_t>(newest_stamp_ms(recovery_) - world_.now().wall.ms, 0);
  return report;
}

Result<std::map<std::string, uint64_t>> ForceNewCluster::skip(Index index) {
  // The log may still hold such an entry, but no start applies it again.
  if (recovery_.snapshot && index <= recovery_.snapshot->index) {
    return fail(
        Fault::invalid,
        fmt::format("entry {} cannot be skipped: this node has applied it, and its snapshot "
                    "reaches up to entry {}. Check the number in the node's log message",
                    index, recovery_.snapshot->index));
  }
  COTERIE_TRY(entries, log_->load(index));
  COTERIE_TRY(skipped, skip_entry(entries, index));
  rewritten_ = std::move(skipped.entries);
  return std::move(skipped.requests);
}

void ForceNewCluster::force(Done done) {
  // Log time may be somewhat ahead of the clocks, and the old cluster's floor with it.
  const auto floor =
      state::revision_floor_at(std::max(world_.now().wall.ms, newest_stamp_ms(recovery_)));
  if (!floor) {
    return done(fail(Fault::invalid,
                     "this machine's clock or the time in the log is not within the years 2020 to "
                     "2088. New fencing tokens are derived from that time: set the clock first"));
  }
  revision_floor_ = *floor;
  done_ = std::move(done);
  if (recovery_.identity) return write_identity();
  // Term and vote are lost: the data are kept under an identity written anew, and are read again.
  log_->write_identity(identity_, [this](Result<void> written) {
    if (written) written = open();
    if (!written) return std::exchange(done_, nullptr)(std::move(written));
    write_identity();
  });
}

void ForceNewCluster::write_identity() {
  BootstrapRecord record;
  record.cluster.high = world_.entropy();
  record.cluster.low = world_.entropy();
  record.cluster = descendant_of(identity_.cluster, record.cluster);
  record.membership.members = {{identity_.node, identity_.replica, true}};
  if (is_sharded_) {
    const auto former = from_wire<BootstrapRecord>(Payload::copy_of(identity_.bootstrap))
                            .value_or(BootstrapRecord());
    replaces_ = former.replaces;
    replaces_.push_back(identity_.cluster);
    record.replaces = replaces_;
    if (group_ == only_group) record.generation = former.generation;  // it keeps its seat
  }
  identity_.cluster = record.cluster;
  identity_.bootstrap = to_wire(record).text();
  log_->write_identity(identity_, [this](Result<void> written) {
    if (!written) return std::exchange(done_, nullptr)(std::move(written));
    write_membership();
  });
}

// The other nodes of a sharded cluster still hold data groups, so the control group keeps their seats.
raft::Membership ForceNewCluster::new_membership() const {
  raft::Membership next{{{identity_.node, identity_.replica, true}}};
  if (group_ != only_group) return next;
  const raft::Membership former = newest_membership(recovery_, identity_);
  Roster roster;
  for (const ClusterId identity : replaces_) {  // an earlier attempt may have been interrupted
    if (roster.version == 0) roster = roster_in(former.context, identity);
  }
  Seat* own = roster.find(identity_.node);
  if (own == nullptr) return next;
  own->read_replica = false;
  roster.cluster = identity_.cluster;
  ++roster.version;
  for (const Seat& seat : roster.seats) {
    if (&seat != own) next.members.push_back({seat.node, {}, false, seat.read_replica});
  }
  std::ranges::sort(next.members, {}, &raft::Member::node);
  next.removed = former.removed;
  next.context = encode_roster(roster);
  return next;
}

// The membership comes last: whatever part of the write survives a crash, this replica is not alone
// with its old revision.
void ForceNewCluster::write_membership() {
  Index last = recovery_.snapshot ? recovery_.snapshot->index : Index(0);
  Term term = recovery_.hard_state.term;
  uint16_t feature_level = first_level_of(Feature::baseline);
  for (const Entry& entry : recovery_.entries) {
    feature_level = std::max(feature_level, entry.feature_level);
    last = std::max(last, entry.index);
    term = std::max(term, entry.term);
  }
  if (recovery_.snapshot) term = std::max(term, recovery_.snapshot->term);
  std::vector<Entry> entries = std::move(rewritten_);
  const auto append = [&](EntryKind kind, std::string_view body) {
    last = last.next();
    entries.push_back(make_entry({.group = group_,
                                  .kind = kind,
                                  .feature_level = feature_level,
                                  .term = term.next(),
                                  .index = last,
                                  .stamp_ms = newest_stamp_ms(recovery_),
                                  .bytes = {}},
                                 body));
  };
  PayloadBuilder skip;
  state::encode_revision_skip(revision_floor_, skip);
  append(EntryKind::level_raised, {});
  append(EntryKind::commands, skip.view());
  if (is_sharded_ && group_ == only_group) {
    PayloadBuilder note;
    state::encode_leader_section(
        note, state::control_recovered_number,
        static_cast<uint64_t>(state::time_of_revision_floor(revision_floor_)));
    append(EntryKind::commands, note.view());
  }
  append(EntryKind::membership, to_wire(new_membership()).view());
  log_->write(1, HardState{term.next(), {}, false}, entries);
  world_.want_turn();
}

void ForceNewCluster::end_turn() {
  if (!done_) return;
  log_->flush(world_.now());
  world_.wake_at(world_.now().monotonic + milliseconds(5));
}

}  // namespace coterie::node
