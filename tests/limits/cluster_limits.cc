// The limits of clusters, and of moving data into and out of them. See limit_table.h.
#include <string>
#include <vector>

#include <boost/pfr/core.hpp>
#include <fmt/format.h>

#include "cli/local/supervisor.h"
#include "cli/serve/serve_options.h"
#include "coterie/server/connection/sync_clients/sync_clients.h"
#include "coterie/server/http/http_server.h"
#include "coterie/server/log/snapshot.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/shard/speculation/transaction_speculation.h"
#include "coterie/server/state/data/drains.h"
#include "coterie/server/state/keyspace/prefix_rules.h"
#include "coterie/server/state/state.h"
#include "tests/limits/limit_table.h"

namespace coterie::limit_table {
namespace {

// A new field needs a row if a user can meet it, and a new number here.
static_assert(boost::pfr::tuple_size_v<http::HttpLimits> == 5);

Section cluster_and_http() {
  using node::CatchUp;
  const http::HttpLimits pages;
  const node::ReplicaOptions replica;
  return {
      "Cluster and HTTP",
      "",
      {{"nodes",
        fmt::format("{}, with ids up to {}", count(cli::cluster_nodes_max),
                    count(node::node_id_max)),
        "each slows the writes of its group. More than nine are of use only with shards",
        "Settings.test_the_nodes_of_a_new_cluster Members.test_members"},
       {"nodes of `coterie up`; addresses in `listen`",
        fmt::format("{}; 8", cli::supervised_nodes_max), "",
        "Settings.test_local_nodes_and_addresses"},
       {"`election-timeout`",
        fmt::format("{} ms to {}", cli::election_timeout_least.ms(),
                    time(cli::election_timeout_most)),
        "a failover must end before a node counts as absent", "Settings.test_the_election_timeout"},
       {"time for which a node is absent",
        fmt::format("{} s", state::Limits::session_silence_ms_max / 1'000),
        "its blocked clients get `UNBLOCKED`",
        "Session.ClosedByTheLogItGoesOnInANewOneExactlyOnce"},
       {"time for which a leader is continuously busy", time(replica.busy_limit),
        "it is replaced, because an endless loop looks like work", refuses_nothing},
       {"writes in progress from one node",
        fmt::format("{}, with {}", count(state::Limits::session_window),
                    bytes(state::Limits::session_window_bytes)),
        "later ones wait, because their replies are stored until the node has them",
        refuses_nothing},
       {"log that writers add to what a follower lacks",
        fmt::format("{}, or 1/{} of the data if that is more", bytes(replica.catch_up_log_bytes),
                    CatchUp::data_per_log_byte),
        "writes slow down from half of that on, so that the follower need not start again",
        refuses_nothing},
       {"time for which that follower makes no progress",
        fmt::format("{}, doubled each time up to {}", time(CatchUp::usual_patience),
                    time(CatchUp::usual_patience * CatchUp::patience_factor_max)),
        "writes no longer wait for it", refuses_nothing},
       {"a snapshot", bytes(store::snapshot_body_bytes_max), "it is not written",
        "Snapshot.TooLargeABodyIsRefused"},
       {"the name of a zone; the grace time of a drain",
        fmt::format("{}; {} s", bytes(state::zone_bytes_max),
                    count(state::drain_grace_seconds_max)),
        "", "Settings.test_zones_and_drains"},
       {"`MAXSTALE`; the `TIMEOUT` of a stale read", "a day; a minute", "",
        "Settings.test_bounds_of_stale_reads"},
       {"HTTP connections", count(pages.connections_max),
        "the oldest idle one is closed, or else the new one",
        "HttpServerTest.ConnectionsAreLimited"},
       {"an HTTP request", bytes(pages.request_bytes_max),
        "status 431. With the [key browser](../operate/key-browser.md#large-data), the limit is 32 "
        "KiB",
        "HttpServerTest.MalformedAndOversizedRequestsAreRefused"},
       {"idle time of an HTTP connection; time for a request",
        fmt::format("{}; {}", time(pages.idle_max), time(pages.request_time_max)),
        "the connection is closed",
        "HttpServerTest.IdleConnectionsAreClosed HttpServerTest.SlowRequestsAreGivenUp"}}};
}

Section shards() {
  return {
      "Shards",
      "",
      {{"going back to an unsharded cluster", "not in place",
        "[switch to an unsharded standby](../operate/sharding.md#undo-sharding), or shrink to one "
        "data group",
        "Shards.test_the_last_group"},
       {"sharding during an import", "not possible", "", "Settings.test_sharding_during_an_import"},
       {"data groups",
        fmt::format("{}, each with up to {} copies and {} zones", count(node::groups_max),
                    node::copies_max, node::group_zones_max),
        "", "Shards.test_the_rules_of_a_group"},
       {"pinned tags",
        fmt::format("{} of {}", count(node::pins_max), bytes(node::pinned_tag_bytes_max)), "",
        "Planner.RefusesWhatCannotBeDone Shards.test_tags_and_prefixes"},
       {"[prefix rules](../operate/prefix-rules.md)",
        fmt::format("{} of {}", count(state::prefix_rules_max), bytes(state::prefix_bytes_max)),
        "none may begin with another, hold a brace or end with `*`",
        "RuleSteps.OverlappingRulesAndTooManyAreRefused Shards.test_tags_and_prefixes"},
       {"a request to one group, with the sources of its scripts",
        bytes(shard::NodeGroups::write_bytes_max), "", "GroupLink.AReplyMayBeLargerThanAFrame"},
       {"across groups: the writing commands and stored results of a transaction",
        bytes(shard::step_bytes_max),
        "they stand in one log entry. Small nodes that are nearly full allow "
        "[less](../develop/across-groups.md#limits)",
        "LargeValues.AreCombinedAsFarAsTheResultFitsIntoAnEntry"},
       {"across groups: the [keys and writes](../develop/across-groups.md#limits) of a request",
        fmt::format("one for every {} of working memory, but at least {}",
                    bytes(shard::bytes_of_locked_key / 2), count(shard::locked_keys_least)),
        "four times as many keys in a command that needs no locks",
        "SharedLimits.TheKeysOfARequestAcrossGroupsAreBounded"},
       {"across groups: the values that it fetches", "the working memory, but 32 to 512 MiB",
        "likewise", "LargeValues.AreFetchedOnlyAsFarAsMemoryAllows"},
       {"across groups: the time for which it goes on asking groups", "two minutes", "",
        "LongScripts.OutlastTheRequestTimeoutButNotTwoMinutes"},
       {"the entries of all feeds that wait to be collected",
        "half the working memory, divided among the groups of a node",
        "the readers of the feed with the most entries get `OVERTAKEN`",
        "ShardedChanges.AllOutboxesOfANodeShareTheWorkingMemory"},
       {"the entries of one transaction in one group",
        "the working memory, divided among all groups", "the feed's readers get `OVERTAKEN`",
        "ShardedChanges.OneChunkOfEachGroupFitsIntoTheWorkingMemory"},
       {"the prefixes of all feeds and views",
        "the working memory, divided among all groups, but at least 128 KiB", "`OOM`",
        "SharedLimits.ThePrefixesOfFeedsCountOnceForEachGroup"},
       {"the channels and patterns of all nodes",
        "twice the working memory, divided among the groups of a node",
        "each group keeps them all. No groups are added if the copies would take twice as much",
        "ManyGroups.test_subscriptions"},
       {"large blocked commands", "the working memory, divided among the groups of a node",
        "`OOM`. Those that one node has received may take half the working memory",
        "SharedLimits.LargeBlockedCommandsShareTheWorkingMemory"},
       {"the rows that all groups find for one search", "twice the working memory",
        "`OOM`. Each group sends as many rows as `LIMIT` skips and returns",
        "SharedLimits.TheGroupsOfASearchShareTheRoomForTheirFindings"},
       {"`INFO keyspace` in a script", "not possible", "it differs between groups",
        "Shards.test_the_keyspace_in_a_script"},
       {"at the cluster port: `SWAPDB`, `SENTINEL`, `CLUSTER FAILOVER`", "not possible",
        "use the ordinary port", "Shards.test_the_cluster_port"}}};
}

Section witnesses() {
  return {"Witnesses",
          "",
          {{"[witnesses](../operate/witness.md)", "one, beside at least two voters with data", "",
            "Witness.test_it_joins_without_a_copy_of_the_data_and_is_replaced "
            "Settings.test_a_witness_beside_one_node"},
           {"reads, writes, subscriptions and backups at a witness, or making it the leader",
            "not possible", "it holds no data", "Witness.test_it_votes_and_serves_no_data"},
           {"recovering from a witness, or changing the role of a data directory", "not possible",
            "", "Witness.test_a_wrong_flag_is_named"}}};
}

Section transfers() {
  return {
      "Backups, imports and followers",
      "",
      {{"backups that read from one node",
        fmt::format("{}, each silent for up to {}", node::backup_readers_max,
                    time(node::backup_idle_limit)),
        "a further backup gets `TRYAGAIN`, and a silent one loses its snapshot, which keeps "
        "old values in memory",
        "BackupReaders.AreBoundedAndLoseTheirPlaceWhenIdle"},
       {"a Bloom filter that is [restored into a running cluster](../operate/undo.md)", "32 MiB",
        "it is named and left out. Its bits can be set only with one `RESTORE`",
        "Restore.test_a_huge_filter_is_named"},
       {"[importing](../operate/migration.md) databases above 15, or types that Coterie lacks",
        "not possible", "`--accept-loss` leaves them out",
        "Files.test_what_does_not_fit_is_named_first_and_a_full_target_is_resumed "
        "EngineRedis8.test_arrays_are_named_and_left_out"},
       {"[exporting](../operate/export.md) Bloom filters to Redis", "not possible",
        "the hash functions differ. `--accept-loss` leaves them out, as a follower does",
        "Exports.test_losses_need_force_and_an_old_file_needs_replace "
        "AnyServer.test_what_it_cannot_hold_is_named_until_it_is_deleted"},
       {"`cluster-enabled`, `replicaof` and [some other directives](../operate/stand-in.md) in "
        "a `redis.conf`",
        "not possible", "the stand-in does not start",
        "RedisDirectives.AreRefusedWithTheirPlaceAndWithoutTheirValue"},
       {"sharding a [standby cluster](../operate/standby.md) for the first time", "not possible",
        "shard it before `coterie standby create`", "Following.test_mistakes_change_nothing"},
       {"a standby of a standby", "not possible",
        "a primary can have several standbys, and warns only when all are behind",
        "Following.test_mistakes_change_nothing"},
       {"Redis servers that [follow](../operate/followers.md) one node",
        count(server::SyncClients::sync_clients_max), "", "Settings.test_followers"},
       {"following a cluster with several data groups", "not possible",
        "one Redis follows one group", "Redis7.test_sharding_ends_it_with_a_reason"}}};
}

}  // namespace

std::vector<Section> cluster_limits() {
  return {cluster_and_http(), shards(), witnesses(), transfers()};
}

}  // namespace coterie::limit_table
