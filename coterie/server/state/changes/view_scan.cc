// See view_scan.h.
#include "coterie/server/state/changes/view_scan.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/server/state/changes/record_fields.h"
#include "coterie/server/state/commands/string_handlers.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/values/stream.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

namespace {

constexpr std::string_view foreign_cursor_error =
    "ERR invalid cursor: begin with 0, and continue with the cursor of the last reply for the same "
    "view and part";

// Where a value continues. Empty: at its beginning. Of a document it is the offset in a string and then the
// location; of anything else, the two numbers of a ValuePlace.
using PlaceInValue = std::vector<uint64_t>;

// As text, its numbers with dots between them.
struct ViewCursor {
  uint64_t rank = 0;
  PlaceInValue place;

  std::string text() const {
    return fmt::format("{}{}{}", rank, place.empty() ? "" : ".", fmt::join(place, "."));
  }
};

std::optional<ViewCursor> parse_view_cursor(std::string_view text) {
  ViewCursor cursor;
  const char *at = text.data(), *end = at + text.size();
  for (uint64_t* number = &cursor.rank;; number = &cursor.place.emplace_back()) {
    const auto [stop, fault] = std::from_chars(at, end, *number);
    if (fault != std::errc() || cursor.place.size() > json::depth_max + 1) return std::nullopt;
    if (stop == end) return cursor;
    if (*stop != '.') return std::nullopt;
    at = stop + 1;
  }
}

std::optional<json::PrintPosition> position_in_document(const Value& document,
                                                        const PlaceInValue& place) {
  json::PrintPosition position;
  for (size_t i = 1; i < place.size(); ++i)
    position.next.push_back(static_cast<uint32_t>(std::min<uint64_t>(place[i], UINT32_MAX)));
  if (!place.empty()) position.string_offset = place[0];
  if (!json::is_position_in(document.json().root(), position)) return std::nullopt;
  return position;
}

// The records of one reply.
class ViewPage {
 public:
  ViewPage(const ViewRead& read, ReplyBuilder& reply)
      : read_(read),
        reply_(reply),
        bytes_max_(std::min<uint64_t>(view_reply_bytes, reply.room() / 4)),
        records_(4'096, reply.bytes_max()) {}

  uint64_t count() const { return count_; }
  bool is_full() const {
    return records_.too_large() || records_.size() >= bytes_max_ ||
           work_ >= view_keys_looked_at_max;
  }

  bool shows(const Record& record) {
    ++work_;
    return !record.expired(read_.time_ms) && read_.lease.covers(record.key()) &&
           (!read_.may_read || read_.may_read(record.key(), work_));
  }

  // For a cursor inside a value. False: the error has been answered.
  bool may_continue(const Record* record, const PlaceInValue& place) {
    if (record != nullptr && !shows(*record)) {
      reply_.error("NOPERM the cursor is inside the value of a key that this user may not read");
      return false;
    }
    const bool fits =
        record != nullptr &&
        (record->value.is(ValueType::json) ? position_in_document(record->value, place).has_value()
                                           : place.size() == 2);
    if (!fits) reply_.error(foreign_cursor_error);
    return fits;
  }

  // Adds the record, or a piece of it. Returns where it continues; empty: it is complete.
  PlaceInValue add(const Record& record, const PlaceInValue& from) {
    fields_.clear();
    add_key_fields(fields_, record);
    fields_.add_number("revision", static_cast<int64_t>(record.revision.value));
    // A small value is never cut, so most readers' records come whole.
    const uint64_t room = bytes_max_ - std::min<uint64_t>(bytes_max_, records_.size());
    PlaceInValue rest = add_value(record.value, from, std::max(room, bytes_max_ / 4));
    if (!rest.empty()) fields_.add("more", "1");
    records_.array(fields_.words());
    for (const std::string_view word : fields_.views()) records_.bulk(word);
    ++count_;
    return rest;
  }

  void finish(const ViewCursor& next) {
    reply_.array(2);
    reply_.bulk(next.text());
    reply_.array(count_);
    reply_.append(records_);
  }

 private:
  PlaceInValue add_value(const Value& value, const PlaceInValue& from, uint64_t bytes) {
    if (value.is(ValueType::json)) return add_document(value, from, bytes);
    const ValuePlace first = from.empty() ? ValuePlace{} : ValuePlace{from[0], from[1]};
    const auto rest = add_value_fields(fields_, value, read_.time_ms, first,
                                       fields_.bytes() + bytes, Detail::more);
    return rest ? PlaceInValue{rest->ms, rest->sequence} : PlaceInValue();
  }

  PlaceInValue add_document(const Value& document, const PlaceInValue& from, uint64_t bytes) {
    json::PrintPosition position = *position_in_document(document, from);
    text_.clear();
    const bool is_complete = json::print_piece(document.json().root(), position, bytes, text_);
    fields_.add("value", text_);
    if (is_complete) return {};
    PlaceInValue rest{position.string_offset};
    rest.insert(rest.end(), position.next.begin(), position.next.end());
    return rest;
  }

  const ViewRead& read_;
  ReplyBuilder& reply_;
  const uint64_t bytes_max_;
  ReplyBuilder records_;
  RecordFields fields_;
  std::string text_;
  uint64_t count_ = 0, work_ = 0;
};

// REQUIRES: `visit` returns false for the last record, if not before
template <class Visit>
void visit_from_rank(const ViewRead& read, uint64_t first, const Visit& visit) {
  auto [slot, rank] = read.keys.slot_of_rank(read.lease.db, first);
  bool goes_on = true;
  while (goes_on) {
    read.keys.visit_slot(read.lease.db, slot, std::exchange(rank, 0),
                         [&](const Record& record) { return goes_on = visit(record); });
    slot = read.keys.next_used_slot(read.lease.db, slot);
  }
}

uint64_t want_rest(const Value& value, const PlaceInValue& from, WantedValues& wanted) {
  const bool is_in_stream =
      value.is(ValueType::stream) && from.size() == 2 && value.stream().get().entries.size() > 0;
  uint64_t first = is_in_stream ? value.stream().get().entries.block_of({from[0], from[1]}) : 0;
  if (value.has_stored_leaves() && !from.empty())
    first = from[0] / (value.is(ValueType::paged_string) ? PagedString::page_bytes : 1);
  return want_content(value, first, view_reply_bytes / 4 * 5, wanted);
}

void dump_from_view(const ViewRead& read, const Record* record, ReplyBuilder& reply) {
  if (record == nullptr || !ViewPage(read, reply).shows(*record)) return reply.null();
  const uint64_t bytes_max = std::min<uint64_t>(view_dump_bytes_max, reply.room() / 2);
  const bool is_one_piece = holds_string(record->value) || record->value.is(ValueType::json);
  if (!is_one_piece || record->value.content_bytes() <= bytes_max) {
    Dump dump(record->value, read.time_ms);
    for (bool is_complete = false; dump.size() <= bytes_max; is_complete = dump.advance(1)) {
      if (is_complete) return reply.bulk(dump.take());
    }
  }
  reply.error(fmt::format("ERR its dump is larger than {} bytes", bytes_max));
}

}  // namespace

void want_for_scan(const ViewRead& read, ViewPart part, uint64_t records_max,
                   WantedValues& wanted) {
  const uint8_t db = read.lease.db;
  const uint64_t records = read.keys.records(db), end = records * (part.index + 1) / part.count;
  std::optional<ViewCursor> at = parse_view_cursor(read.cursor);
  if (read.cursor == "0") at->rank = records * part.index / part.count;
  if (!at || at->rank >= end) return;
  uint64_t left = std::min(end - at->rank, view_keys_looked_at_max), bytes = 0;
  const auto visit = [&](const Record& record) {
    if (!record.expired(read.time_ms) && read.lease.covers(record.key())) {
      bytes += want_rest(record.value, std::exchange(at->place, {}), wanted);
      if (--records_max == 0 || bytes >= view_reply_bytes) left = 1;
    }
    return --left > 0;
  };
  visit_from_rank(read, at->rank, visit);
}

void want_for_get(const ViewRead& read, std::string_view key, WantedValues& wanted) {
  const std::optional<ViewCursor> at = parse_view_cursor(read.cursor);
  const Record* record = read.keys.find(read.lease.db, KeyPlace(key), read.time_ms);
  if (at && record != nullptr) want_rest(record->value, at->place, wanted);
  if (record != nullptr && same_word(read.cursor, view_dump_word))
    want_listing(record->value, 0, view_dump_bytes_max / 4 * 5, wanted);
}

void scan_view(const ViewRead& read, ViewPart part, uint64_t records_max, ReplyBuilder& reply) {
  const uint8_t db = read.lease.db;
  const uint64_t records = read.keys.records(db);
  const uint64_t first = records * part.index / part.count;
  uint64_t end = records * (part.index + 1) / part.count;
  std::optional<ViewCursor> at = parse_view_cursor(read.cursor);
  if (read.cursor == "0") {
    at->rank = first;
  } else if (!at || at->rank < first || at->rank >= end) {
    return reply.error(foreign_cursor_error);
  }
  ViewPage page(read, reply);
  if (at->rank == end) return page.finish({});
  if (!at->place.empty() && !page.may_continue(read.keys.at_rank(db, at->rank), at->place)) return;
  const auto visit = [&](const Record& record) {
    if (page.shows(record)) at->place = page.add(record, at->place);
    if (at->place.empty()) ++at->rank;
    return at->place.empty() && at->rank < end && page.count() < records_max && !page.is_full();
  };
  visit_from_rank(read, at->rank, visit);
  page.finish(at->rank == end ? ViewCursor() : *at);
}

void get_from_view(const ViewRead& read, std::string_view key, ReplyBuilder& reply) {
  const Record* record = read.keys.find(read.lease.db, KeyPlace(key), INT64_MIN);
  if (same_word(read.cursor, view_dump_word)) return dump_from_view(read, record, reply);
  const std::optional<ViewCursor> at = parse_view_cursor(read.cursor);
  if (!at || at->rank != 0) return reply.error(foreign_cursor_error);
  ViewPage page(read, reply);
  if (!at->place.empty() && !page.may_continue(record, at->place)) return;
  const bool is_there = record != nullptr && page.shows(*record);
  page.finish({0, is_there ? page.add(*record, at->place) : PlaceInValue()});
}

}  // namespace coterie::state
