// Documents in the replicated state: beside other commands, in snapshots and dumps, under limits, and
// when they are large.
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/long_read.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/snapshot/partial_digest.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/random_json.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::state {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class Documents : public ::testing::Test, public SessionDriver {
 protected:
  Documents() { acknowledge_all = true; }

  std::string ask(const Words& words) { return reply_to(words).as_protocol(2).shown(); }
  const json::Node& root(const State& of) const {
    return of.data().keyspace.find(0, KeyPlace("k"), now_ms)->value.json().root();
  }
  // Wide, deep, and with a string that is longer than a frame of a snapshot.
  void set_large_document() {
    json::Node all = json::Node::object();
    for (int i = 0; i < 1'500; ++i) all.set(Bytes(std::to_string(i)), json::random_node(random, 3));
    all.set(Bytes("long"), json::Node::string(std::string(100'000, '"')));
    all.set(Bytes("deep"),
            json::parse(std::string(127, '[') + "1" + std::string(127, ']')).value());
    ASSERT_EQ(ask({"JSON.SET", "k", "$", json::print(all)}), "+OK");
  }

  Random random{1};
};

TEST_F(Documents, AreKeysLikeAnyOther) {
  ask({"JSON.SET", "k", "$", "{}"});
  ask({"PEXPIRE", "k", "500"});
  ask({"JSON.SET", "k", "$", "[1]"});
  EXPECT_EQ(ask({"PTTL", "k"}), ":500");
  EXPECT_EQ(ask({"TYPE", "k"}), "+ReJSON-RL");
  EXPECT_EQ(ask({"OBJECT", "ENCODING", "k"}), "$raw");
  EXPECT_EQ(ask({"JSON.DEBUG", "MEMORY", "k"}), ":99");
  EXPECT_EQ(ask({"SCAN", "0", "TYPE", "rejson-rl"}), "*[$0 *[$k ] ]");
  for (const Words& words : std::vector<Words>{{"GET", "k"},
                                               {"SORT", "k"},
                                               {"INCR", "k"},
                                               {"SINTER", "k"},
                                               {"ZUNION", "1", "k"},
                                               {"PFCOUNT", "k"},
                                               {"LPUSH", "k", "1"}})
    EXPECT_THAT(ask(words), StartsWith("-WRONGTYPE")) << words[0];
  ask({"COPY", "k", "copy"});
  ask({"RENAME", "copy", "other"});
  ask({"JSON.ARRPOP", "other"});
  EXPECT_EQ(ask({"JSON.MGET", "k", "other", "."}), "*[$[1] $[] ]");
  EXPECT_EQ(ask({"MOVE", "other", "1"}), ":1");
  stamp(now_ms + 500);
  EXPECT_EQ(state.keys(), 0u);
  EXPECT_EQ(state.data().keyspace.memory_bytes(), LogDriver().state.data().keyspace.memory_bytes());
}

TEST_F(Documents, NotifyWhatHasChanged) {
  ask({"#8", "notify-keyspace-events", "Ed"});
  const auto events_of = [&](const Words& words) {
    ask(words);
    std::string events;
    for (const Published& one : effects.published) events += one.channel.text().substr(15) + " ";
    return events;
  };
  EXPECT_EQ(events_of({"JSON.MSET", "k", "$", "[]", "other", "$", "1"}), "json.mset json.mset ");
  EXPECT_EQ(events_of({"JSON.ARRPOP", "k"}), "");
  EXPECT_EQ(events_of({"JSON.ARRAPPEND", "k", "$", "1", "2"}), "json.arrappend ");
  EXPECT_EQ(events_of({"JSON.FORGET", "k", "$[0]"}), "json.del ");
  EXPECT_EQ(events_of({"JSON.DEL", "k"}), "json.del ");
}

TEST_F(Documents, InScripts) {
  ask({"JSON.SET", "k", "$", "[1]"});
  const std::string add = "return redis.call('JSON.NUMINCRBY', 'k', '$[0]', 1)";
  EXPECT_EQ(ask({"EVAL", add, "1", "k"}), "$[2]");
  EXPECT_EQ(ask({"EVAL", "redis.setresp(3) " + add, "1", "k"}), "*[:3 ]");
  ask({"JSON.SET", "k", "$", fmt::format("[{}]", fmt::join(std::vector(5'000, 0), ","))});
  ask({"#8", "script-steps-max", "100000"});
  const uint64_t digest = root(state).digest();
  EXPECT_THAT(ask({"EVAL",
                   "redis.call('JSON.ARRPOP', 'k') for i = 1, 100 do redis.call('JSON.ARRINDEX', "
                   "'k', '$', 1) end",
                   "1", "k"}),
              HasSubstr("steps"));
  EXPECT_EQ(root(state).digest(), digest) << "the script was not undone";
}

TEST(DocumentsAtLevel7, AreUnknown) {
  SessionDriver old(7);
  EXPECT_THAT(old.run({"JSON.SET", "k", "$", "1"}), StartsWith("-ERR unknown command"));
  Dump dump(Value(ValueType::json), 0);
  dump.advance(1);
  EXPECT_EQ(old.run({"RESTORE", "k", "0", dump.take()}), "-ERR Bad data format\r\n");
  const LogDriver::Words rule = {"#13", "set", "ann", "(+@json)", "reset"};
  EXPECT_EQ(
      old.run(rule),
      "-ERR Error in ACL SETUSER modifier '(+@json)': Unknown command or category name in ACL\r\n");
  old.feature_level = 8;
  EXPECT_EQ(old.run(rule), "+OK\r\n");
}

TEST_F(Documents, ALargeOneComesBackFromASnapshotAndFromItsDump) {
  set_large_document();
  ask({"JSON.DEL", "k", "$['7','300']"});
  ask({"JSON.SET", "whole", "$", "[1.0,1]"});
  const std::string snapshot = snapshot_of(state, random);
  ASSERT_GT(snapshot.size(), 5 * snapshot::FrameWriter::tail_bytes_least);
  const Result<State> loaded = load(snapshot, random);
  ASSERT_TRUE(loaded) << loaded.error().message;
  EXPECT_TRUE(json::identical(root(*loaded), root(state)));
  EXPECT_EQ(loaded->memory_bytes(), state.memory_bytes());
  std::vector<unsigned> parts(state_parts);
  for (unsigned i = 0; i < state_parts; ++i) parts[i] = i;
  PartialDigest in_steps(*loaded, parts);
  std::optional<uint64_t> digest;
  int steps = 0;
  for (; !digest; ++steps) digest = in_steps.step(20'000);
  EXPECT_GT(steps, 20);
  EXPECT_EQ(digest, PartialDigest(state, parts).step(UINT64_MAX));

  ASSERT_EQ(ask({"RESTORE", "copy", "0", ask({"DUMP", "k"}).substr(1)}), "+OK");
  EXPECT_TRUE(ask({"JSON.GET", "copy"}) == ask({"JSON.GET", "k"}));
}

TEST_F(Documents, HaveTheDocumentedForms) {
  ask({"JSON.SET", "k", "$", R"({"a":[true,-2],"b":"x"})"});
  EXPECT_THAT(snapshot_of(state, random),
              HasSubstr(documented_example("document.md", "## In a snapshot")));
  const std::string dumped = ask({"DUMP", "k"}).substr(1);
  EXPECT_EQ(dumped.substr(0, dumped.size() - 10),
            documented_example("document.md", "## In a dump"));
  rdb::Writer binary;
  binary.byte(7), binary.length(module_id_of_documents + 1), binary.length(0);
  EXPECT_THAT(ask({"RESTORE", "new", "0", binary.take_payload(12)}), HasSubstr("JSON.GET"));
}

TEST(DocumentsInSnapshots, NodesThatFitNowhereAreRefused) {
  using namespace std::string_literals;
  const std::string array = "\0\7"s, object = "\0\10"s, member = "\1\x80\1\0\0\0a"s;
  const auto accepts = [](const std::string& bytes) {
    const auto in_steps_of = [&](uint64_t most) {
      JsonValue value;
      snapshot::FrameReader in(bytes);
      while (!in.at_end()) {
        if (value.read_elements(in, most) == 0) return false;
      }
      return true;
    };
    EXPECT_EQ(in_steps_of(1), in_steps_of(UINT64_MAX));
    return in_steps_of(2);
  };
  EXPECT_TRUE(accepts(object + member));
  std::string too_deep;
  for (int level = 0; level <= 128; ++level) too_deep += {static_cast<char>(level), '\7'};
  for (const std::string& bytes :
       {array + member, object + "\1\0"s, object + member + member, array + array, array + "\2\0"s,
        "\0\11"s, "\0\6\1\0\0\0\xff"s, "\0\5\0\0\0\0\0\0\xf0\x7f"s, "\0\3\1"s, too_deep})
    EXPECT_FALSE(accepts(bytes)) << ::testing::PrintToString(bytes);
}

TEST_F(Documents, LargeRepliesAreTheSameInSlices) {
  set_large_document();
  const std::vector<std::vector<std::string_view>> requests = {
      {"json.get", "k"},
      {"json.get", "k", "$.*", "newline", "\n"},
      {"json.mget", "k", "none", "k", "$"},
      {"json.resp", "k"},
      {"json.objkeys", "k", "$..*"}};
  for (const auto& words : requests) {
    const CommandDefinition& command = *find_command(words[0]);
    const auto args = std::span(words).subspan(1);
    LongRead read(state, command, 0, args);
    std::optional<Reply> reply;
    int slices = 0;
    for (; !reply; ++slices) reply = read.advance(1 + random.below(50));
    EXPECT_GT(slices, 50) << words[0];
    EXPECT_TRUE(reply->view() == state.read(command, 0, args).view()) << words[0];
  }
}

TEST_F(Documents, StayWithinTheLimitsOfMemory) {
  ask({"JSON.SET", "k", "$",
       fmt::format("[{}]", fmt::join(std::vector<std::string>(100, "\"\""), ","))});
  const std::string string = '"' + std::string(100'000, 'x') + '"';
  ask({"JSON.SET", "long", "$", "[[" + string + "]]"});
  set_ceiling(4'000'000);
  const uint64_t digest = state.data().keyspace.digest();
  for (const char* command : {"JSON.SET", "JSON.MSET", "JSON.STRAPPEND"})
    EXPECT_THAT(ask({command, "k", "$[*]", string}), StartsWith("-OOM")) << command;
  const std::string often = fmt::format("$[{}]", fmt::join(std::vector(1'000, 0), ","));
  for (const char* command : {"JSON.GET", "JSON.RESP", "JSON.ARRPOP"})
    EXPECT_THAT(ask({command, "long", often}), HasSubstr("reply is too large")) << command;
  EXPECT_THAT(ask({"JSON.TYPE", "long", often + often.substr(1)}), HasSubstr("steps"));
  Words many_paths = {"JSON.GET", "absent"};
  many_paths.resize(10'000, "a.b");
  EXPECT_THAT(ask(many_paths), HasSubstr("steps"));
  EXPECT_EQ(state.data().keyspace.digest(), digest);
}

TEST_F(Documents, DoNotOutgrowTheMemoryByUnpackingManyArraysAtOnce) {
  const std::string just_packed = fmt::format("[{}]", fmt::join(std::vector(1'023, 1), ","));
  ask({"JSON.SET", "k", "$", fmt::format("[{}]", fmt::join(std::vector(400, just_packed), ","))});
  set_ceiling(4'000'000);
  EXPECT_THAT(ask({"JSON.ARRAPPEND", "k", "$[*]", "1"}), StartsWith("-OOM"));
  EXPECT_THAT(ask({"JSON.ARRAPPEND", "k", "$[0:10]", "1"}), HasSubstr("1024"));
}

// Counts the nodes that lie elsewhere in memory than before, and so have been copied.
uint64_t nodes_copied(const json::Node& before, const json::Node& after) {
  if (before.shares_all_with(after)) return 0;
  uint64_t copied = 0;
  for (uint32_t rank = 0; rank < std::min(before.size(), after.size());) {
    const uint32_t shared = after.shared_run(rank, before, rank);
    if (shared == 0) copied += 1 + nodes_copied(before.at(rank), after.at(rank));
    rank += std::max(shared, 1u);
  }
  return copied;
}

TEST_F(Documents, AChangeOfTenMegabytesCopiesAFewLeaves) {
  const std::string value = '"' + std::string(100, 'x') + '"';
  std::string text = R"({"array":[)";
  for (int i = 0; i < 50'000; ++i) text += value + ',';
  text += R"(0],"object":{)";
  for (int i = 0; i < 50'000; ++i) text += '"' + std::to_string(i) + "\":" + value + ',';
  text += R"("last":true}})";
  ASSERT_GT(text.size(), 10'000'000u);
  ASSERT_EQ(ask({"JSON.SET", "k", "$", text}), "+OK");
  for (const Words& words :
       std::vector<Words>{{"JSON.SET", "k", "$.array[25000]", "1"},
                          {"JSON.NUMINCRBY", "k", "$.array[-1]", "1"},
                          {"JSON.ARRAPPEND", "k", "$.array", "1"},
                          {"JSON.ARRPOP", "k", "$.array"},
                          {"JSON.STRAPPEND", "k", "$.object['777']", "\"y\""},
                          {"JSON.MERGE", "k", "$.object", R"({"9":1,"new":2})"},
                          {"JSON.MSET", "k", "$.object.last", "1"},
                          {"JSON.DEL", "k", "$.object.new"}}) {
    const State snapshot = state;
    ASSERT_NE(ask(words)[0], '-');
    const uint64_t copied = nodes_copied(root(snapshot), root(state));
    EXPECT_TRUE(copied > 0 && copied < 200) << words[0] << " has copied " << copied;
  }
  reclaim_all();  // the earlier versions
  const auto neighbour = [&]() -> const void* { return root(state).at(1).name_at(1).data(); };
  const void* const before = neighbour();
  ask({"JSON.SET", "k", "$.object['0']", "1"});
  EXPECT_EQ(neighbour(), before) << "what nobody shares is changed in place";
}

TEST_F(Documents, AnEmptiedOneIsDeletedIfTheSettingSaysSo) {
  const auto rest_of = [&](const char* document, const char* path) {
    ask({"JSON.SET", "k", "$", document});
    ask({"JSON.DEL", "k", path});
    return ask({"EXISTS", "k"}) == ":0" ? "no key" : ask({"JSON.GET", "k"});
  };
  ASSERT_EQ(ask({"#8", "json-delete-empty", "no"}), "+OK");
  EXPECT_EQ(rest_of(R"({"a":1})", "$.a"), "${}");
  ASSERT_EQ(ask({"#8", "json-delete-empty", "yes"}), "+OK");
  EXPECT_EQ(rest_of(R"({"a":1})", "$.a"), "no key");
  EXPECT_EQ(rest_of("[[1],2]", "$..*"), "no key");
  EXPECT_EQ(rest_of("[1,2]", "$[0,0]"), "$[2]");
  EXPECT_EQ(rest_of("[[1]]", "$[0][0]"), "$[[]]");
  EXPECT_EQ(rest_of("{}", "$.*"), "${}");
}

TEST(DocumentsAtLevel10, AreAnsweredAsThatLevelDid) {
  SessionDriver log(10);
  log.run({"JSON.SET", "k", "$", R"({"c++":[1,2]})"});
  const std::vector<std::string> newer[] = {{"JSON.ARRAPPEND", "k", "$.c++", "3"},
                                            {"JSON.ARRPOP", "k", "FORMAT", "EXPAND", "$.*"},
                                            {"JSON.DEL", "k", "$[?@.*==1]"},
                                            {"#8", "json-delete-empty", "yes"}};
  for (const auto& words : newer) EXPECT_EQ(log.run(words)[0], '-') << words[0];
  log.feature_level = 11;
  for (const auto& words : newer) EXPECT_NE(log.run(words)[0], '-') << words[0];
}

}  // namespace
}  // namespace coterie::state
