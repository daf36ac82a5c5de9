// The server's Raft with a leader that lies: it sends one follower another command than the rest, with
// the right index, term and checksum.
#pragma once

#include <cstddef>

namespace coterie::labs::byzantine {

// How many different commands the followers commit at that index. REQUIRES: 3 <= nodes <= 31
size_t versions_under_raft(size_t nodes);

}  // namespace coterie::labs::byzantine
