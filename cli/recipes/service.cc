// coterie service: its actions, and the two that only ask: list and pick.
#include "cli/recipes/service.h"

#include <cstdio>
#include <vector>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/recipes/child_flags.h"
#include "cli/recipes/object_list.h"
#include "cli/recipes/report.h"
#include "cli/subcommands.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/registry_picker.h"

namespace coterie::cli {

namespace {

constexpr const char* service_help = R"(Registers the instances of a service, and finds them.

Usage: coterie service run NAME [FLAGS] [-- CMD]     run a server, and offer it while it is healthy
       coterie service watch NAME [FLAGS] [-- CMD]   follow the list, or keep a file current
       coterie service list [NAME] [FLAGS]           show the instances of one or all services
       coterie service pick NAME [FLAGS]             print the address of one instance

coterie service ACTION --help gives details.
)";

std::string_view shown_state(const recipes::InstanceReport& report) {
  return report.lease_left.ns > 0 ? recipes::state_name(report.state) : "expired";
}

std::string reports_as_json(const std::string& name,
                            const std::vector<recipes::InstanceReport>& reports) {
  std::vector<std::string> all;
  all.reserve(reports.size());
  for (const recipes::InstanceReport& report : reports)
    all.push_back(instance_as_json(
        report.instance,
        fmt::format(R"(,"state":"{}","in_state_ms":{},"lease_left_ms":{},"owner":{})",
                    shown_state(report), report.in_state.ms(), report.lease_left.ms(),
                    json_of_bytes(report.owner))));
  return fmt::format(R"({{"name":{},"instances":[{}]}})", json_of_bytes(name), fmt::join(all, ","));
}

std::string reports_as_text(const std::vector<recipes::InstanceReport>& reports) {
  std::string text = reports.empty() ? "no instance is registered\n" : "";
  for (const recipes::InstanceReport& report : reports) {
    const recipes::Instance& instance = report.instance;
    std::string line = fmt::format("{}  {}", readable(instance.address, 259), shown_state(report));
    if (report.lease_left.ns > 0)
      line += fmt::format(" for {:.0f} s, lease {:.1f} s", report.in_state.seconds(),
                          report.lease_left.seconds());
    line += fmt::format(", weight {}", instance.weight);
    if (!instance.zone.empty()) line += ", zone " + readable(instance.zone);
    line += ", owner " + readable(report.owner);
    for (const auto& [name, value] : instance.metadata)
      line += fmt::format("\n    {}={}", readable(name), readable(value));
    text += line + '\n';
  }
  return text;
}

int list_service(Arguments arguments) {
  const std::string who = "coterie service list";
  std::string name;
  Flags flags(who,
              "Shows all instances of a service with their states, or without NAME, those of all "
              "services.");
  flags.argument(name_argument, name, "the service", false);
  ClusterFlags cluster(flags);
  cluster.set_harmful(false);
  if (const auto code = flags.parse(arguments)) return *code;
  if (name.empty() && flags.given("--name")) return report_usage(who, "NAME must not be empty");
  const Result<client::Client> client = cluster.client();
  if (!client) return report_connection_flags(who, client.error(), cluster.json());
  const auto describe = [&](const std::string& service) -> Result<Description> {
    COTERIE_TRY(reports, recipes::Service(*client, service).inspect());
    return Description{reports_as_text(reports), reports_as_json(service, reports)};
  };
  if (name.empty()) return list_objects(who, *client, "service", cluster.json(), describe);
  const Result<Description> described = describe(name);
  if (!described) return report_recipe_error(who, described.error(), cluster.json());
  described->print(cluster.json());
  return exit_done;
}

int pick_from_service(Arguments arguments) {
  const std::string who = "coterie service pick";
  std::string name;
  std::string key;
  Flags flags(who, "Prints the address of an instance, chosen at random by weight.");
  flags.argument(name_argument, name, "the service", true);
  flags.text("--hash", "KEY", key,
             "choose by consistent hash: a key always gives the same instance");
  const ClusterFlags cluster(flags);
  flags.epilogue("Without --hash, instances in --zone are preferred. Exits with 1 if none is up.");
  if (const auto code = flags.parse(arguments)) return *code;
  if (name.empty()) return report_usage(who, "NAME must not be empty");
  const Result<client::Client> client = cluster.client();
  if (!client) return report_connection_flags(who, client.error(), cluster.json());
  const auto instances = recipes::Service(*client, name).instances();
  if (!instances) return report_recipe_error(who, instances.error(), cluster.json());
  recipes::Picker picker({.policy = flags.given("--hash") ? recipes::PickPolicy::consistent_hash
                                                          : recipes::PickPolicy::random,
                          .zone = client->zone()});
  picker.update(*instances);
  const Result<recipes::Picked> picked = picker.pick(key);
  if (!picked) return report_failure(who, picked.error(), cluster.json(), exit_no);
  fmt::print("{}\n", cluster.json() ? instance_as_json(picked->instance())
                                    : readable(picked->instance().address, 259));
  return exit_done;
}

}  // namespace

std::string instance_as_json(const recipes::Instance& instance, std::string_view more) {
  std::vector<std::string> pairs;
  pairs.reserve(instance.metadata.size());
  for (const auto& [name, value] : instance.metadata)
    pairs.push_back(json_of_bytes(name) + ":" + json_of_bytes(value));
  return fmt::format(R"({{"address":{},"weight":{},"zone":{},"metadata":{{{}}}{}}})",
                     json_of_bytes(instance.address), instance.weight, json_of_bytes(instance.zone),
                     fmt::join(pairs, ","), more);
}

int manage_service(Arguments arguments) {
  const std::string action = arguments.empty() ? "" : arguments[0];
  if (action == "run") return run_service_instance(arguments.subspan(1));
  if (action == "watch") return watch_service(arguments.subspan(1));
  if (action == "list") return list_service(arguments.subspan(1));
  if (action == "pick") return pick_from_service(arguments.subspan(1));
  const bool asked = action == "--help" || action == "-h" || action == "help";
  if (asked || action.empty()) {
    std::fputs(service_help, asked ? stdout : stderr);
    return asked ? exit_done : exit_usage;
  }
  const std::vector<std::string> actions = {"run", "watch", "list", "pick"};
  return report_usage("coterie service", fmt::format("there is no action '{}'{}", readable(action),
                                                     did_you_mean(action, actions)));
}

}  // namespace coterie::cli
