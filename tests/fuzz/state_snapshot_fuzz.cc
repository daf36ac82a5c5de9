// Any bytes as the frames of a state's snapshot, under a checksum that is right: an error, or a state
// that comes back from its own snapshot.
#include <string>

#include "coterie/base/assert.h"
#include "coterie/base/crc32c.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

std::string base_of_increments() {
  StateData data;
  data.applied = Index(1);
  data.keyspace.put(0, KeyPlace("key"), std::string_view("value"), Revision(1), no_deadline);
  Random random(1);
  return snapshot_of(State(data), random);
}

void check(std::string_view frames) {
  PayloadBuilder whole;
  whole.append(frames);
  snapshot::FrameWriter last(whole);
  last.begin(snapshot::FrameKind::end);
  last.put(uint64_t{frames.size()});
  last.put(crc32c(frames));
  last.end();
  Random random(frames.size());
  Result<State> state = load(whole.view(), random);
  if (!state) state = load(std::string(whole.view()) + base_of_increments(), random);
  if (!state) return;
  const Result<State> again = load(snapshot_of(*state, random), random);
  COTERIE_ASSERT(again && again->digest() == state->digest());
}

}  // namespace
}  // namespace coterie::state

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  coterie::state::check({reinterpret_cast<const char*>(data), size});
  coterie::state::reclaim_all();
  return 0;
}
