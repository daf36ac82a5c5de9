// Any bytes as the answer to COTERIE SHARD LIST: a list with an owner for every slot, or a refusal.
#include "coterie/base/assert.h"
#include "coterie/tools/torture/shard_operator.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto list = coterie::torture::parse_shard_list({reinterpret_cast<const char*>(data), size});
  COTERIE_ASSERT(list ? list->owners.size() == 16'384 : !list.error().message.empty());
  return 0;
}
