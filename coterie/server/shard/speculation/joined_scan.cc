// See joined_scan.h.
#include "coterie/server/shard/speculation/joined_scan.h"

#include <vector>

#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/state/commands/scan_elements.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::shard {

Reply end_of_scan() {
  ReplyBuilder reply;
  reply.array(2);
  reply.bulk("0");
  reply.array(0);
  return reply.take();
}

JoinedScan::JoinedScan(std::span<const std::string_view> args, uint64_t bytes_max)
    : cursor_(args[0]), bytes_max_(bytes_max), wanted_(state::ScanOptions().count) {
  for (size_t i = 1; i + 1 < args.size(); i += 2) {
    if (state::same_word(args[i], "COUNT"))
      wanted_ = static_cast<uint64_t>(state::parse_integer(args[i + 1]).value_or(0));
  }
}

std::optional<uint16_t> JoinedScan::add(const Reply& page) {
  const auto slot_of = [](std::string_view cursor) {
    return state::slot_of_cursor({&cursor, 1}).value_or(0);
  };
  const std::vector<std::string_view> words = bulk_strings(page);
  const uint16_t before = slot_of(cursor_);
  cursor_ = words.at(0);
  ReplyBuilder keys;
  for (const std::string_view key : std::span(words).subspan(1)) keys.bulk(key);
  keys_ += keys.view();
  found_ += words.size() - 1;
  const uint16_t slot = slot_of(cursor_);
  const uint64_t next = state::parse_cursor(cursor_).value_or(0);
  if (slot <= before || next != state::cursor_at_slot(next, slot)) return std::nullopt;
  return found_ < wanted_ && keys_.size() <= bytes_max_ ? std::optional(slot) : std::nullopt;
}

Reply JoinedScan::reply() const {
  ReplyBuilder joined(64, bytes_max_);
  joined.array(2);
  joined.bulk(cursor_);
  joined.array(found_);
  joined.raw(keys_);
  return joined.take();
}

}  // namespace coterie::shard
