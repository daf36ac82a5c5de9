// See lost_keys.h.
#include "coterie/server/node/tiering/lost_keys.h"

#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/lost_values.h"

namespace coterie::node {

namespace {
constexpr uint64_t searched_keys_a_step = 2'048;
constexpr size_t lost_names_bytes_max = 2'000, lost_name_bytes_max = 1'000;
constexpr Duration lost_keys_pause = seconds(30);
}  // namespace

bool LostKeys::step(const state::State& state, uint64_t damaged, Instant now) {
  if (!is_searching_) {
    if (std::exchange(damaged_, damaged) == damaged && now < again_at_) return false;
    pass_ = {};
    is_searching_ = true;
  }
  uint64_t work = 0;
  const auto look_at = [&](const state::Record& record) {
    ++work;
    if (!state::has_missing_content(record.value)) return;
    if (pass_.names.size() >= lost_names_bytes_max) return void(++pass_.unnamed);
    pass_.names += fmt::format("{}\"{}\" in database {}", pass_.names.empty() ? "" : ", ",
                               readable(record.key(), lost_name_bytes_max), pass_.db);
  };
  while (pass_.db < state::databases && !state.keys_dropped()) {
    if (work >= searched_keys_a_step) return false;
    // A key that has expired is still part of a backup.
    pass_.cursor =
        state.data().keyspace.scan(pass_.db, pass_.cursor, searched_keys_a_step, 0, look_at);
    if (pass_.cursor == 0) ++pass_.db;
  }
  if (pass_.unnamed > 0) pass_.names += fmt::format(", and {} more", pass_.unnamed);
  is_searching_ = false;
  again_at_ = now + lost_keys_pause;
  return std::exchange(names_, pass_.names) != pass_.names;
}

}  // namespace coterie::node
