// Validates a history before it is checked: operations that the model knows, arguments and results
// of the right form. See check_history.h.
#include <algorithm>
#include <set>

#include <boost/unordered/unordered_flat_map.hpp>
#include <fmt/format.h>

#include "coterie/base/text/closest_name.h"
#include "coterie/tools/checker/line_numbers.h"
#include "coterie/tools/checker/operation_table.h"
#include "coterie/tools/checker/streams.h"

namespace coterie::checker {

namespace {

bool is_number(const Value& value) {
  return value.kind == Value::Kind::text && number_of(value.text).has_value();
}

bool is_list_of_texts(const Value& value) {
  return value.kind == Value::Kind::list &&
         std::all_of(value.list.begin(), value.list.end(),
                     [](const Value& part) { return part.kind == Value::Kind::text; });
}

bool fits(Shape shape, const Value& value) {
  const bool null = value.is_null();
  const bool text = value.kind == Value::Kind::text;
  switch (shape) {
    case Shape::done:
      return true;
    case Shape::flag:
      return text && (value.text == "0" || value.text == "1");
    case Shape::number:
      return is_number(value);
    case Shape::text:
      return text;
    case Shape::text_or_null:
      return text || null;
    case Shape::number_or_null:
      return null || is_number(value) || (text && value.text == "OK");
    case Shape::list:
    case Shape::unordered:
      return is_list_of_texts(value);
    case Shape::pairs:
      return is_list_of_texts(value) && value.list.size() % 2 == 0;
  }
  return false;
}

std::string_view shape_text(Shape shape) {
  switch (shape) {
    case Shape::done:
      return "anything";
    case Shape::flag:
      return "\"1\" or \"0\"";
    case Shape::number:
      return "a number";
    case Shape::text:
      return "a string";
    case Shape::text_or_null:
      return "a string or null";
    case Shape::number_or_null:
      return "a token, \"OK\" or null";
    case Shape::list:
    case Shape::unordered:
      return "a list of strings";
    case Shape::pairs:
      return "a list of fields and values";
  }
  return "";
}

// Empty: the call is right.
std::string wrong_with(const Call& call, const Value* result, Model model) {
  const WordInfo* info = word_of(call.name);
  if (info == nullptr) {
    std::vector<std::string> names;
    for (const WordInfo& one : all_words()) names.emplace_back(one.name);
    return fmt::format("there is no operation '{}'{}", call.name, did_you_mean(call.name, names));
  }
  if ((info->models >> static_cast<uint32_t>(model) & 1) == 0)
    return fmt::format("the model {} does not know '{}'", model_name(model), call.name);
  if (call.args.size() < info->args_min ||
      (info->args_max != any_number && call.args.size() > info->args_max)) {
    return fmt::format(
        "'{}' takes {}{} arguments besides its key, not {}", call.name,
        info->args_min == info->args_max ? "" : fmt::format("{} to ", info->args_min),
        info->args_max, call.args.size());
  }
  if (info->number_arg >= 0 && call.args.size() > static_cast<size_t>(info->number_arg)) {
    const std::string& text = call.args[static_cast<size_t>(info->number_arg)];
    const auto number = number_of(text);
    if (!number) return fmt::format("'{}' takes a number, not '{}'", call.name, text);
    const bool counts = info->word == Word::incr || info->word == Word::decr;
    const int64_t least = counts ? INT64_MIN + 1 : info->word == Word::setpx ? 1 : 0;
    if (*number < least)
      return fmt::format("'{}' takes a number of {} or more, not {}", call.name, least, text);
  }
  if (result != nullptr && !fits(info->shape, *result))
    return fmt::format("'{}' returns {}, not {}", call.name, shape_text(info->shape),
                       result->is_null() ? "null" : describe(*result));
  if (info->kind != Kind::stream) return "";
  if (const auto id = malformed_stream_id(call, result))
    return fmt::format("'{}' has {} for an id such as 5-3", call.name, describe(Value::of(*id)));
  return "";
}

std::string wrong_with(const Operation& operation, Model model) {
  const bool known = operation.outcome == Outcome::ok;
  if (operation.calls.empty()) return "a transaction has no operations";
  if (known && operation.returned_ns < operation.called_ns) return "it returns before it is called";
  if (operation.calls.size() == 1)
    return wrong_with(operation.calls[0], known ? &operation.result : nullptr, model);
  if (known && (operation.result.kind != Value::Kind::list ||
                operation.result.list.size() != operation.calls.size())) {
    return fmt::format("a transaction of {} operations returns a list of as many results",
                       operation.calls.size());
  }
  for (size_t i = 0; i < operation.calls.size(); ++i) {
    const Call& call = operation.calls[i];
    const WordInfo* info = word_of(call.name);
    if (info != nullptr && stands_alone(info->kind))
      return fmt::format("'{}' cannot be in a transaction", call.name);
    std::string wrong = wrong_with(call, known ? &operation.result.list[i] : nullptr, model);
    if (!wrong.empty()) return wrong;
  }
  return "";
}

// What the calls of a history so far have used their keys for.
class KeyUses {
 public:
  // Empty: the call goes with them.
  std::string add(const Call& call) {
    const WordInfo& info = *word_of(call.name);
    const Kind kind = stands_alone(info.kind) ? info.kind : Kind::text;
    const Kind before = kinds_.try_emplace(call.key, kind).first->second;
    if (before != kind) {
      return fmt::format("'{}' is a {} and a {}", call.key, name_of(std::max(before, kind)),
                         name_of(std::min(before, kind)));
    }
    const bool adds = info.word == Word::xadd || info.word == Word::zadd;
    if (!adds || items_.emplace(call.key, call.args[0]).second) return "";
    return fmt::format("{} is added a second time: give each '{}' an item of its own",
                       describe(Value::of(call.args[0])), call.name);
  }

 private:
  static std::string_view name_of(Kind kind) {
    if (kind == Kind::channel) return "channel";
    if (kind == Kind::stream) return "stream";
    return kind == Kind::priority_queue ? "sorted set" : "key";
  }

  boost::unordered_flat_map<std::string_view, Kind> kinds_;
  std::set<std::pair<std::string_view, std::string_view>> items_;
};

}  // namespace

Result<void> check_initial(const History& history) { return check_initial(history, LineNumbers()); }

Result<void> check_initial(const History& history, const LineNumbers& places) {
  for (size_t i = 0; i < history.size(); ++i) {
    if (history[i].outcome == Outcome::failed) continue;
    for (const Call& call : history[i].calls) {
      const std::string_view n = call.name;
      if (n == "get" || n == "set" || n == "getset" || n == "incr" || n == "decr" || n == "del" ||
          n == "getdel")
        continue;
      return fail(Fault::invalid,
                  fmt::format("{}: '{}' cannot be checked without knowing what the "
                              "keys held at the start; get, set, getset, getdel, del, incr and "
                              "decr can",
                              places.of(i), call.name));
    }
  }
  return {};
}

Result<void> check_vocabulary(const History& history, Model model) {
  return check_vocabulary(history, model, LineNumbers());
}

Result<void> check_vocabulary(const History& history, Model model, const LineNumbers& places) {
  if (history.size() >= UINT32_MAX / 4)
    return fail(Fault::invalid, "more than a billion operations");
  KeyUses uses;
  // Only where kinds that stand alone may occur: the others are spared the look-up.
  const bool follows_uses = model == Model::automatic || model >= Model::pubsub;
  for (size_t i = 0; i < history.size(); ++i) {
    const Operation& operation = history[i];
    if (operation.outcome == Outcome::failed) continue;
    std::string wrong = wrong_with(operation, model);
    for (size_t c = 0; follows_uses && wrong.empty() && c < operation.calls.size(); ++c)
      wrong = uses.add(operation.calls[c]);
    if (!wrong.empty()) return fail(Fault::invalid, fmt::format("{}: {}", places.of(i), wrong));
  }
  return {};
}

}  // namespace coterie::checker
