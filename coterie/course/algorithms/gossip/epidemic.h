// Epidemic broadcast. In each round a node calls one other, drawn at random, and tells it the
// rumours that it is spreading (push), asks for the other's (pull), or both. There is no tree to
// repair and no node that matters more than another.
//
// A node may lose interest in a rumour. Then the rumour costs a few messages for each node and dies
// out, and some nodes, the residue, never hear it. Anti-entropy reaches them: now and then a node
// asks for all that it lacks, spread or not.
//
// Demers et al., "Epidemic Algorithms for Replicated Database Maintenance", 1987, sections 1.3 to
// 1.5. A rumour is passed on from the round after the one in which it came, as in their analysis;
// the rounds of different nodes need not coincide.
// Assumes: any loss, order and repetition of messages; crashes, in which a node forgets all.
// Guarantees: a rumour is delivered at most once between two starts of a node, in no particular
//   order. If interest lasts, or with anti-entropy, it reaches every live node with probability 1,
//   provided that some node which has it stays up.
// Cost: push needs about log2(n) + ln(n) rounds (Pittel 1987), push-pull log3(n) + O(log log n)
//   (Karp, Schindelhauer, Shenker & Voecking 2000). Rumours are never forgotten, and a call that
//   asks lists all their ids: for large sets see replicate/merkle_tree.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/random.h"

namespace coterie::gossip {

enum class Style : uint8_t { push, pull, push_pull };

// When a node stops spreading a rumour. All who pull from it in one round are one contact, which was
// in vain if none of them needed the rumour.
struct Interest {
  uint32_t k = 0;        // 0: never
  bool counter = false;  // after k contacts in vain in a row; else at each with probability 1/k
  bool blind = false;    // without feedback: every contact is taken to be in vain
};

// Style and interest are the same on all nodes.
struct Options {
  NodeId self = {};
  uint64_t nodes = 1;             // they are 1 to `nodes`
  std::vector<NodeId> view = {};  // whom it may call; empty: all others
  Style style = Style::push;
  Interest interest = {};
  Duration round = milliseconds(100);
  uint32_t anti_entropy_every = 0;  // rounds; 0: never
  size_t rumours_most = 10'000;
  size_t bytes_most = 64 * 1024;  // of a rumour's text
  uint64_t seed = 1;              // alike on all nodes or not
};

struct Rumour {
  uint64_t id = 0;  // chosen by whoever starts it; equal ids are one rumour
  std::string text = {};
};

struct Message {
  enum class Kind : uint8_t {
    tell,
    ask,      // for the rumours that the receiver is spreading
    ask_all,  // anti-entropy
    reply,
  };

  Kind kind = Kind::tell;
  std::vector<Rumour> rumours = {};
  // Rising ids. Of a node that asks: all that it knows. Of a reply: those told that were no news.
  std::vector<uint64_t> known = {};
  std::vector<uint64_t> needed = {};  // of a reply, where a counter is kept: those that were news
};

class Epidemic {
 public:
  using Message = gossip::Message;
  using Input = std::variant<Tick, Received<Message>, Rumour>;  // a Rumour starts here
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Rumour> delivered;  // its own too
    std::vector<uint64_t> refused;  // ids of those that a limit kept out
    void clear() { messages.clear(), delivered.clear(), refused.clear(); }
  };

  // Round 0, in which it calls nobody, begins now. REQUIRES: 1 <= self <= nodes; round > 0
  Epidemic(Options options, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  bool knows(uint64_t id) const { return rumours_.contains(id); }
  size_t spreading() const { return spreading_; }

 private:
  struct Known {
    std::string text;
    int64_t round = 0;  // in which it came
    uint32_t in_vain = 0;
    std::optional<bool> pull_needed = {};  // in this round; none: nobody has pulled
    bool spread = true;
  };

  void call(Effects& out);
  void answer(NodeId caller, Message& message, Effects& out);
  void take_reply(Message& message, Effects& out);
  void learn(Rumour&& rumour, Effects& out);
  void count_contact(Known& rumour, bool needed);
  bool passes_on(const Known& rumour) const { return rumour.spread && rumour.round < round_; }
  NodeId draw_partner();

  Options options_;
  Random random_;
  Instant started_;
  int64_t round_ = 0;
  std::map<uint64_t, Known> rumours_;
  size_t spreading_ = 0;
};

}  // namespace coterie::gossip
