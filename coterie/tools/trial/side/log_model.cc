// See log_model.h.
#include "coterie/tools/trial/side/log_model.h"

#include <algorithm>
#include <ranges>

namespace coterie::trial {

void LogModel::Content::apply(const Change& change) {
  if (!change.entry) {
    entries.clear();
    anchor = change.index;
    return;
  }
  entries.erase(entries.lower_bound(change.index), entries.end());
  entries[change.index] = *change.entry;
}

bool LogModel::Content::continues(Index snapshot, Term term) const {
  const auto found = entries.find(snapshot);
  return snapshot == anchor || (found != entries.end() && found->second.term == term);
}

void LogModel::write(uint64_t number, const Entry& entry) {
  open_.push_back({number, entry.index, entry});
  last_ = entry.index;
}

void LogModel::reset(uint64_t number, Index snapshot) {
  open_.push_back({number, snapshot, {}});
  last_ = snapshot;
}

void LogModel::confirm(uint64_t synced_number) {
  for (; !open_.empty() && open_.front().number <= synced_number; open_.pop_front())
    certain_.apply(open_.front());
}

Index LogModel::settled() const {
  Index last = certain_.entries.empty() ? Index() : certain_.entries.rbegin()->first;
  for (const Change& change : open_)
    last = std::min(last, change.entry ? change.index.previous() : Index());
  return last;
}

std::optional<uint64_t> LogModel::restart(Index snapshot, Term term,
                                          const std::vector<Entry>& found) {
  Content content = certain_;
  const auto explains = [&] {
    if (content.anchor > snapshot) return false;
    if (!content.continues(snapshot, term)) return found.empty();
    const std::ranges::subrange behind(content.entries.upper_bound(snapshot),
                                       content.entries.end());
    return std::ranges::equal(behind | std::views::values, found, is_same_entry);
  };
  // Several may explain it if nothing follows the snapshot. The longest has lost the least.
  std::optional<size_t> kept;
  bool continues = false;
  for (size_t count = 0; count <= open_.size(); ++count) {
    if (count > 0) content.apply(open_[count - 1]);
    if (!explains()) continue;
    kept = count;
    continues = content.continues(snapshot, term);
  }
  if (!kept) return {};
  const uint64_t first_lost = *kept < open_.size() ? open_[*kept].number : UINT64_MAX;
  open_.resize(*kept);
  for (Change& change : open_) change.number = 0;
  if (!continues) reset(0, snapshot);
  last_ = snapshot + found.size();
  return first_lost;
}

}  // namespace coterie::trial
