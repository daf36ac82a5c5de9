// See losses.h.
#include "coterie/server/state/follow/losses.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::state::follow {

// At the time 0 nothing has expired, so a record gets the same remarks when it comes and when it goes.
std::vector<rdb::Remark> Losses::remarks_on(uint8_t db, const Record* record) const {
  rdb::Manifest manifest;
  if (record != nullptr) survey_key(*record, db, 0, target_, manifest);
  return std::move(manifest.remarks);
}

void Losses::replace_key(uint8_t db, const Record* old, const Record* now) {
  for (const rdb::Remark& remark : remarks_on(db, old)) {
    Tally& tally = of_keys_[db][remark.what];
    tally.names.erase(remark.names.front());
    if (--tally.count == 0) of_keys_[db].erase(remark.what);
  }
  for (const rdb::Remark& remark : remarks_on(db, now)) {
    Tally& tally = of_keys_[db][remark.what];
    tally.kind = remark.kind;
    ++tally.count;
    if (tally.names.size() < rdb::Remark::names_max) tally.names.insert(remark.names.front());
  }
}

bool Losses::concerns_keys() const {
  return std::ranges::any_of(of_keys_, [](const auto& one) { return !one.second.empty(); });
}

void Losses::replace_libraries(const Libraries& all) {
  of_libraries_ = {};
  survey_libraries(all, target_, of_libraries_);
}

std::vector<std::string> Losses::lines() const {
  using enum rdb::Remark::Kind;
  constexpr size_t shown_max = 5;
  rdb::Manifest all = of_libraries_;
  for (const auto& [db, tallies] : of_keys_) {
    for (const auto& [what, one] : tallies)
      all.add({.remarks = {{one.kind, what, one.count, {one.names.begin(), one.names.end()}}}});
  }
  std::vector<std::string> lines;
  for (rdb::Remark& remark : all.remarks) {
    if (remark.kind == note) continue;
    remark.names.resize(std::min(remark.names.size(), shown_max));
    lines.push_back(fmt::format("{}: {} {}{}{}", remark.what, remark.count,
                                remark.kind == left_out ? "left out" : "changed",
                                remark.names.empty() ? "" : ", such as ",
                                fmt::join(remark.names, ", ")));
  }
  return lines;
}

}  // namespace coterie::state::follow
