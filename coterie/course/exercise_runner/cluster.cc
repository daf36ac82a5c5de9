// See cluster.h.
#include "coterie/course/exercise_runner/cluster.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::exercise {

namespace {

constexpr Duration setup_time_max = seconds(10);
constexpr size_t kind_bytes_max = 40;

std::string name_of(NodeId node) { return fmt::format("n{}", node.value); }

sim::MessageSimulatorOptions simulator_options(const Setup& setup) {
  return {.seed = setup.seed, .path = {sim::Delay::uniform(microseconds(500), milliseconds(2))}};
}

// Each node has the one before it and the one after it as neighbours.
json::object ring_of(const std::vector<NodeId>& nodes) {
  json::object ring;
  for (size_t i = 0, n = nodes.size(); i < n; ++i) {
    json::array& neighbours = ring[name_of(nodes[i])].emplace_array();
    for (const size_t other : {i + n - 1, i + 1})
      neighbours.emplace_back(name_of(nodes[other % n]));
  }
  return ring;
}

}  // namespace

Cluster::Cluster(const Setup& setup)
    : setup_(setup),
      nodes_(setup.exercise->nodes),
      clients_id_(nodes_.size() + 1),
      linearizable_id_(nodes_.size() + 2),
      sequential_id_(nodes_.size() + 3),
      linearizable_(KeyValueService::Consistency::linearizable, 0),
      sequential_(KeyValueService::Consistency::sequential, hash_of("seq-kv", setup.seed)),
      simulator_(simulator_options(setup)) {
  for (uint64_t i = 1; i <= nodes_.size(); ++i) {
    ids_.emplace_back(i);
    names_.push_back(name_of(ids_.back()));
    lanes_.insert(ids_.back());
  }
  names_.insert(names_.end(), {"clients", "lin-kv", "seq-kv"});
  for (uint32_t i = 0; i <= setup.exercise->clients; ++i) clients_[fmt::format("c{}", i)] = i;
  for (uint64_t i = 1; i <= names_.size(); ++i)
    simulator_.add(NodeId(i), [this](NodeId id, Now) { return Endpoint{this, id}; });
  simulator_.on_event(
      [this](const sim::TraceEvent& event, const Packet* packet) { observe(event, packet); });
  set_path(healthy_path());
}

// Starts and ends -------------------------------------------------------------------------------

void Cluster::start() {
  for (const NodeId node : ids_) launch(node);
  if (setup_.protocol != Protocol::maelstrom) return;
  await_all("init_ok");
  if (setup_.exercise->maelstrom != "broadcast") return;
  for (const NodeId node : ids_)
    tell(node, {{"type", "topology"}, {"msg_id", 2}, {"topology", ring_of(ids_)}});
  await_all("topology_ok");
}

void Cluster::launch(NodeId id) {
  if (failure_) return;
  Node& node = at(id);
  const uint64_t seed = mix_seed(hash_of(name_of(id), setup_.seed), ++node.starts);
  node.program = std::make_unique<NodeProgram>(setup_, name_of(id), printed_);
  blame(id, node.program->start(simulator_.clock(id), seed));
  json::object init{{"type", "init"}, {"msg_id", 1}, {"node_id", name_of(id)}};
  init["node_ids"] = json::array(names_.begin(), names_.begin() + std::ssize(ids_));
  if (setup_.protocol == Protocol::coterie)
    init.insert({{"seed", seed >> 33}, {"stored", node.stored}});
  tell(id, std::move(init));
}

void Cluster::tell(NodeId node, json::object body) {
  simulator_.input(node, Received<Packet>{clients_id_, {"c0", name_of(node), std::move(body)}});
}

void Cluster::await_all(std::string_view type) {
  for (const NodeId node : ids_) {
    const std::pair reply{name_of(node), std::string(type)};
    if (run_until([&] { return setup_replies_.contains(reply); }, setup_time_max)) continue;
    fail({Fault::invalid,
          fmt::format("{} has not replied with {}: is its output flushed?", reply.first, type)});
  }
}

void Cluster::stop(NodeId id) {
  Node& node = at(id);
  if (node.program && !failure_) blame(id, node.program->check_usage());
  node.program.reset();
}

void Cluster::fail(Error error) {
  if (!failure_) failure_ = std::move(error);
}

void Cluster::blame(NodeId node, const Result<void>& result) {
  if (!result) fail({result.error().fault, name_of(node) + " " + result.error().message});
}

bool Cluster::run_until(const std::function<bool()>& condition, Duration at_most) {
  return simulator_.run_until([&] { return failure_ || condition(); }, at_most) && !failure_;
}

void Cluster::finish(Attempt& attempt) {
  for (const NodeId node : ids_) stop(node);
  attempt.messages = messages_;
  attempt.digest = digest_.value();
  attempt.noise_lines = printed_.noise_lines;
  attempt.first_noise = printed_.first_noise;
  attempt.last_errors = printed_.last_errors;
  attempt.picture = recorder_.finish(now());
  for (const NodeId lane : lanes_) {
    const std::string& name = names_[lane.value - 1];
    attempt.picture.nodes.push_back(
        {static_cast<uint32_t>(lane.value),
         is_node(lane) ? name : fmt::format("{}: {}", lane.value, name)});
  }
}

// Steps -----------------------------------------------------------------------------------------

void Cluster::Endpoint::step(Input&& input, Now now, Effects& out) {
  if (auto* request = std::get_if<Outgoing<Packet>>(&input))
    return out.messages.push_back(std::move(*request));
  const auto* received = std::get_if<Received<Packet>>(&input);
  const Packet* packet = received == nullptr ? nullptr : &received->message;
  if (cluster->is_node(id)) return cluster->blame(id, cluster->step_node(id, packet, now, out));
  if (id == cluster->clients_id_) return cluster->deliver_to_client(*packet);
  KeyValueService& service =
      id == cluster->linearizable_id_ ? cluster->linearizable_ : cluster->sequential_;
  out.messages.push_back(
      {*cluster->route(packet->source),
       {packet->destination, packet->source, service.answer(packet->source, packet->body)}});
}

Instant Cluster::Endpoint::next_deadline() const {
  const bool steps = cluster->is_node(id) && cluster->at(id).program && !cluster->failure_;
  return steps ? cluster->at(id).program->next_deadline() : Instant::never();
}

Result<void> Cluster::step_node(NodeId id, const Packet* packet, Now now, Endpoint::Effects& out) {
  if (failure_ || !at(id).program) return {};
  COTERIE_TRY(outputs, at(id).program->step(packet, now, simulator_.now()));
  cut_short(id, outputs);
  for (Output& output : outputs) {
    if (const auto* stored = std::get_if<Store>(&output)) store(id, stored->values);
    if (const auto* note = std::get_if<Note>(&output))
      recorder_.note(simulator_.now(), id, note->text);
    if (auto* sent = std::get_if<Packet>(&output)) {
      COTERIE_TRY(to, route(sent->destination));
      if (!clients_.contains(sent->source)) sent->source = name_of(id);
      messages_ += to != clients_id_;
      out.messages.push_back({to, std::move(*sent)});
    }
  }
  return {};
}

// If the node is to crash in this step, what it has printed after that point has never happened.
void Cluster::cut_short(NodeId node, std::vector<Output>& outputs) {
  const auto last = std::find_if(outputs.rbegin(), outputs.rend(), [](const Output& one) {
    return std::holds_alternative<Store>(one);
  });
  if (at(node).crash_point == CrashPoint::none || last == outputs.rend()) return;
  const bool before = at(node).crash_point == CrashPoint::before_store;
  recorder_.note(now(), node,
                 fmt::format("dies just {} it stores {}", before ? "before" : "after",
                             excerpt(std::get<Store>(*last).values)));
  outputs.erase(last.base() - (before ? 1 : 0), outputs.end());
  stop(node);
  after({}, [this, node] { crash(node); });  // when its messages have left
}

void Cluster::store(NodeId node, const json::object& values) {
  for (const auto& one : values) {
    if (one.value().is_null()) {
      at(node).stored.erase(one.key());
    } else {
      at(node).stored[one.key()] = one.value();
    }
  }
  recorder_.run().disk.push_back({static_cast<uint32_t>(node.value), now().ns, now().ns,
                                  picture::DiskWork::Fate::done, true, "store " + excerpt(values)});
}

// Messages --------------------------------------------------------------------------------------

Result<NodeId> Cluster::route(const std::string& name) const {
  if (clients_.contains(name)) return clients_id_;
  const NodeId id(
      static_cast<uint64_t>(std::find(names_.begin(), names_.end(), name) - names_.begin()) + 1);
  const bool is_service = id == linearizable_id_ || id == sequential_id_;
  if (is_node(id) || (is_service && (setup_.services || setup_.exercise->services))) return id;
  return coterie::fail(
      Fault::invalid,
      fmt::format("sent a message to {}, {}", excerpt(json::string(name)),
                  is_service ? "which this exercise does not offer without --services"
                             : "which is not a node, a client or a service"));
}

void Cluster::send(uint32_t client, NodeId node, const json::object& body) {
  simulator_.input(clients_id_,
                   Outgoing<Packet>{node, {fmt::format("c{}", client), name_of(node), body}});
}

void Cluster::deliver_to_client(const Packet& packet) {
  if (const uint32_t client = clients_.at(packet.destination); client != 0)
    return on_reply(client, packet.body);
  setup_replies_.emplace(packet.source, type_of(packet.body));
}

void Cluster::observe(const sim::TraceEvent& event, const Packet* packet) {
  if (event.kind != sim::TraceKind::sent) return recorder_.observe(event);
  digest_.add(fmt::format("{} {} {} {}", event.when.ns, packet->source, packet->destination,
                          json::serialize(packet->body)));
  // Requests and replies are drawn as operations, unless faults strike them.
  if ((event.node == clients_id_ || event.peer == clients_id_) && !setup_.exercise->clients_resend)
    return;
  lanes_.insert({event.node, event.peer});
  picture::MessageName name{std::string(type_of(packet->body).substr(0, kind_bytes_max)),
                            summary_of(packet->body)};
  if (event.node == clients_id_) name.text += " from " + packet->source;
  if (event.peer == clients_id_) name.text += " to " + packet->destination;
  recorder_.observe(event, &name);
}

// Faults ----------------------------------------------------------------------------------------

sim::Path Cluster::healthy_path() {
  return {sim::Delay::uniform(milliseconds(2), milliseconds(8))};
}

void Cluster::set_path(const sim::Path& path) {
  const auto both_ways = [&](NodeId a, NodeId b, const sim::Path& between) {
    simulator_.set_path(a, b, between);
    simulator_.set_path(b, a, between);
  };
  for (const NodeId node : ids_) {
    for (const NodeId other : ids_) {
      if (node < other) both_ways(node, other, path);
    }
    if (setup_.exercise->clients_resend) both_ways(node, clients_id_, path);
    for (const NodeId service : {linearizable_id_, sequential_id_})
      both_ways(node, service, healthy_path());
  }
}

void Cluster::block(NodeId from, NodeId to) {
  simulator_.block(from, to);
  recorder_.block(now(), from, to);
}

void Cluster::heal() {
  simulator_.heal();
  recorder_.heal(now());
}

void Cluster::crash(NodeId node) {
  at(node).crash_point = CrashPoint::none;
  if (!running(node)) return;
  stop(node);
  simulator_.crash(node);
  on_crash(node);
}

void Cluster::restart(NodeId node) {
  if (running(node)) return;
  simulator_.restart(node);
  launch(node);
}

void Cluster::step_clock(NodeId node, Duration by) {
  simulator_.step_wall_clock(node, by);
  recorder_.mark(now(), node, picture::Mark::Kind::clock_stepped,
                 fmt::format("its wall clock jumps by {:+} ms", by.ms()));
}

}  // namespace coterie::exercise
