// See group_frames.h. The codec is instantiated only here, because it is slow to compile.
#include "coterie/server/shard/groups/group_frames.h"

#include "coterie/base/codec.h"
#include "coterie/server/node/messages/wire.h"

namespace coterie::shard {

bool is_busy_sign(const Payload& frame) {
  // All have one size, and begin with their kind, that size and their tag.
  static const std::string sign = node::encode_frame(node::NodeMessage{node::Busy{}})[0].text();
  constexpr size_t head_bytes = 7;
  return frame.size() == sign.size() &&
         frame.view().starts_with(std::string_view(sign).substr(0, head_bytes));
}

template <class Message>
Payload encode_message(const Message& message) {
  return to_wire(message);
}
template Payload encode_message(const NodeHeartbeat&);
template Payload encode_message(const GroupMessage&);
template Payload encode_message(const LinkRequests&);
template Payload encode_message(const LinkEvents&);

template <class Message>
std::optional<Message> decode_message(const Payload& bytes) {
  Result<Message> message = from_wire<Message>(bytes);
  return message ? std::optional(*std::move(message)) : std::nullopt;
}
template std::optional<NodeHeartbeat> decode_message(const Payload&);
template std::optional<GroupMessage> decode_message(const Payload&);
template std::optional<LinkRequests> decode_message(const Payload&);
template std::optional<LinkEvents> decode_message(const Payload&);

}  // namespace coterie::shard
