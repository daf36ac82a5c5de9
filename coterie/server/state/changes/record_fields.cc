// See record_fields.h.
#include "coterie/server/state/changes/record_fields.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/reply.h"
#include "coterie/server/state/commands/string_handlers.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

std::optional<ValuePlace> add_hash_fields(RecordFields& fields, const HashValue& hash,
                                          int64_t now_ms, uint64_t rank, uint64_t bytes_max,
                                          Detail detail) {
  const uint64_t deadlines = detail == Detail::more ? hash.expiring_size() : 0;  // the first ranks
  constexpr uint64_t step = 16;  // a visit cannot be stopped
  for (rank = std::max(rank, hash.expired(now_ms)); rank < hash.size();) {
    bool full = false;
    hash.visit(rank, step, [&](const FieldText& one) {
      if (full) return;
      fields.add_element(one.field.view(), one.value.view());
      if (rank < deadlines)
        fields.add_deadline(one.field.view(), hash.deadline_ms(one.field.view()));
      ++rank;
      full = fields.bytes() >= bytes_max;
    });
    if (full) break;
  }
  return rank < hash.size() ? std::optional(ValuePlace{rank, 0}) : std::nullopt;
}

std::optional<ValuePlace> add_stream_fields(RecordFields& fields, const Stream& stream,
                                            StreamId from, uint64_t bytes_max, Detail detail) {
  std::optional<ValuePlace> rest;
  bool full = false;
  stream.entries.visit({from}, StreamOrder::rising, [&](const StreamEntry& entry) {
    if (full) return rest = entry.id, false;
    fields.add_stream_entry(entry);
    full = fields.bytes() >= bytes_max;
    return true;
  });
  if (!rest && detail == Detail::more &&
      (!stream.groups.all().empty() || stream.producers.in_use() ||
       !stream.entries.find(stream.last_id)))
    fields.add("omits", "1");
  return rest;
}

std::optional<ValuePlace> add_string_fields(RecordFields& fields, const Value& string,
                                            uint64_t first, uint64_t bytes_max) {
  constexpr uint64_t bytes_least = 1'024;
  const uint64_t size = StringText(string).size();
  const uint64_t room = std::max(bytes_max - std::min(bytes_max, fields.bytes()), bytes_least);
  const uint64_t count = std::min(size - std::min(size, first), room);
  fields.add_string(string, first, count);
  return first + count < size ? std::optional(ValuePlace{first + count, 0}) : std::nullopt;
}

}  // namespace

void RecordFields::add_number(std::string_view name, int64_t value) {
  add(name, IntegerText(value).view());
}

void RecordFields::add_element(std::string_view name, std::string_view value) {
  add_piece("+");
  add(name, value);
}

void RecordFields::add_deadline(std::string_view field, int64_t deadline_ms) {
  add_piece("@");
  add_number(field, deadline_ms);
}

void RecordFields::add_score(std::string_view member, double score) {
  char text[32];
  add_element(member, {text, print_double(score, text)});
}

void RecordFields::add_stream_entry(const StreamEntry& entry) {
  const std::string id = fmt::format("+{}-{} ", entry.id.ms, entry.id.sequence);
  entry.visit([&](std::string_view field, std::string_view value) {
    add_piece(id);
    add(field, value);
  });
}

void RecordFields::add_removed(std::string_view name) {
  add_piece("-");
  add(name, "");
}

void RecordFields::add_string(const Value& string, uint64_t first, uint64_t count) {
  add_word("value");
  const StringText text(string);
  for (std::string_view piece; !(piece = text.piece_at(first, count)).empty();) {
    add_piece(piece);
    first += piece.size();
    count -= piece.size();
  }
  add_word("");
}

void RecordFields::keep_words(size_t count) {
  if (count < words_.size())
    used_ = word_start_ = static_cast<size_t>(words_[count].data() - text_.data());
  words_.resize(count);
}

void RecordFields::grow(size_t least_bytes) {
  text_.resize(std::max(least_bytes + 256, text_.size() * 2));
  const char* next = text_.data();
  for (std::string_view& word : words_) {
    word = {next, word.size()};
    next += word.size();
  }
}

void add_key_fields(RecordFields& fields, const Record& record) {
  fields.add("key", record.key());
  fields.add("type", record.value.is(ValueType::json) ? "json" : type_name(record.value.type()));
  if (record.deadline_ms() != no_deadline) fields.add_number("expires", record.deadline_ms());
}

std::optional<ValuePlace> add_value_fields(RecordFields& fields, const Value& value, int64_t now_ms,
                                           ValuePlace from, uint64_t bytes_max, Detail detail) {
  if (holds_string(value)) return add_string_fields(fields, value, from.ms, bytes_max);
  if (value.has_fields())
    return add_hash_fields(fields, value.fields(), now_ms, from.ms, bytes_max, detail);
  if (value.is(ValueType::stream))
    return add_stream_fields(fields, value.stream().get(), from, bytes_max, detail);
  if (value.is(ValueType::json))
    return fields.add("value", json::print(value.json().root())), std::nullopt;
  uint64_t rank = from.ms;
  if (rank >= value.elements()) return std::nullopt;
  const auto goes_on = [&] { return ++rank, fields.bytes() < bytes_max; };
  if (value.is(ValueType::list)) {
    value.list().visit_while(rank, [&](const ElementText& element) {
      fields.add_element(IntegerText(static_cast<int64_t>(rank)).view(), element.view());
      return goes_on();
    });
  } else if (value.is(ValueType::set)) {
    value.set().visit_while(rank, [&](const ElementText& member) {
      return fields.add_element(member.view(), ""), goes_on();
    });
  } else {
    value.sorted_set().visit(
        rank, [&](ScoredView one) { return fields.add_score(one.member, one.score), goes_on(); });
  }
  return rank < value.elements() ? std::optional(ValuePlace{rank, 0}) : std::nullopt;
}

}  // namespace coterie::state
