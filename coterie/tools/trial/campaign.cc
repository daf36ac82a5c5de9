// See campaign.h.
#include "coterie/tools/trial/campaign.h"

#include <algorithm>
#include <charconv>
#include <set>

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/random.h"
#include "coterie/base/text/readable.h"
#include "coterie/tools/checker/json_objects.h"
#include "coterie/tools/checker/json_text.h"
#include "coterie/tools/trial/checks/reach.h"
#include "coterie/tools/trial/plan/plan_features.h"

namespace coterie::trial {

namespace {

std::map<std::string, uint64_t> reached_now(const PlanOptions& plan) {
  std::map<std::string, uint64_t> counts;
  for (const CoverageMark& site : coverage_marks()) {
    if (std::string_view(site.name).starts_with("lease: ") && !plan.leases && !plan.everything)
      continue;
    if (counts_in_campaigns(site, plan.everything)) counts[site.name] += site.count->load();
  }
  return counts;
}

Plan plan_of_seed(const CampaignOptions& options, uint64_t seed) {
  PlanOptions plan = options.plan;
  plan.seed = seed;
  return draw_plan(plan);
}

std::string in_words(const CampaignOptions& options) {
  const std::string nodes = options.plan.nodes == 0 ? "3 or 5" : std::to_string(options.plan.nodes);
  std::string text =
      fmt::format("seeds {}..{}, {} nodes, {} clients, {} s", options.first_seed, options.last_seed,
                  nodes, options.plan.clients, options.plan.duration.ms() / 1'000);
  if (options.plan.draws_focus) text.resize(text.find(','));  // each focus has a size of its own
  if (options.plan.everything) text += ", everything";
  if (!options.plan.focus.empty()) text += ", focus on " + options.plan.focus;
  if (options.plan.shards > 0) text += fmt::format(", {} groups", options.plan.shards);
  if (options.plan.shard_first) text += ", sharded first";
  if (options.plan.workload) text += fmt::format(", {}", shard_client_name(*options.plan.workload));
  if (options.plan.quotas) text += ", quotas";
  if (options.plan.search) text += ", search";
  if (options.plan.documents) text += ", documents";
  if (options.plan.members) text += ", members change";
  if (!options.plan.hostile) text += ", limits as in production";
  if (!options.plan.faults) text += ", no faults";
  if (options.plan.encryption) text += ", encryption";
  if (options.plan.zones) text += ", sites";
  if (options.plan.leases) text += ", read leases";
  if (options.plan.governor) text += ", memory pressure";
  if (options.plan.tiering) text += ", tiering";
  if (options.plan.witness) text += ", a witness";
  if (options.plan.progress) text += ", progress";
  if (options.plan.pause_mean.ns != 0)
    text += fmt::format(", pause {} us", options.plan.pause_mean.ns / 1'000);
  for (FaultKind kind : options.plan.only) text += fmt::format(", {}", fault_kind_name(kind));
  if (!options.mutant.empty()) text += ", mutant " + options.mutant;
  return text;
}

void add(CampaignResults& results, const CampaignOptions& options, const Plan& plan,
         const TrialReport& report) {
  const uint64_t seed = plan.seed;
  if (options.plan.everything) {
    for (const std::string_view feature : features_of(plan)) {
      auto& [runs, failed] = results.features[std::string(feature)];
      ++runs;
      failed += report.passed() ? 0u : 1u;
    }
  }
  ++results.runs;
  results.events += report.events;
  results.acknowledged += report.acknowledged;
  results.unknown += report.unknown;
  results.refused += report.refused;
  results.leaders += report.leaders;
  results.virtual_ns += report.virtual_time.ns;
  results.digest += mix_seed(report.digest, seed);
  for (const auto& [kind, injections] : report.by_kind) {
    InjectionCount& sum = results.injections[std::string(fault_kind_name(kind))];
    sum.planned += injections.planned;
    sum.injected += injections.injected;
  }
  if (!report.passed()) {
    results.failed.push_back({seed, std::string(failure_word(report.failure)), report.reason,
                              report.faults, drawn_features(options, seed)});
  } else if (report.vacuous) {
    ++results.vacuous;
    results.vacuous_seeds.push_back(seed);
  }
}

}  // namespace

std::string drawn_features(const CampaignOptions& options, uint64_t seed) {
  if (!options.plan.everything) return "";
  const std::vector<std::string_view> names = features_of(plan_of_seed(options, seed));
  return names.empty() ? "none" : fmt::format("{}", fmt::join(names, " "));
}

CampaignResults empty_results(const CampaignOptions& options) {
  CampaignResults results;
  results.what = in_words(options);
  results.flags = options.flags;
  results.shards = options.shards;
  results.merged = {options.shard};
  return results;
}

CampaignResults run_campaign(const CampaignOptions& options, const AfterSeed& after) {
  CampaignResults results = empty_results(options);
  auto before = reached_now(options.plan);
  const auto at_start = before;
  for (uint64_t seed = options.first_seed; seed <= options.last_seed; ++seed) {
    if ((seed - options.first_seed) % options.shards != options.shard - 1) continue;
    const Plan plan = plan_of_seed(options, seed);
    const TrialReport report = options.run(plan, {});
    add(results, options, plan, report);
    auto now = reached_now(options.plan);
    for (const auto& [name, count] : now) results.in_seeds[name] += count > before[name] ? 1 : 0;
    before = std::move(now);
    if (after && !after(seed, report)) break;
  }
  for (const auto& [name, count] : before) results.reached[name] = count - at_start.at(name);
  return results;
}

std::string write_results(const CampaignResults& results) {
  namespace json = boost::json;
  json::array merged(results.merged.begin(), results.merged.end());
  std::string text = json::serialize(json::object{{"campaign", results.what},
                                                  {"format", 1},
                                                  {"flags", results.flags},
                                                  {"shards", results.shards},
                                                  {"merged", std::move(merged)}}) +
                     "\n";
  for (const SeedOutcome& failed : results.failed) {
    json::object line{{"seed", failed.seed},
                      {"failure", failed.failure},
                      {"reason", failed.reason},
                      {"faults", failed.faults}};
    if (!failed.features.empty()) line["features"] = failed.features;
    text += json::serialize(line) + "\n";
  }
  json::object injections, paths, features;
  for (const auto& [name, count] : results.features)
    features[name] = json::array{count.first, count.second};
  for (const auto& [kind, count] : results.injections)
    injections[kind] = json::array{count.planned, count.injected};
  for (const auto& [name, count] : results.reached)
    paths[name] = json::array{count, results.in_seeds.at(name)};
  json::object sums{
      {"runs", results.runs},
      {"vacuous", json::array(results.vacuous_seeds.begin(), results.vacuous_seeds.end())},
      {"events", results.events},
      {"acknowledged", results.acknowledged},
      {"unknown", results.unknown},
      {"refused", results.refused},
      {"leaders", results.leaders},
      {"digest", fmt::format("{:016x}", results.digest)},
      {"virtual_ns", results.virtual_ns},
      {"core_seconds", results.seconds},
      {"strikes", std::move(injections)},
      {"reached", std::move(paths)}};
  if (!features.empty()) sums["features"] = std::move(features);
  return text + json::serialize(sums) + "\n";
}

namespace {

namespace json = boost::json;

// The fields of one line. What is missing or of another kind is remembered and reads as nothing.
class Fields {
 public:
  explicit Fields(const json::object& line) : line_(line) {}

  bool has(std::string_view name) const { return line_.contains(name); }

  template <class Number = uint64_t>
  Number number(std::string_view name) {
    return number_of<Number>(get(name), name);
  }
  std::string text(std::string_view name) {
    const json::value* value = get(name);
    if (value != nullptr && value->is_string()) return std::string(value->get_string());
    return refuse(name, "a text"), "";
  }
  uint64_t hexadecimal(std::string_view name) {
    const std::string digits = text(name);
    uint64_t number = 0;
    const char* const end = digits.data() + digits.size();
    if (digits.empty() || std::from_chars(digits.data(), end, number, 16).ptr != end)
      refuse(name, "hexadecimal digits");
    return number;
  }
  std::vector<uint64_t> numbers(std::string_view name) {
    std::vector<uint64_t> all;
    const json::value* value = get(name);
    if (value == nullptr || !value->is_array()) return refuse(name, "a list of numbers"), all;
    for (const json::value& one : value->get_array())
      all.push_back(number_of<uint64_t>(&one, name));
    return all;
  }
  // Names with two numbers each.
  template <class Take>
  void pairs(std::string_view name, Take take) {
    const json::value* value = get(name);
    if (value == nullptr || !value->is_object()) return refuse(name, "an object");
    for (const auto& [key, pair] : value->get_object()) {
      if (!pair.is_array() || pair.get_array().size() != 2)
        return refuse(name, "two numbers for each name");
      take(std::string(key), number_of<uint64_t>(&pair.get_array()[0], name),
           number_of<uint64_t>(&pair.get_array()[1], name));
    }
  }

  // What is wrong with the first bad field; empty: there is none.
  const std::string& wrong() const { return wrong_; }

 private:
  const json::value* get(std::string_view name) const { return line_.if_contains(name); }
  void refuse(std::string_view name, std::string_view expected) {
    if (!wrong_.empty()) return;
    const json::value* value = get(name);
    const std::string found =
        value == nullptr ? "missing" : readable(json::serialize(*value), 40, Alphabet::ascii);
    wrong_ = fmt::format("\"{}\" is {}, expected {}", name, found, expected);
  }
  // JavaScript and spreadsheets write large ones as texts.
  template <class Number>
  Number number_of(const json::value* value, std::string_view name) {
    Number number{};
    if (value != nullptr && value->is_string()) {
      const std::string_view text = value->get_string();
      const auto [end, wrong] = std::from_chars(text.data(), text.data() + text.size(), number);
      if (text.empty() || wrong != std::errc() || end != text.data() + text.size())
        refuse(name, "a number");
      return number;
    }
    std::error_code error;
    if (value != nullptr) number = value->to_number<Number>(error);
    if (value == nullptr || error) refuse(name, "a number");
    return number;
  }

  const json::object& line_;
  std::string wrong_;
};

void read_sums(Fields& line, CampaignResults& results) {
  results.runs = line.number("runs");
  results.vacuous_seeds = line.numbers("vacuous");
  results.vacuous = results.vacuous_seeds.size();
  results.events = line.number("events");
  results.acknowledged = line.number("acknowledged");
  results.unknown = line.number("unknown");
  results.refused = line.number("refused");
  results.leaders = line.number("leaders");
  results.digest = line.hexadecimal("digest");
  results.virtual_ns = line.number<int64_t>("virtual_ns");
  results.seconds = line.number<double>("core_seconds");
  line.pairs("strikes", [&](const std::string& kind, uint64_t planned, uint64_t injected) {
    results.injections[kind] = {planned, injected};
  });
  line.pairs("reached", [&](const std::string& name, uint64_t count, uint64_t seeds) {
    results.reached[name] = count;
    results.in_seeds[name] = seeds;
  });
  if (!line.has("features")) return;
  line.pairs("features", [&](const std::string& name, uint64_t runs, uint64_t failed) {
    results.features[name] = {runs, failed};
  });
}

constexpr uint64_t format_read = 1;

// Without the line's number. `ended`: the sums have been read, behind which nothing may follow.
Result<void> read_line(std::string_view text, CampaignResults& results, bool& ended) {
  COTERIE_TRY(value, checker::parse_json(text));
  if (!value.is_object()) return fail(Fault::invalid, "no JSON object");
  Fields line(value.get_object());
  const bool begins = line.has("campaign");
  if (ended || begins != results.what.empty()) {
    return fail(Fault::invalid, results.what.empty()
                                    ? "the first line of the results is missing"
                                    : "other results begin here: each shard has a file of its own");
  }
  if (begins) {
    const uint64_t format = line.has("format") ? line.number("format") : format_read;
    if (line.wrong().empty() && format != format_read) {
      return fail(Fault::invalid, fmt::format("the results have format {}, this program reads {}",
                                              format, format_read));
    }
    results.what = line.text("campaign");
    results.flags = line.text("flags");
    results.shards = line.number("shards");
    results.merged = line.numbers("merged");
  } else if (line.has("seed")) {
    results.failed.push_back({line.number("seed"), line.text("failure"), line.text("reason"),
                              line.text("faults"),
                              line.has("features") ? line.text("features") : ""});
  } else {
    read_sums(line, results);
    ended = true;
  }
  if (line.wrong().empty()) return {};
  return fail(Fault::invalid, line.wrong());
}

}  // namespace

Result<CampaignResults> read_results(std::string_view text) {
  CampaignResults results;
  bool ended = false;
  checker::JsonObjects objects(text.size(), [&](std::string_view object, uint64_t) {
    return read_line(object, results, ended);
  });
  COTERIE_TRY(read, objects.feed(text, true));
  static_cast<void>(read);
  if (results.what.empty() || !ended)
    return fail(Fault::invalid,
                "the results are not complete: the first or the last line is missing");
  return results;
}

void add_runs(CampaignResults& all, const CampaignResults& part) {
  all.runs += part.runs;
  all.vacuous += part.vacuous;
  all.events += part.events;
  all.acknowledged += part.acknowledged;
  all.unknown += part.unknown;
  all.refused += part.refused;
  all.leaders += part.leaders;
  all.digest += part.digest;
  all.virtual_ns += part.virtual_ns;
  all.seconds += part.seconds;
  all.failed.insert(all.failed.end(), part.failed.begin(), part.failed.end());
  all.vacuous_seeds.insert(all.vacuous_seeds.end(), part.vacuous_seeds.begin(),
                           part.vacuous_seeds.end());
  for (const auto& [kind, injections] : part.injections) {
    all.injections[kind].planned += injections.planned;
    all.injections[kind].injected += injections.injected;
  }
  for (const auto& [name, count] : part.reached) all.reached[name] += count;
  for (const auto& [name, count] : part.in_seeds) all.in_seeds[name] += count;
  for (const auto& [name, count] : part.features) {
    all.features[name].first += count.first;
    all.features[name].second += count.second;
  }
}

Result<CampaignResults> merge(std::vector<CampaignResults> parts) {
  if (parts.empty()) return fail(Fault::invalid, "there is nothing to merge");
  CampaignResults all;
  all.what = parts[0].what;
  all.flags = parts[0].flags;
  all.shards = parts[0].shards;
  for (const CampaignResults& part : parts) {
    if (part.what != all.what || part.shards != all.shards) {
      return fail(Fault::invalid,
                  fmt::format("these are of different campaigns: `{}` in {} shards, `{}` in {}",
                              all.what, all.shards, part.what, part.shards));
    }
    all.merged.insert(all.merged.end(), part.merged.begin(), part.merged.end());
    add_runs(all, part);
  }
  std::sort(all.merged.begin(), all.merged.end());
  const auto twice = std::adjacent_find(all.merged.begin(), all.merged.end());
  if (twice != all.merged.end())
    return fail(Fault::invalid, fmt::format("shard {} is there twice", *twice));
  std::sort(all.vacuous_seeds.begin(), all.vacuous_seeds.end());
  std::sort(all.failed.begin(), all.failed.end(),
            [](const SeedOutcome& a, const SeedOutcome& b) { return a.seed < b.seed; });
  return all;
}

}  // namespace coterie::trial
