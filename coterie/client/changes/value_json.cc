// See value_json.h.
#include "coterie/client/changes/value_json.h"

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::changes {

namespace {

// Writes elements until one is refused.
class ValueWriter {
 public:
  ValueWriter(std::string& json, NotUtf8 not_utf8) : json_(json), not_utf8_(not_utf8) {}

  // The bytes that were refused, if any.
  std::optional<std::string_view> write(const Change& change) {
    if (change.type == Type::string) {
      string(change.value);
    } else if (change.type == Type::json) {
      json_ += change.value;
    } else if (change.type == Type::stream) {
      stream(change.elements);
    } else {
      collection(change.type, change.elements);
    }
    return refused_;
  }

 private:
  void string(std::string_view bytes) {
    if (!refused_ && !append_json_string(json_, bytes, not_utf8_)) refused_ = bytes;
  }

  void name(std::string_view bytes) {
    string(bytes);
    json_ += ':';
  }

  void collection(Type type, const std::vector<Element>& elements) {
    const bool is_object = type == Type::hash || type == Type::zset;
    json_ += is_object ? '{' : '[';
    for (const Element& element : elements) {
      if (&element != elements.data()) json_ += ',';
      if (is_object) name(element.name);
      if (type == Type::zset && !element.value.ends_with("inf")) {
        json_ += element.value;
      } else {
        string(type == Type::set ? element.name : element.value);
      }
    }
    json_ += is_object ? '}' : ']';
  }

  void stream(const std::vector<Element>& elements) {
    json_ += '[';
    std::optional<std::string_view> open_id;
    for (const Element& element : elements) {
      const std::string_view both = element.name, id = both.substr(0, both.find(' '));
      if (id == open_id) {
        json_ += ',';
      } else {
        json_ += open_id ? R"(}},{"id":)" : R"({"id":)";
        string(id);
        json_ += R"(,"fields":{)";
        open_id = id;
      }
      name(both.substr(std::min(id.size() + 1, both.size())));
      string(element.value);
    }
    json_ += open_id ? "}}]" : "]";
  }

  std::string& json_;
  NotUtf8 not_utf8_;
  std::optional<std::string_view> refused_;
};

}  // namespace

Result<void> append_value_json(std::string& json, const Change& change, NotUtf8 not_utf8) {
  const auto refusal = [&](std::string_view cause) {
    return fail(Fault::invalid, fmt::format("the value of \"{}\" {}", readable(change.key), cause));
  };
  if (change.op == Op::too_large) return refusal("is larger than the limit for one record");
  if (change.op != Op::put)
    return refusal(fmt::format("is not part of a `{}` entry", name_of(change.op)));
  if (change.type == Type::none || change.type == Type::other)
    return refusal("has a type that this version does not know");
  const size_t before = json.size();
  const std::optional<std::string_view> refused = ValueWriter(json, not_utf8).write(change);
  if (!refused) return {};
  json.resize(before);
  return refusal(fmt::format("has bytes that are not UTF-8: \"{}\"", readable(*refused, 60)));
}

}  // namespace coterie::changes
