// coterie standby: keeps a second cluster up to date, and switches to it (docs/operate/standby.md).
#include <cstdio>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/verbs.h"
#include "cli/operate/diagnosis.h"
#include "cli/subcommands.h"
#include "cli/transfer/backup_flags.h"
#include "cli/transfer/standby_run.h"
#include "cli/transfer/supervision.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/warning.h"
#include "coterie/operate/backup/moment.h"
#include "coterie/operate/import/connection.h"
#include "coterie/operate/standby/feeder.h"
#include "coterie/operate/standby/lost_writes.h"
#include "coterie/operate/standby/partners.h"
#include "coterie/operate/standby/roles.h"

namespace coterie::cli {

namespace {

constexpr const char* standby_usage =
    "Keeps a second cluster, the standby, up to date with a primary, and switches to it.\n"
    "\n"
    "Usage: coterie standby VERB [OPTIONS]\n"
    "  create    make a cluster a standby: from then on it refuses writers\n"
    "  follow    copy the primary's data and changes to the standby, until SIGTERM or Ctrl-C\n"
    "  keep      the same in whichever direction the clusters' roles have, also after a switch\n"
    "  status    show how far the standby is behind\n"
    "  switch    let the two clusters trade roles, without losing a write\n"
    "  promote   let the standby take writes although its primary is lost\n"
    "  lost      list what the old primary wrote after the promoted standby's last moment\n"
    "  forget    tell a primary that it has no standby any more\n"
    "\n"
    "`coterie standby VERB --help` lists the options.\n";

int64_t lag_ms_of(const state::StandbyPosition& position) {
  return std::max<int64_t>(importer::wall_clock_ms() - position.until_ms, 0);
}

boost::json::object position_json(const state::StandbyPosition& position) {
  boost::json::object object{
      {"until", nullptr}, {"lag_ms", nullptr}, {"consistent", position.is_consistent}};
  if (position.until_ms == 0) return object;
  object["until"] = backup::time_text(position.until_ms);
  object["lag_ms"] = lag_ms_of(position);
  return object;
}

// "2026-12-26T13:26:48.259Z, 250 ms ago"
std::string until_text(const state::StandbyPosition& position) {
  return fmt::format("{}, {} ago", backup::time_text(position.until_ms),
                     time_in_words(milliseconds(lag_ms_of(position))));
}

// Empty: the data are those of one moment.
std::string inconsistency_of(const standby::Role& role) {
  if (!role.failure.empty()) return "a command of the last round has failed: " + role.failure;
  if (role.position.is_consistent || role.position.until_ms == 0) return "";
  return "a large round has not ended. Unless the standby has got all of it, older data may be "
         "incomplete too";
}

std::string with_line(const std::string& text, const std::string& line) {
  return line.empty() ? text : text + "\n" + line;
}

bool is_in_unfinished_switch(const standby::Role& role) {
  return role.position.until_ms == 0 && role.is_stopped_by_switch();
}

std::string reach_of(const standby::Role& role) {
  if (role.is_fenced())
    return "it was the primary until a forced switch, keeps its data, and is not followed";
  if (is_in_unfinished_switch(role))
    return "it was the primary until a switch stopped it, and that switch has not ended";
  if (role.position.until_ms == 0)
    return with_line("the first copy has not ended, so any key may be missing or incomplete",
                     inconsistency_of(role));
  return with_line("it has all writes until " + until_text(role.position), inconsistency_of(role));
}

std::string possible_loss(const standby::Role& role) {
  if (role.position.until_ms == 0) return reach_of(role);
  return with_line(fmt::format("writes that the primary acknowledged after {}, may be lost",
                               until_text(role.position)),
                   inconsistency_of(role));
}

int create_standby(Arguments arguments) {
  StandbyRun run("create", "Makes a cluster a standby of another. From then on it refuses writers.",
                 StandbyRun::From::required);
  bool replaces = false, undoes = false;
  run.flags.on("--replace", replaces, "also if it has data, which the follower will delete");
  run.flags.on("--undo-promotion", undoes,
               "also if it was promoted in place of this primary, and so has the newer data");
  SafeguardCheck safeguards(run.flags);
  if (const auto code = run.open(arguments)) return *code;
  if (const auto dropped = safeguards.dropped(); !dropped)
    return run.wrong(dropped.error().message);
  if (const auto same = safeguards.compare(*run.primary, *run.standby); !same)
    return run.failed(same.error());
  using enum standby::Discard;
  const Result<bool> created = standby::create_standby(*run.primary, *run.standby,
                                                       undoes     ? promotion
                                                       : replaces ? data
                                                                  : nothing);
  if (!created) return run.failed(created.error());
  return run.report(
      {{"standby", run.standby->cluster()},
       {"primary", run.primary->cluster()},
       {"changed", *created}},
      fmt::format("cluster {} is {}a standby of cluster {}. Its job or `coterie standby follow` "
                  "copies the data",
                  run.standby->cluster(), *created ? "" : "already ", run.primary->cluster()));
}

// What `follow` and `keep` have in common.
class Following {
 public:
  explicit Following(StandbyRun& run) : run_(run), safeguards_(run.flags), progress_(run.who()) {
    run.flags.text("--interval", "DURATION", interval_, "between two rounds");
  }

  // After the flags are parsed. The options refer to this object.
  Result<standby::FollowOptions> options() {
    COTERIE_CHECK(safeguards_.dropped());
    COTERIE_TRY(interval, positive_duration("--interval", interval_));
    standby::FollowOptions options{.interval = interval};
    options.check = std::bind_front(&SafeguardCheck::watch, &safeguards_);
    options.note = [this](const std::string& text) {
      progress_.clear();
      std::fputs(fmt::format("{}: {}\n", run_.who(), text).c_str(), stderr);
    };
    options.progress = [this](std::string_view verb, uint64_t bytes, std::string_view where) {
      if (progress_.due())
        progress_.show(fmt::format("{}: {} {}", where, verb, backup_size_text(bytes)));
    };
    catch_stop_signals();
    return options;
  }
  Result<void> may_create() const { return safeguards_.compare(*run_.primary, *run_.standby); }
  void end() { progress_.clear(); }

 private:
  StandbyRun& run_;
  std::string interval_ = "250ms";
  SafeguardCheck safeguards_;
  Progress progress_;
};

int follow_primary(Arguments arguments) {
  StandbyRun run("follow",
                 "Copies the primary's data and changes to its standby, until SIGTERM or Ctrl-C.",
                 StandbyRun::From::required);
  Following following(run);
  if (const auto code = run.open(arguments)) return *code;
  const Result<standby::FollowOptions> options = following.options();
  if (!options) return run.wrong(options.error().message);
  const auto end = standby::Feeder(*run.primary, *run.standby, *options).run();
  following.end();
  if (!end) return run.failed(end.error());
  using enum standby::Feeder::End;
  return run.report({{"promoted", *end != stopped}},
                    *end == promoted ? "the standby has been promoted, so following has ended"
                    : *end == stopped
                        ? "stopped. The standby keeps its data, and goes on refusing writers"
                        : "stopped. The standby has been promoted, and the old primary "
                          "will take writes too if it returns");
}

int keep_partners(Arguments arguments) {
  StandbyRun run(
      "keep",
      "Keeps one of two clusters a standby of the other, through every switch, until "
      "SIGTERM or Ctrl-C. Nodes with --standby-of run it. An empty cluster becomes the standby.",
      StandbyRun::From::required, {"the other cluster", "this cluster"});
  Following following(run);
  Supervision supervision(run.flags);
  if (const auto code = run.open(arguments)) return *code;
  supervision.begin();
  Result<standby::FollowOptions> options = following.options();
  if (!options) return run.wrong(options.error().message);
  options->health = std::bind_front(&Supervision::report, &supervision);
  options->is_job_of_standby = supervision.is_on();
  const Result<void> done = standby::Partners(*run.standby, *run.primary, *options, [&] {
                              return following.may_create();
                            }).run();
  following.end();
  return done ? run.report({}, "stopped") : run.failed(done.error());
}

int show_standby(Arguments arguments) {
  StandbyRun run("status", "Shows how far a standby is behind its primary.",
                 StandbyRun::From::absent);
  std::string limit_text = "1m";
  run.flags.text("--max-lag", "DURATION", limit_text, "exit with 1 if it is further behind");
  run.cluster->set_harmful(false);
  if (const auto code = run.open(arguments)) return *code;
  const Result<Duration> limit = positive_duration("--max-lag", limit_text);
  if (!limit) return run.wrong(limit.error().message);
  if (const auto reached = run.standby->connect(); !reached) return run.failed(reached.error());
  const Result<standby::Role> role = run.standby->role();
  if (!role) return run.failed(role.error());
  const std::string cluster = run.standby->cluster();
  if (!role->is_standby()) {
    return run.report({{"cluster", cluster}, {"primary", nullptr}},
                      fmt::format("cluster {} takes writes, and is no standby", cluster), exit_no);
  }
  const state::StandbyPosition& position = role->position;
  boost::json::object object = position_json(position);
  object["cluster"] = cluster;
  object["primary"] = role->primary;
  object["fenced"] = role->is_fenced();
  return run.report(
      object,
      fmt::format("cluster {} is a standby of cluster {}\n{}", cluster, readable(role->primary),
                  reach_of(*role)),
      position.is_consistent && lag_ms_of(position) <= limit->ms() ? exit_done : exit_no);
}

bool has_standby_job(standby::ClusterLink& cluster) {
  const Result<importer::InfoFields> info = cluster.info();
  return info && info->contains("standby_job_node");
}

int switch_to_standby(Arguments arguments) {
  StandbyRun run("switch",
                 "Stops the primary's writers, waits for the follower, and promotes the standby. "
                 "The primary becomes its standby.",
                 StandbyRun::From::required);
  if (const auto code = run.open(arguments)) return *code;
  catch_stop_signals();  // so that the primary can be opened again
  const Result<standby::Switched> done = standby::switch_roles(*run.primary, *run.standby);
  if (!done) return run.failed(done.error());
  for (const std::string& node : done->silent_nodes) {
    client::warn(fmt::format(
        "{} has not answered. If it has writes of EVENTUAL in its backlog, they will fail", node));
  }
  const std::string outcome =
      done->was_done ? "the clusters have been switched already"
                     : fmt::format("switched: no write was lost, and writes paused for {}",
                                   time_in_words(done->pause));
  return run.report(
      {{"primary", run.standby->cluster()},
       {"standby", run.primary->cluster()},
       {"changed", !done->was_done},
       {"pause_ms", done->pause.ms()}},
      fmt::format("{}\ncluster {} takes the writes{}", outcome, run.standby->cluster(),
                  has_standby_job(*run.standby) || has_standby_job(*run.primary)
                      ? ", and the other one follows it"
                      : ". Start `coterie standby follow` with --from and --url exchanged"));
}

std::string fate_of_old_primary(StandbyRun& run) {
  if (!run.primary)
    return "The standby's job or its follower stops the old primary as soon as that answers";
  const Result<bool> fenced = standby::fence_old_primary(*run.primary, *run.standby);
  if (!fenced) {
    return "The old primary could not be stopped, so keep all clients away from it: " +
           fenced.error().message;
  }
  const Result<standby::Role> role = run.primary->role();
  return role && role->is_standby()
             ? "The old primary refuses writers"
             : "The cluster in --from was not replaced by it, and is unchanged";
}

int promote_standby(Arguments arguments) {
  StandbyRun run("promote",
                 "Lets a standby take writes without asking its primary. If that still runs, use "
                 "`coterie standby switch`.",
                 StandbyRun::From::optional);
  bool accepts_loss = false, keeps_primary = false;
  run.flags.on("--keep-primary", keeps_primary,
               "leave the primary open to writers, as for a drill: the two become independent");
  run.flags.on("--accept-loss", accepts_loss, "do it. Otherwise only say what may be lost");
  if (const auto code = run.open(arguments)) return *code;
  if (const auto reached = run.standby->connect(); !reached) return run.failed(reached.error());
  const Result<standby::Role> role = run.standby->role();
  if (!role) return run.failed(role.error());
  const std::string cluster = run.standby->cluster();
  if (!role->is_standby()) {
    const bool fences = accepts_loss && role->promotion && run.primary && !keeps_primary;
    return run.report({{"cluster", cluster}, {"changed", false}},
                      fmt::format("cluster {} takes writes already{}", cluster,
                                  fences ? ". " + fate_of_old_primary(run) : ""));
  }
  if (run.primary && run.primary->connect() && run.primary->cluster() != role->primary)
    return run.failed({Fault::refused, "--from does not name the primary of this standby"});
  const Result<standby::Role> last =
      accepts_loss ? standby::promote_standby(*run.standby, !keeps_primary) : role;
  if (!last) return run.failed(last.error());
  boost::json::object object = position_json(last->position);
  object["cluster"] = cluster;
  object["changed"] = accepts_loss;
  if (!accepts_loss)
    return run.report(
        object, possible_loss(*last) + "\nnothing was changed: --accept-loss promotes the standby",
        exit_no);
  return run.report(
      object, fmt::format("{}\ncluster {} takes writes. {}", possible_loss(*last), cluster,
                          keeps_primary ? "So does its former primary" : fate_of_old_primary(run)));
}

Result<standby::Mirror> mirror_of(standby::ClusterLink& cluster) {
  COTERIE_TRY(reader, cluster.connect());
  Result<standby::Mirror> mirror =
      standby::Mirror::load(*reader, [](uint64_t) { return Result<void>(); });
  if (!mirror) return cluster.named(mirror.error());
  return mirror;
}

Result<state::Promotion> promotion_over(standby::ClusterLink& old, standby::ClusterLink& promoted) {
  COTERIE_CHECK(old.connect());
  COTERIE_TRY(role, promoted.role());
  COTERIE_TRY(of_old, old.role());
  if (!role.promotion || role.promotion->primary != old.cluster()) {
    return fail(Fault::refused,
                "the cluster in --url has no record of a promotion in place of that in --from");
  }
  if (of_old.is_standby() && !of_old.is_fenced() && !of_old.is_stopped_by_switch())
    return fail(Fault::refused,
                "the old primary follows the new one, and has given its own writes up");
  return *role.promotion;
}

int list_lost_writes(Arguments arguments) {
  StandbyRun run("lost",
                 "Lists the keys that the old primary changed after the last moment of the standby "
                 "that was promoted in its place.",
                 StandbyRun::From::required, {"the old primary", "the new primary"});
  run.cluster->set_harmful(false);
  if (const auto code = run.open(arguments)) return *code;
  const Result<state::Promotion> promotion = promotion_over(*run.primary, *run.standby);
  if (!promotion) return run.failed(promotion.error());
  const Result<standby::Mirror> old = mirror_of(*run.primary);
  if (!old) return run.failed(old.error());
  const Result<standby::Mirror> promoted = mirror_of(*run.standby);
  if (!promoted) return run.failed(promoted.error());
  boost::json::array keys;
  uint64_t count = 0;
  standby::each_lost_write(
      old->groups(), promoted->groups(), *promotion, [&](const standby::LostWrite& write) {
        ++count;
        const char* change = write.is_deletion ? "deleted" : "written";
        const std::string key = readable(write.key, write.key.size());
        if (run.cluster->json()) {
          keys.push_back({{"db", write.db},
                          {"key", key},
                          {"change", change},
                          {"conflict", write.is_rewritten}});
        } else {
          fmt::print("{}  db {}  {}{}\n", change, write.db, key,
                     write.is_rewritten ? "  (also written at the new primary)" : "");
        }
      });
  const std::string until = backup::time_text(promotion->position.until_ms);
  return run.report({{"after", until}, {"keys", std::move(keys)}},
                    fmt::format("the old primary changed {} key{} after {}", count,
                                count == 1 ? "" : "s", until));
}

int forget_standby(Arguments arguments) {
  StandbyRun run("forget",
                 "Tells a primary that its standby is gone for good, so that it stops warning.",
                 StandbyRun::From::absent, {"", "the primary"});
  if (const auto code = run.open(arguments)) return *code;
  if (const Result<void> done = run.standby->record_standby(0); !done)
    return run.failed(done.error());
  return run.report({{"cluster", run.standby->cluster()}},
                    fmt::format("cluster {} expects no standby", run.standby->cluster()));
}

}  // namespace

int manage_standby(Arguments arguments) {
  const Result<int> code = run_named_verb(arguments,
                                          {{"create", create_standby},
                                           {"follow", follow_primary},
                                           {"keep", keep_partners},
                                           {"status", show_standby},
                                           {"switch", switch_to_standby},
                                           {"promote", promote_standby},
                                           {"lost", list_lost_writes},
                                           {"forget", forget_standby}},
                                          standby_usage);
  if (code) return *code;
  return wrong_backup_flags("coterie standby", code.error().message,
                            std::ranges::count(arguments, "--json") > 0);
}

}  // namespace coterie::cli
