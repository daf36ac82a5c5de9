// See hash_pieces.h.
#include "coterie/base/hash_pieces.h"

#include <memory>

#include <xxhash.h>

#include "coterie/base/assert.h"

namespace coterie {

uint64_t hash_of_pieces(const std::function<std::string_view(uint64_t offset)>& piece_at) {
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state(XXH3_createState(),
                                                                       XXH3_freeState);
  COTERIE_ASSERT(state != nullptr);
  XXH3_64bits_reset(state.get());
  std::string_view piece;
  for (uint64_t offset = 0; !(piece = piece_at(offset)).empty(); offset += piece.size())
    XXH3_64bits_update(state.get(), piece.data(), piece.size());
  return XXH3_64bits_digest(state.get());
}

std::array<uint64_t, 2> wide_hash_of_pieces(std::initializer_list<std::string_view> pieces) {
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state(XXH3_createState(),
                                                                       XXH3_freeState);
  COTERIE_ASSERT(state != nullptr);
  XXH3_128bits_reset(state.get());
  for (const std::string_view piece : pieces)
    XXH3_128bits_update(state.get(), piece.data(), piece.size());
  const XXH128_hash_t hash = XXH3_128bits_digest(state.get());
  return {hash.low64, hash.high64};
}

}  // namespace coterie
