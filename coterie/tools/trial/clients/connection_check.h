// Listens to one connection of a simulated client, and checks what it receives against the oracle
// (oracle.h):
//
// - a reply is the one that the command got in the log, or that a read gets at some moment between
//   request and reply; the commands of a pipeline take effect in their order;
// - a transaction is not executed after a watched key has changed, and is not null unless one has;
// - while it is connected, a subscriber receives all messages, once, and in the order of the log;
// - a tracking client is told when a key that it has read changes.
//
// In a sharded cluster a reply may also be that of a transaction across groups (checks/transactions.h),
// or of a read across groups (checks/moments.h).
// Keyspace events and invalidations then come from other nodes at any time, and are not checked.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/resp/reply_conversion.h"
#include "coterie/tools/trial/checks/oracle.h"
#include "coterie/tools/trial/cluster/sim_client.h"

namespace coterie::trial {

class ConnectionCheck final : public Wiretap {
 public:
  // `oracle` is the control group's, and outlives it.
  ConnectionCheck(Oracle& oracle, uint32_t client, NodeId node)
      : oracle_(oracle), client_(client), node_(node) {}

  void sent(const std::vector<std::string>& words) override;
  void arrived(Index applied) override;
  void pushed(const resp::Value& value) override;
  void answered(const resp::Value& value) override;

 private:
  using Position = Oracle::Position;
  using Words = std::vector<std::string>;
  struct Request {
    Words words;
    Position sent_at = 0;
    workload::model::Command command = {};
    std::string name = {};  // in the log; empty: it does not reach the state
    std::shared_ptr<const Oracle::Read> read = {};
    bool any_reply = false;  // the connection has a part in its reply, or chance has
    bool cached = false;
    std::string encoded = {};  // batch.h; while a transaction is queued, its commands
    bool any_reply_across_groups = false;
    bool may_write = false;
    std::shared_ptr<const Moments> moments = {};  // unless it may write
    std::vector<Oracle::Read> queued = {};        // of a transaction
    bool needs_entry = false;                     // one of those is no plain read
    Position watches_from = 0;                    // of WATCH
  };
  struct Span {
    Position earliest = 0, latest = 0;
  };
  struct Awaited {
    Index index;
    Words message;
  };

  void follow_request(const Words& words);
  void follow_reply(const Request& request, const resp::Value& value);
  std::optional<Span> explain(const Request& request, const resp::Value& value) const;
  std::optional<Span> explain_with_shards(const Request& request, const resp::Value& value);
  std::optional<Span> explain_by_logs(const Request& request, const resp::Value& value);
  Position latest() const;  // at which what has arrived can have taken effect
  void look_at_watched(const Request& request, Position executed);
  void look_at_null_exec();
  void look_at_doubt();
  void look_at_backlog();
  void find_in_groups(const Words& message);
  void fail(const std::string& what);

  Oracle& oracle_;
  const uint32_t client_;
  const NodeId node_;
  std::deque<Request> requests_;
  std::shared_ptr<TransactionReplay> replay_;  // while there are requests
  // As of the last request that was sent.
  uint8_t db_ = 0;
  std::optional<Request> transaction_;
  std::optional<std::string> tracking_;  // its mode
  std::string prefix_;
  bool opted_ = false;
  bool logged_in_ = false;
  size_t subscriptions_changing_ = 0;
  // As of the last reply.
  resp::Protocol protocol_ = resp::Protocol::resp2;
  bool order_per_group_ = false;
  Position last_ = 0;  // where the last request took effect, at the earliest
  Index applied_;      // at the node, when it sent the bytes that are being read
  Index settled_;      // likewise when it sent an earlier reply: all that it had to tell has come
  Index settling_;
  std::map<workload::model::Key, Position> watched_, cache_;
  Position first_watch_ = 0;      // at the earliest
  bool watches_exactly_ = false;  // all groups had Feature::exact_watches by then
  size_t owed_at_snapshot_ = 0;  // replies that come before the invalidation that a snapshot causes
  std::map<std::string, std::set<std::string>> subscriptions_;  // by the kind of message
  bool awaits_ = false;                                         // `awaited_` is complete
  std::deque<Awaited> awaited_;
  // With shards: by subscription and by group, the rank of the last message.
  std::map<std::pair<std::string, std::string>, std::map<size_t, size_t>> received_;
};

}  // namespace coterie::trial
