// coterie standby: keeps a second cluster up to date, and switches to it (docs/operate/standby.md).
#include <csignal>
#include <cstdio>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/verbs.h"
#include "cli/operate/cluster_flags.h"
#include "cli/operate/diagnosis.h"
#include "cli/subcommands.h"
#include "cli/transfer/backup_flags.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/warning.h"
#include "coterie/operate/backup/cluster_source.h"
#include "coterie/operate/backup/moment.h"
#include "coterie/operate/import/connection.h"
#include "coterie/operate/standby/feeder.h"
#include "coterie/operate/standby/roles.h"
#include "coterie/server/connection/access/protection.h"

namespace coterie::cli {

namespace {

using standby::ClusterLink;

constexpr const char* standby_usage =
    "Keeps a second cluster, the standby, up to date with a primary, and switches to it.\n"
    "\n"
    "Usage: coterie standby VERB [OPTIONS]\n"
    "  create    make a cluster a standby: from then on it refuses writers\n"
    "  follow    copy the primary's data and changes to the standby, until SIGTERM or Ctrl-C\n"
    "  status    show how far the standby is behind\n"
    "  switch    let the two clusters trade roles, without losing a write\n"
    "  promote   let the standby take writes although its primary is lost\n"
    "\n"
    "`coterie standby VERB --help` lists the options.\n";

// The flags that all verbs have, and the links to the clusters that they name.
class StandbyRun {
 public:
  StandbyRun(std::string_view verb, const std::string& summary, bool has_primary)
      : flags(fmt::format("coterie standby {}", verb), summary + " --url names the standby."),
        who_(fmt::format("coterie standby {}", verb)),
        has_primary_(has_primary) {
    if (has_primary) {
      flags.text("--from", "URL,...", from_,
                 "nodes of the primary. The login flags apply to both clusters");
      flags.text("--from-password-file", "FILE", from_login_.password_file,
                 "if the primary has another password");
      flags.text("--from-cacert", "FILE", from_login_.ca_file, "if it has another authority");
      flags.text("--from-cert", "FILE", from_login_.cert_file,
                 "if it needs another client certificate");
      flags.text("--from-key", "FILE", from_login_.key_file, "the key of that certificate");
    }
    flags.text("--patience", "DURATION", patience_, "how long to wait for a cluster");
    cluster.emplace(flags, ClusterFlags::Use::importing);
  }

  // None: the links exist, and have not connected yet. Otherwise the exit code.
  std::optional<int> open(Arguments arguments) {
    if (const auto code = flags.parse(arguments)) return code;
    if (has_primary_ && from_.empty())
      return wrong("name the primary with --from redis://HOST:PORT");
    const Result<Duration> patience = positive_duration("--patience", patience_);
    if (!patience) return wrong(patience.error().message);
    Result<std::vector<client::RedisUrl>> urls = cluster->urls();
    if (urls)
      standby.emplace("the standby", standby_source_.emplace(*urls, &stop_requests), *patience);
    if (urls && has_primary_) urls = urls_of_primary(urls->front());
    if (!urls)
      return report_failure(who_, urls.error(), cluster->json(), exit_code_for_login(urls.error()));
    if (has_primary_)
      primary.emplace("the primary", primary_source_.emplace(*urls, &stop_requests), *patience);
    std::signal(SIGPIPE, SIG_IGN);
    return std::nullopt;
  }

  const std::string& who() const { return who_; }
  int wrong(const std::string& mistake) const {
    return wrong_backup_flags(who_, mistake, cluster->json());
  }
  int failed(const Error& error) const {
    const bool is_no = error.fault == Fault::not_found;
    return report_failure(who_, {error.fault, error.message + login_advice(error)}, cluster->json(),
                          is_no ? exit_no : exit_code_for(error.fault));
  }
  int report(const boost::json::object& object, const std::string& text,
             int code = exit_done) const {
    fmt::print("{}\n", cluster->json() ? boost::json::serialize(object) : text);
    return code;
  }

  Flags flags;
  std::optional<ClusterFlags> cluster;
  std::optional<ClusterLink> primary, standby;

 private:
  // What neither the URL nor a flag of its own says is as for the standby.
  Result<std::vector<client::RedisUrl>> urls_of_primary(const client::RedisUrl& of_standby) {
    const bool has_password = !of_standby.password.empty() || !from_login_.password_file.empty();
    auto given = client::parse_redis_urls(from_, {.has_password = has_password});
    if (!given) return fail(Fault::invalid, "--from: " + given.error().message);
    if (std::ranges::any_of(*given, &client::RedisUrl::database))
      return fail(Fault::invalid, "--from: all databases are copied: leave out the number");
    drop_client_options(*given);
    const std::pair<const char*, std::string&> files[] = {{"--cacert", from_login_.ca_file},
                                                          {"--cert", from_login_.cert_file},
                                                          {"--key", from_login_.key_file}};
    for (const auto& [flag, file] : files) {
      if (file.empty() && flags.given(flag) && from_.starts_with("rediss:"))
        file = flags.value(flag);
    }
    COTERIE_TRY(urls, from_login_.apply(*given));
    for (client::RedisUrl& url : urls) {
      if (url.user.empty()) url.user = of_standby.user;
      if (!url.password.empty()) continue;
      url.password = of_standby.password;
      url.password_file = of_standby.password_file;
    }
    return urls;
  }

  const std::string who_;
  std::optional<backup::ClusterSource> primary_source_, standby_source_;
  const bool has_primary_;
  std::string from_, patience_ = "30s";
  GivenLogin from_login_{"--from-"};
};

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
  return "the last round has not ended, so a key or a transaction may be incomplete";
}

std::string with_line(const std::string& text, const std::string& line) {
  return line.empty() ? text : text + "\n" + line;
}

bool is_in_unfinished_switch(const standby::Role& role) {
  return role.position.until_ms == 0 && role.is_stopped_by_switch();
}

std::string reach_of(const standby::Role& role) {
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

// The safeguards that some member has, and those that some member lacks.
struct ClusterSafeguards {
  uint32_t has = 0, lacks = 0;
};

Result<ClusterSafeguards> safeguards_at(ClusterLink& cluster) {
  COTERIE_TRY(node, cluster.connect());
  const std::string_view words[] = {"COTERIE", "STATUS"};
  const Result<resp::Value> reply = node->ask(words);
  if (!reply) {
    cluster.disconnect();
    return cluster.named(reply.error());
  }
  boost::json::error_code error;
  const boost::json::value status = boost::json::parse(reply->text, error);
  const boost::json::value* members = status.find_pointer("/members", error);
  if (members == nullptr || !members->is_array())
    return cluster.named({Fault::refused, readable(reply->text, 400)});
  ClusterSafeguards found;
  for (const boost::json::value& member : members->get_array()) {
    for (const server::SafeguardWords& one : server::safeguards) {
      const auto* has = member.find_pointer(fmt::format("/protection/{}", one.key), error);
      if (has != nullptr && has->is_bool())
        (has->get_bool() ? found.has : found.lacks) |= bit_of(one.safeguard);
    }
  }
  if (members->get_array().size() == 1)
    found.lacks &=
        ~(bit_of(server::Safeguard::peer_tls) | bit_of(server::Safeguard::peer_allow_list));
  return found;
}

// The flag --drop-safeguards, and the comparison that it relaxes.
class SafeguardCheck {
 public:
  explicit SafeguardCheck(StandbyRun& run) : run_(run) {
    run.flags.text("--drop-safeguards", "NAME,...", given_,
                   "safeguards of the primary that it may lack, such as audit_log; all: every one");
  }

  Result<uint32_t> dropped() const { return server::parse_safeguards(given_); }

  // REQUIRES: dropped()
  Result<uint32_t> lacked() {
    COTERIE_TRY(of_primary, safeguards_at(*run_.primary));
    COTERIE_TRY(of_standby, safeguards_at(*run_.standby));
    return of_primary.has & of_standby.lacks & ~*dropped();
  }
  static Error refusal(uint32_t gap) {
    return {Fault::refused, server::lack_text("the standby", gap, "the primary has")};
  }

  // A gap must outlast the patience, because users protect the standby only once they are copied.
  Result<void> watch() {
    const Instant now = run_.primary->source().now();
    if (now < compare_at_) return {};
    compare_at_ = now + std::min(seconds(5), run_.primary->patience());
    const Result<uint32_t> gap = lacked();
    if (!gap) return {};  // the next round deals with a cluster that does not answer
    if (*gap != 0 && now >= end_at_) return std::unexpected(refusal(*gap));
    end_at_ = *gap == 0 ? Instant::never() : std::min(end_at_, now + run_.primary->patience());
    return {};
  }

 private:
  StandbyRun& run_;
  std::string given_;
  Instant compare_at_{INT64_MIN}, end_at_ = Instant::never();
};

int create_standby(Arguments arguments) {
  StandbyRun run("create", "Makes a cluster a standby of another. From then on it refuses writers.",
                 true);
  bool replaces = false;
  run.flags.on("--replace", replaces, "also if it has data, which the follower will delete");
  SafeguardCheck safeguards(run);
  if (const auto code = run.open(arguments)) return *code;
  if (const auto dropped = safeguards.dropped(); !dropped)
    return run.wrong(dropped.error().message);
  if (const Result<uint32_t> gap = safeguards.lacked(); !gap || *gap != 0)
    return run.failed(gap ? SafeguardCheck::refusal(*gap) : gap.error());
  const Result<bool> created = standby::create_standby(*run.primary, *run.standby, replaces);
  if (!created) return run.failed(created.error());
  return run.report(
      {{"standby", run.standby->cluster()},
       {"primary", run.primary->cluster()},
       {"changed", *created}},
      fmt::format(
          "cluster {} is {}a standby of cluster {}. `coterie standby follow` copies the data",
          run.standby->cluster(), *created ? "" : "already ", run.primary->cluster()));
}

int follow_primary(Arguments arguments) {
  StandbyRun run("follow",
                 "Copies the primary's data and changes to its standby, until SIGTERM or Ctrl-C.",
                 true);
  std::string interval_text = "250ms";
  run.flags.text("--interval", "DURATION", interval_text, "between two rounds");
  SafeguardCheck safeguards(run);
  if (const auto code = run.open(arguments)) return *code;
  if (const auto dropped = safeguards.dropped(); !dropped)
    return run.wrong(dropped.error().message);
  const Result<Duration> interval = positive_duration("--interval", interval_text);
  if (!interval) return run.wrong(interval.error().message);
  Progress progress(run.who());
  standby::FollowOptions options{.interval = *interval};
  options.check = [&] { return safeguards.watch(); };
  options.note = [&](const std::string& text) {
    progress.clear();
    std::fputs(fmt::format("{}: {}\n", run.who(), text).c_str(), stderr);
  };
  options.progress = [&](std::string_view verb, uint64_t bytes, std::string_view where) {
    if (progress.due())
      progress.show(fmt::format("{}: {} {}", where, verb, backup_size_text(bytes)));
  };
  catch_stop_signals();
  const auto end = standby::Feeder(*run.primary, *run.standby, std::move(options)).run();
  progress.clear();
  if (!end) return run.failed(end.error());
  const bool is_promoted = *end == standby::Feeder::End::promoted;
  return run.report({{"promoted", is_promoted}},
                    is_promoted
                        ? "the standby has been promoted, so following has ended"
                        : "stopped. The standby keeps its data, and goes on refusing writers");
}

int show_standby(Arguments arguments) {
  StandbyRun run("status", "Shows how far a standby is behind its primary.", false);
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
  return run.report(
      object,
      fmt::format("cluster {} is a standby of cluster {}\n{}", cluster, readable(role->primary),
                  reach_of(*role)),
      position.is_consistent && lag_ms_of(position) <= limit->ms() ? exit_done : exit_no);
}

int switch_to_standby(Arguments arguments) {
  StandbyRun run("switch",
                 "Stops the primary's writers, waits for the follower, and promotes the standby. "
                 "The primary becomes its standby.",
                 true);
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
  return run.report({{"primary", run.standby->cluster()},
                     {"standby", run.primary->cluster()},
                     {"changed", !done->was_done},
                     {"pause_ms", done->pause.ms()}},
                    fmt::format("{}\ncluster {} takes the writes. Send the clients there, and "
                                "start `coterie standby follow` with --from and --url exchanged",
                                outcome, run.standby->cluster()));
}

int promote_standby(Arguments arguments) {
  StandbyRun run("promote",
                 "Lets a standby take writes without asking its primary. If that still runs, use "
                 "`coterie standby switch`.",
                 false);
  bool accepts_loss = false;
  run.flags.on("--accept-loss", accepts_loss, "do it. Otherwise only say what may be lost");
  if (const auto code = run.open(arguments)) return *code;
  if (const auto reached = run.standby->connect(); !reached) return run.failed(reached.error());
  const Result<standby::Role> role = run.standby->role();
  if (!role) return run.failed(role.error());
  const std::string cluster = run.standby->cluster();
  if (!role->is_standby())
    return run.report({{"cluster", cluster}, {"changed", false}},
                      fmt::format("cluster {} takes writes already", cluster));
  const Result<standby::Role> last = accepts_loss ? standby::promote_standby(*run.standby) : role;
  if (!last) return run.failed(last.error());
  boost::json::object object = position_json(last->position);
  object["cluster"] = cluster;
  object["changed"] = accepts_loss;
  if (!accepts_loss)
    return run.report(
        object, possible_loss(*last) + "\nnothing was changed: --accept-loss promotes the standby",
        exit_no);
  return run.report(object, fmt::format("{}\ncluster {} takes writes. Keep all clients away from "
                                        "the old primary, which does not know that",
                                        possible_loss(*last), cluster));
}

}  // namespace

int manage_standby(Arguments arguments) {
  const Result<int> code = run_named_verb(arguments,
                                          {{"create", create_standby},
                                           {"follow", follow_primary},
                                           {"status", show_standby},
                                           {"switch", switch_to_standby},
                                           {"promote", promote_standby}},
                                          standby_usage);
  if (code) return *code;
  return wrong_backup_flags("coterie standby", code.error().message,
                            std::ranges::count(arguments, "--json") > 0);
}

}  // namespace coterie::cli
