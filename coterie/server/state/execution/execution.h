// An Execution is what the handler of a command gets: its arguments, the database, log time, and
// the keyspace to read and, for a command of class write or blocking, to change. The handler writes
// exactly one reply. It runs the same on every replica: it may look at nothing else.
//
// The core has checked the arity (command.h: arity_fits), so arg(i) for required arguments is
// there. A handler checks everything before its first change: nothing is rolled back.
//
// Revisions: the first change takes the next revision; every key this command changes gets it. A
// command that changes nothing takes none.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/entry.h"
#include "coterie/base/features.h"
#include "coterie/base/reply.h"
#include "coterie/server/state/data/key_events.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/execution/large_reply.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/keyspace/creations.h"
#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/requests/effects.h"

namespace coterie::state {

class Activity;
class ChangeJournal;
class Executor;
class Speculation;
class RequestClock;
class Undo;
struct ClusterSettings;
struct StateData;

// A live key under change. No other change may be made while an Edit exists. When it ends and the
// value is a list, hash or set without elements, the key is removed.
class Edit {
 public:
  Edit(Edit&& other) noexcept;
  Edit& operator=(Edit&&) = delete;
  ~Edit() noexcept(false);  // an index may read the value (base/loss_trap.h)

  explicit operator bool() const { return record_ != nullptr; }  // false: the key is absent
  // REQUIRES of the following: the key is there.
  const Record& record() const { return *record_; }
  ValueType type() const { return record_->value.type(); }
  bool is(ValueType type) const { return record_ != nullptr && record_->value.is(type); }
  Value& change();  // the value, to be changed: the key takes this command's revision
  // The same for what WATCH does not notice: a key that was there before keeps its revision.
  // Feeds record it, unless the command may well change nothing. Then it calls record_in_feeds() if it has.
  Value& change_unwatched(bool is_recorded = true);
  void record_in_feeds() const;
  // Execution::notify in the class of its type, if the key is there and was changed.
  void notify(std::string_view event) const;

 private:
  friend class Execution;
  Edit(Execution* execution, const KeyPlace& place, Record* record, bool created);
  Execution* execution_;
  KeyPlace place_;
  Record* record_;
  Footprint bytes_before_;
  bool created_ = false;
  bool changed_ = false;
};

class Execution {
 public:
  // What surrounds the command; the core fills it in.
  struct Context {
    const Keyspace* keyspace = nullptr;
    Keyspace* writable = nullptr;  // nullptr: read only
    Revision* revision = nullptr;  // the state's counter; nullptr: read only
    std::vector<Published>* published = nullptr;
    // (db, key) in order of their first push
    std::vector<std::pair<uint8_t, Bytes>>* pushed = nullptr;
    const ClusterSettings* settings = nullptr;  // nullptr: the defaults
    int64_t event_classes = 0;                  // those that are published
    Activity* activity = nullptr;               // REQUIRES: settings
    int64_t now_ms = 0;
    bool may_block = false;     // false inside EXEC, for a waiter being served, and for reads
    bool holds_expiry = false;  // see expiry_ms()
    std::optional<std::string_view> serving_key;
    Creations* creations = nullptr;  // nullptr: the entry's feature level knows none
    uint16_t feature_level = feature_level_known;
    uint32_t user = 0;               // Caller::user, for the commands that a script calls
    std::optional<uint64_t> chance;  // see chance()
    LargeReplyUse* large = nullptr;  // nullptr: large replies too are written at once
    const StateData* state = nullptr;
    Executor* executor = nullptr;        // nullptr: it is not in an entry
    Undo* undo = nullptr;                // nullptr: changes are final
    ChangeJournal* journal = nullptr;    // nullptr: there are no feeds
    Speculation* speculation = nullptr;  // that of the executor, if it has one
    RequestClock* clock = nullptr;       // likewise
  };

  Execution(const Context& context, const CommandDefinition& command, uint8_t db,
            std::span<const std::string_view> args, ReplyBuilder& reply)
      : context_(context), command_(command), db_(db), args_(args), reply_(reply) {}
  Execution(const Execution&) = delete;
  Execution& operator=(const Execution&) = delete;

  const CommandDefinition& command() const { return command_; }
  uint8_t db() const { return db_; }
  size_t argc() const { return args_.size(); }
  std::string_view arg(size_t i) const {
    return args_[i];
  }  // the name is not among them. REQUIRES: i < argc()
  std::span<const std::string_view> args() const { return args_; }
  int64_t now_ms() const {
    return context_.now_ms;
  }  // log time, milliseconds since 1970 by the cluster's clock
  // Keys and fields with a deadline up to this time are expired. It is now_ms(), except for the
  // commands of an import, whose source decides when they expire (data/import_record.h).
  int64_t expiry_ms() const { return context_.holds_expiry ? 0 : context_.now_ms; }
  ReplyBuilder& reply() { return reply_; }
  // Instead of reply(), for one that can be large: a Large (a LargeReply) made of the arguments
  // writes it, at once or in slices. REQUIRES: the command has flag_large_reply (asserted).
  template <class Large, class... Arguments>
  void reply_large(Arguments&&... arguments) {
    COTERIE_ASSERT((command_.flags & flag_large_reply) != 0);
    if (context_.large != nullptr && !context_.large->only_cost) {
      context_.large->reply = std::make_unique<Large>(std::forward<Arguments>(arguments)...);
      return;
    }
    Large large(std::forward<Arguments>(arguments)...);
    if (context_.large != nullptr) {
      context_.large->cost = large.cost();
      return;
    }
    if constexpr (std::is_copy_constructible_v<Large>) {
      if (may_overflow_reply(large) && !fits_reply(Large(large))) return;
    }
    while (!large.write(UINT64_MAX, reply_)) continue;
  }
  // False: a reply of so many bytes is too large, and that has been answered.
  bool may_reply(uint64_t bytes);
  // What a command does and answers is that of this level (base/entry.h): a change belongs to a new
  // one.
  uint16_t feature_level() const { return context_.feature_level; }
  bool has(Feature feature) const { return level_has(context_.feature_level, feature); }
  bool predates(Old feature) const { return coterie::predates(context_.feature_level, feature); }
  // A number that came by chance, another one for each command: with the request of a read, from
  // the entry for what stands in the log. None: the entry's feature level knows none.
  std::optional<uint64_t> chance() const { return context_.chance; }

  // Reading. Pointers are valid until the next change.
  const Keyspace& keyspace() const {
    return *context_.keyspace;
  }                                                // for SCAN, KEYS, DBSIZE, random picks
  const Record* find(std::string_view key) const;  // nullptr: absent or expired
  const Record* peek(
      std::string_view key) const;          // the same, but no use that puts off its eviction
  const ClusterSettings& settings() const;  // cluster_settings.h

  // For a command that can take much more memory than its arguments do, before it allocates. False:
  // the data may not grow by so many bytes, and OOM has been answered (memory_limits.h).
  bool may_grow(uint64_t bytes);
  bool may_grow(Footprint added, Footprint freed = {});
  bool may_grow(uint64_t bytes, uint64_t tiered);  // as in has_room_for()
  // The same for a temporary result that is not part of the data.
  bool may_use(uint64_t bytes);
  // The same for a result of `bytes` that is drawn from values which, with tiering, may exceed memory. It is
  // due again as the result grows.
  bool may_gather(uint64_t bytes, Footprint sources);

  // Changing. REQUIRES: the command's class is write or blocking (asserted).
  Edit edit(std::string_view key);  // an existing key; false when there is none
  // The same for a string that may grow, and of whose bytes only these change. It is not copied
  // for an Undo.
  Edit edit_bytes(std::string_view key, uint64_t first, uint64_t count);
  // After an edit of a string: it has changed only these bytes, so a feed need not record the others.
  void note_bytes_written(std::string_view key, uint64_t first, uint64_t count);
  // A missing one is made, empty; check type() of an old one
  Edit edit_or_create(std::string_view key, ValueType type);
  // Inserts or overwrites all of it
  void put(std::string_view key, Value value, int64_t deadline_ms = no_deadline);
  void put(std::string_view key, std::string_view string, int64_t deadline_ms = no_deadline);
  bool erase(std::string_view key);       // false: there was none
  bool delete_key(std::string_view key);  // the same, and notifies "del"
  // A deadline that is not after now makes the key absent at once. no_deadline takes it away.
  // False: no such key. Notifies "expire", "persist" or "del".
  bool set_deadline(std::string_view key, int64_t deadline_ms);
  void flush(uint8_t db);                          // removes all keys of a database
  void swap_databases(uint8_t db, uint8_t other);  // REQUIRES: they differ
  // For changing the definitions of indexes.
  Keyspace& keyspace_for_indexes() { return prepare_to_change_all(), writable(); }
  Revision take_revision();  // this command's revision; SET ... TOKEN answers it

  // A keyspace notification. "new", "expired" and "keymiss" need no call, nor does the "del" of a
  // key that an Edit leaves empty: it follows what was notified while the Edit existed.
  void notify(EventClass event_class, std::string_view event, std::string_view key) const {
    if (includes(context_.event_classes, event_class)) publish_event(event, key);
    if (context_.journal != nullptr) note_event(event, key);
  }
  void changed_all_keys();  // by other means than those above: clients drop what they have cached

  // LPUSH and its kin call it for each key they pushed to. Waiters are served after the command, or
  // after the whole EXEC it stands in.
  void pushed(std::string_view key);
  void publish(std::string_view channel, std::string_view message, bool sharded = false);

  // Blocking. A blocking handler first tries to be served, by serving_key() alone if there is one,
  // else by its keys in order; when there is nothing to have it calls block(). True: it waits, and
  // writes no reply. False: it may not wait (inside EXEC, or it waits already): it writes its reply
  // for "nothing" (a null array for BLPOP). When one of the keys is pushed to, the same handler is
  // called again with the same arguments, serving_key() and no leave to wait; if it calls block()
  // then, its reply is dropped and it goes on waiting. At `deadline_ms` (log
  // time; no_deadline: never) the core answers a null array.
  std::optional<std::string_view> serving_key() const { return context_.serving_key; }
  bool block(std::span<const std::string_view> keys, int64_t deadline_ms);
  // The handler is called again with these arguments instead. REQUIRES: block() has returned true
  void wait_with(std::vector<std::string> args) { blocking_request_->args = std::move(args); }

  // From here on keys are those of another database. REQUIRES: it exists
  void use_database(uint8_t db) { db_ = db; }

  // Work that neither the arguments nor the sizes of its keys tell (script_costs.cc), in the steps
  // that it costs a script.
  void note_work(uint64_t steps) const { work_ += steps; }
  // The same for work that old entries paid for by an estimate (ScriptCost::notes_work).
  void note_exact_work(uint64_t steps) const { work_ += predates(Old::noted_work) ? 0 : steps; }
  uint64_t work() const { return work_; }
  // For the commands about scripts, which reach more than keys.
  const StateData& state() const { return *context_.state; }
  StateData& state_for_write();  // for the rules of feeds. REQUIRES: as for changing keys
  Executor* executor() const { return context_.executor; }

  // For the core, before the handler runs.
  Context& context() { return context_; }
  void use_args(std::span<const std::string_view> args) { args_ = args; }
  // For the core: what block() asked for.
  struct BlockingRequest {
    std::vector<std::string_view> keys;
    int64_t deadline_ms = no_deadline;
    std::vector<std::string> args = {};  // empty: those of the request
  };
  const std::optional<BlockingRequest>& blocking_request() const { return blocking_request_; }
  bool would_block() const { return would_block_; }
  // No reply has to be there yet.
  bool replies_later() const {
    return blocking_request_ || would_block_ || context_.large != nullptr;
  }

 private:
  friend class Edit;
  Keyspace& writable() {
    COTERIE_ASSERT(context_.writable != nullptr);
    return *context_.writable;
  }
  bool may_overflow_reply(const LargeReply& large) const;
  // Measures a reply in slices that it does not keep. False: as may_reply().
  bool fits_reply(LargeReply&& large);
  KeyPlace place(std::string_view key) const;
  const Record* peek(const KeyPlace& place) const;
  // One of these comes before every change, so that it can be undone.
  KeyPlace place_to_change(std::string_view key);
  void prepare_to_change_all();
  void note_creation(const KeyPlace& place);
  void note_put(const KeyPlace& place, const Record& record, int64_t end_before_ms);
  void note_use(const KeyPlace& place, const Record& record) const;
  void note_change(std::string_view key);
  void note_expiry(std::string_view key);
  void note_event(std::string_view event, std::string_view key) const;
  void publish_event(std::string_view event, std::string_view key) const;

  Context context_;
  const CommandDefinition& command_;
  uint8_t db_;
  std::span<const std::string_view> args_;
  ReplyBuilder& reply_;
  Revision taken_;               // 0: none yet
  mutable KeyPlace last_place_;  // most commands ask for one key several times
  std::optional<BlockingRequest> blocking_request_;
  mutable uint64_t last_used_ = 0;  // a hash of database and key: a command uses a key once
  mutable uint64_t work_ = 0;
  bool would_block_ = false;
  bool editing_ = false;
};

}  // namespace coterie::state
