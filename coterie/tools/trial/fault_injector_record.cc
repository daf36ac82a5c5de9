// Records what lasting faults decide by chance, as single faults. See decisions.h.
#include <algorithm>

#include "coterie/tools/trial/fault_injector.h"
#include "coterie/tools/trial/frame_summary.h"

namespace coterie::trial {

namespace {

// What happens to a frame, the fault that does it to one frame, and the one that draws it for many.
struct FrameFaultKinds {
  sim::FrameFault::Kind fate;
  FaultKind single, lasting;
};
constexpr FrameFaultKinds frame_fault_kinds[] = {
    {sim::FrameFault::Kind::lost, FaultKind::lose_frame, FaultKind::lossy},
    {sim::FrameFault::Kind::repeated, FaultKind::repeat_frame, FaultKind::twice},
    {sim::FrameFault::Kind::overtaken, FaultKind::hold_frame, FaultKind::overtake},
    {sim::FrameFault::Kind::late, FaultKind::delay_frame, FaultKind::late}};

}  // namespace

sim::FrameFault FaultInjector::fate_of(const PlannedFault& fault) const {
  return {.kind = std::ranges::find(frame_fault_kinds, fault.kind, &FrameFaultKinds::single)->fate,
          .by = fault.length,
          .tag = static_cast<uint64_t>(&fault - plan_.faults.data())};
}

void FaultInjector::record(Decisions& decisions) {
  decisions_ = &decisions;
  for (const auto& [from, to] : pairs_)
    simulation_.link(from, to).on_moment([this](const sim::LinkMoment& moment) { heard(moment); });
}

void FaultInjector::decided_now(const PlannedFault& of, PlannedFault single) {
  single.at = simulation_.now() - start_;
  decided(of, single);
}

void FaultInjector::decided_crash(const PlannedFault& of, NodeId node, sim::CrashKind kind,
                                  Duration down, uint64_t seed) {
  const FaultKind single = kind == sim::CrashKind::power ? FaultKind::crash : FaultKind::kill;
  decided_now(of, {.kind = single, .node = node, .length = down, .seed = seed});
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
  PlannedFault single{.node = moment.from, .peer = moment.to};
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
  for (const sim::FrameFault& fate : moment.drawn) {
    const auto* kinds = std::ranges::find(frame_fault_kinds, fate.kind, &FrameFaultKinds::fate);
    single.kind = kinds->single;
    single.length = fate.by;
    if (const PlannedFault* of = lasting_fault_on(moment.from, moment.to, kinds->lasting, fate.tag))
      decided(*of, single, summarize_frame(*moment.parts).text);
  }
  for (const sim::FrameFault& fate : moment.given) {
    const PlannedFault& of = plan_.faults[fate.tag];
    decided(of, of, summarize_frame(*moment.parts).text);
  }
}

}  // namespace coterie::trial
