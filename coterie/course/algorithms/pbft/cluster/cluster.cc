// See cluster.h.
#include "coterie/course/algorithms/pbft/cluster/cluster.h"

#include <algorithm>
#include <charconv>
#include <string_view>

template class coterie::sim::MessageSimulator<coterie::pbft::Participant>;

namespace coterie::pbft {

namespace {

std::string account(std::string& state, std::string_view operation) {
  int64_t balance = 100;
  int32_t amount = 0;
  std::from_chars(state.data(), state.data() + state.size(), balance);
  std::from_chars(operation.data(), operation.data() + operation.size(), amount);
  if (balance + amount < 0) return "refused";
  return state = std::to_string(balance + amount);
}

template <class Machine>
typename Machine::Input unwrap(Received<Envelope>* received) {
  if (received == nullptr) return Tick{};
  return Received<Message>{received->from, std::move(received->message.message)};
}

}  // namespace

void Participant::step(Input&& input, Now now, Effects& out) {
  auto* received = std::get_if<Received<Envelope>>(&input);
  const auto wrap = [&](std::vector<Outgoing<pbft::Message>>& messages) {
    for (auto& [to, message] : messages) out.messages.push_back({to, {std::move(message)}});
    messages.clear();
  };
  if (auto* replica = std::get_if<Replica>(&role)) {
    replica->step(unwrap<Replica>(received), now, out.replica);
    wrap(out.replica.messages);
  } else if (auto* client = std::get_if<Client>(&role)) {
    const auto* invoke = std::get_if<Invoke>(&input);
    client->step(invoke != nullptr ? *invoke : unwrap<Client>(received), now, out.client);
    wrap(out.client.messages);
  } else if (received != nullptr) {
    std::get<Liar>(role).receive(received->from, received->message, now, out.messages);
  } else {
    std::get<Liar>(role).tick(now, out.messages);
  }
}

Instant Participant::next_deadline() const {
  return std::visit([](const auto& machine) { return machine.next_deadline(); }, role);
}

Cluster::Cluster(ClusterOptions options)
    : options_(std::move(options)), simulator_(options_.network) {
  const Group& group = options_.replica.group;
  for (uint64_t i = 1; i <= group.replicas + group.clients; ++i)
    simulator_.add(NodeId(i), [this](NodeId node, Now now) { return make(node, now); });
  simulator_.on_effects([this](NodeId node, const Participant::Effects& out) {
    for (const Executed& executed : out.replica.executed) check(executed);
    for (const Reply& accepted : out.client.accepted) check(accepted);
    const Replica* replica = correct_replica(node);
    if (replica != nullptr && replica->status().active)
      view_ = std::max(view_, replica->status().view);
  });
}

Participant Cluster::make(NodeId node, Now now) const {
  Group group = options_.replica.group;
  if (group.is_client(node)) {
    if (options_.replies_needed) group.faulty = *options_.replies_needed - 1;
    return {Client({group, options_.client_timeout}, Key(node))};
  }
  Replica replica(options_.replica, Key(node), account, now);
  if (!options_.liar.liars.contains(node)) return {std::move(replica)};
  return {
      Liar(options_.liar, group, replica, Key(node), mix_seed(~options_.network.seed, node.value))};
}

void Cluster::submit(size_t client, std::string operation) {
  const NodeId node = options_.replica.group.client(client);
  Session& session = sessions_[node];
  session.operations.push_back(std::move(operation));
  submitted_ += 1;
  if (session.operations.size() == session.answered + 1) invoke_next(node);
}

void Cluster::invoke_next(NodeId client) {
  Session& session = sessions_[client];
  session.invoked_at = simulator_.now();
  simulator_.input(client, Invoke{session.operations[session.answered]});
}

bool Cluster::run_until_answered(Duration at_most) {
  return simulator_.run_until([this] { return unanswered() == 0; }, at_most);
}

const Replica* Cluster::correct_replica(NodeId node) const {
  return simulator_.running(node) ? std::get_if<Replica>(&simulator_.machine(node).role) : nullptr;
}

void Cluster::check(const Executed& executed) {
  const Executed& first = history_.try_emplace(executed.sequence, executed).first->second;
  if (digest_of(first.request) != digest_of(executed.request) || first.result != executed.result)
    violations_.disagreements += 1;
  if (!executed.result) return;
  const Request& request = **executed.request;
  Session& session = sessions_[executed.request->sender()];
  session.results.emplace(request.timestamp, *executed.result);
  const auto place = static_cast<size_t>(request.timestamp - 1);
  const bool asked =
      place < session.operations.size() && session.operations[place] == request.operation;
  const uint64_t sequence =
      session.sequences.try_emplace(request.timestamp, executed.sequence).first->second;
  // Once the replicas disagree, two sequence numbers need not mean two executions.
  if (!asked || (sequence != executed.sequence && violations_.disagreements == 0))
    violations_.forgeries += 1;
}

void Cluster::check(const Reply& accepted) {
  Session& session = sessions_[accepted.client];
  if (!session.results.contains({accepted.timestamp, accepted.result}))
    violations_.wrong_results += 1;
  answers_.push_back({accepted.client, accepted.result, simulator_.now() - session.invoked_at});
  if (++session.answered < session.operations.size()) invoke_next(accepted.client);
}

}  // namespace coterie::pbft
