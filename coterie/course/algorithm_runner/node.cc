// See node.h.
#include "coterie/course/algorithm_runner/node.h"

#include <cerrno>
#include <cstdio>
#include <cstring>

#include <unistd.h>

#include "coterie/base/codec.h"
#include "coterie/base/text/readable.h"
#include "coterie/course/algorithm_runner/journal.h"
#include "coterie/course/algorithm_runner/lines.h"
#include "coterie/os/files.h"
#include "coterie/server/net/net_world.h"

namespace coterie::algorithm_runner {

namespace {

constexpr size_t waiting_messages_max = 1000;  // for one peer; later ones are lost
constexpr size_t event_bytes_shown = 500;

Result<void> write_whole_file(const std::string& path, const std::string& content) {
  const int error = os::replace_without_sync(path, path + ".part", content);
  if (error == 0) return {};
  return fail(Fault::io, fmt::format("{}: {}", path, std::strerror(error)));
}

class NodeProcess final : public world::Process {
 public:
  struct Parts {
    const Algorithm& algorithm;
    const Setup& setup;
    const std::string& folder;
    world::NetWorld& world;
    Journal& journal;
    Participant& participant;
    bool trace;
  };

  explicit NodeProcess(const Parts& parts) : parts_(parts), group_(to_wire(parts.setup.group)) {
    parts_.participant.begin(out_);
  }

  void on_frame(NodeId from, Payload frame) override {
    const auto place = static_cast<std::ptrdiff_t>(out_.events.size());
    const Result<std::string> kind = deliver(from, frame);
    if (!kind) {
      out_.events.push_back(
          fmt::format("dropped a frame from node {}: {}", from, kind.error().message));
    } else if (parts_.trace) {
      out_.events.insert(out_.events.begin() + place, fmt::format("<- node {}: {}", from, *kind));
    }
  }

  void on_link(NodeId peer, world::LinkChange change) override {
    if (change != world::LinkChange::outgoing_up) return;
    for (const Payload& message : std::exchange(waiting_[peer], {})) send({peer, message});
  }

  void on_wake() override {
    const Now now = parts_.world.now();
    if (parts_.participant.next_deadline() <= now.monotonic) parts_.participant.tick(now, out_);
  }

  void on_command(std::string_view line) {
    const auto [verb, argument] = split_first_word(line);
    if (parts_.participant.command(verb, std::string(argument), parts_.world.now(), out_)) return;
    const std::string_view known = parts_.algorithm.commands;
    out_.events.push_back(
        fmt::format("cannot do '{}' (commands: {})", line, known.empty() ? "none" : known));
  }

  void end_turn() override {
    outcome_ = carry_out(std::exchange(out_, {}));
    if (!outcome_) return parts_.world.stop("the node cannot write to its folder");
    parts_.world.wake_at(parts_.participant.next_deadline());
  }

  const Result<void>& outcome() const { return outcome_; }

 private:
  Result<std::string> deliver(NodeId from, const Payload& frame) {
    if (!from || from.value > parts_.setup.addresses.size() ||
        !frame.view().starts_with(group_.view()))
      return fail(Fault::corrupt, "it belongs to another group");
    const Payload message = frame.slice(group_.size(), frame.size() - group_.size());
    return parts_.participant.receive(from, message, parts_.world.now(), out_);
  }

  Result<void> carry_out(const Output& out) {
    COTERIE_CHECK(parts_.journal.append(out.records));
    for (const auto& [name, content] : out.files) {
      COTERIE_CHECK(write_whole_file(parts_.folder + "/" + name, content));
    }
    const Instant due = parts_.world.now().monotonic + parts_.algorithm.delay;
    for (const auto& message : out.messages)
      parts_.world.call_at(due, [this, message] { send(message); });
    for (const std::string& event : out.events) print_line(readable(event, event_bytes_shown));
    return {};
  }

  void send(const Outgoing<Payload>& outgoing) {
    const auto& [to, message] = outgoing;
    world::Network& network = parts_.world.network();
    if (group_.size() + message.size() > world::frame_bytes_max) {
      print_line(fmt::format("dropped a message for node {}: it is too large", to));
    } else if (to == parts_.setup.self) {
      on_frame(to, Payload::copy_of(group_.text() + message.text()));
    } else if (network.connected(to)) {
      network.send(to, {group_, message});
    } else if (parts_.algorithm.never_resends && waiting_[to].size() < waiting_messages_max) {
      waiting_[to].push_back(message);
    }
  }

  Parts parts_;
  Payload group_;
  Output out_;  // of this turn
  std::map<NodeId, std::vector<Payload>> waiting_;
  Result<void> outcome_;
};

}  // namespace

Result<void> run_node(const Algorithm& algorithm, const Setup& setup, const std::string& folder,
                      bool trace, const std::map<NodeId, std::string>& routes) {
  const size_t nodes = setup.addresses.size();
  COTERIE_CHECK(check_node_count(algorithm, nodes));
  world::NetOptions options;
  options.self = setup.self;
  for (size_t i = 0; i < nodes; ++i) options.nodes[NodeId(i + 1)] = setup.addresses[i];
  options.listen = options.nodes[setup.self];
  options.routes = routes;
  options.data_dir = folder;
  options.peers.backoff_most = milliseconds(200);  // below the algorithms' timeouts
  options.log.level = world::LogLevel::warning;
  COTERIE_TRY(net, world::NetWorld::open(options));  // locks the folder
  net->on_signal([&](int) { net->finish(0); });

  COTERIE_TRY(content, Journal::read(folder));
  COTERIE_TRY(journal, Journal::open(folder, content));
  if (!content.records.empty()) content.records.erase(content.records.begin());  // the setup
  COTERIE_TRY(participant, algorithm.start({setup.self, nodes, net->entropy(), net->now(),
                                            std::move(content.records)}));
  NodeProcess node({algorithm, setup, folder, *net, journal, *participant, trace});
  LineReader commands(net->poller(), STDIN_FILENO,
                      [&](std::string_view line) { node.on_command(line); });
  print_line(fmt::format("pid {} listens at {}", ::getpid(), options.listen));
  const world::End end = net->run(node);
  if (node.outcome() && !end.reason.empty()) return fail(Fault::refused, end.reason);
  return node.outcome();
}

}  // namespace coterie::algorithm_runner
