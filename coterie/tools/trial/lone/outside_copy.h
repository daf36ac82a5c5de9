// A state that stands for another server. It loads an export, and then executes the commands that are translated for
// a follower (server/state/follow). Each time, it must hold what visible_data.h says. Its time stands still, because
// a follower lets nothing expire by itself.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "coterie/base/random.h"
#include "coterie/server/state/follow/translation.h"
#include "coterie/tools/trial/lone/lone_log.h"
#include "coterie/tools/trial/lone/visible_data.h"

namespace coterie::trial::lone {

class OutsideCopy {
 public:
  explicit OutsideCopy(uint64_t seed);

  // In both, `source` is read, and `plain` is an equal state without stored values.
  Wrong load(const state::State& source, const state::State& plain);
  Wrong follow(const state::State& source, const state::State& plain);  // REQUIRES: it has loaded

 private:
  Wrong read_file(std::string_view file);
  Wrong execute_all(std::string_view commands);
  Wrong execute_one(const Words& words);
  std::string translate(state::follow::Translation& translation);

  Random random_;
  const OtherServer& server_;
  const state::rdb::Target target_;
  state::State state_;
  size_t db_ = 0;
  std::optional<state::follow::Translation> translation_;  // none: this server cannot follow
};

}  // namespace coterie::trial::lone
