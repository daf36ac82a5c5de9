// The C++ front of the work queue. test_queue.py tests the rules themselves.
#include "coterie/client/recipes/queue.h"

#include <atomic>
#include <future>
#include <latch>
#include <map>
#include <stdexcept>
#include <thread>

#include <gtest/gtest.h>

#include "coterie/client/recipes/queue_json.h"
#include "coterie/client/recipes/queue_list.h"
#include "coterie/client/recipes/queue_worker.h"
#include "tests/recipes/cluster_for_test.h"

namespace coterie::recipes {
namespace {

class WorkQueue : public ::testing::Test {
 protected:
  static constexpr Duration long_ttl = seconds(600);

  Job take() { return queue.take(client::Limit::in(test_patience), long_ttl).value(); }
  std::string put(NewJob job) { return queue.put(job).value().id; }

  bool someone_blocks() const {
    return eventually([&] {
      return cluster.command(1, {"INFO", "clients"}).text.find("blocked_clients:1") !=
             std::string::npos;
    });
  }

  ClusterForTest cluster;
  client::Client client = cluster.client();
  Queue queue{client, "jobs {1}"};
};

TEST_F(WorkQueue, JsonProgressAndAJobThatWaitsForOthers) {
  const std::vector parts{put(json_job({{"n", 2}})), put(json_job({{"n", 3}}))};
  const std::string sum = put(json_job({{"n", 10}}, {.priority = 9, .after = parts}));
  const std::string broken = put({.payload = "{"});
  const std::string doomed = put({.payload = "1", .after = {broken}});
  EXPECT_EQ(queue.put({.payload = "", .after = {"nobody"}}).error().fault, Fault::not_found);
  EXPECT_EQ(queue.list("blocked").value().at(0).waits_for, 2u);
  EXPECT_EQ(inspect_all_queues(client).value().at("jobs {1}").blocked, 2u);

  const auto add = json_handler([&](const Job& job, const boost::json::value& payload) {
    EXPECT_TRUE(job.report_progress("50"));
    const JobInfo info = queue.job(job.id()).value();
    EXPECT_EQ(info.progress, "50");
    int64_t total = payload.at("n").as_int64();
    for (const std::string& id : info.after) total += json_result(queue, id).value().as_int64();
    return json_done(total);
  });
  EXPECT_TRUE(QueueWorker(queue, add, {.ttl = long_ttl, .until_empty = true}).run());
  EXPECT_EQ(json_result(queue, sum).value().as_int64(), 15);
  EXPECT_EQ(queue.job(broken).value().attempt, 1u);
  EXPECT_TRUE(has_code(queue.result(doomed).error(), "DEAD"));
}

TEST_F(WorkQueue, AJobsLife) {
  const std::string binary("a\0\r\n\xff", 5);
  put({.payload = "later", .delay = seconds(600)});
  put({.payload = "low", .priority = -1});
  const std::string id =
      put({.payload = binary, .id = binary, .attempts = 2, .backoff = Duration{}});
  EXPECT_FALSE(queue.put({.payload = "again", .id = binary}).value().added);
  EXPECT_TRUE(take().release());
  EXPECT_EQ(take().attempt(), 1u);  // and is dropped
  EXPECT_TRUE(
      eventually([&] { return queue.job(id).value().error.starts_with("the worker dropped"); }));
  EXPECT_TRUE(take().fail("no luck"));
  EXPECT_EQ(queue.result(id).error().message, "DEAD the job failed: no luck");
  EXPECT_EQ(queue.list("dead").value().at(0).data, binary);
  EXPECT_EQ(queue.purge({}).value(), 0u) << "an empty list names no job";
  EXPECT_EQ(queue.retry_all().value(), 1u);

  auto result = std::async(std::launch::async, [&] { return queue.result(id); });
  ASSERT_TRUE(someone_blocks());
  Job job = take();
  EXPECT_TRUE(job.valid());
  EXPECT_TRUE(job.ack(job.payload()));
  EXPECT_FALSE(job.valid());
  EXPECT_EQ(result.get().value(), binary);
  const QueueState state = queue.inspect().value();
  EXPECT_EQ(std::vector({state.waiting, state.delayed, state.running, state.dead, state.done}),
            std::vector<uint64_t>({1, 1, 0, 0, 1}));
}

TEST_F(WorkQueue, WritesCommitOnlyWithTheAcknowledgement) {
  const std::vector<client::Command> good{{"INCR", "n"}}, bad{{"INCR", "n"}, {"LPUSH", "n", "x"}};
  put({"first"});
  Job job = take();
  EXPECT_FALSE(job.ack("", bad));
  EXPECT_TRUE(job.valid());
  EXPECT_TRUE(job.ack("", good));
  const std::string removed = put({"second"});
  job = take();
  EXPECT_TRUE(queue.remove(removed).value());
  EXPECT_TRUE(has_code(job.ack("", good).error(), "LOST"));
  EXPECT_TRUE(job.lost().stop_requested());
  EXPECT_EQ(client.read({"GET", "n"}).value().text, "1");
}

TEST_F(WorkQueue, WaitsEndWhenTheyAreStoppedOrServed) {
  std::stop_source stop;
  auto taken =
      std::async(std::launch::async, [&] { return queue.take({.stop = stop.get_token()}); });
  ASSERT_TRUE(someone_blocks());
  stop.request_stop();
  EXPECT_TRUE(has_code(taken.get().error(), "EMPTY"));

  ASSERT_TRUE(queue.configure({.max_length = 1}));
  put({"first"});
  EXPECT_TRUE(has_code(queue.put({"second"}).error(), "FULL"));
  auto second =
      std::async(std::launch::async, [&] { return queue.put({"second"}, WhenFull::wait); });
  ASSERT_TRUE(someone_blocks());
  Job job = take();
  EXPECT_EQ(job.attempt(), 1u);
  EXPECT_TRUE(job.ack());
  EXPECT_TRUE(second.get().value().added);
}

TEST_F(WorkQueue, AWorkerOutlivesHandlersThatThrowOrHang) {
  ASSERT_TRUE(queue.configure({.attempts = 2, .backoff = Duration{}}));
  put({.payload = "hangs", .timeout = milliseconds(50)});
  for (const char* payload : {"throws", "rejects", "bad write"}) put({payload});
  const std::string fine = put({"fine"});
  std::latch others_have_ended(5);
  const auto handle = [&](const Job& job) {
    if (job.payload() == "hangs") others_have_ended.wait();
    if (job.payload() == "throws") throw std::runtime_error("no");
    if (job.payload() == "rejects") return JobOutcome::rejected("hopeless");
    if (job.payload() == "bad write")
      return JobOutcome::done("", {{"INCR", "n"}, {"INCRBY", "n", "x"}});
    return JobOutcome::done("result", {{"INCR", "n"}});
  };
  WorkerOptions options{.ttl = long_ttl, .grace = {}, .until_empty = true};
  options.on_end = [&](const Job&, std::string_view state, std::string_view) {
    if (state == "done" || state == "dead") others_have_ended.count_down();
  };
  ASSERT_TRUE(QueueWorker(queue, handle, options).run());

  const std::vector<JobInfo> dead = queue.list("dead").value();
  std::map<std::string, std::string> errors;
  for (const JobInfo& job : dead) errors[job.data] = job.error;
  EXPECT_EQ(errors["hangs"], "the attempt took longer than its timeout of 50 ms");
  EXPECT_EQ(errors["throws"], "the handler threw: no");
  EXPECT_EQ(errors["rejects"], "hopeless");
  EXPECT_TRUE(errors["bad write"].starts_with("its writes were not committed"))
      << errors["bad write"];
  EXPECT_EQ(queue.result(fine).value(), "result");
  EXPECT_EQ(client.read({"GET", "n"}).value().text, "1");
}

TEST_F(WorkQueue, AWorkerStopsAlthoughTheClusterIsGone) {
  const client::Client patient =
      client::Client::create({.urls = {cluster.url(1)}, .timeout = seconds(3600)}).value();
  const QueueWorker worker({patient, "idle"}, [](const Job&) { return JobOutcome::done(); });
  std::stop_source stop;
  auto run = std::async(std::launch::async, [&] { return worker.run(stop.get_token()); });
  EXPECT_TRUE(someone_blocks());
  cluster.kill(1);
  EXPECT_EQ(run.wait_for(std::chrono::milliseconds(300)), std::future_status::timeout);
  stop.request_stop();
  EXPECT_TRUE(run.get());
}

TEST_F(WorkQueue, TheExampleOfTheManual) {
  const auto added = queue.put({.payload = "hello", .priority = 5});
  const auto greet = [](const Job& job) {
    return JobOutcome::done(job.payload() + "!", {{"INCR", "greeted"}});
  };
  EXPECT_TRUE(
      QueueWorker(queue, greet, {.concurrency = 8, .ttl = long_ttl, .until_empty = true}).run());
  EXPECT_EQ(queue.result(added->id).value(), "hello!");
  EXPECT_EQ(client.read({"GET", "greeted"}).value().text, "1");
}

TEST_F(WorkQueue, AStoppedWorkerFinishesWhatItRuns) {
  std::latch all_run(3);
  std::latch may_end(1);
  const auto handle = [&](const Job&) {
    all_run.count_down();
    may_end.wait();
    return JobOutcome::done();
  };
  const QueueWorker worker(queue, handle, {.concurrency = 3, .ttl = long_ttl});
  std::jthread thread([&](const std::stop_token& stop) { EXPECT_TRUE(worker.run(stop)); });
  EXPECT_TRUE(someone_blocks());
  EXPECT_TRUE(queue.put_many(std::vector<NewJob>(5)));
  all_run.wait();
  thread.request_stop();
  may_end.count_down();
  thread.join();
  const QueueState state = queue.inspect().value();
  EXPECT_EQ(std::vector({state.waiting, state.running, state.done}),
            std::vector<uint64_t>({2, 0, 3}));
}

}  // namespace
}  // namespace coterie::recipes
