// The order of the items in each list, as the reads and the lengths that appends return reveal it,
// and the anomalies that show without a graph of dependencies.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/tools/checker/list_append/anomaly.h"
#include "coterie/tools/checker/list_append/list_history.h"

namespace coterie::checker {

struct ListOrder {
  // By position. ListHistory::absent where only a later length shows that there is an item.
  std::vector<uint32_t> items;
  uint32_t gapless = 0;  // how many positions from the start are all known
  bool broken = false;   // what was seen fits no order, so the key gives no dependencies
};

// What a transaction has read of others: the first `length` items of the key.
struct ExternalRead {
  uint32_t transaction = 0, key = 0, length = 0;
};

struct ListOrders {
  std::vector<ListOrder> of_key;
  std::vector<uint32_t> position;  // by item; ListHistory::absent if it is not known
  std::vector<bool> committed;     // by transaction: it was acknowledged, or its item was read
  std::vector<ExternalRead> reads;
  std::vector<Anomaly> anomalies;  // the first of each name
};

ListOrders infer_orders(const ListHistory& history);

// For messages.
std::string shown_key(const ListHistory& history, uint32_t key);
std::string shown_item(const ListHistory& history, uint32_t item);

}  // namespace coterie::checker
