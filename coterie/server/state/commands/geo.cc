// Commands on places: members of a sorted set whose scores are geohashes (geohash.h).
#include <algorithm>
#include <charconv>
#include <cmath>
#include <tuple>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/commands/geo_query.h"
#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

void write_distance(double distance, ReplyBuilder& reply) {
  const int64_t ten_thousandths = std::llrint(distance * 10'000);
  reply.bulk(fmt::format("{}.{:04}", ten_thousandths / 10'000, ten_thousandths % 10'000));
}

// Doubles with up to 17 places, not with the fewest as ReplyBuilder::real() has them.
void write_position(double score, ReplyBuilder& reply) {
  const geo::Point point = geo::point_of(score);
  reply.array(2);
  for (const double degrees : {point.longitude, point.latitude}) {
    char text[32] = {','};
    char* end = std::to_chars(text + 1, std::end(text), degrees, std::chars_format::fixed, 17).ptr;
    while (end[-1] == '0') --end;
    reply.raw({text, end[-1] == '.' ? end - 1 : end});
    reply.raw("\r\n");
  }
}

std::optional<double> score_in(const Record* record, std::string_view member) {
  return record == nullptr ? std::nullopt : record->value.sorted_set().score(member);
}

struct Addition {
  bool absent = false, present = false;  // NX, XX: whether the member is there
  bool changed = false;                  // CH: count those that moved, too
  std::vector<ScoredView> places;
};

Result<Addition> parse_addition(std::span<const std::string_view> words) {
  Addition addition;
  for (; !words.empty(); words = words.subspan(1)) {
    if (same_word(words[0], "NX")) {
      addition.absent = true;
    } else if (same_word(words[0], "XX")) {
      addition.present = true;
    } else if (same_word(words[0], "CH")) {
      addition.changed = true;
    } else {
      break;
    }
  }
  if (words.empty() || words.size() % 3 != 0 || (addition.absent && addition.present))
    return fail(Fault::invalid, std::string(errors::syntax));
  for (; !words.empty(); words = words.subspan(3)) {
    COTERIE_TRY(point, geo::parse_point(words[0], words[1]));
    addition.places.push_back({words[2], geo::score_of(point)});
  }
  return addition;
}

void geoadd(Execution& x) {
  const auto addition = parse_addition(x.args().subspan(1));
  if (!addition) return reply_error(x, addition.error());
  Edit edit = x.edit_or_create(x.arg(0), ValueType::sorted_set);
  if (refuse_other_type(x, edit, ValueType::sorted_set)) return;
  int64_t added = 0, moved = 0;
  for (const auto& [member, score] : addition->places) {
    const auto old = score_in(&edit.record(), member);
    if (old && !addition->absent && *old != score) {
      edit.change().sorted_set().update(member, score);
      ++moved;
    } else if (!old && !addition->present) {
      edit.change().sorted_set().insert(member, score);
      ++added;
    }
  }
  if (added + moved > 0) x.notify(EventClass::sorted_set, "zadd", x.arg(0));
  if (added > 0) x.pushed(x.arg(0));
  x.reply().integer(addition->changed ? added + moved : added);
}

void geopos(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::sorted_set);
  if (!record) return;
  x.reply().array(x.argc() - 1);
  for (const std::string_view member : x.args().subspan(1)) {
    const auto score = score_in(*record, member);
    score ? write_position(*score, x.reply()) : x.reply().null_array();
  }
}

void geohash(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::sorted_set);
  if (!record) return;
  x.reply().array(x.argc() - 1);
  for (const std::string_view member : x.args().subspan(1)) {
    const auto score = score_in(*record, member);
    score ? x.reply().bulk(geo::standard_hash(geo::point_of(*score))) : x.reply().null();
  }
}

void geodist(Execution& x) {
  if (x.argc() > 4) return x.reply().error(errors::syntax);
  const auto unit = geo::parse_unit(x.argc() == 4 ? x.arg(3) : "m");
  if (!unit) return reply_error(x, unit.error());
  const auto record = find_typed(x, x.arg(0), ValueType::sorted_set);
  if (!record) return;
  const auto from = score_in(*record, x.arg(1)), to = score_in(*record, x.arg(2));
  if (!from || !to) return x.reply().null();
  write_distance(geo::distance_meters(geo::point_of(*from), geo::point_of(*to)) / *unit, x.reply());
}

// Looks at the members in the area's cells, then hands out those that are within. A heap orders
// them: that can stop after any member, and costs little for those that COUNT leaves out.
class Search final : public LargeReply {
 public:
  Search(const Execution& x, const SortedSetValue& places, const geo::Query& query)
      : places_(places), query_(query), area_(query.center, query.shape) {
    for (const geo::ScoreRange& scores : area_.ranges()) {
      const uint64_t first = places.rank_of_score(scores.from, false);
      const uint64_t count = places.rank_of_score(scores.below, false) - first;
      if (count > 0) unseen_.insert(unseen_.begin(), {first, count});
      candidates_ += count;
    }
    x.note_work((100 + query.shape.vertices.size()) * candidates_);
  }

  // What the matches take at most.
  static uint64_t bytes_of_matches(const SortedSetValue& places, const geo::Query& query) {
    uint64_t count = 0;
    const geo::Area area(query.center, query.shape);
    for (const geo::ScoreRange& scores : area.ranges())
      count += places.rank_of_score(scores.below, false) - places.rank_of_score(scores.from, false);
    if (query.any) count = std::min<uint64_t>(count, query.count.value_or(UINT64_MAX));
    return count * (places.heap_bytes() / places.size() + 2 * sizeof(Match));
  }

  Cost cost() const override {
    return {candidates_,
            candidates_ == 0 ? 0 : places_.content_bytes() / places_.size() * candidates_};
  }

  bool write(uint64_t elements, ReplyBuilder& reply) override {
    if (!look(elements)) return false;
    if (taken_ == 0) reply.array(results());
    for (; elements > 0 && taken_ < results(); --elements) write_match(take(), reply);
    return taken_ == results();
  }

  Value as_sorted_set() {
    Value result(ValueType::sorted_set);
    look(UINT64_MAX);
    while (taken_ < results()) {
      const Match& match = take();
      result.sorted_set().insert(match.place.member.view(),
                                 query_.store_distance ? match.distance : match.place.score);
    }
    return result;
  }

 private:
  struct Match {
    ScoredMember place;
    double distance = 0;  // in the query's unit
    double weight = 0;    // the lowest is handed out first,
    uint64_t number = 0;  // and of equal ones that which was found first
    bool operator<(const Match& other) const {
      return std::tie(other.weight, other.number) < std::tie(weight, number);
    }
  };

  uint64_t results() const {
    return std::min<uint64_t>(matches_.size(), query_.count.value_or(UINT64_MAX));
  }
  bool has_enough() const { return query_.any && matches_.size() == query_.count; }

  // True: there is no more to look at.
  bool look(uint64_t elements) {
    while (!unseen_.empty() && !has_enough()) {
      if (elements == 0) return false;
      Range& range = unseen_.back();
      places_.visit(range.first, [&](ScoredView place) {
        consider(place);
        ++range.first, --range.count, --elements;
        return range.count > 0 && elements > 0 && !has_enough();
      });
      if (range.count == 0) unseen_.pop_back();
    }
    return true;
  }

  void consider(ScoredView place) {
    const auto meters = area_.distance_within(geo::point_of(place.score));
    if (!meters) return;
    const double weight = query_.order == geo::Order::farthest_first ? -*meters : *meters;
    matches_.push_back({{Bytes(place.member), place.score},
                        *meters / query_.unit_meters,
                        weight,
                        matches_.size()});
    if (query_.order != geo::Order::as_found) std::push_heap(matches_.begin(), matches_.end());
  }

  const Match& take() {
    if (query_.order == geo::Order::as_found) return matches_[taken_++];
    const auto heap = std::span(matches_).first(matches_.size() - taken_++);
    std::pop_heap(heap.begin(), heap.end());
    return heap.back();
  }

  void write_match(const Match& match, ReplyBuilder& reply) const {
    if (query_.details() > 0) reply.array(1 + query_.details());
    reply.bulk(match.place.member.view());
    if (query_.with_distance) write_distance(match.distance, reply);
    if (query_.with_hash) reply.integer(static_cast<int64_t>(match.place.score));
    if (query_.with_position) write_position(match.place.score, reply);
  }

  SortedSetValue places_;
  geo::Query query_;
  geo::Area area_;
  std::vector<Range> unseen_;  // ranks; the next are last
  uint64_t candidates_ = 0;
  std::vector<Match> matches_;
  uint64_t taken_ = 0;
};

template <geo::Syntax syntax>
void search(Execution& x) {
  const auto record =
      find_typed(x, x.arg(syntax == geo::Syntax::search_store ? 1 : 0), ValueType::sorted_set);
  if (!record) return;
  const SortedSetValue none;
  const SortedSetValue& places = *record == nullptr ? none : (*record)->value.sorted_set();
  const bool reads = x.command().kind == CommandClass::read;
  const auto query = geo::parse_query(syntax, !reads, x.args(), places);
  if (!query) return reply_error(x, query.error());
  if (*record != nullptr && x.settings().tiering && !(*record)->value.can_be_stored() &&
      !x.may_gather(Search::bytes_of_matches(places, *query), (*record)->value.footprint()))
    return;
  if (reads) return x.reply_large<Search>(x, places, *query);
  Search found(x, places, *query);
  if (query->destination) {
    store_result(x, *query->destination, found.as_sorted_set(),
                 syntax == geo::Syntax::search_store ? "geosearchstore" : "georadiusstore");
  } else {
    found.write(UINT64_MAX, x.reply());
  }
}

template <int16_t first_option>
constexpr KeySpecification keys_of_radius[3] = {
    {.flags = key_ro | key_access},
    {.flags = key_ow | key_update, .keyword = "STORE", .begin = first_option},
    {.flags = key_ow | key_update, .keyword = "STOREDIST", .begin = first_option}};
constexpr KeySpecification destination_and_source[] = {{.flags = key_ow | key_update},
                                                       {.flags = key_ro | key_access, .begin = 2}};

constexpr CommandDefinition geo_definitions[] = {
    {.number = 1420,
     .name = "geoadd",
     .arity = -5,
     .flags = flag_write | flag_denyoom,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::scored_members,
     .family = Family::geo,
     .script_cost = {CostUnit::words, 200},
     .summary = "Adds places to a sorted set, or moves them.",
     .arguments = "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
     .run = geoadd},
    {.number = 1421,
     .name = "geopos",
     .arity = -2,
     .flags = flag_readonly,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::named_elements,
     .family = Family::geo,
     .summary = "Longitude and latitude of members.",
     .arguments = "key [member ...]",
     .run = geopos},
    {.number = 1422,
     .name = "geohash",
     .arity = -2,
     .flags = flag_readonly,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::named_elements,
     .family = Family::geo,
     .summary = "The standard geohashes of members.",
     .arguments = "key [member ...]",
     .run = geohash},
    {.number = 1423,
     .name = "geodist",
     .arity = -4,
     .flags = flag_readonly,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::named_elements,
     .family = Family::geo,
     .script_cost = {CostUnit::words, 200},
     .summary = "The distance between two members.",
     .arguments = "key member member [M | KM | FT | MI]",
     .run = geodist},
    {.number = 1424,
     .name = "geosearch",
     .arity = -7,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .family = Family::geo,
     .script_cost = {CostUnit::keys, 1'000},
     .summary = "The members within a circle, a box or a polygon.",
     .arguments =
         "key FROMMEMBER member | FROMLONLAT longitude latitude BYRADIUS radius unit | BYBOX width "
         "height unit | BYPOLYGON vertices longitude latitude [longitude latitude ...] [ASC | "
         "DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
     .run = search<geo::Syntax::search>},
    {.number = 1425,
     .name = "geosearchstore",
     .arity = -8,
     .flags = flag_write | flag_denyoom,
     .keys = destination_and_source,
     .family = Family::geo,
     .script_cost = {CostUnit::keys, 1'000},
     .summary = "Stores the members within a circle or a box.",
     .arguments =
         "destination source FROMMEMBER member | FROMLONLAT longitude latitude BYRADIUS radius "
         "unit | BYBOX width height unit | BYPOLYGON vertices longitude latitude [longitude "
         "latitude ...] [ASC | DESC] [COUNT count [ANY]] [STOREDIST]",
     .run = search<geo::Syntax::search_store>},
    {.number = 1426,
     .name = "georadius",
     .arity = -6,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_radius<6>,
     .parse_keys = key_grammar::georadius,
     .family = Family::geo,
     .script_cost = {CostUnit::keys, 1'000},
     .summary = "Returns or stores the members around a point.",
     .arguments = "key longitude latitude radius unit [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] "
                  "[WITHDIST] [WITHHASH] [STORE key | STOREDIST key]",
     .run = search<geo::Syntax::radius>},
    {.number = 1427,
     .name = "georadius_ro",
     .arity = -6,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .family = Family::geo,
     .script_cost = {CostUnit::keys, 1'000},
     .summary = "The members around a point.",
     .arguments = "key longitude latitude radius unit [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] "
                  "[WITHDIST] [WITHHASH]",
     .run = search<geo::Syntax::radius>},
    {.number = 1428,
     .name = "georadiusbymember",
     .arity = -5,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_radius<5>,
     .parse_keys = key_grammar::georadiusbymember,
     .family = Family::geo,
     .script_cost = {CostUnit::keys, 1'000},
     .summary = "Returns or stores the members around a member.",
     .arguments = "key member radius unit [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] "
                  "[WITHHASH] [STORE key | STOREDIST key]",
     .run = search<geo::Syntax::radius_by_member>},
    {.number = 1429,
     .name = "georadiusbymember_ro",
     .arity = -5,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .family = Family::geo,
     .script_cost = {CostUnit::keys, 1'000},
     .summary = "The members around a member.",
     .arguments = "key member radius unit [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] "
                  "[WITHHASH]",
     .run = search<geo::Syntax::radius_by_member>},
};

}  // namespace

std::span<const CommandDefinition> geo_commands() { return geo_definitions; }

}  // namespace coterie::state
