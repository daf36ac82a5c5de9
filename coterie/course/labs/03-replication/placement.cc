// See placement.h.
#include "coterie/course/labs/03-replication/placement.h"

#include <algorithm>
#include <vector>

#include "coterie/base/majority.h"
#include "coterie/base/random.h"

namespace coterie::labs {

namespace {

size_t longest_run(const std::vector<bool>& down) {
  size_t longest = 0, run = 0;
  for (size_t i = 0; i < 2 * down.size(); ++i) {  // twice around
    run = down[i % down.size()] ? run + 1 : 0;
    longest = std::max(longest, run);
  }
  return std::min(longest, down.size());
}

// Groups of so many machines, one after the other; who is left over has no data.
bool some_group_down(const std::vector<bool>& down, size_t copies) {
  for (size_t first = 0; first + copies <= down.size(); first += copies) {
    size_t lost = 0;
    while (lost < copies && down[first + lost]) lost += 1;
    if (lost == copies) return true;
  }
  return false;
}

}  // namespace

Placed observe(const Failures& failures, size_t machines, size_t copies, Counting counting,
               uint64_t moments, uint64_t seed) {
  Random random(seed);
  Placed placed;
  std::vector<bool> down(machines);
  // The cause in common is there for so much of the time; in the rest each machine fails by itself,
  // just often enough to be down for `failures.down` in all.
  const double cause = failures.common * failures.down;
  const double alone = (failures.down - cause) / (1 - cause);
  const size_t needed =
      counting == Counting::half ? std::max<size_t>(copies / 2, 1) : quorum::majority(copies);
  for (uint64_t moment = 0; moment < moments; ++moment) {
    const bool all_down = random.chance(cause);
    size_t up = 0, up_with_copy = 0;
    // Machines are alike, so the item may have its copies on the first ones.
    for (size_t machine = 0; machine < machines; ++machine) {
      down[machine] = random.chance(alone) || all_down;
      if (down[machine]) continue;
      up += 1;
      up_with_copy += machine < copies ? 1 : 0;
    }
    placed.readable.add((counting == Counting::any_machine ? up : up_with_copy) > 0);
    placed.writable.add(up_with_copy >= needed);
    // Some item has all its copies on any `copies` machines that one can name.
    const bool all_there =
        counting == Counting::one_item ? up_with_copy > 0 : machines - up < copies;
    placed.scattered.add(all_there);
    placed.ringed.add(all_there || longest_run(down) < copies);
    placed.grouped.add(all_there || !some_group_down(down, copies));
  }
  return placed;
}

}  // namespace coterie::labs
