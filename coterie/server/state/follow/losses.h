// What a following Redis lacks of the data, or holds in another form, in the words of an export
// (rdb_survey.h). It is kept up to date as keys come and go.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "coterie/server/state/rdb_survey.h"

namespace coterie::state::follow {

class Losses {
 public:
  explicit Losses(rdb::Target target) : target_(target) {}

  // Either may be nullptr. REQUIRES: `old` has been given as `now` before
  void replace_key(uint8_t db, const Record* old, const Record* now);
  bool concerns_keys() const;
  void replace_libraries(const Libraries& all);

  // One for each kind, such as "Bloom filters: 2 left out, such as 'a', 'b'".
  std::vector<std::string> lines() const;

 private:
  struct Tally {
    rdb::Remark::Kind kind = rdb::Remark::Kind::note;
    uint64_t count = 0;
    std::set<std::string> names;  // of some
  };

  std::vector<rdb::Remark> remarks_on(uint8_t db, const Record* record) const;

  rdb::Target target_;
  std::map<uint8_t, std::map<std::string, Tally>> of_keys_;
  rdb::Manifest of_libraries_;
};

}  // namespace coterie::state::follow
