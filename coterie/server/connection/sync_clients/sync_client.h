// Serves one Redis that has sent PSYNC (docs/decisions/0105-redis-as-a-follower.md). An iteration is a mark that
// freezes the data, the commands, a mark with their end, and only then EXEC. The next one begins when the
// follower has proved that it has executed it, so nothing piles up for a slow one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/clients/rdb_transfer.h"
#include "coterie/server/connection/sync_clients/execution_proof.h"
#include "coterie/server/connection/sync_clients/greeting.h"
#include "coterie/server/state/follow/translation.h"

namespace coterie::server {

struct FollowRequest {
  FollowerIdentity who;
  state::rdb::Target target;
  std::string history;  // these two: where it stands
  uint64_t offset = 0;
};

class SyncClient {
 public:
  // All references outlive it. `seed`: a number that no other follower of any cluster gets.
  SyncClient(const NodeContext& context, state::SyncMarks& marks, Client& client,
             FollowRequest request, uint64_t seed);
  ~SyncClient();
  SyncClient(const SyncClient&) = delete;
  SyncClient& operator=(const SyncClient&) = delete;

  void turn();  // does a bounded amount of work
  void on_reply(node::Ticket ticket, const Reply& reply);
  void on_acknowledged(uint64_t offset);
  void end(std::string_view reason);  // closes it, with a line in the log
  bool has_ended() const { return client_.ending(); }

  // Returns an iteration that will hold all writes that have been acknowledged so far.
  uint64_t ask_for_iteration();
  uint64_t acknowledged_iteration() const { return acknowledged_iteration_; }
  // It has all that was written before this time. None: it has not acknowledged anything.
  std::optional<Instant> complete_at() const { return complete_at_; }
  bool has_resumed() const { return has_resumed_; }
  bool has_begun() const { return has_answered_; }  // it gets a copy, or has resumed
  bool is_online() const { return has_resumed_ || complete_at_; }
  // It has all writes up to this index of the log. 0: not known yet.
  Index complete_up_to() const;
  Instant acknowledged_at() const { return acknowledged_at_; }
  // It was ended because of its losses(), for this reason. Empty: it was not.
  const std::string& refusal() const { return refusal_; }
  const FollowerIdentity& who() const { return request_.who; }
  const ClientInfo& client() const { return client_.info(); }
  const std::vector<std::string>& losses() const { return losses_; }

 private:
  enum class Stage : uint8_t {
    resting,
    freezing,
    surveying,
    sending,
    ending,
    copying,
    loading,
    proving,
    waiting,
    dropping
  };

  std::string_view reason_to_end();
  void go_on();
  void enter(Stage stage);
  void mark(Stage stage, std::vector<std::string> words);
  void freeze();
  void on_frozen();
  void survey();
  void begin_sending();
  void send_commands();
  void end_transaction();
  void repair();
  void confirm();
  void close(std::string_view reason);
  void begin_copy();
  void send_copy();
  void send_counted(const Payload& bytes);
  bool may_go_on_with_losses();

  const NodeContext& context_;
  state::SyncMarks& marks_;
  Client& client_;
  const FollowRequest request_;
  const uint64_t seed_;
  const std::string history_;
  uint64_t offset_;  // behind what it has been sent
  Stage stage_ = Stage::resting;
  node::Ticket ticket_ = 0;  // of the mark that is under way
  uint64_t iteration_ = 0, wanted_iteration_ = 1, acknowledged_iteration_ = 0;
  uint64_t iteration_end_ = 0;      // an offset
  uint64_t transaction_bytes_ = 0;  // 0: the iteration has none so far
  ExecutionProof proof_;
  Duration last_delay_;  // between a transaction's end and the answer
  bool has_answered_ = false, has_resumed_ = false, is_repairing_ = false;
  Instant iteration_began_, moved_at_, executed_from_, acknowledged_at_;
  Index applied_at_freeze_, complete_up_to_;
  std::optional<Instant> complete_at_;
  state::FollowedCopy frozen_;             // of this iteration
  std::vector<state::FollowedCopy> held_;  // what it may have unless it executes this iteration
  std::optional<state::follow::Translation> translation_;
  RdbTransfer file_;
  std::vector<std::string> losses_;
  std::string refusal_;
};

}  // namespace coterie::server
