// See eventual_write.h.
#include "coterie/server/state/format/eventual_write.h"

#include <fmt/format.h>

namespace coterie::state {

namespace {
constexpr size_t eventual_user_at = 20;
}  // namespace

std::optional<EventualWrite> EventualWrite::check(std::string_view bytes) {
  if (bytes.size() < eventual_user_at) return std::nullopt;
  const auto user_bytes = load_le<uint32_t>(bytes.data() + 16);
  if (user_bytes > bytes.size() - eventual_user_at) return std::nullopt;
  const std::string_view rest = bytes.substr(eventual_user_at + user_bytes);
  const auto checked = CommandView::check(rest);
  if (!checked || checked->size_bytes() != rest.size()) return std::nullopt;
  return EventualWrite{load_le<uint64_t>(bytes.data()), load_le<int64_t>(bytes.data() + 8),
                       bytes.substr(eventual_user_at, user_bytes), *checked};
}

void begin_eventual_write(PayloadBuilder& out, uint64_t number, int64_t accepted_ms,
                          std::string_view user) {
  char* at = out.extend(eventual_user_at);
  store_le(at, number);
  store_le(at + 8, accepted_ms);
  store_le(at + 16, static_cast<uint32_t>(user.size()));
  out.append(user);
}

std::string eventual_id(uint64_t stream, uint64_t number) {
  return fmt::format("{:016x}-{}", stream, number);
}

}  // namespace coterie::state
