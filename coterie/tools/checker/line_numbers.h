// Line numbers of a history's operations in the file that it was read from, so that a message about
// an operation leads to its line.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/tools/checker/check_history.h"

namespace coterie::checker {

class LineNumbers {
 public:
  // REQUIRES: operations are told in their order, the first is 0
  void add(size_t operation, uint64_t line);
  // "line 7"; "operation 6" where nothing was told.
  std::string of(size_t operation) const;

 private:
  struct Step {
    size_t operation;
    uint64_t line;  // and of the next operation the next one, up to the next step
  };
  std::vector<Step> steps_;
};

// As those of check_history.h.
Result<void> check_vocabulary(const History& history, Model model, const LineNumbers& places);
Result<void> check_initial(const History& history, const LineNumbers& places);

}  // namespace coterie::checker
