// See workload.h.
#include "coterie/course/exercise_runner/workload.h"

#include <set>

#include <fmt/format.h>

namespace coterie::exercise {

namespace {

// "[1..18 20]" shows what is missing, where the start of a long list would not.
std::string as_ranges(const json::array& list) {
  std::set<int64_t> numbers;
  for (const json::value& one : list) numbers.insert(integer_of(one).value_or(0));
  std::string text;
  for (const int64_t number : numbers) {
    if (!numbers.contains(number - 1)) {
      text += fmt::format("{}{}", text.empty() ? "" : " ", number);
    } else if (!numbers.contains(number + 1)) {
      text += fmt::format("..{}", number);
    }
  }
  return "[" + text + "]";
}

// Its summary without the type.
std::string fields_of(const json::object& body) {
  const std::string summary = summary_of(body);
  return summary.substr(std::min(summary.size(), type_of(body).size() + 1));
}

std::string result_of(const Exchange& exchange) {
  if (const auto code = exchange.error()) return fmt::format("error {}", *code);
  if (const json::array* messages = field(exchange.reply, "messages").if_array())
    return as_ranges(*messages);
  const std::string fields = fields_of(exchange.reply);
  return fields.empty() ? "ok" : fields;
}

}  // namespace

std::optional<int64_t> Exchange::error() const {
  return type_of(reply) == "error" ? integer_of(field(reply, "code")) : std::nullopt;
}

checker::Operation operation_of(const Exchange& exchange) {
  json::object request = exchange.request;
  checker::Call call;
  call.name = type_of(request);
  if (request.contains("key")) call.key = "key=" + canonical(request.at("key"));
  request.stable_erase("key");
  if (const std::string fields = fields_of(request); !fields.empty()) call.args = {fields};
  return {.client = exchange.client,
          .calls = {call},
          .result = checker::Value::of(result_of(exchange)),
          .called_ns = exchange.called.ns,
          .returned_ns = exchange.returned.ns,
          .outcome = exchange.outcome,
          .order = {}};
}

}  // namespace coterie::exercise
