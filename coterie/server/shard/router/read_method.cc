// See read_method.h.
#include "coterie/server/shard/router/read_method.h"

#include <utility>

#include "coterie/server/state/access.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/observer.h"

namespace coterie::shard {

std::vector<GroupId> ReadMethod::all_groups() const {
  return plan_.shown.empty() ? routing_.groups_with_slots() : plan_.shown;
}

Reply ReadMethod::report(size_t request, std::span<const std::string_view> args, Reply reply) {
  const auto view = state::CommandView::trusted(plan_.requests[request].view());
  const state::CommandDefinition& command = *state::command_by_number(view.command());
  const state::StateData& data = routing_.control();
  node::ClientSink* clients = routing_.options.clients;
  state::Observer* observer = clients != nullptr ? clients->observer() : nullptr;
  if (observer != nullptr)
    observer->set_origin({{}, plan_.tickets[request], true, view.caller().user});
  ReplyBuilder out(0, state::working_bytes(data));
  if (data.users == nullptr ||
      !state::refuse_request(data, view.caller(), command, view.db(), args, out)) {
    const state::Observation observation(observer, command, view.db(), args, out);
    reply.size() > out.bytes_max() ? out.raw(reply.view()) : out.share(std::move(reply));
  } else if (observer != nullptr) {
    // The catalog has no observer, so the denial has not reached ACL LOG and the audit log yet.
    state::StateData observed = data;
    observed.observer = observer;
    ReplyBuilder unused;
    state::refuse_request(observed, view.caller(), command, view.db(), args, unused);
  }
  if (observer != nullptr) observer->clear_origin();
  return out.take();
}

}  // namespace coterie::shard
