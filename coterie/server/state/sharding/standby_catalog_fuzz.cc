// Any bytes as a standby's position, and as its catalog: one that is installed can be passed on to the next standby.
#include <cstddef>
#include <cstdint>

#include "coterie/base/assert.h"
#include "coterie/base/entry.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/sharding/catalog.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const auto position = state::StandbyPosition::parse(bytes);
  COTERIE_ASSERT(state::StandbyPosition::parse(position.text()) == position);
  state::StateData standby, next;
  standby.feature_level = next.feature_level = feature_level_known;
  if (install_standby_catalog(standby, Payload::copy_of(bytes)))
    COTERIE_ASSERT(install_standby_catalog(next, encode_standby_catalog(standby)));
  return 0;
}
