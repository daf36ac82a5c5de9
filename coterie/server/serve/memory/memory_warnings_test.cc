// What the log is told about memory, and how seldom.
#include "coterie/server/serve/memory/memory_warnings.h"

#include <gmock/gmock.h>

#include "coterie/server/state/testing/log_driver.h"

namespace coterie::server {
namespace {

using ::testing::HasSubstr;

TEST(MemoryWarnings, ComeBeforeTheLimitAndOnlyOnce) {
  state::LogDriver log;
  const SessionId session = log.open(1);
  log.apply(state::block_of({}, {state::encoded({"#12", "1000000"})}));
  MemoryWarnings warnings;
  const auto after = [&](const state::LogDriver::Words& words) {
    log.run(session, words);
    return warnings.observe(log.state);
  };
  EXPECT_EQ(after({"SET", "a", std::string(750'000, 'v')}), "");
  EXPECT_THAT(after({"SET", "b", std::string(100'000, 'v')}), HasSubstr("nearly full"));
  EXPECT_THAT(after({"SET", "c", std::string(200'000, 'v')}), HasSubstr("out of memory"));
  EXPECT_EQ(after({"DEL", "b", "c"}), "");
  EXPECT_EQ(after({"SET", "c", std::string(260'000, 'v')}), "");
  EXPECT_THAT(after({"DEL", "a"}), HasSubstr("well below"));
  EXPECT_THAT(after({"#8", "maxmemory", "5mb"}), HasSubstr("maxmemory (5 MiB) is above"));
  EXPECT_EQ(after({"GET", "a"}), "");
}

}  // namespace
}  // namespace coterie::server
