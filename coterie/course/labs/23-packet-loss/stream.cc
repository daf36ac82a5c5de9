// See stream.h.
#include "coterie/course/labs/23-packet-loss/stream.h"

#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/course/algorithms/link/reliable_link.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs::lossy {

namespace {

constexpr NodeId a(1), b(2);

struct Numbered {
  uint64_t number = 0;
};

uint64_t number_in(const Payload& payload) { return from_wire<Numbered>(payload)->number; }

// A link, or one of the two mistakes.
struct End : link::ReliableLink {
  Given given;

  void step(Input&& input, Now now, Effects& out) {
    const auto* received = std::get_if<Received<Message>>(&input);
    const Payload came = received != nullptr ? received->message.payload : Payload();
    if (!given.sends_once) {
      ReliableLink::step(std::move(input), now, out);
    } else if (const auto* sent = std::get_if<link::Send>(&input)) {
      out.messages.push_back({b, {.payload = sent->payload}});
    }
    if ((given.sends_once || given.ignores_numbers) && !came.empty()) out.delivered = {came};
  }
};

struct Line : sim::MessageSimulator<End> {
  explicit Line(const Given& given) : MessageSimulator({.seed = 1}), delay(given.delay) {
    for (const NodeId end : {a, b})
      add(end, [given](NodeId self, Now) {
        return End{link::ReliableLink(given.link_to(self == a ? b : a)), given};
      });
  }
  void lose(bool lost) { set_path({sim::Delay::constant(delay), lost ? 1.0 : 0.0}); }
  void submit(uint64_t number) {
    while (!machine(a).may_send()) step();
    input(a, link::Send{to_wire(Numbered{number})});
  }

  Duration delay;
};

}  // namespace

Stream send_stream(const Given& given, uint64_t messages, uint64_t seed) {
  Line line(given);
  Losses loses(given, seed);
  Stream stream;
  line.on_event([&](const sim::TraceEvent& event, const link::Segment*) {
    if (event.kind != sim::TraceKind::sent) return;
    line.lose(loses(event.node, event.peer, event.when));
    stream.packets += event.node == a ? 1 : 0;
  });
  std::set<uint64_t> delivered;
  line.on_effects([&](NodeId, const End::Effects& out) {
    for (const Payload& payload : out.delivered) {
      const uint64_t number = number_in(payload);
      stream.disordered += !delivered.empty() && number <= *delivered.rbegin() ? 1 : 0;
      delivered.insert(number);
    }
  });
  for (uint64_t number = 1; number <= messages; ++number) {
    line.submit(number);
    line.run_for(given.delay / 4);
  }
  lab::run_until_idle(line);
  stream.missing = messages - delivered.size();
  return stream;
}

picture::Run tell_three_messages(const Given& given) {
  Line line(given);
  picture::RunRecorder recorder(2);
  recorder.name(a, "A");
  recorder.name(b, "B");
  picture::record(line, recorder, [](const link::Segment& segment) -> picture::MessageName {
    if (!segment.payload.empty())
      return {"message", fmt::format("MSG{}", number_in(segment.payload))};
    return {"acknowledgement", fmt::format("all up to {}", segment.arrived)};
  });
  std::string got;
  line.on_effects([&](NodeId, const End::Effects& out) {
    if (out.delivered.empty()) return;
    for (const Payload& payload : out.delivered)
      got += fmt::format("{}{}", got.empty() ? "" : ", ", number_in(payload));
    recorder.stands(line.now(), b, picture::Standing::Role::other, "has read " + got);
  });
  for (uint64_t number = 1; number <= 3; ++number) {
    line.run_for(given.delay * 4);
    line.lose(number == 2);
    line.submit(number);
    line.lose(false);
  }
  line.run_until([&] { return line.machine(a).next_deadline() == Instant::never(); }, seconds(10));
  line.run_for(Duration{line.now().ns * 2 / 3});
  recorder.run().title = "MSG2 is lost: the program on B reads " + got;
  return recorder.finish(line.now());
}

}  // namespace coterie::labs::lossy
