// See value_patch.h. It encodes the changes of diff/differ.h.
#include "coterie/server/state/changes/value_patch.h"

#include <algorithm>
#include <set>
#include <string>

#include <fmt/format.h>

#include "coterie/server/state/commands/string_handlers.h"
#include "coterie/server/state/diff/differ.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

// False: the value lacks it. A field that has expired is absent.
bool add_named_element(RecordFields& fields, const Value& value, std::string_view name,
                       int64_t now_ms) {
  if (value.is(ValueType::set))
    return value.set().contains(name) && (fields.add_element(name, ""), true);
  if (value.is(ValueType::sorted_set)) {
    const auto score = value.sorted_set().score(name);
    if (score) fields.add_score(name, *score);
    return score.has_value();
  }
  const auto text = value.fields().find(name, now_ms);
  if (text) fields.add_element(name, text->view());
  return text.has_value();
}

// A new deadline counts as a change too: the field may have been expired, and so left out of an earlier entry.
bool patch_elements(RecordFields& fields, const ChangeNote& note, const Value& after,
                    int64_t now_ms, uint64_t bytes_max) {
  std::set<std::string> names;  // in an order that does not depend on who found them
  uint64_t bytes = 0;
  const auto add_name = [&](std::string_view name) {
    if (names.emplace(name).second) bytes += name.size() + 16;
    return bytes <= bytes_max;
  };
  for (const std::string& name : note.named) {
    if (element_differs(*note.before, after, name) && !add_name(name)) return false;
  }
  if (note.named.empty()) {
    WorkBudget unlimited;
    const auto encode = [&](const ValueChange& one) {
      return add_name(std::get<ElementChange>(one).name);
    };
    if (!Differ::between(*note.before, after)->resume(unlimited, encode)) return false;
  }
  return std::ranges::all_of(names, [&](const std::string& name) {
    if (!add_named_element(fields, after, name, now_ms)) fields.add_removed(name);
    return fields.bytes() <= bytes_max;
  });
}

// The end that the event has not touched is taken first, so that equal elements need not be compared.
bool patch_list(RecordFields& fields, const ListValue& before, const ListValue& after,
                std::string_view event, uint64_t bytes_max) {
  const ListSplice splice = enclosing_splice(before, after, event == "lpush" || event == "lpop");
  const uint64_t front = splice.first.after, added = splice.added;
  if (added > bytes_max / 16) return false;
  fields.add_number("start", static_cast<int64_t>(front));
  fields.add_number("removed", static_cast<int64_t>(splice.removed));
  if (added == 0) return true;
  auto rank = static_cast<int64_t>(front);
  after.visit_while(front, [&](const ElementText& element) {
    fields.add_element(IntegerText(rank++).view(), element.view());
    return static_cast<uint64_t>(rank) < front + added && fields.bytes() <= bytes_max;
  });
  return fields.bytes() <= bytes_max;
}

// Those of `before`, from an id on, that `after` lacks.
bool add_deleted_entries(RecordFields& fields, const Value& before, const Value& after,
                         StreamId first, uint64_t bytes_max) {
  std::set<StreamId> deleted;
  WorkBudget unlimited;
  Differ::between(before, after)->resume(unlimited, [&](const ValueChange& change) {
    const auto* blocks = std::get_if<BlockChange>(&change);
    if (blocks == nullptr) return false;  // the blocks come first
    if (blocks->old == nullptr || blocks->old->last_added < first) return true;
    StreamBlockReader reader(*blocks->old);
    for (StreamEntry entry; reader.next(entry);) {
      if (entry.id >= first && !after.stream().get().entries.find(entry.id))
        deleted.insert(entry.id);
    }
    return deleted.size() <= bytes_max / 16;
  });
  if (deleted.size() > bytes_max / 16) return false;
  for (const StreamId id : deleted) fields.add_removed(fmt::format("{}-{}", id.ms, id.sequence));
  return true;
}

bool patch_stream(RecordFields& fields, const Value& old_value, const Value& new_value,
                  uint64_t bytes_max) {
  const Stream &before = old_value.stream().get(), &after = new_value.stream().get();
  if (after.entries.size() == 0) return false;
  const auto newer = StreamRange::after(before.last_id);
  const uint64_t added = after.entries.count(newer, UINT64_MAX);
  if (added != after.entries_added - before.entries_added) return false;
  uint64_t kept = before.entries.size();
  if (const StreamId first = after.first_id(); kept > 0 && first > before.first_id()) {
    fields.add("first", fmt::format("{}-{}", first.ms, first.sequence));
    kept -= before.entries.count({{}, *first.previous()}, UINT64_MAX);
  }
  if (kept + added != after.entries.size() &&
      !add_deleted_entries(fields, old_value, new_value, after.first_id(), bytes_max))
    return false;
  after.entries.visit(newer, StreamOrder::rising, [&](const StreamEntry& entry) {
    return fields.add_stream_entry(entry), fields.bytes() <= bytes_max;
  });
  return fields.bytes() <= bytes_max;
}

bool patch_document(RecordFields& fields, const json::Node& before, const json::Node& after,
                    uint64_t bytes_max) {
  const auto differences = json::differences(before, after, bytes_max);
  if (!differences) return false;
  for (const json::Difference& one : *differences)
    one.node ? fields.add_element(one.pointer, json::print(*one.node))
             : fields.add_removed(one.pointer);
  return fields.bytes() <= bytes_max;
}

bool patch_string(RecordFields& fields, const ChangeNote& note, const Value& after,
                  uint64_t bytes_max) {
  if (note.other_edits > 0) return false;
  if (note.written_first > note.written_end) return true;  // only its deadline has changed
  if (note.written_end - note.written_first > bytes_max) return false;
  // As with SETRANGE, an empty value would not extend the string.
  const uint64_t first = std::min(note.written_first, std::max<uint64_t>(note.written_end, 1) - 1);
  fields.add_number("start", static_cast<int64_t>(first));
  fields.add_string(after, first, note.written_end - first);
  return fields.bytes() <= bytes_max;
}

}  // namespace

bool add_patch_fields(RecordFields& fields, const ChangeNote& note, const Value& after,
                      int64_t now_ms, uint64_t bytes_max) {
  if (note.replaced) return false;
  if (holds_string(after)) return patch_string(fields, note, after, bytes_max);
  if (!note.before || note.before->type() != after.type()) return false;
  const Value& before = *note.before;
  if (after.is(ValueType::list))
    return patch_list(fields, before.list(), after.list(), note.event.view(), bytes_max);
  if (after.is(ValueType::stream)) return patch_stream(fields, before, after, bytes_max);
  if (after.is(ValueType::json))
    return patch_document(fields, before.json().root(), after.json().root(), bytes_max);
  return patch_elements(fields, note, after, now_ms, bytes_max);
}

}  // namespace coterie::state
