// Viewstamped Replication: a primary orders requests, and commits each when a majority has it in
// memory. Nobody is elected: the replicas take turns, the primary of view v being v mod n. It
// collects the logs of a majority and goes on with the newest. The log is on no disk: a replica that
// has crashed takes part in nothing until the others have given it back.
//
// Liskov and Cowling, "Viewstamped Replication Revisited", 2012: normal operation (4.1), view change
// (4.2), recovery (4.3), state transfer (5.2). Two rules differ, since the paper's can lose a
// committed request:
//   - A replica that hears of a later view keeps its log until it has that view's. The paper cuts it
//     at once (Vanlightly, "VR Revisited: An analysis with TLA+", 2022).
//   - It stores the number of a view before it sends its log for it, and never recovers into an
//     earlier one. The paper stores nothing (Michael, Ports, Sharma and Szekeres, "Recovering Shared
//     Objects Without Stable Storage", 2017).
//
//   Assumes     Messages may be late, lost or repeated; no replica lies. Less than half are down or
//               recovering at any moment: otherwise the group stops for good.
//   Guarantees  All replicas commit the same requests in the same order, each at most once.
//   Does not    Change its members (section 7) or shorten its log (5.1). A backup that was cut off
//               forces a view change when it is back.
//   Costs       For a request 2 message delays, 2(n-1) messages and no write. A view change takes 2
//               delays and about n^2 messages, and one more timeout for each dead primary in line.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/course/algorithms/viewstamped/message.h"

namespace coterie::viewstamped {

struct Options {
  NodeId self = {};
  size_t replicas = 3;                             // they are 1 to `replicas`; 1 leads view 0
  Duration heartbeat_interval = milliseconds(40);  // what has no answer is repeated as often
  Duration timeout = milliseconds(300);            // for a silent primary, and for a view change
  size_t log_max = 1'000'000;
};

// For every start but the first.
struct Restart {
  uint64_t nonce = 0;  // this replica has never used it before
  uint64_t view = 0;   // the last Effects::store_view
};

struct Committed {
  Index index;
  Request request;
};

class Replica {
 public:
  enum class Status : uint8_t { normal, view_change, recovering };
  using Message = viewstamped::Message;
  using Input = std::variant<Tick, Received<Message>, Request>;
  struct Effects {
    std::optional<uint64_t> store_view;  // must be durable before the messages leave
    std::vector<Outgoing<Message>> messages;
    // To be executed, and answered if this is the primary. In order, from 1 in each incarnation.
    std::vector<Committed> committed;
    std::vector<Committed> repeated;  // was executed before: its client gets the same answer again
    std::vector<Request> refused;     // given back: this is not the primary, or the log is full
    void clear() {
      store_view.reset(), messages.clear(), committed.clear(), repeated.clear(), refused.clear();
    }
  };

  // REQUIRES: self is one of at least 3 replicas; 0 < heartbeat_interval < timeout
  Replica(const Options& options, std::optional<Restart> restart, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  Status status() const { return status_; }
  uint64_t view() const { return view_; }
  NodeId primary() const { return NodeId(1 + view_ % options_.replicas); }
  bool leads() const { return status_ == Status::normal && primary() == options_.self; }
  const std::vector<Request>& log() const { return log_; }
  Index commit() const { return commit_; }

 private:
  struct Turn {
    Instant now;
    Effects& out;
  };

  void receive(NodeId from, const Message& message, const Turn& turn);
  void repeat(const Turn& turn);

  // Normal operation and state transfer.
  void take_request(Request&& request, const Turn& turn);
  void follow(const Message& message, const Turn& turn);
  void count_prepare_ok(NodeId from, Index last, const Turn& turn);
  void commit_up_to(Index index, const Turn& turn);
  void append(Request request);
  void append_missing(const Message& message);

  // View change.
  void leave_for(uint64_t view, const Turn& turn);
  void start_view_change(uint64_t view, const Turn& turn);
  void send_log_if_agreed(const Turn& turn);
  void collect_log(NodeId from, const Message& message, const Turn& turn);
  void enter_view(const Message& source, const Turn& turn);

  // Recovery.
  void answer_recovery(NodeId from, uint64_t nonce, const Turn& turn) const;
  void collect_recovery_response(NodeId from, const Message& message, const Turn& turn);

  Index last() const { return Index(log_.size()); }
  const Request& entry(Index index) const { return log_[static_cast<size_t>(index.value - 1)]; }
  Message make(Message::Kind kind) const;
  Message with_entries(Message::Kind kind, Index above) const;
  void broadcast(const Message& message, const Turn& turn) const;

  Options options_;
  Status status_ = Status::normal;
  uint64_t view_ = 0, last_normal_view_ = 0, stored_view_ = 0;
  uint64_t nonce_ = 0;
  std::vector<Request> log_;
  Index commit_;
  std::map<uint64_t, Index> client_table_;  // where each client's newest request is in the log

  Instant suspect_at_ = Instant::never();
  Instant repeat_at_ = Instant::never();
  Instant may_ask_at_;                    // for state, again
  Index last_at_heartbeat_;               // a primary's: what should be committed by the next one
  std::map<NodeId, Index> acknowledged_;  // a primary's, in this view
  std::set<NodeId> changing_;             // the others that have started this view change
  std::map<NodeId, Message> collected_;   // do_view_change, or recovery_response
};

}  // namespace coterie::viewstamped
