// coterie stand-in: one node, started as redis-server is.
#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/common/exit_codes.h"
#include "cli/common/program.h"
#include "cli/common/redis_files.h"
#include "cli/serve/serve_options.h"
#include "cli/stand_in/daemon.h"
#include "cli/stand_in/data_folder.h"
#include "cli/stand_in/first_load.h"
#include "cli/stand_in/load_marker.h"
#include "cli/subcommands.h"
#include "cli/version.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/state/commands/admin/user_changes.h"

namespace coterie::cli {

namespace {

// It is in the data folder while the configuration has users, so that the last one can be removed too.
constexpr const char* users_marker = "configured-users";

int refuse_to_stand_in(const Error& error) {
  fmt::print(stderr, "{}: {}\n", stand_in_name, error.message);
  switch (error.fault) {
    case Fault::not_found:
      return exit_no_input;
    case Fault::corrupt:
      return exit_data;
    case Fault::refused:
      return exit_unavailable;
    case Fault::io:
      return exit_input_output;
    default:
      return exit_config;
  }
}

// Flags only prints the help here, since redis-server's command line has another grammar.
int print_stand_in_help(Arguments arguments) {
  std::string text;
  bool is_on = false;
  Flags flags(std::string(stand_in_name),
              "Runs one node from the flags and files of redis-server. A link to coterie that is "
              "named redis-server or valkey-server does the same.");
  flags.argument("FILE", text, "a redis.conf, or - for standard input", false);
  flags.on("--check-config", is_on,
           "check the configuration, name the directives without effect, and exit");
  flags.on("--version", is_on, "print the version as redis-server does");
  flags.epilogue(
      "Each directive is also a flag, and so are the settings of `coterie serve`: coterie stand-in "
      "redis.conf --port 7000 --tiering yes");
  return flags.parse(arguments).value_or(exit_done);
}

server::AclFile acl_file_of_directives(std::string users) {
  const auto refusal =
      fail(Fault::invalid, "the users are in the configuration, not in an aclfile");
  return {.path = "(the user directives)",
          .text_at_start = std::move(users),
          .read = [=] { return refusal; },
          .write = [=](std::string_view) { return refusal; }};
}

Result<server::ServeOptions> stand_in_options(const Translation& translation) {
  ServeSettings settings;
  apply_config(translation.settings, settings);
  Result<server::ServeOptions> options = check_serve_settings(settings);
  if (!options) return std::unexpected(with_place(options.error(), translation.settings));
  for (world::ListenAddress& address : options->listen.tcp) address.is_v6_only = true;
  options->listen.plaintext_port = translation.plaintext_port;
  server::Settings& node = options->node_parameters;
  // Redis' container image has another default, and so has ours that replaces it.
  const char* by_default = std::getenv("COTERIE_PROTECTED_MODE");
  node.protected_mode = translation.protected_mode.value_or(by_default == nullptr ||
                                                            std::string_view(by_default) != "no");
  node.limits.request = translation.request_limits;
  node.build = build_name();
  node.rewrite_file = [](const auto&) {
    return fail(Fault::invalid, "a stand-in never changes Redis' files: edit the configuration");
  };
  if (!translation.users.empty()) {
    node.acl_file = acl_file_of_directives(translation.users);
    COTERIE_CHECK(
        state::users_in_file(translation.users, node.acl_file.path, server::command_table()));
  }
  if (server::AclFile& file = node.acl_file; translation.users_have_all_channels && file.read) {
    const auto widen = state::acl::acl_file_with_all_channels;
    file.text_at_start = widen(file.text_at_start);
    file.read = [widen, read = file.read]() -> Result<std::string> {
      COTERIE_TRY(text, read());
      return widen(text);
    };
    COTERIE_CHECK(state::users_in_file(file.text_at_start, file.path, server::command_table()));
  }
  for (const std::string& warning : translation.warnings)
    fmt::print(stderr, "{}: warning: {}\n", stand_in_name, warning);
  return options;
}

std::string without_effect_text(const Translation& translation) {
  return "these directives have no effect: " +
         readable(fmt::format("{}", fmt::join(translation.without_effect, " ")), 10'000);
}

// From the choice of its folder to its end. The current folder is that of `dir`.
class StandInNode {
 public:
  StandInNode(const Translation& translation, server::ServeOptions options)
      : translation_(translation),
        options_(std::move(options)),
        daemon_(translation),
        source_(redis_data_to_load(translation)) {}

  Result<int> run(bool may_share_dir) {
    COTERIE_CHECK(daemon_.begin());
    COTERIE_TRY(folder, choose_folder(may_share_dir));
    options_.data = folder.path();
    const bool loads = !source_.empty() && is_alone() && !is_there(folder.path());
    if (loads) {
      COTERIE_CHECK(check_not_loaded_before(source_, folder.path()));
      fmt::print(stderr, "{}: loading {}\n", stand_in_name, readable(source_));
      COTERIE_CHECK(load_redis_data(source_, options_));
    }
    if (!source_.empty() && is_there(folder.path())) mark_as_loaded(source_, folder.path(), loads);
    server::AclFile& users = options_.node_parameters.acl_file;
    const bool has_users = !users.path.empty();
    const std::filesystem::path marker = folder.path() / users_marker;
    if (!has_users && is_there(marker)) users = acl_file_of_directives("");
    users.replaces_users = users.replaces_users || is_alone();
    options_.each_second = [this] { daemon_.follow_log_rotation(); };
    options_.on_ready = [&](world::World& world) {
      if (has_users) std::ofstream(marker).close();
      if (!has_users) ::unlink(marker.c_str());
      announce(world);
    };
    return server::run_server(options_);
  }

 private:
  static bool is_there(const std::filesystem::path& path) {
    return ::access(path.c_str(), F_OK) == 0;
  }
  bool is_alone() const { return options_.join == nullptr && options_.cluster.size() <= 1; }

  Result<DataFolder> choose_folder(bool may_share_dir) {
    std::error_code error;
    const std::filesystem::path dir = std::filesystem::current_path(error);
    const std::string path = dir / (translation_.rdb_file + ".coterie");
    server::Settings& node = options_.node_parameters;
    node.config = [this, dir] { return shown_directives(dir); };
    if (!translation_.saves && !translation_.appends && source_.empty() && !is_there(path) &&
        is_alone() && options_.cluster.empty()) {
      node.stand_in = server::StandIn::temporary;
      options_.fsync = store::FsyncMode::never;
      options_.default_peer_address.clear();
      return DataFolder::make_temporary();
    }
    node.stand_in = server::StandIn::durable;
    const server::ClientAddresses& listen = options_.listen;
    std::string listener =
        listen.tcp.empty() ? listen.socket->path : std::to_string(listen.first().port);
    std::ranges::replace(listener, '/', '-');
    return DataFolder::claim(path, listener, may_share_dir);
  }

  server::ConfigTable shown_directives(const std::string& dir) const {
    server::ConfigTable table{{"dir", dir},
                              {"daemonize", translation_.daemonizes ? "yes" : "no"},
                              {"logfile", translation_.log_file},
                              {"pidfile", translation_.pid_file}};
    if (const auto port = translation_.plaintext_port)
      table.emplace_back("port", std::to_string(*port));
    return table;
  }

  // Test fixtures wait for the first line, and give up if a word such as "error" comes before it.
  void announce(world::World& world) {
    using enum world::LogLevel;
    const Result<void> pid_file = daemon_.announce_ready();
    world.log(info, "Ready to accept connections");
    if (!pid_file) world.log(warning, pid_file.error().message);
    if (!translation_.without_effect.empty()) world.log(info, without_effect_text(translation_));
    if (options_.node_parameters.stand_in == server::StandIn::temporary) {
      world.log(warning, std::string(server::temporary_data_error));
    } else {
      world.log(info, fmt::format("keeps its data in {}", readable(options_.data)));
    }
    if (!source_.empty()) {
      world.log(warning, fmt::format("{} is neither read nor updated any more, not even by SAVE: "
                                     "back this node up with `coterie backup`",
                                     readable(source_)));
    } else if (const auto files = redis_files_in("."); !files.empty()) {
      world.log(warning, redis_files_text(files) + ". " + redis_files_advice);
    }
  }

  const Translation& translation_;
  server::ServeOptions options_;
  Daemon daemon_;
  const std::string source_;
};

Result<int> run_stand_in(std::vector<std::string> words) {
  const bool check_only = std::erase(words, "--check-config") > 0;
  COTERIE_TRY(conf, read_redis_conf(words));
  COTERIE_TRY(translation, translate_directives(conf.directives));
  if (!conf.dir.empty() && ::chdir(conf.dir.c_str()) != 0) {
    return fail(Fault::not_found,
                fmt::format("dir {}: {}", readable(conf.dir.string()), std::strerror(errno)));
  }
  COTERIE_TRY(options, stand_in_options(translation));
  options.node_parameters.config_file = conf.file;
  if (!check_only)
    return StandInNode(translation, std::move(options))
        .run(conf.dir.empty() || conf.dir.lexically_normal() == ".");
  const std::string& addresses = translation.settings.at("listen").text;
  fmt::print("the configuration is good: {} directives, listen {}\n", conf.directives.size(),
             addresses.substr(0, addresses.rfind(',')));
  if (!translation.without_effect.empty()) fmt::print("{}\n", without_effect_text(translation));
  return exit_done;
}

}  // namespace

int stand_in(Arguments arguments) {
  const std::string first = arguments.empty() ? "" : arguments[0];
  if (first == "--help" || first == "-h") return print_stand_in_help(arguments);
  if (first == "--version" || first == "-v") {
    const server::Settings defaults;
    fmt::print("Redis server v={} sha=00000000:0 malloc=jemalloc bits=64 build=coterie-{}\n",
               defaults.redis_version, defaults.version);
    return exit_done;
  }
  end_at_once_on_signals();
  const Result<int> code = run_stand_in({arguments.begin(), arguments.end()});
  return code ? *code : refuse_to_stand_in(code.error());
}

}  // namespace coterie::cli
