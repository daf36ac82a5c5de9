// Commands on ranges of a sorted set (values/sorted_set.h): by rank, by score, or by member among
// equal scores; read, counted, removed, or stored under another key.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

enum class RangeBy : uint8_t { rank, score, member };

// Members of consecutive ranks.
struct Ranks {
  uint64_t first = 0, end = 0;
  uint64_t count() const { return end - first; }
};

struct ScoreBound {
  double score = 0;
  bool exclusive = false;
};

// "(1.5", "inf". Nothing at all is zero, as in Redis.
std::optional<ScoreBound> parse_score_bound(std::string_view text) {
  ScoreBound bound;
  bound.exclusive = text.starts_with('(');
  if (bound.exclusive) text.remove_prefix(1);
  if (text.empty()) return bound;
  const auto score = parse_double(text);
  if (!score) return std::nullopt;
  bound.score = *score;
  return bound;
}

struct MemberBound {
  enum class Kind : uint8_t { lowest, highest, member };
  Kind kind = Kind::member;
  std::string_view member;
  bool exclusive = false;
};

// "-", "+", "[a", "(a".
std::optional<MemberBound> parse_member_bound(std::string_view text) {
  if (text == "-") return MemberBound{MemberBound::Kind::lowest, {}, false};
  if (text == "+") return MemberBound{MemberBound::Kind::highest, {}, false};
  if (!text.starts_with('(') && !text.starts_with('[')) return std::nullopt;
  return MemberBound{MemberBound::Kind::member, text.substr(1), text[0] == '('};
}

// How many members are below the bound, all scores being equal; with `or_equal` itself counts, too.
uint64_t members_below(const SortedSetValue& set, const MemberBound& bound, bool or_equal) {
  if (bound.kind == MemberBound::Kind::lowest) return 0;
  if (bound.kind == MemberBound::Kind::highest) return set.size();
  // The tree knows where its blocks begin, so this reads only one.
  if (const auto score = set.has_stored_leaves() ? set.only_score() : std::nullopt)
    return set.rank_of(*score, std::string(bound.member).append(or_equal ? 1 : 0, '\0'));
  uint64_t first = 0, end = set.size();
  while (first < end) {
    const uint64_t middle = first + (end - first) / 2;
    const ScoredMember element = set.at(middle);
    const std::string_view member = element.member.view();
    if (member < bound.member || (or_equal && member == bound.member)) {
      first = middle + 1;
    } else {
      end = middle;
    }
  }
  return first;
}

// A range as its two arguments say it, before the set is looked at.
struct RangeBounds {
  RangeBy by = RangeBy::rank;
  int64_t start = 0, stop = 0;
  ScoreBound least_score, greatest_score;
  MemberBound least_member, greatest_member;

  // Those of a set. By rank with `reverse` they count from the end.
  Ranks in(const SortedSetValue& set, bool reverse) const {
    Ranks ranks;
    switch (by) {
      case RangeBy::rank: {
        const Range range = clip_range(start, stop, set.size());
        ranks.first = reverse ? set.size() - range.first - range.count : range.first;
        ranks.end = ranks.first + range.count;
        break;
      }
      case RangeBy::score:
        ranks.first = set.rank_of_score(least_score.score, least_score.exclusive);
        ranks.end = set.rank_of_score(greatest_score.score, !greatest_score.exclusive);
        break;
      case RangeBy::member:
        ranks.first = members_below(set, least_member, least_member.exclusive);
        ranks.end = members_below(set, greatest_member, !greatest_member.exclusive);
        break;
    }
    ranks.end = std::max(ranks.first, ranks.end);
    return ranks;
  }
};

// None: the error has been answered.
std::optional<RangeBounds> parse_bounds(Execution& x, RangeBy by, size_t least, size_t greatest) {
  RangeBounds bounds;
  bounds.by = by;
  if (by == RangeBy::rank) {
    const auto start = integer_arg(x, least);
    if (!start) return std::nullopt;
    const auto stop = integer_arg(x, greatest);
    if (!stop) return std::nullopt;
    bounds.start = *start, bounds.stop = *stop;
  } else if (by == RangeBy::score) {
    const auto from = parse_score_bound(x.arg(least)), to = parse_score_bound(x.arg(greatest));
    if (!from || !to) return refuse_with(x, "ERR min or max is not a float");
    bounds.least_score = *from, bounds.greatest_score = *to;
  } else {
    const auto from = parse_member_bound(x.arg(least)), to = parse_member_bound(x.arg(greatest));
    if (!from || !to) return refuse_with(x, "ERR min or max not valid string range item");
    bounds.least_member = *from, bounds.greatest_member = *to;
  }
  return bounds;
}

struct RangeQuery {
  RangeBy by = RangeBy::rank;
  bool fixed = false;  // the command's name says by what, and in which direction
  bool reverse = false;
  bool scores = false;
  bool store = false;
  int64_t offset = 0, limit = -1;  // negative: all
  RangeBounds bounds;
};

// The options from an argument on. False: the error has been answered.
bool parse_range_options(Execution& x, size_t first, RangeQuery& query) {
  for (size_t i = first; i < x.argc(); ++i) {
    const std::string_view word = x.arg(i);
    if (!query.store && same_word(word, "WITHSCORES")) {
      query.scores = true;
    } else if (same_word(word, "LIMIT") && i + 2 < x.argc()) {
      const auto offset = integer_arg(x, i + 1);
      if (!offset) return false;
      const auto limit = integer_arg(x, i + 2);
      if (!limit) return false;
      query.offset = *offset, query.limit = *limit;
      i += 2;
    } else if (!query.fixed && same_word(word, "REV")) {
      query.reverse = true;
    } else if (!query.fixed && query.by == RangeBy::rank && same_word(word, "BYSCORE")) {
      query.by = RangeBy::score;
    } else if (!query.fixed && query.by == RangeBy::rank && same_word(word, "BYLEX")) {
      query.by = RangeBy::member;
    } else {
      x.reply().error(errors::syntax);
      return false;
    }
  }
  std::string_view error;
  if (query.limit != -1 && query.by == RangeBy::rank) {
    error = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
  } else if (query.scores && query.by == RangeBy::member) {
    error = "ERR syntax error, WITHSCORES not supported in combination with BYLEX";
  }
  if (!error.empty()) x.reply().error(error);
  return error.empty();
}

// All that stands behind the key at argument `key`. False: the error has been answered.
bool parse_query(Execution& x, size_t key, RangeQuery& query) {
  if (!parse_range_options(x, key + 3, query)) return false;
  const bool highest_first = query.reverse && query.by != RangeBy::rank;
  const auto bounds = parse_bounds(x, query.by, highest_first ? key + 2 : key + 1,
                                   highest_first ? key + 1 : key + 2);
  if (bounds) query.bounds = *bounds;
  return bounds.has_value();
}

Ranks selected(const RangeQuery& query, const SortedSetValue& set) {
  Ranks ranks = query.bounds.in(set, query.reverse);
  if (query.by == RangeBy::rank) return ranks;
  const uint64_t skipped =
      query.offset < 0 ? ranks.count() : std::min<uint64_t>(ranks.count(), query.offset);
  const uint64_t left = ranks.count() - skipped;
  const uint64_t taken = query.limit < 0 ? left : std::min<uint64_t>(left, query.limit);
  if (query.reverse) return {ranks.end - skipped - taken, ranks.end - skipped};
  return {ranks.first + skipped, ranks.first + skipped + taken};
}

void write_member(ScoredView element, bool scores, ReplyBuilder& reply) {
  if (scores) reply.pair();
  reply.bulk(element.member);
  if (scores) reply.real(element.score);
}

template <bool scores>
void write_forwards(const Value& value, const Range& range, ReplyBuilder& reply) {
  uint64_t left = range.count;
  value.sorted_set().visit(range.first, [&](ScoredView element) {
    write_member(element, scores, reply);
    return --left > 0;
  });
}

// The range counts from the end.
template <bool scores>
void write_backwards(const Value& value, const Range& range, ReplyBuilder& reply) {
  constexpr uint64_t at_once = 64;  // the range may be larger than memory
  const SortedSetValue& set = value.sorted_set();
  for (uint64_t done = 0; done < range.count;) {
    const uint64_t count = std::min(at_once, range.count - done);
    done += count;
    const auto elements = set.range(set.size() - range.first - done, count);
    for (auto one = elements.rbegin(); one != elements.rend(); ++one)
      write_member({one->member.view(), one->score}, scores, reply);
  }
}

void reply_members(Execution& x, RangeQuery query) {
  if (!parse_query(x, 0, query)) return;
  const auto record = find_typed(x, x.arg(0), ValueType::sorted_set);
  if (!record) return;
  const ReplyHeader header = query.scores ? &ReplyBuilder::pairs : &ReplyBuilder::array;
  if (*record == nullptr) return reply_elements(x, nullptr, header, write_forwards<false>);
  const Value& value = (*record)->value;
  const Ranks ranks = selected(query, value.sorted_set());
  if (query.reverse) {
    const uint64_t from_end = value.sorted_set().size() - ranks.end;
    return reply_elements(x, value, {from_end, ranks.count()}, header,
                          query.scores ? write_backwards<true> : write_backwards<false>);
  }
  reply_elements(x, value, {ranks.first, ranks.count()}, header,
                 query.scores ? write_forwards<true> : write_forwards<false>);
}

RangeQuery fixed_query(RangeBy by, bool reverse) {
  RangeQuery query;
  query.by = by, query.reverse = reverse, query.fixed = true;
  return query;
}

void zrange(Execution& x) { reply_members(x, {}); }
void zrevrange(Execution& x) { reply_members(x, fixed_query(RangeBy::rank, true)); }
void zrangebyscore(Execution& x) { reply_members(x, fixed_query(RangeBy::score, false)); }
void zrevrangebyscore(Execution& x) { reply_members(x, fixed_query(RangeBy::score, true)); }
void zrangebylex(Execution& x) { reply_members(x, fixed_query(RangeBy::member, false)); }
void zrevrangebylex(Execution& x) { reply_members(x, fixed_query(RangeBy::member, true)); }

void zrangestore(Execution& x) {
  RangeQuery query;
  query.store = true;
  if (!parse_query(x, 1, query)) return;
  const auto record = find_typed(x, x.arg(1), ValueType::sorted_set);
  if (!record) return;
  Value result(ValueType::sorted_set);
  if (*record != nullptr) {
    const SortedSetValue& set = (*record)->value.sorted_set();
    const Ranks ranks = selected(query, set);
    const Footprint source = (*record)->value.footprint();
    bool fits = true;
    set.visit(ranks.first, [&](ScoredView element) {
      if (result.elements() == ranks.count()) return false;
      x.note_exact_work(40 * (1 + element.member.size() / 64));
      result.sorted_set().insert(element.member, element.score);
      return fits = x.may_gather(result.sorted_set().heap_bytes(), source);
    });
    if (!fits) return;
  }
  store_result(x, x.arg(0), std::move(result));
}

void remove_range(Execution& x, RangeBy by) {
  const auto bounds = parse_bounds(x, by, 1, 2);
  if (!bounds) return;
  Edit edit = x.edit(x.arg(0));
  if (refuse_other_type(x, edit, ValueType::sorted_set)) return;
  if (!edit) return x.reply().integer(0);
  const Ranks ranks = bounds->in(edit.record().value.sorted_set(), false);
  x.reply().integer(static_cast<int64_t>(ranks.count()));
  if (ranks.count() == 0) return;
  edit.change().sorted_set().erase_range(ranks.first, ranks.count());
  edit.notify(x.command().name);
}
void zremrangebyrank(Execution& x) { remove_range(x, RangeBy::rank); }
void zremrangebyscore(Execution& x) { remove_range(x, RangeBy::score); }
void zremrangebylex(Execution& x) { remove_range(x, RangeBy::member); }

void count_range(Execution& x, RangeBy by) {
  const auto bounds = parse_bounds(x, by, 1, 2);
  if (!bounds) return;
  const auto record = find_typed(x, x.arg(0), ValueType::sorted_set);
  if (!record) return;
  if (*record == nullptr) return x.reply().integer(0);
  x.reply().integer(static_cast<int64_t>(bounds->in((*record)->value.sorted_set(), false).count()));
}
void zcount(Execution& x) { count_range(x, RangeBy::score); }
void zlexcount(Execution& x) { count_range(x, RangeBy::member); }

constexpr KeySpecification keys_of_zrangestore[] = {{.flags = key_ow | key_update},
                                                    {.flags = key_ro | key_access, .begin = 2}};

constexpr CommandDefinition sorted_set_range_definitions[] = {
    {.number = 612,
     .name = "zrange",
     .arity = -4,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::rising_range,
     .family = Family::sorted_set,
     .summary = "A range of members, by rank, score or name.",
     .arguments = "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
     .run = zrange},
    {.number = 613,
     .name = "zrangestore",
     .arity = -5,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_zrangestore,
     .needs = Needs::rising_range,
     .family = Family::sorted_set,
     .script_cost = {CostUnit::values, 4, true},
     .summary = "Stores a range of members.",
     .arguments = "destination source min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
     .run = zrangestore},
    {.number = 614,
     .name = "zrevrange",
     .arity = -4,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::falling_range,
     .family = Family::sorted_set,
     .summary = "A range of members by rank, from the highest score.",
     .arguments = "key start stop [WITHSCORES]",
     .run = zrevrange},
    {.number = 615,
     .name = "zrangebyscore",
     .arity = -4,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::rising_scores,
     .family = Family::sorted_set,
     .summary = "The members with scores in a range.",
     .arguments = "key min max [WITHSCORES] [LIMIT offset count]",
     .run = zrangebyscore},
    {.number = 616,
     .name = "zrevrangebyscore",
     .arity = -4,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::falling_scores,
     .family = Family::sorted_set,
     .summary = "The members with scores in a range, from the highest.",
     .arguments = "key max min [WITHSCORES] [LIMIT offset count]",
     .run = zrevrangebyscore},
    {.number = 617,
     .name = "zrangebylex",
     .arity = -4,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::rising_names,
     .family = Family::sorted_set,
     .summary = "The members with names in a range, all scores being equal.",
     .arguments = "key min max [LIMIT offset count]",
     .run = zrangebylex},
    {.number = 618,
     .name = "zrevrangebylex",
     .arity = -4,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::falling_names,
     .family = Family::sorted_set,
     .summary = "The members with names in a range, from the last.",
     .arguments = "key max min [LIMIT offset count]",
     .run = zrevrangebylex},
    {.number = 619,
     .name = "zremrangebyrank",
     .arity = 4,
     .flags = flag_write,
     .keys = one_key<key_rw | key_delete>,
     .needs = Needs::rising_range,
     .family = Family::sorted_set,
     .summary = "Removes a range of members by rank.",
     .arguments = "key start stop",
     .run = zremrangebyrank},
    {.number = 620,
     .name = "zremrangebyscore",
     .arity = 4,
     .flags = flag_write,
     .keys = one_key<key_rw | key_delete>,
     .needs = Needs::rising_scores,
     .family = Family::sorted_set,
     .summary = "Removes the members with scores in a range.",
     .arguments = "key min max",
     .run = zremrangebyscore},
    {.number = 621,
     .name = "zremrangebylex",
     .arity = 4,
     .flags = flag_write,
     .keys = one_key<key_rw | key_delete>,
     .needs = Needs::rising_names,
     .family = Family::sorted_set,
     .summary = "Removes the members with names in a range, all scores being equal.",
     .arguments = "key min max",
     .run = zremrangebylex},
    {.number = 622,
     .name = "zcount",
     .arity = 4,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::rising_scores,
     .family = Family::sorted_set,
     .summary = "How many members have scores in a range.",
     .arguments = "key min max",
     .run = zcount},
    {.number = 623,
     .name = "zlexcount",
     .arity = 4,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::rising_names,
     .family = Family::sorted_set,
     .summary = "How many members have names in a range, all scores being equal.",
     .arguments = "key min max",
     .run = zlexcount},
};

}  // namespace

std::span<const CommandDefinition> sorted_set_range_commands() {
  return sorted_set_range_definitions;
}

}  // namespace coterie::state
