#include "coterie/client/recipes/lease.h"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <filesystem>
#include <mutex>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

namespace coterie::recipes {
namespace {

constexpr Duration lease_hour = seconds(3600);

// For a lease of an hour whose renewal is due, and which ends after `time`.
Instant sent_to_end_in(Duration time) {
  return client::now() + time - (lease_end({}, lease_hour) - Instant{});
}

bool fires_in_time(const std::stop_token& token) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, token, std::chrono::seconds(60),
                                         [] { return false; });
  return token.stop_requested();
}

TEST(Lease, CountsFromTheSendingAndEndsBeforeTheClustersLease) {
  const Instant sent = client::now() - seconds(100);
  const Lease lease(lease_hour, sent, [](const client::Limit&) { return Result<void>(); });
  EXPECT_TRUE(lease.valid());
  EXPECT_EQ(lease.valid_until(), sent + lease_hour - seconds(72) - milliseconds(2));
  EXPECT_FALSE(Lease().valid());
}

TEST(Lease, ARenewalCountsFromBeforeItsCall) {
  const auto called = std::make_shared<std::atomic<Instant>>();
  const Lease lease(lease_hour, sent_to_end_in(seconds(600)), [called](const client::Limit&) {
    *called = client::now();
    return Result<void>();
  });
  const Instant give_up = client::now() + seconds(60);
  while (lease.valid_until() < client::now() + seconds(601) && client::now() < give_up)
    std::this_thread::yield();
  EXPECT_GT(lease.valid_until(), give_up + seconds(3000));
  EXPECT_LE(lease.valid_until(), lease_end(*called, lease_hour));
}

TEST(Lease, ARefusalLosesItAtOnce) {
  const Lease lease(
      lease_hour, sent_to_end_in(seconds(600)),
      [](const client::Limit&) -> Result<void> { return fail(Fault::refused, "LOST it"); });
  ASSERT_TRUE(fires_in_time(lease.lost()));
  EXPECT_FALSE(lease.valid());
  EXPECT_EQ(lease.loss(), (Error{Fault::refused, "LOST it"}));
}

TEST(Lease, OtherFailuresLoseItOnlyAtItsEnd) {
  for (const Error& error :
       {Error{Fault::outcome_unknown, "no answer"}, Error{Fault::refused, "DISKFULL make room"}}) {
    const Instant sent = sent_to_end_in(milliseconds(100));
    const Lease lease(lease_hour, sent, [error](const client::Limit&) -> Result<void> {
      return std::unexpected(error);
    });
    ASSERT_TRUE(fires_in_time(lease.lost()));
    EXPECT_GE(client::now(), lease_end(sent, lease_hour));
    EXPECT_EQ(lease.loss()->fault, Fault::timed_out);
  }
}

TEST(Lease, IsLostOnTimeAlthoughAllRenewalsHang) {
  const std::stop_source go_on;
  std::vector<Lease> leases;
  leases.reserve(100);
  for (int i = 0; i < 100; ++i) {
    leases.emplace_back(lease_hour, sent_to_end_in(milliseconds(200)),
                        [token = go_on.get_token()](const client::Limit&) {
                          fires_in_time(token);
                          return Result<void>();
                        });
  }
  for (const Lease& lease : leases) ASSERT_TRUE(fires_in_time(lease.lost()));
  std::stop_source(go_on).request_stop();
  for (const Lease& lease : leases) EXPECT_FALSE(lease.valid());
}

TEST(Lease, EndingItInterruptsTheRenewalAndIsNoLoss) {
  std::stop_source started;
  std::stop_source interrupted;
  Lease lease(lease_hour, sent_to_end_in(seconds(600)),
              [started, interrupted](const client::Limit& limit) mutable -> Result<void> {
                started.request_stop();
                if (fires_in_time(limit.stop)) interrupted.request_stop();
                return fail(Fault::refused, "LOST it was released");
              });
  ASSERT_TRUE(fires_in_time(started.get_token()));
  lease.end();
  EXPECT_TRUE(fires_in_time(interrupted.get_token()));
  EXPECT_FALSE(lease.valid());
  EXPECT_FALSE(lease.lost().stop_requested());
}

TEST(Lease, TenThousandShareOneThreadAndLeaveNothingBehind) {
  const auto threads = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
  };
  const auto before = threads();
  const auto captured = std::make_shared<int>();
  std::vector<Lease> leases(10'000);
  for (Lease& lease : leases) {
    lease = Lease(lease_hour, client::now(),
                  [captured](const client::Limit&) { return Result<void>(); });
  }
  EXPECT_LE(threads(), before + 2);  // a sanitizer may start one of its own
  leases.clear();
  EXPECT_EQ(captured.use_count(), 1);
}

}  // namespace
}  // namespace coterie::recipes
