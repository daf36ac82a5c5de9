// Checks transactions on lists for strict serializability, by the method of Elle (Kingsbury and
// Alvaro, "Elle: Inferring Isolation Anomalies from Experimental Observations", VLDB 2020).
//
// Items are unique and only appended, so a read tells who wrote the list, and in which order. That
// gives the dependencies between transactions (Adya, "Weak Consistency", 1999) without a search. A
// cycle of dependencies, real time and the order of pipelines proves that no serial order exists.
//
// Every anomaly that is reported is one. None is missed if the history ends with a read of every
// key, or if no append tells the new length. Time is O(n log n) and memory O(n) for n calls.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/tools/checker/check_result.h"
#include "coterie/tools/checker/history.h"
#include "coterie/tools/checker/list_append/anomaly.h"
#include "coterie/tools/checker/list_append/list_history.h"

namespace coterie::checker {

inline constexpr std::string_view list_append_name = "list-append";

// One example of each anomaly that needs no cycle, and then the gravest cycle. Empty: it holds.
std::vector<Anomaly> find_anomalies(const ListHistory& history);

// The verdict, with the first anomaly as its reason. What ListHistory::add refuses is not checked:
// Bound::vocabulary.
CheckResult check_list_append(const History& history);

// For a terminal, a paragraph for each: the name, the transactions and the evidence.
std::string explain(const ListHistory& history, const std::vector<Anomaly>& anomalies);

// A part of a history that is small enough to be drawn, and the verdict with indices into that part.
struct Excerpt {
  History history;
  CheckResult checked;
};
// The transactions of the first anomaly, and `around` others that were added at about the same time;
// without an anomaly, the last ones.
Excerpt excerpt_of(const ListHistory& history, const std::vector<Anomaly>& anomalies,
                   size_t around = 20'000);

}  // namespace coterie::checker
