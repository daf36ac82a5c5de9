// See once.h.
#include "coterie/server/state/requests/once.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/features.h"
#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/format/log_time.h"

namespace coterie::state {

namespace {

constexpr uint64_t client_overhead_bytes = 256;
constexpr uint64_t reply_overhead_bytes = 48;

uint64_t user_of_client(std::string_view name) {
  uint64_t user = 0;
  if (name.starts_with(once_user_mark))
    std::from_chars(name.data() + once_user_mark.size(), name.data() + name.size(), user);
  return user;
}

bool has_shares(const std::optional<OnceRetention>& retention) {
  return retention && retention->reserved_names > 0;
}

// Of equal ones the first. REQUIRES: there is one
template <class Size>
const OnceShare& largest_share(const CowTree<OnceShareTraits>& shares, const Size& size) {
  const OnceShare* largest = shares.at(0);
  shares.visit(1, [&](const OnceShare& share) {
    if (size(share) > size(*largest)) largest = &share;
    return true;
  });
  return *largest;
}

}  // namespace

// The default user's clients keep the names that they have always had, unless one looks like this.
std::string_view once_name_of(uint32_t user, std::string_view client, uint16_t feature_level,
                              std::string& room) {
  if (user == 0 && (predates(feature_level, Old::users) || !client.starts_with(once_user_mark)))
    return client;
  room = fmt::format("{}{}:{}", once_user_mark, user, client);
  return room;
}

bool OnceTable::may_forget(const FingerprintRecord& retired, int64_t now_ms,
                           const OnceRetention& retention) {
  return add_ms(int64_t{retired.tag} * minute_ms, retention.least_ms) <= now_ms;
}

uint32_t OnceTable::next_minute(int64_t now_ms) {
  return static_cast<uint32_t>(std::min<int64_t>(now_ms / minute_ms + 1, UINT32_MAX));
}

uint64_t OnceClientTraits::digest(const OnceClient& client) {
  Digest digest;
  digest.add(client.name.view());
  digest.add(client.expired_below);
  digest.add(static_cast<uint64_t>(client.used_ms));
  digest.add(client.use);
  digest.add(client.kept.digest());
  return digest.value();
}

OnceTable::Answer OnceTable::ask(std::string_view name, uint64_t number, int64_t now_ms) {
  OnceClient* client = clients_.find_for_write(name);
  if (client == nullptr) return {number < retired_below(name) ? Fate::expired : Fate::fresh, {}};
  if (add_ms(client->used_ms, Limits::once_silence_ms_max) <= now_ms) forget_replies(*client);
  use(*client, now_ms);
  if (const OnceReply* known = client->kept.find(number))
    return {Fate::known, known->reply, known->command};
  return {number < client->expired_below ? Fate::expired : Fate::fresh, {}};
}

uint64_t OnceTable::retired_below(std::string_view name) const {
  const auto retired = retired_.find(FingerprintTable::fingerprint_of(name));
  return retired ? retired->number : 0;
}

// The name's own bucket is asked, although the name goes there only later. So retiring a client
// never fails, and the table exceeds its bound by no more than the clients that are not retired yet.
bool OnceTable::has_room_for(std::string_view name, int64_t now_ms,
                             const OnceRetention& retention) const {
  const uint16_t bucket = FingerprintTable::bucket_of(FingerprintTable::fingerprint_of(name));
  const uint64_t bytes = retired_.bucket_bytes(bucket) + FingerprintTable::record_bytes_least;
  const uint64_t bytes_max = FingerprintTable::bucket_share(retention.table_bytes);
  if (bytes <= bytes_max || may_forget(*retired_.oldest(bucket), now_ms, retention) ||
      clients_.find(name) != nullptr || retired_below(name) > 0)
    return true;
  // Names can be chosen to fall into one bucket, and every search passes over all of it.
  constexpr uint64_t bucket_growth_max = 64;
  return has_shares(retention) && bytes <= bucket_growth_max * bytes_max &&
         reserve_used(name, now_ms, retention).number < retention.reserved_names;
}

// The number of names that the client's user has retired into full buckets since the minute in the
// tag. The count begins again when the retention time is over, which is also when the table may drop
// the record. Its name has no colon, so it is that of no client.
FingerprintRecord OnceTable::reserve_used(std::string_view name, int64_t now_ms,
                                          const OnceRetention& retention) const {
  const uint64_t fingerprint = FingerprintTable::fingerprint_of(
      std::string(once_user_mark) + std::to_string(user_of_client(name)));
  const auto used = retired_.find(fingerprint);
  if (used && !may_forget(*used, now_ms, retention)) return *used;
  return {fingerprint, next_minute(now_ms), 0};
}

OnceShare& OnceTable::share_of(const OnceClient& client) {
  return *shares_.insert({user_of_client(client.name.view())}).first;
}

void OnceTable::keep(std::string_view name, uint64_t number, Reply reply, int64_t now_ms,
                     const std::optional<OnceRetention>& retention, uint64_t command) {
  OnceClient* client = clients_.find_for_write(name);
  if (client == nullptr) {
    OnceClient made;
    made.name = Bytes(name);
    made.expired_below = retired_below(name);
    make_room_for_one(now_ms, retention);
    name_bytes_ += name.size();
    client = clients_.insert(std::move(made)).first;
    client->use = ++uses_;
    client->used_ms = now_ms;
    without_replies_.insert({client->use, client->name});
  }
  OnceShare& share = share_of(*client);
  if (client->kept.empty()) {
    without_replies_.erase(client->use);
    with_replies_.insert({client->use, client->name});
    share.clients.insert({client->use, client->name});
  }
  share.bytes += reply.size();
  ++share.replies;
  client->bytes += reply.size();
  bytes_ += reply.size();
  client->kept.insert({number, std::move(reply), command});
  ++replies_;
  while (client->kept.size() > Limits::once_replies_max) drop_lowest_reply(*client);
  bound_replies(*client, retention);
}

void OnceTable::bound_replies(OnceClient& newest, const std::optional<OnceRetention>& retention) {
  // The replies may take as much as the names, and each counts with what it costs to keep it. So they fit
  // a small node, however many short ones there are.
  const uint64_t bytes_of_any_reply = retention ? 128 : 0;
  const uint64_t room = retention ? retention->table_bytes : UINT64_MAX;
  const auto exceed = [&](uint64_t bytes, uint64_t replies, uint64_t parts) {
    return bytes > Limits::once_bytes_max / parts ||
           bytes + replies * bytes_of_any_reply > room / parts;
  };
  const auto too_many = [&] { return exceed(bytes_, replies_, 1); };
  while (retention && too_many() && exceed(newest.bytes, newest.kept.size(), 2))
    drop_lowest_reply(newest);
  const auto cost = [&](const OnceShare& share) {
    return share.bytes + share.replies * bytes_of_any_reply;
  };
  const bool shared = has_shares(retention);
  while (too_many()) {
    COTERIE_COVERAGE_MARK("once: replies dropped for their bytes");
    const auto& line = shared ? largest_share(shares_, cost).clients : with_replies_;
    const Bytes longest_silent = line.at(0)->client;
    OnceClient& client = *clients_.find_for_write(longest_silent.view());
    if (shared && &client == &newest) {
      drop_lowest_reply(client);
    } else {
      forget_replies(client);
    }
  }
}

void OnceTable::expire(int64_t now_ms, uint64_t most) {
  for (; most > 0 && !with_replies_.empty(); --most) {
    const Bytes name = with_replies_.at(0)->client;
    const OnceClient* client = clients_.find(name.view());
    if (add_ms(client->used_ms, Limits::once_silence_ms_max) > now_ms) return;
    COTERIE_COVERAGE_MARK("once: replies dropped after silence");
    forget_replies(*clients_.find_for_write(name.view()));
  }
}

void OnceTable::use(OnceClient& client, int64_t now_ms) {
  auto& line = client.kept.empty() ? without_replies_ : with_replies_;
  const uint64_t before = std::exchange(client.use, ++uses_);
  client.used_ms = now_ms;
  line.erase(before);
  line.insert({client.use, client.name});
  if (client.kept.empty()) return;
  OnceShare& share = share_of(client);
  share.clients.erase(before);
  share.clients.insert({client.use, client.name});
}

void OnceTable::forget_replies(OnceClient& client) {
  if (client.kept.empty()) return;
  client.expired_below =
      std::max(client.expired_below, client.kept.at(client.kept.size() - 1)->number + 1);
  OnceShare& share = share_of(client);
  share.bytes -= client.bytes;
  share.replies -= client.kept.size();
  share.clients.erase(client.use);
  if (share.clients.empty()) shares_.erase(uint64_t{share.user});
  replies_ -= client.kept.size();
  client.kept.clear();
  bytes_ -= std::exchange(client.bytes, 0);
  with_replies_.erase(client.use);
  without_replies_.insert({client.use, client.name});
}

void OnceTable::drop_lowest_reply(OnceClient& client) {
  if (client.kept.size() == 1) return forget_replies(client);
  const OnceReply lowest = client.kept.erase_at(0);
  const uint64_t next = lowest.number + 1;
  client.expired_below = std::max(client.expired_below, next);
  client.bytes -= lowest.reply.size();
  bytes_ -= lowest.reply.size();
  --replies_;
  OnceShare& share = share_of(client);
  share.bytes -= lowest.reply.size();
  --share.replies;
}

void OnceTable::make_room_for_one(int64_t now_ms, const std::optional<OnceRetention>& retention) {
  if (clients_.size() >= Limits::once_clients_max) make_room(now_ms, retention);
  // Two for one, so that the clients come down to a bound that was lowered.
  for (int i = 0; i < 2 && retention && clients_bytes() > retention->clients_bytes; ++i)
    make_room(now_ms, retention);
}

void OnceTable::make_room(int64_t now_ms, const std::optional<OnceRetention>& retention) {
  COTERIE_COVERAGE_MARK("once: a client forgotten for a new one");
  const auto count = [](const OnceShare& share) { return share.clients.size(); };
  // A client without replies loses nothing when it is retired.
  const auto& line = !without_replies_.empty() ? without_replies_
                     : has_shares(retention)   ? largest_share(shares_, count).clients
                                               : with_replies_;
  const Bytes name = line.at(0)->client;
  OnceClient& client = *clients_.find_for_write(name.view());
  forget_replies(client);
  if (retention) retire(client, now_ms, *retention);
  remove(client);
}

void OnceTable::remove(const OnceClient& client) {
  const Bytes name = client.name;
  without_replies_.erase(client.use);
  name_bytes_ -= name.size();
  clients_.erase(name.view());
}

void OnceTable::retire(const OnceClient& client, int64_t now_ms, const OnceRetention& retention) {
  FingerprintRecord record{FingerprintTable::fingerprint_of(client.name.view()),
                           next_minute(now_ms), client.expired_below};
  const uint64_t records_before = retired_.size();
  // Only another name with the same fingerprint can have left a higher number.
  if (const auto replaced = retired_.put(record); replaced && replaced->number > record.number) {
    record.number = replaced->number;
    retired_.put(record);
  }
  const uint16_t bucket = FingerprintTable::bucket_of(record.fingerprint);
  retired_.trim(bucket, retention.table_bytes, [&](const FingerprintRecord& oldest) {
    return may_forget(oldest, now_ms, retention);
  });
  if (!has_shares(retention) || retired_.size() <= records_before ||
      retired_.bucket_bytes(bucket) <= FingerprintTable::bucket_share(retention.table_bytes))
    return;
  FingerprintRecord used = reserve_used(client.name.view(), now_ms, retention);
  ++used.number;
  retired_.put(used);
}

void OnceTable::shrink(uint64_t step, int64_t now_ms, const OnceRetention& retention) {
  retired_.shrink(step, retention.table_bytes, [&](const FingerprintRecord& oldest) {
    return may_forget(oldest, now_ms, retention);
  });
}

uint64_t OnceTable::clients_bytes() const {
  return clients_.size() * client_overhead_bytes + name_bytes_;
}

uint64_t OnceTable::memory_bytes() const {
  return clients_bytes() + replies_ * reply_overhead_bytes + bytes_ + retired_.memory_bytes();
}

void OnceTable::add_to(Digest& digest) const {
  digest.add(uses_);
  digest.add(bytes_);
  digest.add(clients_.digest());
  if (!retired_.empty()) digest.add(retired_.digest());
}

bool OnceTable::restore(OnceClient client) {
  auto& line = client.kept.empty() ? without_replies_ : with_replies_;
  if (client.use > uses_ || with_replies_.find(client.use) != nullptr ||
      without_replies_.find(client.use) != nullptr) {
    return false;
  }
  if (clients_.size() >= Limits::once_clients_max || clients_.find(client.name.view()) != nullptr)
    return false;
  client.bytes = 0;
  client.kept.visit(0,
                    [&](const OnceReply& once) { return client.bytes += once.reply.size(), true; });
  bytes_ += client.bytes;
  replies_ += client.kept.size();
  name_bytes_ += client.name.size();
  line.insert({client.use, client.name});
  if (!client.kept.empty()) {
    OnceShare& share = share_of(client);
    share.bytes += client.bytes;
    share.replies += client.kept.size();
    share.clients.insert({client.use, client.name});
  }
  clients_.insert(std::move(client));
  return true;
}

bool OnceTable::defragment(Mover& mover) {
  const auto move_client = [&](OnceClient& client) {
    client.name.defragment_original(mover);
    return client.kept.defragment(mover, [&](OnceReply& one) { mover.offer(one.reply); });
  };
  const auto move_line = [&](CowTree<OnceUseTraits>& line) {
    return line.defragment(mover, [&](OnceUse& one) {
      one.client.follow_original(mover, [&] { return clients_.find(one.client.view())->name; });
    });
  };
  const auto move_share = [&](OnceShare& share) { return move_line(share.clients); };
  return mover.in_turn([&] { return clients_.defragment(mover, move_client); },
                       [&] { return move_line(with_replies_); },
                       [&] { return move_line(without_replies_); },
                       [&] { return shares_.defragment(mover, move_share); },
                       [&] { return retired_.defragment(mover); });
}

}  // namespace coterie::state
