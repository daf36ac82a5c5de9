// A fixture with one test client, and its replies as values or as text.
#pragma once

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/connection/testing/test_client.h"

namespace coterie::server {

struct FakeNodeAndClient : testing::Test {
  FakeNode node;
  TestClient client{node.hub};
};

inline resp::Value value_of(const std::string& bytes) {
  resp::ReplyParser parser;
  parser.feed(bytes);
  auto next = parser.next();
  EXPECT_TRUE(next && next->has_value()) << bytes;
  EXPECT_EQ(parser.waiting_bytes(), 0u) << bytes;
  return next && next->has_value() ? **next : resp::Value{};
}

inline resp::Value ask(TestClient& client, const std::vector<std::string>& words) {
  return value_of(client.call(words));
}

inline std::string shown(TestClient& client, const std::vector<std::string>& words) {
  return describe(ask(client, words));
}

}  // namespace coterie::server
