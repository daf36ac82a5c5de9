// See name_sender.h.
#include "coterie/server/state/sharding/name_sender.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/name_limits.h"
#include "coterie/server/state/format/limits.h"

namespace coterie::state {

namespace {

// A larger reply does not fit into an entry, so its number arrives as expired.
constexpr size_t sent_reply_bytes_max = Limits::value_bytes_max + (1u << 20);

// As visit_changes(), but what has left a table is of no interest.
template <class Traits, class Same, class Add>
bool visit_additions(const CowTree<Traits>& before, const CowTree<Traits>& after, TreePosition& at,
                     EditWriter& work, const Same& same, const Add& add) {
  return visit_changes(before, after, at, work, same, [&](const auto* old, const auto* now) {
    return now == nullptr || add(old, *now);
  });
}

bool add_fingerprints(const FingerprintTable& before, const FingerprintTable& after,
                      TreePosition& at, EditWriter& work, std::vector<FingerprintRecord>& out) {
  using Bucket = FingerprintTable::Bucket;
  const auto same = [](const Bucket& a, const Bucket& b) {
    return a.number == b.number && same_bytes(a.records, b.records);
  };
  const auto add = [&](const Bucket* /*old*/, const Bucket& now) {
    std::vector<FingerprintRecord> sent = before.records_in(now.number);
    std::ranges::sort(sent);
    work.charge(sent.size());
    for (const FingerprintRecord& record : after.records_in(now.number)) {
      if (std::ranges::binary_search(sent, record)) continue;
      out.push_back(record);
      work.charge(EditWriter::work_of_edit);
    }
    return true;
  };
  return visit_additions(before.all_buckets(), after.all_buckets(), at, work, same, add);
}

bool is_valid_client(const ClientRecord& client) {
  return !client.name.empty() && std::ranges::all_of(client.replies, [](const OnceReply& one) {
    return one.number <= INT64_MAX && !one.reply.empty();
  });
}

}  // namespace

void NameSender::begin_iteration(const StateData& source) {
  COTERIE_ASSERT(iteration_ended());
  before_ = std::exchange(after_, Tables{source.once, source.fences});
  steady_ms_ = source.steady_ms();
  part_ = Part::clients;
  iteration_work_ = 0;
}

Payload NameSender::next(size_t work_max) {
  PayloadBuilder no_edits;
  EditWriter work(no_edits, work_max);
  NameRecords records{steady_ms_};
  for (; !iteration_ended() && add_part(records, work); at_ = {})
    part_ = static_cast<Part>(static_cast<int>(part_) + 1);
  if (iteration_ended()) before_ = {};
  iteration_work_ += work.work();
  const bool is_empty = records.clients.empty() && records.retired.empty() &&
                        records.fences.empty() && records.families.empty();
  return is_empty ? Payload() : to_wire(records);
}

bool NameSender::add_part(NameRecords& records, EditWriter& work) {
  const FenceTable &old_fences = before_.fences, &fences = after_.fences;
  switch (part_) {
    case Part::clients:
      return visit_additions(
          before_.once.all_clients(), after_.once.all_clients(), at_, work,
          [](const OnceClient& a, const OnceClient& b) {
            return a.name == b.name && a.use == b.use && a.expired_below == b.expired_below &&
                   a.kept.shares_all_with(b.kept);
          },
          [&](const OnceClient* old, const OnceClient& now) {
            return add_client(old, now, records, work);
          });
    case Part::retired:
      return add_fingerprints(before_.once.retired(), after_.once.retired(), at_, work,
                              records.retired);
    case Part::named:
      return visit_additions(
          old_fences.named(), fences.named(), at_, work,
          [](const Fence& a, const Fence& b) {
            return a.token == b.token && a.resource == b.resource;
          },
          [&](const Fence* /*old*/, const Fence& now) {
            records.fences.push_back(FenceTable::record_of(now.resource.view(), now.token));
            return work.charge(EditWriter::work_of_edit), true;
          });
    case Part::fences:
      return add_fingerprints(old_fences.recent(), fences.recent(), at_, work, records.fences);
    case Part::families:
      return visit_additions(
          old_fences.families(), fences.families(), at_, work,
          [](const FenceFamily& a, const FenceFamily& b) {
            return FenceFamilyTraits::digest(a) == FenceFamilyTraits::digest(b);
          },
          [&](const FenceFamily* /*old*/, const FenceFamily& now) {
            if (now.id != FenceTable::shared_family) add_family(now, records, work);
            return true;
          });
    case Part::shared_family:  // last, so that the receiver has no room for new families either
      if (const FenceFamily* shared = fences.families().find(FenceTable::shared_family))
        add_family(*shared, records, work);
      break;
    case Part::end:
      break;
  }
  return true;
}

bool NameSender::add_client(const OnceClient* old, const OnceClient& now, NameRecords& records,
                            EditWriter& work) {
  ClientRecord record{std::string(now.name.view()), now.expired_below, now.used_ms};
  const auto same = [](const OnceReply& a, const OnceReply& b) {
    return a.number == b.number && a.reply.data() == b.reply.data();
  };
  const auto add = [&](const OnceReply* /*old*/, const OnceReply& one) {
    if (one.reply.size() > sent_reply_bytes_max) {
      record.expired_below = std::max(record.expired_below, one.number + 1);
    } else {
      record.replies.push_back(one);
      work.charge(EditWriter::work_of_edit + one.reply.size());
    }
    return true;
  };
  const CowTree<OnceReplyTraits> none;
  const bool is_whole =
      visit_additions(old != nullptr ? old->kept : none, now.kept, reply_at_, work, same, add);
  if (is_whole) reply_at_ = {};
  work.charge(EditWriter::work_of_edit + record.name.size());
  records.clients.push_back(std::move(record));
  return is_whole;
}

void NameSender::add_family(const FenceFamily& family, NameRecords& records,
                            EditWriter& work) const {
  FamilyRecord record{
      family.id, family.floor, {family.highest.begin(), family.highest.begin() + family.count}};
  if (family.id == FenceTable::shared_family) {
    after_.fences.families().visit(
        1, [&](const FenceFamily& other) { return record.except.push_back(other.id), true; });
  }
  work.charge(EditWriter::work_of_edit * (1 + family.count));
  records.families.push_back(std::move(record));
}

bool merge_names(StateData& into, const Payload& piece) {
  if (piece.empty()) return true;
  Result<NameRecords> records = from_wire<NameRecords>(piece);
  if (!records || records->steady_ms < 0 || !std::ranges::all_of(records->clients, is_valid_client))
    return false;
  const int64_t now_ms = into.steady_ms();
  const auto own_time = [&](int64_t time_ms) {
    return std::clamp<int64_t>(add_ms(time_ms, now_ms - records->steady_ms), 0, now_ms);
  };
  const OnceRetention retention = once_retention(into, count_users(into.users));
  for (ClientRecord& client : records->clients) {
    client.used_ms = own_time(client.used_ms);
    into.once.merge(client, now_ms, retention);
  }
  for (FingerprintRecord& retired : records->retired)
    retired.tag = OnceTable::next_minute(own_time(retired.tag * OnceTable::minute_ms));
  into.once.merge_retired(records->retired, now_ms, retention);
  into.fences.merge(records->fences, fence_table_bytes(into));
  for (const FamilyRecord& family : records->families)
    into.fences.merge(family, fence_table_bytes(into));
  return true;
}

void merge_all_names(StateData& into, const StateData& from) {
  NameSender sender;
  for (sender.begin_iteration(from); !sender.iteration_ended();)
    merge_names(into, sender.next(1u << 20));
}

}  // namespace coterie::state
