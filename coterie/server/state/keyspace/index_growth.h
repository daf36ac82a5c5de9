// Tells a node how much memory the indexes are about to take. Below Feature::charged_indexing nothing limits that, and
// a small request, such as a script, can index large values (docs/decisions/0124-index-growth.md). Listening changes
// no result.
#pragma once

#include <cstdint>
#include <functional>

namespace coterie::state {

class Record;

// Listens on its thread for as long as it lives. REQUIRES: no other one does.
class IndexGrowthWatch {
 public:
  // `listener` is called before each document is made, with an upper estimate of all that has been indexed since.
  explicit IndexGrowthWatch(std::function<void(uint64_t bytes)> listener);
  ~IndexGrowthWatch();
  IndexGrowthWatch(const IndexGrowthWatch&) = delete;
  IndexGrowthWatch& operator=(const IndexGrowthWatch&) = delete;

  static void before_indexing(const Record& record);

 private:
  const std::function<void(uint64_t)> listener_;
  uint64_t bytes_ = 0;
};

}  // namespace coterie::state
