// The commands on single members of a sorted set (values/sorted_set.h). Ranges are in
// commands/sorted_set_range.cc, unions and the like in commands/sorted_set_combine.cc, those that
// wait in commands/blocking.cc.
#include <cmath>
#include <limits>
#include <utility>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/object.h"
#include "coterie/server/state/commands/scan_elements.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

struct AddOptions {
  bool absent = false, present = false;  // NX, XX: whether the member is there
  bool greater = false, less = false;    // GT, LT than its score
  bool changed = false;                  // CH: count changes, too
  bool increment = false;                // INCR
  size_t first_pair = 1;
};

// None: the error has been answered.
std::optional<AddOptions> parse_add_options(Execution& x) {
  AddOptions options;
  for (; options.first_pair < x.argc(); ++options.first_pair) {
    const std::string_view word = x.arg(options.first_pair);
    if (same_word(word, "NX")) {
      options.absent = true;
    } else if (same_word(word, "XX")) {
      options.present = true;
    } else if (same_word(word, "GT")) {
      options.greater = true;
    } else if (same_word(word, "LT")) {
      options.less = true;
    } else if (same_word(word, "CH")) {
      options.changed = true;
    } else if (same_word(word, "INCR")) {
      options.increment = true;
    } else {
      break;
    }
  }
  const size_t rest = x.argc() - options.first_pair;
  if (rest == 0 || rest % 2 != 0) return refuse_with(x, errors::syntax);
  if (options.absent && options.present)
    return refuse_with(x, "ERR XX and NX options at the same time are not compatible");
  if (options.greater + options.less + options.absent > 1)
    return refuse_with(x, "ERR GT, LT, and/or NX options at the same time are not compatible");
  if (options.increment && rest > 2)
    return refuse_with(x, "ERR INCR option supports a single increment-element pair");
  return options;
}

bool allowed(const AddOptions& options, std::optional<double> old, double score) {
  if (!old) return !options.present;
  return !options.absent && !(options.greater && score <= *old) && !(options.less && score >= *old);
}

void store_member(Edit& edit, bool present, std::string_view member, double score) {
  SortedSetValue& set = edit.change().sorted_set();
  present ? set.update(member, score) : set.insert(member, score);
}

void increment(Execution& x, Edit& edit, const AddOptions& options, double amount,
               std::string_view member) {
  const auto old = edit.record().value.sorted_set().score(member);
  const double score = old ? *old + amount : amount;
  if (std::isnan(score)) return x.reply().error("ERR resulting score is not a number (NaN)");
  if (!allowed(options, old, score)) return x.reply().null();
  if (old != score) store_member(edit, old.has_value(), member, score);
  x.reply().real(score);
  edit.notify("zincr");
}

void add_pairs(Execution& x, Edit& edit, const AddOptions& options,
               std::span<const double> scores) {
  int64_t added = 0, updated = 0;
  for (size_t i = 0; i < scores.size(); ++i) {
    const std::string_view member = x.arg(options.first_pair + 2 * i + 1);
    const auto old = edit.record().value.sorted_set().score(member);
    if (!allowed(options, old, scores[i]) || old == scores[i]) continue;
    (old ? updated : added) += 1;
    store_member(edit, old.has_value(), member, scores[i]);
  }
  x.reply().integer(options.changed ? added + updated : added);
  edit.notify("zadd");
}

void add(Execution& x, const AddOptions& options) {
  const size_t pairs = (x.argc() - options.first_pair) / 2;
  double one = 0;  // the common case needs no allocation
  std::vector<double> many(pairs == 1 ? 0 : pairs);
  const std::span<double> scores(pairs == 1 ? &one : many.data(), pairs);
  for (size_t i = 0; i < pairs; ++i) {
    const auto score = parse_double(x.arg(options.first_pair + 2 * i));
    if (!score) return x.reply().error(errors::not_a_float);
    scores[i] = *score;
  }
  {
    Edit edit = x.edit_or_create(x.arg(0), ValueType::sorted_set);
    if (refuse_other_type(x, edit, ValueType::sorted_set)) return;
    if (options.increment) {
      increment(x, edit, options, scores.front(), x.arg(options.first_pair + 1));
    } else {
      add_pairs(x, edit, options, scores);
    }
  }
  x.pushed(x.arg(0));
}

void zadd(Execution& x) {
  if (const auto options = parse_add_options(x)) add(x, *options);
}

void zincrby(Execution& x) {
  AddOptions options;
  options.increment = true;
  add(x, options);
}

void zrem(Execution& x) {
  Edit edit = x.edit(x.arg(0));
  if (refuse_other_type(x, edit, ValueType::sorted_set)) return;
  int64_t removed = 0;
  if (edit) {
    for (std::string_view member : x.args().subspan(1)) {
      if (edit.record().value.sorted_set().score(member))
        removed += edit.change().sorted_set().erase(member);
    }
  }
  x.reply().integer(removed);
  edit.notify("zrem");
}

void zcard(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::sorted_set);
  if (!record) return;
  x.reply().integer(*record == nullptr ? 0 : static_cast<int64_t>((*record)->value.elements()));
}

std::optional<double> find_score(const Record* record, std::string_view member) {
  return record == nullptr ? std::nullopt : record->value.sorted_set().score(member);
}

void reply_score(Execution& x, const Record* record, std::string_view member) {
  const auto score = find_score(record, member);
  if (!score) {
    x.reply().null();
  } else {
    x.reply().real(*score);
  }
}

void zscore(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::sorted_set);
  if (record) reply_score(x, *record, x.arg(1));
}

void zmscore(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::sorted_set);
  if (!record) return;
  x.reply().array(x.argc() - 1);
  for (std::string_view member : x.args().subspan(1)) reply_score(x, *record, member);
}

void reply_rank(Execution& x, bool from_end) {
  if (x.argc() > 3) return reply_wrong_arity(x);
  const bool with_score = x.argc() == 3;
  if (with_score && !same_word(x.arg(2), "WITHSCORE")) return x.reply().error(errors::syntax);
  const auto record = find_typed(x, x.arg(0), ValueType::sorted_set);
  if (!record) return;
  const auto score = find_score(*record, x.arg(1));
  if (!score) return with_score ? x.reply().null_array() : x.reply().null();
  const SortedSetValue& set = (*record)->value.sorted_set();
  const uint64_t rank = set.rank_of(*score, x.arg(1));
  if (with_score) x.reply().array(2);
  x.reply().integer(static_cast<int64_t>(from_end ? set.size() - 1 - rank : rank));
  if (with_score) x.reply().real(*score);
}
void zrank(Execution& x) { reply_rank(x, false); }
void zrevrank(Execution& x) { reply_rank(x, true); }

// Without a count one pair is answered flat, with one the pairs are arrays of RESP3.
void pop_members(Execution& x, bool highest) {
  if (x.argc() > 2) return x.reply().error(errors::syntax);
  const auto asked = count_to_pop(x);
  if (!asked) return;
  const bool counted = x.argc() == 2;
  uint64_t count = *asked;
  Edit edit = x.edit(x.arg(0));
  if (refuse_other_type(x, edit, ValueType::sorted_set)) return;
  if (!edit || count == 0) return x.reply().array(0);
  count = std::min(count, edit.record().value.sorted_set().size());
  if (counted) {
    x.reply().pairs(count);
  } else {
    x.reply().array(2);
  }
  SortedSetValue& set = edit.change().sorted_set();
  for (uint64_t i = 0; i < count; ++i) {
    const ScoredMember gone = set.erase_at(highest ? set.size() - 1 : 0);
    if (counted) x.reply().pair();
    x.reply().bulk(gone.member.view());
    x.reply().real(gone.score);
  }
  edit.notify(highest ? "zpopmax" : "zpopmin");
}
void zpopmin(Execution& x) { pop_members(x, false); }
void zpopmax(Execution& x) { pop_members(x, true); }

void zrandmember(Execution& x) {
  const auto options = parse_pick_options(x, "WITHSCORES");
  if (!options) return;
  const auto record = find_typed(x, x.arg(0), ValueType::sorted_set);
  if (!record) return;
  reply_picked(x, *record, *options,
               [](const Value& value, uint64_t rank, bool with_score, ReplyBuilder& reply) {
                 const ScoredMember element = value.sorted_set().at(rank);
                 reply.bulk(element.member.view());
                 if (with_score) reply.real(element.score);
               });
}

void zscan(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::sorted_set);
  if (!record) return;
  auto scan = ElementScan::begin(x, *record, "NOSCORES");
  if (!scan) return;
  const SortedSetValue& set = (*record)->value.sorted_set();
  const SortedSetValue::MemberTree members = set.by_member();
  scan->limit_by(members);
  size_t found = 0;
  scan->visit(members, [&](const ScoredMember&) { ++found; });
  const bool with_scores = !scan->options().no_values;
  scan->reply_header(x.reply(), found * (with_scores ? 2 : 1));
  const auto answer = [&](std::string_view member, double score) {
    char text[32];
    x.reply().bulk(member);
    if (with_scores) x.reply().bulk({text, print_double(score, text)});
  };
  if (scan->is_whole() && x.has(Feature::redis_8_results) &&
      is_packed_in_redis((*record)->value, x.now_ms())) {
    return set.visit(0, [&](ScoredView one) {
      if (scan->matches(one.member)) answer(one.member, one.score);
      return true;
    });
  }
  scan->visit(members, [&](const ScoredMember& one) { answer(one.member.view(), one.score); });
}

constexpr CommandDefinition sorted_set_definitions[] = {
    {.number = 600,
     .name = "zadd",
     .arity = -4,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::scored_members,
     .traits = trait_names_elements | trait_names_member,
     .family = Family::sorted_set,
     .summary = "Adds members to a sorted set, or changes their scores.",
     .arguments = "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
     .run = zadd},
    {.number = 601,
     .name = "zincrby",
     .arity = 4,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .needs = Needs::raised_member,
     .traits = trait_names_elements | trait_names_member,
     .family = Family::sorted_set,
     .summary = "Adds to the score of a member.",
     .arguments = "key increment member",
     .run = zincrby},
    {.number = 602,
     .name = "zrem",
     .arity = -3,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_delete>,
     .needs = Needs::named_elements,
     .traits = trait_names_elements | trait_names_member,
     .family = Family::sorted_set,
     .summary = "Removes members from a sorted set.",
     .arguments = "key member [member ...]",
     .run = zrem},
    {.number = 603,
     .name = "zcard",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro>,
     .needs = Needs::key_only,
     .family = Family::sorted_set,
     .summary = "The number of members of a sorted set.",
     .arguments = "key",
     .run = zcard},
    {.number = 604,
     .name = "zscore",
     .arity = 3,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::named_elements,
     .family = Family::sorted_set,
     .summary = "The score of a member.",
     .arguments = "key member",
     .run = zscore},
    {.number = 605,
     .name = "zmscore",
     .arity = -3,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::named_elements,
     .family = Family::sorted_set,
     .summary = "The scores of members.",
     .arguments = "key member [member ...]",
     .run = zmscore},
    {.number = 606,
     .name = "zrank",
     .arity = -3,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::named_pairs,
     .family = Family::sorted_set,
     .summary = "How many members have lower scores.",
     .arguments = "key member [WITHSCORE]",
     .run = zrank},
    {.number = 607,
     .name = "zrevrank",
     .arity = -3,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::named_pairs,
     .family = Family::sorted_set,
     .summary = "How many members have higher scores.",
     .arguments = "key member [WITHSCORE]",
     .run = zrevrank},
    {.number = 608,
     .name = "zpopmin",
     .arity = -2,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_access | key_delete>,
     .needs = Needs::first_elements,
     .family = Family::sorted_set,
     .summary = "Removes and returns the members with the lowest scores.",
     .arguments = "key [count]",
     .run = zpopmin},
    {.number = 609,
     .name = "zpopmax",
     .arity = -2,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_access | key_delete>,
     .needs = Needs::last_elements,
     .family = Family::sorted_set,
     .summary = "Removes and returns the members with the highest scores.",
     .arguments = "key [count]",
     .run = zpopmax},
    {.number = 610,
     .name = "zrandmember",
     .arity = -2,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .family = Family::sorted_set,
     .tips = tip_nondeterministic_output,
     .summary = "Members of a sorted set, picked at random.",
     .arguments = "key [count [WITHSCORES]]",
     .run = zrandmember},
    {.number = 611,
     .name = "zscan",
     .arity = -3,
     .flags = flag_readonly,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::scanned_elements,
     .family = Family::sorted_set,
     .tips = tip_nondeterministic_output,
     .script_cost = {CostUnit::scanned, 10},
     .summary = "Walks over the members of a sorted set.",
     .arguments = "key cursor [MATCH pattern] [COUNT count] [NOSCORES]",
     .run = zscan},
};

}  // namespace

std::span<const CommandDefinition> sorted_set_commands() { return sorted_set_definitions; }

}  // namespace coterie::state
