// See link_rules.h.
#include "coterie/tools/relay/link_rules.h"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/base/text/written_text.h"

namespace coterie::relay {

namespace {

constexpr std::string_view link_verbs[] = {"cut", "delay", "narrow", "heal"};
constexpr Duration link_delay_max = seconds(60);

std::vector<std::string_view> split_at(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const size_t end = std::min(text.find_first_of(separators), text.size());
    if (end > 0) parts.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

Result<Duration> parse_link_delay(std::string_view word) {
  COTERIE_TRY(delay, read_duration(word));
  if (delay.ns >= 0 && delay <= link_delay_max) return delay;
  return fail(Fault::invalid, fmt::format("a delay is at most {}s", link_delay_max.ms() / 1'000));
}

// "10mb" is megabytes to some and megabits to others, so bytes need their capital B.
Result<uint64_t> parse_link_rate(std::string_view word) {
  constexpr std::pair<std::string_view, double> units[] = {
      {"kbit", 125}, {"mbit", 125e3}, {"gbit", 125e6}, {"kB", 1e3},
      {"KB", 1e3},   {"MB", 1e6},     {"GB", 1e9}};
  std::string_view text = word;
  if (text.ends_with("/s")) text.remove_suffix(2);
  for (const auto& [unit, bytes] : units) {
    if (!text.ends_with(unit) && !in_lower_case(text).ends_with(unit)) continue;
    COTERIE_TRY(number, read_number(text.substr(0, text.size() - unit.size())));
    if (number * bytes >= 125 && number * bytes <= 125e8)
      return static_cast<uint64_t>(number * bytes);
    return fail(Fault::invalid, "a rate is from 1kbit to 100gbit");
  }
  return fail(Fault::invalid, fmt::format("'{}' is no rate: write bits or bytes a second, as in "
                                          "500kbit, 10mbit or 2MB",
                                          readable(word)));
}

Result<std::set<uint64_t>> parse_link_ends(std::string_view word, uint64_t nodes) {
  std::set<uint64_t> ends;
  for (const std::string_view part : split_at(word, ","))
    ends.insert(read_whole_number(part).value_or(0));
  if (!ends.empty() && *ends.begin() >= 1 && *ends.rbegin() <= nodes) return ends;
  return fail(Fault::invalid, fmt::format("'{}': name nodes from 1 to {}, several with commas and "
                                          "no spaces between them",
                                          readable(word), nodes));
}

Result<void> parse_link_sides(const std::vector<std::string_view>& words, uint64_t nodes,
                              LinkRule& rule) {
  if (words.size() > 2)
    return fail(Fault::invalid, "name at most two sides, with commas within each, as in 1,2 3");
  if (words.empty() && (rule.verb == LinkRule::Verb::cut || rule.one_way))
    return fail(Fault::invalid, "name the nodes, as in: cut 3");
  if (!words.empty()) {
    COTERIE_TRY(named, parse_link_ends(words[0], nodes));
    rule.nodes = std::move(named);
  }
  if (words.size() == 2) {
    COTERIE_TRY(named, parse_link_ends(words[1], nodes));
    rule.others = std::move(named);
  } else {
    for (uint64_t node = 1; node <= nodes; ++node) {
      if (!rule.nodes.contains(node)) rule.others.insert(node);
    }
  }
  if (words.empty()) rule.nodes = rule.others;
  if (!rule.others.empty() && (rule.nodes.size() > 1 || rule.nodes != rule.others)) return {};
  return fail(Fault::invalid, "that names no link: each side needs a node of its own");
}

// `directions`: the delay is that of so many.
std::string link_faults_text(const DirectionFaults& faults, int directions) {
  std::vector<std::string> parts;
  if (faults.cut != Cut::none) parts.emplace_back("cut");
  if (faults.delay.ns > 0) {
    parts.push_back(fmt::format("{:g} ms{}", faults.delay.seconds() * 1e3 * directions,
                                directions == 2 ? " for a round trip" : ""));
  }
  if (faults.bytes_per_second > 0)
    parts.push_back(
        fmt::format("{:g} Mbit/s", static_cast<double>(faults.bytes_per_second) / 125e3));
  return fmt::format("{}", fmt::join(parts, ", "));
}

}  // namespace

bool is_link_verb(std::string_view word) { return std::ranges::count(link_verbs, word) != 0; }

Result<LinkRule> parse_link_rule(std::string_view line, uint64_t nodes) {
  using Verb = LinkRule::Verb;
  std::vector<std::string_view> words = split_at(line, " \t\r\n");
  if (words.empty() || !is_link_verb(words[0]))
    return fail(Fault::invalid, "expected cut, delay, narrow or heal");
  LinkRule rule;
  rule.verb = static_cast<Verb>(std::ranges::find(link_verbs, words[0]) - std::begin(link_verbs));
  words.erase(words.begin());
  rule.one_way = std::erase(words, "one-way") != 0;
  if (rule.verb == Verb::delay) {
    if (words.empty()) return fail(Fault::invalid, "delay needs a time, as in: delay 80ms");
    COTERIE_TRY(delay, parse_link_delay(words[0]));
    rule.delay = delay;
    words.erase(words.begin());
  } else if (rule.verb == Verb::narrow) {
    if (words.empty()) return fail(Fault::invalid, "narrow needs a rate, as in: narrow 10mbit");
    COTERIE_TRY(rate, parse_link_rate(words[0]));
    rule.bytes_per_second = rate;
    words.erase(words.begin());
  }
  COTERIE_CHECK(parse_link_sides(words, nodes, rule));
  return rule;
}

void LinkTable::apply(const LinkRule& rule) {
  using Verb = LinkRule::Verb;
  const auto change = [&](DirectionFaults& one) {
    if (rule.verb == Verb::cut) one.cut = Cut::held;
    if (rule.verb == Verb::delay) one.delay = Duration{rule.delay.ns / (rule.one_way ? 1 : 2)};
    if (rule.verb == Verb::narrow) one.bytes_per_second = rule.bytes_per_second;
    if (rule.verb == Verb::heal) one = {};
  };
  for (const uint64_t node : rule.nodes) {
    for (const uint64_t other : rule.others) {
      if (node == other) continue;
      change(faults_[{node, other}]);
      if (!rule.one_way) change(faults_[{other, node}]);
    }
  }
  std::erase_if(faults_, [](const auto& one) { return one.second == DirectionFaults{}; });
}

DirectionFaults LinkTable::faults(uint64_t sender, uint64_t receiver) const {
  const auto found = faults_.find({sender, receiver});
  return found == faults_.end() ? DirectionFaults{} : found->second;
}

std::vector<std::string> LinkTable::describe() const {
  std::vector<std::string> lines;
  for (const auto& [ends, one] : faults_) {
    const auto [sender, receiver] = ends;
    if (one != faults(receiver, sender)) {
      lines.push_back(fmt::format("from {} to {}: {}", sender, receiver, link_faults_text(one, 1)));
    } else if (sender < receiver) {
      lines.push_back(
          fmt::format("between {} and {}: {}", sender, receiver, link_faults_text(one, 2)));
    }
  }
  if (lines.empty()) lines.emplace_back("no link has a fault");
  return lines;
}

}  // namespace coterie::relay
