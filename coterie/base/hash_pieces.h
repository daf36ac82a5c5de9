// The hash of digest.h for bytes that are not one piece of memory.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

namespace coterie {

// Equal to hash_of() of the pieces joined together. piece_at(offset) gives the next, which is empty at the end.
uint64_t hash_of_pieces(const std::function<std::string_view(uint64_t offset)>& piece_at);

}  // namespace coterie
