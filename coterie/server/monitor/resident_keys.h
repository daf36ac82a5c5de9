// Reads the keys of one object without ever waiting for the disk. What has another type than expected, or
// is not in memory (tiering), reads as empty. The reader then asks is_cold(), and tries again later.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/state.h"
#include "coterie/server/state/values/stored_values.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state {
class CollectionTrees;
}

namespace coterie::monitor {

class ResidentKeys {
 public:
  static constexpr size_t text_bytes_max = 8'192;  // longer members and values are cut

  struct Member {
    std::string name;
    double score = 0;
  };
  using Value = const state::Value*;  // nullptr: there is none

  // All keys begin with `key`. `wanted`, if there is one, gets the stored values that are used or lacking.
  ResidentKeys(const state::State& replica, uint8_t db, std::string_view key,
               state::WantedValues* wanted = nullptr)
      : replica_(replica), db_(db), key_(key), key_bytes_(key.size()), wanted_(wanted) {}

  Value hash(std::string_view ending) { return find(ending, state::ValueType::hash); }
  Value sorted_set(std::string_view ending) { return find(ending, state::ValueType::sorted_set); }
  std::string short_string(std::string_view ending);  // empty if it is longer than text_bytes_max
  static uint64_t size(Value value) { return value == nullptr ? 0 : value->elements(); }

  std::optional<std::string> field(Value hash, std::string_view name);
  // The views are valid during the call.
  void visit_fields(Value hash, uint64_t most,
                    const std::function<void(std::string_view, std::string_view)>& visit);

  std::vector<Member> range(Value sorted_set, uint64_t first, uint64_t count);
  uint64_t count_up_to(Value sorted_set, double score);
  std::optional<double> score(Value sorted_set, std::string_view member);

  bool is_cold() const { return is_cold_; }
  // So far, in units of about what it takes to pass over a key.
  uint64_t cost() const { return cost_; }

 private:
  using Want = std::function<void(const state::CollectionTrees&, state::WantedValues&)>;

  Value find(std::string_view ending, state::ValueType type);
  bool is_resident(Value value, const Want& want_leaves);

  const state::State& replica_;
  const uint8_t db_;
  std::string key_;
  const size_t key_bytes_;
  state::WantedValues* const wanted_;
  bool is_cold_ = false;
  uint64_t cost_ = 0;
};

}  // namespace coterie::monitor
