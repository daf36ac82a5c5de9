// Counts the work of one pass of a speculation, in the steps of scripts, and bounds what it spends on guesses.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace coterie::shard::speculation {

class WorkMeter {
 public:
  uint64_t work() const { return work_; }
  uint64_t replies_used() const { return replies_used_; }  // of owners, before the first guess
  bool is_guessing() const { return work_max_.has_value(); }
  bool guesses_in_vain() const { return fruitless_guesses_ > fruitless_guesses_max; }
  // None: the pass is not guessing.
  std::optional<uint64_t> work_left() const {
    if (!work_max_) return std::nullopt;
    return *work_max_ - std::min(*work_max_, work_);
  }

  void add(uint64_t work) { work_ += work; }
  void add_command() {
    fruitless_guesses_ += is_guessing() ? 1 : 0;
    work_ += work_of_a_command;
  }
  void add_reply() { replies_used_ += is_guessing() ? 0 : 1; }
  void begin_script() { fruitless_guesses_ = 0; }  // each script of a MULTI gets its chance
  void add_guess() {
    fruitless_guesses_ = 0;
    if (!work_max_) work_max_ = 2 * work_ + guessed_work_least;
  }

 private:
  // A script runs on with guesses for so many commands after the last one that has missed something.
  static constexpr uint64_t fruitless_guesses_max = 32;
  // Guessing may take as much work as came before it, and this much more: some 20,000 commands.
  static constexpr uint64_t guessed_work_least = 25'000'000, work_of_a_command = 1'000;

  uint64_t work_ = 0, replies_used_ = 0, fruitless_guesses_ = 0;
  std::optional<uint64_t> work_max_;
};

}  // namespace coterie::shard::speculation
