// See outbox.h.
#include "coterie/server/connection/clients/outbox.h"

namespace coterie::server {

void Outbox::withhold(Payload bytes) {
  withheld_bytes_ += bytes.size();
  withheld_.emplace_back(withheld_until_, std::move(bytes));
}

void Outbox::push_behind_reply(const Payload& bytes) {
  withheld_bytes_ += bytes.size();
  behind_reply_.push_back(bytes);
}

void Outbox::stop_awaiting_reply() {
  for (const Payload& bytes : std::exchange(behind_reply_, {})) {
    withheld_bytes_ -= bytes.size();
    push_bytes(bytes);
  }
}

void Outbox::release(uint64_t up_to) {
  auto next = withheld_.begin();
  for (; next != withheld_.end() && next->first <= up_to; ++next) {
    withheld_bytes_ -= next->second.size();
    output_.add_bytes(next->second);
  }
  withheld_.erase(withheld_.begin(), next);
  if (withheld_until_ > up_to) return;
  withheld_until_ = 0;
  withheld_.shrink_to_fit();
}

void Outbox::clear() {
  output_.clear();
  withheld_.clear();
  behind_reply_.clear();
  withheld_bytes_ = 0;
}

}  // namespace coterie::server
