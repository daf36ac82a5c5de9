// A release without a bug: it renames a field of the orders from "price" to "cents", and reads both.
// The shop's servers are upgraded one by one. Billing, which another team runs, reads the orders
// too and is upgraded later. Orders, and the version that each reader has announced, are in the
// server's own state machine.
#pragma once

#include <cstdint>

#include "coterie/course/lab_runner/lab.h"

namespace coterie::labs::deploy {

// When an upgraded server begins to write the new name.
enum class Gate : uint8_t {
  none,         // at once
  own_servers,  // when all servers of the shop have announced the new version
  all_readers,  // when billing has, too
};

struct Upgrade {
  lab::Share shop_failures;     // reads, while its servers were being upgraded
  lab::Share billing_failures;  // reads, from then until billing's own upgrade
  uint64_t failures = 0;        // all reads, of both
  bool renamed = false;         // the last order has the new name
  lab::Table changes;           // who changed what, and the failures that followed
};

// In each step `orders` are written, and each is read by a random server and by billing.
Upgrade observe_upgrade(Gate gate, uint32_t servers, uint64_t orders, uint64_t seed);

picture::Run draw_upgrade(Gate gate);  // with three servers

}  // namespace coterie::labs::deploy
