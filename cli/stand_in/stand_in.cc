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
#include "cli/stand_in/conf_rewrite.h"
#include "cli/stand_in/daemon.h"
#include "cli/stand_in/data_folder.h"
#include "cli/stand_in/file_record.h"
#include "cli/stand_in/first_load.h"
#include "cli/stand_in/node_config.h"
#include "cli/stand_in/saved_files.h"
#include "cli/subcommands.h"
#include "cli/version.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/serve/clients/loading_port.h"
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
    case Fault::timed_out:
      return exit_try_later;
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
  flags.text("--write-config", "FILE", text,
             "write the same settings as a file for `coterie serve --config`, and exit");
  flags.on("--version", is_on, "print the version as redis-server does");
  flags.epilogue(
      "Each directive is also a flag, and so are the settings of `coterie serve`: coterie stand-in "
      "redis.conf --port 7000 --tiering yes");
  return flags.parse(arguments).value_or(exit_done);
}

server::AclFile acl_file_of_directives(std::string users) {
  server::AclFile file;
  file.path = "(the user directives)";
  file.text_at_start = std::move(users);
  return file;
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
  if (!translation.users.empty()) {
    node.acl_file = acl_file_of_directives(translation.users);
    COTERIE_CHECK(
        state::users_in_file(translation.users, node.acl_file.path, server::command_table()));
  }
  if (server::AclFile& file = node.acl_file;
      translation.users_have_all_channels && !file.path.empty()) {
    const auto widen = state::acl::acl_file_with_all_channels;
    file.text_at_start = widen(file.text_at_start);
    if (file.is_own_file()) {
      file.read = [widen, read = file.read]() -> Result<std::string> {
        COTERIE_TRY(text, read());
        return widen(text);
      };
    }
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
  StandInNode(const RedisConf& conf, const Translation& translation, server::ServeOptions options)
      : conf_(conf),
        translation_(translation),
        daemon_(translation),
        data_(translation),
        options_(std::move(options)) {}

  Result<int> run() {
    COTERIE_CHECK(daemon_.begin());
    COTERIE_TRY(folder, choose_folder(conf_.dir.empty() || conf_.dir.lexically_normal() == "."));
    options_.data = folder.path();
    COTERIE_CHECK(open_port_and_load());
    if (is_durable()) prepare_dumps();
    server::AclFile& users = options_.node_parameters.acl_file;
    const bool has_users = !users.path.empty();
    const std::filesystem::path marker = folder.path() / users_marker;
    if (!has_users && is_there(marker)) users = acl_file_of_directives("");
    users.replaces_users = users.replaces_users || is_alone();
    if (!conf_.file.empty()) {
      options_.node_parameters.rewrite_file = [this, marker,
                                               password = options_.password](const auto& values) {
        return rewrite_conf(values, password, marker);
      };
    }
    options_.each_second = [this] { daemon_.follow_log_rotation(); };
    options_.on_ready = [&](world::World& world) {
      if (has_users) std::ofstream(marker).close();
      if (!has_users) ::unlink(marker.c_str());
      announce(world);
    };
    const int code = server::run_server(options_);
    if (saved_files_ != nullptr) saved_files_->finish();
    return code;
  }

 private:
  static bool is_there(const std::filesystem::path& path) {
    return ::access(path.c_str(), F_OK) == 0;
  }
  bool is_alone() const { return options_.join == nullptr && options_.cluster.size() <= 1; }

  bool is_durable() const { return options_.node_parameters.stand_in == server::StandIn::durable; }
  bool shares_dir() const { return options_.data != data_.dump.string() + ".coterie"; }

  // Like Redis, it lets clients wait while it loads few data. Test fixtures do not expect LOADING.
  Result<void> open_port_and_load() {
    constexpr uintmax_t few_bytes = 2u << 20;
    const auto open_port = [this](Instant answers_from) -> Result<void> {
      COTERIE_TRY(port, server::LoadingPort::open(options_, answers_from,
                                                  [this] { daemon_.ask_for_time(); }));
      options_.loading_port = std::move(port);
      return {};
    };
    if (!is_durable()) return open_port(Instant::never());
    const Instant now = world::monotonic_now(), later = now + seconds(2);
    const bool has_folder = is_there(options_.data);
    COTERIE_TRY(loads,
                is_alone() ? is_load_due(data_, options_.data, shares_dir()) : Result<bool>(false));
    if (!loads) return open_port(has_folder ? later : Instant::never());
    has_loaded_ = true;
    const std::string source = data_.source();
    fmt::print(stderr, "{}: loading {}{}\n", stand_in_name, readable(source),
               has_folder ? ", which has changed. The node's data move to " +
                                readable(options_.data) + ".replaced"
                          : "");
    return load_redis_data(source, options_, translation_.loads_torn_end, [&] {
      return open_port(data_.size_of(source) < few_bytes ? later : now);
    });
  }

  void prepare_dumps() {
    server::DumpOptions& dump = options_.dump;
    if (translation_.saves && !translation_.settings.contains("save"))
      options_.node_parameters.save_points = server::default_save_points;
    dump.appends = translation_.appends;
    if (shares_dir()) {
      dump.refusal = "the dump is that of another server: give this one its own dir or dbfilename";
      return;
    }
    if (options_.read_keys) {
      dump.refusal =
          "this node encrypts its disk, and a dump would be plaintext: use `coterie backup`, or "
          "`coterie export --plaintext`";
    }
    const std::optional<FileRecord> before = FileRecord::read(options_.data);
    dump.lacks_writes = !has_loaded_ && is_there(options_.data) && !(before && before->is_complete);
    dump.files = saved_files_ =
        std::make_shared<SavedFiles>(data_, options_.data, record_start(data_, options_.data));
  }

  // A password from a flag, a variable or a file stays there, unless CONFIG SET has changed it.
  Result<void> rewrite_conf(std::vector<server::ParameterValue> values,
                            const std::string& first_password,
                            const std::filesystem::path& marker) const {
    bool has_users = false;
    for (server::ParameterValue& value : values) {
      if (value.name == "requirepass") value.is_default = value.text == first_password;
      has_users = has_users || value.name == "user";
    }
    const auto is_of_other_file = [this](const Directive& one) {
      const std::string file = one.place.substr(0, one.place.rfind(':'));
      return one.name == "user" && file != one.place &&
             std::filesystem::path(file).filename() !=
                 readable(std::filesystem::path(conf_.file).filename().string());
    };
    if (has_users && std::ranges::any_of(conf_.directives, is_of_other_file))
      return fail(Fault::invalid,
                  "an included file has users, who would be named twice: use an aclfile");
    if (has_users) std::ofstream(marker).close();
    return rewrite_redis_conf(conf_.file, values);
  }

  Result<DataFolder> choose_folder(bool may_share_dir) {
    std::error_code error;
    const std::filesystem::path dir = std::filesystem::current_path(error);
    const std::string path = dir / (translation_.rdb_file + ".coterie");
    server::Settings& node = options_.node_parameters;
    node.config = [this, dir] { return shown_directives(dir); };
    if (!translation_.saves && !translation_.appends && data_.source().empty() && !is_there(path) &&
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
                              {"dbfilename", translation_.rdb_file},
                              {"appenddirname", translation_.append_folder},
                              {"appendfilename", translation_.append_file},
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
    if (const std::string& refusal = options_.dump.refusal;
        !refusal.empty() && !data_.source().empty()) {
      world.log(warning,
                fmt::format("{} is not updated: {}", readable(data_.source().string()), refusal));
    } else if (const auto files = redis_files_in("."); data_.source().empty() && !files.empty()) {
      world.log(warning, redis_files_text(files) + ". " + redis_files_advice);
    }
  }

  const RedisConf& conf_;
  const Translation& translation_;
  Daemon daemon_;
  const RedisData data_;
  bool has_loaded_ = false;
  std::shared_ptr<SavedFiles> saved_files_;
  server::ServeOptions options_;  // the thread of its loading port calls the daemon
};

Result<int> run_stand_in(std::vector<std::string> words) {
  const bool check_only = std::erase(words, "--check-config") > 0;
  std::filesystem::path node_config;
  if (const auto flag = std::ranges::find(words, "--write-config"); flag != words.end()) {
    if (flag + 1 == words.end() || flag[1].empty())
      return fail(Fault::invalid, "--write-config needs the name of a new file");
    std::error_code error;
    node_config = std::filesystem::absolute(flag[1], error);
    words.erase(flag, flag + 2);
  }
  COTERIE_TRY(conf, read_redis_conf(words));
  COTERIE_TRY(translation, translate_directives(conf.directives));
  if (!conf.dir.empty() && ::chdir(conf.dir.c_str()) != 0) {
    return fail(Fault::not_found,
                fmt::format("dir {}: {}", readable(conf.dir.string()), std::strerror(errno)));
  }
  COTERIE_TRY(options, stand_in_options(translation));
  options.node_parameters.config_file = conf.file;
  if (!node_config.empty()) {
    COTERIE_CHECK(write_node_config(translation, node_config));
    return exit_done;
  }
  if (!check_only) return StandInNode(conf, translation, std::move(options)).run();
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
