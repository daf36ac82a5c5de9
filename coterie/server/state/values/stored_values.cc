// See stored_values.h.
#include "coterie/server/state/values/stored_values.h"

#include <algorithm>
#include <cstdlib>
#include <new>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/out_of_memory.h"
#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/containers/reclaim_pace.h"
#include "coterie/server/state/values/stream_entries.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

static_assert(sizeof(StoredValue) + 2 * sizeof(void*) <= storable::overhead_bytes);

namespace {
constexpr size_t bytes_of_stored_value(bool has_deadlines) {
  return sizeof(StoredValue) + (has_deadlines ? sizeof(FieldDeadlines) : 0);
}
}  // namespace

ValueSummary StoredValue::summary() const {
  ValueSummary own{name, digest, count, nominal, heap, static_cast<uint8_t>(type)};
  if (has_deadlines) own.deadlines = deadlines();
  return own;
}

bool StoredValue::is_cached() const { return cached != nullptr && cached->is_loaded; }

const Value& StoredValue::content() {
  if (!is_cached()) {
    COTERIE_ASSERT(table->storage() != nullptr);
    table->make_room_for(heap);
    table->storage()->load(*this);
  } else if (!cached->is_fetched || cached->holds == 0) {  // the first use earns no second chance
    cached->is_used = true;
  }
  cached->is_fetched = false;
  table->last_used_ = name;
  return cached->value;
}

void ValuePin::hold(StoredValue& value) {
  value_ = StoredRef(&value);
  ValueCache::hold(value);
}

void ValuePin::let_go() { value_->table->cache.let_go(*value_); }

void StoredRef::release(StoredValue& value) { value.table->release(value); }

bool StoredRef::defragment(Mover& mover) {
  if (value_->references == 1 && !value_->is_retired) {
    StoredValue*& link = value_->table->link_to(value_->name);
    mover.offer(value_, bytes_of_stored_value(value_->has_deadlines));
    link = value_;
  }
  return ValueCache::defragment(*value_, mover);
}

void StoredValues::close() {
  storage_ = nullptr;
  cache.trim(0);
  keep_checkpoints_from(UINT32_MAX);
  free_retired(UINT64_MAX);
}

// The trees of collections are normally freed between entries, which is too late for a long one. Only what
// a sudden fall of the limit evicts is left to that.
void StoredValues::trim() {
  constexpr uint64_t freed_at_once_bytes_max = 64u << 20;
  if (cache.bytes() <= limits.cache_bytes) return;
  const bool frees_at_once = cache.bytes() - limits.cache_bytes <= freed_at_once_bytes_max;
  const size_t pieces_before = reclaim_backlog();
  cache.trim(limits.cache_bytes);
  if (frees_at_once) pace_reclaiming(pieces_before, 0, UINT64_MAX);
}

void StoredValues::make_room_for(uint64_t bytes) {
  if (cache.bytes() + bytes <= limits.cache_bytes_max) return;
  StoredValue* last = find(last_used_);
  if (last != nullptr) ValueCache::hold(*last);
  trim();
  if (last != nullptr) cache.let_go(*last);
}

StoredValue*& StoredValues::link_to(const ValueName& name) const {
  std::vector<StoredValue*>& buckets = parts_[name.high % parts].buckets;
  StoredValue** link = &buckets[name.low & (buckets.size() - 1)];
  while (*link != nullptr && (*link)->name != name) link = &(*link)->next;
  return *link;
}

StoredValue* StoredValues::find(const ValueName& name) const {
  return empty() ? nullptr : link_to(name);
}

void StoredValues::visit(const std::function<void(StoredValue&)>& visit) const {
  for (const Part& part : parts_) {
    for (StoredValue* value : part.buckets) {
      for (; value != nullptr; value = value->next) visit(*value);
    }
  }
}

void StoredValues::resize(Part& part, size_t buckets) {
  for (StoredValue* rest : std::exchange(part.buckets, std::vector<StoredValue*>(buckets))) {
    while (rest != nullptr) {
      StoredValue* value = std::exchange(rest, rest->next);
      value->next = std::exchange(part.buckets[value->name.low & (buckets - 1)], value);
    }
  }
}

StoredRef StoredValues::adopt(const ValueSummary& summary, uint32_t checkpoint) {
  parts_.resize(parts);
  StoredValue*& link = link_to(summary.name);
  StoredValue* value = link;
  if (value == nullptr) {
    void* memory = allocate_or_stop(bytes_of_stored_value(summary.deadlines.has_value()));
    value = link = new (memory) StoredValue{.table = this,
                                            .count = summary.count,
                                            .nominal = summary.nominal,
                                            .type = summary.type,
                                            .heap = summary.heap,
                                            .has_deadlines = summary.deadlines.has_value(),
                                            .digest = summary.digest,
                                            .name = summary.name};
    if (summary.deadlines) new (value + 1) FieldDeadlines(*summary.deadlines);
    if (size_++ == 0) self_ = shared_from_this();
    Part& part = parts_[summary.name.high % parts];
    if (++part.size > part.buckets.size()) resize(part, part.buckets.size() * 2);
  } else if (value->summary() != summary) {
    return {};
  }
  value->checkpoint = std::max(value->checkpoint, checkpoint);
  return StoredRef(value);
}

StoredRef StoredValues::store(const Value& value) {
  const uint64_t count = value.is(ValueType::string) ? value.string_size() : value.elements();
  return store({.digest = value.digest(),
                .count = static_cast<uint32_t>(count),
                .type = static_cast<uint8_t>(value.type())},
               value);
}

StoredRef StoredValues::store(const StreamBlock& block) {
  return store({.digest = StreamEntries::BlockTraits::digest(block),
                .count = static_cast<uint32_t>(block.packed.size()),
                .type = static_cast<uint8_t>(ValueType::stream)},
               Value(block.packed.bytes()));
}

StoredRef StoredValues::store(ValueSummary summary, const Value& value) {
  if (storage_ == nullptr) return {};
  const Footprint bytes = value.footprint();
  summary.nominal = static_cast<uint32_t>(bytes.nominal);
  summary.heap = static_cast<uint32_t>(bytes.heap);
  if (value.has_field_deadlines()) summary.deadlines = value.field_deadlines();
  const Payload content = encode_content(summary, value);
  summary.name = name_of_content(content.view());
  StoredRef stored = adopt(summary, 0);
  if (!stored || (stored->is_missing && !storage_->write(*stored, content.view()))) return {};
  cache.fill(*stored, value);
  return stored;
}

bool StoredValues::fill(StoredValue& value, std::string_view content) {
  if (value.is_cached()) return true;
  std::optional<Value> decoded = decode_content(value.summary(), content);
  if (!decoded) return false;
  cache.fill(value, *std::move(decoded));
  return true;
}

void StoredValues::release(StoredValue& value) {
  cache.drop(value);
  if (value.is_retired) return;
  if (value.checkpoint >= oldest_checkpoint_ && storage_ != nullptr) {
    value.is_retired = true;
    retired_.push_back(&value);
    retired_bytes_ += value.nominal;
    return;
  }
  if (storage_ != nullptr) storage_->forget(value);
  link_to(value.name) = value.next;
  Part& part = parts_[value.name.high % parts];
  if (--part.size < part.buckets.size() / 4) resize(part, part.buckets.size() / 2);
  std::free(&value);
  if (--size_ == 0) std::exchange(self_, nullptr).reset();  // that may be the end of this table
}

void StoredValues::keep_checkpoints_from(uint32_t oldest) {
  oldest_checkpoint_ = std::max(oldest_checkpoint_, oldest);
  to_review_ = retired_.size();
}

bool StoredValues::free_retired(uint64_t most) {
  for (; most > 0 && to_review_ > 0; --most, --to_review_) {
    StoredValue& value = *retired_.front();
    retired_.pop_front();
    retired_bytes_ -= value.nominal;
    value.is_retired = false;
    if (value.references == 0) release(value);
  }
  return to_review_ > 0;
}

void WantedValues::add(StoredValue& value) {
  if (is_full() && !value.is_missing) return;
  bytes_ += value.heap + storable::overhead_bytes;
  values_.emplace_back(&value);
  ValueCache::hold(value);
}

void WantedValues::fetch() {
  for (const StoredRef& value : values_) {
    ValueStorage* storage = value->table->storage();
    if (storage != nullptr && !value->is_cached() &&
        !std::exchange(value->cached->is_fetched, true))
      storage->fetch(*value);
  }
}

bool WantedValues::try_load() {
  return std::ranges::all_of(values_, [](const StoredRef& value) {
    if (value->is_cached()) return true;
    if (value->is_missing) return false;
    value->table->make_room_for(value->heap);
    return value->table->storage()->try_load(*value);
  });
}

bool WantedValues::are_ready() {
  while (ready_ < values_.size() && values_[ready_]->is_cached()) ++ready_;
  return ready_ == values_.size();
}

bool WantedValues::are_beyond_repair() const {
  if (values_.empty() || !values_.front()->table->is_beyond_repair) return false;
  return std::ranges::any_of(
      values_, [](const StoredRef& value) { return value->is_missing && !value->is_cached(); });
}

void WantedValues::clear() {
  for (const StoredRef& value : values_) value->table->cache.let_go(*value);
  values_.clear();
  ready_ = 0;
  bytes_ = 0;
  wants_second_look_ = had_second_look_ = false;
}

void WantedValues::swap(WantedValues& other) {
  values_.swap(other.values_);
  std::swap(ready_, other.ready_);
  std::swap(bytes_, other.bytes_);
  std::swap(wants_second_look_, other.wants_second_look_);
  std::swap(had_second_look_, other.had_second_look_);
}

}  // namespace coterie::state
