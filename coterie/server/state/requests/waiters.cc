// See waiters.h.
#include "coterie/server/state/requests/waiters.h"

#include <algorithm>
#include <string>
#include <utility>

#include "coterie/base/assert.h"

namespace coterie::state {

namespace {
// Deadlines are not negative: log time begins at 0.
uint64_t deadline_place(const Waiter& waiter) {
  const int64_t due_ms = waiter.reservation ? waiter.reservation->until_ms : waiter.deadline_ms;
  return static_cast<uint64_t>(std::max<int64_t>(due_ms, 0));
}

std::string reservation_name(std::string_view key, std::string_view group) {
  return std::to_string(key.size()).append(":").append(key).append(group);
}
}  // namespace

uint64_t WaiterTraits::digest(const Waiter& waiter) {
  Digest digest;
  digest.add(waiter.id);
  digest.add(waiter.session.value);
  digest.add(waiter.number);
  digest.add(static_cast<uint64_t>(waiter.deadline_ms));
  digest.add(waiter.command.view());
  digest.add(waiter.db);
  for (const Bytes& key : waiter.keys) digest.add(key.view());
  if (waiter.reservation) {
    digest.add(reservation_name(waiter.reservation->key.view(), waiter.reservation->group.view()));
    digest.add(static_cast<uint64_t>(waiter.reservation->until_ms));
  }
  return digest.value();
}

void Waiters::add(Waiter waiter) {
  waiter.id = ++last_id_;
  insert(std::move(waiter));
}

void Waiters::insert(Waiter waiter) {
  line_up(waiter);
  by_request_.insert({waiter.session.value, waiter.number, waiter.id});
  count(waiter);
  waiters_.insert(std::move(waiter));
}

void Waiters::line_up(const Waiter& waiter) {
  by_deadline_.insert({deadline_place(waiter), waiter.id, waiter.id});
  if (!waiter.reservation) {
    for (const Bytes& key : waiter.keys) by_key_.insert({key, waiter.id, waiter.db});
  } else if (waiter.reservation->reserves()) {
    const std::string name =
        reservation_name(waiter.reservation->key.view(), waiter.reservation->group.view());
    by_reservation_.insert({Bytes(name), waiter.id, waiter.db});
  } else {
    ++lapsed_reservations_[waiter.session];
  }
}

void Waiters::leave_lines(const Waiter& waiter) {
  by_deadline_.erase(WaiterPairTraits::Probe{deadline_place(waiter), waiter.id});
  if (!waiter.reservation) {
    for (const Bytes& key : waiter.keys)
      by_key_.erase(WaiterOfKeyTraits::Probe{waiter.db, key.view(), waiter.id});
  } else if (waiter.reservation->reserves()) {
    const std::string name =
        reservation_name(waiter.reservation->key.view(), waiter.reservation->group.view());
    by_reservation_.erase(WaiterOfKeyTraits::Probe{waiter.db, name, waiter.id});
  } else if (--lapsed_reservations_[waiter.session] == 0) {
    lapsed_reservations_.erase(waiter.session);
  }
}

void Waiters::set_reservation(uint64_t id, std::optional<ElementReservation> reservation) {
  Waiter& waiter = *waiters_.find_for_write(id);
  leave_lines(waiter);
  waiter.reservation = std::move(reservation);
  line_up(waiter);
}

uint64_t Waiters::reserved(uint8_t db, std::string_view key, std::string_view group) const {
  if (by_reservation_.empty()) return 0;
  const std::string name = reservation_name(key, group);
  return by_reservation_.rank_of(WaiterOfKeyTraits::Probe{db, name, UINT64_MAX}) -
         by_reservation_.rank_of(WaiterOfKeyTraits::Probe{db, name, 0});
}

void Waiters::count(const Waiter& waiter) {
  BlockingCounts& sums = counts_[waiter.session];
  if (waiter.deadline_ms != INT64_MAX) ++sums.with_timeout;
  for (const Bytes& key : waiter.keys) {
    const AwaitedKeyTraits::Probe probe{waiter.session.value, waiter.db, key.view()};
    AwaitedKey* awaited = awaited_keys_.find_for_write(probe);
    if (awaited == nullptr) awaited = awaited_keys_.insert({waiter.session, key, waiter.db}).first;
    if (awaited->waiters++ == 0) ++sums.keys;
    if (waiter.needs_streams && awaited->needing_streams++ == 0) ++sums.keys_of_groups;
  }
}

void Waiters::discount(const Waiter& waiter) {
  BlockingCounts& sums = counts_[waiter.session];
  if (waiter.deadline_ms != INT64_MAX) --sums.with_timeout;
  for (const Bytes& key : waiter.keys) {
    const AwaitedKeyTraits::Probe probe{waiter.session.value, waiter.db, key.view()};
    AwaitedKey& awaited = *awaited_keys_.find_for_write(probe);
    if (waiter.needs_streams && --awaited.needing_streams == 0) --sums.keys_of_groups;
    if (--awaited.waiters > 0) continue;
    --sums.keys;
    awaited_keys_.erase(probe);
  }
  if (sums.keys == 0 && sums.with_timeout == 0) counts_.erase(waiter.session);
}

BlockingCounts Waiters::counts(SessionId session) const {
  const auto found = counts_.find(session);
  return found == counts_.end() ? BlockingCounts{} : found->second;
}

void Waiters::remove(uint64_t id) {
  const Waiter* found = waiters_.find(id);
  COTERIE_ASSERT(found != nullptr);
  const Waiter waiter = *found;
  leave_lines(waiter);
  by_request_.erase(WaiterPairTraits::Probe{waiter.session.value, waiter.number});
  discount(waiter);
  waiters_.erase(id);
}

void Waiters::set_deadline(uint64_t id, int64_t deadline_ms) {
  Waiter& waiter = *waiters_.find_for_write(id);
  by_deadline_.erase(WaiterPairTraits::Probe{deadline_place(waiter), id});
  uint64_t& with_timeout = counts_[waiter.session].with_timeout;
  if (waiter.deadline_ms != INT64_MAX) --with_timeout;
  if (deadline_ms != INT64_MAX) ++with_timeout;
  waiter.deadline_ms = deadline_ms;
  by_deadline_.insert({deadline_place(waiter), id, id});
}

const Waiter* Waiters::next(uint8_t db, std::string_view key, uint64_t after) const {
  const uint64_t rank = by_key_.rank_of(WaiterOfKeyTraits::Probe{db, key, after + 1});
  if (rank >= by_key_.size()) return nullptr;
  const WaiterOfKey& of = *by_key_.at(rank);
  return of.db == db && of.key.view() == key ? waiters_.find(of.id) : nullptr;
}

std::optional<uint64_t> Waiters::of_request(SessionId session, uint64_t number) const {
  const WaiterPair* found = by_request_.find(WaiterPairTraits::Probe{session.value, number});
  return found == nullptr ? std::nullopt : std::optional(found->id);
}

std::vector<uint64_t> Waiters::of_session(SessionId session) const {
  std::vector<uint64_t> ids;
  by_request_.visit(by_request_.rank_of_place(session.value), [&](const WaiterPair& pair) {
    if (pair.first != session.value) return false;
    ids.push_back(pair.id);
    return true;
  });
  return ids;
}

std::optional<uint64_t> Waiters::due(int64_t now_ms) const {
  if (by_deadline_.empty() || next_deadline_ms() > now_ms) return std::nullopt;
  return by_deadline_.at(0)->id;
}

int64_t Waiters::next_deadline_ms() const {
  return by_deadline_.empty() ? INT64_MAX : static_cast<int64_t>(by_deadline_.at(0)->first);
}

void Waiters::add_to(Digest& digest) const {
  digest.add(last_id_);
  digest.add(waiters_.digest());
}

bool Waiters::restore(Waiter waiter) {
  if (waiter.id <= last_id_ || of_request(waiter.session, waiter.number)) return false;
  last_id_ = waiter.id;
  insert(std::move(waiter));
  return true;
}

}  // namespace coterie::state
