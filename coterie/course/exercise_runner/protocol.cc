// See protocol.h.
#include "coterie/course/exercise_runner/protocol.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/text/utf8.h"
#include "coterie/base/text/written_text.h"
#include "coterie/tools/checker/json_text.h"

namespace coterie::exercise {

namespace {

constexpr int64_t integer_max = int64_t{1} << 62;
constexpr double wake_ms_max = 1e12;  // no run is as long
constexpr size_t excerpt_bytes = 120;

std::string shortened(std::string_view text) {
  size_t end = 0;
  while (end < std::min(text.size(), excerpt_bytes))
    end += std::max<size_t>(1, first_character(text.substr(end)).bytes);
  return fmt::format("{}{}", text.substr(0, end), end < text.size() ? "..." : "");
}

std::unexpected<Error> wrong(std::string_view why, std::string_view line) {
  return fail(Fault::invalid,
              fmt::format("printed a malformed line ({}): {}", why, shortened(line)));
}

Result<Output> read_packet(json::object& fields, std::string_view line) {
  const json::string* source = field(fields, "src").if_string();
  const json::string* destination = field(fields, "dest").if_string();
  const json::object* body = field(fields, "body").if_object();
  if (destination == nullptr) return wrong(R"("dest" must be a name such as "n2")", line);
  if (body == nullptr || type_of(*body).empty())
    return wrong(R"("body" must be an object with a "type")", line);
  return Packet{source == nullptr ? "" : std::string(*source), std::string(*destination),
                std::move(fields["body"].get_object())};
}

Result<Output> read_done(const json::object& fields, std::string_view line) {
  const auto step = integer_of(field(fields, "done"));
  const json::value& wake = field(fields, "wake");
  if (!step) return wrong(R"("done" must be the number of the step)", line);
  if (wake.is_null()) return Done{*step, std::nullopt};
  if (!wake.is_number()) return wrong(R"("wake" must be a time in ms, or null)", line);
  return Done{*step, static_cast<int64_t>(
                         std::ceil(std::clamp(wake.to_number<double>(), 0.0, wake_ms_max)))};
}

// Go prints an empty list or map that was never made as null.
template <class Test>
bool is_list_of(const json::value& value, Test test) {
  const json::array* list = value.if_array();
  return value.is_null() || (list != nullptr && std::all_of(list->begin(), list->end(), test));
}

template <class Test>
bool is_object_of(const json::value& value, Test test) {
  const json::object* object = value.if_object();
  return value.is_null() ||
         (object != nullptr && std::all_of(object->begin(), object->end(),
                                           [&](const auto& one) { return test(one.value()); }));
}

bool is_integer(const json::value& value) { return integer_of(value).has_value(); }

bool is_entries(const json::value& value) {
  return is_list_of(value, [](const json::value& entry) {
    return entry.is_array() && entry.get_array().size() == 2 && is_integer(entry.at(0));
  });
}

// What the value should be; empty if it is.
std::string_view expected_instead(const json::value& value, Field::Shape shape) {
  switch (shape) {
    case Field::Shape::integer:
      return is_integer(value) ? "" : "a whole number";
    case Field::Shape::list:
      return is_list_of(value, is_integer) ? "" : "a list of whole numbers";
    case Field::Shape::integer_by_key:
      return is_object_of(value, is_integer) ? "" : "an object of whole numbers";
    case Field::Shape::entries_by_key:
      return is_object_of(value, is_entries) ? "" : "an object of lists of [offset, message]";
    case Field::Shape::any:
      break;
  }
  return "";
}

}  // namespace

Result<Output> read_output(std::string_view line, Protocol protocol) {
  if (line.starts_with("\xEF\xBB\xBF")) line.remove_prefix(3);
  line = without_blanks(line);
  if (!line.starts_with('{')) return Noise{};
  auto parsed = checker::parse_json(line);
  if (!parsed) {
    const auto has = [&](std::string_view word) { return line.find(word) != line.npos; };
    if (has("\"dest\"") || has("\"store\"") || has("\"done\""))
      return wrong(parsed.error().message, line);
    return Noise{};
  }
  json::object& fields = parsed->get_object();
  if (fields.contains("step")) return Noise{};  // its input, printed to be looked at
  if (fields.count("dest") + fields.count("store") + fields.count("done") > 1)
    return wrong(R"(a message, a "store" and a "done" each need a line of their own)", line);
  if (fields.contains("dest") || fields.contains("body")) return read_packet(fields, line);
  if (protocol == Protocol::maelstrom) return Noise{};
  if (fields.contains("done")) return read_done(fields, line);
  if (json::value* values = fields.if_contains("store")) {
    if (!values->is_object()) return wrong(R"("store" must be an object)", line);
    return Store{std::move(values->get_object())};
  }
  if (const json::string* text = field(fields, "note").if_string()) return Note{shortened(*text)};
  return Noise{};
}

const json::value& field(const json::object& object, std::string_view name) {
  static const json::value null;
  const json::value* found = object.if_contains(name);
  return found == nullptr ? null : *found;
}

std::string_view type_of(const json::object& body) {
  const json::string* type = field(body, "type").if_string();
  return type == nullptr ? std::string_view() : std::string_view(*type);
}

std::optional<int64_t> integer_of(const json::value& value) {
  if (!value.is_number()) return std::nullopt;
  const auto number = value.to_number<double>();
  if (std::abs(number) > static_cast<double>(integer_max) || number != std::floor(number))
    return std::nullopt;
  return value.to_number<int64_t>();
}

std::string canonical(const json::value& value) {
  std::vector<std::string> parts;
  if (const json::array* list = value.if_array()) {
    for (const json::value& one : *list) parts.push_back(canonical(one));
    return fmt::format("[{}]", fmt::join(parts, ","));
  }
  if (const json::object* object = value.if_object()) {
    for (const auto& one : *object)
      parts.push_back(json::serialize(one.key()) + ":" + canonical(one.value()));
    std::sort(parts.begin(), parts.end());
    return fmt::format("{{{}}}", fmt::join(parts, ","));
  }
  if (const auto number = integer_of(value)) return std::to_string(*number);
  return value.is_double() ? fmt::format("{}", value.get_double()) : json::serialize(value);
}

std::string excerpt(const json::value& value) { return shortened(canonical(value)); }

std::string summary_of(const json::object& body) {
  std::string text(type_of(body));
  for (const auto& one : body) {
    const std::string_view name = one.key();
    if (text.size() > excerpt_bytes) break;
    if (name != "type" && name != "msg_id" && name != "in_reply_to")
      text += fmt::format(" {}={}", name, json::serialize(one.value()));
  }
  return shortened(text);
}

Result<void> check_reply(const Request& request, const json::object& reply) {
  if (type_of(reply) == "error") {
    if (is_integer(field(reply, "code"))) return {};
    return fail(Fault::invalid, R"(an error must have a "code" that is a whole number)");
  }
  if (type_of(reply) != fmt::format("{}_ok", request.type))
    return fail(Fault::invalid, fmt::format(R"("type" must be "{}_ok" or "error")", request.type));
  for (const Field& one : request.reply) {
    if (!reply.contains(one.name))
      return fail(Fault::invalid, fmt::format(R"("{}" is missing)", one.name));
    if (const auto expected = expected_instead(reply.at(one.name), one.shape); !expected.empty())
      return fail(Fault::invalid, fmt::format(R"("{}" must be {})", one.name, expected));
  }
  return {};
}

bool is_definite(int64_t code) {
  constexpr int64_t definite[] = {1, 10, 11, 12, 14, 20, 21, 22, 30};
  return std::find(std::begin(definite), std::end(definite), code) != std::end(definite);
}

}  // namespace coterie::exercise
