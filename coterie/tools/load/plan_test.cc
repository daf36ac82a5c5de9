// Targets as they are written, and the limits of a plan.
#include "coterie/tools/load/plan.h"

#include <functional>

#include <gmock/gmock.h>

namespace coterie::load {
namespace {

TEST(Plan, EachProtocolHasItsOwnPort) {
  EXPECT_EQ(parse_target("redis://host")->url.port, 7379);
  EXPECT_EQ(parse_target("etcd://host")->url.port, 2379);
  EXPECT_EQ(parse_target("etcd://[::1]")->url.port, 2379);
  EXPECT_EQ(parse_target("etcd://[::1]:7379")->url.port, 7379);
  for (const char* text : {"http://host", "etcd://", "etcd://user:secret@host"})
    EXPECT_FALSE(parse_target(text)) << text;
}

void expect_refusal(const std::string& beginning, const std::function<void(Plan&)>& change) {
  Plan plan;
  plan.mixture.templates = {*parse_request_template("LPUSH {key} {value}")};
  ASSERT_TRUE(check_plan(plan));
  change(plan);
  const Result<void> checked = check_plan(plan);
  EXPECT_THAT(checked ? "" : checked.error().message, testing::StartsWith(beginning));
}

TEST(Plan, WhatIsBeyondALimitIsNamed) {
  expect_refusal("--keys", [](Plan& plan) { plan.mixture.keys.count = 0; });
  expect_refusal("--key-bytes takes 9 to", [](Plan& plan) { plan.mixture.key_bytes = 8; });
  expect_refusal("--value-bytes", [](Plan& plan) { plan.mixture.value_bytes = 1 << 30; });
  expect_refusal("more than 4 GiB", [](Plan& plan) { plan.mixture.value_bytes = 100 << 20; });
  expect_refusal("--skew", [](Plan& plan) { plan.mixture.keys.skew = -1; });
  expect_refusal("--command", [](Plan& plan) { plan.target.protocol = Target::Protocol::etcd; });
  expect_refusal("--clients", [](Plan& plan) { plan.clients = 60'001; });
  expect_refusal("--pipeline", [](Plan& plan) { plan.pipeline = 0; });
  expect_refusal("--threads takes", [](Plan& plan) { plan.threads = 257; });
  expect_refusal("--threads is more", [](Plan& plan) { plan.threads = 51; });
  expect_refusal("--rate", [](Plan& plan) { plan.rate = UINT64_MAX; });
  expect_refusal("--requests", [](Plan& plan) { plan.requests = UINT64_MAX; });
  expect_refusal("--duration", [](Plan& plan) { plan.duration = {}; });
  expect_refusal("--warm-up", [](Plan& plan) { plan.warm_up = seconds(1'000'000'000); });
  expect_refusal("--timeout", [](Plan& plan) { plan.patience = {}; });
}

}  // namespace
}  // namespace coterie::load
