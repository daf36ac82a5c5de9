// What nodes ask of a group in a sharded cluster, and what the group answers. These stand in the log, so
// their wire form (base/codec.h) is format: fields and alternatives are only appended
// (docs/formats/shards.md). docs/internals/transactions.md explains the protocol.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <variant>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/reply.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/told_time.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/sharding/name_questions.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::state {

namespace number {
// Args: a RoutedHeader, then the commands, one encoding (batch.h) after the other.
inline constexpr uint16_t routed = 1800;
inline constexpr uint16_t shard_operation = 1801;  // args: an Operation
inline constexpr uint16_t speculate = 1802;        // a read. Args: a Speculate
// A read that never stands in the log. Args: a key. The reply is null, or its idle seconds and its
// frequency, as the leader has counted them.
inline constexpr uint16_t key_usage = 1803;
inline constexpr uint16_t read_part = 1835;  // a read. Args: a ReadPart (read_part.h)
// As `speculate`, but the leader answers without confirming that it still leads.
inline constexpr uint16_t speculate_on_copy = 1840;
inline constexpr uint16_t budget_report = 1845;  // likewise, without arguments: budget_report.h
}  // namespace number

// One attempt of a transaction. `node` coordinates it; `run` is a random number of that process.
struct TransactionId {
  NodeId node;
  uint64_t run = 0;
  uint64_t number = 0;

  auto operator<=>(const TransactionId&) const = default;
};

// --- Commands of clients.

// For a pop such as BLPOP that one group executes, although some of its keys are in others (pop_terms.h).
// Only nodes of version 0.5 send it.
struct PopTerms {
  uint32_t keys = 0;  // it is executed only if one of so many keys from the first exists
  std::vector<uint32_t> absent = {};  // the positions of those in other groups, ascending
  TransactionId locks = {};           // keeps them absent, and has its home in this group
  int64_t time_ms = 0;                // at which they were absent

  bool operator==(const PopTerms&) const = default;
};

// The commands of one connection that go to one group. They are executed in order, up to the first that
// is refused. The answer is a RoutedOutcome, or the plain reply if the only command was executed and
// has not asked for the time.
struct RoutedHeader {
  uint64_t catalog = 0;                   // the version that the group must have at least
  std::vector<std::string> scripts = {};  // sources for EVALSHA, which the group loads first
  bool scripts_complete = false;          // it answers NOSCRIPT for any other script that it lacks
  std::optional<int64_t> deadline_ms = {};  // of a blocking command that has waited before
  bool usage_polled = false;  // the groups have been polled since its first command arrived
  ToldTime told = {};         // the latest that a client of the sending node has got
  std::optional<PopTerms> pop = {};

  static constexpr size_t wire_fields_min = 5;
};

// For observers and tracking, a routed command has its request's number with its position from this bit on.
inline constexpr unsigned routed_position_shift = 48;

// Why a command was not executed.
enum class Refusal : uint8_t {
  none,
  moved,         // the group does not own the slot of a key
  locked,        // a transaction holds a key: send it first, through the log, where it waits
  spans,         // it needs a transaction
  behind,        // the group needs the catalog
  needs_script,  // the group lacks a script that EVALSHA names
  unrouted,  // it came straight to the control group, from a node that did not know of the shards
  interrupted,       // it was waiting (BLPOP) when one of its keys was locked or moved
  needs_usage_poll,  // it is in doubt whether there is room for it (budget_check.h)
  drained,           // the keys that its PopTerms name have no element for it
};

struct RoutedOutcome {
  std::vector<Payload> replies = {};  // of the commands before the refused one
  Refusal refusal = Refusal::none;
  Payload command = {};  // the encoding to send again, if it is unrouted or interrupted
  std::optional<int64_t> deadline_ms = {};  // of one that was interrupted
  uint64_t holder = 0;  // for a read past the log that has met a lock: a hash of its transaction
  ToldTime told = {};   // if one of the commands has asked for the time

  static constexpr size_t wire_fields_min = 4;
};

// --- Transactions across groups.

struct FeedName {
  uint8_t db = 0;
  std::string name = {};

  bool operator==(const FeedName&) const = default;
  bool operator<(const FeedName& other) const {
    return db != other.db ? db < other.db : name < other.name;
  }
};

// What one transaction has recorded for one feed in one group (feed_outbox.h).
struct FeedChunk {
  uint64_t clock = 0;
  TransactionId origin = {};  // of a transaction within the group: no node, and the group as `run`
  uint16_t slots = 0;         // how many the group had
  Payload entries = {};       // the fields of each as the arguments of a command (batch.h)

  bool operator==(const FeedChunk&) const = default;
};

struct FeedStreamEnd {
  uint64_t epoch = 0, number = 0;  // the last id
  uint64_t next_epoch = 0;

  bool operator==(const FeedStreamEnd&) const = default;
};

// The oldest chunks of a group's outbox.
struct OfferedEntries {
  uint64_t complete_until = 0;  // the group has no other chunk up to this clock, and will get none
  std::vector<FeedChunk> chunks = {};
  bool has_more = false;
  uint64_t lost_until = 0;
  std::optional<FeedStreamEnd> stream = {};  // if the group has the feed's stream

  bool operator==(const OfferedEntries&) const = default;
};

struct WaitingEntries {
  FeedName feed;
  uint64_t clock = 0;  // of the newest
  uint64_t bytes = 0;
};

// From level 13 on a transaction asks for room with its locks (reservations.h).
struct BudgetRequest {
  BudgetUse reserve = {};
  bool usage_polled = false;          // as in RoutedHeader
  BudgetUse reserved_elsewhere = {};  // by this transaction

  bool operator==(const BudgetRequest&) const = default;
};
// Unless it is granted, nothing is reserved and the other fields are empty. What it says is used includes
// the other groups, and the reservations of other transactions.
struct BudgetOffer {
  enum class Outcome : uint8_t { granted, needs_usage_poll, refused };
  Outcome outcome = Outcome::granted;
  uint64_t allowed = 0;  // beyond what is reserved, for all locks of the transaction in this group
  BudgetUse used = {};   // of maxmemory and of the quotas
  uint64_t ceiling = 0, node_limit = 0, node_used = 0;
  bool can_evict = false;
};

// Takes locks, and reads what they protect. The answer is Locked.
struct Lock {
  TransactionId id;
  GroupId home = {};        // whose log decides the transaction
  uint64_t home_epoch = 0;  // see Abort
  bool is_home = false;
  bool extends = false;      // the transaction has locks in this group already
  bool waits = false;        // for other transactions, instead of being answered `busy`
  uint32_t patience_ms = 0;  // for how long its coordinator may be silent before it is asked about
  uint64_t catalog = 0;      // as in RoutedHeader
  std::vector<std::string> keys = {};   // each in all databases
  std::vector<std::string> names = {};  // in the tables of ONCE and FENCE
  SlotRanges slots = {};
  bool all = false;          // every slot that the group owns, and every name
  Payload guards = {};       // of WATCH (data/transaction.h), on some of `keys`; empty: none
  uint8_t db = 0;            // for Locked::seen
  uint32_t fetch_bytes = 0;  // keys that take no more are sent back
  uint64_t import = 0;       // not 0: granted only while this import is the current one
  bool wakes = false;        // when the keys are unlocked, the next Await for each is woken
  std::optional<FeedName> collects = {};  // its outbox is sent back
  uint64_t clock = 0;                     // the group's clock for feeds is raised to this
  bool shared = false;                    // it only keeps writers away, and nothing is sent back
  std::optional<BudgetRequest> budget = {};
  std::vector<NameQuestion> questions = {};  // about some of `names`
  ToldTime told = {};                        // as in RoutedHeader
  bool tells_seen = false;                   // a shared one sends Locked::seen back
  uint64_t timestamp = 0;  // not 0: it waits only if it meets no LockTable::Barrier

  static constexpr size_t wire_fields_min = 19;
};

struct Fetched {
  Payload records = {};  // record_codec.h. A key that is not there or in `large` is absent
  std::vector<uint32_t> large = {};        // positions among the keys that were asked for
  std::vector<uint64_t> large_bytes = {};  // their sizes, from level 13 on

  bool operator==(const Fetched&) const = default;

  static constexpr size_t wire_fields_min = 2;
};

// In Locked::no_room, from level 12 on: the transaction is to give up its locks and begin again.
inline constexpr std::string_view no_room_before_eviction = "TRYAGAIN keys are being evicted";

struct Locked {
  enum class Outcome : uint8_t { granted, busy, moved, behind, aborted, stale_epoch };
  Outcome outcome = Outcome::granted;
  uint64_t epoch = 0;  // the group's own
  int64_t time_ms = 0;
  Revision revision = {};
  bool guards_hold = true;
  std::vector<uint64_t> seen = {};  // of each key, as WATCH would see it
  Fetched fetched = {};
  SlotRanges owned = {};     // if `all` were asked for
  std::string no_room = {};  // the error for commands that add data to these keys; empty: they may
  uint64_t catalog = 0;      // the group's version, which the speculation must not be behind
  uint64_t clock = 0;
  uint64_t feeds_version = 0;  // as `catalog`, for the rules of the feeds
  Payload feed_rules = {};     // if `slots` were asked for
  OfferedEntries offered = {};
  // One more than the version of the prefix rules, if `all` or names were asked for. 0 below level 13.
  uint64_t prefix_rules = 0;
  Payload budget = {};  // a BudgetOffer in place of `no_room`, if the Lock has asked for room
  std::vector<NameAnswer> name_answers = {};  // on the questions
  int64_t told_us = 0;
  // Only for a Lock with a timestamp. If it is `busy`, these two are of its LockTable::Barrier.
  uint64_t timestamp = 0, holder = 0;
  bool has_waited = false;
  bool may_expire = false;       // if it `wakes`: one of the keys has a deadline
  bool guards_in_doubt = false;  // they do not hold, but no key is known to have changed
  Payload creations = {};        // RecentCreations, if `slots` were asked for without an import

  static constexpr size_t wire_fields_min = 14;
};

// A command that runs at the owner of its keys exactly as it has in the speculation.
struct CommandStep {
  Payload command = {};
  int64_t time_ms = 0;
  Revision revision = {};  // the counter before it
  uint64_t chance = 0;
  uint64_t reply_hash = 0;  // of the speculation's reply
  bool imported = false;    // it is of COTERIE IMPORT, and sees expired keys

  static constexpr size_t wire_fields_min = 5;
};

struct StepEvent {
  uint16_t event_class = 0;  // EventClass
  std::string event = {};

  bool operator==(const StepEvent&) const = default;
};

// What a command with keys in several groups (RENAME, SUNIONSTORE) has done to one key of this group.
struct ResultStep {
  uint8_t db = 0;
  std::string key = {};
  Payload record = {};  // record_codec.h; empty: the key is deleted
  int64_t time_ms = 0;
  Revision revision = {};  // the counter before it
  std::vector<StepEvent> events = {};
  bool replaces = false;  // it is a new key, also if there was one of its name
  bool imported = false;

  static constexpr size_t wire_fields_min = 7;
};

struct OnceStep {  // this and the next are for the group that keeps the record
  std::string client = {};
  uint64_t number = 0;
  Payload reply = {};
  uint64_t command = 0;  // as in OnceReply

  static constexpr size_t wire_fields_min = 3;
};
struct FenceStep {
  std::string resource = {};
  uint64_t token = 0;
};

// The three parts of the transaction that hands slots over: at the source, at the target, and in the map.
struct GiveUpStep {
  SlotRanges slots = {};
  uint64_t data_groups = 0;  // of the cluster, for share_maxmemory()
};
struct AdoptStep {
  uint64_t import = 0;
  Payload feed_rules = {};  // of the source
  uint64_t data_groups = 0;
  SlotRanges claimed = {};  // after a loss: slots that no group owns (after_loss.h)
  Payload creations = {};   // of the source, as in Locked

  static constexpr size_t wire_fields_min = 3;
};
struct ReassignStep {
  SlotRanges slots = {};
  GroupId to = {};
};

// FEED CREATE or FEED DROP, for every group. The owner of the name also creates or deletes the stream.
struct FeedRulesStep {
  Payload rules = {};
  FeedName feed = {};
  bool drops = false;
};
// The two parts of a collection: at the feed's stream, and at each outbox.
struct AppendStep {
  FeedName feed = {};
  bool after_loss = false;  // the stream is emptied first, and skips one id
  uint64_t epoch = 0;
  std::vector<FeedChunk> chunks = {};
};
struct DrainStep {
  FeedName feed = {};
  uint64_t until = 0;
};

struct ViewShare {
  GroupId group;
  SlotRanges slots = {};      // that it had when the view was opened
  Payload prefix_rules = {};  // of that moment; the control group keeps them with the first share

  static constexpr size_t wire_fields_min = 2;
};
// For every group. The fields are those of ViewLease.
struct OpenViewStep {
  std::string id = {};
  uint32_t user = 0;
  uint8_t db = 0;
  Revision revision = {};
  int64_t time_ms = 0;
  int64_t ttl_ms = 0;
  std::string position = {};
  std::vector<std::string> prefixes = {};
  std::vector<ViewShare> shares = {};  // only for the control group
};
struct RenewViewStep {
  std::string id = {};
  int64_t ttl_ms = 0;  // 0: it is closed
};

// For the control group and every group with slots: the next version of the prefix rules. The first five
// fields are those of a Rehash (keyspace/rehash.h), and `from` is empty except at the source.
struct RehashStep {
  Payload rules = {};
  std::string prefix = {};
  SlotRanges from = {};
  uint64_t low = 0;
  uint64_t high = 0;
  uint64_t import = 0;     // only at the target, unless that is the source too
  Payload creations = {};  // with an import, as in AdoptStep

  static constexpr size_t wire_fields_min = 6;
};

using Step =
    std::variant<CommandStep, ResultStep, OnceStep, FenceStep, GiveUpStep, AdoptStep, ReassignStep,
                 FeedRulesStep, AppendStep, DrainStep, OpenViewStep, RenewViewStep, RehashStep>;

// What one group does when a transaction is committed.
struct Part {
  GroupId group;
  std::vector<Step> steps = {};
  int64_t time_ms = 0;  // the group's log time and revision are raised to these
  Revision revision = {};
  uint64_t clock = 0;   // likewise its clock for feeds, and the part's entries have this one
  int64_t told_us = 0;  // likewise what TIME has told

  static constexpr size_t wire_fields_min = 5;
};

// For the home: the commit point. It applies its own part, and keeps the others until it is told to forget
// them. The answer is Decision.
struct Commit {
  TransactionId id;
  Part own = {};
  std::vector<Part> others = {};
};

// For the home, about a transaction whose coordinator seems to be gone: aborts it unless it is committed.
// If the home has not heard of it, the home's epoch rises above `home_epoch`, so that a Lock that is still
// on its way cannot begin it. The answer is Decision.
struct Abort {
  TransactionId id;
  uint64_t home_epoch = 0;
};

struct Decision {
  bool committed = false;
  std::vector<Part> parts = {};  // for Abort: those of the other groups
};

// Applies the part, and releases the locks. Without steps it ends a transaction that is aborted, or has
// only read. It does nothing the second time.
struct Finish {
  TransactionId id;
  Part part = {};
};

// For the home: all groups have applied their parts of these transactions.
struct Forget {
  std::vector<TransactionId> ids = {};
};

// Makes a CommandStep of a speculative run a crossing (crossing.h), which changes nothing. Its reply is Crossed.
struct Crossing {
  uint32_t position = 0;  // among the steps
  Payload lent = {};      // the records of its keys in other groups
  // Not empty: the command runs elsewhere, and the reply is the records that these keys have by now.
  std::vector<std::string> borrowed = {};
  uint64_t bytes_max = 0;  // of the results, or of those records
};
struct Crossed {
  Payload reply = {};
  std::vector<ResultStep> results = {};
  bool too_large = false;
};

// What a tried step does to memory. Whether the limits allow that is up to the coordinator.
struct SpeculativeGrowth {
  BudgetUse growth = {};
  uint64_t asked_bytes = 0;  // of Execution::may_grow()
  bool over_budget = false;  // it has failed for that
};

// A read for a transaction that holds its locks. The answer is Speculated.
struct Speculate {
  TransactionId id;
  uint32_t locks = 0;                  // how many of its Lock operations the group has granted
  std::vector<std::string> keys = {};  // to be fetched
  uint64_t fetch_bytes = 0;
  std::vector<Step> steps = {};  // to be tried on a copy of the state
  bool lists_outboxes = false;   // it asks only for these, and needs no transaction
  bool divisible = false;  // the steps are of separate commands, so large replies may be refused
  // From level 13 on (speculation_copies.h). The steps are tried on the copy of this name; 0: on a new one. If
  // that copy is not there, no step is answered.
  uint64_t continues = 0;
  uint64_t keep_as = 0;  // not 0: the name under which it is kept after the certain steps
  uint32_t certain = 0;  // the later steps rest on guesses
  uint32_t needed = 0;   // not 0: later steps are left out once the replies are large
  std::vector<Crossing> crossings = {};  // by their positions
  // For the growth by these steps. Without it, a step that finds no room fails the whole read.
  std::optional<uint64_t> budget = {};
  uint64_t reply_bytes_max = 0;  // not 0: the replies end before the one that would exceed it

  static constexpr size_t wire_fields_min = 13;
};
struct Speculated {
  bool holds_locks = false;  // false: not on this replica, or not any more
  Fetched fetched = {};
  std::vector<Payload> replies = {};  // one for each step
  std::vector<WaitingEntries> outboxes = {};
  std::vector<SpeculativeGrowth> growth = {};  // one for each reply, if there is a budget
  // With the outboxes: the group's clock for feeds, and LockTable::oldest_acknowledged().
  uint64_t clock = 0;
  uint64_t oldest_lock = 0;
};

// Waits until one of the guarded keys has changed by a push, or has moved: for a blocking command whose
// keys are in several groups. Any answer means that the command should be tried again.
struct Await {
  Payload guards = {};  // all in one database
  int64_t timeout_ms = 0;
};

// --- What belongs to the whole cluster.

// The control group's users, functions, settings and quotas (catalog.h), for another group.
struct SetCatalog {
  GroupId group;
  uint64_t version = 0;
  Payload contents = {};
};

// For the control group. The answer is 1, or 0 unless may_follow(), or why it cannot be sharded now.
struct SetMap {
  ShardMap map;
};

// --- Moving slots (slot_import.h). An import that a transaction has locked is neither replaced nor
// cancelled, because that transaction may be committed already.

struct BeginImport {
  uint64_t import = 0;  // rises with each attempt of one source
  GroupId from = {};
  SlotRanges slots = {};
  uint64_t bytes = 0;         // that their keys take at least
  Payload prefix_rules = {};  // by which the keys are in those slots
  bool joins = false;         // the group owns the slots, and the keys join them by a RehashStep

  static constexpr size_t wire_fields_min = 4;
};
struct ImportRecords {
  uint64_t import = 0;
  uint64_t sequence = 0;
  Payload changes = {};
};
struct CancelImport {
  uint64_t import = 0;
};

// For a group that is to be dropped. The answer is 0 while it has slots, transactions or entries for
// feeds. Otherwise it is 1, and from then on the group refuses every Lock as `moved`, so it can never get either again.
struct Retire {
  GroupId group;
};

// From level 13 on. The answer is 1, or 0 if the group has shares from a later usage poll.
struct SetShares {
  BudgetShares shares;
};

// --- ONCE, FENCE and messages, from level 13 on (name_operations.h).

// The answer is ShardState::keeps_names, as 1 or 0.
struct MergeNames {
  Payload records = {};  // a piece of a NameSender, or nothing
  // The group has all earlier records now. It begins to keep names if it counts the subscribers of these.
  bool completes = false;
  std::vector<NodeId> listeners = {};
};

// For the control group, when all groups have its tables. The answer is 0 while it has slots or locks.
struct DropNames {};

// Stores these replies under the numbers that are still fresh. The answer is Sealed.
struct Seal {
  std::vector<OnceStep> numbers = {};
};
struct Sealed {
  SlotRanges slots = {};              // that the group owns
  std::vector<Payload> replies = {};  // of each number. Empty: it has to be asked again
};

// For the control group: through the catalog, these numbers and the lower ones of their clients expire
// in all groups. The answer is 1, or 0 if there is no room.
struct VoidNumbers {
  std::vector<OnceStep> numbers = {};
};

// The messages of a group up to an entry.
struct MessageMark {
  GroupId group;
  Index index = {};

  bool operator==(const MessageMark&) const = default;
};
// What a node has heard of other groups. The group's next messages come after these, and its next tokens
// are above this revision.
struct Heard {
  std::vector<MessageMark> messages = {};
  Revision revision = {};
};

using Operation = std::variant<Lock, Commit, Abort, Finish, Forget, Await, SetCatalog, SetMap,
                               BeginImport, ImportRecords, CancelImport, Retire, SetShares,
                               MergeNames, DropNames, Seal, VoidNumbers, Heard>;

// --- Encodings. Those of answers begin with a byte that begins no other reply.

Payload encode(const RoutedHeader& header);
Payload encode(const Operation& operation);
Payload encode(const Speculate& speculate);
Payload encode(const ShardMap& map);
template <class Request>  // one of these four
std::optional<Request> decode_request(const Payload& bytes);
// None: it is another command, or malformed.
std::optional<Operation> operation_of(const CommandView& request);

inline bool is_shard_answer(const Reply& reply) { return !reply.empty() && reply.data()[0] == '@'; }
template <class Answer>  // RoutedOutcome, Locked, Decision or Speculated
Reply encode_answer(const Answer& answer);
// None: it is another reply, such as an error.
template <class Answer>
std::optional<Answer> decode_answer(const Reply& reply);

Payload encode_parts(const std::vector<Part>& parts);
std::optional<std::vector<Part>> decode_parts(const Payload& bytes);

}  // namespace coterie::state
