// See run_recorder.h.
#include "coterie/tools/picture/recorder/run_recorder.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::picture {

using sim::TraceEvent;
using sim::TraceKind;

namespace {

constexpr size_t messages_of_machines_max = 20'000;
// Of messages whose outcome is not known yet: older ones are given up.
constexpr size_t sent_max = 100'000;
// Remembered of a node's submissions that are not done.
constexpr size_t submissions_max = 10'000;

uint32_t lane(NodeId node) { return static_cast<uint32_t>(node.value); }

}  // namespace

RunRecorder::RunRecorder(size_t nodes) {
  options_.messages_max = messages_of_machines_max;
  for (uint32_t i = 1; i <= nodes; ++i) run_.nodes.push_back({i, {}});
}

// The oldest are dropped many at a time, so that each costs little.
template <class T>
void RunRecorder::keep(std::vector<T>& kept, T&& value, size_t most, uint64_t& dropped) {
  kept.push_back(std::forward<T>(value));
  if (kept.size() <= 2 * most) return;
  dropped += kept.size() - most;
  kept.erase(kept.begin(), kept.end() - static_cast<std::ptrdiff_t>(most));
}

void RunRecorder::add(Message message) {
  keep(run_.messages, std::move(message), options_.messages_max, messages_dropped_);
}

void RunRecorder::observe(const TraceEvent& event, const MessageName* name) {
  switch (event.kind) {
    case TraceKind::sent:
      return send(event, name);
    case TraceKind::duplicated:
      if (auto found = sent_.find(event.number); found != sent_.end()) found->second.copies += 1;
      return;
    case TraceKind::lost:
      return end(event, event.text.empty() || event.text == "lost on the way" ? Message::Fate::lost
                                                                              : Message::Fate::cut);
    case TraceKind::cut:
      return end(event, Message::Fate::cut);
    case TraceKind::delivered:
      return end(event, Message::Fate::delivered);
    case TraceKind::link_blocked:
      return block(event.when, event.node, event.peer);
    case TraceKind::link_unblocked:
      return unblock(event.when, event.node, event.peer);
    case TraceKind::disk_submitted:
      return submit(event);
    case TraceKind::disk_done:
      return finish_disk_work(event);
    default:
      return observe_node(event);
  }
}

// Messages ------------------------------------------------------------------------------------

void RunRecorder::send(const TraceEvent& event, const MessageName* name) {
  if (!wanted(event.when)) return;
  Sent sent;
  if (name != nullptr) {
    sent.message.kind = name->kind;
    sent.message.text = name->text.empty() ? name->kind : name->text;
    sent.message.routine = name->routine;
  }
  sent.message.number = event.number;
  sent.message.from = lane(event.node);
  sent.message.to = lane(event.peer);
  sent.message.sent_ns = event.when.ns;
  sent.message.fate = Message::Fate::under_way;
  sent.message.size_bytes = event.size_bytes;
  sent_.emplace(event.number, std::move(sent));
  if (sent_.size() <= sent_max) return;
  give_up(std::move(sent_.begin()->second));
  sent_.erase(sent_.begin());
}

void RunRecorder::end(const TraceEvent& event, Message::Fate fate) {
  const auto found = sent_.find(event.number);
  if (found == sent_.end()) return;
  Sent& sent = found->second;
  Message message = sent.message;
  message.fate = fate;
  message.ended_ns = event.when.ns;
  message.copy = sent.arrived;
  message.why = event.text;
  sent.arrived = true;
  sent.copies -= 1;
  if (sent.copies == 0) sent_.erase(found);
  add(std::move(message));
}

// A message of which nothing more was heard. Frames that wait at a node to be taken end with it,
// and no event tells so.
void RunRecorder::give_up(Sent&& sent) {
  for (; sent.copies > 0; --sent.copies) {
    Message message = sent.message;
    message.copy = sent.arrived;
    sent.arrived = true;
    if (sent.receiver_crashed_ns) {
      message.fate = Message::Fate::cut;
      message.ended_ns = *sent.receiver_crashed_ns;
      message.why = "its receiver crashed before it took it";
    }
    add(std::move(message));
  }
}

void RunRecorder::block(Instant at, NodeId from, NodeId to) {
  blocked_.emplace(std::pair{from, to}, at);
}

void RunRecorder::unblock(Instant at, NodeId from, NodeId to) {
  const auto found = blocked_.find({from, to});
  if (found == blocked_.end()) return;
  keep(run_.blocked, Blocked{lane(from), lane(to), {found->second.ns, at.ns}}, options_.changes_max,
       changes_dropped_);
  blocked_.erase(found);
}

void RunRecorder::heal(Instant at) {
  while (!blocked_.empty())
    unblock(at, blocked_.begin()->first.first, blocked_.begin()->first.second);
}

// Nodes ---------------------------------------------------------------------------------------

void RunRecorder::name(NodeId node, std::string name) {
  run_.nodes.at(node.value - 1).name = std::move(name);
}

void RunRecorder::mark(Instant at, NodeId node, Mark::Kind kind, std::string text) {
  keep(run_.marks, Mark{lane(node), kind, at.ns, std::move(text)}, options_.changes_max,
       changes_dropped_);
}

void RunRecorder::close(std::optional<Condition>& condition, Instant at) {
  if (!condition) return;
  condition->span.end_ns = at.ns;
  keep(run_.conditions, *std::exchange(condition, std::nullopt), options_.changes_max,
       changes_dropped_);
}

void RunRecorder::observe_node(const TraceEvent& event) {
  Open& open = nodes_[event.node];
  switch (event.kind) {
    case TraceKind::started:
      // The first start is no event: all begin so.
      if (open.down) mark(event.when, event.node, Mark::Kind::started, "started");
      return close(open.down, event.when);
    case TraceKind::crashed:
      return crash(event);
    case TraceKind::wiped:
      return mark(event.when, event.node, Mark::Kind::wiped, "its disk was wiped");
    case TraceKind::paused:
      open.paused =
          Condition{lane(event.node), Condition::Kind::paused, {event.when.ns, event.when.ns}, {}};
      return;
    case TraceKind::resumed:
      return close(open.paused, event.when);
    default:
      return;
  }
}

void RunRecorder::crash(const TraceEvent& event) {
  Open& open = nodes_[event.node];
  close(open.paused, event.when);
  rests(event.when, event.node);
  open.commit = {};
  const std::string why(event.text);
  mark(event.when, event.node, Mark::Kind::crashed, why.empty() ? "crash" : why);
  open.down =
      Condition{lane(event.node), Condition::Kind::down, {event.when.ns, event.when.ns}, why};
  for (auto& [number, work] : open.disk) {
    work.fate = DiskWork::Fate::lost;
    work.ended_ns = event.when.ns;
    work.text += ": not done when the node crashed";
    keep(run_.disk, std::move(work), options_.disk_max, disk_dropped_);
  }
  open.disk.clear();
  for (auto& [number, sent] : sent_) {
    if (sent.message.to == lane(event.node) && !sent.receiver_crashed_ns)
      sent.receiver_crashed_ns = event.when.ns;
  }
}

void RunRecorder::stands(Instant at, NodeId node, Standing::Role role, std::string text,
                         uint64_t term, NodeId leader) {
  const std::optional<Standing>& open = nodes_[node].standing;
  if (open && open->role == role && open->term == term && open->leader == lane(leader) &&
      open->text == text)
    return;
  rests(at, node);
  nodes_[node].standing =
      Standing{lane(node), {at.ns, at.ns}, role, term, lane(leader), std::move(text)};
}

void RunRecorder::rests(Instant at, NodeId node) {
  std::optional<Standing>& open = nodes_[node].standing;
  if (!open) return;
  open->span.end_ns = at.ns;
  keep(run_.standings, *std::exchange(open, std::nullopt), options_.changes_max, changes_dropped_);
}

void RunRecorder::committed(Instant at, NodeId node, Index index) {
  if (std::exchange(nodes_[node].commit, index) == index) return;
  keep(run_.commits, Commit{lane(node), at.ns, index.value}, options_.changes_max,
       changes_dropped_);
}

void RunRecorder::clock(const ClockReading& reading) {
  keep(run_.clocks, ClockReading(reading), options_.changes_max, changes_dropped_);
}

// Disks ---------------------------------------------------------------------------------------

void RunRecorder::submit(const TraceEvent& event) {
  if (!wanted(event.when)) return;
  auto& submitted = nodes_[event.node].disk;
  DiskWork work;
  work.node = lane(event.node);
  work.submitted_ns = event.when.ns;
  work.fate = DiskWork::Fate::pending;
  work.text = event.text;
  if (event.size_bytes > 0) work.text += fmt::format(", {} bytes", event.size_bytes);
  // Reads and plain writes promise nothing; all else is durable when done.
  work.durable = event.text.ends_with(" synced") || event.text.starts_with("sync ") ||
                 event.text.starts_with("create ") || event.text.starts_with("rename ");
  submitted[event.number] = std::move(work);
  if (submitted.size() <= submissions_max) return;
  keep(run_.disk, std::move(submitted.begin()->second), options_.disk_max, disk_dropped_);
  submitted.erase(submitted.begin());
}

void RunRecorder::finish_disk_work(const TraceEvent& event) {
  auto& submitted = nodes_[event.node].disk;
  const auto found = submitted.find(event.number);
  if (found == submitted.end()) return;
  DiskWork work = std::move(found->second);
  submitted.erase(found);
  work.ended_ns = event.when.ns;
  // A node removes what may be there: that it was not is no failure.
  const bool failed = !event.text.empty() && !work.text.starts_with("remove ");
  work.fate = failed ? DiskWork::Fate::failed : DiskWork::Fate::done;
  if (!event.text.empty()) work.text += fmt::format(": {}", event.text);
  keep(run_.disk, std::move(work), options_.disk_max, disk_dropped_);
}

// The end -------------------------------------------------------------------------------------

Run RunRecorder::finish(Instant end) {
  for (auto& [number, sent] : sent_) give_up(std::move(sent));
  sent_.clear();
  heal(end);
  for (auto& [node, open] : nodes_) {
    rests(end, node);
    close(open.down, end);
    close(open.paused, end);
    for (auto& [number, work] : open.disk)
      keep(run_.disk, std::move(work), options_.disk_max, disk_dropped_);
  }
  const auto trim = [](auto& kept, size_t most, uint64_t& dropped) {
    if (kept.size() <= most) return;
    dropped += kept.size() - most;
    kept.erase(kept.begin(), kept.end() - static_cast<std::ptrdiff_t>(most));
  };
  trim(run_.messages, options_.messages_max, messages_dropped_);
  trim(run_.disk, options_.disk_max, disk_dropped_);
  trim(run_.conditions, options_.changes_max, changes_dropped_);
  trim(run_.marks, options_.changes_max, changes_dropped_);
  trim(run_.blocked, options_.changes_max, changes_dropped_);
  trim(run_.clocks, options_.changes_max, changes_dropped_);
  trim(run_.standings, options_.changes_max, changes_dropped_);
  trim(run_.commits, options_.changes_max, changes_dropped_);
  const auto omit = [&](const char* what, uint64_t count) {
    if (count > 0) run_.omissions.push_back({what, count});
  };
  omit("older messages, beyond what a recording keeps", messages_dropped_);
  omit("older disk operations, beyond what a recording keeps", disk_dropped_);
  omit("older events of nodes, links and clocks, beyond what a recording keeps", changes_dropped_);
  run_.span = {std::max<int64_t>(0, options_.from.ns), std::min(end.ns, options_.to.ns)};
  return std::move(run_);
}

}  // namespace coterie::picture
