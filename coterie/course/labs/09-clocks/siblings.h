// Several clients write one key through one replica, in turns. Each reads back what is there after
// its own write, and so never knows the writes that came since. The lab counts how many versions
// the store keeps.
#pragma once

#include <cstddef>

namespace coterie::labs::order {

// With a number for each write (dotted version vectors, coterie/course/algorithms/clock/dotted_version.h).
size_t versions_with_dots(size_t clients, size_t writes_each);

// With one vector clock for the key, which is what the course's advice comes to: it knows that a
// writer has missed something, not what, and so keeps everything.
size_t versions_without_dots(size_t clients, size_t writes_each);

}  // namespace coterie::labs::order
