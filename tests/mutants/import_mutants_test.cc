// The planted bugs that need an import to show. Without them the same schedules pass in
// node_import_test.cc.
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/server/host/testing/import_test_util.h"

namespace coterie::node::testing {
namespace {

TEST(ImportMutants, AreFound) {
  ASSERT_TRUE(import_is_exact(1));
  for (const char* name :
       {"import-step-applied-again", "import-step-behind-gap", "import-old-owner-writes",
        "import-loses-expired-keys", "snapshot-without-import", "import-admits-writers"}) {
    ASSERT_TRUE(choose_mutant(name));
    bool found = false;
    for (uint64_t seed = 1; seed <= 5 && !found; ++seed) found = !import_is_exact(seed);
    EXPECT_TRUE(found) << name;
  }
  choose_mutant("");
}

}  // namespace
}  // namespace coterie::node::testing
