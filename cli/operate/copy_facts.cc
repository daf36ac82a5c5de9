// See copy_facts.h.
#include "cli/operate/copy_facts.h"

#include <algorithm>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/node/messages/status.h"

namespace coterie::cli {

namespace {

constexpr const char* advice_on_following =
    "See the standby job in `coterie status`, or start `coterie standby follow` and read its "
    "output";

// A field that is missing or has another type is 0, false or empty.
class CopyFields {
 public:
  explicit CopyFields(std::string_view json) {
    boost::system::error_code ignored;
    all_ = boost::json::parse(json, ignored);
  }

  bool has(std::string_view path) const { return !at(path).is_null(); }
  bool flag(std::string_view path) const { return at(path) == true; }
  int64_t number(std::string_view path) const {
    return at(path).is_int64() ? std::clamp<int64_t>(at(path).get_int64(), 0, int64_t{1} << 42) : 0;
  }
  std::string text(std::string_view path) const {
    return at(path).is_string() ? readable(at(path).get_string(), 1'000) : "";
  }

 private:
  const boost::json::value& at(std::string_view path) const {
    static const boost::json::value none;
    boost::system::error_code ignored;
    const boost::json::value* found = all_.find_pointer(path, ignored);
    return found != nullptr ? *found : none;
  }

  boost::json::value all_;
};

Finding finding_of_standby(const CopyFields& fields, WallTime now) {
  if (fields.flag("/standby/fenced")) {
    return {
        Severity::warning, "standby",
        "this cluster was the primary until a forced switch, and refuses writers",
        "List what only it has with `coterie standby lost`, and then run `coterie standby create "
        "--replace`"};
  }
  const int64_t until_ms = fields.number("/standby/until_ms");
  if (until_ms == 0)
    return {Severity::warning, "standby", "this standby cluster has not finished its first copy",
            advice_on_following};
  const int64_t lag_ms = std::max<int64_t>(now.ms - until_ms, 0);
  const std::string text = fmt::format("this standby cluster is {} behind its primary",
                                       time_in_words(milliseconds(lag_ms)));
  if (lag_ms <= node::standby_lag_ms_tolerated) return {Severity::ok, "standby", text};
  return {Severity::warning, "standby", text, advice_on_following};
}

Finding finding_of_primary(int64_t age_ms) {
  const std::string age = time_in_words(milliseconds(std::max<int64_t>(age_ms, 0)));
  if (age_ms <= node::standby_lag_ms_tolerated)
    return {Severity::ok, "standby", fmt::format("the standby was up to date {} ago", age)};
  return {Severity::warning, "standby", fmt::format("the standby was last up to date {} ago", age),
          "Look at the standby cluster. If it is gone for good, run `coterie standby forget`"};
}

}  // namespace

std::vector<Finding> judge_copies(std::string_view json, WallTime now) {
  const CopyFields fields(json);
  std::vector<Finding> findings;
  if (fields.has("/standby")) findings.push_back(finding_of_standby(fields, now));
  if (fields.has("/copied_until_ms"))
    findings.push_back(finding_of_primary(now.ms - fields.number("/copied_until_ms")));
  for (const std::string name : {"backup", "standby"}) {
    const int64_t node = fields.number("/jobs/" + name + "/node");
    const std::string problem = fields.text("/jobs/" + name + "/problem");
    if (node == 0) continue;
    findings.push_back(
        problem.empty()
            ? Finding{Severity::ok, "jobs", fmt::format("the {} job runs on node {}", name, node)}
            : Finding{Severity::warning, "jobs",
                      fmt::format("the {} job on node {} is failing: {}", name, node, problem),
                      "That node's log has the job's messages"});
  }
  return findings;
}

}  // namespace coterie::cli
