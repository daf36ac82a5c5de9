// coterie pipe: copies keys, streams or files into PostgreSQL, a folder or Coterie (docs/data/pipe.md).
#include "coterie/data/pipe/pipe.h"

#include <csignal>
#include <cstdio>
#include <mutex>
#include <thread>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/progress.h"
#include "cli/recipes/child_flags.h"
#include "cli/recipes/signals.h"
#include "cli/subcommands.h"
#include "cli/transfer/pipe_flags.h"
#include "coterie/base/text/losses.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/changes/feed_reader.h"
#include "coterie/client/recipes/waiting.h"
#include "coterie/data/pipe/feed_source.h"
#include "coterie/data/pipe/read_ahead.h"
#include "coterie/data/pipe/restart.h"
#include "coterie/data/pipe/stream_source.h"

namespace coterie::cli {

namespace {

constexpr const char* pipe_name = "coterie pipe";
constexpr Duration last_commit_time = seconds(5);

int pipe_failure(const PipeSetting& setting, const Error& error) {
  const int code = error == pipe::taken_over()            ? exit_try_later
                   : error.fault != Fault::timed_out      ? exit_code_for(error.fault)
                   : setting.source_stop.stop_requested() ? exit_try_later
                                                          : exit_unavailable;
  return report_failure(pipe_name, error, setting.cluster.json(), code);
}

std::string lag_as_text(const pipe::Lag& lag) {
  if (lag.bytes) return fmt::format("{} MiB to go", *lag.bytes >> 20);
  if (!lag.entries) return "";
  if (*lag.entries == 0) return "caught up";
  return fmt::format("{} entries and {:.1f} s behind", *lag.entries,
                     lag.time.value_or(Duration()).seconds());
}

// The members that every JSON report has, without the braces.
std::string pipe_json_members(std::string_view state, const pipe::Checkpoint& checkpoint,
                              const pipe::Lag& lag) {
  const auto number = [](const std::optional<uint64_t>& one) {
    return one ? std::to_string(*one) : "null";
  };
  return fmt::format(
      R"("state":"{}","records":{},"rejected":{},"lag_entries":{},"lag_bytes":{},"lag_seconds":{})",
      state, checkpoint.records, checkpoint.rejected, number(lag.entries), number(lag.bytes),
      lag.time ? fmt::format("{:.3f}", lag.time->seconds()) : "null");
}

// Tells of each change of the state at once, and of other progress every few seconds.
class PipeReporter {
 public:
  explicit PipeReporter(bool json) : json_(json) {}

  // Also from the thread that reads ahead.
  void say(const std::string& line) {
    const std::lock_guard lock(mutex_);
    progress_.clear();
    fmt::print(stderr, "{}: {}\n", pipe_name, line);
  }

  void report(const pipe::PipeState& state) {
    const std::lock_guard lock(mutex_);
    const std::string_view phase = state.backfills   ? "backfilling"
                                   : state.caught_up ? "caught up"
                                                     : "behind";
    const bool is_first =
        (state.backfills && phase != phase_) || (state.caught_up && !has_caught_up_);
    if (state.is_finished ||
        (state.committed.commits == commits_ && phase == phase_ && state.caught_up))
      return;
    const Instant now = client::now();
    if (!is_first && !(json_ ? now - shown_ >= seconds(1) : progress_.due())) return;
    const double rate =
        static_cast<double>(state.records - records_) / std::max((now - shown_).seconds(), 0.001);
    has_caught_up_ = state.caught_up || (has_caught_up_ && !state.backfills);
    phase_ = phase;
    shown_ = now;
    records_ = state.records;
    commits_ = state.committed.commits;
    if (json_) return print_json(phase, state);
    if (is_first) return say(state.backfills ? "backfilling" : "caught up with " + counts(state));
    const std::string lag = state.backfills ? "backfilling" : lag_as_text(state.lag);
    progress_.show(
        fmt::format("{}, {:.0f} a second{}{}", counts(state), rate, lag.empty() ? "" : ", ", lag));
  }

  void end(const pipe::PipeState& state) {
    progress_.clear();
    const char* how = state.is_finished ? "done" : "stopped";
    if (json_) return print_json(how, state);
    fmt::print("{}: {} in this run, {} in all\n", how, counted(state.records, state.rejected),
               counts(state));
  }

  void clear() { progress_.clear(); }

 private:
  static std::string counted(uint64_t records, uint64_t rejected) {
    return fmt::format("{} record{}{}", records, records == 1 ? "" : "s",
                       rejected == 0 ? "" : fmt::format(" ({} more set aside)", rejected));
  }
  static std::string counts(const pipe::PipeState& state) {
    return counted(state.committed.records, state.committed.rejected);
  }

  static void print_json(std::string_view phase, const pipe::PipeState& state) {
    const std::string line = fmt::format("{{{},\"run_records\":{},\"run_rejected\":{}}}\n",
                                         pipe_json_members(phase, state.committed, state.lag),
                                         state.records, state.rejected);
    std::fputs(line.c_str(), stdout);
    std::fflush(stdout);
  }

  const bool json_;
  std::recursive_mutex mutex_;
  Progress progress_{pipe_name};
  std::string_view phase_;
  bool has_caught_up_ = false;
  Instant shown_ = client::now();
  uint64_t records_ = 0, commits_ = 0;
};

Result<pipe::Lag> lag_of_pipe(const PipeSetting& setting, const pipe::Checkpoint& checkpoint) {
  const pipe::Origin& origin = checkpoint.origin;
  if (checkpoint.position.empty() || (origin.feed.empty() && origin.stream.empty()))
    return pipe::Lag();
  COTERIE_TRY(client, client_of_origin(setting, checkpoint.origin));
  return origin.feed.empty() ? pipe::stream_lag(client, origin.stream, checkpoint.position)
                             : pipe::feed_lag(client, origin.feed, checkpoint.position);
}

int show_pipe_status(const PipeSetting& setting, const pipe::Checkpoint& checkpoint) {
  const Result<pipe::Lag> found = lag_of_pipe(setting, checkpoint);
  const pipe::Lag lag = found.value_or(pipe::Lag());
  const std::string_view state = pipe::is_backfill_position(checkpoint.position) ? "backfilling"
                                 : !lag.entries                                  ? "unknown"
                                 : *lag.entries == 0                             ? "caught up"
                                                                                 : "behind";
  if (setting.cluster.json()) {
    std::string json = "{" + pipe_json_members(state, checkpoint, lag);
    pipe::append_json_bytes(json += R"(,"source":)", checkpoint.origin.description);
    pipe::append_json_bytes(json += R"(,"feed":)", checkpoint.origin.feed);
    pipe::append_json_bytes(json += R"(,"position":)", checkpoint.position);
    if (!found) pipe::append_json_bytes(json += R"(,"error":)", found.error().message);
    fmt::print("{},\"commits\":{},\"time\":{}}}\n", json, checkpoint.commits, checkpoint.time_ms);
  } else {
    const auto row = [](std::string_view name, const std::string& text) {
      if (!text.empty()) fmt::print("{:<13}{}\n", name, text);
    };
    row("source", checkpoint.origin.description);
    row("feed", readable(checkpoint.origin.feed, 1'000));
    row("records", std::to_string(checkpoint.records));
    row("set aside", std::to_string(checkpoint.rejected));
    row("last commit", fmt::format("{:.1f} s ago", pipe::age_of(checkpoint.time_ms).seconds()));
    row("lag", !found                   ? "unknown: " + found.error().message
               : state == "backfilling" ? "the backfill is not finished"
                                        : lag_as_text(lag));
  }
  return found ? exit_done : exit_no;
}

Result<void> list_rejected_of_pipe(pipe::Sink& sink, bool json) {
  return sink.list_rejected([json](const pipe::Rejected& rejected) {
    std::string line;
    if (json) pipe::append_json(line, rejected);
    if (!json)
      line = fmt::format("{}: {}", readable(rejected.origin), readable(rejected.reason, 1'000));
    if (!json && !rejected.record.empty()) line += "\n    " + readable(rejected.record);
    fmt::print("{}\n", line);
  });
}

// False: the cluster has no such feed.
Result<bool> release_origin(const PipeSetting& setting, const pipe::Checkpoint& checkpoint,
                            bool drops_feed) {
  if (checkpoint.origin.feed.empty() && !pipe::is_backfill_position(checkpoint.position))
    return false;
  COTERIE_TRY(client, client_of_origin(setting, checkpoint.origin));
  pipe::abandon_position(client, checkpoint.position);
  if (!drops_feed || !checkpoint.origin.owns_feed) return false;
  return changes::drop_feed(client, checkpoint.origin.feed, {.stop = setting.source_stop});
}

// The feed goes first, because only the checkpoint knows its name.
Result<void> remove_pipe(const PipeSetting& setting, pipe::Sink& sink,
                         const pipe::Checkpoint& checkpoint) {
  COTERIE_TRY(has_dropped, release_origin(setting, checkpoint, true));
  if (checkpoint.origin.owns_feed && !has_dropped) {
    setting.say(fmt::format(
        "this cluster has no feed '{}'. If it is in another one, remove it there with FEED DROP",
        readable(checkpoint.origin.feed, 1'000)));
  }
  COTERIE_CHECK(sink.remove());
  if (setting.cluster.json())
    fmt::print("{{\"state\":\"removed\",\"feed_dropped\":{}}}\n", has_dropped);
  if (!setting.cluster.json())
    fmt::print("removed the pipe{}; its data stays\n", has_dropped ? " and its feed" : "");
  return {};
}

// A feed outlives a folder or a database that is deleted. The command that made it gives its name.
Result<void> remove_feed_of_lost_pipe(const PipeSetting& setting) {
  const PipeFlags& given = setting.given;
  const std::string missing = fmt::format("the destination has no pipe '{}'", readable(given.name));
  if (!given.remove) return fail(Fault::not_found, missing);
  if (given.from != PipeFlags::From::keys)
    return fail(Fault::not_found,
                missing + ". To drop the feed of a deleted pipe, give its --from too");
  COTERIE_TRY(has_dropped, release_origin(setting, {.origin = origin_of_pipe(setting, {})}, true));
  if (!has_dropped) return fail(Fault::not_found, missing);
  fmt::print("{}\n", setting.cluster.json() ? R"({"state":"removed","feed_dropped":true})"
                                            : "removed the feed; the rest of the pipe was gone");
  return {};
}

// Several commands have the same default name, so the stored pipe may not be the one that is meant.
Result<void> check_pipe_is_meant(const PipeSetting& setting, const pipe::Checkpoint& stored) {
  const PipeFlags& given = setting.given;
  const std::string source = origin_of_pipe(setting, stored).description;
  const bool is_its_source = given.from == PipeFlags::From::nothing ||
                             stored.origin.description == source ||
                             stored.origin.description.starts_with(source + " by the key ");
  const bool is_its_destination = stored.destination.empty() ||
                                  (given.to_prefix.empty() && given.to_stream.empty()) ||
                                  stored.destination == destination_of_pipe(given);
  if (is_its_source && is_its_destination) return {};
  const std::string other =
      fmt::format("the pipe '{}' copies {}, which is not what this command names",
                  readable(given.name), pipe::route_of(stored.origin, stored.destination));
  if (given.remove)
    return fail(Fault::refused, other + ". Nothing was removed: check --name and --from");
  setting.say(other);
  return {};
}

int manage_pipe(const PipeSetting& setting, pipe::Sink& sink) {
  const Result<std::string> text = sink.load();
  if (!text) return pipe_failure(setting, text.error());
  if (text->empty()) {
    const Result<void> removed = remove_feed_of_lost_pipe(setting);
    return removed ? exit_done : pipe_failure(setting, removed.error());
  }
  const Result<pipe::Checkpoint> checkpoint = pipe::decode_checkpoint(*text);
  const Result<void> meant =
      checkpoint ? check_pipe_is_meant(setting, *checkpoint) : Result<void>();
  if (!meant) return pipe_failure(setting, meant.error());
  if (setting.given.status)
    return checkpoint ? show_pipe_status(setting, *checkpoint)
                      : pipe_failure(setting, checkpoint.error());
  const Result<void> done =
      setting.given.remove ? remove_pipe(setting, sink, checkpoint.value_or(pipe::Checkpoint()))
                           : list_rejected_of_pipe(sink, setting.cluster.json());
  return done ? exit_done : pipe_failure(setting, done.error());
}

pipe::PipeOptions loop_options(const PipeSetting& setting, pipe::Origin origin,
                               PipeReporter& reporter) {
  const PipeFlags& given = setting.given;
  pipe::PipeOptions options{
      .origin = std::move(origin),
      .owner = fmt::format("{:016x}", client::random_bits()),
      .destination = destination_of_pipe(given),
      .middle = {.passes_deletes = given.pass_deletes,
                 .key_field = given.key,
                 .may_leave_keys = given.snapshot || given.accept_loss},
      .restarts = given.restart,
      .is_strict = given.strict,
      .accepts_loss = given.accept_loss,
      .interval = given.interval,
      .patience = given.patience,
      .stop = setting.source_stop,
      .now =
          [] {
            return Now{client::now(), WallTime{pipe::age_of(0).ms()}};
          },
      .pause = [stop = setting.source_stop](
                   Duration time) { recipes::waiting::pause({.stop = stop}, time); },
      .say = setting.say,
      .report = [&reporter](const pipe::PipeState& state) { reporter.report(state); }};
  options.release = [&setting,
                     feed = options.origin.feed](const pipe::Checkpoint& old) -> Result<void> {
    COTERIE_CHECK(release_origin(setting, old, old.origin.feed != feed));
    return {};
  };
  if (!given.command.empty()) {
    const pipe::ProgramOptions program{given.command, given.timeout, setting.source_stop};
    options.middle.program = [program](std::string_view input, const pipe::LineTaker& take) {
      return pipe::run_program(program, input, take);
    };
  }
  return options;
}

Result<void> show_effects_of_restart(const PipeSetting& setting, pipe::Sink& sink) {
  COTERIE_TRY(stored, pipe::load_checkpoint(sink));
  COTERIE_TRY(effects, pipe::effects_of_restart(sink, stored.value_or(pipe::Checkpoint()),
                                                origin_of_pipe(setting, stored)));
  std::string json = R"({"state":"dry run","effects":)";
  pipe::append_json_bytes(json, effects);
  fmt::print("{}\n", setting.cluster.json() ? json + "}" : effects);
  return {};
}

// Both ends must answer at the start, so that a wrong address is an error and no endless wait.
Result<pipe::PipeState> run_given_pipe(const PipeSetting& setting, pipe::Sink& sink,
                                       PipeReporter& reporter) {
  COTERIE_TRY(stored, pipe::load_checkpoint(sink));
  const pipe::Origin origin = origin_of_pipe(setting, stored);
  COTERIE_TRY(source, make_pipe_source(setting, origin, sink));
  if (setting.given.to == PipeFlags::To::folder && origin.owns_feed &&
      setting.given.name != "default" &&
      origin.feed.find("{" + setting.given.name + "}") == std::string::npos)
    setting.say("--name has no effect, because the folder already has a pipe of another name");
  constexpr const char* kept =
      "the snapshot is complete, and its checkpoint stays with the records that were set aside. "
      "List them with --rejected, and then use --remove";
  // Success would pass the earlier snapshot off as a new one.
  if (origin.is_snapshot && !setting.given.restart && stored && stored->origin == origin &&
      stored->rejected > 0 && !pipe::is_backfill_position(stored->position))
    return fail(Fault::refused, fmt::format("{}, or --restart for a new snapshot", kept));
  COTERIE_TRY(state, pipe::run_pipe(*pipe::with_read_ahead(std::move(source)), sink,
                                    loop_options(setting, origin, reporter)));
  if (!state.is_finished) return state;
  if (origin.is_snapshot && state.committed.rejected == 0) {
    COTERIE_CHECK(sink.remove());
  } else if (origin.is_snapshot) {
    setting.say(kept);
  } else if (origin.owns_feed && (!stored || stored->origin != origin)) {
    setting.say(
        "a feed keeps recording changes for the next run, until you add --remove to this command. "
        "For a single copy, use --snapshot");
  }
  return state;
}

// A load fails if it has nothing to show for what it has read. A program may filter out every record,
// keys may be absent, and the later changes of keys are no load.
int exit_code_of_load(const PipeSetting& setting, const pipe::PipeState& state) {
  if (state.records > 0) return exit_done;
  const bool reads_files = setting.given.from == PipeFlags::From::files;
  const bool has_only_rejected = state.committed.records == 0 && state.committed.rejected > 0;
  if (has_only_rejected || (state.rejected > 0 && (reads_files || !state.continues))) {
    setting.say(
        "nothing arrived, because every record was set aside. --rejected lists them, and --restart "
        "reads the whole source again");
    return reads_files || state.rejected > 0 ? exit_code_for(Fault::invalid) : exit_done;
  }
  if (!reads_files || state.committed.records > 0 || !setting.given.command.empty())
    return exit_done;
  setting.say("nothing arrived, because the files have no rows");
  return exit_code_for(Fault::invalid);
}

// Earlier runs count, because one of them may have been killed, or been repeated by a script.
int exit_code_of_run(const PipeSetting& setting, const pipe::PipeState& state) {
  const PipeFlags& given = setting.given;
  if (!state.is_finished && (!given.reads_coterie() || given.once)) return exit_try_later;
  const int code = state.is_finished ? exit_code_of_load(setting, state) : exit_done;
  const uint64_t lost = state.committed.unaccepted;
  if (code != exit_done || lost == 0) return code;
  setting.say(refusal_of_loss(fmt::format(
      "not everything has arrived: --rejected lists the {} that {} set aside",
      lost == 1 ? "record" : fmt::format("{} records", lost), lost == 1 ? "was" : "were")));
  return exit_data;
}

}  // namespace

int pipe_data(Arguments arguments) {
  std::vector<std::string> command = take_child_command(arguments);
  Flags flags(
      pipe_name,
      "Copies keys, a stream or files into PostgreSQL, a folder or Coterie, and follows their "
      "changes. However often it is stopped or killed, every record arrives once.");
  PipeFlags given(flags);
  ClusterFlags cluster(flags);
  if (const auto code = flags.parse(arguments)) return *code;
  if (const Result<void> valid = given.finish(std::move(command)); !valid)
    return report_failure(pipe_name, valid.error(), cluster.json(), exit_usage);
  cluster.set_harmful(!given.status && !given.rejected && !given.dry_run);

  std::signal(SIGXFSZ, SIG_IGN);  // a limit on the size of files is reported like a full disk
  std::signal(SIGCHLD, SIG_DFL);  // if it were ignored, the program's exit code would be lost
  std::optional<Signals> signals;
  if (given.runs()) signals.emplace();
  const std::stop_token stop = signals ? signals->stop() : std::stop_token();
  // The sink is stopped a little after the source, so that it can commit what was read.
  std::stop_source sink_stop;
  std::jthread stopper;
  const std::stop_callback on_stop(stop, [&] {
    stopper = std::jthread([&](const std::stop_token& ended) {
      recipes::waiting::pause({.stop = ended}, last_commit_time);
      sink_stop.request_stop();
    });
  });
  PipeReporter reporter(cluster.json());
  const PipeSetting setting{given, cluster, stop, sink_stop.get_token(),
                            [&](const std::string& line) { reporter.say(line); }};

  tell_of_idle_flags(setting, arguments);
  const Result<std::unique_ptr<pipe::Sink>> sink = make_pipe_sink(setting);
  if (!sink && sink.error().fault == Fault::invalid)
    return report_failure(pipe_name, sink.error(), cluster.json(), exit_usage);
  if (!sink) return pipe_failure(setting, sink.error());
  if (!given.runs()) return manage_pipe(setting, **sink);
  if (given.dry_run) {
    const Result<void> shown = show_effects_of_restart(setting, **sink);
    return shown ? exit_done : pipe_failure(setting, shown.error());
  }
  const Result<pipe::PipeState> state = run_given_pipe(setting, **sink, reporter);
  reporter.clear();
  if (!state) return pipe_failure(setting, state.error());
  reporter.end(*state);
  return exit_code_of_run(setting, *state);
}

}  // namespace coterie::cli
