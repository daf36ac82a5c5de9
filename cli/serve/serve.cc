// coterie serve: one node.
#include <algorithm>
#include <cstdio>
#include <map>

#include <fmt/format.h>

#include "cli/common/data_directory.h"
#include "cli/common/exit_codes.h"
#include "cli/common/program.h"
#include "cli/serve/peer_tls_options.h"
#include "cli/serve/serve_options.h"
#include "cli/subcommands.h"
#include "cli/version.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/connection/commands/parameters.h"
#include "coterie/server/encryption/key_source.h"
#include "coterie/server/serve/security/protection_record.h"
#include "coterie/server/state/data/cluster_settings.h"

namespace coterie::cli {

namespace {

int refuse_to_serve(const Error& error, int code) {
  fmt::print(stderr, "coterie serve: {}\n", error.message);
  // A key command that fails, or does not end, may succeed later.
  if (error.fault == Fault::io || error.fault == Fault::timed_out) return exit_try_later;
  return error.fault == Fault::not_found ? exit_no_input : code;
}

// The settings that take no value on the command line, by name.
using Switches = std::map<std::string, bool>;

void declare(Flags& flags, ServeSettings& settings, Switches& switches) {
  for (const ServeSetting& setting : serve_settings) {
    if (setting.heading != nullptr) flags.heading(setting.heading);
    const std::string name = fmt::format("--{}", setting.name);
    if (*setting.value == '\0') {
      flags.on(name, switches[setting.name], setting.help);
    } else {
      flags.text(name, setting.value, settings.*setting.member, setting.help);
    }
  }
  flags.heading("Other parameters");
  for (const state::ClusterSetting& parameter : state::cluster_setting_table()) {
    if (std::ranges::contains(serve_settings, parameter.name, &ServeSetting::name)) continue;
    flags.text(fmt::format("--{}", parameter.name), "VALUE",
               settings.parameters[std::string(parameter.name)],
               "as with CONFIG SET; applies to the whole cluster");
  }
}

std::string advice_for_serve(const std::string& word) {
  if (word.ends_with(".conf") || word.ends_with(".toml"))
    return "use --config FILE, with a file in TOML";
  if (word == "--nodes" || word == "--shards") return "that is a flag of `coterie up`";
  const server::Parameter* parameter =
      word.starts_with("--") ? server::find_parameter(word.substr(2)) : nullptr;
  if (parameter == nullptr || !parameter->set) return "";
  return "set this parameter in the file of --config, or with CONFIG SET";
}

// What flags have set is taken out of `from_file`.
void apply_flags(const Flags& flags, const ServeSettings& given, ServeSettings& settings,
                 Settings& from_file) {
  for (const ServeSetting& setting : serve_settings) {
    if (!flags.given(fmt::format("--{}", setting.name))) continue;
    settings.*setting.member = given.*setting.member;
    from_file.erase(setting.name);
  }
  for (const auto& [name, value] : given.parameters) {
    if (!flags.given("--" + name)) continue;
    settings.parameters[name] = value;
    from_file.erase(name);
  }
}

int finish_check(const server::ServeOptions& options) {
  if (const auto fits = encryption::check_directory_keys(options.data, options.keys.get()); !fits)
    return refuse_to_serve(fits.error(), exit_data);
  if (const auto kept = server::check_protection(options); !kept)
    return refuse_to_serve(kept.error(), exit_config);
  fmt::print("the configuration is good: node {} of {}, data in {}\n", options.node,
             options.cluster.empty() ? size_t{1} : options.cluster.size(), options.data);
  return exit_done;
}

int run_node(const server::ServeOptions& options, bool sets_aside) {
  const int code = server::run_server(options);
  if (code != server::exit_removed || !sets_aside) return code;
  if (const Result<std::string> kept = set_aside(options.data)) {
    fmt::print(stderr,
               "coterie serve: its data are now in {}, which you may delete. At its next start the "
               "node is empty, and waits to be added\n",
               *kept);
  } else {
    fmt::print(stderr, "coterie serve: {}\n", kept.error().message);
  }
  return code;
}

}  // namespace

int serve(Arguments arguments) {
  end_at_once_on_signals();
  ServeSettings given;
  Switches switches;
  bool check_only = false;
  std::string config_path;
  Flags flags(
      "coterie serve",
      "Runs one node: alone, or as a member of the cluster that --cluster or --join names.");
  flags.text("--config", "FILE", config_path,
             "a TOML file of settings with the same names as these flags; flags override it");
  flags.on("--check-config", check_only, "check the configuration and exit");
  declare(flags, given, switches);
  flags.on_unexpected(advice_for_serve);
  if (const auto code = flags.parse(arguments)) return *code;
  for (const ServeSetting& setting : serve_settings) {
    if (switches[setting.name]) given.*setting.member = "true";
  }

  ServeSettings settings;
  int wrong = exit_usage;
  Settings from_file;
  if (!config_path.empty()) {
    wrong = exit_config;
    Result<Settings> config = read_config_file(config_path);
    if (!config) return refuse_to_serve(config.error(), exit_config);
    from_file = *std::move(config);
    if (const auto whole = check_not_empty(from_file, config_path); !whole)
      return refuse_to_serve(whole.error(), exit_config);
    apply_config(from_file, settings);
  }
  apply_flags(flags, given, settings, from_file);
  std::string remark;
  Result<server::ServeOptions> options = check_serve_settings(settings, &remark);
  if (!options) return refuse_to_serve(with_place(options.error(), from_file), wrong);
  if (!remark.empty()) fmt::print(stderr, "coterie serve: warning: {}\n", remark);
  for (const std::string& warning : peer_tls_warnings(*options))
    fmt::print(stderr, "coterie serve: warning: {}\n", warning);
  if (const Result<void> own = check_node_replaces_nothing(options->data); !own)
    return refuse_to_serve(own.error(), exit_data);
  if (const Result<void> own = check_no_redis_data(options->data, options->data); !own)
    return refuse_to_serve(own.error(), exit_data);
  if (check_only) return finish_check(*options);
  options->node_parameters.build = build_name();
  if (!config_path.empty()) {
    options->node_parameters.config_file = config_path;
    options->node_parameters.rewrite_file = [config_path](const auto& values) {
      return rewrite_config_file(config_path, values);
    };
  }
  return run_node(*options,
                  in_lower_case(without_blanks(settings.set_aside_when_removed)) == "true");
}

}  // namespace coterie::cli
