// The two-phase commit of one attempt of a transaction, as its coordinator drives it: it takes locks in
// several groups, has the home decide, and has the other groups apply their parts. It knows nothing about
// commands. If its node dies at any step, the resolvers finish the job (resolver.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/shard/router/earlier_writes.h"
#include "coterie/server/shard/router/group_reply.h"
#include "coterie/server/shard/router/pending_commits.h"
#include "coterie/server/state/sharding/lock_table.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

// `ticket`: as in GroupRead.
CallId send_operation(Groups& groups, GroupId group, const state::Operation& operation, Done done,
                      uint64_t ticket = 0);

// A read that tells nothing, except that the group has a majority. If it is the control group, this node's
// replica has then applied all that was committed before the call.
CallId catch_up_with(Groups& groups, GroupId group, Done done);

// What the attempts of one node share.
class Coordinator {
 public:
  // `run` and `linger`: as in RouterOptions. `groups` outlives it.
  Coordinator(Groups& groups, uint64_t run, Duration linger = {})
      : groups_(groups), run_(run), pending_commits_(groups, linger), earlier_writes_(groups) {}
  void set_run(uint64_t run) { run_ = run; }  // before the first transaction

  // An attempt is running between these two, and while its commit phase is open.
  state::TransactionId begin();
  void end(const state::TransactionId& id) { running_.erase(id.number); }
  bool is_running(const state::TransactionId& id) const;
  // The version of the catalog that this node knows, which requests carry.
  uint64_t catalog() const;
  uint64_t time_resets() const;  // how many that catalog asks for
  // Sends it to a group that has refused a request as `behind`. `done` gets the group's reply.
  void send_catalog(GroupId group, Done done);
  uint64_t epoch_of(GroupId group) { return epochs_[group]; }
  void learn_epoch(GroupId group, uint64_t epoch) { epochs_[group] = epoch; }
  // For state::Prepare and Lock. Timestamps follow the time at which the request should reach `group`, so a
  // transaction usually may wait for those that have come there before it.
  uint64_t next_timestamp(GroupId group);
  void learn_timestamp(uint64_t timestamp) { timestamp_ = std::max(timestamp_, timestamp); }
  // The latest time that a client of this node was told. Requests carry it to the other groups.
  const state::ToldTime& told_time() const { return told_; }
  void learn_told_time(const state::ToldTime& told);
  // One of these groups. REQUIRES: there is one
  GroupId choose_home(const std::map<GroupId, state::Lock>& locks) const;

  PendingCommits& pending_commits() { return pending_commits_; }
  // Due before a request goes to the group, which could otherwise meet a lock that lingers.
  void flush(GroupId group) { pending_commits_.flush(group); }
  // As EarlierWrites::await.
  void await_earlier_writes(std::span<const GroupId> groups, Instant deadline, Done done);
  void turn(Instant now);
  Instant next_deadline() const {
    return std::min(pending_commits_.next_deadline(), earlier_writes_.next_deadline());
  }
  // The node is ending: attempts that are destroyed from now on do not call the groups.
  void close() { closed_ = true; }
  bool is_closed() const { return closed_; }

 private:
  friend class Attempt;

  void send_queued_catalogs();
  void answer_catalog(GroupId group, uint64_t version, const Response& reply);

  Groups& groups_;
  uint64_t run_;
  uint64_t last_number_ = 0;
  bool closed_ = false;
  std::set<uint64_t> running_;
  std::map<GroupId, uint64_t> epochs_;
  uint64_t timestamp_ = 0;
  state::ToldTime told_;
  PendingCommits pending_commits_;
  EarlierWrites earlier_writes_;
  // Those who wait for a catalog on its way, by group and version.
  std::map<std::pair<GroupId, uint64_t>, std::vector<Done>> catalogs_;
  // Each is in memory several times on its way, so large ones go to a few groups at a time.
  std::vector<std::pair<GroupId, uint64_t>> queued_catalogs_;
  uint64_t sent_catalog_bytes_ = 0;
};

// How an attempt waits for locks that others hold. No mix of these ways can deadlock.
enum class Waiting : uint8_t {
  never,         // all groups are asked at once, and may answer `busy`
  by_timestamp,  // likewise, but each waits for earlier attempts (state::LockTable::barrier)
  in_order,      // one group after the other, ascending; each waits for anyone
};

// Destroying it before commit() aborts the transaction. Destroying it later leaves the rest to the
// resolvers. No callback is called afterwards, and a callback may destroy it.
class Attempt {
 public:
  // `patience`: for how long this node may be silent before other nodes abort the attempt.
  Attempt(Coordinator& coordinator, GroupId home, Duration patience);
  ~Attempt();
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;

  struct LockResult {
    // `granted` if all were. Otherwise the attempt is of no further use.
    state::Locked::Outcome outcome = state::Locked::Outcome::granted;
    GroupId refused_by = {};
    Reply error = {};  // not empty: that group could not be reached
    Failure failure = Failure::none;
    std::map<GroupId, state::Locked> granted = {};
    state::LockTable::Barrier barrier =
        {};  // if it has waited by timestamp priority, and a group was busy
  };
  // Of each Lock it fills in the fields up to `catalog`, except `patience_ms`.
  // REQUIRES: the first call includes the home, and only the first call waits
  void lock(std::map<GroupId, state::Lock> locks, Waiting waiting,
            std::function<void(LockResult)> done);
  GroupId waits_for() const;  // a group whose answer is missing; 0: none

  enum class Fate : uint8_t { committed, aborted, unknown };
  // `done` is called when all groups have applied their parts, or cannot be reached. `error` says why the
  // fate is unknown, or why the home was not reached; empty: a resolver has aborted it.
  // What an attempt has read is a snapshot only if it is committed, so one without parts commits too.
  // REQUIRES: the groups of the parts have granted locks
  void commit(std::map<GroupId, std::vector<state::Step>> parts,
              std::function<void(Fate, Reply error)> done);
  // Has commit() call `done` as soon as the home has decided, if locks hide all that the other groups have
  // yet to apply. Readers must then know of earlier_writes.h.
  void answer_early() { answers_early_ = true; }
  // Tracking then knows whose changes these are, as NOLOOP needs it.
  void commit_for(uint64_t ticket) { ticket_ = ticket; }

  const state::TransactionId& id() const { return id_; }
  Failure failure() const { return failure_; }  // of the error that commit() has given
  bool holds_locks_in(GroupId group) const { return locks_in(group) > 0; }
  uint32_t locks_in(GroupId group) const;  // for Speculate::locks
  // The highest that any group has reported.
  int64_t time_ms() const { return time_ms_; }
  int64_t told_us() const { return told_us_; }
  Revision revision() const { return revision_; }
  // The commit raises the log time of all its groups to this, also of those that were only read.
  void raise_time(int64_t to_ms) { time_ms_ = to_ms > time_ms_ ? to_ms : time_ms_; }
  // Likewise for what its requests are told by TIME.
  void tell_time(int64_t us);

 private:
  enum class Phase : uint8_t { fresh, locking, holding, refused, deciding, applying, ended };

  void advance(Phase from, Phase to);
  void ask(GroupId group);
  void on_locked(GroupId group, GroupReply<state::Locked> reply);
  void on_decision(const GroupReply<state::Decision>& reply);
  void end_commit(Fate fate, Reply error);
  void release_all();

  Coordinator& coordinator_;
  Groups& groups_;
  const state::TransactionId id_;
  const GroupId home_;
  const uint64_t home_epoch_;
  const Duration patience_;
  const uint64_t time_resets_ = coordinator_.time_resets();
  const state::ToldTime told_before_ = coordinator_.told_time();
  std::map<GroupId, uint32_t>
      participants_;                      // all that were asked, with the locks that they granted
  std::set<GroupId> asked_;               // whose answers are missing
  std::map<GroupId, state::Lock> locks_;  // that are not answered yet
  Waiting waiting_ = Waiting::never;
  uint64_t timestamp_ = 0;  // while it waits by timestamp priority
  LockResult result_;
  std::function<void(LockResult)> locked_;
  int64_t time_ms_ = 0;
  int64_t told_us_ = 0;
  Revision revision_;
  uint64_t feed_clock_ = 0;
  Payload feed_rules_;  // of the group whose slots are locked, for the one that adopts them
  uint64_t ticket_ = 0;
  Phase phase_ = Phase::fresh;
  Failure failure_ = Failure::none;
  bool answers_early_ = false, locks_slots_ = false, has_waited_ = false;
  std::vector<state::Part> others_;
  std::function<void(Fate, Reply)> committed_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::shard
