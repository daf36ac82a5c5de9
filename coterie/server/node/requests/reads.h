// Linearizable reads by ReadIndex (Ongaro's dissertation 2014, section 6.4): all that were asked in
// one turn share one read index, which is confirmed by one round of the leader; then they are
// served from this node's own state as soon as it has applied that far. Reads carry no number: when
// a round fails they are asked again, until their time is over. They are served in the order of
// their tickets, so that a pipeline never sees the data go back in time. Only so many bytes of
// replies are made in a turn, so that those of a long pipeline leave while the next ones are made,
// and the rest can be recalled if their client falls behind.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/random.h"
#include "coterie/base/reply.h"
#include "coterie/base/time.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/requests/reply_pace.h"
#include "coterie/server/state/long_read.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::node {

class Session;
enum class OverdueUse : uint8_t;

class Reads {
 public:
  static constexpr Duration usual_round_patience = milliseconds(500);

  // `seed`: for commands that pick at random. A round that is not answered within `round_patience`
  // is asked again.
  explicit Reads(Duration request_timeout, uint64_t seed = 0,
                 Duration round_patience = usual_round_patience)
      : request_timeout_(request_timeout), round_patience_(round_patience), random_(seed) {}
  // Long scripts then run in slices. `scripts` outlives this object.
  void note_scripts_in(state::LongScripts* scripts) { long_scripts_ = scripts; }

  // Reads of different connections need not wait for each other's values (reads_cold.cc).
  void submit(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
              std::span<const std::string_view> args, bool stale, Now now,
              state::Caller caller = {}, uint64_t connection = 0);
  // False: it is not a read that waits.
  bool cancel(Ticket ticket);
  // See Gateway::recall. Not for the reads between writes.
  std::optional<Recalled> recall(Ticket ticket);
  // Those for which no round has begun get this error.
  void refuse_waiting(std::string_view error);
  void refuse_long_scripts(std::string_view error);  // which frees their frozen copies
  // In place of serve(): those that need no later state than that at `applied` get this error.
  void refuse_servable(Index applied, std::string_view error);

  // --- Reads between the writes of a pipeline (pipelined_reads.h). They need no round: each is served
  // just before the first request of this node's session that has a higher ticket.
  // False: there is no room for a reply of `reply_bytes`.
  bool submit_pipelined(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
                        std::span<const std::string_view> args, Now now, state::Caller caller,
                        uint64_t reply_bytes, const state::State& state);
  bool has_pipelined() const { return !pipelined_.empty(); }
  // If no request of `session` follows the last of them, that read becomes one.
  void end_pipelined_with_request(Session& session, Now now);
  void serve_pipelined_before(Ticket ticket, const state::State& state);
  void refuse_pipelined_before(Ticket ticket, std::string_view error);

  // Ends a turn's collecting: the number of the round to ask for, when there is something to ask.
  // Also asks again for what was refused, once `retry_interval` has passed.
  std::optional<uint64_t> begin_round(Now now);
  // An empty round, to learn whether reads can be served at all; at most one at a time.
  std::optional<uint64_t> begin_probe(Now now);
  void granted(uint64_t number, Index index, Now now);
  void refused(uint64_t number, Now now);
  // The state is known by other means to have all that was committed before that time.
  void confirm_complete(Now at);
  bool idle() const { return pending_bytes_ == 0 && long_reads_.empty(); }
  // The leader changed or its link broke: rounds that are under way are asked again at once.
  void ask_again();
  // The answers to those rounds may be on their way, and a round that is asked again would lose its own.
  void link_is_slow(Now now);

  // See overdue_keys.h. A linearizable read of such a key waits for the entry that makes it expire.
  struct Overdue {
    int64_t time_ms = 0;       // keys with a deadline up to this; 0: none
    std::string refusal = {};  // not empty: no entry will come, and any such read gets this error
  };
  void set_overdue(Overdue overdue) { overdue_ = std::move(overdue); }

  // Serves what may be served from `state`; long ones continue in later calls: then wants_turn().
  // Commands that `state` does not know yet, and will at `level_to_come`, are asked again soon: so
  // a new cluster has all commands from its first moment on.
  void serve(const state::State& state, uint16_t level_to_come = 0, Now now = {});
  // `pace` outlives this.
  void share_pace(ReplyPace& pace, GroupId group) { pace_ = &pace, group_ = group; }
  bool wants_turn() const { return more_to_serve_ || (!long_reads_.empty() && !long_reads_wait()); }

  void tick(Now now);
  // So much of the time up to now does not count against any read (long_work.h).
  void extend_deadlines(Duration time, Now now);
  // The same, except that a round without an answer is repeated as soon as without it.
  void extend_limits(Duration time, Now now);
  Instant next_deadline() const;
  Instant last_granted() const { return last_granted_; }
  // See Freshness. Rounds are numbered from 1.
  uint64_t next_round() const { return next_round_; }
  uint64_t applied_round() const { return applied_round_; }
  std::optional<Now> complete_at() const { return complete_at_; }
  Instant caught_up_at() const {
    return caught_up_at_;
  }  // the same, but moved by extend_deadlines()
  std::vector<std::pair<Ticket, Response>> take_answers() { return std::exchange(answers_, {}); }
  uint64_t pending_bytes() const { return pending_bytes_; }

 private:
  struct Read {
    Ticket ticket = 0;
    const state::CommandDefinition* definition = nullptr;
    Payload command;  // as server/state/format/batch.h encodes it
    Instant deadline;
    bool wanted = true;
    bool stale = false;
    uint32_t reply_bytes = 0;  // of a pipelined one, as estimated
    uint64_t connection = 0;
  };
  struct ColdRead {
    Read read;
    state::WantedValues values = {};
    bool is_fetching = false;
    int64_t overdue_ms = 0;  // Overdue::time_ms when it stepped aside
  };
  using ColdReads = std::map<Ticket, ColdRead>;
  // In order of their tickets.
  using List = std::vector<Read>;
  struct Round {
    List reads;
    size_t served = 0;
    std::optional<Index> index;  // granted at
    Instant asked;
    bool probe = false;
    Now began = {};  // unlike `asked`, it is never moved
    bool stale = false;
  };
  struct SlicedRead {
    Ticket ticket = 0;
    Recalled request;
    state::LongRead work;
    bool is_script = false;
    std::optional<Instant> first_turn = {};
    ReadSeats::Seat seat = {};
  };
  struct GrantedProbe {
    uint64_t number = 0;
    Index index;
    Now began;
  };

  void note_applied(uint64_t number, Now began);
  static void merge(List&& earlier, List& reads);
  void take_back(Round&& round) { merge(std::move(round.reads), waiting_); }
  void adopt_earlier_reads(Round& round);
  template <class Container>
  static void prefetch(const Container& reads, const state::State& state);
  size_t serve_one(Read& read, const state::State& state);
  template <class Container>
  std::optional<Payload> cancel_in(Container& reads, Ticket ticket);
  Read make_read(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
                 std::span<const std::string_view> args, Now now, state::Caller caller);
  void refuse(Read& read, std::string_view error);
  void advance_long_reads(Now now);
  bool long_reads_wait() const;
  const ReadSeats& seats() const { return pace_ != nullptr ? pace_->read_seats : own_seats_; }
  void pop_pipelined();
  OverdueUse overdue_use(const Read& read, const state::State& state, int64_t time_ms);
  bool steps_aside(Read& read, const state::State& state);
  void serve_cold(const state::State& state, size_t reply_bytes_max);
  void refuse_cold(Instant due_by, std::string_view error);
  ColdReads::iterator remove_cold(ColdReads::iterator cold);
  static uint64_t bytes_of(const Read& read) { return sizeof(Read) + read.command.size(); }

  Duration request_timeout_;
  Duration round_patience_;
  Random random_;
  List waiting_;  // for the next round
  List stale_;
  std::deque<Read> pipelined_;
  uint64_t pipelined_reply_bytes_ = 0;  // the sum of their estimates
  uint64_t pipelined_served_ = 0;
  uint64_t pipelined_bytes_of_turn_ = 0;  // of the replies that were made
  std::map<uint64_t, Round> rounds_;
  std::vector<SlicedRead> long_reads_;
  ReadSeats own_seats_;
  ReplyPace* pace_ = nullptr;
  GroupId group_;
  state::LongScripts* long_scripts_ = nullptr;
  ColdReads cold_;
  std::map<uint64_t, size_t> cold_connections_;  // how many of those each connection has
  state::WantedValues wanted_;                   // of the read that is being served
  std::vector<std::string_view> args_;           // of the read that is being served
  size_t last_round_size_ = 0;
  uint64_t next_round_ = 1;
  uint64_t applied_round_ = 0;
  std::optional<Now> complete_at_;             // when that round began
  std::optional<GrantedProbe> granted_probe_;  // the oldest that is not applied yet
  bool more_to_serve_ = false;
  Instant retry_at_{0};
  Instant last_granted_{INT64_MIN / 2};
  Instant caught_up_at_{INT64_MIN / 2};
  Overdue overdue_;
  uint64_t pending_bytes_ = 0;
  std::vector<std::pair<Ticket, Response>> answers_;
};

}  // namespace coterie::node
