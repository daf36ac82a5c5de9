// See backup_piece.h.
#include "coterie/server/node/messages/backup_piece.h"

#include "coterie/base/codec.h"

namespace coterie::node {

LogPosition LogPosition::of(const Entry& entry) {
  return {entry.index, entry.term, load_le<uint32_t>(entry.bytes.data() + 4), entry.stamp_ms};
}

state::PartialDigest digest_for_backup(const state::State& state) {
  std::vector<unsigned> parts(state::state_parts);
  // A PartialDigest reads its last part first.
  for (unsigned i = 0; i < state::state_parts; ++i) parts[i] = state::state_parts - 1 - i;
  return {state, parts};
}

Reply reply_with_piece(const BackupPiece& piece, std::span<const std::string_view> data) {
  const Payload about = to_wire(piece);
  size_t bytes = about.size() + 128;
  for (const std::string_view part : data) bytes += part.size();
  ReplyBuilder reply(bytes);
  reply.array(2);
  reply.bulk(about.view());
  reply.bulk_of_pieces(data);
  return reply.take();
}

Payload BackupCopy::next(size_t bytes) {
  if (!is_ready(bytes)) return {};
  std::optional<Payload> data;
  if (source_) {
    data = source_->next(bytes);
    if (data) {
      source_->release_sent_keys();
    } else {
      source_.reset();
    }
    values_.go_on();
    is_ready(bytes);
  }
  // The digest counts more for each element than a snapshot holds. It must not fall behind, because the
  // slower of the two keeps old values alive.
  if (const auto digest = partial_ ? partial_->step(2 * bytes) : std::nullopt) {
    digest_ = *digest;
    partial_.reset();
  }
  return data.value_or(Payload());
}

}  // namespace coterie::node
