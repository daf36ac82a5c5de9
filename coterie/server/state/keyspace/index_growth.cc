// See index_growth.h.
#include "coterie/server/state/keyspace/index_growth.h"

#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

namespace {
constexpr uint64_t index_bytes_a_byte = 20;
thread_local IndexGrowthWatch* index_growth_watch = nullptr;
}  // namespace

IndexGrowthWatch::IndexGrowthWatch(std::function<void(uint64_t)> listener)
    : listener_(std::move(listener)) {
  COTERIE_ASSERT(index_growth_watch == nullptr);
  index_growth_watch = this;
}

IndexGrowthWatch::~IndexGrowthWatch() { index_growth_watch = nullptr; }

void IndexGrowthWatch::before_indexing(const Record& record) {
  IndexGrowthWatch* watch = index_growth_watch;
  if (watch == nullptr) return;
  watch->bytes_ += Keyspace::record_bytes(record) * index_bytes_a_byte;
  watch->listener_(watch->bytes_);
}

}  // namespace coterie::state
