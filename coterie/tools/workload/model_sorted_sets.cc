// The reference model's rules for sorted sets, and for the places that are kept in them.
#include <algorithm>
#include <cmath>
#include <numbers>

#include "coterie/tools/workload/model_call.h"

namespace coterie::workload::model {

namespace {

using Scores = std::map<std::string, double>;
using Row = std::pair<double, std::string>;
using Rows = std::vector<Row>;

Rows in_order(const Scores& scores, bool reversed = false) {
  Rows rows;
  for (const auto& [member, score] : scores) rows.emplace_back(score, member);
  std::ranges::sort(rows);
  if (reversed) std::ranges::reverse(rows);
  return rows;
}

Reply listed(const Rows& rows, bool with_scores) {
  Replies all;
  for (const auto& [score, member] : rows) {
    all.push_back(text(member));
    if (with_scores) all.push_back(real(score));
  }
  return array(std::move(all));
}

Reply store(Call& c, const std::string& key, const Rows& rows) {
  Item item{.type = Type::zset};
  for (const auto& [score, member] : rows) item.scores[member] = score;
  c.put(key, std::move(item));
  return integer(rows.size());
}

// A place is kept as 26 bits of each coordinate, interleaved.
constexpr double longitude_max = 180, latitude_max = 85.05112878, cells = 1 << 26;
constexpr double earth_radius_m = 6372797.560856;
struct Place {
  double longitude = 0, latitude = 0;
};

Place take_place(Call& c) {
  const Place place{c.score(), c.score()};
  if (std::abs(place.longitude) >= longitude_max || std::abs(place.latitude) >= latitude_max) {
    c.abstain();
    return {};
  }
  return place;
}

double score_of(const Place& place) {
  const auto x = static_cast<uint64_t>((place.longitude / longitude_max + 1) / 2 * cells);
  const auto y = static_cast<uint64_t>((place.latitude / latitude_max + 1) / 2 * cells);
  uint64_t bits = 0;
  for (int i = 0; i < 26; ++i) bits |= ((x >> i & 1) << (2 * i + 1)) | ((y >> i & 1) << (2 * i));
  return static_cast<double>(bits);
}

Place place_of(Call& c, double score) {
  if (score < 0 || score >= cells * cells || score != std::floor(score)) {
    c.abstain();
    return {};
  }
  const auto bits = static_cast<uint64_t>(score);
  uint64_t x = 0, y = 0;
  for (int i = 0; i < 26; ++i) {
    x |= (bits >> (2 * i + 1) & 1) << i;
    y |= (bits >> (2 * i) & 1) << i;
  }
  const auto middle = [](uint64_t cell) {
    return (static_cast<double>(cell) + 0.5) / cells * 2 - 1;
  };
  return {middle(x) * longitude_max, middle(y) * latitude_max};
}

Reply zadd(Call& c) {
  Scores& scores = c.write(c.word(), Type::zset).scores;
  const auto chosen = c.options({"NX", "XX", "GT", "LT", "CH", "INCR"});
  const auto has = [&](std::string_view keyword) { return chosen.contains(keyword); };
  const bool adds = has("INCR") || c.is("zincrby");
  if ((has("NX") && (has("XX") || has("GT") || has("LT"))) || (adds && c.left() > 2))
    return c.refuse();
  int64_t count = 0;
  while (c.left() > 0) {
    double score = c.is("geoadd") ? score_of(take_place(c)) : c.score();
    const std::string member = c.word();
    const bool exists = scores.contains(member);
    const double old = exists ? scores[member] : 0;
    const bool allowed = !has(exists ? "NX" : "XX");
    if (adds) score += old;
    if (allowed && std::isnan(score)) return c.refuse();
    if (!allowed || (exists && ((has("GT") && score <= old) || (has("LT") && score >= old)))) {
      if (adds) return null();
      continue;
    }
    scores[member] = score;
    if (adds) return real(score);
    count += !exists || (has("CH") && score != old) ? 1 : 0;
  }
  return integer(count);
}

Reply zrem(Call& c) {
  Scores& scores = c.write(c.word(), Type::zset).scores;
  size_t removed = 0;
  for (const std::string& member : c.rest()) removed += scores.erase(member);
  return integer(removed);
}

Reply zscore(Call& c) {
  const Scores& scores = c.read(c.word(), Type::zset).scores;
  if (c.is("zcard")) return integer(scores.size());
  Replies all;
  for (const std::string& member : c.rest())
    all.push_back(scores.contains(member) ? real(scores.at(member)) : null());
  return c.is("zscore") ? all.at(0) : array(all);
}

Reply zrank(Call& c) {
  const Rows rows = in_order(c.read(c.word(), Type::zset).scores, c.is("zrevrank"));
  const auto found = std::ranges::find(rows, c.word(), &Row::second);
  const bool with_score = c.option("WITHSCORE");
  if (found == rows.end()) return null();
  const Reply rank = integer(found - rows.begin());
  return with_score ? array({rank, real(found->first)}) : rank;
}

Rows pop_rows(Scores& scores, bool highest, int64_t count) {
  Rows rows = in_order(scores, highest);
  rows.resize(std::min(rows.size(), static_cast<size_t>(count)));
  for (const Row& row : rows) scores.erase(row.second);
  return rows;
}

Reply zpop(Call& c) {
  Scores& scores = c.write(c.word(), Type::zset).scores;
  return listed(pop_rows(scores, c.is("zpopmax"), c.left() > 0 ? c.count() : 1), true);
}

Reply zpop_first_of(Call& c) {
  const bool many = c.name_has("mpop");
  if (c.is("bzmpop")) c.score();
  const Words keys = many ? c.counted_words() : c.words(c.left() - 1);
  const bool highest = many ? c.options({"MIN", "MAX"}).contains("MAX") : c.is("bzpopmax");
  if (!many) c.score();
  const int64_t count = c.option("COUNT") ? c.count() : 1;
  if (count == 0) return c.refuse();
  for (const std::string& key : keys) {
    if (c.only_key != nullptr && key != *c.only_key) continue;
    if (c.read(key, Type::zset).scores.empty()) continue;
    if (c.probing) return ok();
    const Rows rows = pop_rows(c.write(key, Type::zset).scores, highest, count);
    if (!many) return array({text(key), text(rows.at(0).second), real(rows.at(0).first)});
    Replies pairs;
    for (const Row& row : rows) pairs.push_back(listed({row}, true));
    return array({text(key), array(pairs)});
  }
  return null();
}

Reply zsample(Call& c) {
  std::map<std::string, Reply> all;
  for (const auto& [member, score] : c.read(c.word(), Type::zset).scores) all[member] = real(score);
  return c.is("zscan") ? scan(c, {all.begin(), all.end()}) : sample(c, all, "WITHSCORES");
}

// Whether the row is on the inner side of a lower or upper bound. None: the bound is malformed.
std::optional<bool> within(const Row& row, const std::string& bound, bool lower, bool by_score) {
  const bool open = bound.starts_with('(');
  if (by_score) {
    const auto limit = to_real(bound.substr(open ? 1 : 0));
    if (!limit) return {};
    return row.first == *limit ? !open : (row.first > *limit) == lower;
  }
  if (bound == "-" || bound == "+") return (bound == "-") == lower;
  if (!open && !bound.starts_with('[')) return {};
  const std::string limit = bound.substr(1);
  return row.second == limit ? !open : (row.second > limit) == lower;
}

Rows between(Call& c, Rows rows, const std::string& least, const std::string& most, bool by_score) {
  const bool equal_scores = rows.empty() || rows.front().first == rows.back().first;
  if (!within({}, least, true, by_score) || !within({}, most, false, by_score) ||
      (!by_score && !equal_scores))
    c.abstain();
  std::erase_if(rows, [&](const Row& row) {
    return within(row, least, true, by_score) != true || within(row, most, false, by_score) != true;
  });
  return rows;
}

Reply zrange(Call& c) {
  const std::string destination = c.is("zrangestore") ? c.word() : "";
  const std::string key = c.word(), from = c.word(), to = c.word();
  auto chosen = c.options({"BYSCORE", "BYLEX", "REV", "WITHSCORES"});
  const bool limited = c.option("LIMIT");
  const int64_t offset = limited ? c.count() : 0, count = limited ? c.number() : -1;
  chosen.merge(c.options({"WITHSCORES"}));
  const bool reversed = chosen.contains("REV") || c.name_has("zrev");
  const bool by_lex = chosen.contains("BYLEX") || c.name_has("lex");
  const bool by_score = chosen.contains("BYSCORE") || c.name_has("byscore") || c.is("zcount");
  if ((by_lex && chosen.contains("WITHSCORES")) || (limited && !by_lex && !by_score))
    return c.abstain();
  Rows rows = in_order(c.read(key, Type::zset).scores, reversed);
  std::pair<size_t, size_t> span;
  if (by_lex || by_score) {
    rows = between(c, rows, reversed ? to : from, reversed ? from : to, by_score);
    if (count != 0) span = span_of(offset, count < 0 ? -1 : offset + count - 1, rows.size());
  } else {
    const auto start = to_integer(from), stop = to_integer(to);
    if (!start || !stop) return c.abstain();
    span = span_of(*start, *stop, rows.size());
  }
  rows.resize(span.second);
  rows.erase(rows.begin(), rows.begin() + static_cast<std::ptrdiff_t>(span.first));
  if (c.is("zrangestore")) return store(c, destination, rows);
  if (c.name_has("zrem")) {
    for (const Row& row : rows) c.write(key, Type::zset).scores.erase(row.second);
  }
  if (c.name_has("zrem") || c.name_has("count")) return integer(rows.size());
  return listed(rows, chosen.contains("WITHSCORES"));
}

// The members of a plain set count as 1, and so do all members with AGGREGATE COUNT.
Scores weighted(Call& c, const std::string& key, double weight) {
  const bool counts = std::ranges::count(c.command.args, "COUNT") > 0;
  const Item* item = c.find(key);
  Scores scores;
  if (item != nullptr && item->type == Type::set) {
    for (const std::string& member : item->set) scores[member] = 1;
  } else {
    scores = c.read(key, Type::zset).scores;
  }
  for (auto& [member, score] : scores) {
    if (counts) score = 1;
    // In an intersection, what becomes of it depends on the order of the sets.
    if (std::isnan(score * weight) && c.name_has("inter")) c.abstain();
    score = std::isnan(score * weight) ? 0 : score * weight;
    // The sum of such numbers depends on the order in which they are added.
    if (std::isfinite(score) && (std::abs(score) > 1e12 || std::fmod(score * 1'024, 1) != 0))
      c.abstain();
  }
  return scores;
}

Reply zcombine(Call& c) {
  const std::string destination = c.name_has("store") ? c.word() : "";
  const Words keys = c.counted_words();
  const bool has_weights = c.option("WEIGHTS");
  std::map<std::string, std::vector<double>> all;
  Scores first;
  for (size_t i = 0; i < keys.size(); ++i) {
    const Scores scores = weighted(c, keys[i], has_weights ? c.score() : 1);
    if (i == 0) first = scores;
    for (const auto& [member, score] : scores) all[member].push_back(score);
  }
  const auto how =
      c.option("AGGREGATE") ? c.options({"SUM", "MIN", "MAX", "COUNT"}) : c.options({});
  Scores result;
  for (const auto& [member, scores] : all) {
    if (c.name_has("inter") && scores.size() < keys.size()) continue;
    if (c.name_has("diff") && (scores.size() > 1 || !first.contains(member))) continue;
    double sum = 0;
    for (const double score : scores) sum += score;
    if (std::isnan(sum) && (scores.size() > 2 || c.name_has("inter"))) c.abstain();
    result[member] = how.contains("MIN")   ? std::ranges::min(scores)
                     : how.contains("MAX") ? std::ranges::max(scores)
                     : std::isnan(sum)     ? 0
                                           : sum;
  }
  if (c.is("zintercard")) {
    const auto limit = static_cast<size_t>(c.option("LIMIT") ? c.count() : 0);
    return integer(limit == 0 ? result.size() : std::min(limit, result.size()));
  }
  if (c.name_has("store")) return store(c, destination, in_order(result));
  return listed(in_order(result), c.option("WITHSCORES"));
}

double metres_between(const Place& a, const Place& b) {
  constexpr double radian = std::numbers::pi / 180;
  const double u = std::sin((b.latitude - a.latitude) * radian / 2);
  const double v = std::sin((b.longitude - a.longitude) * radian / 2);
  const double across = std::cos(a.latitude * radian) * std::cos(b.latitude * radian);
  return 2 * earth_radius_m * std::asin(std::sqrt(u * u + across * v * v));
}

double take_unit(Call& c) {
  if (c.option("KM")) return 1'000;
  if (c.option("FT")) return 0.3048;
  if (c.option("MI")) return 1'609.34;
  if (!c.option("M") && !c.is("geodist")) c.abstain();
  return 1;
}

Reply coordinates(const Place& place) {
  return array({real(place.longitude, 1e-9), real(place.latitude, 1e-9)});
}

Reply geopos(Call& c) {
  const Scores& scores = c.read(c.word(), Type::zset).scores;
  Replies all;
  for (const std::string& member : c.rest())
    all.push_back(scores.contains(member) ? coordinates(place_of(c, scores.at(member))) : null());
  return array(all);
}

Reply geodist(Call& c) {
  const Scores& scores = c.read(c.word(), Type::zset).scores;
  const auto a = scores.find(c.word()), b = scores.find(c.word());
  const double unit = take_unit(c);
  if (a == scores.end() || b == scores.end()) return null();
  return real(metres_between(place_of(c, a->second), place_of(c, b->second)) / unit, 1e-3);
}

struct Area {
  Place centre;
  double unit = 1, radius_m = 0, width_m = 0, height_m = 0;
  bool box = false;

  // Above 1: outside.
  double reach(const Place& place) const {
    if (!box) return metres_between(centre, place) / radius_m;
    return std::max(metres_between({centre.longitude, place.latitude}, place) * 2 / width_m,
                    metres_between({place.longitude, centre.latitude}, place) * 2 / height_m);
  }
};

Area take_area(Call& c, const Scores& scores) {
  Area area;
  if (c.name_has("bymember") || c.option("FROMMEMBER")) {
    const auto member = scores.find(c.word());
    if (member == scores.end()) c.abstain();
    area.centre = place_of(c, member == scores.end() ? 0 : member->second);
  } else {
    c.option("FROMLONLAT");
    area.centre = take_place(c);
  }
  area.box = c.options({"BYRADIUS", "BYBOX"}).contains("BYBOX");
  const double first = c.score(), second = area.box ? c.score() : first;
  if (first <= 0 || second <= 0) c.abstain();
  area.unit = take_unit(c);
  area.radius_m = area.width_m = first * area.unit;
  area.height_m = second * area.unit;
  return area;
}

Reply geosearch(Call& c) {
  std::string destination = c.is("geosearchstore") ? c.word() : "";
  const Scores scores = c.read(c.word(), Type::zset).scores;
  const Area area = take_area(c, scores);
  const auto order = c.options({"ASC", "DESC"});
  const auto count = static_cast<size_t>(c.option("COUNT") ? c.count() : INT64_MAX);
  const auto with = c.options({"WITHCOORD", "WITHDIST", "WITHHASH"});
  if (c.option("STORE")) destination = c.word();
  if (c.left() > 0 || count == 0 || (!destination.empty() && !with.empty())) return c.abstain();
  Scores distances;
  for (const auto& [member, score] : scores) {
    const Place place = place_of(c, score);
    if (std::abs(area.reach(place) - 1) < 1e-6) return c.abstain();
    if (area.reach(place) < 1) distances[member] = metres_between(area.centre, place);
  }
  Rows rows = in_order(distances, order.contains("DESC"));
  const bool ordered = !order.empty() || count != INT64_MAX;
  for (size_t i = 1; ordered && i < rows.size(); ++i) {
    if (std::abs(rows[i].first - rows[i - 1].first) < 1e-3) return c.abstain();
  }
  rows.resize(std::min(rows.size(), count));
  Replies all;
  for (auto& [value, member] : rows) {
    Replies row = {text(member)};
    if (with.contains("WITHDIST")) row.push_back(real(value / area.unit, 1e-3));
    value = scores.at(member);
    if (with.contains("WITHHASH")) row.push_back(integer(value));
    if (with.contains("WITHCOORD")) row.push_back(coordinates(place_of(c, value)));
    all.push_back(with.empty() ? row[0] : array(row));
  }
  if (!destination.empty()) return store(c, destination, rows);
  if (ordered) return array(all);
  const auto is_answered = [&](const Reply& row) {
    return std::ranges::any_of(c.reply.elements,
                               [&](const Reply& one) { return matches(row, one); });
  };
  const bool same = all.size() == c.reply.elements.size() && std::ranges::all_of(all, is_answered);
  return same && !c.reply.is_error() ? c.reply : array(all);
}

}  // namespace

void add_sorted_set_rules(Rules& rules) {
  add_rules(rules, "zadd zincrby geoadd", zadd);
  add_rules(rules, "zrem", zrem);
  add_rules(rules, "zcard zscore zmscore", zscore);
  add_rules(rules, "zrank zrevrank", zrank);
  add_rules(rules, "zpopmin zpopmax", zpop);
  add_rules(rules, "bzpopmin bzpopmax zmpop bzmpop", zpop_first_of);
  add_rules(rules, "zrandmember zscan", zsample);
  add_rules(rules,
            "zrange zrangestore zrevrange zrangebyscore zrevrangebyscore zrangebylex "
            "zrevrangebylex zremrangebyrank zremrangebyscore zremrangebylex zcount zlexcount",
            zrange);
  add_rules(rules, "zunion zinter zdiff zunionstore zinterstore zdiffstore zintercard", zcombine);
  add_rules(rules, "geopos", geopos);
  add_rules(rules, "geodist", geodist);
  add_rules(
      rules,
      "geosearch geosearchstore georadius georadius_ro georadiusbymember georadiusbymember_ro",
      geosearch);
}

}  // namespace coterie::workload::model
