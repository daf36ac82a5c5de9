// See story.h.
#include "coterie/course/labs/08-lost-update/story.h"

#include <fmt/format.h>

#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/08-lost-update/host.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::lost {

namespace {

constexpr NodeId ann{2}, ben{3};
constexpr Duration way = milliseconds(100);

}  // namespace

lab::Story tell_views(bool numbered) {
  sim::MessageSimulator<Host> simulator({1, {sim::Delay::constant(way)}});
  lab::add_nodes(simulator, 3, [](NodeId self, Now now) {
    const guard::RetryPolicy policy{guard::Jitter::none, milliseconds(50), seconds(1), 5,
                                    milliseconds(400)};
    return Host({.self = self, .policy = policy}, now);
  });
  picture::RunRecorder story(3);
  picture::record(simulator, story, [](const Host::Message& message) {
    if (!message.answer) return picture::MessageName{"request", message.command.text()};
    const bool set = message.command.kind == Host::Command::Kind::set;
    return picture::MessageName{"answer", set ? "OK" : std::to_string(*message.answer)};
  });
  story.name(store_id, "store"), story.name(ann, "server A"), story.name(ben, "server B");
  lab::Story told;
  uint64_t views = 0;
  int64_t shown = 0;
  simulator.on_effects([&](NodeId node, const Host::Effects&) {
    const int64_t count = simulator.machine(store_id).count();
    if (node != store_id || count == shown) return;
    shown = count;
    story.stands(simulator.now(), store_id, picture::Standing::Role::other,
                 fmt::format("{} after {} view{}", count, views, views == 1 ? "" : "s"));
  });
  story.stands(simulator.now(), store_id, picture::Standing::Role::other, "0");
  const auto view = [&](NodeId server, Way how) {
    views += 1;
    simulator.input(server, Host::View{how});
  };
  const auto tell = [&](std::string text) {
    told.events.push_back({(simulator.now() - Instant{}).seconds(), 0, text});
    story.note(simulator.now(), store_id, std::move(text));
  };

  simulator.run_for(milliseconds(200));
  view(ann, Way::read_write);
  simulator.run_for(way / 2);
  view(ben, Way::read_write);
  simulator.run_for(milliseconds(600));
  tell("both wrote 1: a view is lost");

  for (const Way how : {Way::increment, numbered ? Way::numbered : Way::increment}) {
    simulator.run_for(milliseconds(500));
    simulator.set_path(store_id, ann, {sim::Delay::constant(way), 1});  // the next answer is lost
    view(ann, how);
    simulator.run_for(way * 2);
    simulator.set_path({sim::Delay::constant(way)});
    simulator.run_for(milliseconds(600));
    if (how == Way::numbered)
      tell("asked twice, known: counted once");
    else
      tell(views == 3 ? "counted twice: right by accident" : "counted twice again");
  }
  simulator.run_for(milliseconds(800));
  story.run().title = "Three ways to count a view";
  told.run = story.finish(simulator.now());
  return told;
}

}  // namespace coterie::labs::lost
