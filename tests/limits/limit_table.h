// The rows of docs/reference/limits.md, which limits_test.cc writes. A row takes its figure from the
// code where a header has it. A number that no user can meet belongs in its header's comment instead.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/time.h"

namespace coterie::limit_table {

// In place of tests: nobody gets an error or loses a connection. The note says what happens.
inline constexpr std::string_view refuses_nothing = "-";

struct Limit {
  std::string what, value;
  std::string note;  // what happens, unless that is a plain error, and the reason
  // The tests that provoke the refusal and check it, separated by spaces: Suite.Name of GoogleTest,
  // or Class.test_name of Python. The quick ones that need a real node are in tests/e2e/limits.
  std::string_view tests = {};
};

struct Section {
  std::string_view title, opening;
  std::vector<Limit> limits;
};

// As the page writes them: "32 MiB", "4,096", "15 s".
std::string bytes(uint64_t value);
std::string count(uint64_t value);
std::string time(Duration value);

std::vector<Section> request_limits();
std::vector<Section> data_limits();
std::vector<Section> cluster_limits();

}  // namespace coterie::limit_table
