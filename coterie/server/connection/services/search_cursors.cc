// See search_cursors.h.
#include "coterie/server/connection/services/search_cursors.h"

#include <utility>

#include "coterie/server/resp/reply_conversion.h"
#include "coterie/server/state/search/query/request.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

constexpr std::string_view no_cursor_error =
    "Cursor not found: it has ended, was idle for too long, or belongs to another node or user";
constexpr std::string_view cursors_too_large_error =
    "OOM the open cursors of this node are too many or too large: read them to their end, or use "
    "FT.CURSOR DEL";

Reply take_front_of_reply(Reply& rest, size_t bytes) {
  return std::exchange(rest, rest.slice(bytes, rest.size() - bytes)).slice(0, bytes);
}

int64_t take_number_of_line(Reply& rest) {
  const Reply line = take_front_of_reply(rest, rest.view().find('\n') + 1);
  return state::parse_integer(line.view().substr(1, line.size() - 3)).value_or(0);
}

}  // namespace

// False: they do not fit, and nothing has changed.
bool SearchCursors::fill(Cursor& cursor, Reply pages, uint64_t bytes_max) const {
  uint64_t own = pages.size(), others = 0;
  for (const std::string& word : cursor.request) own += word.size();
  for (const auto& [id, other] : cursors_) others += &other == &cursor ? 0 : other.bytes;
  if (own + others > bytes_max) return false;
  take_number_of_line(pages);
  cursor.idle_max = milliseconds(take_number_of_line(pages));
  cursor.cut_at.reset();
  if (pages.view().starts_with('$')) {
    const auto size = static_cast<size_t>(take_number_of_line(pages));
    cursor.cut_at = take_front_of_reply(pages, size + 2).view().substr(0, size);
  }
  cursor.bytes = own;
  cursor.rest = std::move(pages);
  return true;
}

Reply SearchCursors::open(const std::vector<std::string>& request, Reply pages, uint32_t user,
                          uint64_t chance, uint64_t bytes_max, Instant now) {
  close_idle(now);
  Cursor cursor{.user = user, .request = request, .used_at = now};
  if (cursors_.size() >= count_max || !fill(cursor, std::move(pages), bytes_max))
    return reply_error(cursors_too_large_error);
  if (!cursor.cut_at) cursor.request = {};
  uint64_t id = (chance >> 12) + 1;  // exact as a double
  while (cursors_.contains(id)) ++id;
  cursors_.emplace(id, std::move(cursor));
  return read(id, user, now);
}

auto SearchCursors::find(uint64_t id, uint32_t user, Instant now) -> Cursor* {
  close_idle(now);
  const auto found = cursors_.find(id);
  if (found == cursors_.end() || found->second.user != user) return nullptr;
  found->second.used_at = now;
  return &found->second;
}

std::optional<std::vector<std::string>> SearchCursors::next_request(uint64_t id, uint32_t user,
                                                                    Instant now) {
  const Cursor* cursor = find(id, user, now);
  if (cursor == nullptr || !cursor->rest.empty()) return std::nullopt;
  std::vector<std::string> args = cursor->request;
  args.insert(args.end(), {std::string(state::search::from_key_option), *cursor->cut_at});
  return args;
}

// After an error, the cursor stays where it was.
Reply SearchCursors::refill(uint64_t id, uint32_t user, std::string_view after, Reply pages,
                            uint64_t bytes_max, Instant now) {
  if (is_error(pages)) return pages;
  if (const auto found = cursors_.find(id); found != cursors_.end()) found->second.used_at = now;
  Cursor* cursor = find(id, user, now);
  if (cursor == nullptr) return reply_error(no_cursor_error);
  if (!cursor->rest.empty() || cursor->cut_at != after)
    return reply_error("TRYAGAIN another connection has read this cursor meanwhile");
  return fill(*cursor, std::move(pages), bytes_max) ? read(id, user, now)
                                                    : reply_error(cursors_too_large_error);
}

Reply SearchCursors::read(uint64_t id, uint32_t user, Instant now) {
  Cursor* cursor = find(id, user, now);
  if (cursor == nullptr) return reply_error(no_cursor_error);
  ReplyBuilder reply;
  reply.array(2);
  reply.raw(take_front_of_reply(cursor->rest, resp::first_reply_bytes(cursor->rest.view())).view());
  const bool has_ended = cursor->rest.empty() && !cursor->cut_at;
  reply.integer(has_ended ? 0 : static_cast<int64_t>(id));
  if (has_ended) cursors_.erase(id);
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
