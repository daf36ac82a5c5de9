// See asker.h.
#include "coterie/course/labs/09-clocks/asker.h"

namespace coterie::labs::order {

void Asker::step(Input&& input, Now now, Effects& out) {
  if (const auto* ask = std::get_if<Ask>(&input)) {
    out.messages.push_back({ask->whom, {{now.monotonic, {}, {}, {}}, false}});
  } else if (auto* received = std::get_if<Received<Message>>(&input)) {
    clock::ClockReadings& readings = received->message.readings;
    if (received->message.answer) {
      readings.received = now.monotonic;
      out.answers.push_back({received->from, readings});
    } else {
      readings.heard = readings.answered = now.monotonic;
      out.messages.push_back({received->from, {readings, true}});
    }
  }
}

}  // namespace coterie::labs::order
