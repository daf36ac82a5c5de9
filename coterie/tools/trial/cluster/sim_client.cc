// See sim_client.h.
#include "coterie/tools/trial/cluster/sim_client.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/testing/inspect.h"

namespace coterie::trial {

namespace {
// How soon a client notices that its node's process is gone
constexpr Duration look_interval = milliseconds(50);
constexpr Duration hop = microseconds(100);  // to a node and back; equal, so that the order stays
constexpr double pieces_probability = 0.05;  // that a command arrives in two pieces
constexpr int64_t piece_us_max = 2'000;      // so much later its rest
constexpr size_t pushed_max = 10'000;        // messages kept until the next answer

}  // namespace

std::string encode_request(const std::vector<std::string>& words) {
  std::string bytes = fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words) bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  return bytes;
}

SimClient::SimClient(sim::Simulation& simulation, uint32_t number, std::vector<NodeId> nodes,
                     uint64_t seed, Promises* promises)
    : simulation_(simulation),
      promises_(promises),
      number_(number),
      nodes_(std::move(nodes)),
      seed_(seed),
      random_(seed) {
  at_ = nodes_[number % nodes_.size()];
}

ServedNode* SimClient::served() const { return static_cast<ServedNode*>(simulation_.process(at_)); }

void SimClient::begin(uint64_t number, NodeId node) {
  if (busy()) return;
  random_ = Random(mix_seed(seed_, number));
  if (!node || node == at_ || std::find(nodes_.begin(), nodes_.end(), node) == nodes_.end()) return;
  hang_up();
  at_ = node;
}

void SimClient::command(const workload::Step& step, Done done) {
  Command& command =
      under_way_.emplace_back(Command{++commands_, step.words, std::move(done), false, {}});
  asked_ = at_;
  simulation_.after(step.patience, [this, number = command.number] {
    if (std::ranges::contains(under_way_, number, &Command::number)) lost();
  });
  if (connected_ && same_incarnation()) return send(command);
  // It goes out when there is a connection, or ends with the others when they see that theirs has.
  if (under_way_.size() > 1) return;
  if (!step.same_connection) return connect();
  connected_ = false;
  simulation_.after({}, [this, number = command.number] {
    if (!under_way_.empty() && under_way_.front().number == number) lost();
  });
}

void SimClient::connect() {
  const uint64_t connection = ++connection_;
  parser_ = resp::ReplyParser({.line_bytes_max = SIZE_MAX});
  pushed_.clear();
  connected_ = false;
  const bool there = simulation_.poke(at_, [this, connection] {
    if (connection == connection_) connected(connection);
  });
  incarnation_ = simulation_.node(at_).incarnation();
  if (there) return look();
  simulation_.after(hop, [this, connection] {
    if (connection == connection_) lost();
  });
}

void SimClient::connected(uint64_t connection) {
  connected_ = true;
  if (make_tap_) tap_ = make_tap_(at_);
  sent_until_ = simulation_.now() + hop;
  const auto receive = [this, connection, node = at_](std::string bytes, bool closed) {
    const node::ControlGroup* answering =
        static_cast<ServedNode*>(simulation_.process(node))->node();
    const node::Replica* replica = answering == nullptr ? nullptr : node::inspect(answering);
    const Index applied = replica == nullptr ? Index() : replica->state().applied();
    simulation_.after(hop, [this, connection, bytes = std::move(bytes), closed, applied] {
      received(connection, bytes, closed, applied);
    });
  };
  node_number_ = served()->connect(fmt::format("127.0.0.1:{}", 10'000 + number_), receive);
  for (Command& command : under_way_) send(command);
}

void SimClient::send(Command& command) {
  if (under_way_.size() > 1) COTERIE_COVERAGE_MARK("simulated client sends a pipeline");
  command.sent = true;
  if (tap_) tap_->sent(command.words);
  if (promises_ != nullptr) command.asked = promises_->asked(command.words);
  sent_until_ = std::max(sent_until_, simulation_.now() + hop);
  std::string bytes = encode_request(command.words);
  if (random_.chance(pieces_probability)) {
    const size_t cut = 1 + random_.below(bytes.size() - 1);
    send_piece(bytes.substr(0, cut));
    sent_until_ = sent_until_ + microseconds(random_.between(1, piece_us_max));
    bytes.erase(0, cut);
  }
  send_piece(std::move(bytes));
  look();
}

void SimClient::send_piece(std::string bytes) {
  simulation_.at(sent_until_, [this, connection = connection_, bytes = std::move(bytes)]() mutable {
    // The node may have crashed and restarted: its new incarnation does not know this connection.
    if (connection != connection_ || !same_incarnation()) return;
    simulation_.poke(at_, [this, connection, bytes = std::move(bytes)] {
      if (connection == connection_ && same_incarnation()) served()->bytes(node_number_, bytes);
    });
  });
}

// A process that crashes closes its connections: the client sees that soon.
void SimClient::look() {
  if (std::exchange(looking_, true)) return;
  simulation_.after(look_interval, [this] {
    looking_ = false;
    if (under_way_.empty()) return;
    if (!same_incarnation()) return lost();
    look();
  });
}

bool SimClient::same_incarnation() const {
  return simulation_.running(at_) && simulation_.node(at_).incarnation() == incarnation_;
}

void SimClient::received(uint64_t connection, std::string_view bytes, bool closed, Index applied) {
  if (connection != connection_) return;
  parser_.feed(bytes);
  if (tap_) tap_->arrived(applied);
  while (connection == connection_) {
    auto value = parser_.next();
    COTERIE_ASSERT(value.has_value());
    if (!*value) break;
    if (workload::is_message(**value)) {
      if (tap_) tap_->pushed(**value);
      if (pushed_.size() < pushed_max) pushed_.push_back(std::move(**value));
    } else if (!under_way_.empty()) {
      answer(std::move(**value), applied);
    }
  }
  if (closed && connection == connection_) lost();
}

// Answers come in the order of the commands.
void SimClient::answer(resp::Value value, Index applied) {
  const Command command = std::move(under_way_.front());
  under_way_.pop_front();
  if (tap_) tap_->answered(value);
  if (promises_ != nullptr) promises_->answered(at_, applied, command.words, command.asked, value);
  command.done({std::move(value), true, connection_, std::exchange(pushed_, {})});
}

void SimClient::move_to(const std::vector<NodeId>& nodes) {
  nodes_ = nodes;
  if (std::find(nodes_.begin(), nodes_.end(), at_) == nodes_.end()) lost();
}

void SimClient::hang_up() {
  if (connected_ && same_incarnation()) {
    simulation_.poke(at_, [this, node = at_, incarnation = incarnation_, number = node_number_] {
      if (simulation_.node(node).incarnation() != incarnation) return;
      static_cast<ServedNode*>(simulation_.process(node))->disconnect(number);
    });
  }
  connected_ = false;
  ++connection_;
}

void SimClient::lost() {
  const uint64_t connection = connection_;
  hang_up();
  at_ = nodes_[random_.below(nodes_.size())];
  for (const Command& command : std::exchange(under_way_, {}))
    command.done({{}, command.sent, connection, std::exchange(pushed_, {})});
}

}  // namespace coterie::trial
