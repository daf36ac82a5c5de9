// Changes are found and encoded a bounded amount of *work* at a time. Work counts the bytes of output, and
// something for each step that costs time without making many.
#pragma once

#include <cstdint>

#include "coterie/base/payload.h"

namespace coterie::state {

class WorkBudget {
 public:
  static constexpr uint64_t work_of_edit = 32, work_of_element = 8;

  // `output` outlives the budget, and its size counts as work.
  explicit WorkBudget(uint64_t work_max = UINT64_MAX, const PayloadBuilder* output = nullptr)
      : output_(output), work_max_(work_max) {}

  uint64_t work() const { return charged_ + (output_ != nullptr ? output_->size() : 0); }
  bool has_room() const { return work() < work_max_; }
  void charge(uint64_t work) { charged_ += work; }

 private:
  const PayloadBuilder* output_;
  uint64_t work_max_;
  uint64_t charged_ = 0;
};

}  // namespace coterie::state
