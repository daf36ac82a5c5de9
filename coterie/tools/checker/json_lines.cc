// One operation as a JSON object, read and written. See json_lines.h; read_history.cc reads files.
#include "coterie/tools/checker/json_lines.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <ostream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/escaping.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/utf8.h"
#include "coterie/base/text/written_text.h"
#include "coterie/tools/checker/json_text.h"
#include "coterie/tools/checker/operation_table.h"

namespace coterie::checker {

namespace {

namespace json = boost::json;

constexpr size_t list_depth_max = 4;
constexpr std::string_view outcomes = R"("ok", "fail" or "unknown")";

std::unexpected<Error> refuse(std::string message) {
  return fail(Fault::invalid, std::move(message));
}

std::optional<std::string> of_hex(std::string_view hex) {
  const auto digit = [](char c) {
    return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
  };
  std::string bytes;
  if (hex.size() % 2 != 0) return {};
  for (size_t i = 0; i < hex.size(); i += 2) {
    const int high = digit(hex[i]), low = digit(hex[i + 1]);
    if (high < 0 || low < 0) return {};
    bytes.push_back(static_cast<char>(high * 16 + low));
  }
  return bytes;
}

// Beyond it a floating-point number has lost its last digits.
constexpr double whole_double_max = 9'007'199'254'740'992;  // 2^53

// pandas writes whole numbers as 3.0, and as nothing is absent there, fields as null.
std::optional<int64_t> whole_number_of(const json::value& value) {
  if (value.is_int64()) return value.get_int64();
  if (!value.is_double()) return {};
  const double number = value.get_double();
  if (std::trunc(number) != number || std::abs(number) >= whole_double_max) return {};
  return static_cast<int64_t>(number);
}

const json::value* field_of(const json::object& object, std::string_view name) {
  const json::value* value = object.if_contains(name);
  return value == nullptr || value->is_null() ? nullptr : value;
}

// A text, or a number as its decimal digits.
std::optional<std::string> text_of(const json::value& value) {
  if (value.is_string()) return std::string(value.get_string());
  if (const auto number = whole_number_of(value)) return std::to_string(*number);
  if (value.is_uint64()) return std::to_string(value.get_uint64());
  if (value.is_bool()) return std::string(value.get_bool() ? "1" : "0");
  if (value.is_object() && value.get_object().size() == 1) {
    const json::value* hex = value.get_object().if_contains("hex");
    if (hex != nullptr && hex->is_string()) return of_hex(hex->get_string());
  }
  return {};
}

std::string shown(const json::value& value) {
  constexpr size_t bytes_max = 40;
  return value.is_double() ? fmt::format("{}", value.get_double())
                           : readable(json::serialize(value), bytes_max);
}

// Every wrong value is reported in this form: what was found, then what was expected.
std::unexpected<Error> refuse_value(std::string_view what, const json::value& found,
                                    std::string_view expected) {
  return refuse(fmt::format("{} is {}, expected {}", what, shown(found), expected));
}

std::unexpected<Error> refuse_missing(const json::object& object, std::string_view name,
                                      std::string_view expected) {
  return refuse(fmt::format("\"{}\" is {}, expected {}", name,
                            object.contains(name) ? "null" : "missing", expected));
}

// What to do about a number that one program writes in one way and another otherwise.
std::string not_text(const json::value& value) {
  return value.is_double()
             ? fmt::format("; write {} as a string, as the store holds it", shown(value))
             : "";
}

Result<Value> value_of(const json::value& given, size_t depth = 0) {
  if (given.is_null()) return Value();
  if (given.is_array()) {
    if (depth == list_depth_max)
      return refuse(
          fmt::format("\"result\" has lists in lists to a depth of {}, expected {} at most",
                      depth + 1, list_depth_max));
    std::vector<Value> list;
    list.reserve(given.get_array().size());
    for (const json::value& part : given.get_array()) {
      COTERIE_TRY(value, value_of(part, depth + 1));
      list.push_back(std::move(value));
    }
    return Value::of(std::move(list));
  }
  auto text = text_of(given);
  if (!text) {
    return refuse_value(depth == 0 ? "\"result\"" : "an element of \"result\"", given,
                        "a string, a whole number, null or a list of these" + not_text(given));
  }
  return Value::of(*std::move(text));
}

Result<std::string> text_field(const json::object& object, std::string_view name) {
  const json::value* value = field_of(object, name);
  if (value == nullptr)
    return refuse_missing(object, name, name == "outcome" ? outcomes : "a string");
  auto text = text_of(*value);
  if (!text)
    return refuse_value(fmt::format("\"{}\"", name), *value, "a string" + not_text(*value));
  return *std::move(text);
}

// A word of the format: its case does not count.
Result<std::string> word_field(const json::object& object, std::string_view name) {
  COTERIE_TRY(word, text_field(object, name));
  return in_lower_case(without_blanks(word));
}

// JavaScript writes large ones as texts.
Result<int64_t> number_field(const json::object& object, std::string_view name) {
  const json::value* value = field_of(object, name);
  if (value == nullptr) return refuse_missing(object, name, "a whole number");
  if (const auto number = whole_number_of(*value)) return *number;
  if (value->is_string()) {
    if (const auto number = number_of(value->get_string())) return *number;
  }
  const bool rounded = value->is_double() && std::abs(value->get_double()) >= whole_double_max;
  return refuse(fmt::format(
      "\"{}\" is {}, {}", name, shown(*value),
      rounded ? "a floating-point number that has lost its last digits" : "not a whole number"));
}

Result<Call> call_of(const json::object& object) {
  COTERIE_TRY(name, word_field(object, "op"));
  COTERIE_TRY(key, text_field(object, "key"));
  if (name == "txn") return refuse("a \"txn\" cannot be in another");
  Call call{std::move(name), std::move(key), {}};
  const json::value* value = field_of(object, "value");
  const json::value* args = field_of(object, "args");
  if (value != nullptr && args != nullptr)
    return refuse("\"value\" and \"args\" exclude each other");
  if (value != nullptr) {
    COTERIE_TRY(text, text_field(object, "value"));
    call.args.push_back(std::move(text));
  }
  if (args != nullptr) {
    if (!args->is_array()) return refuse_value("\"args\"", *args, "a list");
    for (const json::value& arg : args->get_array()) {
      auto text = text_of(arg);
      if (!text) return refuse_value("an element of \"args\"", arg, "a string" + not_text(arg));
      call.args.push_back(*std::move(text));
    }
  }
  return call;
}

// `known` are the fields of this object, `others` those that a table of all kinds of operations has
// for it too, empty.
Result<void> check_fields(const json::object& object, std::initializer_list<std::string_view> known,
                          std::initializer_list<std::string_view> others = {}) {
  for (const auto& field : object) {
    const std::string_view name = field.key();
    if (std::find(known.begin(), known.end(), name) != known.end()) continue;
    if (field.value().is_null() && std::find(others.begin(), others.end(), name) != others.end())
      continue;
    const std::vector<std::string> names(known.begin(), known.end());
    const std::string closest = did_you_mean(name, names);
    return refuse(fmt::format(
        "there is no field \"{}\"{}", name.substr(0, 40),
        closest.empty() ? fmt::format(", expected one of: {}", fmt::join(names, ", ")) : closest));
  }
  return {};
}

Result<void> read_calls(const json::object& object, const ReadLimits& limits, Operation& out) {
  COTERIE_TRY(op, word_field(object, "op"));
  if (op != "txn") {
    COTERIE_CHECK(check_fields(object,
                               {"client", "op", "key", "value", "args", "start_ns", "end_ns",
                                "outcome", "result", "order", "pipeline"},
                               {"calls"}));
    COTERIE_TRY(call, call_of(object));
    out.calls.push_back(std::move(call));
    return {};
  }
  COTERIE_CHECK(check_fields(
      object,
      {"client", "op", "calls", "start_ns", "end_ns", "outcome", "result", "order", "pipeline"},
      {"key", "value", "args"}));
  const json::value* calls = field_of(object, "calls");
  if (calls == nullptr)
    return refuse_missing(object, "calls", "the list of the transaction's calls");
  if (!calls->is_array() || calls->get_array().empty())
    return refuse_value("\"calls\"", *calls, "a list of one or more calls");
  if (calls->get_array().size() > limits.calls_max)
    return refuse(fmt::format("a \"txn\" has {} calls, expected {} \"calls\" at most",
                              calls->get_array().size(), limits.calls_max));
  for (const json::value& given : calls->get_array()) {
    if (!given.is_object()) return refuse_value("an element of \"calls\"", given, "an object");
    COTERIE_CHECK(check_fields(given.get_object(), {"op", "key", "value", "args"}));
    COTERIE_TRY(call, call_of(given.get_object()));
    out.calls.push_back(std::move(call));
  }
  return {};
}

Result<void> read_outcome(const json::object& object, Operation& out) {
  COTERIE_TRY(outcome, word_field(object, "outcome"));
  if (outcome == "ok") {
    out.outcome = Outcome::ok;
  } else if (outcome == "fail") {
    out.outcome = Outcome::failed;
  } else if (outcome == "unknown") {
    out.outcome = Outcome::unknown;
  } else {
    return refuse_value("\"outcome\"", object.at("outcome"), outcomes);
  }
  COTERIE_TRY(called, number_field(object, "start_ns"));
  out.called_ns = out.returned_ns = called;
  if (out.outcome != Outcome::unknown) {
    COTERIE_TRY(returned, number_field(object, "end_ns"));
    if (returned < called)
      return refuse(
          fmt::format("\"end_ns\" is {}, which is before \"start_ns\", {}", returned, called));
    out.returned_ns = returned;
  }
  if (out.outcome != Outcome::ok) return {};
  const json::value* result = object.if_contains("result");
  if (result == nullptr) return refuse_missing(object, "result", "null if there is none");
  COTERIE_TRY(value, value_of(*result));
  // A transaction of one call is that call.
  const bool txn = field_of(object, "calls") != nullptr;
  if (txn && (value.kind != Value::Kind::list || value.list.size() != out.calls.size()))
    return refuse_value(
        "the \"result\" of a \"txn\"", *result,
        fmt::format("a list with a result for each of its {} \"calls\"", out.calls.size()));
  out.result = txn && out.calls.size() == 1 ? Value(value.list[0]) : std::move(value);
  return {};
}

json::value json_of(const std::string& text) {
  if (is_utf8(text)) return json::string(text);
  return json::object{{"hex", in_hex(text)}};
}

json::value json_of(const Value& value) {
  if (value.is_null()) return nullptr;
  if (value.kind == Value::Kind::text) return json_of(value.text);
  json::array list;
  for (const Value& part : value.list) list.push_back(json_of(part));
  return list;
}

void put_call(const Call& call, json::object& out) {
  out["op"] = json_of(call.name);
  out["key"] = json_of(call.key);
  if (call.args.size() == 1) out["value"] = json_of(call.args[0]);
  if (call.args.size() < 2) return;
  json::array args;
  for (const std::string& arg : call.args) args.push_back(json_of(arg));
  out["args"] = std::move(args);
}

}  // namespace

Result<Operation> operation_of_line(std::string_view line, const ReadLimits& limits) {
  json::monotonic_resource memory;
  COTERIE_TRY(whole, parse_json(line, &memory));
  if (!whole.is_object())
    return refuse(
        fmt::format("not a JSON object: found {}, expected one operation in braces", shown(whole)));
  const json::object& object = whole.get_object();
  Operation operation;
  COTERIE_TRY(client, number_field(object, "client"));
  if (client < 0 || client > UINT32_MAX)
    return refuse_value("\"client\"", object.at("client"), "a number from 0 to 4294967295");
  operation.client = static_cast<uint32_t>(client);
  COTERIE_CHECK(read_calls(object, limits, operation));
  COTERIE_CHECK(read_outcome(object, operation));
  if (const json::value* order = field_of(object, "order")) {
    if (order->is_uint64()) {
      operation.order = order->get_uint64();
    } else {
      COTERIE_TRY(number, number_field(object, "order"));
      if (number < 0) return refuse_value("\"order\"", *order, "a whole number, 0 or more");
      operation.order = static_cast<uint64_t>(number);
    }
  }
  if (const json::value* pipeline = field_of(object, "pipeline")) {
    COTERIE_TRY(place, number_field(object, "pipeline"));
    if (place < 0 || place > INT32_MAX)
      return refuse_value("\"pipeline\"", *pipeline, "a number from 0 to 2147483647");
    operation.pipeline = static_cast<uint32_t>(place);
  }
  return operation;
}

std::string line_of(const Operation& operation) {
  json::object out;
  out["client"] = operation.client;
  if (operation.calls.size() == 1) {
    put_call(operation.calls[0], out);
  } else {
    out["op"] = "txn";
    json::array calls;
    for (const Call& call : operation.calls) {
      json::object one;
      put_call(call, one);
      calls.push_back(std::move(one));
    }
    out["calls"] = std::move(calls);
  }
  out["start_ns"] = operation.called_ns;
  if (operation.outcome != Outcome::unknown) out["end_ns"] = operation.returned_ns;
  out["outcome"] = operation.outcome == Outcome::ok       ? "ok"
                   : operation.outcome == Outcome::failed ? "fail"
                                                          : "unknown";
  if (operation.outcome == Outcome::ok) out["result"] = json_of(operation.result);
  if (operation.order) out["order"] = *operation.order;
  if (operation.pipeline) out["pipeline"] = *operation.pipeline;
  return json::serialize(out);
}

void write_history(const History& history, std::ostream& out) {
  for (const Operation& operation : history) out << line_of(operation) << '\n';
}

}  // namespace coterie::checker
