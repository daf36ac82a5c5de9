// Judges a cluster. See diagnosis.h.
#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/operate/copy_facts.h"
#include "cli/operate/diagnosis.h"
#include "cli/operate/judge.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/state/data/import_record.h"

namespace coterie::cli {

namespace {

constexpr const char* free_space_advice = "Free some space. The node resumes by itself";

class ClusterJudge : public Judge {
 public:
  explicit ClusterJudge(const ClusterFacts& cluster) : cluster_(cluster) {
    for (const NodeReport& node : cluster.nodes) {
      if (node.voter) voters_.push_back(&node);
      if (!node.failure.empty()) continue;
      answered_.push_back(&node);
      if (node.leads && (leader_ == nullptr || node.term > leader_->term)) leader_ = &node;
    }
  }

  std::vector<Finding> judge() && {
    conclude("nodes", nodes());
    conclude("majority", majority());
    conclude("zones", zones());
    if (answered_.empty()) return std::move(findings_);
    conclude("protection", protection());
    conclude("lag", lag());
    conclude("latency", latency());
    conclude("digests", digests());
    conclude("sync", disks());
    conclude("clock", clocks());
    conclude("descriptors", descriptors());
    conclude("memory", memory());
    conclude("versions", versions());
    conclude("certificates", certificates());
    conclude("backup", backup());
    conclude("erasure", erasure());
    conclude("indexes", indexes());
    conclude("eventual", backlogs());
    conclude("import", imports());
    findings_.append_range(judge_copies(best_informed().copies, cluster_.now));
    findings_.append_range(judge_shards(cluster_));
    findings_.append_range(judge_work(cluster_));
    return std::move(findings_);
  }

 private:
  void warn(uint64_t node, std::string text, std::string advice) {
    report(false, std::move(text), std::move(advice), node);
  }
  void alarm(uint64_t node, std::string text, std::string advice) {
    report(true, std::move(text), std::move(advice), node);
  }

  const NodeReport& best_informed() const { return leader_ ? *leader_ : *answered_.front(); }

  // A node that only this program cannot ask counts if any node that is ready hears it.
  bool serves(const NodeReport& node) const {
    if (node.failure.empty()) return node.ready;
    return node.runs && std::ranges::any_of(answered_, [&](const NodeReport* other) {
             return other->ready && std::ranges::count(other->unreachable, node.id) == 0;
           });
  }
  // The nodes of a sharded cluster are ready without one.
  bool control_has_leader() const {
    return leader_ != nullptr ||
           std::ranges::any_of(cluster_.shards->groups, [](const auto& group) {
             return group.is_control() && group.leader != 0;
           });
  }
  size_t needed() const { return voters_.size() / 2 + 1; }
  // Times from other machines may be absurd, and a Duration holds less than 300 years.
  Duration since(WallTime time) const {
    constexpr int64_t century_ms = int64_t{36'500} * 86'400'000;
    return milliseconds(std::clamp(cluster_.now.ms - time.ms, -century_ms, century_ms));
  }

  std::string nodes() {
    std::set<std::string> clusters;
    for (const NodeReport* node : answered_) {
      if (!node->cluster.empty()) clusters.insert(node->cluster);
    }
    if (clusters.size() > 1) {
      alarm(0, fmt::format("the nodes belong to different clusters: {}", fmt::join(clusters, ", ")),
            "Stop the nodes of the wrong cluster, and start them with an empty --data");
    }
    for (const NodeReport& node : cluster_.nodes) one_node(node);
    return fmt::format("all nodes are ready ({})", cluster_.nodes.size());
  }

  static std::string advice_for_silent(const NodeReport& node) {
    if (node.failure.find("DISKFULL") != std::string::npos) return free_space_advice;
    if (node.runs)
      return "It is running. Compare its password, TLS settings, allow-lists and --announce "
             "address "
             "with those of the others, and read its log";
    return fmt::format(
        "Start it, or check its --announce address. If it is gone for good: coterie member remove "
        "{}",
        node.id);
  }

  std::string advice_for_full(const NodeReport& node) const {
    const auto absent = std::ranges::find_if(
        voters_, [&](const NodeReport* one) { return !one->witness && !serves(*one); });
    if (!node.witness || absent == voters_.end()) return free_space_advice;
    return fmt::format(
        "It keeps the log for node {0}. Bring that node back, or if it is gone for good: coterie "
        "member remove {0}",
        (*absent)->id);
  }

  void one_node(const NodeReport& node) {
    if (!node.failure.empty())
      return alarm(node.id, "cannot be asked: " + node.failure, advice_for_silent(node));
    if (!node.ready && node.disk_full)
      return alarm(node.id, "is not ready, and its disk is full", advice_for_full(node));
    if (!node.ready) {
      return alarm(node.id, "is not ready: " + node.not_ready_reason,
                   "docs/operate/monitoring.md explains each reason");
    }
    if (!node.voter && !node.standby && !node.read_replica) {
      warn(node.id, "does not vote yet", "Wait until it has caught up before you stop a node");
    }
    if (node.draining) {
      std::string advice =
          fmt::format("When the maintenance is over: coterie drain {} --undo", node.id);
      if (!node.zone.empty())
        advice += fmt::format(". If its zone is drained: coterie drain {} --undo", node.zone);
      warn(node.id, "is drained", std::move(advice));
    }
    for (const NodeReport* other : answered_) {
      if (std::ranges::count(node.unreachable, other->id) == 0) continue;
      warn(node.id, fmt::format("has no link to node {}, which is running", other->id),
           "Check the peer port between them, its certificates, and the address in "
           "`coterie member list`");
    }
  }

  std::string latency() {
    double least_ms = 0, most_ms = 0;
    for (const NodeReport* node : answered_) {
      std::string trips;
      for (const auto& [other, time] : node->round_trips) {
        const double ms = time.seconds() * 1e3;
        least_ms = most_ms > 0 ? std::min(least_ms, ms) : ms;
        most_ms = std::max(most_ms, ms);
        trips += fmt::format("{} {:.1f} ms to node {}",
                             trips.empty() ? ". Its round trips take" : ",", ms, other);
      }
      if (!node->slow) continue;
      warn(node->id, "has much slower links or a much slower disk than the others" + trips,
           "Check its network and its disk. Meanwhile it leads only if it must");
    }
    if (most_ms == 0) return {};
    return fmt::format("round trips between the nodes take {:.2f} to {:.2f} ms", least_ms, most_ms);
  }

  // A voter that runs counts even if it is not ready: without a majority, none is.
  std::string advice_without_majority() const {
    const auto up = static_cast<size_t>(std::ranges::count_if(
        voters_, [](const NodeReport* node) { return node->failure.empty() || node->runs; }));
    std::vector<uint64_t> full;
    for (const NodeReport* node : answered_) {
      if (node->disk_full) full.push_back(node->id);
    }
    // A node that has not finished starting may not know the voters.
    if (!full.empty() && (up >= needed() || voters_.empty()))
      return fmt::format("Free some space on the full disk of node {}", fmt::join(full, ", "));
    if (up < needed())
      return "Start the missing nodes. If their disks are lost, see `coterie recover`";
    if (std::ranges::any_of(answered_, &NodeReport::just_started))
      return "Some have just started: ask again in a moment. If it lasts, check the links between "
             "them";
    return up == 1 ? "It is running: its log says what it waits for"
                   : "Enough voters are running: check the links between them";
  }

  std::string majority() {
    const auto serving = static_cast<size_t>(
        std::ranges::count_if(voters_, [&](const NodeReport* node) { return serves(*node); }));
    const std::string count =
        fmt::format("{} of {} voters{} are ready, and {} are needed", serving, voters_.size(),
                    cluster_.shards ? " of the control group" : "", needed());
    if (serving < needed()) {
      alarm(0, count, advice_without_majority());
    } else if (cluster_.shards && !control_has_leader()) {
      alarm(0, "the control group has no leader", advice_without_majority());
    } else if (serving == needed() && serving < voters_.size()) {
      alarm(0, count + ": one more failure stops " + (cluster_.shards ? "it" : "the cluster"),
            "Bring the missing voters back, or replace them, before you stop any other node");
    } else if (voters_.size() == 1) {
      warn(0, "the cluster has one voter, so it survives no failure", "Add two nodes with --join");
    } else if (voters_.size() % 2 == 0) {
      warn(0,
           fmt::format("{} voters survive no more failures than {}", voters_.size(),
                       voters_.size() - 1),
           "Add a voter, or remove one");
    }
    return count;
  }

  std::string zones() {
    std::map<std::string, size_t> serving_in;
    size_t serving = 0;
    for (const NodeReport* node : voters_) {
      if (!node->zone.empty()) serving_in[node->zone] += serves(*node) ? 1 : 0;
      serving += serves(*node) ? 1 : 0;
    }
    if (serving_in.empty() || serving < needed()) return "";
    for (const NodeReport* node : voters_) {
      if (node->zone.empty() && node->failure.empty())
        warn(node->id, "has no zone, unlike other voters", "Start it with --zone");
    }
    for (const auto& [zone, count] : serving_in) {
      if (count == 0 || serving - count >= needed()) continue;
      warn(0,
           fmt::format("losing zone {} stops the cluster: it has {} of the {} ready voters", zone,
                       count, serving),
           "Keep ready voters in three zones or more, with less than half of them in each");
    }
    return fmt::format("the cluster survives the loss of any one of its {} zones",
                       serving_in.size());
  }

  std::string protection() {
    server::Protections all;
    for (const NodeReport& node : cluster_.nodes) {
      if (!node.protection.empty()) all[NodeId(node.id)] = node.protection;
    }
    for (const auto& [node, lacking] : server::protection_gaps(all)) {
      report(std::ranges::contains(lacking, server::Safeguard::login), server::gap_text(lacking),
             server::gap_advice(lacking), node.value);
    }
    return all.size() < 2 ? "" : "no node is less protected than another";
  }

  std::string lag() {
    if (leader_ == nullptr || answered_.size() < 2) return "";
    uint64_t most = 0;
    for (const NodeReport* node : answered_) {
      const uint64_t behind = leader_->commit - std::min(leader_->commit, node->applied);
      most = std::max(most, behind);
      if (behind <= 1'000) continue;
      warn(node->id, fmt::format("is {} entries behind the leader", behind),
           "If that does not shrink, its disk or its network is too slow for the load");
    }
    return fmt::format("the slowest node is {} entries behind the leader", most);
  }

  std::string digests() {
    std::set<std::string> differences;
    std::map<std::pair<std::string, uint64_t>, std::pair<uint64_t, std::string>> first_at;
    std::set<uint64_t> groups;  // that were compared
    size_t compared = 0;
    const auto compare = [&](uint64_t node, const ReplicaDigest& own) {
      const auto& first =
          first_at.try_emplace({own.identity, own.applied}, node, own.digest).first->second;
      if (first.first == node) return;
      ++compared;
      groups.insert(own.group);
      if (first.second == own.digest) return;
      differences.insert(
          fmt::format("nodes {} and {} hold different data at index {}{}", first.first, node,
                      own.applied, cluster_.shards ? fmt::format(" of group {}", own.group) : ""));
    };
    for (const NodeReport* node : answered_) {
      if (!node->divergence.empty()) differences.insert(node->divergence);
      if (!node->digest.empty()) compare(node->id, {1, node->cluster, node->applied, node->digest});
      for (const ReplicaDigest& one : node->group_digests) compare(node->id, one);
    }
    for (const std::string& difference : differences)
      alarm(0, difference, "Follow \"Replicas that differ\" in docs/operate/troubleshooting.md");
    if (cluster_.nodes.size() < 2) return "";
    const std::string background = "the nodes' own comparisons have found no difference";
    if (first_at.empty()) return background;
    if (compared == 0) return background + "; no two nodes were at the same index just now";
    return fmt::format("{}, nor have {} comparisons of full digests{}", background, compared,
                       cluster_.shards ? fmt::format(", in {} of {} groups", groups.size(),
                                                     cluster_.shards->groups.size())
                                       : "");
  }

  void files(const NodeReport& node) {
    if (node.damaged_files > 0) {
      alarm(node.id,
            fmt::format("has damage in {} of the files that a start needs", node.damaged_files),
            "Keep it running, make sure that its disk has room, and take a backup");
    } else if (node.replaced_files > 0) {
      warn(node.id, fmt::format("has had to replace {} of its files", node.replaced_files),
           "Check that disk, and replace it if this recurs");
    }
  }

  void stored_values(const NodeReport& node) {
    if (node.damaged_values > 0) {
      alarm(node.id, fmt::format("cannot read {} of the values on its disk", node.damaged_values),
            "Make sure that its peers are up. Without peers, overwrite or delete the keys that "
            "its log names, or restore a backup");
    } else if (node.repaired_values > 0) {
      warn(node.id,
           fmt::format("has had to repair {} of the values on its disk", node.repaired_values),
           "Check that disk, and replace it if this recurs");
    }
    if (node.tiering && !node.witness && !node.tiering_in_force) {
      std::vector<uint64_t> lacking;
      for (const NodeReport* other : answered_) {
        if (!other->tiering && !other->witness && (other->voter || other->standby))
          lacking.push_back(other->id);
      }
      warn(node.id, "has tiering, but all data must still fit into memory",
           "Start every voter with `--tiering yes`" +
               (lacking.empty()
                    ? ""
                    : fmt::format(". The flag is missing on node {}", fmt::join(lacking, ", "))));
    } else if (!node.tiering && !node.witness && node.tiering_in_force) {
      warn(node.id, "was started without tiering, but the cluster has it",
           "Add `--tiering yes`. Tiering ends when no voter has that flag, and the data and "
           "maxmemory fit into memory");
    }
  }

  std::string disks() {
    Duration longest{};
    for (const NodeReport* node : answered_) {
      longest = std::max(longest, node->recent_sync);
      files(*node);
      stored_values(*node);
      if (node->disk_full) {
        alarm(node->id, "has a full disk", advice_for_full(*node));
      } else if (node->recent_sync > milliseconds(150)) {
        warn(node->id, "has recently needed " + time_in_words(node->recent_sync) + " for a sync",
             "Run `coterie doctor --data DIR` there, and look for other load on its disk");
      }
    }
    return "the longest recent sync took " + time_in_words(longest);
  }

  // Clocks are compared with the median one. This machine's clock breaks a tie.
  std::string clocks() {
    constexpr Duration tolerated = milliseconds(500);
    std::vector<std::pair<Duration, Duration>> offsets;  // each with its error
    offsets.reserve(answered_.size() + 1);
    for (const NodeReport* node : answered_)
      offsets.emplace_back(node->clock_offset, node->clock_error);
    if (offsets.size() % 2 == 0) offsets.emplace_back();
    std::ranges::sort(offsets);
    const auto [median, median_error] = offsets[offsets.size() / 2];
    const auto direction = [](Duration offset) { return offset.ns < 0 ? "behind" : "ahead of"; };
    const auto size = [](Duration offset) { return Duration{std::abs(offset.ns)}; };
    constexpr const char* advice = "Run chrony or systemd-timesyncd on all machines";
    Duration most{};
    for (const NodeReport* node : answered_) {
      const Duration offset = node->clock_offset - median;
      most = std::max(most, size(offset));
      if (size(offset) <= tolerated + node->clock_error + median_error) continue;
      warn(node->id,
           fmt::format("has a clock that is {} {} the others", time_in_words(size(offset)),
                       direction(offset)),
           advice);
    }
    if (size(median) > tolerated + median_error) {
      warn(0,
           fmt::format("the cluster's clocks are {} {} this machine's", time_in_words(size(median)),
                       direction(median)),
           advice);
    }
    log_time(median, size(median) <= tolerated + median_error);
    return "no clock is more than " + time_in_words(most) + " from the median";
  }

  // `clocks`: their median, minus this machine's clock.
  void log_time(Duration clocks, bool clocks_agree) {
    Duration ahead{};
    for (const NodeReport* node : answered_) {
      if (node->log_time_offset) ahead = std::max(ahead, *node->log_time_offset - clocks);
    }
    if (ahead <= milliseconds(node::log_time_ahead_ms_tolerated)) return;
    alarm(0,
          fmt::format("log time is {} ahead of the clocks, so keys with EXAT expire early, and "
                      "those with EX late",
                      time_in_words(ahead)),
          fmt::format("{}end COTERIE RESETTIME to any node",
                      clocks_agree ? "S" : "Set the clocks right first. If it lasts, s"));
  }

  std::string descriptors() {
    constexpr const char* advice =
        "Raise --maxclients, and the limit on open files (ulimit -n, LimitNOFILE=)";
    uint64_t least_room = UINT64_MAX;
    for (const NodeReport* node : answered_) {
      const uint64_t room = node->clients_max - std::min(node->clients, node->clients_max);
      least_room = std::min(least_room, room);
      const std::string text =
          fmt::format("has {} clients of at most {}", node->clients, node->clients_max);
      if (room < node->clients_max / 5 || node->clients_max < 1'000)
        report(room == 0, text, advice, node->id);
    }
    return fmt::format("each node has room for {} more clients", least_room);
  }

  std::string memory() {
    const NodeReport& any = best_informed();
    for (const NodeReport* node : answered_) {
      if (node->allocator_failed_calls.empty()) continue;
      warn(node->id, "has a jemalloc that does not support " + node->allocator_failed_calls,
           "Run it with jemalloc 5.3, built with the default options: it may outgrow its memory");
    }
    if (any.data_limit_bytes == 0 || cluster_.shards) return "";
    const bool has_two_limits =
        any.tiering_in_force && any.ceiling_bytes > 0 && any.ceiling_bytes < any.data_limit_bytes;
    const uint64_t allowed = has_two_limits ? any.ceiling_bytes : any.data_limit_bytes;
    std::string text =
        fmt::format("the data take {} of the {} allowed", size_in_words(any.data_bytes),
                    size_in_words(any.data_limit_bytes));
    if (has_two_limits && any.resident_data_bytes > 0) {
      text += fmt::format("; what must stay in memory takes {} of {}",
                          size_in_words(any.resident_data_bytes), size_in_words(allowed));
    }
    constexpr const char* advice =
        "Delete keys, or give the smallest node more memory, and raise maxmemory if it is set";
    if (any.memory_level == "full") alarm(0, text + ", and writes are refused", advice);
    if (any.memory_level == "nearly_full") warn(0, text, advice);
    for (const NodeReport* node : answered_) {
      if (node->witness || node->own_ceiling_bytes == 0 || node->own_ceiling_bytes >= allowed)
        continue;
      warn(node->id,
           fmt::format("can hold {} of data, but the cluster allows {}",
                       size_in_words(node->own_ceiling_bytes), size_in_words(allowed)),
           "Give it more memory, or lower maxmemory: it may run out of memory");
    }
    return text;
  }

  std::string versions() {
    std::map<std::string, std::vector<uint64_t>> nodes_with;
    uint64_t in_force = 0, known_to_all = UINT64_MAX, held_at = 0;
    for (const NodeReport* node : answered_) {
      nodes_with[fmt::format("{} (feature level {})", node->version, node->level_known)].push_back(
          node->id);
      in_force = std::max(in_force, node->level_in_force);
      known_to_all = std::min(known_to_all, node->level_known);
      held_at = std::max(held_at, node->level_held_at);
    }
    if (nodes_with.size() > 1) {
      std::vector<std::string> parts;
      parts.reserve(nodes_with.size());
      for (const auto& [version, ids] : nodes_with)
        parts.push_back(fmt::format("{} on node {}", version, fmt::join(ids, ", ")));
      warn(0, fmt::format("the versions differ: {}", fmt::join(parts, "; ")),
           "Finish the upgrade, one node at a time");
    } else if (in_force != 0 && in_force < known_to_all) {
      warn(0, fmt::format("feature level {} is in force, not {}", in_force, known_to_all),
           held_at != 0 ? "Remove feature-level-max from all nodes when you need no rollback"
                        : "It rises when all members are up and run the new version");
    }
    return "all nodes run " + nodes_with.begin()->first;
  }

  std::string certificates() {
    constexpr const char* advice =
        "Renew it (coterie certs renew) and copy the files to the node, which reloads them";
    std::optional<Duration> least;
    for (const NodeReport* node : answered_) {
      if (node->reload_failed) {
        warn(node->id, "could not load its new certificate files, and uses the old ones",
             "Its log says why. Correct the files: it cannot restart with them");
      }
      for (const CertificateFacts& certificate : node->certificates) {
        const Duration left = Duration{} - since(certificate.expires);
        least = std::min(left, least.value_or(left));
        const std::string has = "has " + certificate.what;
        if (left.ns <= 0) {
          alarm(node->id, has + " that has expired", advice);
        } else if (left < seconds(30 * 86'400)) {
          report(left < seconds(7 * 86'400), has + " that expires in " + time_in_words(left),
                 advice, node->id);
        }
      }
    }
    return least ? "the first certificate expires in " + time_in_words(*least) : "";
  }

  std::string backup() {
    std::optional<WallTime> made, verified;
    for (const NodeReport* node : answered_) {
      made = std::max(made, node->last_backup);
      verified = std::max(verified, node->last_verified_backup);
    }
    if (!verified) {
      warn(0, made ? "no backup has been verified" : "no backup is recorded",
           "Give the nodes --backup-to, or run `coterie backup` and then `coterie backup verify` "
           "with --url");
      return "";
    }
    const Duration age = std::max(Duration{}, since(*verified));
    const std::string text = "the last verified backup is " + time_in_words(age) + " old";
    if (age > seconds(2 * 86'400))
      warn(0, text, "Check the job that runs `coterie backup` and `coterie backup verify`");
    return text;
  }

  std::string erasure() {
    const auto late = std::ranges::find_if(answered_, &NodeReport::erasure_is_overdue);
    if (late == answered_.end()) return "";
    warn(0,
         "deleted data have stayed longer than erase-deleted-within allows, on these nodes: " +
             (*late)->nodes_not_erased,
         "Start or remove those that are down. On the others, see erase_waits_for in INFO "
         "persistence");
    return "";
  }

  std::string indexes() {
    for (const std::string& name : cluster_.failed_indexes) {
      alarm(0, "the index '" + name + "' did not fit into memory, and refuses all queries",
            "Make room, and then use FT.DROPINDEX and FT.CREATE");
    }
    return "";
  }

  std::string imports() {
    const std::optional<Duration> silence = best_informed().import_silence;
    if (!silence) return "";
    if (*silence <= milliseconds(node::import_silence_ms_tolerated))
      return "an import is under way";
    const char* effect =
        *silence >= milliseconds(state::ImportRecord::silence_ms_max)
            ? "the data may be incomplete, and it cannot be resumed unless clients get LOADING"
            : "expired keys are not removed or announced, and clients may be refused";
    warn(0,
         fmt::format("an unfinished import has been silent for {}, so {}", time_in_words(*silence),
                     effect),
         "Run `coterie import` again, or give it up with COTERIE IMPORT END");
    return "";
  }

  std::string backlogs() {
    for (const NodeReport* node : answered_) {
      if (!node->eventual_oldest || since(*node->eventual_oldest) <= seconds(60)) continue;
      warn(node->id,
           fmt::format("has {} EVENTUAL writes that only its own disk holds, the oldest for {}",
                       node->eventual_commands, time_in_words(since(*node->eventual_oldest))),
           "Restore its link to the majority. Do not wipe or remove it before that");
    }
    return "";
  }

  const ClusterFacts& cluster_;
  std::vector<const NodeReport*> voters_, answered_;
  const NodeReport* leader_ = nullptr;
};

}  // namespace

bool is_settling(const ClusterFacts& cluster) {
  size_t voters = 0, answering = 0, ready = 0;
  bool any_is_new = false;
  for (const NodeReport& node : cluster.nodes) {
    if (node.disk_full) return false;
    any_is_new = any_is_new || node.just_started;
    voters += node.voter ? 1 : 0;
    answering += node.voter && node.failure.empty() ? 1 : 0;
    ready += node.voter && node.ready ? 1 : 0;
  }
  if (ready <= voters / 2) return any_is_new || answering > voters / 2;
  return std::ranges::any_of(
      cluster.nodes, [](const NodeReport& node) { return node.just_started && !node.ready; });
}

std::vector<Finding> judge_cluster(const ClusterFacts& cluster) {
  return ClusterJudge(cluster).judge();
}

}  // namespace coterie::cli
