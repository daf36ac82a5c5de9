// Commands that take elements from the first of several keys that has some, or move one to another
// list, and those that wait for that. A waiter is state (waiters.h), and its handler is asked again
// when one of its keys has been added to.
#include <algorithm>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

// The deadline that an argument means. None: the error has been answered.
std::optional<int64_t> wait_deadline(Execution& x, size_t i) {
  const Timeout timeout = parse_timeout(x.arg(i));
  switch (timeout.fault) {
    case TimeoutFault::not_a_float:
      return refuse_with(x, errors::timeout_not_a_float);
    case TimeoutFault::out_of_range:
      return refuse_with(x, errors::timeout_out_of_range);
    case TimeoutFault::negative:
      return refuse_with(x, errors::timeout_negative);
    case TimeoutFault::none:
      break;
  }
  if (timeout.ms == 0) return no_deadline;
  if (timeout.ms > INT64_MAX - x.now_ms()) return refuse_with(x, errors::timeout_out_of_range);
  return x.now_ms() + timeout.ms;
}

// Of a list the left or right end, of a sorted set the lowest or highest score.
enum class PopEnd : uint8_t { first, last };

Bytes pop_element(ListValue& list, PopEnd end) {
  return end == PopEnd::first ? list.pop_front() : list.pop_back();
}
ScoredMember pop_element(SortedSetValue& set, PopEnd end) {
  return set.erase_at(end == PopEnd::first ? 0 : set.size() - 1);
}

// What is taken from which keys.
struct Taking {
  std::span<const std::string_view> keys;
  ValueType type = ValueType::list;
  PopEnd end = PopEnd::first;
  std::optional<uint64_t> count;  // none: one, answered without an array around it
};

void take_from(Execution& x, Edit& edit, std::string_view key, const Taking& taking) {
  const bool scores = taking.type == ValueType::sorted_set;
  const uint64_t count = std::min(taking.count.value_or(1), edit.record().value.elements());
  x.reply().array(taking.count || !scores ? 2 : 3);
  x.reply().bulk(key);
  if (taking.count) x.reply().array(count);
  Value& value = edit.change();
  for (uint64_t i = 0; i < count; ++i) {
    if (!scores) {
      x.reply().bulk(pop_element(value.list(), taking.end).view());
      continue;
    }
    const ScoredMember gone = pop_element(value.sorted_set(), taking.end);
    if (taking.count) x.reply().array(2);
    x.reply().bulk(gone.member.view());
    x.reply().real(gone.score);
  }
  const bool first = taking.end == PopEnd::first;
  edit.notify(scores ? (first ? "zpopmin" : "zpopmax") : (first ? "lpop" : "rpop"));
}

// Whether there are elements, and all are reserved for earlier waiters (element_reservations.h). A client that is
// willing to wait must not overtake those.
bool is_all_reserved(Execution& x, std::span<const std::string_view> keys, ValueType type) {
  const StateData* state = x.context().state;
  if (!x.context().may_block || state == nullptr || state->waiters.empty()) return false;
  bool any = false;
  for (const std::string_view key : keys) {
    const Record* record = x.keyspace().find(x.db(), KeyPlace(key), x.now_ms());
    if (record == nullptr) continue;
    if (!record->value.is(type) || record->value.elements() > state->waiters.reserved(x.db(), key))
      return false;
    any = true;
  }
  return any;
}

// From the first key that has something, in the order of the arguments, or a complaint about the
// first that holds another type. With a deadline it waits when there is nothing.
void take_now_or_wait(Execution& x, const Taking& taking, std::optional<int64_t> deadline) {
  if (deadline && is_all_reserved(x, taking.keys, taking.type) && x.block(taking.keys, *deadline))
    return;
  for (std::string_view key : taking.keys) {
    Edit edit = x.edit(key);
    if (refuse_other_type(x, edit, taking.type)) return;
    if (edit) return take_from(x, edit, key, taking);
  }
  if (!deadline || !x.block(taking.keys, *deadline)) x.reply().null_array();
}

// What was added may be gone again, or something else have taken its name: then the waiter waits
// on.
void serve(Execution& x, std::string_view key, const Taking& taking) {
  {
    Edit edit = x.edit(key);
    if (edit.is(taking.type)) return take_from(x, edit, key, taking);
  }
  if (!x.block(taking.keys, no_deadline)) x.reply().null_array();
}

// BLPOP key [key ...] timeout, and its kin.
void take_one(Execution& x, ValueType type, PopEnd end) {
  const Taking taking{x.args().first(x.argc() - 1), type, end, {}};
  if (const auto key = x.serving_key()) return serve(x, *key, taking);
  if (const auto deadline = wait_deadline(x, x.argc() - 1)) take_now_or_wait(x, taking, deadline);
}
void blpop(Execution& x) { take_one(x, ValueType::list, PopEnd::first); }
void brpop(Execution& x) { take_one(x, ValueType::list, PopEnd::last); }
void bzpopmin(Execution& x) { take_one(x, ValueType::sorted_set, PopEnd::first); }
void bzpopmax(Execution& x) { take_one(x, ValueType::sorted_set, PopEnd::last); }

std::optional<PopEnd> parse_end(std::string_view word, std::string_view first,
                                std::string_view last) {
  if (same_word(word, first)) return PopEnd::first;
  if (same_word(word, last)) return PopEnd::last;
  return std::nullopt;
}

// numkeys key [key ...] LEFT | RIGHT [COUNT count], from an argument on. None: the error has been
// answered.
std::optional<Taking> parse_taking(Execution& x, size_t first, ValueType type) {
  constexpr std::string_view too_few = "ERR numkeys should be greater than 0";
  constexpr std::string_view too_small = "ERR count should be greater than 0";
  const auto keys = integer_arg(x, first, too_few);
  if (!keys) return std::nullopt;
  if (*keys < 1) return refuse_with(x, too_few);
  if (static_cast<uint64_t>(*keys) >= x.argc() - first - 1) return refuse_with(x, errors::syntax);
  Taking taking{x.args().subspan(first + 1, static_cast<size_t>(*keys)), type, PopEnd::first, 1};
  const size_t end_at = first + 1 + taking.keys.size();
  const bool list = type == ValueType::list;
  const auto end = parse_end(x.arg(end_at), list ? "LEFT" : "MIN", list ? "RIGHT" : "MAX");
  if (!end) return refuse_with(x, errors::syntax);
  taking.end = *end;
  if (x.argc() == end_at + 1) return taking;
  if (x.argc() != end_at + 3 || !same_word(x.arg(end_at + 1), "COUNT"))
    return refuse_with(x, errors::syntax);
  const auto count = integer_arg(x, end_at + 2, too_small);
  if (!count) return std::nullopt;
  if (*count < 1) return refuse_with(x, too_small);
  taking.count = static_cast<uint64_t>(*count);
  return taking;
}

void take_several(Execution& x, ValueType type) {
  if (const auto taking = parse_taking(x, 0, type)) take_now_or_wait(x, *taking, {});
}
void lmpop(Execution& x) { take_several(x, ValueType::list); }
void zmpop(Execution& x) { take_several(x, ValueType::sorted_set); }

void wait_for_several(Execution& x, ValueType type) {
  const auto taking = parse_taking(x, 1, type);
  if (!taking) return;
  if (const auto key = x.serving_key()) return serve(x, *key, *taking);
  if (const auto deadline = wait_deadline(x, 0)) take_now_or_wait(x, *taking, deadline);
}
void blmpop(Execution& x) { wait_for_several(x, ValueType::list); }
void bzmpop(Execution& x) { wait_for_several(x, ValueType::sorted_set); }

struct Moving {
  PopEnd from = PopEnd::last, to = PopEnd::first;
};

// The element of the first list goes to the second one, which may be the same.
void move_element(Execution& x, const Moving& moving) {
  const std::string_view from = x.arg(0), to = x.arg(1);
  if (!find_typed(x, to, ValueType::list)) return;
  const auto push = [&](Edit& edit, const Bytes& element) {
    ListValue& list = edit.change().list();
    list.insert(moving.to == PopEnd::first ? 0 : list.size(), element.view());
    edit.notify(moving.to == PopEnd::first ? "lpush" : "rpush");
  };
  const auto push_to_other = [&](const Bytes& element) {
    Edit edit = x.edit_or_create(to, ValueType::list);
    push(edit, element);
  };
  const bool pushes_first = !x.predates(Old::redis_results);  // for the order of the events
  if (from != to && pushes_first) {
    const ListValue& source = x.peek(from)->value.list();
    push_to_other(Bytes(source.at(moving.from == PopEnd::first ? 0 : source.size() - 1).view()));
  }
  Bytes element;
  {
    Edit edit = x.edit(from);
    element = pop_element(edit.change().list(), moving.from);
    if (from == to) push(edit, element);
    edit.notify(moving.from == PopEnd::first ? "lpop" : "rpop");
  }
  if (from != to && !pushes_first) push_to_other(element);
  x.pushed(to);
  x.reply().bulk(element.view());
}

// With a deadline it waits while the first list is empty.
void move_now_or_wait(Execution& x, const Moving& moving, std::optional<int64_t> deadline) {
  const auto record = find_typed(x, x.arg(0), ValueType::list);
  if (!record) return;
  const bool gives_way = deadline && is_all_reserved(x, x.args().first(1), ValueType::list);
  if (*record != nullptr && !gives_way) return move_element(x, moving);
  if (!deadline || !x.block(x.args().first(1), *deadline)) x.reply().null();
}

// None: the error has been answered.
std::optional<Moving> parse_moving(Execution& x) {
  const auto from = parse_end(x.arg(2), "LEFT", "RIGHT"), to = parse_end(x.arg(3), "LEFT", "RIGHT");
  if (from && to) return Moving{*from, *to};
  return refuse_with(x, errors::syntax);
}

void lmove(Execution& x) {
  if (const auto moving = parse_moving(x)) move_now_or_wait(x, *moving, {});
}
void rpoplpush(Execution& x) { move_now_or_wait(x, {}, {}); }

void wait_and_move(Execution& x, const Moving& moving) {
  if (x.serving_key()) {
    const Record* record = x.find(x.arg(0));
    if (record != nullptr && record->value.is(ValueType::list)) return move_element(x, moving);
    if (!x.block(x.args().first(1), no_deadline)) x.reply().null();
    return;
  }
  if (const auto deadline = wait_deadline(x, x.argc() - 1)) move_now_or_wait(x, moving, deadline);
}
void blmove(Execution& x) {
  if (const auto moving = parse_moving(x)) wait_and_move(x, *moving);
}
void brpoplpush(Execution& x) { wait_and_move(x, {}); }

constexpr KeySpecification keys_of_blpop[] = {
    {.flags = key_rw | key_access | key_delete, .last = -2}};
constexpr KeySpecification keys_of_lmove[] = {{.flags = key_rw | key_access | key_delete},
                                              {.flags = key_rw | key_insert, .begin = 2}};
constexpr KeySpecification keys_of_blmpop[] = {
    {.flags = key_rw | key_access | key_delete, .begin = 2, .counted = true}};

constexpr CommandDefinition blocking_definitions[] = {
    {.number = 312,
     .name = "blpop",
     .arity = -3,
     .flags = flag_write | flag_blocking | flag_noscript,
     .keys = keys_of_blpop,
     .split = Split::first_pop,
     .needs = Needs::first_elements,
     .traits = trait_reads_in_turn,
     .family = Family::list,
     .summary =
         "Removes and returns the first element of the first list that has one; waits for it.",
     .arguments = "key [key ...] timeout",
     .run = blpop},
    {.number = 313,
     .name = "brpop",
     .arity = -3,
     .flags = flag_write | flag_blocking | flag_noscript,
     .keys = keys_of_blpop,
     .split = Split::first_pop,
     .needs = Needs::last_elements,
     .traits = trait_reads_in_turn,
     .family = Family::list,
     .summary =
         "Removes and returns the last element of the first list that has one; waits for it.",
     .arguments = "key [key ...] timeout",
     .run = brpop},
    {.number = 316,
     .name = "lmove",
     .arity = 5,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_lmove,
     .split = Split::move_element,
     .family = Family::list,
     .summary = "Moves an element from an end of a list to one of another list.",
     .arguments = "source destination LEFT | RIGHT LEFT | RIGHT",
     .run = lmove},
    {.number = 317,
     .name = "rpoplpush",
     .arity = 3,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_lmove,
     .split = Split::move_element,
     .family = Family::list,
     .summary = "Moves the last element of a list to the front of another one.",
     .arguments = "source destination",
     .run = rpoplpush},
    {.number = 318,
     .name = "lmpop",
     .arity = -4,
     .flags = flag_write,
     .keys = counted_keys<key_rw | key_access | key_delete>,
     .split = Split::first_pop,
     .traits = trait_reads_in_turn,
     .family = Family::list,
     .summary = "Removes and returns elements of the first list that has some.",
     .arguments = "numkeys key [key ...] LEFT | RIGHT [COUNT count]",
     .run = lmpop},
    {.number = 319,
     .name = "blmove",
     .arity = 6,
     .flags = flag_write | flag_denyoom | flag_blocking | flag_noscript,
     .keys = keys_of_lmove,
     .split = Split::move_element,
     .family = Family::list,
     .summary = "Moves an element from an end of a list to one of another list; waits for it.",
     .arguments = "source destination LEFT | RIGHT LEFT | RIGHT timeout",
     .run = blmove},
    {.number = 320,
     .name = "brpoplpush",
     .arity = 4,
     .flags = flag_write | flag_denyoom | flag_blocking | flag_noscript,
     .keys = keys_of_lmove,
     .split = Split::move_element,
     .family = Family::list,
     .summary = "Moves the last element of a list to the front of another one; waits for it.",
     .arguments = "source destination timeout",
     .run = brpoplpush},
    {.number = 321,
     .name = "blmpop",
     .arity = -5,
     .flags = flag_write | flag_blocking,
     .keys = keys_of_blmpop,
     .split = Split::first_pop,
     .traits = trait_reads_in_turn,
     .family = Family::list,
     .summary = "Removes and returns elements of the first list that has some; waits for them.",
     .arguments = "timeout numkeys key [key ...] LEFT | RIGHT [COUNT count]",
     .run = blmpop},
    {.number = 631,
     .name = "bzpopmin",
     .arity = -3,
     .flags = flag_write | flag_fast | flag_blocking | flag_noscript,
     .keys = keys_of_blpop,
     .split = Split::first_pop,
     .needs = Needs::first_elements,
     .traits = trait_reads_in_turn,
     .family = Family::sorted_set,
     .summary = "Removes and returns the member with the lowest score of the first sorted set that "
                "has one; waits for it.",
     .arguments = "key [key ...] timeout",
     .run = bzpopmin},
    {.number = 632,
     .name = "bzpopmax",
     .arity = -3,
     .flags = flag_write | flag_fast | flag_blocking | flag_noscript,
     .keys = keys_of_blpop,
     .split = Split::first_pop,
     .needs = Needs::last_elements,
     .traits = trait_reads_in_turn,
     .family = Family::sorted_set,
     .summary = "Removes and returns the member with the highest score of the first sorted set "
                "that has one; waits for it.",
     .arguments = "key [key ...] timeout",
     .run = bzpopmax},
    {.number = 633,
     .name = "zmpop",
     .arity = -4,
     .flags = flag_write,
     .keys = counted_keys<key_rw | key_access | key_delete>,
     .split = Split::first_pop,
     .traits = trait_reads_in_turn,
     .family = Family::sorted_set,
     .summary = "Removes and returns members of the first sorted set that has some.",
     .arguments = "numkeys key [key ...] MIN | MAX [COUNT count]",
     .run = zmpop},
    {.number = 634,
     .name = "bzmpop",
     .arity = -5,
     .flags = flag_write | flag_blocking,
     .keys = keys_of_blmpop,
     .split = Split::first_pop,
     .traits = trait_reads_in_turn,
     .family = Family::sorted_set,
     .summary =
         "Removes and returns members of the first sorted set that has some; waits for them.",
     .arguments = "timeout numkeys key [key ...] MIN | MAX [COUNT count]",
     .run = bzmpop},
};

}  // namespace

std::span<const CommandDefinition> blocking_commands() { return blocking_definitions; }

}  // namespace coterie::state
