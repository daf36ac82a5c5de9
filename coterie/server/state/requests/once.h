// ONCE client number COMMAND: a client's own exactly-once. The command of a number is applied once;
// asked again, its reply is replayed. Numbers may come in any order, as those of a client with
// several threads do. From feature level 19 on a reply is kept with a hash of its command, and the number
// is refused for any other.
//
// Bounded (state.h, Limits): of a client the highest once_replies_max numbers are kept; a client
// that was silent for once_silence_ms_max of log time loses its replies, and so does the one silent
// longest when all replies together take more than once_bytes_max. Numbers that were known and are
// no longer, and all below them, are answered -ONCEEXPIRED. To be able to say so, a client without
// replies stays in the table until the table is full, and then the one silent longest leaves it.
//
// A client that leaves is retired: a fingerprint of its name is kept with its highest number, so its old
// numbers are still refused. A fingerprint is dropped only when its room is needed and the retention time
// is over. If neither gives room, new names are refused
// (docs/decisions/0032-once-and-fence-without-end.md). Up to level 4 a client that leaves is forgotten. A
// client whose replies take more than half of their room loses its own before any other client does.
//
// Users share the table (docs/decisions/0048-limits-and-quotas.md): room for replies and clients is taken
// from the user who has the most, and each user may retire some names into buckets that others have
// filled.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/digest.h"
#include "coterie/base/reply.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/requests/fingerprint_table.h"

namespace coterie::state {

// The name of a user's client is this mark, the user's id, a colon, and the name that it has sent.
inline constexpr std::string_view once_user_mark = "\xff\xfeuser\xfe\xff";

// The name under which the table keeps a client, so that no user gets the replies of another. It may
// point into `room`.
std::string_view once_name_of(uint32_t user, std::string_view client, uint16_t feature_level,
                              std::string& room);

inline constexpr std::string_view once_expired_error =
    "ONCEEXPIRED the reply of this number is no longer kept: whether it was applied is not known";
inline constexpr std::string_view once_full_error =
    "ONCEFULL not executed: the table of client names is full, and none of them may be "
    "forgotten yet. Try again later, reuse names, raise once-memory or lower once-retention";
inline constexpr std::string_view once_reused_error =
    "ONCEREUSED not executed: this client has used the number for another command. Count on from "
    "the last number, or take a new name";

struct ClientRecord;  // name_records.h

struct OnceReply {
  uint64_t number = 0;
  Reply reply;
  uint64_t command = 0;  // its hash; 0: the reply answers any command

  static constexpr size_t wire_fields_min = 2;
};
struct OnceReplyTraits {
  using Element = OnceReply;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 32;
  using Probe = uint64_t;
  static Probe probe(const OnceReply& once) { return once.number; }
  static uint64_t place(Probe number) { return number; }
  static uint64_t digest(const OnceReply& once) {
    return hash_of(once.reply.view(), once.number ^ once.command);
  }
};

struct OnceClient {
  Bytes name;
  uint64_t expired_below = 0;  // lower numbers that are not in `kept` are expired
  int64_t used_ms = 0;         // log time of its last ONCE
  uint64_t use = 0;            // the number of its last ONCE among all clients'
  uint64_t bytes = 0;          // of the kept replies
  CowTree<OnceReplyTraits> kept;
};
struct OnceClientTraits {
  using Element = OnceClient;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 32;
  using Probe = std::string_view;
  static Probe probe(const OnceClient& client) { return client.name.view(); }
  static uint64_t place(Probe name) { return hash_of(name); }
  static uint64_t digest(const OnceClient& client);
};

struct OnceUse {
  uint64_t use = 0;
  Bytes client;
};
struct OnceUseTraits {
  using Element = OnceUse;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 32;
  using Probe = uint64_t;
  static Probe probe(const OnceUse& use) { return use.use; }
  static uint64_t place(Probe use) { return use; }
  static uint64_t digest(const OnceUse&) { return 0; }
};

// The stored replies of one user. They follow from the clients, so no snapshot or digest has them.
struct OnceShare {
  uint64_t user = 0;
  uint64_t bytes = 0;
  uint64_t replies = 0;
  CowTree<OnceUseTraits> clients = {};  // those with replies, by last use; one at least
};
struct OnceShareTraits {
  using Element = OnceShare;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 32;
  using Probe = uint64_t;
  static Probe probe(const OnceShare& share) { return share.user; }
  static uint64_t place(Probe user) { return user; }
  static uint64_t digest(const OnceShare&) { return 0; }
};

// How retired clients are remembered.
struct OnceRetention {
  uint64_t table_bytes = 0;
  int64_t least_ms = 0;                 // of log time
  uint64_t clients_bytes = UINT64_MAX;  // when the clients take more, one is retired for a new one
  // The names that each user may retire into full buckets within `least_ms`. 0: users have no shares.
  uint64_t reserved_names = 0;
};

class OnceTable {
 public:
  enum class Fate : uint8_t { fresh, known, expired };
  struct Answer {
    Fate fate = Fate::fresh;
    Reply reply;  // both of a known number
    uint64_t command = 0;
  };

  // What is known of a number; counts as a use of the client.
  Answer ask(std::string_view client, uint64_t number, int64_t now_ms);
  // False: the name is new, and remembering it would mean to forget another one too early.
  bool has_room_for(std::string_view client, int64_t now_ms, const OnceRetention& retention) const;
  // Keeps the reply of a fresh number. Without `retention` no client is retired.
  void keep(std::string_view client, uint64_t number, Reply reply, int64_t now_ms,
            const std::optional<OnceRetention>& retention = std::nullopt, uint64_t command = 0);
  // Drops the replies of up to `most` clients that have been silent too long.
  void expire(int64_t now_ms, uint64_t most);
  // Once for each entry, with its index: see FingerprintTable::shrink.
  void shrink(uint64_t step, int64_t now_ms, const OnceRetention& retention);

  // For the groups of a sharded cluster, whose tables are merged (name_records.h). The times of the
  // records are this table's.
  void merge(const ClientRecord& record, int64_t now_ms, const OnceRetention& retention);
  void merge_retired(std::span<const FingerprintRecord> records, int64_t now_ms,
                     const OnceRetention& retention);
  // Lets the numbers of uses grow with time, so that a merged client gets its place among the others.
  void follow_time(int64_t now_ms);
  const CowTree<OnceClientTraits>& all_clients() const { return clients_; }
  static constexpr int64_t minute_ms = 60'000;
  static uint32_t next_minute(int64_t now_ms);  // the tag of a client that is retired then

  uint64_t memory_bytes() const;  // an estimate that is the same on every replica
  uint64_t clients() const { return clients_.size(); }
  uint64_t kept_bytes() const { return bytes_; }
  void add_to(Digest& digest) const;
  bool defragment(Mover& mover);

  // For a snapshot.
  template <class Visit>
  void visit(uint64_t first, Visit&& visit)
      const {  // visit(const OnceClient&) in hash order, until it returns false
    clients_.visit(first, visit);
  }
  uint64_t uses() const { return uses_; }
  void restore_uses(uint64_t uses) { uses_ = uses; }
  bool restore(OnceClient client);  // false: it contradicts what was restored before
  const FingerprintTable& retired() const { return retired_; }
  bool restore_retired(snapshot::FrameReader& in) { return retired_.read(in); }

 private:
  uint64_t retired_below(std::string_view client) const;
  void retire(const OnceClient& client, int64_t now_ms, const OnceRetention& retention);
  FingerprintRecord reserve_used(std::string_view client, int64_t now_ms,
                                 const OnceRetention& retention) const;
  OnceShare& share_of(const OnceClient& client);  // an empty one is made
  void use(OnceClient& client, int64_t now_ms);
  void forget_replies(OnceClient& client);
  void drop_lowest_reply(OnceClient& client);
  void bound_replies(OnceClient& newest, const std::optional<OnceRetention>& retention);
  static bool may_forget(const FingerprintRecord& retired, int64_t now_ms,
                         const OnceRetention& retention);
  uint64_t free_use_at(int64_t time_ms, std::string_view name);
  void remove(const OnceClient& client);  // REQUIRES: it has no replies
  uint64_t clients_bytes() const;
  void make_room_for_one(int64_t now_ms, const std::optional<OnceRetention>& retention);
  void make_room(int64_t now_ms, const std::optional<OnceRetention>& retention);

  CowTree<OnceClientTraits> clients_;
  CowTree<OnceUseTraits> with_replies_;     // by last use
  CowTree<OnceUseTraits> without_replies_;  // by last use
  CowTree<OnceShareTraits> shares_;
  uint64_t uses_ = 0;
  uint64_t bytes_ = 0;
  uint64_t replies_ = 0;
  uint64_t name_bytes_ = 0;
  // The tag is the minute of log time by which the client was retired, the number its expired_below.
  // It also has a record for each user who draws on its reserve: see reserve_used().
  FingerprintTable retired_;
};

}  // namespace coterie::state
