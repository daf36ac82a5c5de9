// See stream_handlers.h.
#include "coterie/server/state/commands/stream_handlers.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/text/numbers.h"

namespace coterie::state::streams {

namespace {

// Redis also takes white space and a plus sign before the digits.
bool parse_part_of_id(std::string_view text, uint64_t& part) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size()));
  if (text.starts_with('+')) text.remove_prefix(1);
  return parse_unsigned(text, part);
}

}  // namespace

std::unexpected<Error> refuse(std::string_view text) {
  return fail(Fault::invalid, std::string(text));
}

std::unexpected<Error> refuse_subcommand_syntax(const Execution& x) {
  std::string name(x.command().name);
  for (char& c : name) c = c == '|' ? c : static_cast<char>(c - 'a' + 'A');
  const size_t bar = name.find('|');
  return refuse(
      fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try {} HELP.",
                  name.substr(bar + 1), name.substr(0, bar)));
}

std::unexpected<Error> refuse_missing_group(std::string_view key, std::string_view group) {
  return refuse(fmt::format("NOGROUP No such consumer group '{}' for key name '{}'", group, key));
}

std::string_view Arguments::take() { return std::exchange(rest_, rest_.subspan(1)).front(); }

bool Arguments::option(std::string_view keyword, size_t values) {
  if (rest_.size() <= values || !same_word(rest_.front(), keyword)) return false;
  take();
  return true;
}

Result<int64_t> parse_number(std::string_view text, std::string_view complaint) {
  if (const auto number = parse_integer(text)) return *number;
  return refuse(complaint);
}

Result<StreamId> parse_id(std::string_view text, uint64_t sequence) {
  constexpr size_t text_bytes_max = 127;
  StreamId id{0, sequence};
  const size_t dash = text.find('-');
  if (text.size() <= text_bytes_max && parse_part_of_id(text.substr(0, dash), id.ms) &&
      (dash == text.npos || parse_part_of_id(text.substr(dash + 1), id.sequence))) {
    return id;
  }
  return refuse("ERR Invalid stream ID specified as stream command argument");
}

Result<std::vector<StreamId>> parse_ids(std::span<const std::string_view> texts) {
  std::vector<StreamId> ids;
  ids.reserve(texts.size());
  for (const std::string_view text : texts) {
    COTERIE_TRY(id, parse_id(text));
    ids.push_back(id);
  }
  return ids;
}

Result<StreamId> parse_bound(std::string_view text, uint64_t sequence) {
  if (text == "-") return StreamId{};
  if (text == "+") return StreamId::highest();
  return parse_id(text, sequence);
}

Result<StreamRange> parse_range(std::string_view start, std::string_view end) {
  const bool open_start = start.starts_with('('), open_end = end.starts_with('(');
  COTERIE_TRY(from, open_start ? parse_id(start.substr(1)) : parse_bound(start));
  const auto first = open_start ? from.next() : from;
  if (!first) return refuse("ERR invalid start ID for the interval");
  COTERIE_TRY(to, open_end ? parse_id(end.substr(1), UINT64_MAX) : parse_bound(end, UINT64_MAX));
  const auto last = open_end ? to.previous() : to;
  if (!last) return refuse("ERR invalid end ID for the interval");
  return StreamRange{*first, *last};
}

Result<void> check_name(std::string_view name) {
  if (name.size() <= stream_name_bytes_max) return {};
  return refuse(fmt::format("ERR the name of a group, consumer or producer has at most {} bytes",
                            stream_name_bytes_max));
}

Result<const Stream*> find_stream(const Execution& x, std::string_view key) {
  const Record* record = x.find(key);
  if (record == nullptr) return nullptr;
  if (!record->value.is(ValueType::stream)) return refuse(errors::wrong_type);
  return &record->value.stream().get();
}

Result<const Stream*> require_stream(const Execution& x) {
  auto stream = find_stream(x, x.arg(0));
  if (stream && *stream == nullptr) return refuse(errors::no_such_key);
  return stream;
}

Result<const StreamGroup*> require_group(const Execution& x) {
  COTERIE_TRY(stream, find_stream(x, x.arg(0)));
  const StreamGroup* group = stream == nullptr ? nullptr : stream->groups.find(x.arg(1));
  if (group != nullptr) return group;
  return refuse(fmt::format("NOGROUP No such key '{}' or consumer group '{}'", x.arg(0), x.arg(1)));
}

GroupEdit::GroupEdit(Execution& execution, std::string_view key, std::string_view group,
                     bool is_recorded)
    : execution_(execution),
      key_(key),
      edit_(execution.edit(key)),
      stream_(edit_.change_unwatched(is_recorded).stream().change()),
      group_(stream_.groups, group) {}

StreamConsumer& GroupEdit::see_consumer(std::string_view name) {
  const uint64_t consumers_before = group_->consumers().size();
  StreamConsumer& consumer = group_->consumer(name);
  consumer.seen_ms = execution_.now_ms();
  if (group_->consumers().size() > consumers_before) {
    record_in_feeds();
    execution_.notify(EventClass::stream, "xgroup-createconsumer", key_);
  }
  return consumer;
}

void write_id(ReplyBuilder& reply, StreamId id) {
  constexpr size_t digits_max = 20;
  char text[2 * digits_max + 1];
  char* end = std::to_chars(text, text + digits_max, id.ms).ptr;
  *end++ = '-';
  end = std::to_chars(end, end + digits_max, id.sequence).ptr;
  reply.bulk({text, static_cast<size_t>(end - text)});
}

void write_entry(ReplyBuilder& reply, const StreamEntry& entry, size_t more) {
  reply.array(2 + more);
  if (reply.too_large()) return;
  write_id(reply, entry.id);
  reply.array(2 * entry.pairs());
  entry.visit([&](std::string_view field, std::string_view value) {
    reply.bulk(field);
    reply.bulk(value);
  });
}

StreamEntry entry_for(const ReplyBuilder& reply, const StreamEntries& entries, StreamId id) {
  return reply.too_large() ? StreamEntry() : *entries.find(id);
}

EntriesReply::EntriesReply(StreamEntries entries, const StreamRange& range, uint64_t most,
                           StreamOrder order)
    : entries_(std::move(entries)),
      rest_(range),
      left_(entries_.count(range, most)),
      order_(order) {}

LargeReply::Cost EntriesReply::cost() const {
  if (left_ < 2) return {left_, 0};
  return {left_, entries_.content_bytes() / entries_.size() * left_};
}

bool EntriesReply::write(uint64_t elements, ReplyBuilder& reply) {
  if (!std::exchange(begun_, true)) reply.array(left_);
  if (left_ == 0) return true;
  StreamId written;
  entries_.visit(rest_, order_, [&](const StreamEntry& entry) {
    write_entry(reply, entry);
    written = entry.id;
    elements -= std::min(elements, entry.pairs());
    return --left_ > 0 && elements > 0 && !reply.too_large();
  });
  if (left_ == 0 || reply.too_large()) return true;
  if (order_ == StreamOrder::rising) {
    rest_.first = *written.next();
  } else {
    rest_.last = *written.previous();
  }
  return false;
}

}  // namespace coterie::state::streams
