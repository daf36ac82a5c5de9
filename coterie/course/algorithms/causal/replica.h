// A causally consistent store. Every replica answers reads and writes alone and sends its writes to
// the others afterwards. A write names what its client had read or written before, and no replica
// shows it until it shows all of that. Of concurrent writes to a key the one with the highest
// Lamport stamp wins, so the replicas converge: together, causal+ consistency.
//
// A client carries a Session from each answer to its next request, and may take it to any replica:
// one that is behind the session lets the request wait.
//
// Lloyd, Freedman, Kaminsky & Andersen, "Don't Settle for Eventual" (COPS), 2011, section 3, for
// causal+; Ladin, Liskov, Shrira & Ghemawat, "Providing High Availability Using Lazy Replication",
// 1992, for the vectors, the log and its truncation. Every replica holds all keys.
// Assumes: any loss, order and repetition of messages; crashes, after which a replica has what it
//   stored; a fixed set of replicas. One that has lost its disk cannot join again.
// Guarantees: causal+ consistency, and with it the four session guarantees. A client that stays
//   with one replica never waits, on any side of a partition. Any replica passes on any write.
// Does not: show the newest value, or keep both of two concurrent writes.
// Cost: n - 1 messages for a write, with vectors of n numbers. A write stays in the log until all
//   have it; while it does, those that may lack it are asked at an interval.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/course/algorithms/clock/lamport.h"
#include "coterie/course/algorithms/clock/version_vector.h"

namespace coterie::causal {

using Session = clock::VersionVector;  // the writes that a client has made or read

struct Options {
  NodeId self = {};
  std::vector<NodeId> nodes = {};  // all replicas, this one too
  Duration ask_every = milliseconds(100);
  Duration timeout = seconds(1);   // of a request that waits
  size_t waiting_most = 10'000;    // requests
  size_t unstable_most = 100'000;  // own writes that some replica may lack
  size_t held_most = 10'000;     // writes that came before their causes; more are sent again later
  size_t batch_most = 1'000;     // writes in a message
  size_t keys_most = 1'000'000;  // beyond it this replica's clients cannot add one
  size_t bytes_most = 1024 * 1024;  // of a key and its value together
};

struct Update {
  clock::Dot id;  // it also depends on the earlier ones of its replica
  clock::VersionVector dependencies;
  uint64_t time = 0;  // Lamport's
  std::string key, value;

  clock::LamportStamp stamp() const { return {time, id.node}; }
};

struct Message {
  // A question is answered with a status, and a status with the updates that its sender lacks.
  enum class Kind : uint8_t { updates, question, status };

  Kind kind = Kind::updates;
  clock::VersionVector applied, stable;  // the sender's
  std::vector<Update> updates;
};

struct Request {
  uint64_t number = 0;  // the client's own; comes back in the Answer
  std::string key;
  std::optional<std::string> value = {};  // to write; none: a read
  Session session = {};
};

// All but `done` mean that nothing was read or written.
enum class Outcome : uint8_t {
  done,
  behind,   // the replica lacks what the session has seen: ask later, or ask the previous one
  refused,  // a limit of Options was met
};

struct Answer {
  uint64_t number = 0;
  Outcome outcome = Outcome::done;
  std::optional<std::string> value;  // of a read; none: the key is absent
  Session session;                   // for the client's next request
};

// What survives a crash.
struct Stored {
  std::map<std::string, Update> newest;  // by key
  clock::VersionVector applied;
  clock::VersionVector stable;  // known to be applied everywhere
  std::deque<Update> log;       // applied and not stable; causes before effects
  uint64_t time = 0;            // the highest of all that were applied
};

class Replica {
 public:
  using Message = causal::Message;
  using Input = std::variant<Tick, Received<Message>, Request>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Answer> answers;  // one for each Request, within Options::timeout
    bool changed = false;         // stored() must be durable before messages and answers leave
    void clear() { messages.clear(), answers.clear(), changed = false; }
  };

  // REQUIRES: options.self is one of options.nodes; ask_every and batch_most are above 0
  Replica(Options options, Now now, Stored stored = {});

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  const Stored& stored() const { return stored_; }
  size_t held_back() const { return held_.size(); }

 private:
  struct Waiting {
    Request request;
    Instant deadline;
  };

  void on(Tick input, Instant now, Effects& out);
  void on(Received<Message>&& input, Instant now, Effects& out);
  void on(Request&& request, Instant now, Effects& out);

  void serve(Request&& request, Effects& out);
  void serve_waiting(Effects& out);
  bool has_room(const Request& write) const;
  void receive(Update&& update, Effects& out);
  bool ready(const Update& update) const;
  void apply(Update update, Effects& out);
  void apply_held(Effects& out);
  void truncate_log(clock::VersionVector stable);
  void send_missing(NodeId to, Effects& out) const;
  void send(NodeId to, Message::Kind kind, std::vector<Update> updates, Effects& out) const;

  Options options_;
  Stored stored_;
  std::map<NodeId, clock::VersionVector> peers_;  // what each is known to have applied
  std::map<clock::Dot, Update> held_;
  std::deque<Waiting> waiting_;  // by deadline
  Instant ask_at_;
};

}  // namespace coterie::causal
