// coterie backup verify: restores every chain into memory, and names what is damaged.
#include <algorithm>
#include <cstdio>

#include <boost/json.hpp>
#include <fmt/format.h>
#include <sys/resource.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/transfer/backup_flags.h"
#include "cli/transfer/supervision.h"
#include "coterie/operate/backup/cluster_source.h"
#include "coterie/operate/backup/node_finder.h"
#include "coterie/operate/backup/stream.h"

namespace coterie::cli {

namespace {

constexpr std::string_view verify_command = "coterie backup verify";

struct Verified {
  backup::Chain chain;
  backup::Verdict verdict;
  // It is what an interrupted backup or removal has left, and a whole chain follows it.
  bool left_over = false;

  bool fails() const { return !verdict.problems.empty() && !left_over; }
};

Result<std::vector<Verified>> verify_stream(const std::string& from,
                                            const backup::Reading& reading) {
  backup::Reading checking = reading;
  checking.needs_keys = false;
  COTERIE_TRY(loaded, load_stream(from, checking));
  Verified one;
  one.chain = {.name = loaded.snapshot.chain, .manifest = loaded.snapshot, .head = loaded.snapshot};
  one.verdict = {{}, loaded.snapshot.position, loaded.keys(), loaded.digests_compared};
  return std::vector{one};
}

Result<std::vector<Verified>> verify_chains(const std::string& from, const std::string& only,
                                            const backup::Reading& reading) {
  COTERIE_TRY(stored, open_backup(from, only));
  std::vector<Verified> all;
  for (backup::Chain& chain : stored.chains) {
    auto verdict = backup::verify(*stored.store, chain, reading);
    if (!verdict)
      return fail(verdict.error().fault,
                  fmt::format("{}: {}", chain.name, verdict.error().message));
    const std::string manifest = backup::part_name(chain.name, backup::PartKind::manifest);
    // The retention of a running backup may have removed it meanwhile.
    const auto again = stored.store->open(manifest);
    const bool unlisted = !again && again.error().fault == Fault::not_found;
    const Result<void> marked =
        unlisted ? Result<void>() : backup::mark_chain(*stored.store, chain, verdict->problems);
    if (!marked && !verdict->problems.empty()) {
      fmt::print(stderr,
                 "{}: {} could not be marked as damaged ({}). Backups will go on with it unless "
                 "they are given --full\n",
                 verify_command, chain.name, marked.error().message);
    }
    all.push_back({std::move(chain), *std::move(verdict), unlisted});
  }
  bool whole_one_follows = false;
  for (auto one = all.rbegin(); one != all.rend(); ++one) {
    one->left_over = one->left_over && whole_one_follows;
    whole_one_follows = whole_one_follows || one->verdict.problems.empty();
  }
  return all;
}

// Only a backup of the cluster at `urls` counts for it.
Result<void> record_verification(const std::vector<client::RedisUrl>& urls,
                                 const std::vector<Verified>& all) {
  backup::ClusterSource source(urls);
  COTERIE_TRY(node, backup::NodeFinder(source).connect());
  int64_t until_ms = 0;
  for (const Verified& one : all) {
    if (one.verdict.problems.empty() && one.chain.head.left_out.empty() &&
        one.chain.manifest->cluster == node.about.cluster)
      until_ms = std::max(until_ms, one.chain.end_ms());
  }
  if (until_ms > 0) return node.reader.record(true, until_ms);
  return fail(Fault::invalid,
              fmt::format("no whole chain is a backup of cluster {}, to which {} belongs",
                          node.about.cluster.text(), node.reader.address()));
}

void print_verdicts(const std::vector<Verified>& all) {
  for (const auto& [chain, verdict, left_over] : all) {
    if (verdict.problems.empty()) {
      fmt::print("{}: verified from {} to {}; keys: {}, digests compared: {}\n", chain.name,
                 backup::time_text(chain.begin_ms()), backup::time_text(chain.end_ms()),
                 verdict.keys, verdict.digests_compared);
      if (!chain.head.left_out.empty()) fmt::print("  {}\n", left_out_text(chain.head));
      continue;
    }
    fmt::print("{}: {}\n", chain.name,
               left_over ? "incomplete, and replaced by a later chain" : "FAILED");
    for (const std::string& problem : verdict.problems) fmt::print("  {}\n", problem);
    fmt::print("  {}\n", backup::restorable_text(chain, verdict.restorable));
  }
  if (all.back().fails())
    fmt::print("the newest chain is not whole: take a new backup with `coterie backup --full`\n");
}

boost::json::object verdict_json(const Verified& one) {
  boost::json::value restorable;
  if (const auto& last = one.verdict.restorable) {
    const int64_t until_ms = one.verdict.problems.empty() ? one.chain.end_ms() : last->stamp_ms;
    restorable = {{"index", last->index.value},
                  {"until", backup::time_text(until_ms)},
                  {"until_ms", until_ms}};
  }
  return {{"chain", one.chain.name},
          {"ok", one.verdict.problems.empty()},
          {"problems", boost::json::value_from(one.verdict.problems)},
          {"restorable", restorable},
          {"keys", one.verdict.keys},
          {"digests_compared", one.verdict.digests_compared}};
}

}  // namespace

int verify_backup(Arguments arguments) {
  Flags flags(std::string(verify_command),
              "Restores each chain of a backup into memory, and compares the data with the digests "
              "that the server has recorded.");
  std::string from, chain;
  flags.text("--from", "PLACE", from,
             "a directory, s3://BUCKET/PREFIX, a file, or - for standard input");
  flags.text("--chain", "NAME", chain, "verify only this chain");
  const BackupKeyFlags key_flags(flags);
  ClusterFlags cluster(flags, ClusterFlags::Use::administration);
  cluster.set_harmful(false);
  Supervision supervision(flags);
  flags.epilogue(
      "Only with --url is a cluster contacted: it records the time of the verified backup. The "
      "exit "
      "code is 65 if a chain is damaged.");
  if (const auto code = flags.parse(arguments)) return *code;
  supervision.begin();
  if (supervision.is_on()) ::setpriority(PRIO_PROCESS, 0, 10);
  const bool json = cluster.json();
  if (from.empty()) return wrong_backup_flags(verify_command, "name the backup with --from", json);
  if (backup::is_stream(from) && flags.given("--chain")) {
    return wrong_backup_flags(
        verify_command,
        "--chain needs a directory or a bucket: a file or a pipe holds one snapshot", json);
  }
  std::optional<std::vector<client::RedisUrl>> urls;
  if (flags.given("--url")) {
    const auto given = cluster.urls();
    if (!given)
      return report_failure(verify_command, given.error(), json,
                            exit_code_for_login(given.error()));
    urls = *given;
  } else {
    warn_of_connection_flags(flags, "without --url");
  }
  const auto keys = key_flags.read();
  if (!keys) return report_failure(verify_command, keys.error(), json);
  Progress progress{std::string(verify_command)};
  const backup::Reading reading = reading_with(keys->get(), progress);
  const auto all =
      backup::is_stream(from) ? verify_stream(from, reading) : verify_chains(from, chain, reading);
  progress.clear();
  if (!all) return report_failure(verify_command, all.error(), json);
  const bool ok = std::ranges::none_of(*all, &Verified::fails);
  const Result<void> recorded = urls ? record_verification(*urls, *all) : Result<void>();
  if (json) {
    boost::json::array chains;
    for (const Verified& one : *all) chains.push_back(verdict_json(one));
    fmt::print("{}\n", boost::json::serialize(boost::json::object{
                           {"ok", ok}, {"recorded", urls && recorded}, {"chains", chains}}));
  } else {
    print_verdicts(*all);
  }
  if (!recorded) {
    fmt::print(stderr, "{}: the cluster has not recorded the verification: {}\n", verify_command,
               recorded.error().message);
  }
  if (!ok && supervision.is_on()) {
    const auto last = std::ranges::find_if(all->rbegin(), all->rend(), &Verified::fails);
    fmt::print(stderr, "{}\n", last->verdict.problems.front());
  }
  if (!ok) return exit_data;
  // Whoever names a cluster wants to know that this is a backup of it.
  if (recorded) return exit_done;
  return exit_code_for(recorded.error().fault);
}

}  // namespace coterie::cli
