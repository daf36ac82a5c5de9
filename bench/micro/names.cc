// Ten million ONCE names and ten million FENCE resources, one after another, with the default
// limits: the time that the tables take for each name, and their memory.
#include <chrono>
#include <cstdint>
#include <string>

#include <fmt/format.h>
#include <sys/resource.h>

#include "coterie/server/state/data/name_limits.h"

namespace coterie::state {
namespace {

constexpr uint64_t names = 10'000'000;

// `use` returns whether the name was accepted.
template <class Table, class Use>
bool measure(const char* what, const Table& table, Use use) {
  const auto began = std::chrono::steady_clock::now();
  uint64_t refused = 0;
  for (uint64_t i = 1; i <= names; ++i) refused += use("order:" + std::to_string(i), i) ? 0 : 1;
  const std::chrono::duration<double, std::micro> took = std::chrono::steady_clock::now() - began;
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  fmt::print("{}: {:.2f} us a name, {} refused, {} MiB estimated, {} MiB peak of the process\n",
             what, took.count() / names, refused, table.memory_bytes() >> 20,
             usage.ru_maxrss >> 10);
  return refused == 0;
}

bool measure_fence(StateData state) {
  const bool accepted =
      measure("FENCE", state.fences, [&](const std::string& name, uint64_t token) {
        if (token < state.fences.threshold(name).token) return false;
        state.fences.raise(name, token, fence_table_bytes(state));
        return true;
      });
  return accepted && state.fences.threshold("order:2").token >= 2;
}

bool measure_once(StateData state) {
  const OnceRetention retention = once_retention(state);
  const Reply reply = reply_ok();
  const bool accepted = measure("ONCE", state.once, [&](const std::string& name, uint64_t) {
    if (state.once.ask(name, 1, 0).fate != OnceTable::Fate::fresh ||
        !state.once.has_room_for(name, 0, retention))
      return false;
    state.once.keep(name, 1, reply, 0, retention);
    return true;
  });
  return accepted && state.once.ask("order:1", 1, 0).fate == OnceTable::Fate::expired;
}

}  // namespace
}  // namespace coterie::state

int main() { return coterie::state::measure_fence({}) && coterie::state::measure_once({}) ? 0 : 1; }
