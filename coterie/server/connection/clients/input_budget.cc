// See input_budget.h.
#include "coterie/server/connection/clients/input_budget.h"

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::server {

void InputBudget::update(ClientId id, size_t bytes_before, size_t bytes, bool incomplete) {
  COTERIE_ASSERT(total_bytes_ >= bytes_before);
  total_bytes_ = total_bytes_ - bytes_before + bytes;
  if (incomplete && bytes > limits_.free_bytes) {
    large_.insert(id);
  } else if (!large_.empty() && large_.erase(id) > 0) {
    completed(id);
  }
  compare_with_bound();
}

void InputBudget::set_bound(uint64_t bytes) {
  bound_ = bytes;
  compare_with_bound();
}

void InputBudget::compare_with_bound() {
  if (!full_ && total_bytes_ > bound_) {
    COTERIE_COVERAGE_MARK("clients' incomplete requests reach their bound");
    full_ = true;
    released_ = false;
    ++times_full_;
  } else if (full_ && total_bytes_ <= bound_ / 4 * 3) {
    full_ = false;
    released_ = true;
    reader_ = 0;
  }
}

InputBudget::Decision InputBudget::decide(Instant now, bool reading) {
  if (!reading) reader_since_ = reader_since_ + (now - decided_at_);
  decided_at_ = now;
  Decision decision;
  if (!full_) return decision;
  if (reader_ != 0) {
    if (now - reader_since_ < limits_.turn_max) return decision;
    COTERIE_COVERAGE_MARK("a client does not complete its request while others wait");
    decision.late = reader_;
    large_.erase(reader_);
    reader_ = 0;
  }
  if (large_.empty()) return decision;
  auto next = large_.upper_bound(last_reader_);
  if (next == large_.end()) next = large_.begin();
  decision.reader = reader_ = last_reader_ = *next;
  reader_since_ = now;
  return decision;
}

std::set<ClientId> InputBudget::take_released() {
  if (!released_) return {};
  released_ = false;
  return large_;
}

}  // namespace coterie::server
