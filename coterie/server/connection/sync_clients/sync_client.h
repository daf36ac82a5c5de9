// Serves one Redis that has sent PSYNC (docs/decisions/0105-redis-as-a-follower.md). An iteration is a mark that
// freezes the data, the commands, a mark with their end, and only then EXEC. The next one begins when the
// follower has acknowledged it, so nothing piles up for a slow one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/clients/rdb_transfer.h"
#include "coterie/server/state/follow/translation.h"

namespace coterie::server {

struct FollowRequest {
  std::string address, target_name;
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
  const FollowRequest& request() const { return request_; }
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
  void begin_commands();
  void send_commands();
  void begin_copy();
  void send_copy();
  void send_counted(const Payload& bytes);
  void note_losses();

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
  uint64_t iteration_end_ = 0;  // an offset
  int missing_proofs_ = 0;
  bool has_answered_ = false, has_resumed_ = false, iteration_was_empty_ = false;
  Instant iteration_began_, moved_at_;
  std::optional<Instant> complete_at_;
  state::FollowedCopy frozen_;  // of this iteration
  std::optional<state::follow::Translation> translation_;
  RdbTransfer file_;
  std::vector<std::string> losses_;
};

}  // namespace coterie::server
