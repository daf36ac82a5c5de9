// See index.h.
#include "coterie/server/state/search/index.h"

#include <algorithm>

#include "coterie/server/state/values/record.h"

namespace coterie::state::search {

Backlog Backlog::of_everything() {
  static const auto all = std::make_shared<const Slots>(Slots().set());
  return {all};
}

bool Index::is_named(std::string_view name) const {
  return schema->name() == name || std::ranges::count(aliases, name) > 0;
}

// A hash has no fields while it is being created.
bool Index::is_about(const Record& record) const {
  return record.value.is(schema->is_json ? ValueType::json : ValueType::hash) &&
         schema->has_prefix_of(record.key()) && record.value.elements() > 0;
}

}  // namespace coterie::state::search
