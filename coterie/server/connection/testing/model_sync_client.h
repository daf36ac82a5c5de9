// For tests only: a Redis that follows, as far as a primary can tell. Its data are a State whose time stands
// still, because a replica lets nothing expire by itself.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/connection/testing/test_client.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/rdb/rdb_file.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/visible_data.h"

namespace coterie::server {

class ModelSyncClient {
 public:
  std::optional<TestClient> link;
  std::string history = "?";
  uint64_t offset = 0, full_copies = 0, resumptions = 0;
  std::map<std::string, uint64_t> executed;  // by name
  std::function<void()> on_changed;          // after a file or a transaction
  // Whether it drops a transaction, as Redis does if it lacks one of its commands.
  std::function<bool(const std::vector<std::vector<std::string>>&)> drops;

  const state::StateData& data() const { return log_.state.data(); }

  void connect(Hub& hub) {
    link.emplace(hub);
    stage_ = Stage::answer;
    in_flight_.clear(), input_.clear(), queued_.clear();
    parser_.emplace();
    EXPECT_EQ(link->call({"REPLCONF", "listening-port", "6379"}), "+OK\r\n");
    link->call({"REPLCONF", "ip-address", "redis-8.8+json+accept-loss"});
    link->call({"REPLCONF", "capa", "eof", "capa", "psync2"});
    link->ask({"PSYNC", history, std::to_string(offset + 1)});
  }

  // Redis acknowledges its offset unasked, every second.
  void pass_time(Instant now) {
    if (!link || link->closed() || stage_ != Stage::commands) return;
    if (now - acknowledged_at_ < seconds(1)) return;
    acknowledged_at_ = now;
    acknowledge();
  }

  void receive(size_t bytes_max) {
    if (link->closed()) return link.reset();
    in_flight_ += link->take();
    input_ += in_flight_.substr(0, bytes_max);
    in_flight_.erase(0, bytes_max);
    link->unsent = in_flight_.size();
    if (stage_ == Stage::answer) read_answer();
    if (stage_ == Stage::file) read_file();
    if (stage_ == Stage::commands) read_commands();
  }

 private:
  enum class Stage : uint8_t { answer, file, commands };
  using Command = std::vector<std::string>;

  void read_answer() {
    const size_t end = input_.find('\n');
    if (end == input_.npos) return;
    std::string word;
    std::istringstream(input_.substr(0, end)) >> word >> new_history_ >> new_offset_;
    input_.erase(0, end + 1);
    if (word.starts_with('-')) return link.reset();
    stage_ = word == "+CONTINUE" ? Stage::commands : Stage::file;
    if (stage_ == Stage::commands) history = new_history_, ++resumptions;
  }

  void read_file() {
    constexpr size_t mark_bytes = 40, header_bytes = 47;
    input_.erase(0, input_.find_first_not_of('\n'));
    if (input_.size() < header_bytes + mark_bytes ||
        !input_.ends_with(input_.substr(5, mark_bytes)))
      return;
    load(std::exchange(input_, {}).substr(header_bytes + state::rdb::file_header_bytes));
    history = new_history_, offset = new_offset_, ++full_copies;
    stage_ = Stage::commands;
    on_changed();
    acknowledge();
  }

  void load(const std::string& items) {
    namespace rdb = state::rdb;
    log_ = {};
    log_.now_ms = 1, log_.acknowledge_all = true;
    session_ = log_.open(1);
    rdb::Reader in(items);
    uint64_t deadline_ms = 0;
    for (uint8_t code = in.byte(); code != rdb::opcode_end; code = in.byte()) {
      if (code == rdb::opcode_auxiliary) {
        in.string(), in.string();
      } else if (code == rdb::opcode_library) {
        execute({"FUNCTION", "LOAD", in.string()});
      } else if (code == rdb::opcode_database) {
        db_ = static_cast<uint8_t>(in.length());
      } else if (code == rdb::opcode_deadline_ms) {
        deadline_ms = in.little_endian(8);
      } else {
        const std::string key = in.string();
        const state::Value value = state::read_value(in, code, rdb::version_of_redis_8_8, 1);
        ASSERT_TRUE(in.ok()) << key;
        state::Dump dump(value, 1);
        while (!dump.advance(1'000)) {
        }
        execute(
            {"RESTORE", key, std::to_string(std::exchange(deadline_ms, 0)), dump.take(), "ABSTTL"});
      }
    }
  }

  // As in Redis, the offset never stands within a transaction.
  void read_commands() {
    parser_->feed(input_);
    for (; parser_->next() == resp::RequestParser::Outcome::complete; parser_->consume()) {
      const Command words(parser_->words().begin(), parser_->words().end());
      if (queued_.empty() && words[0] != "MULTI") {
        ASSERT_EQ(words[0], "REPLCONF");
        acknowledge();
        offset += request(words).size();
        continue;
      }
      queued_.push_back(words);
      if (words[0] != "EXEC") continue;
      const bool is_dropped = drops && drops(queued_);
      uint64_t bytes = 0;
      for (const Command& one : std::exchange(queued_, {})) {
        if (!is_dropped) execute(one);
        bytes += request(one).size();
      }
      offset += bytes;
      if (!is_dropped) on_changed();
    }
    parser_->keep_rest();
    input_.clear();
  }

  void execute(const Command& words) {
    ++executed[words[0]];
    if (words[0] == "SELECT") {
      db_ = static_cast<uint8_t>(std::stoi(words[1]));
    } else if (words[0] == "REPLCONF") {
      acknowledge();
    } else if (words[0] != "MULTI" && words[0] != "EXEC") {
      const std::string reply = log_.run(session_, words, db_);
      EXPECT_FALSE(reply.starts_with('-')) << words[0] << " " << words[1] << ": " << reply;
    }
  }
  void acknowledge() { link->ask({"REPLCONF", "ACK", std::to_string(offset)}); }

  state::LogDriver log_;
  SessionId session_;
  uint8_t db_ = 0;
  Stage stage_ = Stage::answer;
  std::string in_flight_, input_, new_history_;
  uint64_t new_offset_ = 0;
  Instant acknowledged_at_;
  std::optional<resp::RequestParser> parser_;
  std::vector<Command> queued_;
};

}  // namespace coterie::server
