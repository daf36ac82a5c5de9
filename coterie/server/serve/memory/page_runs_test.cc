// Which free pages are unmapped, and which are kept.
#include "coterie/server/serve/memory/page_runs.h"

#include <string>

#include <gtest/gtest.h>
#include <sys/mman.h>

#include "coterie/server/serve/memory/system_memory.h"

namespace coterie::server {
namespace {

class FreePages : public ::testing::Test {
 protected:
  static constexpr size_t pages = 12;

  // The first kept run maps the tables, which must not land in a gap of the test.
  FreePages() {
    give_back({1});
    EXPECT_EQ(runs.take(page), first + page);
  }
  // Returns a character for each page: a dot if it is unmapped.
  std::string give_back(std::initializer_list<size_t> numbers) {
    for (const size_t number : numbers) {
      first[number * page] = 'x';
      EXPECT_TRUE(runs.give_back(first + number * page, page));
    }
    std::string picture;
    for (size_t i = 0; i < pages; ++i)
      picture += ::msync(first + i * page, 1, MS_ASYNC) == 0 ? '#' : '.';
    return picture;
  }

  const size_t page = page_bytes();
  PageRuns runs{0, 3 * page};
  char* const first = static_cast<char*>(
      ::mmap(nullptr, pages* page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
};

TEST_F(FreePages, ShortRunsAreJoinedAndUsedAgain) {
  EXPECT_EQ(give_back({1, 5, 4}), "############");
  EXPECT_EQ(runs.kept_bytes(), 3 * page);
  EXPECT_EQ(runs.take(3 * page), nullptr);
  EXPECT_EQ(runs.take(2 * page), first + 4 * page);
  EXPECT_EQ(first[5 * page], 0);
}

TEST_F(FreePages, AreUnmappedWhenTheyMakeALongRunOrWidenAGap) {
  EXPECT_EQ(give_back({1, 3, 2}), "#...########");
  EXPECT_EQ(give_back({5, 9, 4}), "#.....######");
  EXPECT_EQ(runs.kept_bytes(), page);
}

}  // namespace
}  // namespace coterie::server
