// A node that asks others for the time, and tells its own when asked. Who has asked gets the four
// readings from which clock::estimate_offset() tells how far the other clock is off.
#pragma once

#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/clock/offset.h"

namespace coterie::labs::order {

class Asker {
 public:
  struct Message {
    clock::ClockReadings readings;
    bool answer = false;
  };
  struct Ask {
    NodeId whom;
  };
  using Input = std::variant<Tick, Received<Message>, Ask>;
  struct Answered {
    NodeId by;
    clock::ClockReadings readings;
  };
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Answered> answers;
    void clear() { messages.clear(), answers.clear(); }
  };

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return Instant::never(); }
};

}  // namespace coterie::labs::order
