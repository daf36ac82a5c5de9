// The hash of digest.h for bytes that are not one piece of memory.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <string_view>

namespace coterie {

// Equal to hash_of() of the pieces joined together. piece_at(offset) gives the next, which is empty at the end.
uint64_t hash_of_pieces(const std::function<std::string_view(uint64_t offset)>& piece_at);
// XXH3 of 128 bits, the low half first.
std::array<uint64_t, 2> wide_hash_of_pieces(std::initializer_list<std::string_view> pieces);

}  // namespace coterie
