// See check_models.h.
#include "cli/tools/check_models.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "coterie/base/text/text_decoder.h"
#include "coterie/tools/checker/json_lines.h"

namespace coterie::cli {

namespace {

namespace json = boost::json;
using checker::Verdict;

constexpr size_t bytes_max = 1 << 20;

std::vector<std::string> witness_lines(const checker::NamedHistory& named,
                                       const ModelVerdict& one) {
  if (one.result.verdict == Verdict::bound_met)
    return {"not decided: raise --max-steps and --max-memory"};
  if (one.result.verdict == Verdict::violated)
    return {"violated by: " + named.text(one.result.operations)};
  if (one.info.model == checker::Consistency::eventual && !named.settled_ns)
    return {"the history does not say from when reads must agree: mark it with | or --settled-ns"};
  std::vector<std::string> lines;
  for (const checker::View& view : one.result.views) {
    if (view.operations.size() < 2) continue;
    const bool only_writes =
        std::all_of(view.operations.begin(), view.operations.end(),
                    [&](size_t i) { return named.history[i].calls[0].name == "set"; });
    lines.push_back(fmt::format("order {}for {}: {}", only_writes ? "of writes " : "",
                                view.client ? named.client_name(*view.client) : "all",
                                named.text(view.operations)));
  }
  return lines;
}

json::array numbers(const std::vector<size_t>& operations) {
  return json::array(operations.begin(), operations.end());
}

}  // namespace

Result<checker::NamedHistory> read_small_history(std::istream& in, const std::string& encoding) {
  std::string bytes(bytes_max + 1, '\0');
  in.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (in.bad()) return fail(Fault::io, "the history cannot be read");
  bytes.resize(static_cast<size_t>(in.gcount()));
  if (bytes.size() > bytes_max)
    return fail(Fault::invalid, "more than 1 MiB: check a large history without --consistency");
  COTERIE_TRY(written, decode_text(bytes, {encoding, encoding_advice}));
  if (written.find_first_not_of(" \t\n") != written.find_first_of("{["))
    return checker::read_notation(written);
  checker::NamedHistory named;
  std::istringstream lines(bytes);
  COTERIE_TRY(history, checker::read_history(lines, {}, {}, &named.places, encoding));
  COTERIE_CHECK(checker::check_small_history(history, named.places));
  named.history = std::move(history);
  return named;
}

std::vector<ModelVerdict> check_models(const checker::NamedHistory& named, std::string_view wanted,
                                       const checker::ConsistencyOptions& options) {
  std::vector<ModelVerdict> verdicts;
  for (const checker::ConsistencyInfo& info : checker::consistency_models) {
    if (wanted == "all" || wanted == info.name)
      verdicts.push_back({info, checker::check_consistency(named.history, info.model, options)});
  }
  return verdicts;
}

checker::CheckResult overall_verdict(const std::vector<ModelVerdict>& verdicts) {
  checker::CheckResult overall;
  for (const ModelVerdict& one : verdicts) {
    if (one.result.verdict == Verdict::holds) continue;
    if (one.result.verdict == Verdict::bound_met && overall.verdict == Verdict::violated) continue;
    overall.verdict = one.result.verdict;
    overall.why = fmt::format("{} demands: {}", one.info.name, one.info.demand);
    overall.operations = one.result.operations;
  }
  return overall;
}

std::string_view verdict_word(Verdict verdict) {
  return verdict == Verdict::holds      ? "holds"
         : verdict == Verdict::violated ? "violated"
                                        : "bound met";
}

std::string models_text(const checker::NamedHistory& named,
                        const std::vector<ModelVerdict>& verdicts) {
  std::string text;
  for (const ModelVerdict& one : verdicts) {
    const Verdict verdict = one.result.verdict;
    text += fmt::format("{:<4} {}: {}\n",
                        verdict == Verdict::holds      ? "yes"
                        : verdict == Verdict::violated ? "NO"
                                                       : "?",
                        one.info.name, one.info.demand);
    for (const std::string& line : witness_lines(named, one))
      text += fmt::format("{:7}{}\n", "", line);
  }
  return text;
}

std::string models_json(const checker::NamedHistory& named,
                        const std::vector<ModelVerdict>& verdicts) {
  json::array history, models;
  for (const checker::Operation& operation : named.history)
    history.push_back(json::parse(checker::line_of(operation)));
  for (const ModelVerdict& one : verdicts) {
    json::array orders;
    for (const checker::View& view : one.result.views) {
      json::object order;
      if (view.client) order["client"] = *view.client;
      order["operations"] = numbers(view.operations);
      orders.push_back(std::move(order));
    }
    json::object model;
    model["name"] = one.info.name;
    model["verdict"] = verdict_word(one.result.verdict);
    model["orders"] = std::move(orders);
    model["violated_by"] = numbers(one.result.operations);
    models.push_back(std::move(model));
  }
  json::object out;
  out["verdict"] = verdict_word(overall_verdict(verdicts).verdict);
  out["history"] = std::move(history);
  out["models"] = std::move(models);
  return json::serialize(out) + "\n";
}

}  // namespace coterie::cli
