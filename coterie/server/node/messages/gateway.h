// The interface between a client's connection and its node: requests, and callbacks with the
// replies. The connection machine (server/connection) knows this and not how the node does it; a test
// gives it a gateway that answers from a State directly.
//
// A ticket stands for one request. Its reply comes once, in a later call of on_reply, never from
// within the request. Tickets rise. Writes of one node are applied in the order in which they were
// asked.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/reply.h"
#include "coterie/server/node/messages/response.h"
#include "coterie/server/node/messages/staleness.h"
#include "coterie/server/node/messages/status.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::state {
class Activity;
class LongScripts;
class Observer;
class State;
}  // namespace coterie::state

namespace coterie::node {

using Ticket = uint64_t;

// Gives out rising tickets. A node has one counter for all that its clients and its own parts ask.
class Tickets {
 public:
  Ticket take() { return next_++; }

 private:
  Ticket next_ = 1;
};

// What a node will never learn of, and so cannot pass on to its clients.
enum class Gap : uint8_t { commands, commands_and_messages };

struct RemovedKeys {
  uint64_t expired = 0, expired_fields = 0, evicted = 0;
};

class ClientSink {
 public:
  virtual ~ClientSink() = default;
  virtual void on_reply(Ticket ticket, Reply reply) = 0;
  // Those of a turn, in their order; they may be moved from.
  virtual void on_replies(std::span<std::pair<Ticket, Response>> replies) {
    for (auto& [ticket, reply] : replies) on_reply(ticket, std::move(reply));
  }
  // Another node asks about the clients here (Administration::ask_others). The answer is one RESP3 reply.
  virtual Payload on_question(const std::vector<std::string>& /*words*/) { return {}; }
  // Those that came in time, in the order of their nodes; not checked.
  virtual void on_answers(Ticket /*ticket*/, const std::vector<Payload>& /*answers*/) {}
  // As on_published, for SPUBLISH.
  virtual void on_shard_published(const Payload& /*channel*/, const Payload& /*message*/) {}
  // Who is told of the commands that are executed; it outlives the node. nullptr: nobody.
  virtual state::Observer* observer() { return nullptr; }
  // A message published anywhere in the cluster, at its place in the log.
  virtual void on_published(const Payload& channel, const Payload& message) = 0;
  // In a sharded cluster, in place of those two: a message at its place in the log of a group.
  virtual void on_group_message(GroupId /*group*/, const Payload& channel, const Payload& message,
                                bool is_for_shard_channel) {
    is_for_shard_channel ? on_shard_published(channel, message) : on_published(channel, message);
  }
  // What a data group has removed by itself. It is in the counters of key_activity() as well.
  virtual void on_removed_keys(GroupId /*group*/, const RemovedKeys& /*removed*/) {}
  // Before anything that follows the gap. Nothing need have been in it.
  virtual void on_gap(Gap /*gap*/) {}
  // Where the node notes what is done to keys; it outlives the node. nullptr: nobody asks.
  virtual state::Activity* key_activity() { return nullptr; }
  // Whether the client of this request may have tracking on. Asked only while Activity::lists_accesses.
  virtual bool tracks_keys(Ticket /*ticket*/) { return true; }
  // Where the node notes long scripts; it outlives the node. nullptr: nobody can kill them.
  virtual state::LongScripts* long_scripts() { return nullptr; }
  // Before the replies of a turn: its lists are to be taken. The origins of accesses are tickets.
  virtual void on_key_accesses() {}
  // Asked while the node is draining.
  virtual DrainProgress drain_progress() const { return {}; }
};

// The connection that a request comes from. A sharded cluster keeps the order of each one's requests.
struct Asker {
  uint64_t connection = 0;  // 0: the node itself asks, and the request goes to the control group
  // It has come in by the cluster port. Commands that declare AtClusterPort::own_share concern only the
  // groups that are shown at this node.
  bool direct = false;
  bool order_per_group = false;         // its requests keep their order only within each group
  std::span<const GroupId> shown = {};  // those groups, ascending; valid during the call
  const std::shared_ptr<const ReadBounds>* bounds = nullptr;  // of its stale reads; likewise
};

// A request that has had no effect, and may be asked again.
struct Recalled {
  Payload command;  // as server/state/format/batch.h encodes it
  bool stale = false;
};

class Gateway {
 public:
  virtual ~Gateway() = default;

  // Through the log: exactly once, replied when applied here. Also takes commands of class read,
  // which are then executed at their place in the log: for pipelines that mix reads with writes,
  // whose order must be kept. For both: the state checks what `caller` may do when it executes it.
  virtual Ticket write(Asker asker, const state::CommandDefinition& definition, uint8_t db,
                       std::span<const std::string_view> args, state::Caller caller) = 0;
  // Linearizable, from the local state at a read index; `stale`: from the local state as it is
  // (READONLY).
  virtual Ticket read(Asker asker, const state::CommandDefinition& definition, uint8_t db,
                      std::span<const std::string_view> args, bool stale, state::Caller caller) = 0;
  // The client is gone: no reply is wanted. A waiting BLPOP is taken out of its queue by an entry; a
  // write already on its way is still applied.
  virtual void cancel(Ticket ticket) = 0;
  // There is no room for the reply yet: the request is cancelled and handed back. None: it is too late
  // for that. A connection recalls its newest request first.
  virtual std::optional<Recalled> recall(Ticket /*ticket*/) { return {}; }
  // False: the reads that write() has taken lately had small replies, or can be recalled.
  virtual bool logs_reads() const { return true; }
  // A generous guess at the size of a read's reply, if writes of `written_bytes` come first. None: this
  // node cannot tell.
  virtual std::optional<uint64_t> estimate_reply(const state::CommandDefinition& /*read*/,
                                                 uint8_t /*db*/,
                                                 std::span<const std::string_view> /*args*/,
                                                 uint64_t /*written_bytes*/) const {
    return {};
  }
  // Takes a request that waits in the state out of its queue, by an entry. It is answered -UNBLOCKED,
  // unless it is served before. False: it does not wait there.
  virtual bool unblock(Ticket ticket) = 0;
  // Answered with OK when the data groups report all changes of keys to this node, if ClientSink asks
  // for them. 0: there is nothing to wait for.
  virtual Ticket await_reports() { return 0; }
  // All replies so far are from states up to these. None: the cluster is not sharded, or it has nodes
  // that do not tell.
  virtual std::optional<GroupIndexes> group_indexes() const { return {}; }
  // For the observer: of the request of this node's session that is being applied. 0: none.
  virtual Ticket ticket_of(uint64_t number) const = 0;
  // Bytes of requests that wait for an answer: connections stop reading from their clients above a
  // bound.
  virtual uint64_t pending_bytes() const = 0;
};

}  // namespace coterie::node
