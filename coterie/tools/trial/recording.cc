// See recording.h.
#include "coterie/tools/trial/recording.h"

#include <utility>

#include <fmt/format.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/tools/trial/cluster/served_node.h"
#include "coterie/tools/trial/frame_summary.h"

namespace coterie::trial {

using picture::Mark;
using picture::Standing;
using sim::TraceEvent;
using sim::TraceKind;

namespace {

// A clock is read that often while it does nothing remarkable: enough for a straight line.
constexpr int64_t clock_interval_ns = 1'000'000'000;

uint32_t lane(NodeId node) { return static_cast<uint32_t>(node.value); }

Standing::Role drawn_role(raft::Role role) {
  switch (role) {
    case raft::Role::follower:
      return Standing::Role::follower;
    case raft::Role::pre_candidate:
    case raft::Role::candidate:
      return Standing::Role::candidate;
    case raft::Role::leader:
      return Standing::Role::leader;
  }
  return Standing::Role::other;
}

}  // namespace

Recording::Recording(sim::Simulation& simulation, RecordingOptions options)
    : simulation_(simulation), options_(std::move(options)), recorder_(options_) {
  for (const NodeId node : simulation_.nodes()) {
    read_clock(node, false);
    look_at(node);
  }
  simulation_.on_trace([this](const TraceEvent& event) { observe(event); });
}

Recording::~Recording() { simulation_.on_trace({}); }

void Recording::note(NodeId node, std::string text) {
  recorder_.note(simulation_.now(), node, std::move(text));
}

void Recording::observe(const TraceEvent& event) {
  switch (event.kind) {
    case TraceKind::sent: {
      if (event.parts == nullptr) return recorder_.observe(event);
      const picture::MessageName name = summarize_frame(*event.parts);
      return recorder_.observe(event, &name);
    }
    case TraceKind::turn:
      return look_at(event.node);
    case TraceKind::clock_stepped:
      read_clock(event.node, true);
      return recorder_.mark(
          event.when, event.node, Mark::Kind::clock_stepped,
          fmt::format("its wall clock stepped by {:+.3f} s",
                      static_cast<double>(static_cast<int64_t>(event.number)) / 1e9));
    default:
      return recorder_.observe(event);
  }
}

std::optional<Posture> Recording::posture_of(NodeId node) const {
  if (options_.posture) return options_.posture(node);
  const auto* served = dynamic_cast<const ServedNode*>(simulation_.process(node));
  if (served == nullptr || served->node() == nullptr) return std::nullopt;
  const node::Replica* replica = node::inspect(served->node());
  if (replica == nullptr) return Posture{{}, {}, {}, {}, "in no cluster"};
  const raft::Raft& raft = replica->raft();
  Posture posture{drawn_role(raft.role()), raft.term(), raft.leader(), raft.commit(), {}};
  if (raft.role() == raft::Role::pre_candidate) posture.text = "pre-candidate";
  return posture;
}

// After a turn: has it become something else, does it know of more that is committed?
void Recording::look_at(NodeId node) {
  if (!simulation_.running(node)) return;
  const Instant now = simulation_.now();
  const Clock& clock = clocks_[node];
  if (simulation_.node(node).clock().drift_ppm() != clock.drift_ppm ||
      now.ns >= clock.read_at_ns + clock_interval_ns)
    read_clock(node, false);
  const std::optional<Posture> posture = posture_of(node);
  if (!posture) return recorder_.rests(now, node);
  recorder_.stands(now, node, posture->role, posture->text, posture->term.value, posture->leader);
  recorder_.committed(now, node, posture->commit);
}

void Recording::read_clock(NodeId node, bool step) {
  const sim::SimClock& clock = simulation_.node(node).clock();
  const Instant now = simulation_.now();
  const int64_t right_ms = simulation_.options().clock.start.ms + now.ms_floor();
  clocks_[node] = {now.ns, clock.drift_ppm()};
  recorder_.clock({lane(node), now.ns, (clock.at(now).wall.ms - right_ms) * 1'000'000, step});
}

picture::Run Recording::finish(std::vector<picture::ClientOperation> operations,
                               picture::Verdict verdict) {
  for (const NodeId node : simulation_.nodes()) {
    if (simulation_.running(node)) read_clock(node, false);
    recorder_.run().nodes.push_back({lane(node), {}});
  }
  picture::Run run = recorder_.finish(simulation_.now());
  run.verdict = std::move(verdict);
  run.operations = std::move(operations);
  add_log(run);
  return run;
}

void Recording::add_log(picture::Run& run) const {
  for (const sim::LogLine& line : simulation_.log_lines()) {
    if (line.when < options_.from || line.when > options_.to) continue;
    const bool warns = line.level >= world::LogLevel::warning;
    run.marks.push_back({lane(line.node), warns ? Mark::Kind::warning : Mark::Kind::logged,
                         line.when.ns, line.text});
  }
  const size_t kept = simulation_.log_lines().size();
  const uint64_t logged = simulation_.count(TraceKind::logged);
  if (logged > kept) run.omissions.push_back({"older lines of the nodes' logs", logged - kept});
}

}  // namespace coterie::trial
