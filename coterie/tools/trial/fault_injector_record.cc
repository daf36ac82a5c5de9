// Records what lasting faults decide by chance, as single faults. See decisions.h.
#include "coterie/base/assert.h"
#include "coterie/tools/trial/fault_injector.h"
#include "coterie/tools/trial/frame_summary.h"

namespace coterie::trial {

namespace {

FaultKind single_kind(sim::FrameFault::Kind kind) {
  switch (kind) {
    case sim::FrameFault::Kind::lost:
      return FaultKind::lose_frame;
    case sim::FrameFault::Kind::repeated:
      return FaultKind::repeat_frame;
    case sim::FrameFault::Kind::overtaken:
      return FaultKind::hold_frame;
    case sim::FrameFault::Kind::late:
      return FaultKind::delay_frame;
  }
  COTERIE_ASSERT(false);
  return FaultKind::lose_frame;
}

FaultKind lasting_fault_kind(sim::FrameFault::Kind kind) {
  switch (kind) {
    case sim::FrameFault::Kind::lost:
      return FaultKind::lossy;
    case sim::FrameFault::Kind::repeated:
      return FaultKind::twice;
    case sim::FrameFault::Kind::overtaken:
      return FaultKind::overtake;
    case sim::FrameFault::Kind::late:
      return FaultKind::late;
  }
  COTERIE_ASSERT(false);
  return FaultKind::lossy;
}

}  // namespace

sim::FrameFault FaultInjector::fate_of(const PlannedFault& fault) const {
  sim::FrameFault fate;
  fate.by = fault.length;
  fate.tag = static_cast<uint64_t>(&fault - plan_.faults.data());
  for (const auto kind : {sim::FrameFault::Kind::lost, sim::FrameFault::Kind::repeated,
                          sim::FrameFault::Kind::overtaken, sim::FrameFault::Kind::late}) {
    if (single_kind(kind) == fault.kind) fate.kind = kind;
  }
  return fate;
}

void FaultInjector::record(Decisions& decisions) {
  decisions_ = &decisions;
  for (NodeId from : nodes_) {
    for (NodeId to : nodes_) {
      if (from == to) continue;
      simulation_.link(from, to).on_moment(
          [this](const sim::LinkMoment& moment) { heard(moment); });
    }
  }
}

void FaultInjector::decided_now(const PlannedFault& of, PlannedFault single) {
  single.at = simulation_.now() - start_;
  decided(of, single);
}

void FaultInjector::decided(const PlannedFault& of, const PlannedFault& single, std::string about) {
  if (decisions_ == nullptr) return;
  if (decisions_->faults.size() >= Decisions::most) {
    decisions_->complete = false;
    return;
  }
  decisions_->faults.push_back({of, single, std::move(about)});
}

const PlannedFault* FaultInjector::lasting_fault_on(NodeId from, NodeId to, FaultKind kind,
                                                    uint64_t seed) const {
  for (const LastingFault& lasting_fault : lasting_faults_) {
    const PlannedFault& fault = lasting_fault.fault;
    if (fault.kind != kind || fault.seed + 1 != seed) continue;
    if (!fault.node || (fault.node == from && fault.peer == to)) return &fault;
  }
  return nullptr;
}

// Frames are counted from the beginning of the millisecond in which they depart.
void FaultInjector::heard(const sim::LinkMoment& moment) {
  PlannedFault single;
  single.node = moment.from;
  single.peer = moment.to;
  if (moment.broken) {
    single.kind = FaultKind::cut_off;
    if (const PlannedFault* fault =
            lasting_fault_on(moment.from, moment.to, FaultKind::fragile, moment.break_seed))
      decided_now(*fault, single);
    return;
  }
  const int64_t ms = (moment.when - start_).ms();
  Departed& departed = departed_[{moment.from, moment.to}];
  if (departed.ms != ms) departed = {ms, moment.departures - 1};
  single.at = milliseconds(ms);
  single.frame = moment.departures - departed.before;
  const auto tell = [&](const PlannedFault& of, const sim::FrameFault& fate) {
    single.kind = single_kind(fate.kind);
    single.length = fate.by;
    decided(of, single, summarize_frame(*moment.parts).text);
  };
  for (const sim::FrameFault& fate : moment.drawn) {
    if (const PlannedFault* of =
            lasting_fault_on(moment.from, moment.to, lasting_fault_kind(fate.kind), fate.tag))
      tell(*of, fate);
  }
  for (const sim::FrameFault& fate : moment.given) {
    const PlannedFault& of = plan_.faults[fate.tag];
    decided(of, of, summarize_frame(*moment.parts).text);
  }
}

}  // namespace coterie::trial
