// The Executor carries out the commands of one entry, one after the other, on the state: data
// commands by their handlers, and itself those that wrap others (EXEC, ONCE, FENCE) or are about
// requests (cancellations and accepted reservations).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/changes/feed_writer.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/told_time.h"
#include "coterie/server/state/data/undo.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/server/state/rewrite_budget.h"
#include "coterie/server/state/scripting/script_ending.h"
#include "coterie/server/state/scripting/script_host.h"

namespace coterie::state {

struct Supply;

class Executor {
 public:
  // `speculation`: it executes the data commands, and outlives the executor.
  // REQUIRES: `state` has the index and the time of the entry
  Executor(StateData& state, ApplyEffects& effects, Speculation* speculation = nullptr);
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;

  // Executes a request of a session. Empty: it waits, its reply comes later.
  Reply execute(SessionId session, uint64_t number, const CommandView& request);
  // The waiters of this session take data at once, and all others get reservations (element_reservations.h). To be set
  // before each request, and to 0 before changes that no node has sent.
  void set_sender(SessionId session) { sender_ = session; }
  // Serves who waits for keys that have been pushed to, or for streams that were removed, since the
  // last call. To be called after each request, and after whatever else removes keys. For feeds it
  // ends a transaction.
  void serve_waiters() {
    feeds_.end_transaction();
    if (!pushed_.empty() || state_.creations.last_swap() > swap_served_ ||
        state_.keyspace.has_removed_streams() || users_changed_)
      serve_concerned_waiters();
  }
  // nullptr: there are no feeds.
  ChangeJournal* journal() { return state_.feeds == nullptr ? nullptr : &feeds_.journal(); }
  // Answers a waiter and takes it out of its lines.
  void answer(const Waiter& waiter, Reply reply);
  // The same without an answer.
  void remove_waiter(uint64_t waiter_id);
  // For a waiter that is due. It is answered, gets a later deadline (stream_claims.h) or a reservation, or its
  // reservation lapses.
  void time_out(uint64_t waiter_id);

  // For scripts, which execute commands in turn.
  Execution::Context context(const CommandDefinition& command);
  void begin_undo(std::optional<Undo>& undo);
  void roll_back(Undo& undo);  // instead of Undo::roll_back()
  Speculation* speculation() const { return speculation_; }
  RequestClock& clock() { return clock_; }
  ScriptCache& scripts() { return state_.scripts; }
  Libraries& libraries() { return state_.libraries; }
  ScriptBudget& script_budget() { return script_budget_; }
  ScriptTerms& script_terms() { return script_terms_; }
  // Whether the messages and notifications of this entry take more than working_bytes(). They are
  // kept until the entry is applied, and a script can make any number of them.
  bool has_published_too_much();
  void note_script_left_group() { script_left_group_ = true; }

  // For a standby cluster (data/standby.h). It takes only the steps of its import, and those of transactions
  // that were committed before it became one.
  bool refuses_writes() const;
  // For CLIENT PAUSE (data/pauses.h). It lets pass what was acknowledged or committed before, and imports.
  bool pauses(const CommandDefinition& write) const;
  StateData& state() { return state_; }
  void announce_new_users() { users_changed_ = effects_.users_changed = true; }

  // For the groups of a sharded cluster (group_executor.h).
  // nullptr: unknown, or of a higher feature level than the state's.
  const CommandDefinition* known(uint16_t number) const;
  // A script of the last request came upon a key that it cannot have here, and was undone.
  bool script_left_group() const { return script_left_group_; }
  // Executes a command of a committed transaction, which was admitted when it was executed speculatively.
  void execute_step(const CommandDefinition& command, const CommandView& request, uint64_t chance,
                    ReplyBuilder& reply);
  // From now on `speculation` executes the data commands, and each new Undo stands within `undo`. Two null
  // pointers end that.
  void try_with(Speculation* speculation, Undo* undo) {
    speculation_ = speculation, speculation_undo_ = undo;
  }
  // As answer(), for a waiter that has left its lines.
  void deliver(const Waiter& waiter, Reply reply);
  // Hands a blocking command back to its router if a key is locked or has moved. False: none is.
  bool interrupt_if_obstructed(const Waiter& waiter);
  // Both take effect in the next serve_waiters().
  void note_pushed(uint8_t db, std::string_view key) { pushed_.emplace_back(db, Bytes(key)); }
  void note_users_changed() { users_changed_ = true; }
  // Whether the steps that follow are those of an import.
  void set_importing(bool importing) { in_import_ = importing; }
  bool is_importing() const { return in_import_; }
  FeedWriter& feeds() { return feeds_; }
  RewriteBudget& rewrites() { return rewrites_; }
  EntrySteps& entry_steps() { return entry_steps_; }

 private:
  void fill_context(Execution::Context& context, const CommandDefinition& command);
  void run(const CommandDefinition& command, uint8_t db, std::span<const std::string_view> args,
           ReplyBuilder& reply);
  void run_data(const CommandDefinition& command, uint8_t db,
                std::span<const std::string_view> args, ReplyBuilder& reply);
  // As run_function(), for a command that may change the state. One that takes data out of a key is
  // undone if they do not fit into its reply, so that they are not lost.
  void run_write(Execution& execution);
  void run_guarded_write(Execution& execution);
  void run_transaction(const CommandDefinition& transaction, std::span<const std::string_view> args,
                       ReplyBuilder& reply);
  void run_all_or_nothing(const CommandDefinition& transaction, std::string_view commands,
                          size_t count, ReplyBuilder& reply);
  // Of a transaction that began when `counted_before` bytes were counted.
  void run_queued(const CommandDefinition& transaction, const CommandView& queued,
                  std::span<const std::string_view> args, uint64_t counted_before,
                  ReplyBuilder& reply);
  void run_once(const CommandDefinition& once, uint8_t db, std::span<const std::string_view> args,
                ReplyBuilder& reply);
  void run_fence(const CommandDefinition& fence, uint8_t db, std::span<const std::string_view> args,
                 ReplyBuilder& reply);
  // These three are in executor_import.cc.
  void run_import_record(std::span<const std::string_view> args, ReplyBuilder& reply);
  void run_import(std::span<const std::string_view> args, ReplyBuilder& reply);
  void run_import_step(std::span<const std::string_view> args, ReplyBuilder& reply);
  // The command that ONCE or FENCE names; nullptr: it may not hold it, and the error was answered.
  const CommandDefinition* nested_command(const CommandDefinition& outer,
                                          std::span<const std::string_view> words,
                                          ReplyBuilder& reply) const;
  // EXEC, ONCE and FENCE then take back what they have done, and pass the script's refusal on.
  bool is_taken_back() const {
    return (script_left_group_ && state_.shard != nullptr) || script_terms_.is_set_aside();
  }
  bool may_be_taken_back() const {
    return state_.shard != nullptr || script_terms_.may_set_aside();
  }
  bool guards_hold(std::string_view encoded, ReplyBuilder& reply) const;
  void run_eventual(const CommandDefinition& request, std::span<const std::string_view> args,
                    ReplyBuilder& reply);
  std::optional<uint64_t> next_chance();
  // From here on in executor_waiters.cc.
  void accept_reservation(SessionId session, std::span<const std::string_view> args,
                          ReplyBuilder& reply);
  void cancel(SessionId session, uint8_t db, std::span<const std::string_view> args,
              ReplyBuilder& reply);
  void wait(SessionId session, uint64_t number, const CommandView& command,
            const Execution::BlockingRequest& request);
  void serve_concerned_waiters();
  void refuse_revoked_waiters();
  void push_swapped_keys();
  void serve_key(uint8_t db, std::string_view key);
  void serve_removed(const Keyspace::RemovedStream& removed);
  void serve_accepted(uint64_t waiter_id);
  // In a sharded cluster, before a waiter is asked again. True: it has been dealt with.
  bool is_intercepted(const Waiter& waiter, std::string_view key);
  // Serves the waiter if it may be served now, or gives it a reservation.
  void ask_again(Waiter waiter, std::string_view key);
  void run_waiter(const Waiter& waiter, std::string_view key);
  void reserve_element(const Waiter& waiter, const Supply& supply);
  void tell_node(const Waiter& waiter, Reply reply);

  StateData& state_;
  Revision swap_served_ = state_.creations.last_swap();
  ApplyEffects& effects_;
  Speculation* speculation_;
  Undo* speculation_undo_ = nullptr;
  std::vector<std::string_view> args_;
  std::vector<std::pair<uint8_t, Bytes>> pushed_;
  FeedWriter feeds_{state_, effects_, pushed_};
  RewriteBudget rewrites_;
  RequestClock clock_{state_};
  const CommandTable& commands_ = command_table();
  uint64_t entry_seed_;
  uint64_t chances_ = 0;  // given out
  ScriptBudget script_budget_;
  ScriptTerms script_terms_;
  EntrySteps entry_steps_;
  bool in_transaction_ = false;  // a command of EXEC is being executed
  bool in_import_ = false;       // likewise a command of an import
  bool in_eventual_ = false;     // likewise a write of EVENTUAL
  uint32_t user_ = 0;            // of the request that is being executed
  bool users_changed_ = false;   // since the waiters were last checked
  SessionId sender_;
  uint64_t accepted_ = 0;  // the waiter whose reservation this request has accepted
  // In a sharded cluster (group_executor.h).
  std::optional<uint64_t> fixed_chance_;  // of the step that is being executed
  uint64_t awaiters_woken_ = 0;           // for the key that is being served
  bool script_left_group_ = false;
  const size_t published_before_ = effects_.published.size();  // by earlier entries
  std::vector<uint64_t> published_sums_;  // the bytes up to each message of this entry
};

// Whether it is a consumer that also waits for entries to become idle (stream_claims.h).
bool waits_to_claim(const Waiter& waiter);

// What every command gets. One that changes the state gets more, from Executor::context().
Execution::Context reading_context(const StateData& state);

// An Execution begins with a copy of this, which is then filled in where it lies. Clearing a context
// and copying it just after it was written would take as long as the handler of GET.
extern const Execution::Context blank_context;

// Whether the command can bring content into an index of that key.
bool may_feed_indexes(const CommandDefinition& command);

// Calls the handler of a command whose arity fits.
void run_handler(Execution& execution);
// The same, unless the command is part of a speculation, which then executes it.
void run_function(Execution& execution);

// Serves a read, a script that cannot write, and number::revisions. `large`: for a reply that is not to be
// written at once (large_reply.h); `args` live as long as what it holds then. `executor`: that of
// the entry, if the read stands in one. `user`: as for State::read().
void run_read(const StateData& state, std::optional<uint64_t> chance,
              const CommandDefinition& command, uint8_t db, std::span<const std::string_view> args,
              ReplyBuilder& reply, LargeReplyUse* large = nullptr, Executor* executor = nullptr,
              uint32_t user = 0);
// Serves the queued commands of a transaction that only reads (execution/read_only_requests.h).
void read_transaction(const StateData& state, uint64_t chance, std::string_view commands,
                      ReplyBuilder& reply, uint32_t user);

}  // namespace coterie::state
