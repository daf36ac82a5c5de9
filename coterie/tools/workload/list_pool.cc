// See list_pool.h.
#include "coterie/tools/workload/list_pool.h"

#include <ranges>

#include <fmt/format.h>

#include "coterie/base/assert.h"

namespace coterie::workload {

ListPool::ListPool(const ListAppendOptions& options) : options_(options) {
  COTERIE_ASSERT(options.lists > 0 && options.appends_max > 0);
  in_use_.reserve(options.lists);
  for (List list = 0; list < options.lists; ++list) in_use_.push_back(list);
}

std::string ListPool::key_of(List list) { return fmt::format("{}{}", list_prefix, list); }

std::string ListPool::padded(List list, std::string item) const {
  if (list % 4 == 0 && item.size() < options_.padded_bytes) item.resize(options_.padded_bytes, '.');
  return item;
}

std::string ListPool::unpadded(List list, const std::string& item) const {
  const std::string name = item.substr(0, item.find('.'));
  return padded(list, name) == item ? name : item + " (with wrong padding)";
}

ListPool::List ListPool::acquire(Random& random, bool appends) {
  List& place = in_use_[static_cast<size_t>(random.below(in_use_.size()))];
  const List list = place;
  Use& use = unread_[list];
  ++use.holders;
  if (appends && ++use.appends == options_.appends_max) place += options_.lists;
  return list;
}

void ListPool::release(List list) {
  Use& use = unread_.at(list);
  if (--use.holders == 0 && use.appends == options_.appends_max) chores_.push_back({list, false});
}

std::optional<ListPool::Chore> ListPool::take_chore() {
  if (chores_.size() <= options_.retired_max) return {};
  const Chore chore = chores_.front();
  chores_.pop_front();
  return chore;
}

std::vector<ListPool::List> ListPool::unread() const {
  return unread_ | std::views::keys | std::ranges::to<std::vector>();
}

}  // namespace coterie::workload
