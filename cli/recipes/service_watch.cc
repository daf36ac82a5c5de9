// coterie service watch: prints a service's list at each change, or keeps a configuration file current
// and reloads the program that reads it.
#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/files.h"
#include "cli/operate/cluster_flags.h"
#include "cli/recipes/child_flags.h"
#include "cli/recipes/report.h"
#include "cli/recipes/service.h"
#include "cli/recipes/service_template.h"
#include "cli/recipes/signals.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/login.h"

namespace coterie::cli {

namespace {

constexpr const char* service_watch_name = "coterie service watch";
constexpr size_t service_template_bytes_max = 1 << 20;

void log_for_watch(const std::string& line) {
  std::fputs(fmt::format("{}: {}\n", service_watch_name, line).c_str(), stderr);
}

struct ServiceWatchOrder {
  std::string name;
  std::string zone;
  std::optional<ServiceTemplate> layout;
  std::string output;  // empty: standard output
  std::vector<std::string> reload;
  Duration settle;
  Duration reload_timeout;
  bool once = false;
  bool json = false;

  std::string text_for(const std::vector<recipes::Instance>& instances) const {
    if (layout) return layout->render({name, zone, instances});
    std::vector<std::string> all;
    all.reserve(instances.size());
    for (const recipes::Instance& instance : instances)
      all.push_back(json ? instance_as_json(instance) : readable(instance.address, 259));
    if (json) return fmt::format("{{\"instances\":[{}]}}\n", fmt::join(all, ","));
    return fmt::format("{}\n", fmt::join(all, " "));
  }
};

// Where the rendered text goes.
class WatchOutput {
 public:
  explicit WatchOutput(const ServiceWatchOrder& order) : order_(order) {}

  bool has_file() const {
    std::error_code ignored;
    return !order_.output.empty() && std::filesystem::exists(order_.output, ignored);
  }

  // Fault::io: it could not be written. Other faults: the reload has failed.
  Result<void> publish(const std::string& text) {
    if (order_.output.empty()) return print(text);
    // This file outlives us, so that a reload is made up for after a failure or a crash.
    const std::string pending = beside_output("reload-pending");
    std::error_code ignored;
    if (const Result<std::string> old = read_bytes(order_.output, text.size());
        !old || *old != text) {
      if (!order_.reload.empty()) COTERIE_CHECK(create_empty(pending));
      COTERIE_CHECK(replace(text));
      log_for_watch(order_.output + " was updated");
    }
    if (order_.reload.empty() || !std::filesystem::exists(pending, ignored)) return {};
    const Result<void> reloaded =
        recipes::run_reload_command(order_.reload, client::Limit::in(order_.reload_timeout));
    if (!reloaded)
      return fail(Fault::refused, "the reload has failed: " + reloaded.error().message);
    std::filesystem::remove(pending, ignored);
    return {};
  }

 private:
  // Hidden, because some programs read all files of a folder.
  std::string beside_output(std::string_view ending) const {
    std::filesystem::path path = order_.output;
    return path.replace_filename(fmt::format(".{}.{}", path.filename().string(), ending));
  }

  std::unexpected<Error> cannot_write(const std::string& why) const {
    return fail(Fault::io, fmt::format("cannot write {}: {}", order_.output, why));
  }

  Result<void> create_empty(const std::string& path) const {
    if (!std::ofstream(path, std::ios::app)) return cannot_write(std::strerror(errno));
    return {};
  }

  Result<void> replace(const std::string& text) const {
    if (has_file()) return replace_file(order_.output, text);
    const std::string first = beside_output("new");
    COTERIE_CHECK(create_empty(first));
    COTERIE_CHECK(replace_file(first, text));
    std::error_code error;
    std::filesystem::rename(first, order_.output, error);
    if (error) return cannot_write(error.message());
    return {};
  }

  Result<void> print(const std::string& text) {
    if (std::exchange(printed_, text) == text) return {};
    if (std::fwrite(text.data(), 1, text.size(), stdout) == text.size() && std::fflush(stdout) == 0)
      return {};
    return fail(Fault::io, fmt::format("cannot print: {}", std::strerror(errno)));
  }

  const ServiceWatchOrder& order_;
  std::optional<std::string> printed_;
};

class ServiceWatch {
 public:
  ServiceWatch(const ServiceWatchOrder& order, recipes::ServiceWatcher watcher)
      : order_(order), watcher_(std::move(watcher)), output_(order) {}

  int run() {
    if (const Result<void> begun = read_first_list(); !begun && signals_.received() == 0)
      return report_recipe_error(service_watch_name, begun.error(), order_.json);
    Duration backoff;
    for (bool first = true; signals_.received() == 0 && !refusal_; first = false) {
      const Result<void> published = output_.publish(order_.text_for(watcher_.instances()));
      const bool unwritten = !published && published.error().fault == Fault::io;
      if (!published && (order_.once || (unwritten && (first || order_.output.empty()))))
        return report_failure(service_watch_name, published.error(), false,
                              unwritten ? exit_cannot_create : exit_no);
      if (order_.once) return exit_done;
      backoff = published ? Duration{} : std::clamp(backoff * 2, milliseconds(250), seconds(30));
      if (!published)
        log_for_watch(fmt::format("{}; trying again in {:g} s", published.error().message,
                                  backoff.seconds()));
      if (!await_change(published ? std::nullopt : std::optional(client::now() + backoff)))
        continue;
      // A burst ends with a quiet moment, but one that never ends must not hold the file back.
      const Instant latest = client::now() + order_.settle * 10;
      while (client::now() < latest &&
             await_change(std::min(client::now() + order_.settle, latest)))
        continue;
    }
    if (refusal_) return report_recipe_error(service_watch_name, *refusal_, order_.json);
    return signals_.end_like_signal();
  }

 private:
  // An existing file may name the instances that are in doubt, so it stays until that is settled.
  Result<void> read_first_list() {
    while (signals_.received() == 0) {
      const Result<bool> read = watcher_.next({.stop = signals_.stop()});
      if (!read && (order_.once || read.error().fault != Fault::timed_out))
        return std::unexpected(read.error());
      note_contact(read);
      if (!read) continue;
      if (!watcher_.in_doubt() || !output_.has_file()) break;
      log_for_watch("waiting for instances whose leases have ended, perhaps in an outage");
    }
    return {};
  }

  bool await_change(std::optional<Instant> deadline) {
    while (signals_.received() == 0 && (!deadline || client::now() < *deadline)) {
      const Result<bool> changed = watcher_.next({deadline, signals_.stop()});
      if (!changed && client::is_refused_login(changed.error())) {
        refusal_ = changed.error();
        break;
      }
      note_contact(changed);
      if (changed) return *changed;
    }
    return false;
  }

  void note_contact(const Result<bool>& outcome) {
    if (outcome || signals_.received() != 0 || client::now() < silent_until_) return;
    silent_until_ = client::after(seconds(60));
    log_for_watch("cannot read the list, so the last one stays: " + outcome.error().message);
  }

  const ServiceWatchOrder& order_;
  recipes::ServiceWatcher watcher_;
  WatchOutput output_;
  Signals signals_;
  Instant silent_until_ = {INT64_MIN};
  std::optional<Error> refusal_;  // of the login: waiting would not help
};

Result<void> check_watch_output(const ServiceWatchOrder& order, const std::string& template_file) {
  if (order.name.empty()) return fail(Fault::invalid, "NAME must not be empty");
  if (order.json && !template_file.empty())
    return fail(Fault::invalid, "--json and --template exclude each other");
  if (order.output.empty() && !order.reload.empty())
    return fail(Fault::invalid, "a reload command needs --output FILE");
  std::error_code ignored;
  if (!std::filesystem::exists(order.output, ignored)) return {};
  if (!std::filesystem::is_regular_file(order.output, ignored))
    return fail(Fault::invalid,
                "--output must be a regular file. Leave it out to print the result");
  if (std::filesystem::equivalent(order.output, template_file, ignored))
    return fail(Fault::invalid, "--output would overwrite the template");
  return {};
}

}  // namespace

int watch_service(Arguments arguments) {
  ServiceWatchOrder order;
  std::string template_file;
  std::string settle = "200ms";
  std::string reload_timeout = "1m";
  Flags flags(service_watch_name, "Follows the instances of a service that are up.");
  flags.argument(name_argument, order.name, "the service", true);
  flags.text("--template", "FILE", template_file, "render this instead of a line of addresses");
  flags.text("--output", "FILE", order.output, "replace this file instead of printing");
  flags.on("--once", order.once, "render the current list, and exit");
  flags.text("--settle", "DURATION", settle, "combine changes that follow each other this closely");
  flags.text("--reload-timeout", "DURATION", reload_timeout, "how long the command may take");
  const ClusterFlags cluster(flags);
  flags.epilogue(
      "A command after -- is run whenever --output has changed, and again until it succeeds.");
  order.reload = take_child_command(arguments, flags);
  if (const auto code = flags.parse(arguments)) return *code;
  order.json = cluster.json();
  const auto failure = [&](const Error& error, int code) {
    return report_failure(service_watch_name, error, order.json, code);
  };
  const Result<Duration> quiet = read_duration_flag("--settle", settle);
  if (!quiet) return report_usage(service_watch_name, quiet.error().message);
  const Result<Duration> patience = read_duration_flag("--reload-timeout", reload_timeout);
  if (!patience) return report_usage(service_watch_name, patience.error().message);
  if (*quiet > seconds(3600) || patience->ns == 0)
    return report_usage(service_watch_name,
                        "--settle must be at most 1h, and --reload-timeout above 0");
  order.settle = *quiet;
  order.reload_timeout = *patience;
  if (const Result<void> valid = check_watch_output(order, template_file); !valid)
    return report_usage(service_watch_name, valid.error().message);
  if (flags.given("--template")) {
    const Result<std::string> text = read_text_file(template_file, service_template_bytes_max);
    if (!text)
      return failure(text.error(),
                     text.error().fault == Fault::not_found ? exit_no_input : exit_data);
    Result<ServiceTemplate> layout = ServiceTemplate::parse(*text, template_file);
    if (!layout) return failure(layout.error(), exit_data);
    order.layout = *std::move(layout);
  }
  if (order.once) flags.warn_unused({"--settle"}, "with --once");
  if (order.reload.empty()) flags.warn_unused({"--reload-timeout"}, "without a command");
  const Result<client::Client> client = cluster.client();
  if (!client) return report_connection_flags(service_watch_name, client.error(), order.json);
  order.zone = client->zone();
  return ServiceWatch(order, recipes::Service(*client, order.name).watch()).run();
}

}  // namespace coterie::cli
