// See sync_client.h.
#include "coterie/server/connection/sync_clients/sync_client.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::server {

namespace {

constexpr size_t sync_piece_bytes = 128u << 10;
constexpr std::string_view iteration_opening = "*1\r\n$5\r\nMULTI\r\n",
                           iteration_closing = "*1\r\n$4\r\nEXEC\r\n";
// After each freeze, the first write to a slot copies a part of its table.
constexpr Duration iteration_interval = milliseconds(100), quiet_iteration_interval = seconds(1);

// The target is a part of each history, because another target holds other data.
std::string end_of_history(state::rdb::Target target) {
  return fmt::format("{:08x}", target.number());
}

// For how long a follower may stand still without spoiling its proof. Each second costs some 40 bytes, so a small
// transaction gets few. A large one also takes time to arrive and to be executed.
Duration patience_for(uint64_t transaction_bytes) {
  return seconds(static_cast<int64_t>(2 + std::min<uint64_t>(transaction_bytes / 128, 60) +
                                      transaction_bytes / (32u << 10)));
}

}  // namespace

SyncClient::SyncClient(const NodeContext& context, state::SyncMarks& marks, Client& client,
                       FollowRequest request, uint64_t seed)
    : context_(context),
      marks_(marks),
      client_(client),
      request_(std::move(request)),
      seed_(seed),
      history_(fmt::format("{:016x}{:016x}{}", mix_seed(seed, 4), mix_seed(seed, 5),
                           end_of_history(request_.target))),
      offset_(request_.offset),
      acknowledged_at_(context.now().monotonic) {
  enter(Stage::resting);
}

SyncClient::~SyncClient() {
  marks_.stop_collecting(history_);
  if (ticket_ != 0) context_.gateway().cancel(ticket_);
}

void SyncClient::turn() {
  if (has_ended()) return;
  if (const std::string_view reason = reason_to_end(); !reason.empty()) return end(reason);
  if (ticket_ != 0 || client_.output_bytes() > sync_piece_bytes) return;
  const auto values = frozen_ != nullptr ? frozen_->stored_values : nullptr;
  if (!state::completes_without_loss(values, [this] { go_on(); }))
    end("a stored value cannot be read");
}

void SyncClient::go_on() {
  switch (stage_) {
    case Stage::resting:
      return freeze();
    case Stage::freezing:
      return on_frozen();
    case Stage::surveying:
      return survey();
    case Stage::sending:
      return send_commands();
    case Stage::ending:
      if (!has_answered_) return begin_copy();
      return transaction_bytes_ == 0 ? confirm() : end_transaction();
    case Stage::copying:
      return send_copy();
    case Stage::dropping:
      if (!refusal_.empty()) return close(refusal_);
      return end(proof_.is_refuted()
                     ? "it has refused a command, and needs a full copy: see its own log"
                     : "it was too slow to prove that it has the changes, and needs a full copy");
    case Stage::loading:
    case Stage::proving:
    case Stage::waiting:
      return;
  }
}

std::string_view SyncClient::reason_to_end() {
  const node::MemoryPressure pressure = context_.view().memory_pressure();
  const Instant now = context_.now().monotonic;
  if (pressure == node::MemoryPressure::critical ||
      (pressure == node::MemoryPressure::high && now - moved_at_ > seconds(10)))
    return "this node is short of memory";
  if (stage_ == Stage::freezing && ticket_ == 0 && now - moved_at_ > seconds(10))
    return "this node does not have the newest data";
  // While it loads a file, it sends line breaks.
  if (now - std::max(moved_at_, client_.info().last_active) > seconds(60))
    return "it has been silent for a minute";
  if (!translation_ || stage_ == Stage::dropping) return {};
  if (!marks_.keep(history_)) return "this node has dropped its frozen copy";
  return translation_->lacks_values() ? "a stored value cannot be read" : "";
}

void SyncClient::end(std::string_view reason) {
  if (has_ended()) return;
  context_.warn(fmt::format("follower {} closed: {}", who().address(), reason));
  close(reason);
}

// After NOMASTERLINK, Redis keeps its data, and asks again for the same place.
void SyncClient::close(std::string_view reason) {
  if (has_answered_) {
    client_.close_at_once();
    return client_.touch();
  }
  client_.deliver(reply_error(fmt::format("NOMASTERLINK {}", reason)));
  client_.close_when_sent();
}

void SyncClient::enter(Stage stage) {
  stage_ = stage;
  moved_at_ = context_.now().monotonic;
  context_.want_turn();
}

void SyncClient::mark(Stage stage, std::vector<std::string> words) {
  words.insert(words.begin(), {history_, std::to_string(iteration_)});
  const std::vector<std::string_view> args(words.begin(), words.end());
  ticket_ = context_.gateway().write({.connection = client_.info().id},
                                     *state::command_by_number(state::sync_mark_number), 0, args,
                                     client_.info().caller);
  enter(stage);
}

void SyncClient::on_reply(node::Ticket ticket, const Reply& reply) {
  if (ticket != ticket_) return;
  ticket_ = 0;
  if (is_error(reply)) {
    end(reply.view().substr(1, reply.size() - 3));
  } else {
    enter(stage_);
  }
}

uint64_t SyncClient::ask_for_iteration() {
  context_.want_turn();
  return wanted_iteration_ = iteration_ + 1;
}

void SyncClient::freeze() {
  const Instant now = context_.now().monotonic;
  if (wanted_iteration_ <= iteration_ &&
      now - iteration_began_ < (transaction_bytes_ == 0 && iteration_ > 1 ? quiet_iteration_interval
                                                                          : iteration_interval))
    return;
  iteration_began_ = now;
  applied_at_freeze_ = context_.view().summary().applied;
  marks_.collect_for(history_);
  if (++iteration_ == 1 && request_.history.size() == history_.size() &&
      request_.history.ends_with(end_of_history(request_.target)))
    return mark(Stage::freezing, {"FREEZE", request_.history, std::to_string(offset_)});
  mark(Stage::freezing, {"FREEZE"});
}

// In a sharded cluster, the reply can come before this node's replica has applied the mark.
void SyncClient::on_frozen() {
  frozen_ = marks_.frozen_for(history_, iteration_);
  if (frozen_ == nullptr) return;
  if (translation_) {
    translation_->begin_iteration(frozen_, marks_.take_bulk_commands(history_));
    return begin_sending();
  }
  held_ = marks_.at_offset(history_, offset_);
  translation_.emplace(frozen_, request_.target);
  enter(Stage::surveying);
}

void SyncClient::survey() {
  translation_->next(sync_piece_bytes);
  if (!translation_->iteration_ended()) return enter(Stage::surveying);
  if (!may_go_on_with_losses()) return mark(Stage::dropping, {"DROP"});
  if (held_.empty()) {
    iteration_end_ = ++offset_;  // other nodes may know the old offset
    return mark(Stage::ending, {"END", std::to_string(iteration_end_)});
  }
  has_answered_ = has_resumed_ = true;
  client_.deliver(Payload::copy_of(fmt::format("+CONTINUE {}\r\n", history_)));
  proof_ = {offset_, context_.now().monotonic};
  translation_->begin_repair(held_);
  begin_sending();
}

void SyncClient::begin_sending() {
  transaction_bytes_ = 0;
  enter(Stage::sending);
}

void SyncClient::send_commands() {
  if (translation_->waits_for_values()) return;
  if (const Payload piece = translation_->next(sync_piece_bytes); !piece.empty()) {
    if (transaction_bytes_ == 0) send_counted(Payload::copy_of(iteration_opening));
    transaction_bytes_ += piece.size();
    send_counted(piece);
  }
  if (!translation_->iteration_ended()) return enter(Stage::sending);
  // Redis forgets the unfinished transaction, and keeps the last moment that it could hold.
  if (!may_go_on_with_losses()) return close(refusal_);
  iteration_end_ = offset_;
  if (transaction_bytes_ > 0) {
    const Duration patience =
        patience_for(transaction_bytes_) + last_delay_ + (is_repairing_ ? seconds(60) : Duration());
    std::string requests;
    for (int64_t left = proof_.ask(context_.now().monotonic, patience); left > 0; --left)
      requests += state::acknowledgement_request;
    send_counted(Payload::copy_of(requests));
    iteration_end_ = offset_ + iteration_closing.size();
  }
  mark(Stage::ending, {"END", std::to_string(iteration_end_)});
}

void SyncClient::end_transaction() {
  send_counted(Payload::copy_of(iteration_closing));
  executed_from_ = context_.now().monotonic;
  enter(Stage::proving);
}

// The follower has passed the transaction, and has either all of it or nothing.
void SyncClient::repair() {
  if (std::exchange(is_repairing_, true)) return mark(Stage::dropping, {"DROP"});
  context_.warn(fmt::format(
      "follower {} {}, so the keys of its last changes are sent whole", who().address(),
      proof_.is_refuted() ? "has refused a command (see its own log)" : "has stood still"));
  proof_ = {offset_, executed_from_};
  held_.push_back(frozen_);
  translation_->begin_repair(held_);
  begin_sending();
}

// The offset behind this request tells every node that the follower has the iteration's data.
void SyncClient::confirm() {
  send_counted(Payload::copy_of(state::acknowledgement_request));
  proof_ = {offset_, context_.now().monotonic};
  is_repairing_ = false;
  enter(Stage::waiting);
}

void SyncClient::begin_copy() {
  // The rest of the state is only for the file's notes on users, settings and the like.
  const node::StateSnapshot local = context_.view().snapshot();
  state::StateData data = local != nullptr ? local->data() : state::StateData();
  data.keyspace = frozen_->keyspace;
  data.libraries = frozen_->libraries;
  data.now_ms = frozen_->now_ms;
  data.stored_values = frozen_->stored_values;
  file_.target = request_.target;
  file_.begin(data, seed_);
  has_answered_ = true;
  client_.deliver(Payload::copy_of(fmt::format("+FULLRESYNC {} {}\r\n", history_, offset_)));
  enter(Stage::copying);
}

void SyncClient::send_copy() {
  if (!file_.has_piece() && !file_.fetch_values()) return end("a stored value cannot be read");
  if (!file_.has_piece()) return;
  client_.deliver(file_.next_piece());
  enter(file_.under_way() ? Stage::copying : Stage::loading);
}

void SyncClient::send_counted(const Payload& bytes) {
  offset_ += bytes.size();
  client_.deliver(bytes);
}

void SyncClient::on_acknowledged(uint64_t offset) {
  const Instant now = acknowledged_at_ = context_.now().monotonic;
  proof_.on_acknowledged(offset);
  if (stage_ != Stage::loading && stage_ != Stage::proving && stage_ != Stage::waiting) return;
  if (offset > offset_) return end("it has acknowledged more than it was sent");
  const bool has_passed = offset >= iteration_end_;
  if (stage_ == Stage::proving) {
    const bool is_proved = proof_.holds(now);
    if (!is_proved && !has_passed) return;
    last_delay_ = now - executed_from_;
    if (!is_proved) return repair();
    confirm();
  }
  if (!has_passed) return;
  if (stage_ == Stage::loading) confirm();
  acknowledged_iteration_ = iteration_;
  complete_at_ = iteration_began_;
  complete_up_to_ = applied_at_freeze_;
  held_ = {frozen_};
  enter(Stage::resting);
}

// The marks are entries too, so without this a follower would never seem to have caught up.
Index SyncClient::complete_up_to() const {
  const node::StateSnapshot state = context_.view().snapshot();
  const bool has_all = complete_at_ && state != nullptr &&
                       state::shard_map(state->data()) == nullptr &&
                       state::follow::shares_all(*held_.front(), state->data());
  return has_all ? context_.view().summary().applied : complete_up_to_;
}

// The counts may change in every iteration, so only a further kind of loss is worth a warning.
bool SyncClient::may_go_on_with_losses() {
  const size_t kinds = std::exchange(losses_, translation_->losses().lines()).size();
  if (!losses_.empty() && !who().accepts_loss) {
    refusal_ = fmt::format(
        "{} cannot hold all data: see COTERIE FOLLOWERS. In the follower's replica-announce-ip, "
        "name a later release if it is one, or add +{}",
        who().target_name, accept_loss_word);
    return false;
  }
  if (losses_.size() > kinds) {
    context_.warn(fmt::format("follower {}, taken for {}, cannot hold all data: {}",
                              who().address(), who().target_name, fmt::join(losses_, "; ")));
  }
  return true;
}

}  // namespace coterie::server
