// See clients.h.
#include "coterie/server/connection/clients/clients.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/text/host.h"

namespace coterie::server {

namespace {
constexpr ClientId first_id_by_node = ClientId{1} << 32;
}  // namespace

bool is_loopback(std::string_view remote) {
  return remote.empty() || remote.starts_with("127.") || remote.starts_with("[::1]") ||
         remote.starts_with("[::ffff:127.") || is_socket_path(remote);
}

ClientId Clients::take_id() {
  COTERIE_ASSERT(next_id_ != 0);
  return std::exchange(next_id_, next_id_ + id_step_);
}

void Clients::number_by_node(NodeId self) {
  constexpr ClientId step = 65'536;
  if (earlier_ids_.second != 0) return;
  earlier_ids_ = {next_id_, id_step_};
  next_id_ = std::max(first_id_by_node, next_id_ / step * step + step) + self.value % step;
  id_step_ = step;
}

bool Clients::gives_out(ClientId id) const {
  const auto [end, step] = earlier_ids_;
  if (step != 0 && id < std::max(end, first_id_by_node))
    return id < end && id % step == end % step && find(id) != nullptr;
  if (id >= first_id_by_node && next_id_ < first_id_by_node) return false;
  return id % id_step_ == next_id_ % id_step_;
}

Client* Clients::find(ClientId id) const {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second;
}

}  // namespace coterie::server
