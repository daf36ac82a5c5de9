// MULTI, EXEC, DISCARD, WATCH, UNWATCH.
#include "coterie/server/connection/clients/transaction.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/connection/testing/test_answers.h"
#include "coterie/server/connection/testing/test_client.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::server {
namespace {

using testing::ElementsAre;

using TransactionTest = FakeNodeAndClient;
using WatchTest = FakeNodeAndClient;

constexpr std::string_view queued = "+QUEUED\r\n";

// "incr n | set k v" of an EXEC that was asked.
std::string commands_of(const FakeGateway::Asked& exec) {
  std::string out, rest = exec.args.at(1);
  while (!rest.empty()) {
    const auto command = state::CommandView::check(rest);
    if (!command) return "malformed";
    if (!out.empty()) out += " | ";
    out += std::to_string(command->db()) + ":" +
           std::string(state::command_by_number(command->command())->name);
    for (uint32_t i = 0; i < command->argc(); ++i) out += " " + std::string(command->arg(i));
    rest.erase(0, command->size_bytes());
  }
  return out;
}

std::vector<state::Guard> guards_of(const FakeGateway::Asked& exec) {
  return *state::decode_guards(exec.args.at(0));
}

TEST(Transaction, OneThatCouldNotBeRolledBackIsRefused) {
  using testing::HasSubstr;
  StateNode node;
  TestClient client(node.hub);
  const auto last_of = [&](const std::vector<std::vector<std::string>>& commands) {
    std::string reply = client.call({"MULTI"});
    for (const auto& words : commands) reply = client.call(words);
    EXPECT_THAT(client.call({"EXEC"}), HasSubstr("EXECABORT"));
    return reply;
  };
  EXPECT_THAT(last_of({{"ONERROR", "ROLBACK"}}), HasSubstr("syntax error"));
  EXPECT_THAT(last_of({{"INCR", "n"}, {"ONERROR", "ROLLBACK"}}), HasSubstr("must be the first"));
  EXPECT_THAT(last_of({{"ONERROR", "ROLLBACK"}, {"SELECT", "1"}}),
              HasSubstr("cannot be rolled back"));
}

TEST_F(TransactionTest, SentInOnePieceIsAnsweredInOnePiece) {
  const auto sent = [&] {
    std::string out;
    for (const Payload& piece : std::exchange(client.connection().output(), {}))
      out += piece.view();
    return out;
  };
  const std::string begin = request({"MULTI"}) + request({"INCR", "n"}), exec = request({"EXEC"});
  client.send(begin + exec);
  EXPECT_EQ(sent(), "");
  node.gateway.answer(0, "*1\r\n:1\r\n");
  EXPECT_EQ(sent(), "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n");
  // The client may be waiting for these replies.
  client.send(request({"PING"}) + begin + exec);
  EXPECT_EQ(sent(), "+PONG\r\n+OK\r\n+QUEUED\r\n");
  node.gateway.answer(1, "*1\r\n:2\r\n");
  client.send(begin);
  EXPECT_EQ(sent(), "*1\r\n:2\r\n+OK\r\n+QUEUED\r\n");
}

TEST_F(TransactionTest, GoesToTheLogAsOneCommand) {
  EXPECT_EQ(client.call({"MULTI"}), "+OK\r\n");
  EXPECT_EQ(client.call({"SET", "k", "v"}), queued);
  EXPECT_EQ(client.call({"BLPOP", "q", "0"}), queued);
  EXPECT_EQ(client.call({"GET", "k"}), queued);
  EXPECT_TRUE(node.gateway.asked.empty());
  client.ask({"EXEC"});
  ASSERT_EQ(node.gateway.asked.size(), 1u);
  EXPECT_EQ(node.gateway.asked[0].way, "log");
  EXPECT_EQ(commands_of(node.gateway.asked[0]), "0:set k v | 0:blpop q 0 | 0:get k");
  EXPECT_TRUE(guards_of(node.gateway.asked[0]).empty());
  node.gateway.answer(0, "*3\r\n+OK\r\n*-1\r\n_\r\n");
  EXPECT_EQ(client.take(), "*3\r\n+OK\r\n*-1\r\n$-1\r\n");
  EXPECT_EQ(client.call({"PING"}), "+PONG\r\n");
}

TEST_F(TransactionTest, WeavesInWhatTheConnectionAnswers) {
  client.send(
      "MULTI\r\nPING\r\nSET k v\r\nSELECT 7\r\nECHO x\r\nGET k\r\nSELECT 99\r\nCLIENT "
      "GETNAME\r\nEXEC\r\nGET after\r\n");
  client.take();
  ASSERT_EQ(node.gateway.asked.size(), 1u) << "what follows waits for the SELECT within";
  EXPECT_EQ(commands_of(node.gateway.asked[0]), "0:set k v | 7:get k");
  node.gateway.answer(0, "*2\r\n+OK\r\n*2\r\n$1\r\na\r\n_\r\n");
  EXPECT_EQ(client.take(),
            "*7\r\n+PONG\r\n+OK\r\n+OK\r\n$1\r\nx\r\n*2\r\n$1\r\na\r\n$-1\r\n-ERR DB index is out "
            "of range\r\n$-1\r\n");
  node.turn();
  ASSERT_EQ(node.gateway.asked.size(), 2u);
  EXPECT_EQ(node.gateway.asked[1].db, 7);
}

TEST(Transaction, WhenItFailsNothingOfItIsDone) {
  for (const std::string answer : {"*-1\r\n", "-CLUSTERDOWN not executed: no majority\r\n"}) {
    FakeNode node;
    TestClient client(node.hub);
    client.send("MULTI\r\nSELECT 7\r\nSET k v\r\nEXEC\r\n");
    client.take();
    node.gateway.answer(0, answer);
    EXPECT_EQ(client.take(), answer);
    client.ask({"GET", "k"});
    EXPECT_EQ(node.gateway.asked[1].db, 0);
  }
}

TEST_F(TransactionTest, OfTheConnectionAloneNeedsNoLog) {
  client.send("MULTI\r\nPING\r\nECHO a\r\nEXEC\r\nMULTI\r\nEXEC\r\n");
  EXPECT_EQ(client.take(), "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+PONG\r\n$1\r\na\r\n+OK\r\n*0\r\n");
  EXPECT_TRUE(node.gateway.asked.empty());
}

TEST(Transaction, AnErrorWhileQueueingSpoilsIt) {
  for (const std::string wrong :
       {"NOSUCH a\r\n", "GET\r\n", "CLIENT NOSUCH\r\n", "SUBSCRIBE c\r\n", "ONCE c 1 BLPOP q 0\r\n",
        "COTERIE STATUS\r\n", "CLIENT REPLY OFF\r\n"}) {
    FakeNode node;
    TestClient client(node.hub);
    client.send("MULTI\r\nSET k v\r\n");
    client.take();
    client.send(wrong);
    EXPECT_TRUE(client.take().starts_with("-ERR ")) << wrong;
    EXPECT_EQ(client.call({"SET", "k", "v"}), queued);
    EXPECT_EQ(client.call({"EXEC"}),
              "-EXECABORT Transaction discarded because of previous errors.\r\n");
    EXPECT_TRUE(node.gateway.asked.empty());
    EXPECT_EQ(client.call({"EXEC"}), "-ERR EXEC without MULTI\r\n");
  }
}

TEST_F(TransactionTest, NestedMultiAndWatchAreErrorsThatDoNotSpoilIt) {
  client.call({"MULTI"});
  EXPECT_EQ(client.call({"MULTI"}), "-ERR MULTI calls can not be nested\r\n");
  EXPECT_EQ(client.call({"WATCH", "k"}), "-ERR WATCH inside MULTI is not allowed\r\n");
  client.call({"INCR", "n"});
  client.ask({"EXEC"});
  node.gateway.answer(0, "*1\r\n:1\r\n");
  EXPECT_EQ(client.take(), "*1\r\n:1\r\n");
}

TEST_F(TransactionTest, DiscardForgetsIt) {
  EXPECT_EQ(client.call({"DISCARD"}), "-ERR DISCARD without MULTI\r\n");
  client.call({"MULTI"});
  client.call({"SET", "k", "v"});
  EXPECT_EQ(client.call({"DISCARD"}), "+OK\r\n");
  EXPECT_EQ(client.call({"EXEC"}), "-ERR EXEC without MULTI\r\n");
}

TEST_F(TransactionTest, WaitsForReadsBeforeIt) {
  client.send("GET a\r\n");
  client.send("MULTI\r\nSET a 1\r\nEXEC\r\n");
  EXPECT_EQ(node.gateway.asked.size(), 1u);
  node.gateway.answer(0, "_\r\n");
  node.turn();
  EXPECT_EQ(node.gateway.asked.size(), 2u);
  node.gateway.answer(1, "*1\r\n+OK\r\n");
  EXPECT_EQ(client.take(), "$-1\r\n+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n");
}

TEST_F(WatchTest, SendsTheRevisionsItSaw) {
  client.call({"SELECT", "2"});
  client.ask({"WATCH", "a", "b", "a"});
  EXPECT_THAT(node.gateway.lines(), ElementsAre("read: revisions a b"));
  EXPECT_EQ(client.take(), "");
  client.send("PING\r\n");
  EXPECT_EQ(client.take(), "") << "what follows waits";
  node.gateway.answer(0, "*2\r\n:17\r\n:-9223372036854775805\r\n");
  EXPECT_EQ(client.take(), "+OK\r\n");
  node.turn();
  EXPECT_EQ(client.take(), "+PONG\r\n");
  EXPECT_EQ(client.call({"WATCH", "a"}), "+OK\r\n") << "it is watched already, since then";
  client.call({"MULTI"});
  client.call({"INCR", "a"});
  client.ask({"EXEC"});
  const auto guards = guards_of(node.gateway.asked[1]);
  ASSERT_EQ(guards.size(), 2u);
  EXPECT_EQ(guards[0].db, 2);
  EXPECT_EQ(guards[0].key, "a");
  EXPECT_EQ(guards[0].seen, 17u);
  EXPECT_EQ(guards[1].key, "b");
  EXPECT_EQ(guards[1].seen, state::seen_absent | 3);
  node.gateway.answer(1, "*-1\r\n");
  EXPECT_EQ(client.take(), "*-1\r\n");
  // EXEC has ended the watch.
  client.send("MULTI\r\nINCR a\r\nEXEC\r\n");
  EXPECT_TRUE(guards_of(node.gateway.asked[2]).empty());
}

TEST_F(WatchTest, GuardsATransactionWithoutCommandsOfTheState) {
  client.ask({"WATCH", "a"});
  node.gateway.answer(0, "*1\r\n:1\r\n");
  client.take();
  client.send("MULTI\r\nPING\r\nEXEC\r\n");
  client.take();
  ASSERT_EQ(node.gateway.asked.size(), 2u);
  node.gateway.answer(1, "*0\r\n");
  EXPECT_EQ(client.take(), "*1\r\n+PONG\r\n");
}

TEST(Watch, EndsWithUnwatchDiscardAndReset) {
  for (const std::string end : {"UNWATCH\r\n", "MULTI\r\nDISCARD\r\n", "RESET\r\n"}) {
    FakeNode node;
    TestClient client(node.hub);
    client.ask({"WATCH", "a"});
    node.gateway.answer(0, "*1\r\n:1\r\n");
    client.send(end + "MULTI\r\nINCR a\r\nEXEC\r\n");
    ASSERT_EQ(node.gateway.asked.size(), 2u);
    EXPECT_TRUE(guards_of(node.gateway.asked[1]).empty()) << end;
  }
}

TEST_F(WatchTest, ThatCouldNotBeAnsweredLetsNoExecThrough) {
  client.ask({"WATCH", "a"});
  node.gateway.answer(0, "-CLUSTERDOWN not executed: no majority\r\n");
  EXPECT_EQ(client.take(), "-CLUSTERDOWN not executed: no majority\r\n");
  client.send("MULTI\r\nINCR a\r\nEXEC\r\n");
  EXPECT_EQ(client.take(),
            "+OK\r\n+QUEUED\r\n-EXECABORT Transaction discarded because WATCH could not be "
            "answered.\r\n");
  EXPECT_EQ(node.gateway.asked.size(), 1u);
  client.send("MULTI\r\nINCR a\r\nEXEC\r\n");
  EXPECT_EQ(node.gateway.asked.size(), 2u);
}

TEST(TransactionLimits, RefusesWhatDoesNotFitIntoAnEntry) {
  Settings settings;
  settings.limits.transaction_bytes_max = 40;  // INCR n has 17
  FakeNode node(settings);
  TestClient client(node.hub);
  client.send("MULTI\r\nINCR n\r\nPING\r\nINCR n\r\n");
  client.take();
  EXPECT_EQ(client.call({"INCR", "n"}),
            "-ERR transaction is too large: the commands between MULTI and EXEC have at most 40 "
            "bytes\r\n");
  EXPECT_EQ(client.connection().transaction().bytes(), 0u) << "nothing is kept";
  EXPECT_EQ(client.call({"EXEC"}),
            "-EXECABORT Transaction discarded because of previous errors.\r\n");
}

TEST(TransactionLimits, RefusesWhatTakesTooMuchMemory) {
  Settings settings;
  settings.limits.transaction_memory_max = 1'000;
  for (const std::string command : {"SET k ", "ECHO "}) {
    FakeNode node(settings);
    TestClient client(node.hub);
    client.send("MULTI\r\n" + command + std::string(500, 'x') + "\r\n");
    EXPECT_EQ(client.take(), "+OK\r\n+QUEUED\r\n");
    client.send(command + std::string(500, 'x') + "\r\n");
    EXPECT_TRUE(client.take().starts_with("-ERR transaction is too large: "));
  }
}

TEST(TransactionLimits, RefusesTooManyWatchedKeys) {
  Settings settings;
  settings.limits.watched_max = 2;
  settings.limits.watched_bytes_max = 10;
  FakeNode node(settings);
  TestClient client(node.hub);
  client.ask({"WATCH", "a", "b"});
  node.gateway.answer(0, "*2\r\n:1\r\n:1\r\n");
  client.take();
  EXPECT_EQ(client.call({"WATCH", "a", "b"}), "+OK\r\n");
  EXPECT_EQ(client.call({"WATCH", "c"}),
            "-ERR too many watched keys: at most 2 of 10 bytes together\r\n");
  client.call({"UNWATCH"});
  EXPECT_EQ(client.call({"WATCH", "eleven-byte"}),
            "-ERR too many watched keys: at most 2 of 10 bytes together\r\n");
  client.call({"MULTI"});
  client.call({"SET", "eleven-byte", "unguarded"});
  EXPECT_EQ(client.call({"EXEC"}),
            "-EXECABORT Transaction discarded because WATCH could not be answered.\r\n");
}

TEST(TransactionLimits, BoundTheWatchedKeysOfAllClients) {
  Settings settings;
  settings.limits.output.total_bytes_max = 20'000;
  FakeNode node(settings);
  TestClient first(node.hub), second(node.hub);
  size_t asked = 0;
  const auto watch = [&](TestClient& client, size_t key_bytes) {
    client.ask({"WATCH", std::string(key_bytes, 'k')});
    node.gateway.answer(asked++, "*1\r\n:1\r\n");
    return client.take();
  };
  EXPECT_EQ(watch(first, 9'800), "+OK\r\n");
  EXPECT_TRUE(watch(second, 5'000).starts_with("-OOM "));
  EXPECT_EQ(watch(second, 10), "+OK\r\n");
  first.call({"UNWATCH"});
  EXPECT_EQ(watch(second, 5'000), "+OK\r\n");
}

TEST(TransactionLimits, FitIntoAnEntry) {
  const ConnectionLimits limits;
  EXPECT_LT(limits.transaction_bytes_max + limits.watched_bytes_max + limits.watched_max * 16 +
                (1u << 20),
            entry_bytes_max);
  EXPECT_LT(limits.request.request_bytes_max + (1u << 20), entry_bytes_max);
}

}  // namespace
}  // namespace coterie::server
