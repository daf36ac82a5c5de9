// See change.h.
#include "coterie/client/changes/change.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "coterie/client/changes/replies.h"

namespace coterie::changes {

namespace {

constexpr std::string_view op_names[] = {"put",   "delete", "patch",    "reload",
                                         "flush", "reset",  "too-large"};
constexpr std::string_view type_names[] = {"",     "string", "hash", "list", "set",
                                           "zset", "stream", "json", "other"};

template <class Number>
bool decode_number(const resp::Value& field, Number& number) {
  const std::optional<int64_t> read = number_in(field);
  number = static_cast<Number>(read.value_or(0));
  return read.has_value();
}

// False: the value does not suit the name.
bool decode_named_field(std::string& name, resp::Value& field, Change& change) {
  const std::string_view word = name;
  if (word == "revision") return decode_number(field, change.revision);
  if (word == "time") return decode_number(field, change.time_ms);
  if (word == "end") return decode_number(field, change.ends_transaction);
  if (word == "more") return decode_number(field, change.has_more);
  if (word == "expires") return decode_number(field, change.expires_ms.emplace());
  if (word == "op") {
    const auto* known = std::ranges::find(op_names, field.text);
    change.op = static_cast<Op>(known - op_names);
    return change.op < Op::too_large;
  }
  if (word == "type") {
    const auto* known = std::ranges::find(type_names, field.text);
    change.type = std::min(static_cast<Type>(known - type_names), Type::other);
  } else if (word == "key") {
    change.key = std::move(field.text);
  } else if (word == "value") {
    change.value = std::move(field.text);
  } else if (word == "event") {
    change.event = std::move(field.text);
  } else {
    change.other_fields.push_back({std::move(name), std::move(field.text)});
  }
  return true;
}

}  // namespace

std::string_view name_of(Op op) { return op_names[static_cast<size_t>(op)]; }
std::string_view name_of(Type type) { return type_names[static_cast<size_t>(type)]; }

size_t Change::content_bytes() const {
  size_t bytes = value.size();
  for (const Element& element : elements)
    bytes += sizeof element + element.name.size() + element.value.size();
  for (const std::string& name : removed) bytes += sizeof(std::string) + name.size();
  return bytes;
}

Result<Change> decode_fields(resp::Value&& fields) {
  std::vector<resp::Value>& words = fields.elements;
  if (words.empty() || words.size() % 2 != 0) return unexpected_reply("a list of fields", fields);
  Change change;
  for (size_t i = 0; i < words.size(); i += 2) {
    std::string& name = words[i].text;
    resp::Value& field = words[i + 1];
    if (name.starts_with('+')) {
      if (change.elements.empty()) change.elements.reserve((words.size() - i) / 2);
      change.elements.push_back({std::move(name.erase(0, 1)), std::move(field.text)});
    } else if (name.starts_with('-')) {
      change.removed.push_back(std::move(name.erase(0, 1)));
    } else if (!decode_named_field(name, field, change)) {
      return unexpected_reply("a known value of the field `" + name + "`", field);
    }
  }
  if (change.op == Op::put && change.type == Type::none)
    return fail(Fault::corrupt, "an entry without `type` is not from a feed or a view");
  return change;
}

Result<Change> decode_entry(resp::Value&& entry) {
  if (entry.elements.size() < 2) return unexpected_reply("an entry of a stream", entry);
  Result<Change> change = decode_fields(std::move(entry.elements[1]));
  if (change) change->id = std::move(entry.elements[0].text);
  return change;
}

Result<void> RecordJoiner::add(Record&& piece, std::vector<Record>& whole) {
  const bool has_more = std::exchange(piece.has_more, false);
  bytes_ = (partial_ ? bytes_ : 0) + piece.content_bytes();
  if (!partial_) {
    partial_ = std::move(piece);
  } else if (piece.key != partial_->key) {
    return fail(Fault::corrupt, "the pieces of a large value in a view have different keys");
  } else if (bytes_ <= bytes_max_) {
    partial_->value += piece.value;
    std::ranges::move(piece.elements, std::back_inserter(partial_->elements));
    std::ranges::move(piece.other_fields, std::back_inserter(partial_->other_fields));
  }
  if (bytes_ > bytes_max_) {
    partial_->op = Op::too_large;
    std::string().swap(partial_->value);
    std::vector<Element>().swap(partial_->elements);
  }
  if (has_more) return {};
  whole.push_back(*std::move(partial_));
  partial_.reset();
  return {};
}

}  // namespace coterie::changes
