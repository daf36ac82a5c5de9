// See move.h.
#include "coterie/course/labs/30-names/move.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "coterie/course/algorithms/naming/registry.h"
#include "coterie/course/algorithms/naming/resolver.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/any_role.h"

namespace coterie::labs::discovery {

namespace {

using naming::Instance;
using naming::NamingMessage;
using Role = sim::AnyRole<naming::Registry, naming::Registrant, naming::Resolver>;

constexpr NodeId registry(1), client(2), old_address(3), new_address(4);
constexpr const char* service = "orders";

struct Call {
  naming::InstanceId meant_for;
};
struct Done {
  naming::InstanceId by;
};

// A role of service discovery, and beside it the calls of the application.
struct Process {
  using Message = std::variant<NamingMessage, Call, Done>;
  using Input = std::variant<Tick, Received<Message>, Role::Input, Outgoing<Message>>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    Role::Effects naming;
    std::optional<Done> done;
    void clear() { messages.clear(), naming.clear(), done.reset(); }
  };

  void step(Input&& input, Now now, Effects& out) {
    if (auto* received = std::get_if<Received<Message>>(&input)) {
      receive(received->from, std::move(received->message), now, out);
    } else if (auto* call = std::get_if<Outgoing<Message>>(&input)) {
      out.messages.push_back(std::move(*call));
    } else {
      auto* request = std::get_if<Role::Input>(&input);
      role.step(request != nullptr ? std::move(*request) : Tick{}, now, out.naming);
    }
    for (auto& one : out.naming.messages) out.messages.push_back({one.to, std::move(one.message)});
    out.naming.messages.clear();
  }
  void receive(NodeId from, Message&& message, Now now, Effects& out) {
    if (const auto* call = std::get_if<Call>(&message)) {
      const naming::InstanceId self = std::get<naming::Registrant>(role.role).instance();
      if (call->meant_for == self || !checks_identifier) out.messages.push_back({from, Done{self}});
    } else if (auto* inner = std::get_if<NamingMessage>(&message)) {
      role.step(Received<NamingMessage>{from, std::move(*inner)}, now, out.naming);
    } else {
      out.done = std::get<Done>(message);
    }
  }
  Instant next_deadline() const { return role.next_deadline(); }

  Role role;
  bool checks_identifier = true;
};

std::string list_text(const std::vector<Instance>& instances) {
  if (instances.size() != 1) return instances.empty() ? "nobody" : "A and B";
  return instances[0].address == old_address ? "A" : "B";
}

picture::MessageName name_of(const Process::Message& message) {
  const auto* inner = std::get_if<NamingMessage>(&message);
  if (inner == nullptr) return {std::holds_alternative<Call>(message) ? "call" : "reply", "", true};
  using Kind = NamingMessage::Kind;
  if (inner->kind == Kind::query) return {"query", inner->name + "?"};
  if (inner->kind == Kind::answer) return {"answer", list_text(inner->instances)};
  return {inner->kind == Kind::withdraw ? "withdraw" : "announce"};
}

class Experiment {
 public:
  Experiment(const Move& move, uint64_t seed, picture::RunRecorder* story)
      : move_(move), random_(seed), world_({.seed = seed}), story_(story) {
    if (story != nullptr) picture::record(world_, *story, name_of);
    world_.on_effects([this](NodeId, const Process::Effects& effects) { on_effects(effects); });
    world_.add(registry, [this](NodeId, Now now) {
      return Process{{naming::Registry({move_.lease, move_.time_to_live}, now)}};
    });
    naming::ResolverOptions options{.registry = registry,
                                    .avoid_for = move.lease + move.time_to_live};
    if (!move.uses_stale) options.stale_max = {};
    world_.add(client, [options](NodeId, Now) { return Process{{naming::Resolver(options)}}; });
    add_instance(old_address);
  }

  Calls run() {
    world_.run_for(milliseconds(10) + any_part_of(move_.lease / 3));
    // The resolver asks again at the first call that finds its answer expired.
    const Duration cycle = seconds(
        std::max<int64_t>(1, (move_.time_to_live + seconds(1) - nanoseconds(1)).ms() / 1000));
    const Instant changes_at = now() + seconds(1) + any_part_of(cycle);
    world_.at(changes_at, [this] { change(); });
    while (now() < changes_at + seconds(move_.watched_s())) {
      const Duration since = std::max(now() - changes_at, Duration{});
      if (!call_for_a_second()) calls_.failed.push_back(since);
    }
    return calls_;
  }
  Instant now() const { return world_.now(); }

 private:
  Duration any_part_of(Duration whole) { return {random_.between(0, whole.ns - 1)}; }

  // The first two processes that start are the service; a third is another one.
  void add_instance(NodeId address) {
    world_.add(address, [this](NodeId self, Now now) {
      started_ = started_.next();
      const char* name = started_.value <= 2 ? service : "billing";
      show(self, name, started_.value <= 2 ? started_.value : 4);
      return Process{{naming::Registrant({registry, name, started_, move_.lease / 3}, now)},
                     move_.checks_identifier};
    });
  }

  void change() {
    if (move_.change == Change::registry_down) return world_.crash(registry);
    add_instance(new_address);
    if (move_.change == Change::planned) {
      world_.after(milliseconds(10),
                   [this] { world_.input(old_address, Role::Input(naming::Withdraw{})); });
      const Duration drain = move_.drains ? move_.time_to_live : Duration{};
      return world_.after(milliseconds(20) + drain, [this] { world_.crash(old_address); });
    }
    world_.crash(old_address);
    if (move_.change == Change::address_reused) world_.restart(old_address);
  }

  bool call_for_a_second() {
    succeeded_ = false;
    if (move_.resolves_once && called_.id) {
      call(called_);
    } else {
      world_.input(client, Role::Input(naming::Resolve{service}));
    }
    world_.run_for(seconds(1));
    if (!succeeded_ && move_.reports_failures)
      world_.input(client, Role::Input(naming::Unreachable{service, called_.id}));
    return succeeded_;
  }

  void call(Instance instance) {
    called_ = instance;
    world_.input(client, Outgoing<Process::Message>{instance.address, Call{instance.id}});
  }

  void on_effects(const Process::Effects& effects) {
    for (const naming::Resolved& one : effects.naming.resolved) {
      show_list(client, "calls ", one.instances, client_shown_);
      if (!one.instances.empty()) call(one.instances[random_.below(one.instances.size())]);
    }
    if (effects.done) {
      succeeded_ = effects.done->by == called_.id;
      calls_.misdelivered += succeeded_ ? 0 : 1;
    }
    if (story_ == nullptr || !world_.running(registry)) return;
    const auto& machine = std::get<naming::Registry>(world_.machine(registry).role.role);
    show_list(registry, "lists ", machine.listed(service), registry_shown_);
  }

  void show(NodeId node, const std::string& text, uint64_t colour) {
    if (story_ != nullptr)
      story_->stands(now(), node, picture::Standing::Role::other, text, colour);
  }
  void show_list(NodeId node, const char* verb, const std::vector<Instance>& list,
                 std::vector<Instance>& shown) {
    if (story_ == nullptr || list == shown) return;
    shown = list;
    uint64_t colour = 0;
    for (const Instance& one : list) colour += one.id.value;
    show(node, verb + list_text(list), colour);
  }

  Move move_;
  Random random_;
  sim::MessageSimulator<Process> world_;
  picture::RunRecorder* story_;
  naming::InstanceId started_;
  Instance called_;
  bool succeeded_ = false;
  Calls calls_;
  std::vector<Instance> client_shown_, registry_shown_;
};

}  // namespace

Calls observe(const Move& move, uint64_t seed) { return Experiment(move, seed, nullptr).run(); }

picture::Run tell(const Move& move, uint64_t seed) {
  picture::RunRecorder story(4);
  story.name(registry, "registry");
  story.name(client, "client");
  story.name(old_address, "A");
  story.name(new_address, "B");
  Experiment experiment(move, seed, &story);
  const size_t failed = experiment.run().failed.size();
  constexpr const char* changes[] = {"The service crashes at A and starts at B",
                                     "The service moves to B, and another service gets A",
                                     "The service starts at B, withdraws A, and then stops there",
                                     "The registry dies"};
  story.run().title = fmt::format("{}: {} {}", changes[static_cast<size_t>(move.change)], failed,
                                  failed == 1 ? "call fails" : "calls fail");
  return story.finish(experiment.now());
}

}  // namespace coterie::labs::discovery
