// Notices columns for which the first records of a run have no field, as when a name is misspelt.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/base/text/readable.h"

namespace coterie::pipe {

class UnfilledColumns {
 public:
  // An empty name stands for a column that need not be filled.
  explicit UnfilledColumns(std::vector<std::string> names = {}) : names_(std::move(names)) {}

  void note(size_t column, bool is_filled) {
    has_records_ = true;
    if (is_filled && column < names_.size()) names_[column].clear();
  }

  // After a batch. Names each column at most once.
  void tell(const std::function<void(const std::string&)>& say) {
    if (!has_records_ || !say) return;
    std::string list;
    for (const std::string& name : std::exchange(names_, {})) {
      if (!name.empty()) list += (list.empty() ? "'" : ", '") + readable(name) + "'";
    }
    if (!list.empty())
      say("no record of this run has had a field for these columns so far: " + list);
  }

 private:
  std::vector<std::string> names_;
  bool has_records_ = false;
};

}  // namespace coterie::pipe
