// See settings.h.
#include "coterie/operate/import/settings.h"

#include <string>
#include <string_view>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::importer {

namespace {

// Clients notice these. Redis 6 knows busy-reply-threshold only by its older name.
constexpr std::string_view settings_of_nodes[] = {"timeout",
                                                  "lua-time-limit",
                                                  "maxclients",
                                                  "tracking-table-max-keys",
                                                  "slowlog-log-slower-than",
                                                  "slowlog-max-len",
                                                  "latency-monitor-threshold"};

bool serves_as_well(std::string_view name, const std::string& theirs, const std::string& ours) {
  if (name == "maxclients") return state::parse_integer(ours) >= state::parse_integer(theirs);
  const state::ClusterSetting* setting = state::find_cluster_setting(name);
  return theirs == ours || (setting != nullptr && setting->canonical(theirs) == ours);
}

// What to do instead of copying it. Empty: it can be copied.
std::string advice_for_setting(std::string_view name, const std::string& theirs,
                               const std::string& ours) {
  const state::ClusterSetting* setting = state::find_cluster_setting(name);
  if (setting == nullptr) return "Set it in the configuration of each node";
  if (name == "maxmemory")
    return "Coterie counts memory differently: choose a limit with CONFIG SET";
  if (name == "acl-pubsub-default")
    return "It decides what new users may do: change it with CONFIG SET";
  if (const Result<std::string> valid = setting->canonical(theirs); !valid)
    return "Coterie cannot take that value: " + valid.error().message;
  if (ours != setting->print(state::default_cluster_settings(feature_level_known)))
    return "Somebody has chosen the target's value: change it with CONFIG SET";
  return {};
}

std::vector<Mismatch> settings_not_compared(std::string_view why) {
  return {
      {.name = "", .text = fmt::format("not compared, because CONFIG GET fails at the {}", why)}};
}

}  // namespace

Result<std::vector<Mismatch>> compare_settings(Primary& source, Target& target,
                                               const Options& options, bool may_write) {
  std::vector<std::string_view> names(std::begin(settings_of_nodes), std::end(settings_of_nodes));
  for (const state::ClusterSetting& setting : state::cluster_setting_table())
    names.push_back(setting.name);
  Requests requests;
  for (const std::string_view name : names) requests.add({"CONFIG", "GET", name});
  const Result<std::vector<resp::Value>> of_source = source.ask(requests);
  if (!of_source) return settings_not_compared("source " + of_source.error().message);
  COTERIE_TRY(of_target, target.ask(requests));
  if (of_target[0].is_error())
    return settings_not_compared("target: " + readable(of_target[0].text));
  std::vector<Mismatch> found;
  for (size_t i = 0; i < names.size(); ++i) {
    if ((*of_source)[i].elements.size() != 2 || of_target[i].elements.size() != 2) continue;
    const std::string &theirs = (*of_source)[i].elements[1].text,
                      &ours = of_target[i].elements[1].text;
    if (serves_as_well(names[i], theirs, ours)) continue;
    std::string outcome = advice_for_setting(names[i], theirs, ours);
    bool copied = false;
    const bool is_to_be_copied = outcome.empty() && options.copy_settings && may_write;
    if (is_to_be_copied) {
      Requests change;
      change.add({"CONFIG", "SET", names[i], theirs});
      COTERIE_TRY(replies, target.ask(change));
      copied = !replies[0].is_error();
      outcome = copied ? "Copied" : "The target refuses it: " + readable(replies[0].text);
    } else if (outcome.empty()) {
      outcome = options.copy_settings ? "It is copied at the end" : "--copy-settings copies it";
    }
    found.push_back({std::string(names[i]),
                     fmt::format("'{}' in the source, '{}' in the target. {}", readable(theirs),
                                 readable(ours), outcome),
                     copied, is_to_be_copied && !copied});
  }
  return found;
}

}  // namespace coterie::importer
