// See outbox.h.
#include "coterie/server/connection/clients/outbox.h"

namespace coterie::server {

void Outbox::withhold(Payload bytes) {
  withheld_bytes_ += bytes.size();
  withheld_.emplace_back(withheld_until_, std::move(bytes));
}

void Outbox::push_behind_reply(const Payload& bytes) {
  withheld_bytes_ += bytes.size();
  withheld_.emplace_back(next_reply, bytes);
}

void Outbox::stop_awaiting_reply() {
  std::vector<Payload> waiting;  // the last one first
  for (; awaits_reply(); withheld_.pop_back())
    waiting.push_back(std::move(withheld_.back().second));
  for (; !waiting.empty(); waiting.pop_back()) {
    withheld_bytes_ -= waiting.back().size();
    push_bytes(waiting.back());
  }
}

void Outbox::release(uint64_t up_to) {
  auto next = withheld_.begin();
  for (; next != withheld_.end() && next->first <= up_to && next->first != next_reply; ++next) {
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
  withheld_bytes_ = 0;
}

}  // namespace coterie::server
