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
#include "coterie/server/state/values/leaf_type.h"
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
  if (is_block) own.type |= ValueSummary::block_mark;
  if (has_deadlines) own.deadlines = deadlines();
  return own;
}

void StoredValue::keep_for(uint32_t naming_checkpoint) {
  if (checkpoint < table->doubted_below_ && naming_checkpoint >= table->doubted_below_)
    --table->doubted_;
  checkpoint = std::max(checkpoint, naming_checkpoint);
}

bool StoredValue::is_cached() const { return cached != nullptr && cached->is_loaded; }

CachedValue& StoredValues::use(StoredValue& value) {
  if (!value.is_cached()) {
    COTERIE_ASSERT(storage_ != nullptr);
    make_room_for(value.heap);
    if (!trap.is_set()) {
      storage_->load(value);
    } else if (!storage_->try_load(value)) {
      trap.spring();
    }
  } else if (!value.cached->is_fetched || value.cached->holds == 0) {
    value.cached->is_used = true;  // the first use earns no second chance
  }
  value.cached->is_fetched = false;
  return *value.cached;
}

const Value& StoredValue::content() {
  const Value& value = table->use(*this).value;
  table->last_used_ = name;
  return value;
}

const tree::Node* StoredValue::leaf() {
  const tree::Node* elements = table->use(*this).leaf;
  ValueName earlier = name;
  for (ValueName& recent : table->last_blocks_) {
    std::swap(recent, earlier);
    if (earlier == name) break;
  }
  return elements;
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
  const uint64_t bytes_max = limits.cache_bytes - std::min(limits.cache_bytes, gathered_bytes);
  if (cache.bytes() <= bytes_max) return;
  const bool frees_at_once = cache.bytes() - bytes_max <= freed_at_once_bytes_max;
  const size_t pieces_before = reclaim_backlog();
  cache.trim(bytes_max);
  if (frees_at_once) pace_reclaiming(pieces_before, 0, UINT64_MAX);
}

void StoredValues::make_room_for(uint64_t bytes) {
  if (cache.bytes() + gathered_bytes + bytes <= limits.cache_bytes_max) return;
  std::array<StoredValue*, 1 + recent_blocks> spared{find(last_used_)};
  std::ranges::transform(last_blocks_, spared.begin() + 1, [&](auto& name) { return find(name); });
  for (StoredValue* value : spared) {
    if (value != nullptr) ValueCache::hold(*value);
  }
  trim();
  for (StoredValue* value : spared) {
    if (value != nullptr) cache.let_go(*value);
  }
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
                                            .type = summary.type & 15u,
                                            .heap = summary.heap,
                                            .has_deadlines = summary.deadlines.has_value(),
                                            .is_block = summary.is_block(),
                                            .digest = summary.digest,
                                            .name = summary.name};
    if (summary.deadlines) new (value + 1) FieldDeadlines(*summary.deadlines);
    has_unknown_ |= summary.name == unknown_value_name;
    if (doubted_below_ > 0) ++doubted_;
    if (size_++ == 0) self_ = shared_from_this();
    Part& part = parts_[summary.name.high % parts];
    if (++part.size > part.buckets.size()) resize(part, part.buckets.size() * 2);
  } else if (value->summary() != summary) {
    return {};
  }
  value->keep_for(checkpoint);
  return StoredRef(value);
}

StoredRef StoredValues::unknown() {
  constexpr uint32_t bytes = storable::bytes_least;
  return adopt(
      {unknown_value_name, 0, bytes, bytes, bytes, static_cast<uint8_t>(ValueType::string)}, 0);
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
  StoredRef stored = store(summary, encode_content(summary, value).view());
  if (stored) cache.fill(*stored, value);
  return stored;
}

StoredRef StoredValues::store(ValueSummary summary, std::string_view content) {
  if (storage_ == nullptr) return {};
  summary.name = name_of_content(content);
  StoredRef stored = adopt(summary, 0);
  if (!stored) return {};
  // The caller gives up a good content, and a copy that nobody has read lately may be damaged.
  if ((stored->is_missing || !stored->is_cached()) && !storage_->write(*stored, content)) return {};
  stored->keep_for(doubted_below_);
  return stored;
}

bool StoredValues::fill(StoredValue& value, std::string_view content) {
  if (value.is_cached()) return true;
  if (value.is_block) {
    tree::Node* leaf = LeafType::of(value).decode(value.summary(), content);
    if (leaf != nullptr) cache.fill(value, leaf);
    return leaf != nullptr;
  }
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
  if (value.checkpoint < doubted_below_) --doubted_;
  has_unknown_ &= value.name != unknown_value_name;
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

void StoredValues::doubt_all(uint32_t next_checkpoint) {
  doubted_below_ = next_checkpoint;
  doubted_ = size_;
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
  if ((is_full() && !value.is_missing) || (!values_.empty() && &*values_.back() == &value)) return;
  bytes_ += value.heap + storable::overhead_bytes;
  values_.emplace_back(&value);
  ValueCache::hold(value);
}

void WantedValues::read_ahead(StoredValue& value) {
  ValueStorage* storage = value.table->storage();
  const uint64_t own = value.heap + storable::overhead_bytes;
  if (value.cached != nullptr || value.is_missing || storage == nullptr ||
      bytes() + own > value.table->read_ahead_bytes)
    return;
  ahead_bytes_ += own;
  CachedValue& empty = ValueCache::hold(value);
  empty.is_fetched = true;
  empty.holds = 0;  // the read fills it all the same
  storage->fetch(value);
}

bool WantedValues::take_second_look() {
  constexpr uint8_t further_looks_max = 2;
  if (!wants_second_look_ || further_looks_ == further_looks_max || !are_ready()) return false;
  wants_second_look_ = false;
  ++further_looks_;
  taken_.clear();
  return true;
}

uint64_t WantedValues::count_taken(const void* collection, uint64_t elements) {
  constexpr size_t collections_max = 16;
  for (auto& [known, taken] : taken_) {
    if (known == collection) return std::exchange(taken, taken + elements);
  }
  if (taken_.size() < collections_max) taken_.emplace_back(collection, elements);
  return 0;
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
  bytes_ = ahead_bytes_ = 0;
  taken_.clear();
  wants_second_look_ = false;
  further_looks_ = 0;
}

void WantedValues::swap(WantedValues& other) {
  values_.swap(other.values_);
  std::swap(ready_, other.ready_);
  std::swap(bytes_, other.bytes_);
  std::swap(ahead_bytes_, other.ahead_bytes_);
  std::swap(wants_second_look_, other.wants_second_look_);
  std::swap(further_looks_, other.further_looks_);
  taken_.swap(other.taken_);
}

}  // namespace coterie::state
