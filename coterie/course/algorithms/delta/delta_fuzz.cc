// Any bytes as a signature or a delta give a result, never a crash; and the delta between any two
// files turns one into the other.
#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/course/algorithms/delta/delta.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  if (size < 2) return 0;
  const std::string_view given(reinterpret_cast<const char*>(data), size);
  const Payload bytes = Payload::copy_of(given);
  if (const auto signature = from_wire<delta::Signature>(bytes))
    static_cast<void>(diff(*signature, given));
  if (const auto changes = from_wire<delta::Delta>(bytes))
    static_cast<void>(patch(given, *changes, 1 << 16));

  const std::string_view old_file = given.substr(2, data[0]);
  const std::string_view new_file = given.substr(2 + old_file.size());
  const auto changes = diff(delta::sign(old_file, 1 + data[1] % 16, 1), new_file);
  const auto patched = patch(old_file, changes.value(), new_file.size());
  COTERIE_ASSERT(patched && *patched == new_file);
  return 0;
}
