// Runs ordinary unit tests with the planted bug that COTERIE_PLANTED_BUG names.
#include <cstdio>
#include <cstdlib>

#include <gtest/gtest.h>

#include "coterie/base/mutant.h"

namespace coterie {
namespace {

class BugFromEnvironment final : public ::testing::Environment {
 public:
  // An unknown name must not look like a test that has failed.
  void SetUp() override {
    const char* name = std::getenv("COTERIE_PLANTED_BUG");
    if (name == nullptr || choose_mutant(name)) return;
    std::fprintf(stderr, "there is no planted bug %s\n", name);
    std::_Exit(EXIT_FAILURE);
  }
};

[[maybe_unused]] const auto* const registered =
    ::testing::AddGlobalTestEnvironment(new BugFromEnvironment);

}  // namespace
}  // namespace coterie
