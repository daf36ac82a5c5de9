// See record.h.
#include "coterie/server/state/values/record.h"

#include <cstdlib>
#include <map>
#include <new>

#include "coterie/base/assert.h"
#include "coterie/base/out_of_memory.h"
#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/containers/size_class.h"

namespace coterie::state {

namespace {

constexpr size_t header_bytes = sizeof(Record) - Value::own_room_bytes;
static_assert(header_bytes == 24);

size_t bytes_besides_room(std::string_view key, int64_t deadline_ms) {
  return header_bytes + key.size() + (deadline_ms == no_deadline ? 0 : sizeof deadline_ms);
}

// What is needed, and the rest of the size class.
size_t room_for(size_t needed, size_t others) {
  const size_t whole = size_class(std::max(others + needed, sizeof(Record)));
  return std::min(whole - others, Record::embedded_bytes_max);
}

// Size classes grow apart, so two allocations can take less than one.
bool is_embedded(size_t size, size_t others) {
  constexpr size_t always_bytes_max = 512;
  return size <= always_bytes_max ||
         (size <= Record::embedded_bytes_max &&
          size_class(others + size) <=
              size_class(others + sizeof(StringValue)) + estimate::slab_bytes(size));
}

size_t room_for(std::string_view string, size_t others) {
  if (!is_embedded(string.size(), others)) return room_for(sizeof(StringValue), others);
  return room_for(std::max(string.size(), Value::room_bytes_least), others);
}

size_t room_for(const Value& value, size_t others) {
  if (value.is_stored()) return room_for(Value::room_bytes_least, others);
  return value.is(ValueType::string) ? room_for(value.string(), others)
                                     : room_for(Value::class_bytes(value.type()), others);
}

bool is_shared(uint32_t references) { return references > 1; }

// Null while it is empty. It has no destructor, since records are still released when a thread ends.
thread_local std::map<const Record*, uint64_t>* excess_references = nullptr;

}  // namespace

Record::Record(std::string_view key, size_t room_bytes, int64_t deadline_ms) {
  static_assert(embedded_bytes_max < 1u << Value::size_bits);
  COTERIE_ASSERT(key.size() <= UINT32_MAX);
  value.room_bytes_ = static_cast<uint32_t>(room_bytes);
  value.has_deadline_ = deadline_ms != no_deadline;
  value.key_bytes_ = static_cast<uint32_t>(key.size());
  std::ranges::copy(key, value.room() + room_bytes);
  write_deadline(deadline_ms);
}

void Record::write_deadline(int64_t ms) {
  if (value.has_deadline_) std::memcpy(value.room() + room_bytes() + key().size(), &ms, sizeof ms);
}

bool Record::fits_value() const {
  return room_bytes() == room_for(value, bytes_besides_room(key(), deadline_ms()));
}

[[gnu::flatten]] Footprint Record::footprint() const {
  const size_t others = bytes_besides_room(key(), deadline_ms());
  const uint64_t of_key = StringValue::content_bytes_of(key());
  if (value.is(ValueType::string)) {
    const size_t size = value.string_size();
    if (is_embedded(size, others)) {
      const uint64_t heap = estimate::piece_bytes(others + std::max(size, Value::room_bytes_least));
      const uint64_t saved = storable::saving(size);
      return {of_key + StringValue::content_bytes_of(size), heap, saved,
              value.is_stored() ? 0 : saved};
    }
  }
  const bool is_one_pointer = value.type() >= ValueType::list && value.type() <= ValueType::stream;
  return value.footprint() +
         Footprint{of_key, estimate::piece_bytes(others + (is_one_pointer ? 8 : 16))};
}

Record* SharedRecord::allocate(std::string_view key, size_t room_bytes, int64_t deadline_ms,
                               const Record* old) {
  void* memory = allocate_or_stop(bytes_besides_room(key, deadline_ms) + room_bytes);
  auto* record = new (memory) Record(key, room_bytes, deadline_ms);
  if (old != nullptr) {
    record->revision = old->revision;
    record->usage = old->usage;
  }
  return record;
}

Record* SharedRecord::copy_of(const Record& record, int64_t deadline_ms) {
  const size_t room_bytes = room_for(record.value, bytes_besides_room(record.key(), deadline_ms));
  Record* copy = allocate(record.key(), room_bytes, deadline_ms, &record);
  copy->value = record.value;
  return copy;
}

void SharedRecord::add_excess_reference(const Record* record) {
  if (excess_references == nullptr) excess_references = new std::map<const Record*, uint64_t>;
  ++(*excess_references)[record];
}

bool SharedRecord::drop_excess_reference(const Record* record) {
  if (excess_references == nullptr) return false;
  const auto found = excess_references->find(record);
  if (found == excess_references->end()) return false;
  if (--found->second == 0) excess_references->erase(found);
  if (excess_references->empty()) delete std::exchange(excess_references, nullptr);
  return true;
}

void SharedRecord::destroy(Record* record) {
  record->~Record();
  std::free(record);
}

Record& SharedRecord::reallocate() {
  release(std::exchange(record_, copy_of(*record_, record_->deadline_ms())));
  return *record_;
}

Record& SharedRecord::set_deadline(int64_t deadline_ms) {
  if (record_->references_ == 1 && record_->has_place_for(deadline_ms)) {
    record_->write_deadline(deadline_ms);
  } else {
    release(std::exchange(record_, copy_of(*record_, deadline_ms)));
  }
  return *record_;
}

template <class Content>
Record& SharedRecord::assign_content(std::string_view key, Content&& content, int64_t deadline_ms) {
  const size_t room_bytes = room_for(content, bytes_besides_room(key, deadline_ms));
  Record* old = nullptr;  // released last: the content may lie in it
  if (record_ == nullptr || is_shared(record_->references_) ||
      record_->room_bytes() != room_bytes || !record_->has_place_for(deadline_ms))
    old = std::exchange(record_, allocate(key, room_bytes, deadline_ms, record_));
  record_->value = std::forward<Content>(content);
  record_->write_deadline(deadline_ms);
  release(old);
  return *record_;
}

Record& SharedRecord::assign(std::string_view key, std::string_view string, int64_t deadline_ms) {
  return assign_content(key, string, deadline_ms);
}

Record& SharedRecord::assign(std::string_view key, Value&& value, int64_t deadline_ms) {
  return assign_content(key, std::move(value), deadline_ms);
}

bool SharedRecord::defragment(Mover& mover) {
  if (record_->references_ > 1) return mover.count(1), true;
  mover.offer(record_,
              bytes_besides_room(record_->key(), record_->deadline_ms()) + record_->room_bytes());
  return record_->value.defragment(mover);
}

}  // namespace coterie::state
