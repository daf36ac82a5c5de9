// See drawn_dialogues.h.
#include "coterie/tools/trial/clients/drawn_dialogues.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <numeric>
#include <ranges>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace coterie::trial {

namespace {

using Coordinates = std::vector<int64_t>;
using RankedNames = std::vector<std::pair<double, std::string>>;

// A long one changes slowly, so that its outline tells much. No byte of it is the sign ^.
Coordinates draw_coordinates(Random& random, size_t dimensions) {
  Coordinates all;
  for (int64_t level = 0; all.size() < dimensions; all.push_back(level + random.between(-2, 2))) {
    if (dimensions < 64 || all.size() % 64 == 0) level = random.between(-60, 60);
  }
  return all;
}

double product_of(const Coordinates& one, const Coordinates& other) {
  return std::inner_product(one.begin(), one.end(), other.begin(), 0.0);
}

double square_between(const Coordinates& one, const Coordinates& other) {
  return product_of(one, one) - 2 * product_of(one, other) + product_of(other, other);
}

std::string as_quoted_bytes(const Coordinates& numbers) {
  std::string text = "\"";
  for (const int64_t one : numbers) text += fmt::format("\\x{:02x}", static_cast<uint8_t>(one));
  return text + '"';
}

// Each with a comma before it.
std::string lowest_names(RankedNames all, size_t skipped, size_t count) {
  std::ranges::sort(all);
  std::string names;
  for (size_t i = skipped; i < std::min(all.size(), skipped + count); ++i)
    names += fmt::format(", \"{}\"", all[i].second);
  return names;
}

class Corpus {
 public:
  Corpus(Random& random, uint64_t size) : random_(random), size_(size) {}

  std::string dialogue() && {
    text_ = "# many documents\n";
    write(0.5);
    text_ +=
        "A FT.CREATE ^ ON JSON PREFIX 1 {^ SCHEMA $.w AS w TEXT $.x AS x TEXT WEIGHT 2 $.t AS t "
        "TAG "
        "$.n AS n NUMERIC $.v AS v VECTOR FLAT 6 TYPE INT8 DIM 5 DISTANCE_METRIC L2 "
        "$.u AS u VECTOR FLAT 6 TYPE INT8 DIM 256 DISTANCE_METRIC L2 => OK\n";
    write(0.95);
    ask_questions();
    remove(0.2);
    write(0.1);
    ask_questions();
    text_ += fmt::format("A FT.DROPINDEX ^ DD => OK\nB EXISTS {} {} => 0\n", all_.begin()->first,
                         all_.rbegin()->first);
    return std::move(text_);
  }

 private:
  using Texts = std::vector<std::string>;
  struct Item {
    Texts w, x, t;
    int64_t n = 0;
    Coordinates v, u;  // empty: the document lacks it
  };
  struct Test {
    std::string query;
    std::function<bool(const Item&)> holds;
  };
  static constexpr uint64_t hash_tags = 4;

  // A few are in most documents, and many are rare.
  std::string word() {
    return fmt::format("w{}", random_.below(1 + random_.below(1 + random_.below(150))));
  }
  Texts words(uint64_t most) {
    Texts all(1 + random_.below(most));
    for (std::string& one : all) one = word();
    return all;
  }

  std::string draw_item(Item& item) {
    item = {words(7), words(2), words(2), random_.between(-3'000, 6'000), {}, {}};
    std::string json =
        fmt::format(R"({{"w":"{}","x":"{}","t":["{}"],"n":{})", fmt::join(item.w, " "),
                    fmt::join(item.x, " "), fmt::join(item.t, "\",\""), item.n);
    if (random_.chance(0.98)) {
      item.v = draw_coordinates(random_, 5);
      json += fmt::format(",\"v\":[{}]", fmt::join(item.v, ","));
    }
    if (random_.below(size_) < 25) {
      item.u = draw_coordinates(random_, 256);
      json += fmt::format(",\"u\":[{}]", fmt::join(item.u, ","));
    }
    return json + "}";
  }

  void write(double share) {
    for (uint64_t tag = 0; tag < hash_tags; ++tag) {
      text_ += "A JSON.MSET";
      for (uint64_t i = tag; i < size_; i += hash_tags) {
        const std::string key = fmt::format("{{^{}}}{}", tag, i);
        if (i == tag || random_.chance(all_.contains(key) ? 0.1 : share))
          text_ += fmt::format(" {} $ '{}'", key, draw_item(all_[key]));
      }
      text_ += " => OK\n";
    }
  }

  void remove(double share) {
    text_ += "A DEL";
    const size_t removed = std::erase_if(all_, [&](const auto& one) {
      return random_.chance(share) && (text_ += " " + one.first, true);
    });
    text_ += fmt::format(" => {}\n", removed);
  }

  static bool has(const Texts& all, const Texts& run) {
    return !std::ranges::search(all, run).empty();
  }

  Test draw_simple_test() {
    const std::string one = word(), other = word();
    const int64_t least = random_.between(-3'000, 5'000), most = least + random_.between(0, 3'000);
    const auto begins = [one](const std::string& text) { return text.starts_with(one); };
    switch (random_.below(7)) {
      case 0:
        return {one, [one](const Item& item) { return has(item.w, {one}) || has(item.x, {one}); }};
      case 1:
        return {"@x:" + one, [one](const Item& item) { return has(item.x, {one}); }};
      case 2:
        return {"@w:" + one + "*",
                [begins](const Item& item) { return std::ranges::any_of(item.w, begins); }};
      case 3:
        return {fmt::format("@w:\"{} {}\"", one, other), [one, other](const Item& item) {
                  return has(item.w, {one, other});
                }};
      case 4:
        return {fmt::format("@t:{{{}|{}}}", one, other), [one, other](const Item& item) {
                  return has(item.t, {one}) || has(item.t, {other});
                }};
      case 5:
        return {fmt::format("@n:[({} {}]", least, most),
                [least, most](const Item& item) { return item.n > least && item.n <= most; }};
      default:
        return {fmt::format("@v:[VECTOR_RANGE {} $v]", most + 3'000),
                [this, most](const Item& item) {
                  return !item.v.empty() &&
                         square_between(item.v, probe_) <= static_cast<double>(most + 3'000);
                }};
    }
  }

  Test draw_test(int depth) {
    if (depth == 0 || random_.chance(0.3)) return draw_simple_test();
    const Test one = draw_test(depth - 1), other = draw_test(depth - 1);
    if (random_.chance(0.2)) return {"-(" + one.query + ")", std::not_fn(one.holds)};
    const bool is_union = random_.chance(0.5);
    return {fmt::format("(({}){}({}))", one.query, is_union ? "|" : " ", other.query),
            [one, other, is_union](const Item& item) {
              return is_union ? one.holds(item) || other.holds(item)
                              : one.holds(item) && other.holds(item);
            }};
  }

  void ask_for_matches() {
    probe_ = draw_coordinates(random_, 5);
    const Test test = draw_test(2);
    RankedNames by_number, by_distance;
    int64_t sum = 0;
    for (const auto& [key, item] : all_) {
      if (!test.holds(item)) continue;
      sum += item.n;
      by_number.emplace_back(-item.n, key);
      if (!item.v.empty()) by_distance.emplace_back(square_between(item.v, probe_), key);
    }
    const std::string rest = "DIALECT 2 PARAMS 2 v " + as_quoted_bytes(probe_);
    const uint64_t form = random_.below(3);
    if (form == 0 && !by_number.empty()) {
      text_ += fmt::format(
          "B FT.AGGREGATE ^ '{}' GROUPBY 0 REDUCE SUM 1 @n AS s {} => [1, [\"s\", \"{}\"]]\n",
          test.query, rest, sum);
    } else if (form == 1) {
      text_ += fmt::format("B FT.SEARCH ^ '({})=>[KNN 4 @v $v]' NOCONTENT {} => [{}{}]\n",
                           test.query, rest, std::min<size_t>(by_distance.size(), 4),
                           lowest_names(by_distance, 0, 4));
    } else {
      text_ += fmt::format("B FT.SEARCH ^ '{}' NOCONTENT SORTBY n DESC LIMIT 1 3 {} => [{}{}]\n",
                           test.query, rest, by_number.size(), lowest_names(by_number, 1, 3));
    }
  }

  void ask_for_long_vectors() {
    const Coordinates probe = draw_coordinates(random_, 256);
    RankedNames all;
    for (const auto& [key, item] : all_) {
      if (!item.u.empty()) all.emplace_back(square_between(item.u, probe), key);
    }
    if (all.size() < 3) return;
    std::ranges::sort(all);
    if (all[1].first == all[2].first) return;
    text_ += fmt::format(
        "B FT.SEARCH ^ '@u:[VECTOR_RANGE {} $u]=>[KNN 3 @u $u]' NOCONTENT DIALECT 2 PARAMS 2 u {} "
        "=> [2{}]\n",
        all[1].first, as_quoted_bytes(probe), lowest_names(all, 0, 2));
  }

  // By BM25. Rounding could order equal scores either way, so the keys are left open.
  void ask_for_scores() {
    const Texts sought{word(), word()};
    const auto documents = static_cast<double>(all_.size());
    const auto length_of = [](const Item& item) {
      return static_cast<double>(item.w.size() + item.x.size());
    };
    double mean_length = 0;
    for (const auto& [key, item] : all_) mean_length += length_of(item) / documents;
    std::map<std::string, double> scores;
    for (const std::string& one : sought) {
      std::map<std::string, double> frequencies;
      for (const auto& [key, item] : all_) {
        if (const auto count =
                std::ranges::count(item.w, one) + 2 * std::ranges::count(item.x, one))
          frequencies[key] = static_cast<double>(count);
      }
      const auto with_it = static_cast<double>(frequencies.size());
      const double rarity = std::log(1 + (documents - with_it + 0.5) / (with_it + 0.5));
      for (const auto& [key, frequency] : frequencies)
        scores[key] +=
            rarity * frequency * 2.2 / (frequency + 0.3 + 0.9 * length_of(all_[key]) / mean_length);
    }
    auto best = std::ranges::to<std::vector>(std::views::values(scores));
    std::ranges::sort(best, std::greater());
    text_ += fmt::format("B FT.SEARCH ^ {} DIALECT 2 NOCONTENT WITHSCORES LIMIT 0 3 => [{}",
                         fmt::join(sought, "|"), best.size());
    for (size_t i = 0; i < std::min<size_t>(best.size(), 3); ++i)
      text_ += fmt::format(R"(, "*", "{:.6}*")", fmt::format("{:.12f}", best[i]));
    text_ += "]\n";
  }

  void ask_questions() {
    for (int i = 0; i < 24; ++i) ask_for_matches();
    for (int i = 0; i < 4; ++i) ask_for_scores(), ask_for_long_vectors();
  }

  Random& random_;
  const uint64_t size_;
  std::map<std::string, Item> all_;
  Coordinates probe_;  // of the question that is being drawn
  std::string text_;
};

std::string draw_vector_set_dialogue(Random& random, size_t dimensions) {
  std::string text = fmt::format("# many vectors of {} numbers\n", dimensions);
  std::map<std::string, Coordinates> all;
  for (int step = 0; step < 40; ++step) {
    const Coordinates vector = draw_coordinates(random, dimensions);
    const std::string values = fmt::format("^:v VALUES {} {}", dimensions, fmt::join(vector, " "));
    const std::string name = fmt::format("e{}", random.below(30));
    if (step < 20 || random.chance(0.3)) {
      text += fmt::format("A VADD {} {} NOQUANT => {:d}\n", values, name, !all.contains(name));
      all[name] = vector;
    } else if (random.chance(0.3)) {
      text += fmt::format("A VREM ^:v {} => {}\n", name, all.erase(name));
    } else {
      RankedNames ranked;
      for (const auto& [element, own] : all) {
        const double lengths = std::sqrt(product_of(own, own) * product_of(vector, vector));
        ranked.emplace_back(static_cast<float>(1 - product_of(own, vector) / lengths), element);
      }
      text +=
          fmt::format("B VSIM {} COUNT 3 => [{}]\n", values, lowest_names(ranked, 0, 3).substr(2));
    }
  }
  return text + "B DEL ^:v => 1\n";
}

}  // namespace

std::string draw_dialogues(Random& random, bool large) {
  std::string text = Corpus(random, large ? 1'200 : 160).dialogue();
  for (const size_t dimensions : {7u, 256u}) text += draw_vector_set_dialogue(random, dimensions);
  return text;
}

}  // namespace coterie::trial
