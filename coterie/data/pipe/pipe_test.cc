// The loop and the middle, between a source and a sink in memory.
#include "coterie/data/pipe/pipe.h"

#include <gmock/gmock.h>

#include "coterie/data/pipe/read_ahead.h"
#include "coterie/data/pipe/schedules_for_test.h"

namespace coterie::pipe::fakes {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(Pipe, GivesTheSameResultAfterAFailureAtAnyStep) {
  for (const Fault fault : {Fault::io, Fault::timed_out, Fault::outcome_unknown})
    EXPECT_TRUE(fails_at_every_step(fault)) << fault_name(fault);
}

TEST(Pipe, DoesNotWithASinkThatCommitsItsPartsApart) {
  for (const Store::Bug bug :
       {Store::Bug::position_first, Store::Bug::rows_first, Store::Bug::rejected_first})
    EXPECT_FALSE(fails_at_every_step(Fault::io, bug)) << static_cast<int>(bug);
}

TEST(Pipe, StopsWhenALaterProcessHasTakenOver) { EXPECT_TRUE(earlier_process_changes_nothing()); }

TEST(Pipe, WritesAgainWhatAFailoverHasLost) { EXPECT_TRUE(failover_loses_commits()); }

TEST(Pipe, LeavesTheMirrorOfAnotherPipeAlone) { EXPECT_TRUE(other_pipe_is_refused()); }

TEST(Pipe, GivesTheSameResultWhenItReadsAhead) {
  Store clean;
  ASSERT_TRUE(FakeProcess().run(some_batches(), clean));
  for (size_t step = 0; step < 25; ++step) {
    Store store;
    FakeProcess process;
    Steps of_source{.failing = step / 3, .fault = Fault::timed_out};
    process.steps = {.failing = step, .fault = Fault::outcome_unknown};
    FakeSink sink(store, process.steps);
    const auto source = with_read_ahead(std::make_unique<FakeSource>(some_batches(), of_source));
    ASSERT_TRUE(run_pipe(*source, sink, process.options));
    EXPECT_TRUE(store.contents == clean.contents) << step;
  }
}

TEST(Pipe, SetsRecordsAsideAndNamesThem) {
  Store store;
  FakeProcess process;
  ASSERT_TRUE(process.run(some_batches(), store));
  EXPECT_THAT(store.contents.rejected,
              ElementsAre(Rejected{"line 3", "it is torn", "{"},
                          Rejected{"row 10", "it is bad", R"({"bad":1})"}));
  EXPECT_EQ(process.said, "set aside line 3: it is torn\nset aside row 10: it is bad\n");
}

TEST(Pipe, EndsAtARejectedRecordIfStrict) {
  Store store;
  FakeProcess process;
  process.options.is_strict = true;
  EXPECT_EQ(process.run(some_batches(), store).error(),
            (Error{Fault::invalid, "--strict: line 3: it is torn"}));
  EXPECT_EQ(store.contents.records.size(), 2u);
}

TEST(Pipe, CommitsInsideATransactionOnlyWhenTheSinkIsFull) {
  Store roomy, small{.bytes_max = 1};
  ASSERT_TRUE(FakeProcess().run(some_batches(), roomy));
  ASSERT_TRUE(FakeProcess().run(some_batches(), small));
  EXPECT_THAT(roomy.sizes, ElementsAre(0, 2, 4, 8, 10));
  EXPECT_THAT(small.sizes, ElementsAre(0, 2, 4, 6, 8, 10));
}

TEST(Pipe, CommitsWholeTransactionsWhenItIsStopped) {
  for (const auto& [batches, committed] : {std::pair(2, 4u), std::pair(3, 0u)}) {
    Store store;
    FakeProcess process;
    std::stop_source stop;
    process.tick = {};
    process.options.stop = stop.get_token();
    process.options.report = [&, left = batches](const PipeState&) mutable {
      if (--left == 0) stop.request_stop();
    };
    const Result<PipeState> state = process.run(some_batches(), store);
    ASSERT_TRUE(state);
    EXPECT_FALSE(state->is_finished);
    EXPECT_EQ(store.contents.records.size(), committed);
  }
}

TEST(Pipe, GivesUpAfterItsPatience) {
  Store store;
  FakeProcess process;
  process.options.patience = seconds(20);
  process.steps.fault = Fault::timed_out;
  process.steps.before = [&] { process.steps.failing = process.steps.taken; };
  EXPECT_EQ(process.run(some_batches(), store).error().fault, Fault::timed_out);
  EXPECT_GE(process.time, Instant() + seconds(20));
  EXPECT_EQ(process.said, "trying again: a step has failed\n");
}

TEST(Pipe, ContinuesAnotherSourceOnlyFromItsBeginning) {
  Store store;
  ASSERT_TRUE(FakeProcess().run(some_batches(), store));
  FakeProcess second("second");
  second.options.origin.description = "something else";
  EXPECT_THAT(second.run(some_batches(), store).error().message, HasSubstr("--restart"));
  second.options.restarts = true;
  const Result<PipeState> state = second.run(some_batches(), store);
  ASSERT_TRUE(state);
  EXPECT_EQ(state->records, 10u);
  EXPECT_EQ(store.contents.rejected.size(), 2u);
}

TEST(Pipe, TellsALogOfALaterBackfillWithAFlush) {
  Store store;
  const Batch backfill{.records = {{.op = Op::mark}, put("a", "1"), {.op = Op::sweep}}};
  ASSERT_TRUE(FakeProcess().run({backfill, backfill}, store));
  EXPECT_THAT(
      store.contents.records,
      ElementsAre(put("a", "1"), Record{.op = Op::flush, .event = "backfill"}, put("a", "1")));
}

TEST(PipeMiddle, DeletesAKeyThatAFilterDrops) { EXPECT_TRUE(filter_keeps_mirror_right()); }

TEST(PipeMiddle, KeepsFlushesInTheirPlace) {
  Store store{.is_mirror = true};
  FakeProcess process;
  process.options.middle.program =
      program_of([](const std::string& line) { return std::vector{line}; });
  const Batch batch{.records = {put("a", "1"), {.op = Op::flush}, put("b", "2")}};
  ASSERT_TRUE(process.run({batch}, store));
  EXPECT_EQ(store.contents.records, batch.records);
}

TEST(PipeMiddle, LetsTheProgramDecideDeletesOnRequest) {
  const std::vector<Batch> batches{
      {.records = {put("a", "1"), put("b", "2"), {.op = Op::remove, .key = "a"}}}};
  for (const bool passes_deletes : {true, false}) {
    Store store{.is_mirror = true};
    FakeProcess process;
    process.options.middle.passes_deletes = passes_deletes;
    process.options.middle.program = program_of([](const std::string& line) {
      return std::vector{std::string(line).insert(line.find(R"("key":")") + 7, "new:")};
    });
    const Result<PipeState> ran = process.run(batches, store);
    ASSERT_EQ(ran.has_value(), passes_deletes);
    if (ran) {
      EXPECT_THAT(store.contents.keys(), ElementsAre(std::pair("new:b", "2")));
    }
    if (!ran) {
      EXPECT_THAT(ran.error().message, testing::HasSubstr("made up the key 'new:b'"));
    }
  }
}

TEST(PipeMiddle, CommitsNothingOfABatchWithAWrongLine) {
  for (const auto& [line, message] : std::map<std::string, std::string>{
           {"Traceback", "line 2 of the program's output is not a JSON object"},
           {"{", "give jq the flag -c"},
           {"[1]", "is not a JSON object"},
           {"{\"key\":\"\xff\",\"value\":1}", "in UTF-8"},
           {R"({"value":1})", R"(has no "key")"},
           {R"({"key":"a"})", R"(has no "value")"},
           {R"({"key":"a","value":1,"op":"upsert"})", R"(has a wrong "op")"},
           {R"({"key":"a","value":1,"age":3})", R"(has the member "age")"}}) {
    Store store{.is_mirror = true};
    FakeProcess process;
    process.options.middle.program = program_of([wrong = line](const std::string& right) {
      return std::vector{right, wrong};
    });
    const Result<PipeState> state = process.run({{.records = {put("a", "1")}}}, store);
    ASSERT_FALSE(state) << line;
    EXPECT_THAT(state.error().message, HasSubstr(message));
    EXPECT_TRUE(store.contents.records.empty());
  }
}

TEST(PipeMiddle, DeliversALargeOutputInPieces) {
  std::vector<size_t> pieces;
  const auto write = [&](std::span<const Record> records) {
    pieces.push_back(records.size());
    return Result<void>();
  };
  const auto many = [](const std::string& line) {
    return std::vector(batch_records_max + 1, line);
  };
  ASSERT_TRUE(Middle({.program = program_of(many)}, false, {write, {}}).pass({{.value = "{}"}}));
  EXPECT_THAT(pieces, ElementsAre(batch_records_max, 1));
}

TEST(PipeMiddle, TakesKeysFromAField) {
  Store store{.is_mirror = true};
  FakeProcess process;
  process.options.middle.key_field = "sku";
  const Batch batch{.records = {{.value = R"({"sku":17})"},
                                {.value = R"({"id":"1-0","fields":{"sku":"a b"}})"},
                                {.value = R"({"sku":null})", .origin = "x.csv:4"}}};
  ASSERT_TRUE(process.run({batch}, store));
  EXPECT_THAT(store.contents.keys(), ElementsAre(::testing::Key("17"), ::testing::Key("a b")));
  EXPECT_THAT(process.said, HasSubstr("x.csv:4: its key, the field 'sku', is missing"));
}

}  // namespace
}  // namespace coterie::pipe::fakes
