// See value_commands.h.
#include "coterie/data/pipe/value_commands.h"

#include <cmath>

#include <fmt/format.h>

#include "coterie/data/pipe/json_parts.h"

namespace coterie::pipe {

namespace {

using client::Command;

// Appends the names and values of an object, or of an array of pairs, without those that are null.
bool append_pairs(Command& command, std::string_view json) {
  if (auto members = members_of(json)) {
    for (JsonMember& member : *members) {
      if (member.value == "null") continue;
      command.push_back(std::move(member.name));
      command.push_back(text_of(member.value));
    }
    return true;
  }
  const auto pairs = elements_of(json);
  if (!pairs) return false;
  for (const std::string_view pair : *pairs) {
    const auto both = elements_of(pair);
    if (!both || both->size() != 2) return false;
    for (const std::string_view one : *both) command.push_back(text_of(one));
  }
  return true;
}

bool append_elements(Command& command, std::string_view json) {
  const auto elements = elements_of(json);
  if (!elements) return false;
  for (const std::string_view element : *elements) command.push_back(text_of(element));
  return true;
}

bool append_scores(Command& command, std::string_view json) {
  if (!append_pairs(command, json)) return false;
  for (size_t i = 2; i + 1 < command.size(); i += 2) {
    std::swap(command[i], command[i + 1]);
    const std::optional<double> score = number_of<double>(command[i]);
    if (!score || std::isnan(*score)) return false;
  }
  return true;
}

bool add_entries(std::vector<Command>& commands, const std::string& key, std::string_view json) {
  const auto entries = elements_of(json);
  if (!entries) return false;
  if (entries->empty()) commands.push_back({"XADD", key, "MAXLEN", "0", "0-1", "", ""});
  for (const std::string_view entry : *entries) {
    const auto members = members_of(entry);
    if (!members) return false;
    Command command{"XADD", key, text_of(member_named(*members, "id"))};
    if (command[2].find_first_of("0123456789") != 0) return false;  // and so no option of XADD
    if (!append_pairs(command, member_named(*members, "fields")) || command.size() == 3)
      return false;
    commands.push_back(std::move(command));
  }
  return true;
}

// Fields with the same deadline share a command.
bool add_field_deadlines(std::vector<Command>& commands, const std::string& key,
                         std::string_view json) {
  Command pairs;
  if (!append_pairs(pairs, json)) return false;
  for (size_t first = 0, end = 0; first < pairs.size(); first = end) {
    if (!number_of<uint64_t>(pairs[first + 1])) return false;
    Command& command =
        commands.emplace_back(Command{"HPEXPIREAT", key, pairs[first + 1], "FIELDS", ""});
    for (; end < pairs.size() && pairs[end + 1] == command[2]; end += 2)
      command.push_back(std::move(pairs[end]));
    command[4] = std::to_string((end - first) / 2);
  }
  return true;
}

std::string significant_digits(std::string_view number) {
  std::string digits(number.substr(0, number.find_first_of("eE")));
  std::erase_if(digits, [](char byte) { return byte == '-' || byte == '.'; });
  digits.erase(0, digits.find_first_not_of('0'));
  return digits.erase(digits.find_last_not_of('0') + 1);
}

bool is_rounded_in_document(std::string_view number) {
  if (number_of<int64_t>(number)) return false;
  const std::optional<double> held = number_of<double>(number);
  const std::string digits = significant_digits(number);
  if (!held || digits.size() <= 15) return !held;
  return digits.size() > 17 ||
         significant_digits(fmt::format("{:.{}e}", *held, digits.size() - 1)) != digits;
}

std::string_view type_for(const Record& put, bool as_document) {
  if (!put.type.empty()) return put.type;
  if (as_document) return "json";
  if (put.value.starts_with('[')) return "list";
  return put.value.starts_with('{') && !bytes_of(put.value) ? "hash" : "string";
}

}  // namespace

Result<std::vector<Command>> commands_for_put(const std::string& key, const Record& put,
                                              bool as_document) {
  const std::string_view type = type_for(put, as_document);
  std::vector<Command> commands;
  const auto first = [&](const char* name) -> Command& {
    return commands.emplace_back(Command{name, key});
  };
  bool fits = true;
  if (!put.dump.empty()) {
    commands.push_back({"RESTORE", key, "0", put.dump});
  } else if (type == "string") {
    first("SET").push_back(text_of(put.value));
  } else if (type == "json") {
    commands.push_back({"JSON.SET", key, "$", put.value});
  } else if (type == "hash") {
    fits = append_pairs(first("HSET"), put.value);
  } else if (type == "list" || type == "set") {
    fits = append_elements(first(type == "list" ? "RPUSH" : "SADD"), put.value);
  } else if (type == "zset") {
    fits = append_scores(first("ZADD"), put.value);
  } else if (type == "stream") {
    fits = add_entries(commands, key, put.value);
  } else {
    return fail(Fault::invalid, fmt::format("Coterie has no type '{}'", type));
  }
  if (!fits) return fail(Fault::invalid, fmt::format("its value is not that of a {}", type));
  if (commands[0].size() == 2)
    return fail(Fault::invalid, fmt::format("a {} cannot be empty", type));
  if (type == "hash" && !put.field_expires.empty() &&
      !add_field_deadlines(commands, key, put.field_expires))
    return fail(Fault::invalid, "its field_expires are not milliseconds by the names of fields");
  if (put.expires) commands.push_back({"PEXPIREAT", key, std::to_string(*put.expires)});
  return commands;
}

std::string_view first_rounded_number(std::string_view json) {
  bool is_in_string = false;
  for (size_t at = 0; at < json.size(); ++at) {
    if (json[at] == '"') is_in_string = !is_in_string;
    if (json[at] == '\\') ++at;
    if (is_in_string || at >= json.size() ||
        (json[at] != '-' && (json[at] < '0' || json[at] > '9')))
      continue;
    const std::string_view number =
        json.substr(at, json.find_first_not_of("+-.eE0123456789", at) - at);
    if (is_rounded_in_document(number)) return number;
    at += number.size() - 1;
  }
  return {};
}

Result<Command> command_for_entry(const std::string& stream, const Record& record) {
  std::string json;
  append_json(json, record);
  Command command{"XADD", stream, "*"};
  const auto members = members_of(json);
  const bool is_entry = members && members->size() == 2 && !member_named(*members, "id").empty();
  if (!is_entry || !append_pairs(command, member_named(*members, "fields"))) {
    command.resize(3);
    append_pairs(command, json);
  }
  if (command.size() == 3)
    return fail(Fault::invalid, "an entry of a stream needs at least one field");
  return command;
}

}  // namespace coterie::pipe
