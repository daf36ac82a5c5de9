// COTERIE IMPORT in the state, and the export as an RDB file.
#include <gtest/gtest.h>

#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/rdb/rdb_file.h"
#include "coterie/server/state/rdb_export.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

class Imports : public ::testing::Test {
 protected:
  using Words = LogDriver::Words;

  std::string ask(const Words& words) { return log.run(words); }
  std::string control(Words words) {
    words.insert(words.begin(), "#" + std::to_string(import_number));
    return ask(words);
  }
  std::string step(const std::vector<Words>& commands) {
    Words words = {"STEP", "me", std::to_string(record().step + 1), "here"};
    for (const Words& command : commands) {
      words.insert(words.end(), {"0", std::to_string(command.size())});
      words.insert(words.end(), command.begin(), command.end());
    }
    return control(words);
  }
  void begin() { ASSERT_TRUE(control({"BEGIN", "me", "source", "RESUME"}).starts_with('%')); }
  const ImportRecord& record() const { return *log.state.data().current_import; }
  uint64_t stored() const { return log.state.data().keyspace.records(0); }

  std::string exported(size_t piece_bytes, size_t* largest = nullptr) {
    RdbExport file(log.state.data(), true);
    std::string bytes;
    while (!file.complete()) {
      const std::string piece = file.next(piece_bytes);
      EXPECT_TRUE(bytes.empty() || !piece.empty());
      if (largest != nullptr) *largest = std::max(*largest, piece.size());
      bytes += piece;
    }
    return bytes;
  }

  const std::string none_failed = "*2\r\n:0\r\n$0\r\n\r\n";
  SessionDriver log;
};

TEST_F(Imports, ExpiredKeysAndFieldsAreHiddenFromClientsButKeptForTheSource) {
  begin();
  EXPECT_EQ(step({{"SET", "k", "1", "PXAT", "2000"},
                  {"SET", "left", "1", "PXAT", "2000"},
                  {"HSETEX", "h", "PXAT", "2000", "FIELDS", "1", "f", "1"}}),
            none_failed);
  const std::string dump = ask({"DUMP", "h"});
  const size_t begins = dump.find('\n') + 1;
  log.stamp(5'000);
  EXPECT_EQ(ask({"EXISTS", "k", "h", "left"}), ":0\r\n");
  EXPECT_GT(log.state.next_deadline_ms(), 5'000);
  EXPECT_EQ(step({{"INCR", "k"},
                  {"PERSIST", "k"},
                  {"HINCRBY", "h", "f", "1"},
                  {"HPERSIST", "h", "FIELDS", "1", "f"},
                  {"RESTORE", "r", "3000", dump.substr(begins, dump.size() - begins - 2), "ABSTTL"},
                  {"HPERSIST", "r", "FIELDS", "1", "f"},
                  {"PEXPIRE", "r", "1000"}}),
            none_failed);
  EXPECT_EQ(ask({"GET", "k"}) + ask({"HGET", "h", "f"}) + ask({"HGET", "r", "f"}),
            bulk("2") + bulk("2") + bulk("1"));
  EXPECT_EQ(ask({"PEXPIRETIME", "r"}), ":6000\r\n");
  EXPECT_EQ(stored(), 4u);
  EXPECT_EQ(control({"END", "me"}), "+OK\r\n");
  log.stamp(5'001);
  EXPECT_EQ(stored(), 3u);
}

TEST_F(Imports, AnAbandonedOneLapses) {
  begin();
  step({{"SET", "k", "1", "PXAT", "2000"}});
  log.stamp(log.now_ms + ImportRecord::silence_ms_max);
  EXPECT_EQ(stored(), 0u);
  EXPECT_TRUE(step({{"SET", "k", "1"}}).starts_with("-IMPORTLOST"));
  control({"BEGIN", "again", "source", "RESUME"});
  EXPECT_EQ(record().position, "");
}

TEST_F(Imports, OneThatIsAloneBarsWritersUntilItEndsAndDoesNotLapse) {
  ask({"BLPOP", "jobs", "0"});
  control({"BEGIN", "me", "source", "RESTART", "ALONE"});
  log.stamp(log.now_ms + ImportRecord::silence_ms_max);
  EXPECT_EQ(step({{"DEL", "jobs"}, {"RPUSH", "jobs", "a"}}), none_failed);
  for (const Words& write : {Words{"LPOP", "jobs"}, Words{"ONCE", "c", "1", "LPOP", "jobs"},
                             Words{"EVAL", "return redis.call('LPOP', 'jobs')", "0"}})
    EXPECT_NE(ask(write).find("READONLY an import"), std::string::npos) << write[0];
  EXPECT_EQ(ask({"FT.CREATE", "i", "SCHEMA", "f", "TAG"}), "+OK\r\n");
  EXPECT_EQ(log.reloaded().digest(), log.state.digest());
  control({"END"});
  EXPECT_EQ(ask({"LPOP", "jobs"}), bulk("a"));
}

TEST_F(Imports, WritesOfOthersAndFailedCommandsAreRemembered) {
  begin();
  step({{"SET", "k", "text"}});
  EXPECT_FALSE(record().shared);
  ask({"SET", "other", "1"});
  EXPECT_EQ(step({{"INCR", "k"}, {"JSON.SET", "j"}, {"ONCE", "a", "1", "PING"}, {"SET", "l", "1"}}),
            "*2\r\n:3\r\n" + bulk("INCR k: ERR value is not an integer or out of range"));
  EXPECT_EQ(ask({"GET", "l"}), bulk("1"));
  EXPECT_TRUE(record().shared);
  EXPECT_EQ(log.reloaded().digest(), log.state.digest());
  step({{"FLUSHALL"}});
  EXPECT_FALSE(record().shared);
}

TEST_F(Imports, MalformedStepsChangeNothing) {
  begin();
  for (const Words& rest : std::vector<Words>{{"0", "3", "SET", "k"},
                                              {"16", "3", "SET", "k", "v"},
                                              {"0", "3", "SET", "k", "v", "0"},
                                              {"0", "-1", "SET"}}) {
    Words words = {"STEP", "me", "1", "here"};
    words.insert(words.end(), rest.begin(), rest.end());
    EXPECT_EQ(control(words), "-ERR syntax error\r\n");
  }
  const std::string too_long(ImportRecord::position_bytes_max + 1, 'x');
  EXPECT_EQ(control({"STEP", "me", "1", too_long}), "-ERR syntax error\r\n");
  EXPECT_TRUE(control({"BEGIN", too_long, "source", "RESUME"}).starts_with("-ERR"));
  EXPECT_TRUE(control({"END", "another"}).starts_with("-IMPORTLOST"));
  EXPECT_EQ(record().step + stored(), 0u);
}

TEST_F(Imports, AnExportHasTheOldestVersionThatHoldsTheData) {
  const auto header = [&] { return exported(100).substr(0, rdb::file_header_bytes); };
  ask({"SET", "k", "v"});
  EXPECT_EQ(header(), "REDIS0009");
  ask({"XADD", "s", "1-1", "f", "v"});
  EXPECT_EQ(header(), "REDIS0010");
  ask({"HSETEX", "h", "PX", "1000", "FIELDS", "1", "f", "v"});
  EXPECT_EQ(header(), "REDIS0012");
  ask({"XADD", "s", "2-1", "f", std::string(16'378, 'x')});
  EXPECT_EQ(header(), "REDIS0014");
}

TEST_F(Imports, AnExportComesInSmallPiecesAndIsFrozen) {
  for (int i = 0; i < 200; ++i) ask({"RPUSH", "list", std::string(5'000, 'x')});
  size_t largest = 0;
  const std::string before = exported(10'000, &largest);
  EXPECT_GT(before.size(), 1'000'000u);
  EXPECT_LT(largest, 40'000u);
  RdbExport file(log.state.data(), true);
  std::string bytes;
  for (; !file.complete(); ask({"LPOP", "list"})) bytes += file.next(10'000);
  EXPECT_TRUE(bytes == before);
}

}  // namespace
}  // namespace coterie::state
