// See clients.h.
#include "coterie/course/labs/04-spof/clients.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

namespace coterie::labs::failover {

namespace {

// Requests that the leader took, by their places in its log.
class Taken {
 public:
  void take(RaftService& service) {
    if (!service.serves()) {
      refused += 1;
      return;
    }
    raft::RaftCluster& cluster = service.cluster();
    cluster.propose(service.leader(), "request");
    places_.push_back(cluster.machine(service.leader()).last_index());
  }
  uint64_t answered(const raft::Raft& leader) const { return up_to(leader.commit()); }
  // The next leader begins its term after the last entry that it has of the old ones.
  uint64_t kept(const raft::Raft& next, Term old) const {
    Index last = next.last_index();
    while (next.term_at(last) > old) last = Index(last.value - 1);
    return up_to(last);
  }
  uint64_t all() const { return places_.size(); }

  uint64_t refused = 0;

 private:
  uint64_t up_to(Index last) const {
    return static_cast<uint64_t>(std::upper_bound(places_.begin(), places_.end(), last) -
                                 places_.begin());
  }
  std::vector<Index> places_;
};

}  // namespace

Schedule serve_schedule(const RaftServiceOptions& options, uint64_t requests) {
  constexpr Duration between = milliseconds(1);
  const auto settling = static_cast<uint64_t>(options.delay.ns * 10 / between.ns) + 10;
  RaftService service(options);
  raft::RaftCluster& cluster = service.cluster();
  Taken before, after;
  uint64_t asked = 0;
  const auto ask = [&](Taken& taken) {
    taken.take(service);
    asked += 1;
    cluster.run_for(between);
  };
  // As long as nothing changes all are answered; so the first that are watched come shortly before
  // the crash.
  while (asked < std::min(settling, requests / 2)) ask(before);
  const raft::Raft& old = cluster.machine(service.leader());
  const uint64_t answered = before.answered(old);
  const Term term = old.term();
  service.kill_leader();
  for (asked = requests / 2; asked < requests && !service.serves();) ask(after);
  Schedule schedule;
  schedule.refused = after.refused;
  if (!service.serves()) service.await_leader();
  const uint64_t kept = before.kept(cluster.machine(service.leader()), term);
  schedule.done_unheard = kept - answered;
  schedule.lost_unheard = before.all() - kept;
  schedule.answered = requests - schedule.refused - schedule.done_unheard - schedule.lost_unheard;
  return schedule;
}

namespace {

// Asks for one thing after the other, and again until it is answered.
class Client {
 public:
  Client(uint32_t number, Duration pause, Instant first)
      : number_(number), pause_(pause), next_(first) {}

  void look(RaftService& service) {
    raft::RaftCluster& cluster = service.cluster();
    const Instant now = cluster.now();
    if (!called_ && now >= next_) called_ = now;
    if (!called_) return;
    if (place_ && !cluster.up(asked_)) place_.reset();  // whom it asked is gone
    if (!place_ && service.serves()) {
      asked_ = service.leader();
      cluster.propose(asked_, "request");
      place_ = cluster.machine(asked_).last_index();
    }
    if (!place_ || cluster.machine(asked_).commit() < *place_) return;
    tell(service, now);
    next_ = now + pause_;
    called_.reset(), place_.reset();
  }

 private:
  void tell(RaftService& service, Instant now) const {
    checker::Operation operation;
    operation.client = number_;
    operation.called_ns = std::max<int64_t>(service.recorder().at(*called_).ns, 0);
    operation.returned_ns = service.recorder().at(now).ns;
    operation.calls = {{"asks", "", {}}};
    const double ms = (now - *called_).seconds() * 1e3;
    operation.result =
        checker::Value::of(ms < 1'000 ? fmt::format("answered after {:.0f} ms", ms)
                                      : fmt::format("answered after {:.1f} s", ms / 1e3));
    service.recorder().run().add({std::move(operation), static_cast<uint32_t>(asked_.value)});
  }

  uint32_t number_;
  Duration pause_;
  Instant next_;
  std::optional<Instant> called_;
  std::optional<Index> place_;  // in the log of whom it asked
  NodeId asked_;
};

}  // namespace

Told tell_outage(const RaftServiceOptions& options) {
  constexpr uint32_t many = 2;
  RaftService service(options, true);
  raft::RaftCluster& cluster = service.cluster();
  lab::RaftRecorder& story = service.recorder();
  const Duration around = options.timeout * 4 / 5, pause = options.timeout / 5;
  const Duration glance = options.timeout / 300;  // between two looks at the clients
  std::vector<Client> clients;
  clients.reserve(many);
  for (uint32_t i = 0; i < many; ++i)
    clients.emplace_back(i + 1, pause, cluster.now() + pause * i / many);
  const auto run_until = [&](const auto& condition) {
    while (!condition()) {
      for (Client& client : clients) client.look(service);
      const Instant end = cluster.now() + glance;
      story.watch(cluster, glance);
      cluster.advance(end - cluster.now());
    }
  };
  const auto run_for = [&](Duration how_long) {
    const Instant end = cluster.now() + how_long;
    run_until([&] { return cluster.now() >= end; });
  };

  run_for(around);  // clients and leader find their rhythm
  story.begin(cluster);
  run_for(around);
  Told told;
  told.died = story.at(cluster.now());
  service.kill_leader();
  run_until([&] { return service.serves(); });
  told.outage = service.outage();
  told.candidate = service.candidate();
  story.run().note(told.died + options.heartbeat() * 2, told.candidate, "hears nothing, and waits");
  run_for(around);
  told.run = story.finish(cluster);
  told.run.title = "The leader dies, and no replica notices until its timeout expires";
  // Who leads, and who is answered, is the subject: not what is in the log.
  told.run.commits.clear();
  for (picture::Message& message : told.run.messages) {
    message.routine |= message.kind.starts_with("append");
    message.text = message.kind;
  }
  return told;
}

}  // namespace coterie::labs::failover
