// A misspelt name finds the known one that is near; a name that is near to none finds none.
#include "coterie/base/text/closest_name.h"

#include <gtest/gtest.h>

namespace coterie {
namespace {

const std::vector<std::string> names{"node",      "listen",    "http", "request-timeout",
                                     "log-level", "log-format"};

TEST(ClosestName, ASlipFindsItsName) {
  EXPECT_EQ(closest_name("nodes", names), "node");
  EXPECT_EQ(closest_name("lisetn", names), "listen");
  EXPECT_EQ(closest_name("Request_Timeout", names), "request-timeout");
  EXPECT_EQ(closest_name("loglevel", names), "log-level");
  EXPECT_EQ(closest_name("htpp", names), "http");
  EXPECT_EQ(did_you_mean("lsten", names), "; did you mean 'listen'?");
}

TEST(ClosestName, WhatIsNoSlipFindsNone) {
  for (const std::string& given :
       {std::string(), std::string("colour"), std::string("x"), std::string(100'000, 'n')})
    EXPECT_EQ(did_you_mean(given, names), "") << given.substr(0, 20);
  EXPECT_EQ(closest_name("node", {}), "");
}

}  // namespace
}  // namespace coterie
