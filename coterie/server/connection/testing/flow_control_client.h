// For tests of flow control: a client that may write all of its pipeline before it reads the first
// reply, through socket buffers that hold little; what it asks, and under which limits; and what it
// must be answered.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/connection/testing/test_client.h"

namespace coterie::server {

// A client behind a connection whose socket buffers hold so many bytes each way. Both ends do what
// real ones do: server/serve/clients/client_connection.cc, and a library's pipeline.
class PipelineClient final : public StreamHost {
 public:
  struct Way {
    size_t to_server_max = 1'000, to_client_max = 1'000;
    size_t read_max = 1'000;   // that the server takes in a turn
    bool writes_first = true;  // else it reads whenever something is there
  };

  PipelineClient(Hub& hub, const Way& way, std::string pipeline)
      : way_(way),
        pipeline_(std::move(pipeline)),
        connection_(hub.accept("127.0.0.1:50001", *this)) {}
  ~PipelineClient() { leave(); }
  PipelineClient(const PipelineClient&) = delete;
  PipelineClient& operator=(const PipelineClient&) = delete;

  void touch() override {}
  size_t unsent_bytes() const override { return unsent_.size(); }

  // Each returns whether anything has moved.
  bool client_works() {
    const size_t written =
        std::min(pipeline_.size() - written_, way_.to_server_max - to_server_.size());
    to_server_.append(pipeline_, written_, written);
    written_ += written;
    if (way_.writes_first && written_ < pipeline_.size()) return written > 0;
    received += to_client_;
    return !std::exchange(to_client_, {}).empty() || written > 0;
  }
  bool server_reads() {
    if (connection_ == nullptr || connection_->closed() || !connection_->wants_input())
      return false;
    const std::string bytes = to_server_.substr(0, way_.read_max);
    if (bytes.empty()) return false;
    to_server_.erase(0, bytes.size());
    connection_->on_bytes(bytes);
    return true;
  }
  bool server_sends() {
    if (connection_ == nullptr) return false;
    if (connection_->cut_off()) return leave(), true;
    if (unsent_.empty()) {
      for (const Payload& piece : connection_->all_output()) unsent_ += piece.view();
      connection_->all_output().clear();
    }
    const size_t sent = std::min(unsent_.size(), way_.to_client_max - to_client_.size());
    to_client_.append(unsent_, 0, sent);
    unsent_.erase(0, sent);
    if (sent > 0) connection_->on_sent();
    if (connection_->closed() && unsent_.empty()) return leave(), true;
    return sent > 0;
  }
  void leave() {
    if (connection_ != nullptr) connection_->on_disconnect();
    connection_.reset();
    unsent_.clear();
  }
  bool gone() const { return connection_ == nullptr; }
  bool has_written_all() const { return written_ == pipeline_.size(); }

  // For a failure.
  std::string state(const Hub& hub) const {
    return fmt::format("unread {}, unsent {}, under way {}, input {}, {}{}{}", to_server_.size(),
                       unsent_.size(), connection_->pipeline().replies().size(),
                       connection_->input_bytes(), connection_->wants_input() ? "reads " : "",
                       hub.scheduler().overloaded() ? "overloaded " : "",
                       hub.clients().input().full() ? "input full" : "");
  }

  std::string received;

 private:
  const Way way_;
  const std::string pipeline_;
  size_t written_ = 0;
  std::string to_server_, unsent_, to_client_;
  std::unique_ptr<Connection> connection_;
};

using Commands = std::vector<std::vector<std::string>>;

// Commands on keys of its own, so that the replies do not depend on others. The largest value has
// less than 2 to the power of `doublings` bytes.
inline Commands draw_commands(Random& random, const std::string& key, uint64_t doublings = 12) {
  const size_t largest = size_t{1} << random.below(doublings);
  const auto text = [&] { return std::string(random.below(largest + 1), 'v'); };
  Commands commands;
  bool queueing = false;
  for (uint64_t i = 1 + random.below(150); i > 0; --i) {
    switch (random.below(8)) {
      case 0:
        commands.push_back({"SET", key, text()});
        break;
      case 1:
        commands.push_back({"ECHO", text()});
        break;
      case 2:
        commands.push_back({"MGET", key, key, key, "none"});
        break;
      case 3:
        commands.push_back({queueing ? "EXEC" : "MULTI"});
        queueing = !queueing;
        break;
      case 4:
        commands.push_back({"RPUSH", key + "-list", text(), text()});
        commands.push_back({"BLPOP", key + "-list", "0"});
        break;
      case 5:
        commands.push_back({"HELLO", random.chance(0.5) ? "3" : "2", "SETNAME", "me"});
        break;
      default:
        commands.push_back({"GET", key});
        break;
    }
  }
  if (queueing) commands.push_back({"EXEC"});
  return commands;
}

// What the same commands are answered one by one, with nothing in the way.
inline std::string answers_to(const Commands& commands) {
  StateNode node;
  TestClient client(node.hub);
  std::string answers;
  for (const auto& words : commands) answers += node.call(client, words);
  return answers;
}

// HELLO tells the connection's number.
inline std::string without_ids(std::string replies) {
  for (size_t at = 0; (at = replies.find("$2\r\nid\r\n:", at)) != replies.npos;) {
    at += 9;
    replies.erase(at, replies.find('\r', at) - at);
  }
  return replies;
}

inline size_t draw_size(Random& random, size_t least, size_t doublings) {
  return least + random.below(size_t{1} << random.below(doublings));
}

// `tight`: clients may come to the limits of what waits for them.
inline ConnectionLimits draw_limits(Random& random, bool tight) {
  ConnectionLimits limits;
  limits.commands_per_turn_max = draw_size(random, 1, 6);
  limits.commands_resumed_per_turn_max = draw_size(random, 1, 6);
  limits.unanswered_max = draw_size(random, 1, 6);
  limits.unanswered_bytes_max = draw_size(random, 1, 12);
  limits.pending_bytes_max = draw_size(random, 1, 12);
  limits.held_input_bytes_max = draw_size(random, 1, 12);
  limits.input.total_bytes_max = draw_size(random, 1, 14);
  limits.input.free_bytes = draw_size(random, 1, 8);
  if (tight) limits.output_bytes_max = draw_size(random, 500, 16);
  if (tight) limits.clients_bytes_max = draw_size(random, 500, 17);
  return limits;
}

inline testing::AssertionResult same(const std::string& received, const std::string& expected) {
  if (received == expected) return testing::AssertionSuccess();
  const auto differ =
      std::mismatch(received.begin(), received.end(), expected.begin(), expected.end());
  const auto from = static_cast<size_t>(differ.first - received.begin());
  return testing::AssertionFailure()
         << received.size() << " bytes of " << expected.size() << "; from byte " << from << " '"
         << received.substr(from, 60) << "' for '" << expected.substr(from, 60) << "'; ";
}

}  // namespace coterie::server
