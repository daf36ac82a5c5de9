// See grouping.h.
#include "coterie/server/state/search/query/grouping.h"

#include <algorithm>
#include <utility>

namespace coterie::state::search {

namespace {

size_t choices_in(const Datum& datum) {
  return datum.kind == Datum::Kind::list ? std::max<size_t>(datum.list.size(), 1) : 1;
}

// Data that compare as equal become the same, so it does not matter which of them came first.
Datum group_value(const Datum& datum, size_t choice) {
  if (datum.kind == Datum::Kind::number) return Datum::of(*datum.number() + 0.0);
  if (datum.kind == Datum::Kind::text) return Datum::of(datum.text);
  return datum.is_null() || datum.list.empty() ? Datum() : Datum::of(datum.list[choice]);
}

}  // namespace

template <class Change>
bool Grouping::change_tallies(const std::vector<Datum>& values, const Change& change) {
  const uint64_t bytes_of_any_tally = is_replay_ ? 112 : 320;
  const auto [group, is_new] = groups_.try_emplace(values, step_.reducers.size());
  for (size_t i = 0; is_new && i < values.size(); ++i)
    bytes_ += step_.names[i].size() + values[i].bytes();
  for (size_t i = 0; i < step_.reducers.size() && bytes_ <= bytes_max_; ++i) {
    const Reducer& reducer = step_.reducers[i];
    Tally& tally = group->second[i];
    bytes_ += (is_new ? bytes_of_any_tally + reducer.name.size() : 0) - tally.bytes(reducer);
    change(tally, i);
    bytes_ += tally.bytes(reducer);
  }
  return bytes_ <= bytes_max_;
}

bool Grouping::add(const Row& row, std::string_view order, int64_t& work) {
  constexpr uint64_t groups_of_row_max = 65'536;
  uint64_t bytes = 0, groups = 1;
  for (const std::string& name : step_.names) {
    bytes += name.size() + row[name].bytes();
    if (!is_replay_) groups = std::min(groups * choices_in(row[name]), groups_of_row_max + 1);
  }
  if (bytes > bytes_max_ || groups > groups_of_row_max) return false;
  if (groups > 1) work -= static_cast<int64_t>(groups - 1) * step_.work_for(row);
  std::vector<Datum> values(step_.names.size());
  for (uint64_t group = 0; group < groups; ++group) {
    uint64_t rest = group;
    for (size_t i = 0; i < values.size(); ++i) {
      const Datum& datum = row[step_.names[i]];
      values[i] = is_replay_ ? datum : group_value(datum, rest % choices_in(datum));
      rest /= choices_in(datum);
    }
    if (!change_tallies(values, [&](Tally& tally, size_t i) {
          tally.add(step_.reducers[i], row, order, is_replay_);
        }))
      return false;
  }
  return true;
}

bool Grouping::merge(const Row& partial, int64_t& work) {
  const size_t names = step_.names.size();
  work -= static_cast<int64_t>(partial.bytes() / 64);
  if (partial.cells.size() != names + step_.reducers.size()) return true;
  std::vector<Datum> values(names);
  for (size_t i = 0; i < names; ++i) values[i] = partial.cells[i].value;
  return change_tallies(values, [&](Tally& tally, size_t i) {
    tally.merge(step_.reducers[i], partial.cells[names + i].value);
  });
}

// Its cells have no names: the values come first, and then the tallies.
Row Grouping::take_partial(int64_t& work) {
  auto group = groups_.extract(groups_.begin());
  Row row;
  for (Datum& value : group.key()) row.cells.push_back({"", std::move(value)});
  for (Tally& tally : group.mapped()) row.cells.push_back({"", tally.take_partial()});
  work -= static_cast<int64_t>(row.bytes() / 64);
  return row;
}

Row Grouping::take_result(int64_t& work) {
  auto group = groups_.extract(groups_.begin());
  Row row;
  for (size_t i = 0; i < step_.names.size(); ++i)
    row.set(step_.names[i], std::move(group.key()[i]));
  for (size_t i = 0; i < step_.reducers.size(); ++i) {
    const Reducer& reducer = step_.reducers[i];
    if (!is_replay_) work -= static_cast<int64_t>(group.mapped()[i].bytes(reducer) / 64);
    row.set(reducer.name, group.mapped()[i].take_result(reducer, is_replay_));
  }
  return row;
}

}  // namespace coterie::state::search
