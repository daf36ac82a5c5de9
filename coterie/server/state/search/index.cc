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

bool Index::may_be_changed_by(const Touched& touched) const {
  const auto& fields = schema->fields;
  if (!schema->is_json) {
    for (size_t i = 0; i < touched.names.size(); i += touched.step) {
      if (std::ranges::count(fields, touched.names[i], &Field::identifier) > 0) return true;
    }
    return touched.names.empty();
  }
  if (touched.path.empty()) return true;
  const Result<json::Path> path = json::Path::parse(touched.path);
  const auto member = path ? path->only_member() : std::nullopt;
  return !member || std::ranges::any_of(fields, [&](const Field& field) {
    return field.path.only_member().value_or(*member) == *member;
  });
}

bool Index::has_work(const BuildRules& rules) const {
  if (build != Build::complete) return build == Build::first;
  return backlog.empty() ? rules.may_widen && widening.added > 0 : rules.may_refill;
}

size_t Index::fields_of(uint16_t slot, uint64_t place) const {
  if (widening.added == 0) return schema->fields.size();
  return widening.backlog.has(slot, place) ? widening.settled : widening.added;
}

void Index::widen_from(size_t fields) {
  widening = {};
  if (fields < schema->fields.size())
    widening = {static_cast<uint16_t>(fields), static_cast<uint16_t>(schema->fields.size()),
                Backlog::of_everything()};
}

// A hash has no fields while it is being created.
bool Index::is_about(const Record& record) const {
  return record.value.is(schema->is_json ? ValueType::json : ValueType::hash) &&
         schema->has_prefix_of(record.key()) && record.value.elements() > 0;
}

std::string misfit_error(const Schema& schema, std::string_view failure) {
  return "OOM the index " + shown(schema.name()) + " cannot hold this key, because " +
         std::string(failure) + ": change that field, or keep it out of the index";
}

std::string missed_key_error(const Schema& schema, const Document& misfit) {
  return "ERR the index " + shown(schema.name()) + " cannot hold the key " + shown(misfit.key()) +
         ", because " + std::string(misfit.failure()) +
         ": change or delete the key, or accept results without such keys with CONFIG SET "
         "search-omit-unindexable yes";
}

std::string failed_index_error(const Schema& schema) {
  return "OOM the index " + shown(schema.name()) +
         " did not fit into memory, and was given up: make room, and then use FT.DROPINDEX and "
         "FT.CREATE";
}

}  // namespace coterie::state::search
