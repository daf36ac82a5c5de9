// The time to get a thousand balances from a server: one call after the other, several at a time,
// all calls at once without waiting for answers, or all in one call. It depends on what a call's
// time is made of: the way there and back, or work of the server.
//
// Clients and server talk in messages and run on a sim::MessageSimulator.
#pragma once

#include <cstddef>
#include <cstdint>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/time.h"

namespace coterie::labs::batch {

// What one call costs.
struct CallCost {
  Duration way;   // there, and as long back
  Duration call;  // the server's work on any call; it does one after the other
  Duration item;  // and on each balance in it
};

struct Wanted {
  size_t items = 1000;
  size_t in_a_call = 1;
  size_t at_a_time = 1;  // calls that are not answered yet
};

class Caller {
 public:
  struct Message {
    enum class Kind : uint8_t { call, answer };
    Kind kind = Kind::call;
    size_t items = 0;
  };
  struct Begin {
    Wanted wanted;
  };
  using Input = std::variant<Tick, Received<Message>, Begin>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    bool done = false;  // a client has all
    void clear() { messages.clear(), done = false; }
  };

  Caller(NodeId server, const CallCost& cost) : server_(server), cost_(cost) {}

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

 private:
  struct Work {
    NodeId from;
    size_t items = 0;
    Instant done;
  };
  void call(Effects& out);

  NodeId server_;
  CallCost cost_;
  Wanted wanted_;  // a client's
  size_t asked_ = 0, had_ = 0;
  std::vector<Work> works_;  // the server's, in order; those before next_ are done
  size_t next_ = 0;
};

// From the first call to the last answer.
Duration time_of(const Wanted& wanted, const CallCost& cost);

}  // namespace coterie::labs::batch
