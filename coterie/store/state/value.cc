// See value.h. Lists and sets are carried out with their commands (commands_*.cc).
#include "coterie/store/state/value.h"

#include <array>

#include "coterie/base/assert.h"

namespace coterie::state {

namespace {

static_assert(sizeof(Value) == 24, "the estimate of memory counts it");

template <size_t... index>
constexpr std::array<std::string_view, sizeof...(index)> names_of(std::index_sequence<index...>) {
  return {std::variant_alternative_t<index, ValueContent>::type_name...};
}

template <size_t... index>
ValueContent empty_content(size_t wanted, std::index_sequence<index...>) {
  ValueContent content;
  static_cast<void>(((index == wanted && (content.emplace<index>(), true)) || ...));
  return content;
}

constexpr std::make_index_sequence<value_types> every_type;

}  // namespace

std::string_view type_name(ValueType type) {
  static constexpr auto names = names_of(every_type);
  return names.at(static_cast<size_t>(type) - 1);
}

Value::Value(ValueType type) : content_(empty_content(static_cast<size_t>(type) - 1, every_type)) {}

void Value::wrong_type() {
  COTERIE_ASSERT(!"a value used as one of another type");
  __builtin_unreachable();
}

uint64_t Value::elements() const {
  return std::visit([](const auto& content) { return content.elements(); }, content_);
}

uint64_t Value::content_bytes() const {
  return std::visit([](const auto& content) { return content.content_bytes(); }, content_);
}

uint64_t Value::digest() const {
  return std::visit([](const auto& content) { return content.digest(); }, content_) +
         content_.index();
}

uint64_t Value::write_elements(uint64_t first, snapshot::ElementWriter& out) const {
  return std::visit([&](const auto& content) { return content.write_elements(first, out); },
                    content_);
}

bool Value::read_element(snapshot::FrameReader& in) {
  return std::visit([&](auto& content) { return content.read_element(in); }, content_);
}

}  // namespace coterie::state
