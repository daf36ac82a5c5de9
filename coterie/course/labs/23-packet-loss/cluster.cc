// See cluster.h.
#include "coterie/course/labs/23-packet-loss/cluster.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/course/algorithms/link/reliable_link.h"
#include "coterie/course/algorithms/raft_member/group_member.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs::lossy {

namespace {

constexpr NodeId leader(1);
constexpr Duration patience = seconds(120);
constexpr Duration for_ever = seconds(100'000'000);

using Packet = std::variant<raft::Message, link::Segment>;

raft::GroupMember start_raft(const Given& given, NodeId node, Now now) {
  raft::Options options;
  options.node = node;
  options.heartbeat_interval = given.heartbeat();
  options.election_timeout_min = for_ever;
  options.election_timeout_max = for_ever * 2;
  options.commit_notice_delay = for_ever;  // the next message tells
  options.append_bytes_max = 1;            // one entry in a message
  return {options, lab::node_ids(given.nodes), {}, now};
}

// Raft, and what carries its messages.
class Host {
 public:
  using Message = Packet;
  using Input = std::variant<Tick, Received<Packet>, raft::GroupMember::Command>;
  struct Effects {
    std::vector<Outgoing<Packet>> messages;
    void clear() { messages.clear(); }
  };

  Host(const Given& given, Transport transport, NodeId self, Now now)
      : sends_once_(given.sends_once), node_(start_raft(given, self, now)) {
    if (transport != Transport::link) return;
    for (NodeId peer(1); peer.value <= given.nodes; peer = peer.next())
      if ((peer == leader) != (self == leader)) links_.try_emplace(peer, given.link_to(peer));
  }

  void step(Input&& input, Now now, Effects& out) {
    if (auto* command = std::get_if<raft::GroupMember::Command>(&input))
      return step_raft(std::move(*command), now, out);
    auto* received = std::get_if<Received<Packet>>(&input);
    if (received == nullptr) {
      for (const auto& [peer, link] : links_) step_link(peer, Tick{}, now, out);
      return step_raft(Tick{}, now, out);
    }
    const NodeId from = received->from;
    if (auto* message = std::get_if<raft::Message>(&received->message))
      return step_raft(Received<raft::Message>{from, std::move(*message)}, now, out);
    auto& segment = std::get<link::Segment>(received->message);
    for (const Payload& bytes :
         step_link(from, Received<link::Segment>{from, std::move(segment)}, now, out))
      step_raft(Received<raft::Message>{from, *from_wire<raft::Message>(bytes)}, now, out);
  }
  Instant next_deadline() const {
    Instant next = node_.next_deadline();
    for (const auto& [peer, link] : links_) next = std::min(next, link.next_deadline());
    return next;
  }
  const raft::Raft& machine() const { return node_.machine(); }

 private:
  void step_raft(raft::GroupMember::Input&& input, Now now, Effects& out) {
    node_.step(std::move(input), now, of_raft_);
    for (auto& [to, message] : of_raft_.messages) {
      if (!links_.empty()) {
        step_link(to, link::Send{to_wire(message)}, now, out);
      } else if (!sends_once_ || !is_repetition(message)) {
        out.messages.push_back({to, std::move(message)});
      }
    }
    of_raft_.clear();
  }
  // Returns what the link delivers. What it has no room for is lost, which Raft can bear.
  std::vector<Payload> step_link(NodeId peer, link::ReliableLink::Input&& input, Now now,
                                 Effects& out) {
    of_link_.clear();
    links_.at(peer).step(std::move(input), now, of_link_);
    for (auto& [to, segment] : of_link_.messages) out.messages.push_back({to, std::move(segment)});
    return std::exchange(of_link_.delivered, {});
  }
  // Notes the entry in it as sent.
  bool is_repetition(const raft::Message& message) {
    const auto* append = std::get_if<raft::Append>(&message.body);
    if (append == nullptr || append->entries.empty()) return false;
    Index& sent = sent_[message.to_node];
    if (append->previous_index < sent) return true;
    sent = append->previous_index.next();
    return false;
  }

  bool sends_once_;
  raft::GroupMember node_;
  std::map<NodeId, link::ReliableLink> links_;
  std::map<NodeId, Index> sent_;
  raft::GroupMember::Effects of_raft_;
  link::ReliableLink::Effects of_link_;
};

// Writes count from 1; the entry before them is the leader's own.
picture::MessageName name_of(const raft::Message& message) {
  if (const auto* append = std::get_if<raft::Append>(&message.body)) {
    if (append->entries.empty())
      return {"append", fmt::format("got {}?", append->previous_index - 1)};
    return {"append", fmt::format("write {}", append->previous_index)};
  }
  const auto* reply = std::get_if<raft::AppendReply>(&message.body);
  if (reply == nullptr) return {"heartbeat", {}, true};
  return {"append reply", reply->accepted ? fmt::format("got {}", reply->matched - 1) : "no"};
}

picture::MessageName name_of(const Packet& packet) {
  if (const auto* message = std::get_if<raft::Message>(&packet)) return name_of(*message);
  const auto& segment = std::get<link::Segment>(packet);
  if (segment.sequence == 0) return {"acknowledgement", "ack", true};
  return name_of(*from_wire<raft::Message>(segment.payload));
}

// With a leader. It loses nothing until `loses` is set.
class Cluster : public sim::MessageSimulator<Host> {
 public:
  Cluster(const Given& given, Transport transport) : MessageSimulator({.seed = 1}), given_(given) {
    lab::add_nodes(*this, given.nodes, [this, transport](NodeId node, Now now) {
      return Host(given_, transport, node, now);
    });
    on_event([this](const sim::TraceEvent& event, const Packet* packet) {
      if (event.kind == sim::TraceKind::sent) {  // told before its path is looked at
        const bool lost = loses && loses(event.node, event.peer, event.when);
        set_path({sim::Delay::constant(given_.delay), lost ? 1.0 : 0.0});
      }
      if (recorder == nullptr || (event.kind == sim::TraceKind::sent && !running(event.peer)))
        return;
      const picture::MessageName name =
          packet != nullptr ? name_of(*packet) : picture::MessageName();
      recorder->observe(event, &name);
    });
    run_for(given.delay * 7);
  }

  void write() { input(leader, raft::GroupMember::Command{Payload::copy_of("write")}); }
  Index written() const { return leading().last_index(); }
  Index answered() const { return given_.waits_for_all ? held_by_all() : leading().commit(); }
  Index held_by_all() const {
    Index least = written();
    for (const auto& [node, peer] : leading().progress())
      if (running(node)) least = std::min(least, peer.match);
    return least;
  }
  // `at_most` if there is no answer by then.
  Duration time_a_write(Duration at_most) {
    const Instant start = now();
    write();
    run_until([this] { return answered() == written(); }, at_most);
    return now() - start;
  }
  // Keeps all clients busy until the write at `last` is answered; false: it got stuck.
  bool load_until(Index last) {
    for (Index done = answered(); done < last; done = answered()) {
      while (written() < done + given_.clients) write();
      if (!run_until([&] { return answered() > done; }, patience)) return false;
    }
    return true;
  }

  std::function<bool(NodeId from, NodeId to, Instant)> loses;
  picture::RunRecorder* recorder = nullptr;

 private:
  const raft::Raft& leading() const { return machine(leader).machine(); }

  Given given_;
};

}  // namespace

Latencies single_writes(const Given& given, Transport transport, size_t down, uint64_t writes,
                        uint64_t seed) {
  Cluster cluster(given, transport);
  for (size_t i = 0; i < down; ++i) cluster.crash(NodeId(given.nodes - i));
  Random random(seed);
  cluster.loses = Losses(given, random.next());
  Latencies latencies;
  bool all_follow = true;
  for (latencies.unanswered = writes; latencies.unanswered > 0; --latencies.unanswered) {
    cluster.run_for({random.between(0, given.heartbeat().ns)});
    const Duration took = cluster.time_a_write(patience);
    latencies.ms.push_back(1e3 * took.seconds());
    latencies.late.add(took > given.round_trip());
    if (took == patience) break;
    all_follow =
        all_follow &&
        cluster.run_until([&] { return cluster.held_by_all() == cluster.written(); }, patience);
  }
  return latencies;
}

Throughput full_load(const Given& given, Transport transport, uint64_t writes, uint64_t seed) {
  Cluster cluster(given, transport);
  cluster.loses = Losses(given, seed);
  // The first rounds are left out, in which a link opens its window.
  Index last = cluster.answered() + 2 * given.clients;
  if (!cluster.load_until(last)) return {};
  // Batches are whole rounds of the clients, since the answers of a round come at one moment.
  const uint64_t batch = given.clients * std::max<uint64_t>(writes / (10 * given.clients), 1);
  lab::Sample batch_s;
  for (uint64_t done = 0; done < std::max(writes, 2 * batch); done += batch) {
    const Instant start = cluster.now();
    last = last + batch;
    if (!cluster.load_until(last)) return {};
    batch_s.add((cluster.now() - start).seconds());
  }
  const double rate = static_cast<double>(batch) / batch_s.mean();
  return {rate, rate * batch_s.standard_error() / batch_s.mean()};
}

picture::Run tell_two_losses(Given given, Transport transport) {
  given.nodes = 3;
  Cluster cluster(given, transport);
  picture::RunRecorder recorder(given.nodes);
  cluster.recorder = &recorder;
  const Instant start = cluster.now();
  using Role = picture::Standing::Role;
  for (NodeId node(1); node.value <= given.nodes; node = node.next())
    recorder.stands(start, node, node == leader ? Role::leader : Role::follower, "", 1, leader);
  bool lose_next = false;
  cluster.loses = [&](NodeId, NodeId, Instant) { return std::exchange(lose_next, false); };
  const auto write_and_lose = [&] {
    cluster.run_for(given.delay * 3 / 2);
    lose_next = true;
    const Duration limit = given.heartbeat() * 10, took = cluster.time_a_write(limit);
    std::string result = took < limit ? "takes " + lab::spoken(took) : "is not answered";
    recorder.note(cluster.now() - took, leader, result);
    cluster.run_until([&] { return cluster.held_by_all() == cluster.written(); }, limit);
    cluster.run_for(given.delay * 3);
    return result;
  };
  const std::string all_up = write_and_lose();
  cluster.crash(NodeId(3));
  const std::string one_down = write_and_lose();
  cluster.run_for((cluster.now() - start) / 10);
  picture::Run run = lab::finish_since(recorder, start, cluster.now());
  run.omissions.push_back({"packets to the dead node"});
  run.title = fmt::format(
      "A packet to node 2 is lost, twice: the first write {}; without node 3 the second {}", all_up,
      one_down);
  return run;
}

}  // namespace coterie::labs::lossy
