// See promises.h: what nodes promise to their clients.

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/tools/trial/cluster/promises.h"

namespace coterie::trial {

namespace {
bool reads(const std::vector<std::string>& words) {
  const state::CommandDefinition* definition = state::find_command(words[0]);
  return definition != nullptr && definition->kind == state::CommandClass::read;
}
}  // namespace

void Promises::look_at_state(const raft::Raft& machine) {
  const state::State& state = replica_at(simulation_, machine.node(), group_)->state();
  Index& seen = applied_[machine.node()];
  if (std::exchange(seen, state.applied()) == state.applied()) return;
  look_at_sessions(machine.node(), state);
  if (const auto reason = locks_.look(machine.node(), state)) broken("{}", *reason);
}

// A node that falls behind finds the replies in a snapshot of any other.
void Promises::look_at_sessions(NodeId at, const state::State& state) {
  for (NodeId node : simulation_.nodes()) {
    const node::Replica* replica = replica_at(simulation_, node, group_);
    if (replica == nullptr) continue;
    const node::Session& session = replica->session();
    const auto view = state.session(session.id());
    if (!view) continue;
    const std::vector<uint64_t>& awaited = awaited_[session.id()] = session.awaited();
    for (const uint64_t number : awaited) {
      if (number > view->last_applied || state.waiting(session.id(), number) ||
          state.kept_reply(session.id(), number))
        continue;
      broken("node {} has dropped the reply to request {} of node {}, which waits for it", at,
             number, node);
    }
  }
  for (const auto& [session, numbers] : awaited_) {
    if (numbers.empty() || state.session(session)) continue;
    for (const uint64_t number : numbers) {
      if (state.waiting(session, number))
        broken("node {} lets request {} wait whose session, {}, has ended", at, number, session);
    }
  }
}

Promises::Asked Promises::asked(const std::vector<std::string>& words) {
  return {committed_, locks_.asked(words)};
}

void Promises::answered(NodeId node, Index applied, const std::vector<std::string>& words,
                        const Asked& asked, const resp::Value& value) {
  if (const auto reason = locks_.answered(words, asked.token, value)) broken("{}", *reason);
  const bool read = reads(words) && !value.is_error() && value.text != "QUEUED";
  if (!read || applied >= asked.committed) return;
  broken("node {} answered a read from its state at {}: {} was committed when it was asked", node,
         applied, asked.committed);
}

}  // namespace coterie::trial
