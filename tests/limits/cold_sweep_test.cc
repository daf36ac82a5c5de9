// Runs every command of the table on stored values of three times the memory that it may take. The allocator
// measures the peak. Replies and digests must equal those of a state that has all values in memory.
//
// A new command is included by its synopsis. If no request for it succeeds, add one in wide_requests.cc.
#include <cstdio>
#include <map>

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <jemalloc/jemalloc.h>
#include <unistd.h>

#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/rewrite_budget.h"
#include "coterie/server/state/testing/log_driver.h"
#include "tests/limits/wide_requests.h"

namespace coterie::state::wide {
namespace {

constexpr uint64_t memory_bytes = family_bytes / 3, ceiling_bytes = memory_bytes / 8 * 3;
constexpr uint64_t changed_bytes_max = memory_bytes / 8;

class StorageInFile final : public ValueStorage {
 public:
  ~StorageInFile() override { std::fclose(file_); }

  bool write(StoredValue& value, std::string_view content) override {
    if (!value.is_missing) return true;
    if (is_full) return false;
    EXPECT_EQ(pwrite(fileno(file_), content.data(), content.size(), end), std::ssize(content));
    value.place = {1, end, static_cast<uint32_t>(content.size())};
    value.is_missing = false;
    end += value.place.bytes;
    return true;
  }
  bool try_load(StoredValue& value) override {
    std::string content(value.place.bytes, '\0');
    return pread(fileno(file_), content.data(), content.size(), value.place.offset) > 0 &&
           value.table->fill(value, content);
  }
  void load(StoredValue& value) override { ASSERT_TRUE(try_load(value)); }

  bool is_full = false;
  uint32_t end = 0;

 private:
  std::FILE* file_ = std::tmpfile();
};

struct Setting {
  enum Wrapping { alone, transaction, script };

  const char* name;
  Wrapping wrapping;
  bool has_feed = false, disk_is_full = false;
  uint16_t feature_level = feature_level_known;
};

void PrintTo(const Setting& setting, std::ostream* out) { *out << setting.name; }

class ColdSweep : public ::testing::TestWithParam<Setting> {
 protected:
  ~ColdSweep() override { values_->close(); }

  void prepare(const Family& family) {
    plain_ = cold_ = {};
    reclaim_all();
    plain_.acknowledge_all = true;
    plain_.feature_level = GetParam().feature_level;
    session_ = plain_.open(1);
    for (const Words& request : requests_to_fill(family))
      ASSERT_NE(plain_.run(session_, request)[0], '-') << request[0];
    plain_.run(session_,
               {"feed", "create", "changes", "PREFIX", GetParam().has_feed ? "{k}" : "none"});
    plain_.apply(
        block_of({}, {encoded({"#12", std::to_string(ceiling_bytes)}), encoded({"#1900", "1"})}));
    if (GetParam().has_feed) plain_.run(session_, {"#8", "maxmemory", "1000000000"});
    cold_ = plain_;
    storage_.is_full = false;
    ValueSweep(*values_, ValueSweep::Goal::store)
        .step(cold_.state.store_values_in(values_), INT64_MAX);
    ASSERT_GE(cold_.state.memory_bytes(), 3 * memory_bytes) << family.name;
    storage_.is_full = GetParam().disk_is_full;
  }

  void set_ceiling(uint64_t bytes) {
    for (LogDriver* log : {&plain_, &cold_})
      log->apply(block_of({}, {encoded({"#12", std::to_string(bytes)})}));
  }

  static std::vector<std::string> wrap(const std::vector<Words>& requests) {
    std::vector<std::string> each;
    Words script{"eval",
                 "local n = ARGV[1] for i = 2, #ARGV, n do redis.pcall(unpack(ARGV, i, i + n - 1)) "
                 "end return 1",
                 "0", std::to_string(requests[0].size())};
    for (const Words& request : requests) {
      each.push_back(encoded(request));
      script.insert(script.end(), request.begin(), request.end());
    }
    if (GetParam().wrapping == Setting::alone) return each;
    if (GetParam().wrapping == Setting::script) return {encoded(script)};
    return {encoded({"#5", encode_guards({}), fmt::format("{}", fmt::join(each, ""))})};
  }

  // None: it must go through the log.
  static std::optional<Reply> read(const State& state, const std::string& encoding) {
    const CommandView request = CommandView::trusted(encoding);
    const CommandDefinition& command = *command_by_number(request.command());
    std::vector<std::string_view> args;
    request.args(args);
    if (class_of_request(command, args) != CommandClass::read) return std::nullopt;
    return state.read(command, 0, args);
  }

  // Returns a digest of the replies and the state. As a leader would, it limits rewrites to what memory has left.
  uint64_t run(LogDriver log, const std::vector<std::string>& commands,
               std::vector<uint64_t>& limits) {
    Digest digest;
    for (size_t i = 0; i < commands.size(); ++i) {
      if (const auto reply = read(log.state, commands[i])) {
        digest.add(reply->view());
        continue;
      }
      const uint64_t changed = log.state.data().keyspace.footprint().unstored,
                     last = log.last(session_);
      if (i == limits.size())
        limits.push_back(changed_bytes_max - std::min(changed_bytes_max, changed));
      const std::string limit = GetParam().disk_is_full
                                    ? block_of({}, {encoded({"#1901", std::to_string(limits[i])})})
                                    : "";
      log.apply(limit +
                block_of({.session = session_, .first_number = last + 1, .acknowledged = last},
                         {commands[i]}));
      for (const SessionReply& one : log.effects.replies) digest.add(one.reply.view());
    }
    if (GetParam().wrapping == Setting::script) {
      ++scripts_;
      if (log.reply_of(session_, log.last(session_)) != ":1\r\n") ++stopped_scripts_;
    }
    digest.add(log.state.digest());
    return digest.value();
  }

  void sweep(const std::vector<Words>& requests) {
    const std::vector<std::string> commands = wrap(requests);
    values_->limits = {.cache_bytes_max = memory_bytes / 16,
                       .unstored_bytes_max = changed_bytes_max,
                       .changing_bytes_max = memory_bytes / 16};
    values_->trim();
    const uint32_t end = storage_.end;
    std::vector<uint64_t> limits;
    ASSERT_EQ(mallctl("thread.peak.reset", nullptr, nullptr, nullptr, 0), 0);
    const uint64_t digest = run(cold_, commands, limits);
    uint64_t peak_bytes = 0;
    size_t size = sizeof peak_bytes;
    ASSERT_EQ(mallctl("thread.peak.read", &peak_bytes, &size, nullptr, 0), 0);
    EXPECT_LE(peak_bytes, memory_bytes);
    EXPECT_EQ(digest, run(plain_, commands, limits));
    reclaim_all();
    storage_.end = end;
  }

  // Returns whether any form is valid. A refusal for its size counts as that.
  bool sweep(const CommandDefinition& command, const Family& family) {
    bool is_any_valid = false;
    for (const Words& form : forms_of(command)) {
      SCOPED_TRACE(fmt::format("{} on {}", fmt::join(form, " "), family.name));
      std::vector<Words> requests = requests_of(form, family);
      const StateData& data = plain_.state.data();
      std::ranges::replace(requests[0], std::string("@position"),
                           feed_position(data, data.feeds->all[0]));
      // The heap of scripts is apart from the allocator's, and the usual ceiling would end them early.
      const bool is_loop = GetParam().wrapping == Setting::script && requests.size() > 1;
      set_ceiling(is_loop || command.reach == Reach::script ? 0 : ceiling_bytes);
      LogDriver probe = plain_;
      if (command.has(trait_of_views)) {
        const Words open{"view", "open"};
        const std::string id = id_of_view(probe.run(session_, open));
        for (Words& request : requests) std::ranges::replace(request, std::string("@view"), id);
        if (GetParam().wrapping == Setting::alone) requests.insert(requests.begin(), open);
      }
      const auto of_read = read(probe.state, encoded(requests.back()));
      const std::string reply = of_read ? of_read->text() : probe.run(session_, requests.back());
      is_any_valid |= !reply.starts_with('-') || reply.starts_with("-OOM") ||
                      reply.find("too large") != reply.npos;
      if (!reply.starts_with("-ERR syntax") && !reply.starts_with("-WRONGTYPE")) sweep(requests);
    }
    return is_any_valid;
  }

  static std::string id_of_view(const std::string& reply) {
    const size_t end = reply.find('\r', reply.find('-')), begin = reply.rfind('\n', end) + 1;
    return reply.substr(begin, end - begin);
  }

  StorageInFile storage_;
  std::shared_ptr<StoredValues> values_ = std::make_shared<StoredValues>(&storage_);
  LogDriver plain_, cold_;
  SessionId session_;
  int scripts_ = 0, stopped_scripts_ = 0;
};

TEST_P(ColdSweep, EveryCommandStaysWithinTheMemory) {
  std::map<const CommandDefinition*, bool> has_worked;
  for (const Family& family : families()) {
    // Below that level, a large collection counts against the ceiling, so it fits into memory.
    if (family.keys == 1 && family.groups != "stream" &&
        predates(GetParam().feature_level, Old::cold_collections))
      continue;
    ASSERT_NO_FATAL_FAILURE(prepare(family));
    for (const CommandDefinition* command : swept_commands()) {
      // On a full disk, a node lets nothing into the log that can add data. A transaction may come just before.
      if (GetParam().disk_is_full && GetParam().wrapping != Setting::transaction &&
          command->has(flag_denyoom))
        continue;
      if (is_known_at(*command, GetParam().feature_level) &&
          works_on(command_table().outer_of(*command), family))
        has_worked[command] |= sweep(*command, family);
    }
  }
  EXPECT_LE(stopped_scripts_, scripts_ / (GetParam().disk_is_full ? 3 : 8));
  EXPECT_GT(has_worked.size(), 150u);
  for (const auto& [command, worked] : has_worked)
    EXPECT_TRUE(worked || always_fails(*command))
        << command->name << " needs a valid form in wide_requests.cc";
}

constexpr Setting settings[] = {
    {"Alone", Setting::alone},
    {"InATransaction", Setting::transaction},
    {"InAScript", Setting::script},
    {.name = "UnderAFeed", .wrapping = Setting::transaction, .has_feed = true},
    {.name = "OnAFullDisk", .wrapping = Setting::alone, .disk_is_full = true},
    {.name = "InATransactionOnAFullDisk", .wrapping = Setting::transaction, .disk_is_full = true},
    {.name = "InAScriptOnAFullDisk", .wrapping = Setting::script, .disk_is_full = true},
    {.name = "InAnOlderLog",
     .wrapping = Setting::transaction,
     .has_feed = true,
     .feature_level = first_level_of(Old::bounded_loads) - 1}};

INSTANTIATE_TEST_SUITE_P(All, ColdSweep, ::testing::ValuesIn(settings),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace coterie::state::wide
