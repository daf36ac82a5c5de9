// A leaderless replicated store (Dynamo): every node takes reads and writes, and none needs
// permission. A node that gets a request coordinates it: it asks the n replicas of the key and
// answers the client when enough of them have, r for a read and w for a write. So there is no
// election to wait for and no single node to lose; on both sides of a cut the store can go on. The
// price: replicas differ for a while, and two clients may write without seeing each other. Versions
// (versions.h) say which value came after which, and keep those that did not.
//
// Four ways bring replicas together again: a read gives what it found to those that answered with
// less (read repair); what a silent replica has missed is noted and handed over when it is heard
// again (hinted hand-off); pairs of nodes compare digests at an interval (anti-entropy); and nodes
// beyond the n may hold a key for silent ones (sloppy quorum).
//
// DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store", 2007, sections 4.3 to 4.7;
// clients talk to a coordinator of their choice (6.4).
// Assumes: an asynchronous network with any loss, order and repetition; crashes, after which a node
//   comes back with its Store, or without it and then as a new writer; no lies.
// Guarantees, for r + w > n, 2w > n, Conflicts::siblings, no sloppy quorum and no lost disk: a read
//   sees the last write that was done before it began, or a later one. With one writer a key is
//   thus a regular register (Lamport 1986), with write_back an atomic one (Attiya, Bar-Noy & Dolev
//   1995). In any case: when writes end and cuts heal, anti-entropy brings all replicas to the same
//   versions. Hints and reads do so sooner, but not always: a coordinator may stop before it has
//   noted a hint. Siblings keep every write that was done, while no disk is lost; last_writer_wins
//   drops one of two, and tells nobody. A removed key stays removed unless something comes back
//   that was away for longer than Options::tombstones_kept.
// Cost: a round and 2 (n - 1) messages; write_back takes a second round where replicas differ.
//   Both sides of a cut are served with r = w = 1, with quorums only the one that has a majority.
//   A key keeps an entry for each name that wrote it: its replicas, those that came back with an
//   empty disk, and stand-ins, which take a new one whenever they have handed all over.
// For its user: what a step has changed (Effects::changed) must be on disk before its messages and
//   answers leave.
//
//   sim::MessageSimulator<replicate::Replica> simulator({});
//   simulator.add(id, [](NodeId self, Now now) {
//     return Replica({.self = self, .nodes = all}, now);
//   });
//   simulator.on_effects([](NodeId, const Replica::Effects& effects) { ... });
//   simulator.input(id, replicate::Put{.request = 1, .key = "cart", .value = "tea"});
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/machine.h"
#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/replicate/message.h"
#include "coterie/course/algorithms/replicate/options.h"
#include "coterie/course/algorithms/replicate/placement.h"
#include "coterie/course/algorithms/replicate/store.h"

namespace coterie::replicate {

class Replica {
 public:
  using Message = replicate::Message;
  using Input = std::variant<Tick, Received<Message>, Get, Put, Remove>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    // One for each Get, Put and Remove, within Options::timeout. Who hears nothing, because the
    // node stopped, knows nothing: that too is Outcome::unknown.
    std::vector<Answer> answers;
    // Keys of which store() holds something else now. What it holds of them, and its names for
    // writers, must be on disk before these messages and answers leave.
    std::set<std::string> changed;
    void clear() { messages.clear(), answers.clear(), changed.clear(); }
  };

  // `store`: what was on its disk; a replica that has lost it begins with an empty one.
  // REQUIRES: options.self is one of options.nodes, options.quorums.possible(); who forgets
  // tombstones compares, and more often
  Replica(const Options& options, Now now, Store store = {});

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  const Store& store() const { return store_; }
  const Placement& placement() const { return placement_; }
  // Who is to coordinate a write of this key: itself when it is a replica, or when it is to stand
  // in because none is heard.
  NodeId coordinator(std::string_view key) const;
  bool silent(NodeId node) const;  // it has not answered for `patience`, nor been heard since

  struct Counts {
    uint64_t repairs = 0;        // versions sent to replicas that answered a read with less
    uint64_t hints_refused = 0;  // because there were hints_most
    uint64_t handed_over = 0;    // hints that their owner has confirmed
    uint64_t exchanged = 0;      // keys that anti-entropy found to differ
  };
  const Counts& counts() const { return counts_; }

 private:
  // What a step is given, passed on to what it calls.
  struct Turn {
    Now now;
    Effects& out;
  };
  // One node that a request has asked.
  struct Asked {
    NodeId node;
    NodeId owner;  // in whose place; itself when it is a replica of the key
    bool read = false;
    uint64_t digest = 0;  // what it is known to hold of the key
    bool kept = false;    // it has confirmed the write
    bool refused = false;
    bool replaced = false;  // it was silent, and what can be done about that was done
  };
  // One that this node coordinates. First it reads, then it writes; a Put begins with the second.
  struct Request {
    uint64_t client_request = 0;
    bool put = false;
    bool writing = false;
    std::string key;
    size_t reads = 0, writes = 0;  // how many must answer
    std::vector<NodeId> order;     // whom it may ask, and
    size_t next = 0;               // how many of them it has asked or passed over
    std::vector<Asked> asked;
    Versions found;   // what replicas answered, merged
    Versions result;  // what the client is told, and what is written
    bool answered = false;
    Instant alarm, deadline;
  };
  // A node that is silent, or to which hints are to be handed over.
  struct Absence {
    bool silent = false;
    std::optional<std::string> sent;  // hints up to this key are under way
    Instant retry_at;
  };

  void on(Tick&& input, Turn& turn);
  void on(Received<Message>&& input, Turn& turn);

  // replica.cc: its own store and the messages about it.
  void handle(NodeId from, Read& message, Turn& turn);
  void handle(NodeId from, Write& message, Turn& turn);
  bool keep(const std::string& key, const Versions& versions);
  void drop_if_needless(const std::string& key);
  NodeId new_writer();

  // coordinate.cc: requests.
  void on(Get&& input, Turn& turn);
  void on(Put&& input, Turn& turn);
  void on(Remove&& input, Turn& turn);
  void write(Put&& put, Written written, Turn& turn);
  std::string refusal(const Request& request, size_t bytes) const;
  void fail(uint64_t client_request, std::string reason, Turn& turn);
  void begin(Request request, Turn& turn);
  void ask_up_to(uint64_t number, Request& request, size_t count, Turn& turn);
  void tell(uint64_t number, Request& request, Asked& asked, Turn& turn);
  void ask(uint64_t number, Request& request, NodeId node, NodeId owner, Turn& turn);
  void replace_silent(uint64_t number, Request& request, Turn& turn);
  void replace(uint64_t number, Request& request, size_t asked, Turn& turn);
  void begin_write_back(uint64_t number, Request& request, Turn& turn);
  static bool settled(const Request& request, const Asked& asked);
  void progress(uint64_t number, Turn& turn);
  void answer(Request& request, Outcome outcome, std::string reason, Turn& turn);
  void alarm(uint64_t number, Turn& turn);
  void finish(uint64_t number, Turn& turn);
  void repair(const Request& request, Turn& turn);
  void set_alarm(uint64_t number, Request& request, Instant when);
  void handle(NodeId from, ReadReply& message, Turn& turn);
  void handle(NodeId from, WriteReply& message, Turn& turn);
  size_t replicas_needed(Level level, size_t standard) const;

  // hand_off.cc: silent nodes, and what they have missed.
  void miss(NodeId node, Turn& turn);
  void heard(NodeId node, Turn& turn);
  bool hint(NodeId owner, const std::string& key, Turn& turn);
  void hand_over(NodeId owner, Turn& turn);
  bool send_next_hint(NodeId owner, Turn& turn);
  void handed_over(NodeId owner, const std::string& key, uint64_t digest, Turn& turn);
  void retry_absent(Turn& turn);
  void handle(NodeId from, Ping& message, Turn& turn);
  void handle(NodeId, Pong&, Turn&) {}

  // anti_entropy.cc
  void compare_with_another(Turn& turn);
  void forget_tombstones(WallTime now);
  bool outdated(const Versions& versions, WallTime now) const;
  void take_changes(Turn& turn);
  MerkleTree& tree_for(NodeId other, Turn& turn);
  bool shared(NodeId other, const std::string& key) const;
  void handle(NodeId from, RangeDigests& message, Turn& turn);
  void handle(NodeId from, KeyDigests& message, Turn& turn);
  void handle(NodeId from, Exchange& message, Turn& turn);

  Options options_;
  Placement placement_;
  Random random_;
  Store store_;
  uint64_t number_ = 0;  // of the newest request
  std::map<uint64_t, Request> requests_;
  std::set<std::pair<Instant, uint64_t>> alarms_;  // of requests
  std::map<NodeId, Absence> absences_;
  Instant anti_entropy_at_ = Instant::never();
  std::map<NodeId, MerkleTree> trees_;  // of the keys shared with each node it has compared with
  Counts counts_;
};

}  // namespace coterie::replicate
