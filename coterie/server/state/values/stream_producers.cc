// See stream_producers.h.
#include "coterie/server/state/values/stream_producers.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/containers/defragment.h"

namespace coterie::state {

uint64_t StreamProducers::MessageTraits::digest(const Message& message) {
  Digest digest;
  digest.add(static_cast<uint64_t>(message.arrival.ms));
  digest.add(message.arrival.order);
  digest.add(message.producer.view());
  digest.add(message.name.view());
  message.entry.add_to(digest);
  return digest.value();
}

void StreamProducers::set_retention(const Retention& retention) {
  if (std::exchange(retention_, retention) == retention) return;
  messages_.clear();
  producers_.clear();
  names_ = {};
}

int64_t StreamProducers::kept_from_ms(int64_t now_ms) const {
  return std::max<int64_t>(now_ms - int64_t{retention_.duration_s} * 1000, 0);
}

std::optional<StreamId> StreamProducers::find(std::string_view producer, std::string_view name,
                                              int64_t now_ms) const {
  const Producer* of = producers_.find(producer);
  const Sent* sent = of == nullptr ? nullptr : of->sent.find(name);
  if (sent == nullptr || sent->arrival.ms < kept_from_ms(now_ms)) return std::nullopt;
  return messages_.find(sent->arrival)->entry;
}

bool StreamProducers::has_room(std::string_view producer, std::string_view name) const {
  const Producer* of = producers_.find(producer);
  return of == nullptr || (of->sent.size() < retention_.messages && of->sent.find(name) == nullptr);
}

void StreamProducers::remember(std::string_view producer, std::string_view name, StreamId entry,
                               int64_t now_ms) {
  // If the name is still there it has expired, and so have all before it.
  while (!has_room(producer, name)) forget_oldest_of(producer);
  Arrival arrival{now_ms, 0};
  if (!messages_.empty()) {
    const Arrival newest = messages_.at(messages_.size() - 1)->arrival;
    arrival = std::max(arrival, {newest.ms, newest.order + 1});
  }
  insert({arrival, Bytes(producer), Bytes(name), entry});
  ++added;
}

bool StreamProducers::restore(Message message) {
  if (!in_use() || message.arrival.ms < 0 || message.arrival.order > INT64_MAX ||
      messages_.rank_of(message.arrival) < messages_.size() ||
      !has_room(message.producer.view(), message.name.view())) {
    return false;
  }
  insert(std::move(message));
  return true;
}

bool StreamProducers::put(Message message) {
  const Producer* of = producers_.find(message.producer.view());
  if (message.arrival.ms < 0 || messages_.find(message.arrival) != nullptr ||
      (of != nullptr && of->sent.find(message.name.view()) != nullptr))
    return false;
  insert(std::move(message));
  return true;
}

bool StreamProducers::remove(Arrival arrival) {
  const Message* message = messages_.find(arrival);
  if (message == nullptr) return false;
  const Bytes producer = message->producer;
  forget(producer.view(), rank_in(*producers_.find(producer.view()), arrival));
  return true;
}

// How many of the producer's messages have arrived earlier. Usually all have.
uint64_t StreamProducers::rank_in(const Producer& producer, Arrival arrival) {
  uint64_t low = 0, high = producer.arrivals.size();
  if (high == 0 || *producer.arrivals.at(high - 1) < arrival) return high;
  while (low < high) {
    const uint64_t middle = (low + high) / 2;
    if (*producer.arrivals.at(middle) < arrival) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

void StreamProducers::insert(Message message) {
  const auto [producer, is_new] = producers_.insert({message.producer, {}, {}});
  producer->sent.insert({message.name, message.arrival});
  producer->arrivals.insert_at(rank_in(*producer, message.arrival), message.arrival);
  message.producer = producer->name;  // one copy for all of its messages
  names_.add(message.name.size());
  if (is_new) names_.add(producer->name.size());
  messages_.insert(std::move(message));
}

void StreamProducers::forget(std::string_view producer, uint64_t rank) {
  Producer& of = *producers_.find_for_write(producer);
  const Message gone = messages_.erase_at(messages_.rank_of(of.arrivals.erase_at(rank)));
  of.sent.erase(gone.name.view());
  names_.remove(gone.name.size());
  if (!of.arrivals.empty()) return;
  names_.remove(gone.producer.size());
  producers_.erase(gone.producer.view());
}

void StreamProducers::forget_expired(int64_t now_ms) {
  constexpr int at_once_max = 16;
  for (int i = 0; i < at_once_max && !messages_.empty(); ++i) {
    const Message& oldest = *messages_.at(0);
    if (oldest.arrival.ms >= kept_from_ms(now_ms)) return;
    forget_oldest_of(oldest.producer.view());
  }
}

uint64_t StreamProducers::count_messages(int64_t now_ms) const {
  return messages_.size() - messages_.rank_of(Arrival{kept_from_ms(now_ms), 0});
}

uint64_t StreamProducers::count_producers(int64_t now_ms) const {
  uint64_t count = 0;
  producers_.visit(0, [&](const Producer& producer) {
    if (producer.arrivals.at(producer.arrivals.size() - 1)->ms >= kept_from_ms(now_ms)) ++count;
    return true;
  });
  return count;
}

uint64_t StreamProducers::content_bytes() const {
  constexpr uint64_t producer_allowance = 40, message_allowance = 128;
  return names_.bytes + producers_.size() * producer_allowance +
         messages_.size() * message_allowance;
}

uint64_t StreamProducers::heap_bytes() const {
  constexpr estimate::Tree of_messages{72, 64}, of_names{40, 32}, of_arrivals{16, 32};
  const uint64_t count = messages_.size(), producers = producers_.size();
  return names_.slabs + of_messages.bytes(count) + of_names.bytes(producers) +
         of_names.bytes(count, producers) + of_arrivals.bytes(count, producers);
}

void StreamProducers::add_to(Digest& digest) const {
  digest.add(uint64_t{retention_.duration_s} << 32 | retention_.messages);
  digest.add(added);
  digest.add(duplicates);
  digest.add(messages_.digest());
}

bool StreamProducers::defragment(Mover& mover) {
  const auto move_sent = [&](Sent& one) {
    if (!one.name.has_one_twin()) return one.name.defragment(mover);
    Message* twin = messages_.find_unshared(one.arrival);
    one.name.defragment_with(mover, twin == nullptr ? nullptr : &twin->name);
  };
  const auto move_producer = [&](Producer& one) {
    one.name.defragment_original(mover);
    return mover.in_turn([&] { return one.sent.defragment(mover, move_sent); },
                         [&] { return one.arrivals.defragment(mover); });
  };
  const auto move_message = [&](Message& one) {
    one.producer.follow_original(mover, [&] { return producers_.find(one.producer.view())->name; });
  };
  return mover.in_turn([&] { return producers_.defragment(mover, move_producer); },
                       [&] { return messages_.defragment(mover, move_message); });
}

}  // namespace coterie::state
