// See value_hash.h.
#include "coterie/store/state/value_hash.h"

namespace coterie::state {

HashValue::~HashValue() {
  if (has_deadlines() && --expiring().references == 0) delete &expiring();
}

uint64_t HashValue::bytes() const { return has_deadlines() ? expiring().hash_bytes : word_ >> 1; }

void HashValue::set_bytes(uint64_t bytes) {
  if (has_deadlines()) {
    expiring_for_write().hash_bytes = bytes;
  } else {
    word_ = word_of(bytes);
  }
}

HashValue::Expiring& HashValue::expiring_for_write() {
  if (has_deadlines() && expiring().references == 1) return expiring();
  auto* own = new Expiring;
  own->hash_bytes = bytes();
  if (has_deadlines()) {
    own->by_field = expiring().by_field;
    own->by_deadline = expiring().by_deadline;
    --expiring().references;
  }
  word_ = reinterpret_cast<uintptr_t>(own);
  return *own;
}

const ExpiringField* HashValue::find_expiring(std::string_view field) const {
  return has_deadlines() ? expiring().by_field.find(field) : nullptr;
}

const Bytes* HashValue::find(std::string_view field, int64_t now_ms) const {
  if (const HashField* found = persistent_.find(field)) return &found->value;
  const ExpiringField* found = find_expiring(field);
  return found == nullptr || found->deadline_ms <= now_ms ? nullptr : &found->value;
}

int64_t HashValue::deadline_ms(std::string_view field) const {
  const ExpiringField* found = find_expiring(field);
  return found == nullptr ? no_deadline : found->deadline_ms;
}

const HashField& HashValue::at(uint64_t rank) const {
  if (rank >= expiring_size()) return *persistent_.at(rank - expiring_size());
  return *find_expiring(expiring().by_deadline.at(rank)->key.view());
}

uint64_t HashValue::expired(int64_t now_ms) const {
  return has_deadlines() ? count_passed(expiring().by_deadline, now_ms) : 0;
}

int64_t HashValue::first_deadline_ms() const {
  return has_deadlines() ? expiring().by_deadline.at(0)->deadline_ms : no_deadline;
}

int64_t HashValue::last_deadline_ms() const {
  if (!has_deadlines() || !persistent_.empty()) return no_deadline;
  return expiring().by_deadline.at(size() - 1)->deadline_ms;
}

bool HashValue::set(std::string_view field, std::string_view value, int64_t deadline_ms) {
  if (deadline_ms == no_deadline) {
    if (HashField* old = persistent_.find_for_write(field)) {
      set_bytes(bytes() + value.size() - old->value.size());
      old->value = Bytes(value);
      return false;
    }
  }
  const bool replaced = (has_deadlines() || deadline_ms != no_deadline) && erase(field);
  insert({Bytes(field), Bytes(value)}, deadline_ms);
  return !replaced;
}

void HashValue::set_deadline(std::string_view field, int64_t deadline_ms) {
  insert(take(field), deadline_ms);
}

bool HashValue::erase(std::string_view field) {
  if (persistent_.find(field) == nullptr && find_expiring(field) == nullptr) return false;
  take(field);
  return true;
}

uint64_t HashValue::remove_expired(int64_t now_ms, uint64_t most) {
  const uint64_t count = std::min(most, expired(now_ms));
  for (uint64_t i = 0; i < count; ++i) {
    const Bytes field = expiring().by_deadline.at(0)->key;
    take(field.view());
  }
  return count;
}

void HashValue::insert(HashField element, int64_t deadline_ms) {
  set_bytes(bytes() + element.field.size() + element.value.size());
  if (deadline_ms == no_deadline) {
    persistent_.insert(std::move(element));
    return;
  }
  Expiring& own = expiring_for_write();
  own.by_deadline.insert({deadline_ms, element.field});
  own.by_field.insert({std::move(element), deadline_ms});
}

HashField HashValue::take(std::string_view field) {
  HashField gone;
  if (find_expiring(field) == nullptr) {
    gone = persistent_.take(field);
  } else {
    Expiring& own = expiring_for_write();
    ExpiringField taken = own.by_field.take(field);
    own.by_deadline.take(DeadlineTraits::Probe{taken.deadline_ms, field});
    gone = {std::move(taken.field), std::move(taken.value)};
    if (own.by_field.empty()) {
      word_ = word_of(own.hash_bytes);
      delete &own;
    }
  }
  set_bytes(bytes() - gone.field.size() - gone.value.size());
  return gone;
}

uint64_t HashValue::content_bytes() const {
  constexpr uint64_t place_bytes = sizeof(uint64_t);
  return bytes() + persistent_.size() * (sizeof(HashField) + place_bytes) +
         expiring_size() * (sizeof(ExpiringField) + sizeof(Deadline) + 2 * place_bytes);
}

uint64_t HashValue::digest() const {
  return persistent_.digest() + (has_deadlines() ? expiring().by_field.digest() : 0);
}

uint64_t HashValue::write_elements(uint64_t first, snapshot::ElementWriter& out) const {
  uint64_t written = 0;
  visit_while(first, [&](const HashField& element, int64_t deadline_ms) {
    if (!out.has_room()) return false;
    if (has_deadlines()) out.put_number(deadline_ms);
    out.put(element.field);
    out.put_last(element.value);
    return ++written, true;
  });
  return written;
}

bool HashValue::read_element(snapshot::FrameReader& in, bool with_deadline) {
  const int64_t deadline = with_deadline ? in.get<int64_t>() : no_deadline;
  if (deadline != no_deadline && (deadline <= 0 || deadline > deadline_ms_max)) return false;
  const std::string_view field = in.get_bytes();
  return set(field, in.get_bytes(), deadline);
}

}  // namespace coterie::state
