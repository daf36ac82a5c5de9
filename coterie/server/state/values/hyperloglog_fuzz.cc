// Any bytes as the runs of a sparse HyperLogLog: it is found damaged, or it counts like a dense one.
#include "coterie/base/assert.h"
#include "coterie/server/state/values/hyperloglog.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using coterie::state::HyperLogLog;
  constexpr size_t header_bytes = 16, sparse_bytes_max = 100;
  const std::string_view runs(reinterpret_cast<const char*>(data), size);
  std::string bytes(HyperLogLog(sparse_bytes_max).bytes().substr(0, header_bytes));
  bytes += runs;
  HyperLogLog sparse(bytes, sparse_bytes_max), dense = sparse;
  dense.make_dense();
  for (size_t length = 0; length < 8; ++length) {
    sparse.add(runs.substr(0, length));
    dense.add(runs.substr(0, length));
  }
  const bool same = sparse.estimate() == dense.estimate();
  COTERIE_ASSERT(sparse.damaged() == dense.damaged() && (same || dense.damaged()));
  return 0;
}
