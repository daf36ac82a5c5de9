// `coterie cache`: prints a command's output from the cache, and runs the command if the output is not
// there. See docs/recipes/cached-value.md.
#include <cstdio>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/recipes/child.h"
#include "cli/recipes/child_flags.h"
#include "cli/recipes/report.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/cached_value.h"

namespace coterie::cli {

namespace {

constexpr const char* cache_subcommand = "coterie cache";
constexpr size_t cached_output_max = 16u << 20;
// As in cache.lua, which would refuse only after the command.
constexpr int64_t cache_days_max = 3660;

struct CacheFlags {
  std::string ttl, stale = "0s", lease = "10s";
};

Result<Duration> read_cache_time(std::string_view flag, const std::string& text, Duration least) {
  COTERIE_TRY(time, read_duration_flag(flag, text));
  if (time >= least && time <= seconds(cache_days_max * 86'400)) return time;
  return fail(Fault::invalid, fmt::format("{} must be at least {}ms and at most {}d", flag,
                                          least.ms(), cache_days_max));
}

Result<recipes::CacheOptions> read_cache_options(const CacheFlags& given) {
  if (given.ttl.empty()) return fail(Fault::invalid, "--ttl must say how long the output is kept");
  COTERIE_TRY(ttl, read_cache_time("--ttl", given.ttl, milliseconds(1)));
  COTERIE_TRY(stale, read_cache_time("--stale", given.stale, {}));
  COTERIE_TRY(lease, read_cache_time("--lease", given.lease, milliseconds(100)));
  return recipes::CacheOptions{ttl, stale, lease};
}

int show_cached_value(const recipes::CachedValue& cache, const std::string& name, bool json) {
  const Result<recipes::CacheState> found = cache.inspect();
  if (!found) return report_recipe_error(cache_subcommand, found.error(), json);
  if (json) {
    fmt::print(
        R"({{"name":{},"state":{},"bytes":{},"fresh_for_ms":{},"kept_for_ms":{},"loader":{},)"
        R"("lease_left_ms":{},"waiters":{}}})"
        "\n",
        json_of_bytes(name), json_of_bytes(found->state), found->bytes, found->fresh_for.ms(),
        found->kept_for.ms(), found->loader.empty() ? "null" : json_of_bytes(found->loader),
        found->lease_left.ms(), found->waiters);
    return exit_done;
  }
  if (found->state == "missing") {
    fmt::print("missing\n");
  } else {
    fmt::print("{}: {} bytes, fresh for {}, kept for {}\n", readable(found->state), found->bytes,
               in_tenths_of_seconds(found->fresh_for), in_tenths_of_seconds(found->kept_for));
  }
  if (!found->loader.empty()) {
    fmt::print("loader {}  lease left {}  {} waiting\n", readable(found->loader),
               in_tenths_of_seconds(found->lease_left), found->waiters);
  }
  return exit_done;
}

int invalidate_cached_value(const recipes::CachedValue& cache, bool json) {
  const Result<bool> had_value = cache.invalidate();
  if (!had_value) return report_recipe_error(cache_subcommand, had_value.error(), json);
  if (json) fmt::print("{{\"had_value\":{}}}\n", *had_value);
  return exit_done;
}

// The command is not stopped when its lease is lost, because it can then no longer store its output.
Result<recipes::Cached> get_or_run(const recipes::CachedValue& cache, const ChildOptions& child,
                                   const client::Limit& limit, std::optional<ChildEnd>& failure) {
  return cache.get(
      [&]() -> Result<std::string> {
        COTERIE_TRY(end, run_child(child));
        if (end.output_is_cut) {
          return fail(Fault::corrupt, fmt::format("the command has printed more than {} MiB",
                                                  cached_output_max >> 20));
        }
        if (end.succeeded()) return std::move(end.output);
        failure = std::move(end);
        return fail(Fault::refused, failure->describe());
      },
      limit);
}

int print_cached_output(const recipes::CachedValue& cache, ChildOptions child,
                        std::optional<Duration> wait) {
  Signals signals;
  child.signals = &signals;
  const client::Limit limit = limit_of_wait(wait, signals.stop());
  std::optional<ChildEnd> failure;
  const Result<recipes::Cached> cached = get_or_run(cache, child, limit, failure);
  if (failure) {
    std::fwrite(failure->output.data(), 1, failure->output.size(), stdout);
    return end_like_child(cache_subcommand, *failure);
  }
  if (!cached && signals.received() != 0) return signals.end_like_signal();
  if (!cached) return report_recipe_error(cache_subcommand, cached.error(), false);
  if (cached->not_stored) {
    fmt::print(stderr, "{}: the output was not cached: {}\n", cache_subcommand,
               cached->not_stored->message);
  }
  std::fwrite(cached->value.data(), 1, cached->value.size(), stdout);
  return exit_done;
}

}  // namespace

int cache_output(Arguments arguments) {
  const std::string who = cache_subcommand;
  Flags flags(who,
              "Prints a command's output from the cache. If it is not there, one caller runs the "
              "command and the others wait: coterie cache NAME --ttl DURATION -- COMMAND...");
  std::string name;
  CacheFlags given;
  bool show = false, invalidate = false;
  flags.argument(name_argument, name, "any name; it alone identifies the output", true);
  flags.text("--ttl", "DURATION", given.ttl, "how long the output is fresh");
  flags.text("--stale", "DURATION", given.stale,
             "for this much longer it is printed while another caller runs the command");
  flags.text("--lease", "DURATION", given.lease, "a caller that dies holds others up this long");
  const WaitFlags patience(flags, "give up waiting for another caller after this time");
  flags.on("--invalidate", invalidate, "drop the output, and that of a command that is running");
  flags.on("--show", show, "print whether the output is fresh, and who runs the command");
  ClusterFlags cluster(flags);
  flags.epilogue(
      "The output of a command that fails is not cached.\nExit codes: 0, or the command's own; 65 "
      "its output exceeds 16 MiB; 69 no node answers; 75 gave up waiting; 77 refused.");
  const std::vector<std::string> command = take_child_command(arguments, flags);
  if (const std::optional<int> code = flags.parse(arguments)) return *code;
  cluster.set_harmful(!show);
  if (name.empty()) return report_usage(who, "NAME must not be empty");
  if ((show ? 1 : 0) + (invalidate ? 1 : 0) + (command.empty() ? 0 : 1) != 1)
    return report_usage(who, "give one of --show, --invalidate, and a command after --");
  const Result<recipes::CacheOptions> options =
      command.empty() ? recipes::CacheOptions{} : read_cache_options(given);
  if (!options) return report_usage(who, options.error().message);
  const Result<std::optional<Duration>> wait = patience.time();
  if (!wait) return report_usage(who, wait.error().message);
  if (command.empty())
    flags.warn_unused({"--ttl", "--stale", "--lease", "--wait", "--try"}, "without a command");
  const Result<client::Client> client = cluster.client();
  if (!client) return report_connection_flags(who, client.error(), cluster.json());
  const recipes::CachedValue cache(*client, name, *options);
  if (show) return show_cached_value(cache, name, cluster.json());
  if (invalidate) return invalidate_cached_value(cache, cluster.json());
  return print_cached_output(cache,
                             {.command = command,
                              .environment = {{"COTERIE_NAME", name}},
                              .output_max = cached_output_max},
                             *wait);
}

}  // namespace coterie::cli
