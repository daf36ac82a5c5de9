// Which consistency models allow a small history of reads and writes? Each verdict has a witness:
// orders that explain every read, or a few operations that the model forbids even alone. The
// checker sees only what the clients saw. docs/course/consistency-models.md defines the models.
//
//   linearizable - sequential -+- causal+ --------+- causal, and the four session guarantees
//        |                     +- causal memory --+
//     eventual                        +- PRAM - the session guarantees but writes follow reads
//
// What one model allows, those to its right or below it allow too.
//
// Lamport 1979 (sequential); Lipton & Sandberg 1988 (PRAM); Ahamad et al. 1995 (causal memory);
// Terry et al. 1994 (session guarantees); Bouajjani, Enea, Guerraoui & Hamza, "On Verifying Causal
// Consistency", 2017 (the three causal models; causal+ is their causal convergence).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/tools/checker/check_result.h"
#include "coterie/tools/checker/history.h"
#include "coterie/tools/checker/line_numbers.h"

namespace coterie::checker {

enum class Consistency : uint8_t {
  linearizable,
  sequential,
  causal_plus,
  causal_memory,
  causal,
  pram,
  read_your_writes,
  monotonic_reads,
  monotonic_writes,
  writes_follow_reads,
  eventual,
};

struct ConsistencyInfo {
  Consistency model;
  std::string_view name;  // as it is typed
  std::string_view demand;
};

// In the order of the enumeration.
inline constexpr std::array<ConsistencyInfo, 11> consistency_models = {{
    {Consistency::linearizable, "linearizable", "one order for all, which keeps to real time"},
    {Consistency::sequential, "sequential", "one order for all, which keeps each client's order"},
    {Consistency::causal_plus, "causal+", "causes come first, and all resolve conflicts alike"},
    {Consistency::causal_memory, "causal-memory", "an order for each client, with causes first"},
    {Consistency::causal, "causal", "no read misses a write that causally precedes it"},
    {Consistency::pram, "pram", "an order for each client, which keeps each writer's order"},
    {Consistency::read_your_writes, "read-your-writes", "a client sees what it has written"},
    {Consistency::monotonic_reads, "monotonic-reads", "a client sees what it has read before"},
    {Consistency::monotonic_writes, "monotonic-writes",
     "whoever reads a write sees its writer's earlier writes"},
    {Consistency::writes_follow_reads, "writes-follow-reads",
     "whoever reads a write sees what its writer had read"},
    {Consistency::eventual, "eventual", "all read the same written value in the end"},
}};

// Deciding sequential consistency is NP-complete (Gibbons & Korach 1997).
inline constexpr size_t consistency_operations_max = 64;

struct ConsistencyOptions {
  // From this time on the replicas are taken to have converged, for keys whose writes ended before.
  // None: `eventual` asks only that every value that was read was written.
  std::optional<int64_t> settled_ns = {};
  uint64_t steps_max = 1'000'000;  // of one search for an order; a step holds about 50 bytes
  bool explain = true;             // false: the verdict alone, which is quicker
};

// An order that explains the reads of one client, or of all. Where the model orders only writes, it
// has only these: a read returns the last of those that it sees.
struct View {
  std::optional<uint32_t> client;
  std::vector<size_t> operations;  // indices into the history
};

struct ConsistencyResult {
  Verdict verdict = Verdict::holds;
  std::vector<View> views = {};  // if it holds; `causal` and `eventual` ask for no order
  // If it is violated: operations that violate it alone, in the order of their calls.
  std::vector<size_t> operations = {};
};

// Fault::invalid with the place and the reason, unless the history has at most
// consistency_operations_max operations, all are get or set, no value is written twice to one key,
// and no client has two answered operations open at once.
Result<void> check_small_history(const History& history, const LineNumbers& places = {});

// Failed operations are passed over. A write of unknown outcome counts if somebody has read it; its
// client's later operations need not see it. REQUIRES: check_small_history(history) passes
ConsistencyResult check_consistency(const History& history, Consistency model,
                                    const ConsistencyOptions& options = {});

}  // namespace coterie::checker
