// See progress_check.h.
#include "coterie/tools/trial/cluster/progress_check.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/server/node/messages/backup_piece.h"

namespace coterie::trial {

namespace {

constexpr uint32_t first_progress_client = 1'000;
constexpr int64_t contending_clients = 6, waiting_clients = 2;
constexpr Duration progress_time = seconds(2);
constexpr Duration queue_timeout = milliseconds(300);

std::string shared_key(uint64_t number) { return fmt::format("progress:{}", number); }

}  // namespace

ProgressCheck::ProgressCheck(sim::Simulation& simulation, const Plan& plan,
                             const GroupReplicas& groups)
    : simulation_(simulation),
      plan_(plan),
      groups_(groups),
      random_(mix_seed(plan.seed, first_progress_client)) {}

std::optional<std::string> ProgressCheck::check(const std::vector<NodeId>& serving,
                                                RunUntil run_until) {
  if (plan_.knobs.round_trip_ms == 0) return {};
  serving_ = serving;
  run_until_ = std::move(run_until);
  // Leaders may still be on their way to their planned nodes.
  std::map<GroupId, Term> before;
  for (int tries = 0; before != terms(); ++tries) {
    before = terms();
    if (tries == 30) return "a cluster without faults or clients keeps electing";
    if (!run_for(seconds(2))) return broken_;
  }
  ask(new_client(), {{"CONFIG", "SET", "maxmemory", "0"}}, {});
  if (!all_are_answered()) return broken_;

  sim::LinkOptions distant = simulation_.options().link;
  const Duration one_way = microseconds(static_cast<int64_t>(plan_.knobs.round_trip_ms) * 500);
  distant.delay = sim::Delay::uniform(one_way, one_way + microseconds(200));
  distant.bytes_per_second = plan_.knobs.link_kib << 10;
  set_links(distant);
  end_ = simulation_.now() + progress_time;
  backed_up_at_ = simulation_.now();
  for (int64_t i = 0; i < contending_clients; ++i) contend(new_client());
  for (int64_t i = 0; i < waiting_clients; ++i) wait_for_nothing(new_client());
  back_up(new_client(), {"COTERIE", "BACKUP", "LOG", "0"});
  if (plan_.knobs.large_kib != 0)
    simulation_.after(milliseconds(random_.between(0, 1'000)), [this] { write_large_value(); });
  if (run_for(progress_time)) all_are_answered();
  for (const auto& [group, term] : terms()) {
    if (before[group] == term) continue;
    broken_.reset();  // it explains the other complaints
    broken(fmt::format("group {} holds an election", group.value));
  }
  set_links(simulation_.options().link);
  return broken_;
}

void ProgressCheck::set_links(const sim::LinkOptions& options) {
  for (const NodeId from : simulation_.nodes()) {
    for (const NodeId to : simulation_.nodes()) {
      if (from != to) simulation_.link(from, to).set_options(options);
    }
  }
}

std::map<GroupId, Term> ProgressCheck::terms() const {
  std::map<GroupId, Term> newest;
  for (const NodeId node : serving_) {
    for (const GroupId group : groups_.held_by(node)) {
      if (const node::Replica* replica = groups_.replica(node, group))
        newest[group] = std::max(newest[group], replica->raft().term());
    }
  }
  return newest;
}

bool ProgressCheck::run_for(Duration time) {
  const Instant end = simulation_.now() + time;
  return run_until_([&] { return broken_ || simulation_.now() >= end; }, time + seconds(1)) &&
         !broken_;
}

// Each request ends by its own time limit.
bool ProgressCheck::all_are_answered() {
  return run_until_([&] { return broken_ || under_way_ == 0; }, seconds(3'600)) && !broken_;
}

// In a sharded cluster, requests across groups lock their keys, and so may wait for all other clients.
// The large value travels to its leader, to the followers, and back to its reader.
Duration ProgressCheck::patience() const {
  const int64_t round_trips = plan_.shards == 0 ? 6 : 6 * (contending_clients + waiting_clients);
  const Knobs& knobs = plan_.knobs;
  const uint64_t transfer_ms = knobs.link_kib == 0 ? 0 : 1'000 * knobs.large_kib / knobs.link_kib;
  // A round trip with a sync waits for four turns.
  const Duration round_trip =
      microseconds(static_cast<int64_t>(1'000 * knobs.round_trip_ms + 4 * knobs.turn_delay_us));
  return milliseconds(300 + 4 * static_cast<int64_t>(transfer_ms)) + round_trip * round_trips;
}

SimClient& ProgressCheck::new_client() {
  const auto number = first_progress_client + static_cast<uint32_t>(clients_.size());
  return *clients_.emplace_back(
      std::make_unique<SimClient>(simulation_, number, serving_, random_.next()));
}

void ProgressCheck::ask(SimClient& client, const std::vector<Words>& pipeline, Then then,
                        Duration waits) {
  for (const Words& words : pipeline) {
    workload::Step step{.words = words, .patience = patience() + waits};
    ++under_way_;
    client.command(
        step, [this, node = client.at(), limit = step.patience,
               name = words[0] == "COTERIE" ? "a backup's " + words[2] : words[0],
               next = &words == &pipeline.back() ? then : Then()](const workload::Answer& answer) {
          --under_way_;
          if (!answer.value)
            return broken(fmt::format("{} at node {} starves for {} ms", name, node, limit.ms()));
          if (answer.value->is_error())
            return broken(fmt::format("{} at node {} gets: {}", name, node, answer.value->text));
          if (next) next(*answer.value);
        });
  }
}

void ProgressCheck::repeat(std::function<void()> next) {
  simulation_.after(milliseconds(random_.between(1, 40)), [this, action = std::move(next)] {
    if (!broken_ && simulation_.now() < end_) action();
  });
}

void ProgressCheck::contend(SimClient& client) {
  const std::string one = shared_key(random_.below(3)), other = shared_key(random_.below(3));
  const std::vector<Words> requests[] = {
      {{"INCR", one}},
      {{"MGET", one, other}},
      {{"INCR", one}, {"GET", other}, {"INCR", shared_key(0)}},
      {{"MULTI"}, {"INCR", one}, {"DECR", other}, {"EXEC"}},
      {{"EVAL", "redis.call('GET', KEYS[1]) return redis.call('INCR', KEYS[2])", "2", one, other}}};
  ask(client, requests[random_.below(std::size(requests))],
      [this, &client](const resp::Value&) { repeat([this, &client] { contend(client); }); });
}

void ProgressCheck::wait_for_nothing(SimClient& client) {
  Words words{"BLPOP"};
  for (uint64_t i = 0; i < std::clamp<uint64_t>(plan_.knobs.queues, 2, 10); ++i)
    words.push_back(shared_key(10 + i));
  words.push_back(fmt::format("{}", queue_timeout.seconds()));
  const auto then = [this, &client, began = simulation_.now()](const resp::Value&) {
    // Log time may hurry to catch up with the clocks, so half of the time is not too early.
    if (const Duration waited = simulation_.now() - began; waited * 2 < queue_timeout)
      broken(fmt::format("a BLPOP of {} ms ends after {} ms", queue_timeout.ms(), waited.ms()));
    repeat([this, &client] { wait_for_nothing(client); });
  };
  ask(client, {words}, then, queue_timeout);
}

void ProgressCheck::write_large_value() {
  const size_t bytes = plan_.knobs.large_kib << 10;
  ask(new_client(), {{"SET", shared_key(20), std::string(bytes, 'v')}},
      [this, bytes](const resp::Value&) {
        ask(new_client(), {{"GET", shared_key(20)}}, [this, bytes](const resp::Value& value) {
          if (value.text.size() != bytes) broken("the large value is not read back");
        });
      });
}

// The others keep writing, so each round must get further than an earlier one.
void ProgressCheck::back_up(SimClient& client, Words request) {
  ask(client, {std::move(request)}, [this, &client](const resp::Value& reply) {
    const auto piece = from_wire<node::BackupPiece>(
        Payload::copy_of(reply.elements.empty() ? "" : reply.elements[0].text));
    if (!piece) return broken("a backup gets no piece");
    uint64_t reached = piece->has_points ? 0 : piece->position.index.value;
    for (const node::GroupPosition& one : piece->point) reached += one.position.index.value;
    if (reached > backed_up_) {
      backed_up_ = reached;
      backed_up_at_ = simulation_.now();
    } else if (simulation_.now() - backed_up_at_ > patience()) {
      return broken("a backup stands still while clients write");
    }
    repeat([this, &client, has_points = piece->has_points] {
      back_up(client, {"COTERIE", "BACKUP", has_points ? "POINT" : "NEXT"});
    });
  });
}

void ProgressCheck::broken(std::string reason) {
  if (broken_) return;
  const Knobs& knobs = plan_.knobs;
  broken_ =
      fmt::format("without any fault, {} (round trips of {} ms{}{})", reason, knobs.round_trip_ms,
                  knobs.link_kib == 0 ? "" : fmt::format(", {} KiB/s", knobs.link_kib),
                  knobs.large_kib == 0 ? "" : fmt::format(", a value of {} KiB", knobs.large_kib));
}

}  // namespace coterie::trial
