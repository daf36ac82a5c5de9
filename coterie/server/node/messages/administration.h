// How a node and its cluster are administered: parameters, members, groups, leadership, and
// questions to the other nodes. Tickets and replies are those of gateway.h.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/node/messages/gateway.h"

namespace coterie::node {

struct MemberChange;  // roster.h
class Shards;         // shards.h

// A question or an answer is not sent if more than this would then wait on its link.
inline constexpr size_t question_bytes_max = 16u << 20;
inline constexpr Duration question_timeout_min = milliseconds(50);

// The parameters of CONFIG SET that the node itself goes by.
struct NodeParameters {
  uint16_t feature_level_max = 0;  // 0: none
  uint64_t eventual_backlog_bytes_max = 32u << 20;
  bool snapshot_compression = true;
  // In which roles this node answers reads under a lease (server/node/replica/read_leases.h).
  enum class ReadLeases : uint8_t { off, leader, all };
  ReadLeases read_leases = ReadLeases::off;
};

class Administration {
 public:
  virtual ~Administration() = default;

  virtual void set_parameters(const NodeParameters& parameters) = 0;
  // Answered 1 when the change is committed, 0 if the cluster already was as asked, or with the
  // reason why not. The ticket cannot be cancelled. 0: this node is in no cluster yet.
  virtual Ticket change_members(const MemberChange& change) = 0;
  // For commands about the groups of the cluster. nullptr: this node cannot be sharded.
  virtual Shards* shards() = 0;
  // Hands leadership to `to` (0: the most advanced follower). Returns false when this node does not
  // lead, or `to` is drained.
  virtual bool transfer_leadership(NodeId to) = 0;
  // Puts a question to the other nodes that can answer within `timeout`, question_timeout_min at
  // least. on_answers is called once; the ticket cannot be cancelled. 0: there is nobody to ask.
  virtual Ticket ask_others(const std::vector<std::string>& words, Duration timeout) = 0;
  // The other nodes that are linked to this one and know questions, however slowly they answer.
  // With a timeout, only those count that a question with that timeout goes to.
  virtual size_t others_in_touch(std::optional<Duration> /*timeout*/) const { return 0; }
  // Once within ClientSink::on_question, whose result is then ignored: the function sends the answer.
  virtual std::function<void(Payload)> defer_answer() {
    return [](const Payload& /*answer*/) {};
  }
};

}  // namespace coterie::node
