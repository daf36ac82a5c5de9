// See search_cursors.h.
#include "coterie/server/connection/services/search_cursors.h"

#include <utility>

#include "coterie/server/resp/reply_conversion.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {
Reply take_front_of_reply(Reply& rest, size_t bytes) {
  return std::exchange(rest, rest.slice(bytes, rest.size() - bytes)).slice(0, bytes);
}
}  // namespace

Reply SearchCursors::open(Reply pages, uint32_t user, uint64_t chance, uint64_t bytes_max,
                          Instant now) {
  if (is_error(pages)) return pages;
  close_idle(now);
  uint64_t bytes = pages.size();
  for (const auto& [id, cursor] : cursors_) bytes += cursor.bytes;
  if (cursors_.size() >= count_max || bytes > bytes_max)
    return reply_error(
        "OOM the open cursors of this node are too many or too large: read them to their end, or "
        "use FT.CURSOR DEL");
  take_front_of_reply(pages, pages.view().find(':') + 1);
  const Reply line = take_front_of_reply(pages, pages.view().find('\n') + 1);
  const Duration idle_max =
      milliseconds(state::parse_integer(line.view().substr(0, line.size() - 2)).value_or(0));
  uint64_t id = (chance >> 12) + 1;  // exact as a double
  while (!cursors_.emplace(id, Cursor{pages, pages.size(), user, idle_max, now}).second) ++id;
  return *read(id, user, now);
}

std::optional<Reply> SearchCursors::read(uint64_t id, uint32_t user, Instant now) {
  close_idle(now);
  const auto found = cursors_.find(id);
  if (found == cursors_.end() || found->second.user != user) return std::nullopt;
  Reply& rest = found->second.rest;
  found->second.used_at = now;
  ReplyBuilder reply;
  reply.array(2);
  reply.raw(take_front_of_reply(rest, resp::first_reply_bytes(rest.view())).view());
  reply.integer(rest.empty() ? 0 : static_cast<int64_t>(id));
  if (rest.empty()) cursors_.erase(found);
  return reply.take();
}

bool SearchCursors::close(uint64_t id, uint32_t user) {
  return cursors_.contains(id) && cursors_.at(id).user == user && cursors_.erase(id) > 0;
}

void SearchCursors::close_idle(Instant now) {
  std::erase_if(cursors_,
                [&](const auto& one) { return now - one.second.used_at > one.second.idle_max; });
}

}  // namespace coterie::server
