// See value.h. Lists and sets are carried out with their commands (commands_*.cc).
#include "coterie/server/state/values/value.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <memory>

#include "coterie/base/assert.h"
#include "coterie/server/state/values/collection_trees.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

template <size_t... index>
constexpr std::array<std::string_view, sizeof...(index)> names_of(std::index_sequence<index...>) {
  return {std::variant_alternative_t<index, ValueContent>::type_name...};
}

// Calls call(std::type_identity<Content>) with the class of a type.
template <size_t index = 0, class Call>
auto with_class_of(ValueType type, const Call& call) {
  if constexpr (index + 1 < value_classes) {
    if (static_cast<size_t>(type) != index + 1) return with_class_of<index + 1>(type, call);
  }
  return call(std::type_identity<std::variant_alternative_t<index, ValueContent>>());
}

// Calls call(content). REQUIRES: the value is no embedded string
template <class MaybeConstValue, class Call>
auto with_content(MaybeConstValue& value, const Call& call) {
  return with_class_of(value.type(), [&](auto named) {
    return call(value.template as<typename decltype(named)::type>());
  });
}

constexpr std::make_index_sequence<value_classes> every_type;

}  // namespace

std::string_view type_name(ValueType type) {
  static constexpr auto names = names_of(every_type);
  return names.at(static_cast<size_t>(type) - 1);
}

Value::Value(ValueType type) {
  if (type == ValueType::string) return;
  with_class_of(type, [this](auto named) { this->emplace(typename decltype(named)::type()); });
}

size_t Value::class_bytes(ValueType type) {
  return with_class_of(type, [](auto named) { return sizeof(typename decltype(named)::type); });
}

void Value::refer_to(StoredRef stored) {
  type_ = stored->type;
  stored_ = true;
  embedded_ = false;
  new (room_) StoredRef(std::move(stored));
}

void Value::take_content() {
  const StoredRef kept = reference();
  *this = kept->content();
}

const HashValue& Value::fields() const {
  if (is(ValueType::vector_set)) return as<VectorSetValue>().fields();
  return is(ValueType::bloom_filter) ? as<BloomFilterValue>() : hash();
}

bool Value::set_field(std::string_view name, std::string_view text) {
  if (is(ValueType::vector_set)) return as<VectorSetValue>().set(name, text);
  return (is(ValueType::bloom_filter) ? as<BloomFilterValue>() : hash()).set(name, text);
}

bool Value::erase_field(std::string_view name) {
  if (is(ValueType::vector_set)) return as<VectorSetValue>().erase(name);
  return (is(ValueType::bloom_filter) ? as<BloomFilterValue>() : hash()).erase(name);
}

FieldDeadlines Value::field_deadlines() const {
  if (stored_) return stored().deadlines();
  return {hash().first_deadline_ms(), hash().last_deadline_ms()};
}

bool Value::can_be_stored() const {
  if (is(ValueType::string)) return string_size() <= storable::string_bytes_max;
  if (is(ValueType::stream) || is(ValueType::paged_string)) return false;
  if (stored_) return true;
  // Setting deadlines is never refused, so it must not keep a hash in memory.
  const uint64_t deadlines = is(ValueType::hash) ? hash().expiring_size() : 0;
  return content_bytes() - deadlines * HashValue::deadline_allowance <=
         storable::collection_bytes_max;
}

bool Value::has_stored_leaves() const {
  if (embedded_ || stored_) return false;
  if (is(ValueType::list)) return list().has_stored_leaves();
  if (is(ValueType::hash)) return hash().has_stored_leaves();
  if (is(ValueType::set)) return set().has_stored_leaves();
  if (is(ValueType::sorted_set)) return sorted_set().has_stored_leaves();
  return is(ValueType::paged_string) && as<PagedString>().has_stored_leaves();
}

void Value::clear() {
  if (stored_) {
    std::destroy_at(&reference());
    stored_ = false;
  } else if (!embedded_) {
    with_content(*this, [this]<class Content>(Content& content) {
      this->is_boxed<Content>() ? delete &content : std::destroy_at(&content);
    });
  }
  type_ = number_of<StringValue>();
  embedded_ = true;
  embedded_bytes_ = 0;
}

bool Value::copies_bytes_of(const Value& other) const {
  return other.embedded_ ||
         (other.is(ValueType::string) && !other.stored_ && other.string().size() <= room_bytes_);
}

Value& Value::operator=(const Value& other) {
  if (this == &other) return *this;
  if (copies_bytes_of(other)) return *this = other.string();
  clear();
  if (other.stored_) return refer_to(other.reference()), *this;
  with_content(other, [this](const auto& content) { this->emplace(content); });
  return *this;
}

Value& Value::operator=(Value&& other) noexcept {
  if (this == &other) return *this;
  if (copies_bytes_of(other)) return *this = other.string();
  clear();
  if (other.stored_) return refer_to(other.reference()), *this;
  with_content(other, [this](auto& content) { this->emplace(std::move(content)); });
  return *this;
}

// REQUIRES: embedded_, and there is room
void Value::embed(std::string_view string) {
  if (!string.empty()) std::memmove(room(), string.data(), string.size());
  embedded_bytes_ = static_cast<uint32_t>(string.size());
}

Value& Value::operator=(std::string_view string) {
  const bool has_room = string.size() <= room_bytes_;
  if (embedded_ && has_room) {
    embed(string);
  } else if (!embedded_ && !stored_ && !has_room && is(ValueType::string)) {
    as<StringValue>().assign(string);
  } else {
    StringValue copy(string);  // it may lie in what is cleared
    clear();
    has_room ? embed(copy.view()) : emplace(std::move(copy));
  }
  return *this;
}

void Value::append_to_string(std::string_view more) {
  load();
  if (!embedded_) return as<StringValue>().append(more);
  if (embedded_bytes_ + more.size() <= room_bytes_) {
    std::ranges::copy(more, room() + embedded_bytes_);
    embedded_bytes_ += static_cast<uint32_t>(more.size());
    return;
  }
  StringValue longer(string());
  longer.append(more);
  emplace(std::move(longer));
}

void Value::wrong_type() {
  COTERIE_ASSERT(!"a value used as one of another type");
  __builtin_unreachable();
}

uint64_t Value::elements() const {
  if (is(ValueType::string)) return 1;
  if (stored_) return stored().count;
  return with_content(*this, [](const auto& content) { return content.elements(); });
}

uint64_t Value::content_bytes() const {
  if (embedded_) return StringValue::content_bytes_of(string());
  if (stored_) return stored().nominal;
  return with_content(*this, [](const auto& content) { return content.content_bytes(); });
}

namespace {

// Footprint::derived of a vector set. A stored one has nothing but these three numbers, so it guesses from
// the average element. That is format (docs/formats/estimate.md).
uint64_t derived_bytes_of(uint64_t elements, uint64_t nominal, uint64_t heap) {
  constexpr uint64_t in_names = 29, of_usual_name = 32, in_outlines = 137;
  constexpr uint64_t beside_name = 68, outlined_least = beside_name + 511, packed_name_max = 127;
  const uint64_t each = std::max(nominal / std::max<uint64_t>(elements, 1), beside_name);
  const uint64_t of_name = heap < nominal
                               ? estimate::slab_bytes(std::min(each - beside_name, packed_name_max))
                               : of_usual_name;
  return elements * (in_names + of_name + (each >= outlined_least ? in_outlines : 0));
}

}  // namespace

Footprint Value::footprint() const {
  if (stored_) {
    const uint64_t saved = storable::saving(stored().heap);
    Footprint bytes{stored().nominal, stored().heap, saved, 0, stored().has_deadlines ? saved : 0};
    if (is(ValueType::vector_set))
      bytes.derived = derived_bytes_of(elements(), bytes.nominal, bytes.heap);
    return bytes;
  }
  Footprint bytes = embedded_ ? Footprint{content_bytes(), estimate::slab_bytes(embedded_bytes_)}
                              : with_content(*this, [](const auto& content) {
                                  return Footprint{content.content_bytes(), content.heap_bytes()};
                                });
  if (is(ValueType::vector_set))
    bytes.derived = derived_bytes_of(elements(), bytes.nominal, bytes.heap);
  if (is(ValueType::stream)) {
    bytes.storable = stream().get().entries.storable_bytes();
    bytes.unstored = stream().get().entries.unstored_bytes();
  } else if (bytes.heap >= storable::bytes_least) {
    const bool is_small = can_be_stored();
    if (is_small) bytes.storable = bytes.unstored = storable::saving(bytes.heap);
    if (has_field_deadlines()) bytes.lately_storable = bytes.storable;
    if (!is_small || has_stored_leaves()) CollectionTrees::of(*this).amend(bytes, is_small);
  }
  return bytes;
}

uint64_t Value::digest() const {
  if (embedded_) return StringValue::digest_of(string());
  if (stored_) return stored().digest;
  return with_content(*this, [](const auto& content) { return content.digest(); }) + type_ - 1;
}

uint64_t Value::write_elements(uint64_t first, snapshot::ElementWriter& out) const {
  if (stored_) return loaded().write_elements(first, out);
  if (!embedded_)
    return with_content(*this,
                        [&](const auto& content) { return content.write_elements(first, out); });
  if (!out.has_room()) return 0;
  out.put(string());
  return 1;
}

uint64_t Value::read_elements(snapshot::FrameReader& in, uint64_t most, bool timed) {
  if (is(ValueType::json)) return json().read_elements(in, most);
  return (timed ? hash().read_element(in, true) : read_element(in)) ? 1 : 0;
}

bool Value::read_element(snapshot::FrameReader& in) {
  load();
  if (!embedded_)
    return with_content(*this, [&](auto& content) { return content.read_element(in); });
  *this = in.get_bytes();
  return true;
}

bool Value::defragment(Mover& mover) {
  if (stored_) return reference().defragment(mover);
  return embedded_ || with_content(*this, [&](auto& content) { return content.defragment(mover); });
}

}  // namespace coterie::state
