// Any bytes as edits, cut at two places: a receiver that takes them can be copied as for a snapshot, and
// the copy is the same, also in the middle of a key or of an edit.
#include <cstdint>

#include "coterie/base/assert.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/edits/slot_receiver.h"

namespace coterie::state {
namespace {

uint64_t whole_digest_of(const SlotReceiver& receiver) {
  Digest digest;
  receiver.add_to(digest);
  return digest.value();
}

void try_edits(std::string_view bytes) {
  const auto all = std::bitset<slots>().set();
  SlotReceiver receiver(all), copy(all);
  const size_t third = bytes.size() / 3;
  for (const auto piece :
       {bytes.substr(0, third), bytes.substr(third, third), bytes.substr(2 * third)}) {
    if (!receiver.take(piece, 0)) return;
  }
  SlotReceiver::Copier copier(receiver);
  while (const auto piece = copier.next(4'096)) {
    const bool taken = copy.take(piece->view(), 0);
    COTERIE_ASSERT(taken);
  }
  copy.note_revision(receiver.highest_revision());
  COTERIE_ASSERT(whole_digest_of(copy) == whole_digest_of(receiver));
  COTERIE_ASSERT(copy.footprint() == receiver.footprint());
}

}  // namespace
}  // namespace coterie::state

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  coterie::state::try_edits({reinterpret_cast<const char*>(data), size});
  coterie::state::reclaim_all();
  return 0;
}
