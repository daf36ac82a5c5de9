// Lists (values/list.h), and the commands on them. Those that wait are in commands/blocking.cc.
#include <algorithm>
#include <cstdlib>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/values/blocks.h"

namespace coterie::state {

void ListValue::insert(uint64_t rank, std::string_view element) {
  if (is_packed() && form_.packed().insert(packed().seek(rank), {element})) return;
  Large& large = form_.large_for_write();
  large.tree.insert_at(rank, Bytes(element));
  large.texts.add(element.size());
}

void ListValue::set(uint64_t rank, std::string_view element) {
  COTERIE_ASSERT(rank < size());
  if (is_packed() && form_.packed().replace_text(packed().seek(rank), element)) return;
  Large& large = form_.large_for_write();
  Bytes* place = large.tree.at_for_write(rank);
  large.texts.remove(place->size());
  large.texts.add(element.size());
  *place = Bytes(element);
  pack_if_small();
}

void ListValue::trim(uint64_t first, uint64_t count) {
  const auto drop = [&](uint64_t rank, uint64_t most) {
    if (has_stored_leaves() && tree::leaf_at(tree().root(), rank).leaf->count <= most) {
      Large& large = form_.large_for_write();
      const LeafType& type = LeafType::of(LeafKind::list);
      tree::Node* leaf = type.take_leaf(large.tree.root_for_write(), rank);
      large.texts -= texts_of_leaf(leaf, type);
      type.release(leaf);
    } else {
      erase_at(rank);
    }
  };
  while (size() > first + count) drop(size() - 1, size() - first - count);
  while (size() > count) drop(0, size() - count);
  if (!is_packed()) pack_if_small();
}

namespace {

enum class End : uint8_t { left, right };

void push_all(Execution& x, Edit& edit, End end) {
  ListValue& list = edit.change().list();
  for (std::string_view element : x.args().subspan(1)) {
    if (end == End::left) {
      list.push_front(element);
    } else {
      list.push_back(element);
    }
  }
  x.reply().integer(static_cast<int64_t>(list.size()));
  edit.notify(end == End::left ? "lpush" : "rpush");
}

void push(Execution& x, End end) {
  {
    Edit edit = x.edit_or_create(x.arg(0), ValueType::list);
    if (refuse_other_type(x, edit, ValueType::list)) return;
    push_all(x, edit, end);
  }
  x.pushed(x.arg(0));
}
void lpush(Execution& x) { push(x, End::left); }
void rpush(Execution& x) { push(x, End::right); }

// Nobody waits for a key that has a list, so nobody is to be served.
void push_existing(Execution& x, End end) {
  Edit edit = x.edit(x.arg(0));
  if (refuse_other_type(x, edit, ValueType::list)) return;
  if (!edit) return x.reply().integer(0);
  push_all(x, edit, end);
}
void lpushx(Execution& x) { push_existing(x, End::left); }
void rpushx(Execution& x) { push_existing(x, End::right); }

void pop(Execution& x, End end) {
  if (x.argc() > 2) return reply_wrong_arity(x);
  const auto asked = count_to_pop(x);
  if (!asked) return;
  const bool counted = x.argc() == 2;
  uint64_t count = *asked;
  Edit edit = x.edit(x.arg(0));
  if (refuse_other_type(x, edit, ValueType::list)) return;
  if (!edit) return counted ? x.reply().null_array() : x.reply().null();
  count = std::min(count, edit.record().value.list().size());
  if (counted) x.reply().array(count);
  if (count == 0) return;
  ListValue& list = edit.change().list();
  for (uint64_t i = 0; i < count; ++i) {
    x.reply().bulk((end == End::left ? list.pop_front() : list.pop_back()).view());
  }
  edit.notify(end == End::left ? "lpop" : "rpop");
}
void lpop(Execution& x) { pop(x, End::left); }
void rpop(Execution& x) { pop(x, End::right); }

void llen(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::list);
  if (!record) return;
  x.reply().integer(*record == nullptr ? 0 : static_cast<int64_t>((*record)->value.elements()));
}

void write_list(const Value& value, const Range& range, ReplyBuilder& reply) {
  value.list().visit(range.first, range.count,
                     [&](const ElementText& element) { reply.bulk(element.view()); });
}

void lrange(Execution& x) {
  const auto start = integer_arg(x, 1);
  if (!start) return;
  const auto stop = integer_arg(x, 2);
  if (!stop) return;
  const auto record = find_typed(x, x.arg(0), ValueType::list);
  if (!record) return;
  if (*record == nullptr) return reply_elements(x, nullptr, &ReplyBuilder::array, write_list);
  const Value& value = (*record)->value;
  reply_elements(x, value, clip_range(*start, *stop, value.elements()), &ReplyBuilder::array,
                 write_list);
}

void lindex(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::list);
  if (!record) return;
  if (*record == nullptr) return x.reply().null();
  const auto index = integer_arg(x, 1);
  if (!index) return;
  const ListValue& list = (*record)->value.list();
  const auto rank = clip_index(*index, list.size());
  if (!rank) return x.reply().null();
  x.reply().bulk(list.at(*rank).view());
}

void lset(Execution& x) {
  Edit edit = x.edit(x.arg(0));
  if (refuse_other_type(x, edit, ValueType::list)) return;
  if (!edit) return x.reply().error(errors::no_such_key);
  const auto index = integer_arg(x, 1);
  if (!index) return;
  const auto rank = clip_index(*index, edit.record().value.list().size());
  if (!rank) return x.reply().error(errors::index_out_of_range);
  edit.change().list().set(*rank, x.arg(2));
  x.reply().simple("OK");
  edit.notify("lset");
}

struct PositionOptions {
  int64_t rank = 1;  // the first match that counts; negative: from the end
  std::optional<uint64_t> count;
  uint64_t looked_at_max = 0;  // 0: all
};

// None: the error has been answered.
std::optional<PositionOptions> parse_position_options(Execution& x) {
  PositionOptions options;
  for (size_t i = 2; i < x.argc(); i += 2) {
    if (i + 1 == x.argc()) return refuse_with(x, errors::syntax);
    if (same_word(x.arg(i), "RANK")) {
      const auto rank = integer_arg(x, i + 1);
      if (!rank) return std::nullopt;
      if (*rank == INT64_MIN) {
        return refuse_with(x, fmt::format("ERR value is out of range, value must between {} and {}",
                                          -INT64_MAX, INT64_MAX));
      }
      if (*rank == 0) {
        return refuse_with(
            x,
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
            "or use negative to start from the end of the list");
      }
      options.rank = *rank;
      continue;
    }
    const bool count = same_word(x.arg(i), "COUNT");
    if (!count && !same_word(x.arg(i), "MAXLEN")) return refuse_with(x, errors::syntax);
    const std::string_view complaint =
        count ? "ERR COUNT can't be negative" : "ERR MAXLEN can't be negative";
    const auto number = integer_arg(x, i + 1, complaint);
    if (!number) return std::nullopt;
    if (*number < 0) return refuse_with(x, complaint);
    if (count) options.count = static_cast<uint64_t>(*number);
    if (!count) options.looked_at_max = static_cast<uint64_t>(*number);
  }
  return options;
}

// The ranks of the matches that the options ask for, in the order in which they are met. The search
// ends with the last of them.
std::vector<uint64_t> positions(const Execution& x, const ListValue& list, std::string_view element,
                                const PositionOptions& options) {
  const bool backwards = options.rank < 0;
  const uint64_t most =
      options.looked_at_max == 0 ? list.size() : std::min(options.looked_at_max, list.size());
  const auto skipped = static_cast<uint64_t>(std::abs(options.rank)) - 1;
  const uint64_t wanted = options.count == 0u ? UINT64_MAX : skipped + options.count.value_or(1);
  std::vector<uint64_t> matches;
  uint64_t looked_at = 0, compared_bytes = 0;
  // A list can only be walked forwards, so it is searched in stretches of growing length.
  while (looked_at < most && matches.size() < wanted) {
    const uint64_t length = std::min(most - looked_at, std::max<uint64_t>(looked_at / 2, 16));
    const auto found_before = std::ssize(matches);
    uint64_t rank = backwards ? list.size() - looked_at - length : looked_at;
    list.visit(rank, length, [&](const ElementText& candidate) {
      if (candidate.view().size() == element.size()) compared_bytes += element.size();
      if (candidate.view() == element) matches.push_back(rank);
      ++rank;
    });
    if (backwards) std::reverse(matches.begin() + found_before, matches.end());
    looked_at += length;
  }
  x.note_exact_work(looked_at + compared_bytes / 64);
  if (matches.size() > wanted) matches.resize(wanted);
  matches.erase(matches.begin(), matches.begin() + static_cast<int64_t>(std::min<uint64_t>(
                                                       skipped, matches.size())));
  return matches;
}

void lpos(Execution& x) {
  const auto options = parse_position_options(x);
  if (!options) return;
  const auto record = find_typed(x, x.arg(0), ValueType::list);
  if (!record) return;
  std::vector<uint64_t> found;
  if (*record != nullptr) found = positions(x, (*record)->value.list(), x.arg(1), *options);
  if (options->count) {
    x.reply().array(found.size());
    for (const uint64_t rank : found) x.reply().integer(static_cast<int64_t>(rank));
  } else if (found.empty()) {
    x.reply().null();
  } else {
    x.reply().integer(static_cast<int64_t>(found[0]));
  }
}

void linsert(Execution& x) {
  const bool before = same_word(x.arg(1), "BEFORE");
  if (!before && !same_word(x.arg(1), "AFTER")) return x.reply().error(errors::syntax);
  Edit edit = x.edit(x.arg(0));
  if (refuse_other_type(x, edit, ValueType::list)) return;
  if (!edit) return x.reply().integer(0);
  const auto pivot = positions(x, edit.record().value.list(), x.arg(2), {});
  if (pivot.empty()) return x.reply().integer(-1);
  ListValue& list = edit.change().list();
  list.insert(pivot[0] + (before ? 0 : 1), x.arg(3));
  x.reply().integer(static_cast<int64_t>(list.size()));
  edit.notify("linsert");
}

// A positive count removes the first so many, a negative one the last so many, zero all.
std::vector<uint64_t> ranks_to_remove(const Execution& x, const ListValue& list,
                                      std::string_view element, int64_t count) {
  const uint64_t most = count < 0 ? 0 - static_cast<uint64_t>(count) : static_cast<uint64_t>(count);
  auto ranks = positions(x, list, element, {.rank = count < 0 ? -1 : 1, .count = most});
  if (count < 0) std::reverse(ranks.begin(), ranks.end());
  return ranks;
}

void lrem(Execution& x) {
  const auto count = integer_arg(x, 1);
  if (!count) return;
  Edit edit = x.edit(x.arg(0));
  if (refuse_other_type(x, edit, ValueType::list)) return;
  if (!edit) return x.reply().integer(0);
  const auto ranks = ranks_to_remove(x, edit.record().value.list(), x.arg(2), *count);
  x.reply().integer(static_cast<int64_t>(ranks.size()));
  if (ranks.empty()) return;
  ListValue& list = edit.change().list();
  for (size_t i = ranks.size(); i > 0; --i) list.erase_at(ranks[i - 1]);
  edit.notify("lrem");
}

void ltrim(Execution& x) {
  const auto start = integer_arg(x, 1);
  if (!start) return;
  const auto stop = integer_arg(x, 2);
  if (!stop) return;
  Edit edit = x.edit(x.arg(0));
  if (refuse_other_type(x, edit, ValueType::list)) return;
  x.reply().simple("OK");
  if (!edit) return;
  Value& value = edit.change();
  edit.notify("ltrim");
  const Range kept = clip_range(*start, *stop, value.list().size());
  // The less work is to build what is kept, unless that would take it from the disk.
  if (kept.count < value.list().size() / 2 && (kept.count == 0 || !value.has_stored_leaves())) {
    Value fresh(ValueType::list);
    value.list().visit(kept.first, kept.count,
                       [&](const ElementText& element) { fresh.list().push_back(element.view()); });
    value = std::move(fresh);
    return;
  }
  value.list().trim(kept.first, kept.count);
}

constexpr CommandDefinition list_definitions[] = {
    {.number = 300,
     .name = "lpush",
     .arity = -3,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_insert>,
     .family = Family::list,
     .summary = "Prepends elements to a list.",
     .arguments = "key element [element ...]",
     .run = lpush},
    {.number = 301,
     .name = "rpush",
     .arity = -3,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_insert>,
     .family = Family::list,
     .summary = "Appends elements to a list.",
     .arguments = "key element [element ...]",
     .run = rpush},
    {.number = 302,
     .name = "lpushx",
     .arity = -3,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_insert>,
     .family = Family::list,
     .summary = "Prepends elements to a list that exists.",
     .arguments = "key element [element ...]",
     .run = lpushx},
    {.number = 303,
     .name = "rpushx",
     .arity = -3,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_insert>,
     .family = Family::list,
     .summary = "Appends elements to a list that exists.",
     .arguments = "key element [element ...]",
     .run = rpushx},
    {.number = 304,
     .name = "lpop",
     .arity = -2,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_access | key_delete>,
     .needs = Needs::first_elements,
     .family = Family::list,
     .summary = "Removes and returns the first elements of a list.",
     .arguments = "key [count]",
     .run = lpop},
    {.number = 305,
     .name = "rpop",
     .arity = -2,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_access | key_delete>,
     .needs = Needs::last_elements,
     .family = Family::list,
     .summary = "Removes and returns the last elements of a list.",
     .arguments = "key [count]",
     .run = rpop},
    {.number = 306,
     .name = "llen",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro>,
     .needs = Needs::key_only,
     .family = Family::list,
     .summary = "The length of a list.",
     .arguments = "key",
     .run = llen},
    {.number = 307,
     .name = "lrange",
     .arity = 4,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::rising_range,
     .family = Family::list,
     .summary = "A range of elements of a list.",
     .arguments = "key start stop",
     .run = lrange},
    {.number = 308,
     .name = "lindex",
     .arity = 3,
     .flags = flag_readonly,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::one_rank,
     .family = Family::list,
     .summary = "The element of a list at an index.",
     .arguments = "key index",
     .run = lindex},
    {.number = 309,
     .name = "lset",
     .arity = 4,
     .flags = flag_write | flag_denyoom,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::one_rank,
     .family = Family::list,
     .summary = "Sets the element of a list at an index.",
     .arguments = "key index element",
     .run = lset},
    {.number = 310,
     .name = "lrem",
     .arity = 4,
     .flags = flag_write,
     .keys = one_key<key_rw | key_delete>,
     .needs = Needs::matching_elements,
     .family = Family::list,
     .script_cost = {CostUnit::values, 1, true},
     .summary = "Removes elements that equal a value.",
     .arguments = "key count element",
     .run = lrem},
    {.number = 311,
     .name = "ltrim",
     .arity = 4,
     .flags = flag_write,
     .keys = one_key<key_rw | key_delete>,
     .needs = Needs::rising_range,
     .family = Family::list,
     .summary = "Keeps a range of a list and removes the rest.",
     .arguments = "key start stop",
     .run = ltrim},
    {.number = 314,
     .name = "linsert",
     .arity = 5,
     .flags = flag_write | flag_denyoom,
     .keys = one_key<key_rw | key_insert>,
     .family = Family::list,
     .script_cost = {CostUnit::values, 1, true},
     .summary = "Inserts an element beside another one.",
     .arguments = "key BEFORE | AFTER pivot element",
     .run = linsert},
    {.number = 315,
     .name = "lpos",
     .arity = -3,
     .flags = flag_readonly,
     .keys = one_key<key_ro | key_access>,
     .family = Family::list,
     .script_cost = {CostUnit::values, 1, true},
     .summary = "The indexes of elements that equal a value.",
     .arguments = "key element [RANK rank] [COUNT matches] [MAXLEN length]",
     .run = lpos},
};

}  // namespace

std::span<const CommandDefinition> list_commands() { return list_definitions; }

}  // namespace coterie::state
