// See rdb_transfer.h.
#include "coterie/server/connection/clients/rdb_transfer.h"

#include <memory>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/server/connection/clients/client.h"
#include "coterie/server/node/messages/tiering_status.h"

namespace coterie::server {

namespace {
constexpr size_t rdb_piece_bytes = 128u << 10;
}

void RdbTransfer::begin(const state::StateData& state, uint64_t seed) {
  file_.emplace(state, wants_keys, target);
  table_ = state.stored_values;
  if (wants_keys && table_ != nullptr) values_ = std::make_shared<state::ReadAhead>();
  draw_mark(seed);
}

void RdbTransfer::begin_relay(uint64_t seed) {
  is_relayed_ = true;
  draw_mark(seed);
}

void RdbTransfer::draw_mark(uint64_t seed) {
  mark_ =
      fmt::format("{:016x}{:016x}{:016x}", mix_seed(seed, 1), mix_seed(seed, 2), mix_seed(seed, 3));
  mark_.resize(40);
}

bool RdbTransfer::fetch_values() {
  has_values_ = values_->is_ready(file_->keys(), rdb_piece_bytes);
  return table_->storage() != nullptr && !values_->is_damaged();
}

Payload RdbTransfer::next_piece() {
  std::string piece = file_->next(rdb_piece_bytes);
  if (!file_->keys().lost_key().empty()) {
    Reply refusal =
        reply_error(fmt::format("{} {}", node::damaged_value_error, file_->keys().lost_key()));
    abandon();
    return refusal;
  }
  if (std::exchange(has_values_, false)) values_->go_on();
  return framed(std::move(piece), file_->complete());
}

void RdbTransfer::ask_for_piece(Client& client, node::Durability& node) {
  using enum node::BackupRequest::Kind;
  if (client.pipeline().waiting()) return;
  client.info().reads_backup = true;
  const node::Ticket ticket = node.read_backup(
      client.info().id,
      {.kind = std::exchange(has_asked_, true) ? next : rdb, .rdb_target = target.number()});
  FunctionPlan plan{[this, &client](const Reply& answer) {
    if (is_relayed_) relay(client, answer);
    return reply_ok();
  }};
  client.pipeline().answer_later(ticket, std::make_unique<ReplyPlan>(std::move(plan)));
}

// Within the file there is no way to say why it ends. The client misses the mark.
void RdbTransfer::relay(Client& client, const Reply& answer) {
  if (is_error(answer)) {
    abandon();
    if (!announced_) return client.deliver(answer);
    return client.close_for(
        fmt::format("its RDB file is incomplete: {}", answer.view().substr(1, answer.size() - 3)));
  }
  if (announced_ && answer.size() == 1) return;  // a group without further keys
  client.deliver(framed(std::string(answer.view().substr(1)), answer.view()[0] == node::rdb_ends));
}

Payload RdbTransfer::framed(std::string piece, bool is_last) {
  if (piece.empty()) return Payload::copy_of("\n");  // before the file, clients skip line breaks
  if (!std::exchange(announced_, true)) piece.insert(0, "$EOF:" + mark_ + "\r\n");
  if (is_last) {
    piece += mark_;
    abandon();
  }
  return Payload::copy_of(piece);
}

}  // namespace coterie::server
