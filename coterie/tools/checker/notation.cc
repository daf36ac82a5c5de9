// See notation.h.
#include "coterie/tools/checker/notation.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/tools/checker/consistency.h"

namespace coterie::checker {

namespace {

constexpr int64_t column_ns = 1'000'000;
constexpr size_t nowhere = std::string_view::npos;
constexpr size_t line_bytes_max = 4'096;

int64_t characters(std::string_view text) {
  return std::count_if(text.begin(), text.end(), [](char byte) { return (byte & 0xc0) != 0x80; });
}

// Text that was copied from a page may have spaces that do not break.
std::string with_plain_spaces(std::string_view text) {
  std::string plain(text);
  for (size_t at = 0; (at = plain.find("\xc2\xa0", at)) != nowhere;) plain.replace(at, 2, " ");
  return plain;
}

// "W(x)1", "r(x)=nil....": without client and times.
Result<Operation> operation_of(std::string_view word) {
  const std::string start = in_lower_case(word.substr(0, 2));
  const size_t close = word.find(')');
  std::string_view value = close == nowhere ? "" : word.substr(close + 1);
  if (value.starts_with('=')) value.remove_prefix(1);
  while (value.ends_with('.') || value.ends_with(',') || value.ends_with(';'))
    value.remove_suffix(1);
  if ((start != "w(" && start != "r(") || close == 2 || value.empty() ||
      value.find_first_of("()|") != nowhere) {
    return fail(Fault::invalid,
                fmt::format("'{}' is no operation: write W(x)1, R(x)1 or R(x)nil, with spaces "
                            "between them",
                            readable(word, 40)));
  }
  const bool nothing = in_lower_case(value) == "nil";
  Operation operation;
  operation.calls = {{start == "w(" ? "set" : "get", std::string(word.substr(2, close - 2)), {}}};
  if (start == "w(") {
    if (nothing) return fail(Fault::invalid, "nil cannot be written: choose another value");
    operation.calls[0].args.emplace_back(value);
    operation.result = Value::of("OK");
  } else if (!nothing) {
    operation.result = Value::of(std::string(value));
  }
  return operation;
}

Result<void> read_client(std::string_view line, uint64_t number, NamedHistory& into) {
  const auto wrong = [&](size_t at, std::string_view why) {
    return fail(Fault::invalid, fmt::format("line {}, column {}: {}", number,
                                            characters(line.substr(0, at)) + 1, why));
  };
  if (const size_t tab = line.find('\t'); tab != nowhere)
    return wrong(tab, "columns are times, and a tab has no fixed width: use spaces");
  const size_t colon = line.find(':');
  const std::string name(without_blanks(line.substr(0, colon)));
  if (colon == nowhere || name.empty())
    return wrong(0, "a line begins with a client's name and a colon, as in 'Ann: W(x)1 R(x)1'");
  if (std::find(into.clients.begin(), into.clients.end(), name) != into.clients.end())
    return wrong(0, readable(name, 40) + " has a line already: put all its operations there");
  if (into.clients.size() == consistency_operations_max)
    return wrong(0, fmt::format("more than {} clients", consistency_operations_max));
  into.clients.push_back(name);
  for (size_t at = colon + 1; (at = line.find_first_not_of(' ', at)) != nowhere;) {
    const std::string_view word = line.substr(at, line.find(' ', at) - at);
    const int64_t begins_ns = characters(line.substr(0, at)) * column_ns;
    if (word == "|") {
      if (into.settled_ns.value_or(begins_ns) != begins_ns)
        return wrong(at, "all bars must stand in one column");
      into.settled_ns = begins_ns;
    } else {
      Result<Operation> operation = operation_of(word);
      if (!operation) return wrong(at, operation.error().message);
      operation->client = static_cast<uint32_t>(into.clients.size());
      operation->called_ns = begins_ns;
      operation->returned_ns = begins_ns + characters(word) * column_ns - 1;
      into.places.add(into.history.size(), number);
      into.history.push_back(*std::move(operation));
    }
    at += word.size();
  }
  return {};
}

// Many books let every key begin as 0.
void take_zero_for_nothing(History& history) {
  for (Operation& read : history) {
    if (read.result.text != "0") continue;
    const Call write{"set", read.calls[0].key, {"0"}};
    if (std::none_of(history.begin(), history.end(),
                     [&](const Operation& one) { return one.calls[0] == write; }))
      read.result = {};
  }
}

}  // namespace

std::string NamedHistory::client_name(uint32_t client) const {
  const bool named = client >= 1 && client <= clients.size();
  return named ? readable(clients[client - 1]) : fmt::format("client {}", client);
}

std::string NamedHistory::text(const std::vector<size_t>& operations) const {
  std::string list;
  for (const size_t index : operations) {
    const Operation& one = history[index];
    const Call& call = one.calls[0];
    const bool write = call.name == "set";
    const std::string value = write ? call.args[0] : one.result.is_null() ? "nil" : one.result.text;
    list += fmt::format("{}{} {}({}){}", list.empty() ? "" : ", ", client_name(one.client),
                        write ? 'W' : 'R', readable(call.key), readable(value));
  }
  return list;
}

Result<NamedHistory> read_notation(std::string_view text) {
  NamedHistory named;
  for (uint64_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.size() > line_bytes_max)
      return fail(Fault::invalid, fmt::format("line {} has over {} bytes", number, line_bytes_max));
    const std::string_view content = without_blanks(line);
    if (content.empty() || content.starts_with('#')) continue;
    COTERIE_CHECK(read_client(with_plain_spaces(line), number, named));
  }
  COTERIE_CHECK(check_small_history(named.history, named.places));
  take_zero_for_nothing(named.history);
  return named;
}

}  // namespace coterie::checker
