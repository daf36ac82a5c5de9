// See following_redis.h.
#include "coterie/tools/trial/side/scenes/following_redis.h"

#include <algorithm>
#include <set>
#include <sstream>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/server/resp/request_parser.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/rdb/rdb_file.h"

namespace coterie::trial {

namespace {

std::string describe_followed_file(std::string_view file) {
  namespace rdb = state::rdb;
  constexpr size_t checksum_bytes = 8;
  rdb::Reader in(file.substr(std::min(file.size(), rdb::file_header_bytes)));
  std::multiset<std::string> items;
  std::string deadline;
  uint64_t database = 0;
  for (uint8_t code = in.byte(); code != rdb::opcode_end && in.ok(); code = in.byte()) {
    if (code == rdb::opcode_auxiliary) {
      in.string(), in.string();
    } else if (code == rdb::opcode_library) {
      in.string();
      items.emplace("library");
    } else if (code == rdb::opcode_database) {
      database = in.length();
    } else if (code == rdb::opcode_deadline_ms) {
      deadline = fmt::format("@{}", in.little_endian(8));
    } else {
      items.insert(fmt::format("{}:{}{}", database, in.string(), std::exchange(deadline, {})));
      state::read_value(in, code, rdb::version_of_redis_8_8, 1);
    }
  }
  in.little_endian(checksum_bytes);
  if (!in.ok() || in.remaining() != 0) return "a malformed file";
  return fmt::format("file {} {}", file.substr(0, rdb::file_header_bytes), fmt::join(items, " "));
}

}  // namespace

std::string FollowingRedis::receive(Stage& stage, StagedSocket& socket, Duration patience,
                                    bool refuses) {
  std::optional<std::string> got;
  size_t seen = 0;
  const auto has_got = [&] {
    for (std::string& input = socket.received;
         !got && std::exchange(seen, input.size()) != input.size();) {
      input.erase(0, input.find_first_not_of('\n'));
      got = input.starts_with('*')   ? take_commands(stage, socket, refuses)
            : input.starts_with('$') ? take_file(stage, socket)
                                     : take_answer(socket);
    }
    return got || socket.is_closed;
  };
  stage.pass(patience, has_got);
  if (got && got->starts_with('[')) {
    // What Redis sends unasked a moment later. If the node is satisfied, it confirms the transaction.
    acknowledge(stage, socket);
    stage.pass(milliseconds(50), [&] { return !socket.received.empty(); });
    if (socket.received.starts_with("*3\r\n$8\r\nREPLCONF")) take_commands(stage, socket, false);
  }
  return got.value_or(socket.is_closed ? "closed" : "nothing");
}

std::optional<std::string> FollowingRedis::take_answer(StagedSocket& socket) {
  const size_t end = socket.received.find("\r\n");
  if (end == std::string::npos) return {};
  const std::string line = socket.received.substr(0, end);
  socket.received.erase(0, end + 2);
  if (!line.starts_with('+')) return line;
  std::string word;
  std::istringstream words(line.substr(1));
  words >> word >> history_;
  if (word == "FULLRESYNC") words >> offset_;
  follows_ = true;
  return history_.size() == 40 ? word : line;
}

std::optional<std::string> FollowingRedis::take_file(Stage& stage, StagedSocket& socket) {
  constexpr size_t mark_at = 5, mark_bytes = 40, header_bytes = mark_at + mark_bytes + 2;
  std::string& input = socket.received;
  if (input.size() < header_bytes || !input.starts_with("$EOF:")) return {};
  const size_t end = input.find(input.substr(mark_at, mark_bytes), header_bytes);
  if (end == input.npos) return {};
  const std::string file = input.substr(header_bytes, end - header_bytes);
  input.erase(0, end + mark_bytes);
  if (follows_) acknowledge(stage, socket);
  return describe_followed_file(file);
}

// As in Redis, the offset never stands within a transaction.
std::optional<std::string> FollowingRedis::take_commands(Stage& stage, StagedSocket& socket,
                                                         bool refuses) {
  resp::RequestParser parser;
  parser.feed(socket.received);
  std::vector<std::vector<std::string>> commands;
  for (; parser.next() == resp::RequestParser::Outcome::complete; parser.consume()) {
    commands.emplace_back(parser.words().begin(), parser.words().end());
    if (commands[0][0] != "MULTI" || commands.back()[0] == "EXEC") break;
  }
  if (commands.empty() || (commands[0][0] == "MULTI" && commands.back()[0] != "EXEC")) return {};
  std::string shown;
  size_t bytes = 0;
  for (const auto& words : commands) {
    bytes += encode_request(words).size();
    if (words[0] != "REPLCONF" && words[0] != "MULTI" && words[0] != "EXEC")
      shown += fmt::format("[{:.60}]", fmt::format("{}", fmt::join(words, " ")));
  }
  for (const auto& words : commands) {
    if (words[0] == "REPLCONF" && (!refuses || shown.empty())) acknowledge(stage, socket);
  }
  offset_ += static_cast<int64_t>(bytes);
  socket.received.erase(0, bytes);
  if (shown.empty()) return {};
  return commands[0][0] == "MULTI" ? shown : "outside a transaction " + shown;
}

void FollowingRedis::acknowledge(Stage& stage, StagedSocket& socket) const {
  stage.write(socket, encode_request({"REPLCONF", "ACK", std::to_string(offset_)}));
}

}  // namespace coterie::trial
