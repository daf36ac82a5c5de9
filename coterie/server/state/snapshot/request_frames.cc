// How a SnapshotLoader reads what is kept of requests: sessions, waiters, and the records of ONCE and FENCE.
#include <algorithm>
#include <utility>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/format/element_reservations.h"
#include "coterie/server/state/group_executor.h"
#include "coterie/server/state/snapshot/loader_impl.h"

namespace coterie::state {

Result<void> SnapshotLoader::Impl::take_session(FrameReader& in) {
  session = Session{};
  session_id = SessionId(in.get<uint64_t>());
  session.node = NodeId(in.get<uint64_t>());
  session.replica.high = in.get<uint64_t>();
  session.replica.low = in.get<uint64_t>();
  session.nonce = in.get<uint64_t>();
  session.last_applied = in.get<uint64_t>();
  session.acknowledged = in.get<uint64_t>();
  session.heard_ms = in.get<int64_t>();
  if (!session_id || session.acknowledged > session.last_applied || session.heard_ms < 0 ||
      state.sessions.all().size() >= Limits::sessions_max) {
    return std::unexpected(malformed("a malformed session"));
  }
  return {};
}

Result<void> SnapshotLoader::Impl::take_kept_replies(FrameReader& in) {
  if (!session_id) return std::unexpected(malformed("a reply of no session"));
  while (in.ok() && !in.at_end()) {
    Reply reply = Payload::copy_of(in.get_bytes());
    session.kept_bytes += reply.size();
    session.kept.push_back(std::move(reply));
  }
  return {};
}

Result<void> SnapshotLoader::Impl::take_late_reply(FrameReader& in) {
  LateReply late;
  late.number = in.get<uint64_t>();
  late.given_after = in.get<uint64_t>();
  late.reply = Payload::copy_of(in.get_bytes());
  session.kept_bytes += late.reply.size();
  session.late_bytes += late.reply.size();
  const bool fits = session_id && late.number <= session.last_applied &&
                    late.given_after <= session.last_applied && !late.reply.empty();
  if (!fits || !session.late.insert(std::move(late)).second)
    return std::unexpected(malformed("a malformed late reply"));
  return {};
}

Result<void> SnapshotLoader::Impl::complete_session() {
  if (session.kept.size() != session.last_applied - session.acknowledged) {
    return std::unexpected(malformed("a session cut short"));
  }
  if (!state.sessions.restore(std::exchange(session_id, SessionId{}),
                              std::exchange(session, Session{}))) {
    return std::unexpected(malformed("sessions out of order"));
  }
  return {};
}

Result<void> SnapshotLoader::Impl::take_reservation(FrameReader& in) {
  const auto until_ms = in.get<int64_t>();
  const std::string_view key = in.get_bytes();
  reservation = ElementReservation{Bytes(key), Bytes(in.get_bytes()), until_ms};
  return {};
}

Result<void> SnapshotLoader::Impl::take_waiter(FrameReader& in) {
  Waiter waiter;
  waiter.reservation = std::exchange(reservation, std::nullopt);
  waiter.id = in.get<uint64_t>();
  waiter.session = SessionId(in.get<uint64_t>());
  waiter.number = in.get<uint64_t>();
  waiter.deadline_ms = in.get<int64_t>();
  const auto keys = in.get<uint32_t>();
  for (uint32_t i = 0; i < keys && in.ok(); ++i) waiter.keys.emplace_back(in.get_bytes());
  waiter.command = Payload::copy_of(in.get_bytes());
  if (!in.ok()) return {};
  const Session* of = state.sessions.find(waiter.session);
  const auto command = CommandView::check(waiter.command.view());
  const CommandDefinition* definition = command ? command_by_number(command->command()) : nullptr;
  const bool waits_in_group =
      definition != nullptr && definition->has(flag_blocking) && state.shard != nullptr;
  if (of == nullptr || waiter.number > of->last_applied || definition == nullptr ||
      (definition->kind != CommandClass::blocking && !waits_in_group) ||
      (waiter.reservation && definition->kind != CommandClass::blocking) ||
      command->size_bytes() != waiter.command.size() ||
      !arity_fits(*definition, size_t{command->argc()} + 1)) {
    return std::unexpected(malformed("a malformed waiting request"));
  }
  const bool answered = of->reply(waiter.number).has_value();
  const bool repeated =
      !std::is_sorted(waiter.keys.begin(), waiter.keys.end(),
                      [](const Bytes& a, const Bytes& b) { return a.view() <= b.view(); });
  waiter.db = GroupExecutor::database_of_waiter(*command);
  waiter.needs_streams = (definition->flags & flag_needs_streams) != 0;
  if (answered || repeated || !state.waiters.restore(std::move(waiter))) {
    return std::unexpected(malformed("a waiting request out of order"));
  }
  return {};
}

Result<void> SnapshotLoader::Impl::take_once_client(FrameReader& in) {
  client = OnceClient{};
  client.name = Bytes(in.get_bytes());
  client.expired_below = in.get<uint64_t>();
  client.used_ms = in.get<int64_t>();
  client.use = in.get<uint64_t>();
  replies_missing = in.get<uint64_t>();
  if (replies_missing > Limits::once_replies_max)
    return std::unexpected(malformed("a malformed ONCE client"));
  return replies_missing == 0 ? complete_client() : Result<void>{};
}

Result<void> SnapshotLoader::Impl::take_once_reply(FrameReader& in) {
  if (replies_missing == 0) return std::unexpected(malformed("a reply of no ONCE client"));
  const auto marked = in.get<uint64_t>(), number = marked & ~snapshot::once_reply_has_command;
  const uint64_t command = marked != number ? in.get<uint64_t>() : 0;
  Reply reply = Payload::copy_of(in.get_bytes());
  if ((marked != number && command == 0) ||
      !client.kept.insert({number, std::move(reply), command}).second) {
    return std::unexpected(malformed("a malformed ONCE reply"));
  }
  return --replies_missing == 0 ? complete_client() : Result<void>{};
}

Result<void> SnapshotLoader::Impl::complete_client() {
  if (!state.once.restore(std::exchange(client, OnceClient{}))) {
    return std::unexpected(malformed("contradicting ONCE clients"));
  }
  return {};
}

Result<void> SnapshotLoader::Impl::take_once_retired(FrameReader& in) {
  if (state.once.restore_retired(in)) return {};
  return std::unexpected(malformed("malformed retired ONCE clients"));
}

Result<void> SnapshotLoader::Impl::take_fence(FrameKind kind, FrameReader& in) {
  bool good = false;
  if (kind == FrameKind::fence) {
    good = state.fences.read_named(in);
  } else {
    good = kind == FrameKind::fence_bucket ? state.fences.read_bucket(in)
                                           : state.fences.read_family(in);
  }
  if (!good) return std::unexpected(malformed("a malformed FENCE resource"));
  return {};
}

}  // namespace coterie::state
