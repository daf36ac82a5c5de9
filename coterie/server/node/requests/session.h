// A Session makes the writes of one node exactly-once: each has a number, is applied once and in
// order, and its reply is remembered until the node says that it has it; whoever is unsure sends
// the same number again.
//
// Every write of a node's clients goes through its session. The session is opened by an entry;
// requests are numbered without gaps and applied in order; a known number is not applied again.
// Since every node applies the log, the replies come from this node's own apply, not from the
// leader: a leader's crash costs its clients a pause, not an error. After a snapshot, which skips
// entries, the replies come from those that the state has kept.
//
// Ongaro's dissertation 2014, section 6.3, with numbers as in Lee et al., "Implementing
// Linearizability at Large Scale and Low Latency" (RIFL), 2015.
//
// What is sent is kept until it is answered, and sent again from the first unapplied number on when
// the leader changes, a link breaks, the leader refuses, or nothing moves for `resend_interval`
// (longer each time, so that a slow link is not filled with the same again).
// Requests have a time limit: one that was never sent is answered "not executed", one that was is
// answered "unknown" (and still sent until its outcome is known).
//
// The session also speaks for the clients that wait in the state: it accepts a reservation (state/element_reservations.h)
// only for a client that is still there.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/reply.h"
#include "coterie/base/time.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

struct SessionOptions {
  NodeId node;
  ReplicaId replica;
  uint64_t nonce = 0;  // random, another one in each run of the process
  Duration request_timeout = seconds(10);
  Duration resend_interval = milliseconds(1'000);
  Duration keepalive_interval = seconds(10);
  uint64_t window = state::Limits::session_window;  // numbers sent and not yet answered
  uint64_t window_bytes = state::Limits::session_window_bytes;
};

class Session {
 public:
  explicit Session(const SessionOptions& options);

  // A request for the log. `ticket` rises from call to call.
  void submit(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
              std::span<const std::string_view> args, Now now, state::Caller caller = {});
  // No reply is wanted any more: what was not sent is forgotten, a waiting request is taken out of
  // its queue. The cancellation overtakes all unsent requests, which could serve the waiting one.
  void cancel(Ticket ticket, Now now);
  // See Gateway::unblock.
  bool unblock(Ticket ticket, Now now);

  // The sections to give to the leader now, as one frame; empty: nothing. Called at the end of a turn
  // when a leader is known, until it has nothing more or the link to the leader has enough.
  Payload flush(Now now);
  // What was given still waits for the link to the leader: no reason to send it again.
  void link_is_busy(Now now) { progress_ = now.monotonic; }
  // Likewise if it, or its answer, may be on the way. What apply has passed over is sent again all the same.
  void link_is_slow(Now now) {
    if (!replies_full_) link_is_busy(now);
  }
  // The next flush() gives a section even if there is no request, which leads to an entry.
  void keep_alive(Instant now) { section_sent_ = now - options_.keepalive_interval; }
  // More is to be given in the next turn already.
  bool wants_turn() const { return id_ && (resend_from_ != SIZE_MAX || may_send() > sent_); }
  uint64_t pass() const { return pass_; }

  // Everything that is not known to be applied is to be sent again.
  void send_again();
  void refused(const SessionId& session, uint64_t expected, uint64_t pass);

  uint64_t last_applied() const { return last_applied_; }  // as far as it has been told
  // What this node's apply has brought about, in log order.
  void opened(const state::SessionOpened& opened);
  void closed(SessionId session);
  void replied(const state::SessionReply& reply, Now now);
  // After entries have been applied; `state` is where this node stands.
  void advanced(const state::State& state, Now now);
  // After a snapshot has replaced the state: replies come from what it has kept.
  void reconcile(const state::State& state, Now now);
  // The same two for a node that hears of them from the group's leader. `last_applied` is none if the
  // session is closed. `kept` returns the reply to a number that was applied: an empty one if the
  // request waits, and none if the state knows nothing of it (state::outcome_so_far).
  void advanced(uint64_t last_applied, bool replies_full, Now now);
  void reconcile(std::optional<uint64_t> last_applied,
                 const std::function<std::optional<Reply>(uint64_t)>& kept, Now now);

  // Answers requests whose time is over and decides to send again.
  void tick(Now now);
  // So much of the time up to now does not count against any request (long_work.h).
  void extend_deadlines(Duration time, Now now);
  // The same for their time limits alone. What may be lost is sent again as soon as without it.
  void extend_limits(Duration time, Now now);
  Instant next_deadline(bool leader_known) const;

  // Replies for tickets, gathered since the last call.
  std::vector<std::pair<Ticket, Response>> take_answers() { return std::exchange(answers_, {}); }
  // The unsent requests of clients get this error: the cluster's disks are full, the node stops.
  void answer_unsent(std::string_view error);
  // The same for those that `refuses` picks by their encoding. The session's own requests stay.
  void refuse_unsent(std::string_view error, const std::function<bool(std::string_view)>& refuses);
  // Lowers SessionOptions::window_bytes until the next call. REQUIRES: bytes > 0
  void limit_window(uint64_t bytes) { window_bytes_ = std::min(bytes, options_.window_bytes); }

  SessionId id() const { return id_; }
  // The numbers of requests that were sent and whose replies somebody still waits for.
  std::vector<uint64_t> awaited() const;
  // How many requests wait in the state.
  size_t waiting() const;
  uint64_t last_sent() const { return next_number() - 1; }
  // Of a request that is not answered yet. 0: nobody waits for it.
  Ticket ticket_of(uint64_t number) const;
  // Where a request stands among the tickets, whether or not somebody waits for it: the last one that
  // was sent with at most this number, and the last of all. 0: there is none without an answer.
  Ticket last_ticket_up_to(uint64_t number) const;
  Ticket last_pending_ticket() const { return requests_.empty() ? 0 : requests_.back().ticket; }
  // Of requests that somebody waits for. Those whose outcome was given up are not among them: they
  // may stay for as long as there is no majority, but the window bounds them.
  uint64_t pending_bytes() const { return pending_bytes_; }
  size_t pending() const {
    return requests_.size();
  }  // those that wait in the state (BLPOP) not counted

 private:
  struct Request {
    Ticket ticket = 0;  // in order; of this node's own (a cancellation) that of the one before
    bool own = false;
    Payload bytes;  // the encoded command; filled in by seal_turn()
    uint32_t size_bytes = 0;
    bool blocking = false;
    uint64_t accepts_for =
        0;               // the number of the waiting request, if this one accepts its reservation
    bool wanted = true;  // somebody waits for the reply
    bool answered = false;  // the reply is known, or it waits in the state: see waiting_
    Instant deadline;
  };

  static uint64_t memory_of(const Request& request) { return sizeof(Request) + request.size_bytes; }
  Request* find(uint64_t number);
  bool unapplied() const { return id_ && sent_ > 0 && first_number_ + sent_ - 1 > last_applied_; }
  Duration patience() const;
  // Nobody waits for its reply any more.
  void release(Request& request);
  uint64_t next_number() const { return first_number_ + sent_; }
  void answer(Request& request, Response reply);
  void answer(Request& request, std::string_view error);
  void drop_answered();
  void forget_unsent(size_t position);
  void withdraw(uint64_t number, Now now);
  void accept_reservation(uint64_t number, Now now);
  void set_aside(size_t position);
  void start_session_anew();
  void begin_turn();
  Payload seal_turn();
  Payload open_section(Now now);
  Payload turn_section();
  void encode_section(PayloadBuilder& out, size_t first, size_t end) const;
  Payload section_from(size_t first);
  // Every number up to this one is answered or waits in the state: its kept reply is no longer
  // needed.
  uint64_t acknowledged() const { return first_number_ - 1; }
  size_t may_send() const;

  SessionOptions options_;
  uint64_t window_bytes_ = options_.window_bytes;
  SessionId id_;                  // 0: not open
  Instant open_again_{0};         // when the request to open is repeated
  std::deque<Request> requests_;  // in order of number; the first has first_number_
  std::map<uint64_t, Ticket>
      waiting_;      // applied, and their replies are still to come; 0: nobody wants it any more
  size_t sent_ = 0;  // of requests_, from the front: have been given to a leader in this session
  size_t resend_from_ = SIZE_MAX;  // position from which all is sent again; SIZE_MAX: nothing
  uint64_t first_number_ = 1;
  uint64_t last_applied_ = 0;
  uint64_t pass_ = 0;
  uint64_t pending_bytes_ = 0;
  uint64_t sent_bytes_ = 0;  // of requests sent and not answered
  PayloadBuilder turn_;      // this turn's commands behind room for a section header
  size_t turn_first_ = 0;    // position of the first request that is in turn_
  size_t usual_turn_bytes_ = 0;
  Ticket last_ticket_ = 0;
  Instant progress_{0};        // when something was last sent or applied
  unsigned resends_ = 0;       // in a row, without progress
  bool replies_full_ = false;  // the state keeps no more until some are acknowledged
  Instant section_sent_{0};    // when a section of this session last went out
  std::vector<std::pair<Ticket, Response>> answers_;
};

}  // namespace coterie::node
