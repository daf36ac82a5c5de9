// See value_patch.h.
#include "coterie/server/state/changes/value_patch.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/commands/string_handlers.h"
#include "coterie/server/state/containers/tree_difference.h"
#include "coterie/server/state/json/difference.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

// The names of the elements that differ, in an order that does not depend on who found them.
class ChangedNames {
 public:
  explicit ChangedNames(uint64_t bytes_max) : room_(bytes_max) {}

  // False: their fields would exceed the limit.
  bool add(std::string_view name) {
    if (names_.emplace(name).second) bytes_ += name.size() + 16;
    return bytes_ <= room_;
  }
  const std::set<std::string>& all() const { return names_; }

 private:
  std::set<std::string> names_;
  uint64_t bytes_ = 0, room_;
};

void add_removed_name(RecordFields& fields, std::string_view name) { fields.add_removed(name); }

// Calls add(name) for each. False: `fields` has exceeded the limit.
template <class Add>
bool add_each_name(RecordFields& fields, const ChangedNames& names, uint64_t bytes_max, Add&& add) {
  return std::ranges::all_of(names.all(), [&](const std::string& name) {
    if (!add(name)) add_removed_name(fields, name);
    return fields.bytes() <= bytes_max;
  });
}

bool patch_hash(RecordFields& fields, const ChangeNote& note, const HashValue& after,
                int64_t now_ms, uint64_t bytes_max) {
  const HashValue& before = note.before->fields();
  ChangedNames names(bytes_max);
  // A new deadline counts too: the field may have been expired, and so left out of an earlier entry.
  const auto consider = [&](std::string_view name) {
    const auto old_value = before.find(name, INT64_MIN), new_value = after.find(name, INT64_MIN);
    return (old_value && new_value && old_value->view() == new_value->view() &&
            before.deadline_ms(name) == after.deadline_ms(name)) ||
           names.add(name);
  };
  const auto of_element = [&](const HashField& one) { return consider(one.field.view()); };
  const auto same = [](const HashField& a, const HashField& b) {
    return a.field == b.field && a.value == b.value;
  };
  const auto same_expiring = [&](const ExpiringField& a, const ExpiringField& b) {
    return a.deadline_ms == b.deadline_ms && same(a, b);
  };
  bool fits = true;
  if (!note.named.empty()) {
    fits = std::ranges::all_of(note.named, consider);
  } else if (before.is_packed() || after.is_packed()) {
    for (const HashValue* hash : {&before, &after})
      hash->visit(0, hash->size(),
                  [&](const FieldText& one) { fits = fits && consider(one.field.view()); });
  } else {
    const auto &old_expiring = before.expiring_tree(), &new_expiring = after.expiring_tree();
    fits = TreeDifference(before.persistent_tree(), after.persistent_tree())
               .visit_candidates(same, of_element) &&
           TreeDifference(old_expiring, new_expiring).visit_candidates(same_expiring, of_element);
  }
  return fits && add_each_name(fields, names, bytes_max, [&](std::string_view name) {
           const auto value = after.find(name, now_ms);
           if (value) fields.add_element(name, value->view());
           return value.has_value();
         });
}

bool patch_set(RecordFields& fields, const ChangeNote& note, const SetValue& after,
               uint64_t bytes_max) {
  const SetValue& before = note.before->set();
  ChangedNames names(bytes_max);
  const auto consider = [&](const auto& member) {
    return before.contains(member.view()) == after.contains(member.view()) ||
           names.add(member.view());
  };
  bool fits = true;
  if (!note.named.empty()) {
    fits = std::ranges::all_of(note.named,
                               [&](std::string_view name) { return consider(ElementText(name)); });
  } else if (before.is_packed() || after.is_packed()) {
    for (const SetValue* set : {&before, &after})
      set->visit_while(0, [&](const ElementText& one) { return fits = fits && consider(one); });
  } else {
    fits = TreeDifference(before.tree(), after.tree()).visit_candidates(std::equal_to(), consider);
  }
  return fits && add_each_name(fields, names, bytes_max, [&](std::string_view name) {
           return after.contains(name) && (fields.add_element(name, ""), true);
         });
}

bool patch_sorted_set(RecordFields& fields, const ChangeNote& note, const SortedSetValue& after,
                      uint64_t bytes_max) {
  const SortedSetValue& before = note.before->sorted_set();
  ChangedNames names(bytes_max);
  const auto consider = [&](std::string_view name) {
    return before.score(name) == after.score(name) || names.add(name);
  };
  bool fits = std::ranges::all_of(note.named, consider);
  if (note.named.empty()) {
    const auto old_members = before.by_member(), new_members = after.by_member();
    const auto same = [](const ScoredMember& a, const ScoredMember& b) {
      return a.score == b.score && a.member == b.member;
    };
    fits = TreeDifference(old_members, new_members)
               .visit_candidates(
                   same, [&](const ScoredMember& one) { return consider(one.member.view()); });
  }
  return fits && add_each_name(fields, names, bytes_max, [&](std::string_view name) {
           const auto score = after.score(name);
           if (score) fields.add_score(name, *score);
           return score.has_value();
         });
}

// How many elements at one end are equal, if `length` are known to be; but no more than `most`.
uint64_t common_length(const ListValue& before, const ListValue& after, uint64_t length,
                       uint64_t most, bool of_back) {
  std::vector<ElementText> old_run, new_run;
  // The texts of a longer run could leave the cache.
  const uint64_t step_max = before.has_stored_leaves() || after.has_stored_leaves() ? 2 : 1'024;
  for (uint64_t step = 2; length < most; step = std::min(2 * step, step_max)) {
    const uint64_t count = std::min(step, most - length);
    const auto read_run = [&](const ListValue& list, std::vector<ElementText>& run) {
      run.clear();
      list.visit(of_back ? list.size() - length - count : length, count,
                 [&](const ElementText& one) { run.push_back(one); });
    };
    read_run(before, old_run);
    read_run(after, new_run);
    for (size_t i = 0; i < count; ++i, ++length) {
      const size_t at = of_back ? old_run.size() - 1 - i : i;
      if (old_run[at].view() != new_run[at].view()) return length;
    }
  }
  return length;
}

// One splice: what lies between the longest common beginning and the longest common end. The end
// that the event has not touched is taken first, so that equal elements need not be compared.
bool patch_list(RecordFields& fields, const ListValue& before, const ListValue& after,
                std::string_view event, uint64_t bytes_max) {
  uint64_t front = 0, back = 0;
  if (!before.is_packed() && !after.is_packed()) {
    const TreeDifference difference(before.tree(), after.tree());
    front = difference.same_front();
    back = difference.same_back();
  }
  const uint64_t shorter = std::min(before.size(), after.size());
  const auto extend = [&](uint64_t& length, uint64_t most, bool of_back) {
    length = common_length(before, after, std::min(length, most), most, of_back);
  };
  const bool back_first = event == "lpush" || event == "lpop";
  uint64_t &first = back_first ? back : front, &second = back_first ? front : back;
  extend(first, shorter - second, back_first);
  if (first + second == shorter && before.size() == after.size()) first = shorter;
  extend(first, shorter, back_first);
  extend(second, shorter - first, !back_first);

  const uint64_t added = after.size() - front - back;
  if (added > bytes_max / 16) return false;
  fields.add_number("start", static_cast<int64_t>(front));
  fields.add_number("removed", static_cast<int64_t>(before.size() - front - back));
  if (added == 0) return true;
  auto rank = static_cast<int64_t>(front);
  after.visit_while(front, [&](const ElementText& element) {
    fields.add_element(IntegerText(rank++).view(), element.view());
    return static_cast<uint64_t>(rank) < front + added && fields.bytes() <= bytes_max;
  });
  return fields.bytes() <= bytes_max;
}

// Those of `before`, from an id on, that `after` lacks.
bool add_deleted_entries(RecordFields& fields, const StreamEntries& before,
                         const StreamEntries& after, StreamId first, uint64_t bytes_max) {
  std::set<StreamId> deleted;
  const auto same = [](const StreamBlock& a, const StreamBlock& b) {
    return a.base == b.base && a.packed == b.packed;
  };
  const auto consider = [&](const StreamBlock& block) {
    if (block.last_added < first) return true;
    StreamBlockReader reader(block);
    for (StreamEntry entry; reader.next(entry);) {
      if (entry.id >= first && !after.find(entry.id)) deleted.insert(entry.id);
    }
    return deleted.size() <= bytes_max / 16;
  };
  if (!TreeDifference(before.blocks(), after.blocks()).visit_candidates(same, consider))
    return false;
  for (const StreamId id : deleted) fields.add_removed(fmt::format("{}-{}", id.ms, id.sequence));
  return true;
}

bool patch_stream(RecordFields& fields, const Stream& before, const Stream& after,
                  uint64_t bytes_max) {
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
      !add_deleted_entries(fields, before.entries, after.entries, after.first_id(), bytes_max))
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
  if (after.has_fields()) return patch_hash(fields, note, after.fields(), now_ms, bytes_max);
  if (after.is(ValueType::set)) return patch_set(fields, note, after.set(), bytes_max);
  if (after.is(ValueType::sorted_set))
    return patch_sorted_set(fields, note, after.sorted_set(), bytes_max);
  if (after.is(ValueType::list))
    return patch_list(fields, before.list(), after.list(), note.event.view(), bytes_max);
  if (after.is(ValueType::stream))
    return patch_stream(fields, before.stream().get(), after.stream().get(), bytes_max);
  return patch_document(fields, before.json().root(), after.json().root(), bytes_max);
}

}  // namespace coterie::state
