// The hash of digest.h for bytes that are not one piece of memory.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace coterie {

// Equal to hash_of() of the pieces joined together.
uint64_t hash_of_pieces(std::span<const std::string_view> pieces);

}  // namespace coterie
