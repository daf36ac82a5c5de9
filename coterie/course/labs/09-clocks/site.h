// A site of a store that is spread over the world: it runs all kinds of clocks side by side and
// keeps one account under a rule for each, so that one run shows what each clock would have made of
// it. A site tells all others of a change, and they take over what their rule lets win.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/clock/happened_before.h"
#include "coterie/course/algorithms/clock/hybrid.h"
#include "coterie/course/algorithms/clock/lamport.h"
#include "coterie/course/algorithms/clock/vector.h"
#include "coterie/course/algorithms/crdt/registers.h"

namespace coterie::labs::order {

// What each clock stamps one event with.
struct Stamps {
  WallTime wall;
  clock::LamportStamp lamport;
  clock::HybridStamp hybrid;
  clock::VersionVector vector;
};

// The last write wins, by logical stamps; the node decides between equal ones.
template <class Stamp>
struct Latest {
  Stamp stamp{};
  NodeId by;
  std::string value;

  void merge(const Latest& other) {
    if (std::tie(stamp, by) < std::tie(other.stamp, other.by)) *this = other;
  }
};

struct Account {
  crdt::LwwRegister<std::string> by_wall;
  Latest<clock::LamportStamp> by_lamport;
  Latest<clock::HybridStamp> by_hybrid;
  crdt::MvRegister<std::string>
      versions;  // keeps all that were written without knowledge of others

  void merge(const Account& other);
};

struct SiteOptions {
  NodeId self;
  uint64_t sites = 3;  // 1 to `sites`
  // The mistake: events are stamped with wall time alone, whatever stamps have arrived.
  bool wall_only = false;
};

class Site {
 public:
  struct Message {
    uint64_t number = 0;  // that of its sending; no other has it
    Stamps stamps;
    Account account;
  };
  struct Write {
    std::string value;
  };
  struct Say {  // a message that changes nothing
    NodeId to;
  };
  struct Think {};  // something that concerns nobody else
  using Input = std::variant<Tick, Received<Message>, Write, Say, Think>;
  struct Happened {
    clock::Event event;
    Stamps stamps;
  };
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Happened> happened;
    void clear() { messages.clear(), happened.clear(); }
  };

  explicit Site(const SiteOptions& options)
      : options_(options), lamport_(options.self), vector_(options.self), hybrid_(ahead_max) {}

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return Instant::never(); }

  const Account& account() const { return account_; }
  const Stamps& last() const { return stamps_; }

 private:
  // A hybrid clock refuses stamps from too far ahead, half a second if nobody says otherwise. Here
  // clocks are wrong by much more on purpose.
  static constexpr Duration ahead_max = seconds(3600);

  void tick(WallTime wall);
  void receive(const Stamps& sent, WallTime wall);
  void tell(clock::Event::Kind kind, uint64_t message, Effects& out) const {
    out.happened.push_back({{options_.self, kind, message}, stamps_});
  }

  SiteOptions options_;
  clock::LamportClock lamport_;
  clock::VectorClock vector_;
  clock::HybridClock hybrid_;
  Stamps stamps_;  // of the newest event here
  Account account_;
  uint64_t sent_ = 0;
};

}  // namespace coterie::labs::order
