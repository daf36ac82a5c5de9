// See coordinator.h.
#include "coterie/course/algorithms/mapreduce/coordinator.h"

#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"

namespace coterie::mapreduce {

namespace {

bool among(const std::vector<NodeId>& ids, NodeId id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

// The worker had `known` and has `reported` now. False: that is no news.
bool update(std::vector<std::vector<NodeId>>& holders, NodeId worker, std::vector<uint32_t>& known,
            std::vector<uint32_t> reported) {
  if (known == reported) return false;
  for (const uint32_t number : known) std::erase(holders[number], worker);
  known = std::move(reported);
  for (const uint32_t number : known) holders[number].push_back(worker);
  return true;
}

}  // namespace

Coordinator::Coordinator(CoordinatorOptions options, Now now)
    : options_(std::move(options)),
      random_(options_.seed),
      blocks_(options_.blocks),
      outputs_(options_.blocks),
      copying_to_(options_.blocks),
      check_at_(now.monotonic + options_.check_interval) {
  for (const NodeId id : options_.racks.all()) peers_.push_back({id, now.monotonic});
}

void Coordinator::step(Input&& input, Now now, Effects& out) {
  if (auto* received = std::get_if<Received<Message>>(&input)) {
    if (auto* report = std::get_if<Report>(&received->message))
      hear(peers_[static_cast<size_t>(received->from.value - 1)], std::move(*report), now.monotonic,
           out);
  }
  if (now.monotonic >= check_at_) check(now.monotonic, out);
}

void Coordinator::hear(Peer& peer, Report&& report, Instant now, Effects& out) {
  if (report.serial <= peer.serial) return;
  peer.serial = report.serial;
  peer.heard = now;
  bool news = std::exchange(peer.state, Peer::State::alive) != Peer::State::alive;
  news |= update(blocks_, peer.id, peer.blocks, std::move(report.blocks));
  news |= update(outputs_, peer.id, peer.outputs, std::move(report.outputs));
  const bool done = report.stage == Stage::done;
  if (done && !report.task.is_map() && options_.committed.insert(report.task.number).second)
    out.committed.emplace_back(report.task.number, std::move(report.result));

  if (peer.attempt && peer.attempt->assign.attempt != report.attempt) {
    COTERIE_COVERAGE_MARK("mapreduce: an assignment is sent again");
    out.messages.push_back({peer.id, peer.attempt->assign});
  } else if (peer.attempt && done) {
    std::vector<Duration>& times = task_times_[static_cast<size_t>(report.task.kind)];
    const Duration taken = now - peer.attempt->begun;
    times.insert(std::upper_bound(times.begin(), times.end(), taken), taken);
    peer.attempt.reset();
  } else if (peer.attempt && report.stage == Stage::fetching &&
             !has_sources(peer.attempt->assign)) {
    // Else reduce tasks could hold all workers, and wait for a map task that none is free to run.
    COTERIE_COVERAGE_MARK("mapreduce: a task has lost its source");
    peer.attempt.reset();
    news = true;
  }
  if (news || done) schedule(now, out);
  if (!peer.attempt && report.stage != Stage::idle)
    out.messages.push_back({peer.id, Release{report.attempt}});
}

void Coordinator::check(Instant now, Effects& out) {
  check_at_ = now + options_.check_interval;
  for (Peer& peer : peers_) {
    if (peer.state == Peer::State::dead || now - peer.heard < options_.timeout) continue;
    peer.state = Peer::State::dead;
    peer.attempt.reset();
    update(blocks_, peer.id, peer.blocks, {});
    update(outputs_, peer.id, peer.outputs, {});
  }
  replicate(out);
  schedule(now, out);
}

void Coordinator::replicate(Effects& out) {
  if (awaits_reports()) return;
  std::vector<NodeId> alive;
  for (const Peer& peer : peers_) {
    if (peer.state == Peer::State::alive) alive.push_back(peer.id);
  }
  for (uint32_t block = 0; block < options_.blocks; ++block) {
    const std::vector<NodeId>& holders = blocks_[block];
    NodeId& to = copying_to_[block];
    if (holders.empty() || holders.size() >= copies_of_block) {
      to = {};
      continue;
    }
    if (!among(alive, to) || among(holders, to))
      to = next_holder(options_.racks, holders, alive, random_);
    if (to) out.messages.push_back({nearest(holders, to), Replicate{block, to}});
  }
}

void Coordinator::schedule(Instant now, Effects& out) {
  for (Peer& peer : peers_) {
    if (!peer.attempt || !(finished() || is_done(peer.attempt->assign.task))) continue;
    out.messages.push_back({peer.id, Release{peer.attempt->assign.attempt}});
    peer.attempt.reset();
  }
  if (finished() || awaits_reports()) return;
  const Task::Kind kind = maps_done() < options_.blocks ? Task::Kind::map : Task::Kind::reduce;
  std::vector<Task> waiting = waiting_tasks(kind);
  for (Peer& peer : peers_) {
    if (peer.state != Peer::State::alive || peer.attempt) continue;
    if (waiting.empty()) {
      const std::optional<Task> late = late_task(kind, now);
      if (!late) return;
      assign(peer, *late, true, now, out);
      continue;
    }
    const auto distance = [&](Task task) {
      return options_.racks.distance(peer.id, nearest(blocks_[task.number], peer.id));
    };
    auto chosen = waiting.begin();
    if (kind == Task::Kind::map && options_.prefer_local)
      chosen = std::min_element(chosen, waiting.end(),
                                [&](Task a, Task b) { return distance(a) < distance(b); });
    assign(peer, *chosen, false, now, out);
    waiting.erase(chosen);
  }
}

void Coordinator::assign(Peer& peer, Task task, bool backup, Instant now, Effects& out) {
  Assign message{{options_.incarnation, ++attempts_}, task, {}, backup};
  if (task.is_map()) {
    message.sources = {nearest(blocks_[task.number], peer.id)};
  } else {
    for (const std::vector<NodeId>& holders : outputs_)
      message.sources.push_back(nearest(holders, peer.id));
  }
  peer.attempt = Attempt{message, now};
  out.messages.push_back({peer.id, std::move(message)});
}

std::vector<Task> Coordinator::waiting_tasks(Task::Kind kind) const {
  std::vector<Task> waiting;
  const uint32_t count = kind == Task::Kind::map ? options_.blocks : options_.partitions;
  for (Task task{kind, 0}; task.number < count; ++task.number) {
    if (is_done(task) || (task.is_map() && blocks_[task.number].empty())) continue;
    if (attempts_at(task) == 0) waiting.push_back(task);
  }
  return waiting;
}

// The one that has run longest, among those without a backup.
std::optional<Task> Coordinator::late_task(Task::Kind kind, Instant now) const {
  const std::vector<Duration>& times = task_times_[static_cast<size_t>(kind)];
  if (!options_.backup_tasks || times.empty()) return std::nullopt;
  Duration longest = times[times.size() / 2] * 6 / 5;
  std::optional<Task> late;
  for (const Peer& peer : peers_) {
    if (!peer.attempt || now - peer.attempt->begun <= longest) continue;
    const Task task = peer.attempt->assign.task;
    if (task.kind != kind || attempts_at(task) > 1) continue;
    if (task.is_map() && blocks_[task.number].empty()) continue;
    late = task;
    longest = now - peer.attempt->begun;
  }
  return late;
}

NodeId Coordinator::nearest(const std::vector<NodeId>& holders, NodeId to) const {
  return *std::min_element(holders.begin(), holders.end(), [&](NodeId a, NodeId b) {
    return options_.racks.distance(a, to) < options_.racks.distance(b, to);
  });
}

bool Coordinator::is_done(Task task) const {
  return task.is_map() ? !outputs_[task.number].empty() : options_.committed.contains(task.number);
}

bool Coordinator::has_sources(const Assign& assign) const {
  if (assign.task.is_map()) return among(blocks_[assign.task.number], assign.sources.front());
  return std::equal(outputs_.begin(), outputs_.end(), assign.sources.begin(), among);
}

bool Coordinator::awaits_reports() const {
  return std::any_of(peers_.begin(), peers_.end(),
                     [](const Peer& peer) { return peer.state == Peer::State::awaited; });
}

size_t Coordinator::attempts_at(Task task) const {
  return static_cast<size_t>(std::count_if(peers_.begin(), peers_.end(), [&](const Peer& peer) {
    return peer.attempt && peer.attempt->assign.task == task;
  }));
}

size_t Coordinator::maps_done() const {
  return static_cast<size_t>(std::count_if(outputs_.begin(), outputs_.end(),
                                           [](const auto& holders) { return !holders.empty(); }));
}

size_t Coordinator::tasks_done() const { return maps_done() + options_.committed.size(); }

}  // namespace coterie::mapreduce
