// See group_io.h.
#include "coterie/server/node/replica/group_io.h"

#include <fmt/format.h>

#include "coterie/server/node/messages/envelope.h"

namespace coterie::node {

std::string file_of_group(GroupId group, std::string_view name) {
  return fmt::format("g{}-{}", group, name);
}

void GroupIo::set_identity(ClusterId identity) {
  if (group_ != only_group)
    envelope_ = encode_envelope({EnvelopeKind::of_replica, group_, identity});
}

void GroupIo::send(NodeId to, std::vector<Payload> parts) {
  if (group_ != only_group) parts.insert(parts.begin(), envelope_);
  world_.network().send(to, std::move(parts));
}

void GroupIo::log(world::LogLevel level, std::string_view line) {
  if (group_ == only_group) return world_.log(level, line);
  world_.log(level, fmt::format("group {}: {}", group_, line));
}

std::string GroupIo::fatal_message(std::string_view reason) const {
  if (group_ == only_group) return std::string(reason);
  return fmt::format("group {} (the files {}*): {}", group_, file_of_group(group_, ""), reason);
}

}  // namespace coterie::node
