// The effects of each kind of fault on nodes and disks. See fault_injector.h; the network is in
// fault_injector_network.cc.
#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/log/segment_format.h"
#include "coterie/tools/trial/fault_injector.h"
#include "coterie/tools/trial/key_changes.h"

namespace coterie::trial {

namespace {
// A write that went astray is noticed as damage only when good ones follow it: a bad last one
// cannot be told from one that was being written, and is cut (docs/internals/promises.md).
constexpr uint64_t writes_behind_astray = 4;

// Of a reused file, only up to the start of its last batch.
uint64_t written_part_of(std::string_view segment) {
  const auto header = store::decode_segment_header(segment);
  if (!header || header->secret == 0) return segment.find_last_not_of('\0') + 1;
  uint64_t last = 0;
  for (uint64_t at = store::segment_header_bytes; at + store::record_header_bytes <= segment.size();
       at += store::batch_alignment_bytes) {
    const char* record = segment.data() + at;
    if (load_le<uint32_t>(record + 4) == header->sequence && load_le<uint32_t>(record + 20) == at)
      last = at;
  }
  return last;
}
}  // namespace

bool FaultInjector::may_crash(NodeId node) {
  if (!simulation_.running(node)) return false;
  const auto astray = astray_.find(node);
  if (astray == astray_.end()) return true;
  if (groups_ != nullptr) return astray->second.syncs_of_log >= writes_behind_astray;
  return simulation_.disk(node).counters().syncs >=
         astray->second.syncs_before + writes_behind_astray;
}

// Where several logs share a disk, only what follows in the same log counts.
void FaultInjector::took_effect(NodeId node, const sim::DiskEffect& effect) {
  const auto found = astray_.find(node);
  if (found == astray_.end() || !effect.name.ends_with(log_files)) return;
  Astray& astray = found->second;
  const std::string log = GroupReplicas::prefix_of(effect.name);
  const bool writes = effect.operation == sim::DiskOperation::write;
  if (writes && !astray.log) astray.log = log;
  const bool syncs = writes ? effect.durable : effect.operation == sim::DiskOperation::sync;
  if (syncs && astray.log == log) ++astray.syncs_of_log;
}

bool FaultInjector::crash(NodeId node, sim::CrashKind kind, uint64_t seed, Duration down,
                          sim::Survival survival) {
  if (!may_crash(node)) return false;
  simulation_.crash(node, {.kind = kind, .survival = survival, .seed = seed + 1});
  start_later(node, down);
  return true;
}

void FaultInjector::cut_power(NodeId node, Duration down, uint64_t seed) {
  if (generation_ == 0) crash(node, sim::CrashKind::power, seed, down);
}

bool FaultInjector::crash_all(const PlannedFault& fault, sim::CrashKind kind) {
  Random random(fault.seed);
  if (!std::all_of(nodes_.begin(), nodes_.end(),
                   [&](NodeId node) { return !simulation_.running(node) || may_crash(node); }))
    return false;
  for (NodeId node : nodes_) {
    const Duration down = milliseconds(random.between(1, std::max<int64_t>(fault.length.ms(), 1)));
    const uint64_t seed = random.below(1'000'000);
    if (crash(node, kind, seed, down)) decided_crash(fault, node, kind, down, seed);
  }
  return true;
}

namespace {
sim::Survival survival_of(const PlannedFault& crash) {
  return crash.amount == 1   ? sim::Survival::all
         : crash.amount == 2 ? sim::Survival::none
                             : sim::Survival::drawn;
}
}  // namespace

bool FaultInjector::inject_node(const PlannedFault& fault) {
  switch (fault.kind) {
    case FaultKind::crash:
      return crash(fault.node, sim::CrashKind::power, fault.seed, fault.length, survival_of(fault));
    case FaultKind::kill:
      return crash(fault.node, sim::CrashKind::process, fault.seed, fault.length);
    case FaultKind::crash_all:
      return crash_all(fault, sim::CrashKind::power);
    case FaultKind::kill_all:
      return crash_all(fault, sim::CrashKind::process);
    case FaultKind::stop:
      return stop(fault);
    case FaultKind::storm:
      return storm(fault);
    case FaultKind::depose:
      return depose(fault);
    case FaultKind::lag:
      return lag(fault);
    case FaultKind::pause:
      if (!simulation_.running(fault.node)) return false;
      simulation_.pause(fault.node);
      undo_later(fault, [this, node = fault.node] {
        if (simulation_.running(node)) simulation_.unpause(node);
      });
      return true;
    case FaultKind::slow:
      simulation_.set_slowness(fault.node, static_cast<double>(fault.amount));
      undo_later(fault, [this, node = fault.node] { simulation_.set_slowness(node, 1); });
      return true;
    case FaultKind::step:
      simulation_.step_wall_clock(fault.node, milliseconds(fault.amount));
      return true;
    case FaultKind::drift:
      simulation_.set_drift(fault.node, fault.amount);
      return true;
    case FaultKind::suspend:
      return suspend(fault);
    case FaultKind::strikes:
      strikes_.emplace_back(&fault, Strikes(fault, plan_.nodes, simulation_.now()));
      return true;
    default:
      COTERIE_ASSERT(false);
      return false;
  }
}

// Its sync has failed, and it has not been told yet: a paused process stops when it goes on.
bool FaultInjector::will_hear_of_failed_sync(NodeId node) {
  const auto armed = failing_sync_.find(node);
  return armed != failing_sync_.end() && simulation_.running(node) &&
         armed->second == simulation_.node(node).incarnation() &&
         !simulation_.disk(node).will_fail(sim::DiskOperation::sync);
}

void FaultInjector::let_sync(NodeId node) {
  if (will_hear_of_failed_sync(node)) {
    COTERIE_COVERAGE_MARK("trial: a failed sync is told late");
    unless_healed(milliseconds(50), [this, node] { let_sync(node); });
    return;
  }
  failing_sync_.erase(node);
  simulation_.disk(node).fail_next(sim::DiskOperation::sync, Fault::io, 0);
  if (!simulation_.running(node)) simulation_.start(node);
  --may_stop_[node];
}

bool FaultInjector::inject_disk(const PlannedFault& fault) {
  const NodeId node = fault.node;
  sim::SimDisk& disk = simulation_.disk(node);
  switch (fault.kind) {
    case FaultKind::wipe:
      if (!may_lose_data(fault.node)) return false;
      damaged_.insert(node);
      simulation_.wipe(node);
      start_later(node, fault.length);
      return true;
    case FaultKind::rot:
    case FaultKind::unreadable:
      return damage_log(fault);
    case FaultKind::rot_state:
      return damage_state(fault);
    case FaultKind::rot_snapshot:
      return damage_snapshot(fault);
    case FaultKind::misdirect:
      return misdirect(fault);
    case FaultKind::fail_sync:
      if (!may_crash(node)) return false;
      ++may_stop_[node];
      failing_sync_[node] = simulation_.node(node).incarnation();
      disk.fail_next(sim::DiskOperation::sync);
      undo_later(fault, [this, node] { let_sync(node); });
      return true;
    case FaultKind::fail_read:
      if (!crash(node, sim::CrashKind::process, fault.seed, fault.length)) return false;
      ++may_stop_[node];
      disk.fail_next(sim::DiskOperation::read);
      // Whoever could not read at its start tries again.
      unless_healed(fault.length + milliseconds(200), [this, node, &disk] {
        disk.fail_next(sim::DiskOperation::read, Fault::io, 0);
        if (!simulation_.running(node)) simulation_.start(node);
        --may_stop_[node];
      });
      return true;
    case FaultKind::full:
      full_.insert(node);
      disk.set_capacity(disk.used_bytes() + (static_cast<uint64_t>(fault.amount) << 10));
      // Some file systems find no room for what is written over old data either.
      if (fault.seed % 2 == 0)
        disk.fail_next(sim::DiskOperation::write, Fault::no_space,
                       1 + static_cast<unsigned>(fault.seed % 7));
      undo_later(fault, [this, node, &disk] {
        disk.set_capacity(sim::DiskOptions().capacity_bytes);
        disk.fail_next(sim::DiskOperation::write, Fault::no_space, 0);
        if (simulation_.stop_reason(node)) simulation_.start(node);
        full_.erase(node);
      });
      return true;
    case FaultKind::stall:
      if (!simulation_.running(node)) return false;
      disk.stall(fault.amount == 1 ? log_files : "");
      undo_later(fault, [this, node] { simulation_.resume_disk(node); });
      return true;
    default:
      COTERIE_ASSERT(false);
      return false;
  }
}

std::string FaultInjector::prefix_for(const PlannedFault& fault) const {
  return groups_ == nullptr ? "" : groups_->some_prefix(fault.node, fault.seed);
}

// Those of the one replica that the fault strikes.
std::vector<std::string> FaultInjector::files_for(const PlannedFault& fault) const {
  std::vector<std::string> names = simulation_.disk(fault.node).names();
  if (groups_ == nullptr) return names;
  const std::string prefix = prefix_for(fault);
  std::erase_if(names,
                [&](const std::string& name) { return GroupReplicas::prefix_of(name) != prefix; });
  return names;
}

// The oldest segment of a log that has newer batches behind the place to be damaged, and how much
// of it is in use; nothing when there is none. A bad newest batch is another matter: it cannot be
// told from one that was being written.
std::optional<std::pair<std::string, uint64_t>> FaultInjector::damageable(
    const PlannedFault& fault) const {
  const sim::SimDisk& disk = simulation_.disk(fault.node);
  constexpr uint64_t page_bytes = 4'096;
  const uint64_t values = groups_ == nullptr ? plan_.clients.size() : 100;  // a move brings many
  const uint64_t pipeline_pages = (plan_.replays ? 2u : 0u) + (plan_.many_names ? 32u : 0u);
  const uint64_t largest_batch_bytes =
      values * (plan_.value_bytes + page_bytes / 16) + pipeline_pages * page_bytes;
  std::optional<std::pair<std::string, uint64_t>> oldest;
  bool followed = false;
  for (const std::string& name : files_for(fault)) {
    if (!name.ends_with(".log")) continue;
    const uint64_t used = written_part_of(disk.content(name));
    if (!oldest) {
      oldest = {name, used};
    } else {
      followed |= used > page_bytes + 512;
    }
  }
  if (!oldest || oldest->second < 2 * page_bytes) return {};
  if (!followed && oldest->second < 2 * page_bytes + 2 * largest_batch_bytes) return {};
  return oldest;
}

bool FaultInjector::damage_log(const PlannedFault& fault) {
  if (!may_lose_data(fault.node)) return false;
  sim::SimDisk& disk = simulation_.disk(fault.node);
  const auto segment = damageable(fault);
  if (!segment) return false;
  kill_damaged(fault);
  const auto& [name, used] = *segment;
  if (!disk.exists(name)) return false;  // it was just being recycled
  damaged_.insert(fault.node);
  Random random(fault.seed);
  const auto offset = static_cast<uint64_t>(random.between(4'096, static_cast<int64_t>(used / 2)));
  if (fault.kind == FaultKind::rot) {
    if (plan_.encryption && tamper(disk, name, offset, fault.seed)) return true;
    disk.flip_bit(name, offset, static_cast<unsigned>(random.below(8)));
  } else {
    disk.mark_unreadable(name, offset, 1);
  }
  return true;
}

void FaultInjector::kill_damaged(const PlannedFault& fault) {
  simulation_.crash(fault.node, {.kind = sim::CrashKind::process, .seed = fault.seed + 1});
  start_later(fault.node, fault.length);
}

// All copies of what must be known: the replica is as a wiped one.
bool FaultInjector::damage_state(const PlannedFault& fault) {
  if (!may_lose_data(fault.node)) return false;
  Random random(fault.seed);
  const std::string name = prefix_for(fault) + (random.chance(0.5) ? "state" : "identity");
  sim::SimDisk& disk = simulation_.disk(fault.node);
  if (!disk.exists(name)) return false;
  kill_damaged(fault);
  if (!disk.exists(name)) return false;
  damaged_.insert(fault.node);
  // Each half holds a copy; with one of the identity the other is used.
  const uint64_t half_bytes = disk.content(name).size() / 2;
  const bool one = name.ends_with("identity") && random.chance(0.5);
  for (uint64_t half = 0; half < (one ? 1u : 2u); ++half)
    disk.flip_bit(name, half * half_bytes + 16 + random.below(16),
                  static_cast<unsigned>(random.below(8)));
  return true;
}

bool FaultInjector::damage_snapshot(const PlannedFault& fault) {
  if (!may_lose_data(fault.node)) return false;
  sim::SimDisk& disk = simulation_.disk(fault.node);
  for (const std::string& name : files_for(fault)) {
    if (!name.ends_with(".snap")) continue;
    kill_damaged(fault);
    if (!disk.exists(name)) return false;
    damaged_.insert(fault.node);
    if (plan_.encryption && tamper(disk, name, disk.content(name).size() / 2, fault.seed))
      return true;
    Random random(fault.seed);
    disk.flip_bit(name, random.below(disk.content(name).size()),
                  static_cast<unsigned>(random.below(8)));
    return true;
  }
  return false;
}

// As under SIGTERM: the process ends when the node says that it has done what it must.
bool FaultInjector::stop(const PlannedFault& fault) {
  const NodeId node = fault.node;
  if (!may_crash(node)) return false;
  return simulation_.poke(node, [this, node, length = fault.length, generation = generation_] {
    node::Node* served = static_cast<ServedNode*>(simulation_.process(node))->sharded();
    if (served == nullptr) return;
    stopping_[node] = simulation_.node(node).incarnation();
    served->shut_down([this, node, length, generation] {
      simulation_.crash(node, {.kind = sim::CrashKind::process});
      start_later(node, generation == generation_ ? length : milliseconds(1));
    });
  });
}

// All at once, so that nobody is left who could say how late it is.
bool FaultInjector::suspend(const PlannedFault& fault) {
  constexpr int64_t apart_ms_max = 300;
  Random random(fault.seed);
  for (NodeId node : nodes_) {
    simulation_.pause(node);
    simulation_.stall_disk(node);
    unless_healed(fault.length + milliseconds(random.between(0, apart_ms_max)), [this, node] {
      simulation_.resume_disk(node);
      simulation_.unpause(node);
    });
  }
  return true;
}

bool FaultInjector::misdirect(const PlannedFault& fault) {
  const NodeId node = fault.node;
  if (!may_lose_data(fault.node)) return false;
  damaged_.insert(node);
  sim::SimDisk& disk = simulation_.disk(node);
  astray_[node] = {disk.counters().syncs};
  disk.misdirect_next_write(".log");
  undo_later(fault, [this, node, seed = fault.seed] {
    // It has not written enough since: what it has is left to the end of the run.
    if (!crash(node, sim::CrashKind::process, seed, milliseconds(20))) return;
    COTERIE_COVERAGE_MARK("simulated write went astray and the node restarted");
    astray_.erase(node);
  });
  return true;
}

}  // namespace coterie::trial
