// Ports for tests whose servers bind them later, or bind them again after a restart. The ports from
// 10000 to 19999 form blocks, and a block belongs to the process that has bound its first port.
// tests/e2e/harness follows the same rule. `coterie torture` and the system choose higher ports.
#pragma once

#include <cstdint>
#include <initializer_list>

namespace coterie {

// Returns a port such that port + offset is free on 127.0.0.1 for each of the offsets, which are
// below 249. No other call and no other test gets these ports while this process runs.
uint16_t reserve_ports(std::initializer_list<int> offsets = {0});

}  // namespace coterie
