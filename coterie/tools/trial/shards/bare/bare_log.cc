// See bare_log.h.
#include "coterie/tools/trial/shards/bare/bare_log.h"

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/format/element_reservations.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/tools/trial/checks/data_commands.h"

namespace coterie::trial {

namespace {

uint64_t hash_of_replies(const state::ApplyEffects& effects) {
  uint64_t hash = 0;
  for (const state::SessionReply& one : effects.replies)
    hash = hash_of(one.reply.view(), mix_seed(hash, one.number));
  return hash;
}

// The digest takes these from their stored form, and so cannot tell what that leaves out.
bool have_same_shard_fields(const state::StateData& one, const state::StateData& other) {
  const auto fields = [](const state::ShardState& shard) {
    return std::tie(shard.group, shard.owned, shard.catalog_version, shard.script_flushes,
                    shard.maxmemory_of_cluster, shard.data_groups, shard.epoch, shard.slots_arrived,
                    shard.retired, shard.feed_clock, shard.feeds_version, shard.keeps_names,
                    shard.voided_numbers, shard.messages_heard, shard.messages_followed);
  };
  return one.shard == nullptr || fields(*one.shard) == fields(*other.shard);
}

}  // namespace

Payload bare_command(uint16_t number, uint8_t db, const std::vector<std::string>& args) {
  PayloadBuilder out;
  state::encode_command(out, number, db, std::vector<std::string_view>(args.begin(), args.end()));
  return out.take();
}

Payload bare_command(uint8_t db, const std::vector<std::string>& words) {
  const state::CommandDefinition& command = *command_named(words);
  return bare_command(command.number, db, {words.begin() + command.name_words, words.end()});
}

state::ApplyEffects BareLog::append(EntryKind kind, std::string_view body) {
  const Entry entry = make_entry({.group = GroupId(1),
                                  .kind = kind,
                                  .feature_level = feature_level_known,
                                  .term = Term(1),
                                  .index = state_.applied().next(),
                                  .stamp_ms = now_ms_,
                                  .bytes = {}},
                                 body);
  state::ApplyEffects effects;
  state_.apply(entry, effects);
  if (frozen_) frozen_->later.emplace_back(entry, hash_of_replies(effects));
  return effects;
}

state::ApplyEffects BareLog::append_request(SessionId session, const Payload& command) {
  const uint64_t number = session ? next_number(session) : 0;
  PayloadBuilder block;
  state::encode_section_header(block, {session, number, session ? number - 1 : 0, 1},
                               command.size());
  block.append(command.view());
  return append(EntryKind::commands, block.view());
}

SessionId BareLog::open_session(NodeId node) {
  const std::vector<std::string> args{std::to_string(node.value), std::string(32, 'a'),
                                      std::to_string(state_.applied().value + 1)};
  return append_request({}, bare_command(state::number::open_session, 0, args))
      .opened.at(0)
      .session;
}

state::ApplyEffects BareLog::close_session(SessionId session) {
  return append_request(
      {}, bare_command(state::number::close_session, 0, {std::to_string(session.value)}));
}

uint64_t BareLog::next_number(SessionId session) const {
  return state_.session(session).value().last_applied + 1;
}

state::ApplyEffects BareLog::run(SessionId session, const Payload& command) {
  state::ApplyEffects all = append_request(session, command);
  for (size_t i = 0; i < all.replies.size();) {
    if (all.replies[i].reply.view() != state::reservation_notice) {
      ++i;
      continue;
    }
    const state::SessionReply reservation = std::move(all.replies[i]);
    all.replies.erase(all.replies.begin() + static_cast<ptrdiff_t>(i));
    const state::ApplyEffects more = append_request(
        reservation.session,
        bare_command(state::accept_reservation_number, 0, {std::to_string(reservation.number)}));
    all.replies.append_range(more.replies);
    all.published.append_range(more.published);
  }
  return all;
}

state::ApplyEffects BareLog::stamp(int64_t now_ms) {
  now_ms_ = now_ms;
  return append(EntryKind::stamp, "");
}

void BareLog::freeze() { frozen_ = {state_, state_.digest()}; }

std::optional<std::string> BareLog::reload(size_t piece_bytes) {
  const Frozen frozen = std::exchange(frozen_, std::nullopt).value();
  state::SnapshotSource source(frozen.state);
  state::SnapshotLoader loader;
  while (const auto piece = source.next(piece_bytes)) {
    if (const Result<void> fed = loader.feed(piece->view()); !fed) return fed.error().message;
  }
  Result<state::State> loaded = loader.finish();
  if (!loaded) return loaded.error().message;
  if (loaded->digest() != frozen.digest ||
      !have_same_shard_fields(frozen.state.data(), loaded->data()))
    return "it does not hold the state at its index";
  for (const auto& [entry, replies] : frozen.later) {
    state::ApplyEffects effects;
    loaded->apply(entry, effects);
    if (hash_of_replies(effects) != replies)
      return fmt::format("entry {} gets other replies after it", entry.index);
  }
  if (loaded->digest() != state_.digest()) return "the entries after it lead to another state";
  state_ = *std::move(loaded);
  return {};
}

}  // namespace coterie::trial
