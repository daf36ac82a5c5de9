// Sets (values/set.h), and the commands on them. Members are answered in hash order, the same on
// every node. Only small sets of integers are answered by value.
#include <algorithm>
#include <vector>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/object.h"
#include "coterie/server/state/commands/scan_elements.h"

namespace coterie::state {

bool SetValue::contains(std::string_view member) const {
  return is_packed() ? packed().find(member).has_value() : tree().find(member) != nullptr;
}

uint64_t SetValue::rank_of_place(uint64_t place) const {
  return is_packed() ? packed().rank_of_place(place) : tree().rank_of_place(place);
}

bool SetValue::add(std::string_view member) {
  if (is_packed()) {
    if (size() == 0 && PackedItem::of_text(member).integer)
      form_.packed() = Packed(PackedItems::with_one_width());
    const Packed::Position position = packed().locate(member);
    if (position.found) return false;
    if (form_.packed().insert(position.at, {member})) return true;
  }
  Large& large = form_.large_for_write();
  const uint64_t place = SetTraits::place(member);
  if (large.tree.find(member, place) != nullptr) return false;
  large.tree.insert(Bytes(member), place);
  large.texts.add(member.size());
  return true;
}

bool SetValue::erase(std::string_view member) {
  if (is_packed()) {
    const auto found = packed().find(member);
    if (!found) return false;
    form_.packed().erase(*found);
    form_.packed().narrow();
    return true;
  }
  Large& large = form_.large_for_write();
  if (!large.tree.erase(member)) return false;
  large.texts.remove(member.size());
  pack_if_small();
  return true;
}

namespace {

void sadd(Execution& x) {
  Edit edit = x.edit_or_create(x.arg(0), ValueType::set);
  if (refuse_other_type(x, edit, ValueType::set)) return;
  int64_t added = 0;
  for (std::string_view member : x.args().subspan(1)) {
    if (!edit.record().value.set().contains(member)) added += edit.change().set().add(member);
  }
  x.reply().integer(added);
  edit.notify("sadd");
}

void srem(Execution& x) {
  Edit edit = x.edit(x.arg(0));
  if (refuse_other_type(x, edit, ValueType::set)) return;
  int64_t removed = 0;
  if (edit) {
    for (std::string_view member : x.args().subspan(1)) {
      if (edit.record().value.set().contains(member)) removed += edit.change().set().erase(member);
    }
  }
  x.reply().integer(removed);
  edit.notify("srem");
}

int64_t is_member(const Record* record, std::string_view member) {
  return record != nullptr && record->value.set().contains(member) ? 1 : 0;
}

void sismember(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::set);
  if (record) x.reply().integer(is_member(*record, x.arg(1)));
}

void smismember(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::set);
  if (!record) return;
  x.reply().array(x.argc() - 1);
  for (std::string_view member : x.args().subspan(1)) x.reply().integer(is_member(*record, member));
}

void smembers(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::set);
  if (!record || (*record != nullptr && reply_as_intset(x, (*record)->value.set()))) return;
  reply_elements(x, *record, &ReplyBuilder::set,
                 [](const Value& value, const Range& range, ReplyBuilder& reply) {
                   value.set().visit(range.first, range.count,
                                     [&](const ElementText& member) { reply.bulk(member.view()); });
                 });
}

void scard(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::set);
  if (!record) return;
  x.reply().integer(*record == nullptr ? 0 : static_cast<int64_t>((*record)->value.elements()));
}

void spop(Execution& x) {
  if (x.argc() > 2) return x.reply().error(errors::syntax);
  const auto asked = count_to_pop(x);
  if (!asked) return;
  const bool counted = x.argc() == 2;
  uint64_t count = *asked;
  Edit edit = x.edit(x.arg(0));
  if (refuse_other_type(x, edit, ValueType::set)) return;
  if (!edit) return counted ? x.reply().set(0) : x.reply().null();
  count = std::min(count, edit.record().value.set().size());
  if (!x.may_gather(count * sizeof(uint64_t), edit.record().value.footprint())) return;
  if (counted) x.reply().set(count);
  if (count == 0) return;
  SetValue& set = edit.change().set();
  const RandomOrder order(set.size(), x.chance().value());
  std::vector<uint64_t> ranks(count);
  for (uint64_t i = 0; i < count; ++i) ranks[i] = order.at(i);
  std::sort(ranks.rbegin(), ranks.rend());
  for (const uint64_t rank : ranks) x.reply().bulk(set.erase_at(rank).view());
  edit.notify("spop");
}

void srandmember(Execution& x) {
  const auto options = parse_pick_options(x, {});
  if (!options) return;
  const auto record = find_typed(x, x.arg(0), ValueType::set);
  if (!record) return;
  reply_picked(x, *record, *options,
               [](const Value& value, uint64_t rank, bool, ReplyBuilder& reply) {
                 reply.bulk(value.set().at(rank).view());
               });
}

void smove(Execution& x) {
  const std::string_view from = x.arg(0), to = x.arg(1), member = x.arg(2);
  const auto source = find_typed(x, from, ValueType::set);
  if (!source) return;
  if (*source == nullptr) return x.reply().integer(0);
  if (!find_typed(x, to, ValueType::set)) return;
  const bool there = (*source)->value.set().contains(member);
  if (there && !x.may_grow(to.size())) return;
  x.reply().integer(there ? 1 : 0);
  if (!there || from == to) return;
  x.notify(EventClass::set, "srem", from);
  x.edit(from).change().set().erase(member);
  Edit target = x.edit_or_create(to, ValueType::set);
  if (!target.record().value.set().contains(member)) target.change().set().add(member);
  target.notify("sadd");
}

void sscan(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::set);
  if (!record) return;
  auto scan = ElementScan::begin(x, *record);
  if (!scan) return;
  const SetValue& set = (*record)->value.set();
  scan->limit_by(set);
  const Range ranks = scan->covered(set);
  size_t found = 0;
  set.visit(ranks.first, ranks.count, [&](const ElementText& member) {
    if (scan->matches(member.view())) ++found;
  });
  scan->reply_header(x.reply(), found);
  const auto write = [&](const ElementText& member) {
    if (scan->matches(member.view())) x.reply().bulk(member.view());
  };
  const auto integers =
      scan->is_whole() ? intset_members(set, x.feature_level()) : std::vector<int64_t>();
  if (integers.empty()) set.visit(ranks.first, ranks.count, write);
  for (const int64_t member : integers) write(ElementText(member));
}

constexpr KeySpecification keys_of_smove[] = {{.flags = key_rw | key_access | key_delete},
                                              {.flags = key_rw | key_insert, .begin = 2}};

constexpr CommandDefinition set_definitions[] = {
    {.number = 500,
     .name = "sadd",
     .arity = -3,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_insert>,
     .needs = Needs::named_elements,
     .traits = trait_names_elements,
     .family = Family::set,
     .summary = "Adds members to a set.",
     .arguments = "key member [member ...]",
     .run = sadd},
    {.number = 501,
     .name = "srem",
     .arity = -3,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_delete>,
     .needs = Needs::named_elements,
     .traits = trait_names_elements,
     .family = Family::set,
     .summary = "Removes members from a set.",
     .arguments = "key member [member ...]",
     .run = srem},
    {.number = 502,
     .name = "sismember",
     .arity = 3,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro>,
     .needs = Needs::named_elements,
     .family = Family::set,
     .summary = "Whether a value is a member of a set.",
     .arguments = "key member",
     .run = sismember},
    {.number = 503,
     .name = "smismember",
     .arity = -3,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::named_elements,
     .family = Family::set,
     .summary = "Whether values are members of a set.",
     .arguments = "key member [member ...]",
     .run = smismember},
    {.number = 504,
     .name = "smembers",
     .arity = 2,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::all_elements,
     .family = Family::set,
     .tips = tip_nondeterministic_output_order,
     .summary = "All members of a set.",
     .arguments = "key",
     .run = smembers},
    {.number = 505,
     .name = "scard",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro>,
     .needs = Needs::key_only,
     .family = Family::set,
     .summary = "The number of members of a set.",
     .arguments = "key",
     .run = scard},
    {.number = 506,
     .name = "spop",
     .arity = -2,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_access | key_delete>,
     .family = Family::set,
     .tips = tip_nondeterministic_output,
     .summary = "Removes and returns members of a set, picked at random.",
     .arguments = "key [count]",
     .run = spop},
    {.number = 507,
     .name = "srandmember",
     .arity = -2,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .family = Family::set,
     .tips = tip_nondeterministic_output,
     .summary = "Members of a set, picked at random.",
     .arguments = "key [count]",
     .run = srandmember},
    {.number = 508,
     .name = "smove",
     .arity = 4,
     .flags = flag_write | flag_fast,
     .keys = keys_of_smove,
     .split = Split::move_member,
     .needs = Needs::last_word,
     .quota = QuotaUse::moved_member,
     .family = Family::set,
     .summary = "Moves a member to another set.",
     .arguments = "source destination member",
     .run = smove},
    {.number = 509,
     .name = "sscan",
     .arity = -3,
     .flags = flag_readonly,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::scanned_elements,
     .family = Family::set,
     .tips = tip_nondeterministic_output,
     .script_cost = {CostUnit::scanned, 10},
     .summary = "Walks over the members of a set.",
     .arguments = "key cursor [MATCH pattern] [COUNT count]",
     .run = sscan},
};

}  // namespace

std::span<const CommandDefinition> set_commands() { return set_definitions; }

}  // namespace coterie::state
