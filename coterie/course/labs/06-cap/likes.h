// A counter that both sides of a cut increment: the likes of a picture. Additions commute, so a
// counter that knows how to merge loses none of them. A number that is written back does.
#pragma once

#include <cstdint>

namespace coterie::labs::split {

enum class Likes : uint8_t {
  merged,        // a counter that merges
  written_back,  // read, add one, write: the last writer wins
};

// What all replicas show after the cut, when each side has added so many while it lasted.
uint64_t likes_shown(Likes how, uint64_t likes, uint64_t seed);

}  // namespace coterie::labs::split
