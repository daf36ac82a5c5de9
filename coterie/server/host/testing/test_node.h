// A whole node in a simulated world, whose clients are the test: it gives the node commands as words,
// without connections or RESP, and keeps the replies.
#pragma once

#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/host/node.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/scripting/long_scripts.h"

namespace coterie {

// The name of a command and its arguments. An internal command is named by numbered().
struct CommandWords {
  CommandWords(std::initializer_list<std::string_view> all) : words(all.begin(), all.end()) {}
  template <class Word>
  // NOLINTNEXTLINE(google-explicit-constructor): tests pass their lists of words as they are
  CommandWords(const std::vector<Word>& all) : words(all.begin(), all.end()) {}

  const state::CommandDefinition& definition() const;  // REQUIRES: there is such a command
  std::vector<std::string_view> args() const;

  std::vector<std::string> words;
};

std::string numbered(uint16_t command);

class TestNode final : public world::Process, public node::ClientSink {
 public:
  using Then = std::function<void(const std::string& reply)>;

  // Stops the process if the node cannot start.
  TestNode(world::World& world, const node::NodeOptions& options);

  node::Node* node() { return node_.get(); }  // nullptr: it could not start

  // Within a turn of the node only. These two go straight to the control group.
  node::Ticket write(const CommandWords& command);
  node::Ticket read(const CommandWords& command, bool stale = false);
  // These two go through the router, in the order of their connection. If there is a `then`, it gets
  // the reply instead of `replies`, in a later turn.
  node::Ticket write(uint64_t connection, const CommandWords& command, Then then = {});
  node::Ticket read(uint64_t connection, const CommandWords& command, bool stale = false);

  std::map<node::Ticket, std::string> replies;
  state::Activity activity;
  state::LongScripts scripts;

  state::Activity* key_activity() override { return &activity; }
  state::LongScripts* long_scripts() override { return &scripts; }
  void on_reply(node::Ticket ticket, Reply reply) override;
  void on_published(const Payload&, const Payload&) override {}
  void on_frame(NodeId from, Payload frame) override;
  void on_link(NodeId peer, world::LinkChange change) override;
  void on_slow_link(NodeId from) override;
  void on_wake() override {}
  void end_turn() override;

 private:
  world::World& world_;
  std::map<node::Ticket, Then> waiting_;
  std::vector<std::pair<Then, std::string>> answered_;
  std::unique_ptr<node::Node> node_;
};

}  // namespace coterie
