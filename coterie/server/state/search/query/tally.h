// What one reducer has seen of one group. Its result and its bytes do not depend on the order of the
// rows, and the tallies of several keyspaces can be merged.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/search/query/request.h"
#include "coterie/server/state/search/query/unordered_sum.h"

namespace coterie::state::search {

// The wire form is format.
struct TallyFigures {
  uint64_t count = 0;
  uint64_t bytes_of_largest = 0;  // of the inputs of FIRST_VALUE and RANDOM_SAMPLE
  UnorderedSum sum = {};
  std::vector<uint64_t> numbers = {};  // the bits of all, for QUANTILE and STDDEV
  Datum chosen = {}, by = {};
  std::string order = {};  // of the row of the chosen
};

class Tally {
 public:
  // `order` is unique, and sorts as the rows do. `is_replay`: see query.h.
  void add(const Reducer& reducer, const Row& row, std::string_view order, bool is_replay);
  void merge(const Reducer& reducer, const Datum& partial);  // any datum will do
  uint64_t bytes(const Reducer& reducer) const;              // beyond those of any tally

  Datum take_partial();
  Datum take_result(const Reducer& reducer, bool is_replay);

 private:
  void add_item(const Reducer& reducer, std::string item, uint64_t bytes);
  void add_extreme(const Reducer& reducer, double number);
  void choose(const Reducer& reducer, const Datum& value, const Datum& by, std::string_view order);

  TallyFigures figures_;
  std::set<std::string> items_;  // those of a sample begin with the hash of their order
  uint64_t bytes_of_items_ = 0;
};

}  // namespace coterie::state::search
