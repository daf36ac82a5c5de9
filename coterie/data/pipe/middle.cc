// See middle.h.
#include "coterie/data/pipe/middle.h"

#include <algorithm>
#include <unordered_map>

#include <fmt/format.h>

#include "coterie/base/text/losses.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/data/pipe/json_parts.h"
#include "coterie/data/pipe/source.h"

namespace coterie::pipe {

namespace {

std::unexpected<Error> no_json_object(std::string_view line) {
  return fail(Fault::invalid, line == "{" ? "is not a JSON object on one line (give jq the flag -c)"
                                          : "is not a JSON object in UTF-8");
}

// Valid JSON has a CR only as white space, and some readers of lines would end a line there.
std::string without_returns(std::string_view json) {
  std::string text(json);
  std::erase(text, '\r');
  return text;
}

Result<Record> parse_row(std::string_view line) {
  if (!members_of(line)) return no_json_object(line);
  return Record{.value = without_returns(line)};
}

std::optional<std::string> key_in(std::string_view value) {
  if (value.find_first_of("-0123456789") == 0) return std::string(value);
  return bytes_of(value);
}

template <class Field>
bool assign_parsed(Field& field, std::optional<Field> parsed) {
  if (!parsed) return false;
  field = *std::move(parsed);
  return true;
}

// False: the member has a value of the wrong kind.
Result<bool> take_member(const JsonMember& member, Record& record) {
  const auto& [name, value] = member;
  if (name == "key") return assign_parsed(record.key, key_in(value));
  if (name == "value") return assign_parsed(record.value, std::optional(without_returns(value)));
  if (value == "null" && name != "op") return true;
  if (name == "op") {
    const std::string op = text_of(value);
    record.op = op == "delete" ? Op::remove : op == "flush" ? Op::flush : Op::put;
    return record.op != Op::put || op == "put";
  }
  if (name == "type") return assign_parsed(record.type, bytes_of(value));
  if (name == "event") return assign_parsed(record.event, bytes_of(value));
  if (name == "revision") return (record.revision = number_of<uint64_t>(value)).has_value();
  if (name == "expires") return (record.expires = number_of<int64_t>(value)).has_value();
  if (name == "field_expires")
    return assign_parsed(record.field_expires, std::optional(without_returns(value)));
  if (name == "time") return (record.time = number_of<int64_t>(value)).has_value();
  return fail(Fault::invalid,
              fmt::format(R"(has the member "{}", but a mirror's data belongs inside "value")",
                          readable(name)));
}

std::optional<std::string> key_of_row(std::string_view row, std::string_view field) {
  auto members = members_of(row);
  if (members && member_named(*members, field).empty())
    members = members_of(member_named(*members, "fields"));
  std::optional<std::string> key = members ? key_in(member_named(*members, field)) : std::nullopt;
  return key && !key->empty() ? key : std::nullopt;
}

bool concerns_all_keys(const Record& record) {
  return record.op == Op::flush || record.op == Op::mark || record.op == Op::sweep;
}

std::string lines_of(std::span<const Record> records) {
  std::string lines;
  for (const Record& record : records) {
    append_json(lines, record);
    lines += '\n';
  }
  return lines;
}

}  // namespace

Result<Record> parse_change(std::string_view line) {
  const auto members = members_of(line);
  if (!members) return no_json_object(line);
  Record record{.op = Op::put};
  for (const JsonMember& member : *members) {
    COTERIE_TRY(is_right, take_member(member, record));
    if (!is_right) return fail(Fault::invalid, fmt::format(R"(has a wrong "{}")", member.name));
  }
  if (record.op != Op::flush && member_named(*members, "key").empty())
    return fail(Fault::invalid, R"(has no "key", which a mirror needs)");
  if (record.op == Op::put && record.value.empty())
    return fail(Fault::invalid, R"(has no "value", which a put needs)");
  return record;
}

std::string origin_of(const Record& record) {
  return record.origin.empty() ? record.key : record.origin;
}

Result<void> Middle::pass(std::vector<Record> records) {
  ready_.clear();
  ready_bytes_ = 0;
  if (records.empty()) return {};
  if (!options_.program && options_.key_field.empty()) return outlet_.write(records);
  if (!options_.program) {
    for (Record& record : records) COTERIE_CHECK(deliver(std::move(record)));
  } else if (to_mirror_ && records[0].op != Op::row) {
    COTERIE_CHECK(pass_changes(records));
  } else {
    COTERIE_CHECK(run(lines_of(records), origin_of(records[0]), false, nullptr));
  }
  return flush();
}

// The program runs once for each stretch between the records that go around it and concern all keys.
Result<void> Middle::pass_changes(std::span<Record> changes) {
  while (!changes.empty()) {
    const auto end = std::ranges::find_if(changes, [&](const Record& record) {
      return concerns_all_keys(record) && !(options_.passes_deletes && record.op == Op::flush);
    });
    const std::span<Record> stretch(changes.begin(), end);
    if (!options_.passes_deletes) {
      COTERIE_CHECK(pass_last_puts(stretch));
    } else if (!stretch.empty()) {
      COTERIE_CHECK(run(lines_of(stretch), origin_of(stretch[0]), true, nullptr));
    }
    if (end == changes.end()) break;
    COTERIE_CHECK(deliver(std::move(*end)));
    changes = changes.subspan(stretch.size() + 1);
  }
  return {};
}

Result<void> Middle::pass_last_puts(std::span<Record> changes) {
  std::unordered_map<std::string_view, size_t> last;
  for (size_t i = 0; i < changes.size(); ++i) last[changes[i].key] = i;
  std::vector<bool> is_unanswered(changes.size());
  std::string input, first;
  for (size_t i = 0; i < changes.size(); ++i) {
    if (last[changes[i].key] != i) continue;
    if (changes[i].op == Op::remove) {
      COTERIE_CHECK(deliver(changes[i]));
      continue;
    }
    if (input.empty()) first = changes[i].key;
    append_json(input, changes[i]);
    input += '\n';
    is_unanswered[i] = true;
  }
  if (input.empty()) return {};
  COTERIE_CHECK(run(input, first, true, [&](const Record& answer) -> Result<void> {
    const auto found = last.find(answer.key);
    if (found != last.end()) is_unanswered[found->second] = false;
    if (found != last.end() || options_.may_leave_keys) return {};
    return fail(Fault::refused,
                refusal_of_loss(fmt::format(
                    "the program has made up the key '{}'. Unless --pass-deletes lets the program "
                    "remove such keys, they stay when their originals are deleted",
                    readable(answer.key))));
  }));
  for (size_t i = 0; i < changes.size(); ++i) {
    if (!is_unanswered[i]) continue;
    COTERIE_CHECK(deliver({.op = Op::remove, .key = changes[i].key}));
  }
  return {};
}

Result<void> Middle::run(const std::string& input, const std::string& origin, bool wants_changes,
                         const std::function<Result<void>(const Record&)>& notice) {
  uint64_t number = 0;
  std::optional<Error> of_outlet;
  const std::string row_origin = "the program's output for the batch from " + origin;
  Result<void> ran = options_.program(input, [&](std::string_view line) -> Result<void> {
    ++number;
    line = without_blanks(line.substr(0, line.size() - (line.ends_with('\r') ? 1 : 0)));
    if (line.empty()) return {};
    Result<Record> record = wants_changes ? parse_change(line) : parse_row(line);
    if (!record) {
      return fail(Fault::invalid, fmt::format("line {} of the program's output {}: {}", number,
                                              record.error().message, readable(line)));
    }
    if (!wants_changes) record->origin = row_origin;
    Result<void> delivered = notice ? notice(*record) : Result<void>();
    if (delivered) delivered = deliver(*std::move(record));
    if (!delivered) of_outlet = delivered.error();
    return delivered;
  });
  if (ran || of_outlet) return ran;
  return fail(ran.error().fault, fmt::format("{}. The batch from '{}' on was not committed",
                                             ran.error().message, readable(origin)));
}

Result<void> Middle::deliver(Record record) {
  if (record.op == Op::row && !options_.key_field.empty()) {
    std::optional<std::string> key = key_of_row(record.value, options_.key_field);
    if (!key) {
      const std::string reason =
          fmt::format("its key, the field '{}', is missing, empty, or neither text nor a number",
                      options_.key_field);
      return outlet_.set_aside(make_rejected(record.origin, reason, record.value));
    }
    record.op = Op::put;
    record.key = *std::move(key);
  }
  ready_bytes_ += record.bytes();
  ready_.push_back(std::move(record));
  return ready_.size() < batch_records_max && ready_bytes_ < batch_bytes_max ? Result<void>()
                                                                             : flush();
}

Result<void> Middle::flush() {
  if (ready_.empty()) return {};
  Result<void> written = outlet_.write(ready_);
  ready_.clear();
  ready_bytes_ = 0;
  return written;
}

}  // namespace coterie::pipe
