// docs/reference/limits.md is written from the limits in the code, each with its reason. The test
// fails when the page is stale or when a limit of one of the structs below has no row; with
// COTERIE_REWRITE=1 it writes the page anew.
#include <string>
#include <string_view>
#include <vector>

#include <boost/pfr/core.hpp>
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cli/serve/serve_options.h"
#include "coterie/base/entry.h"
#include "coterie/base/reply.h"
#include "coterie/base/test_golden.h"
#include "coterie/server/connection/commands/traits.h"
#include "coterie/server/connection/context/settings.h"
#include "coterie/server/connection/pubsub/redirects.h"
#include "coterie/server/connection/pubsub/tracking.h"
#include "coterie/server/connection/services/other_nodes.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/http/http_server.h"
#include "coterie/server/log/snapshot.h"
#include "coterie/server/net/options/net_options.h"
#include "coterie/server/node/eventual/eventual_writes.h"
#include "coterie/server/node/replica/key_reports.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/node/requests/session.h"
#include "coterie/server/raft/io.h"
#include "coterie/server/serve/client_listener.h"
#include "coterie/server/state/acl/rules.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/commands/geo_query.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/scripts.h"
#include "coterie/server/state/data/subscriber_counts.h"
#include "coterie/server/state/data/view_leases.h"
#include "coterie/server/state/eventual/eventual_marks.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/format/work_limits.h"
#include "coterie/server/state/json/path/path.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/requests/fence.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/values/paged_string.h"
#include "coterie/server/state/values/stream.h"

namespace coterie {
namespace {

struct Limit {
  std::string_view what;
  std::string value;
  std::string beyond;
  std::string_view why;
};
struct Group {
  std::string_view title, note;
  std::vector<Limit> limits;
};

std::string bytes(uint64_t value) {
  constexpr std::string_view units[] = {"bytes", "KiB", "MiB", "GiB", "TiB"};
  size_t unit = 0;
  for (; value >= 1'024 && value % 1'024 == 0 && unit < 4; value /= 1'024) ++unit;
  return fmt::format("{} {}", value, units[unit]);
}

std::string count(uint64_t value) {
  std::string text = std::to_string(value);
  for (size_t at = text.size(); at > 3;) text.insert(at -= 3, ",");
  return text;
}

std::string time(Duration value) { return fmt::format("{} s", value.seconds()); }

const server::ConnectionLimits clients;
const server::ClientLimits sockets;
const http::HttpLimits http_limits;
const node::SessionOptions session;
const raft::Options raft_options;
const world::PeerLimits peers;

Group requests() {
  return {
      "One request",
      "Redis accepts strings up to 512 MiB and requests up to 1 GiB. Coterie's limits are lower "
      "because a write is a log entry, which every node receives, syncs and applies in one piece "
      "while other clients wait.",
      {{"a request, including its headers", bytes(clients.request.request_bytes_max),
        "protocol error, and the connection is closed", "it must fit into a log entry"},
       {"a log entry", bytes(entry_bytes_max), "cannot happen, because requests are smaller",
        "a follower with a slow disk must store it within an election timeout"},
       {"an argument, or an element of a collection", bytes(state::Limits::value_bytes_max),
        "error, nothing is changed", "it is one allocation, which is copied when it changes"},
       {"a string built with `SETBIT`, `SETRANGE` or `APPEND`",
        bytes(state::PagedString::bytes_max), "error, nothing is changed",
        "as in Redis: 2^32 bits"},
       {"vertices of `BYPOLYGON`", count(state::geo::polygon_vertices_max), "error",
        "each nearby member is tested against every edge"},
       {"arguments", "as many as fit into a request", "", "each takes at least six bytes"},
       {"a reply",
        "the [working memory](../operate/memory.md#the-ceiling), which is at most " +
            bytes(reply_bytes_max),
        "error", "it is built in one piece, which blocks the node"},
       {"data that a transaction or script adds beyond the memory limit", "a quarter of the limit",
        "[`OOM`](operate/request-memory.md)", "every node must survive it"},
       {"an inline command or a header line", bytes(clients.request.inline_bytes_max),
        "protocol error, and the connection is closed", "as in Redis"},
       {"a request before `AUTH`",
        fmt::format("{} elements of {}", clients.request.unauthenticated_elements_max,
                    bytes(clients.request.unauthenticated_bulk_bytes_max)),
        "protocol error, and the connection is closed", "as in Redis"},
       {"the commands of a transaction", bytes(clients.transaction_bytes_max), "`EXEC` is refused",
        "they must fit into one log entry, together with the watched keys"},
       {"memory for a transaction's queued commands", bytes(clients.transaction_memory_max),
        "`EXEC` is refused", "each small command has overhead"},
       {"a query to another node, or its answer (`PUBSUB`, `CLIENT LIST`)",
        bytes(node::question_bytes_max), "error", "the same link also carries the log"},
       {"distinct queries to other nodes in a transaction",
        count(server::questions_per_transaction_max), "each further query gets an error",
        "all nodes work on them at once"},
       {"watched keys",
        fmt::format("{}, {} of names", count(clients.watched_max),
                    bytes(clients.watched_bytes_max)),
        "`WATCH` is refused, and so is the following `EXEC`", "`EXEC` carries them into the log"},
       {"keys evicted by one log entry",
        fmt::format("{}, {} of names", count(state::Evictor::keys_max),
                    bytes(state::Evictor::key_bytes_max)),
        "the next entry evicts the rest", "a turn must stay short"},
       {"names of read keys that are reported to other nodes per turn",
        bytes(node::KeyReports::report_bytes_max),
        "other nodes do not count the remaining reads for eviction",
        "the links are needed for the log"},
       {"databases", count(state::databases), "error", "the default of Redis"}}};
}

Group scripts() {
  using script::Limits;
  const std::string cache = fmt::format("{}, {}", count(state::ScriptCache::scripts_max),
                                        bytes(state::ScriptCache::bytes_max));
  return {
      "Scripts",
      "Every node runs each [script](../develop/scripts.md#budgets), and serves no clients "
      "meanwhile.",
      {{"steps of a call",
        count(state::default_cluster_settings(feature_level_known).script_steps_max),
        "error, and the script is rolled back",
        "a script must terminate; set by `script-steps-max`"},
       {"a script's heap; its reply",
        fmt::format("{}; {}", bytes(Limits::heap_bytes_max), bytes(Limits::heap_bytes_max)),
        "error, and the script is rolled back",
        "memory is needed for data; at most the working memory"},
       {"the source of a script", bytes(Limits::source_bytes_max), "error",
        "other clients wait while it is compiled"},
       {"compiling a script, or running the body of a library",
        fmt::format("{} steps, {}", count(Limits::load_steps_max), bytes(Limits::load_bytes_max)),
        "error", "each call copies that memory"},
       {"nesting of replies, JSON, MessagePack, patterns", count(Limits::nesting_max), "error",
        "each level uses stack space"},
       {"scripts cached by `SCRIPT LOAD`", cache, "the least recently used script is evicted",
        "clients load a script again on `NOSCRIPT`"},
       {"scripts cached by `EVAL`", cache, "the least recently used script is evicted",
        "some programs generate a new script for every call"},
       {"all libraries", bytes(state::Libraries::bytes_max), "error",
        "their dump must fit into a request"}}};
}

Group connections() {
  return {
      "Clients",
      "At a limit that the node can clear by itself, the client waits. At a limit that only the "
      "client can clear, the node closes the connection and logs the reason. Nodes with little "
      "memory have lower limits on bytes, and [memory pressure](../operate/memory.md#the-governor) "
      "lowers those of all clients together further. See [flow "
      "control](../internals/ARCHITECTURE.md#flow-control).",
      {{"connected clients", count(clients.clients_max),
        "`max number of clients reached`, and the connection is closed",
        "as in Redis; set by `maxclients`, and reduced if the open file limit is too low"},
       {"replies that a client has not read", bytes(clients.output_bytes_max),
        "the connection is closed",
        "Redis has no limit unless one is configured, and can run out of memory"},
       {"messages that a subscriber has not read", bytes(clients.output_bytes_subscribed_max),
        "the connection is closed", "it must exceed the largest message; Redis allows 32 MB"},
       {"input sent after a blocked `BLPOP`", bytes(clients.blocked_input_bytes_max),
        "the connection is closed", "the command may block forever"},
       {"unread replies and queued transactions of all clients", bytes(clients.clients_bytes_max),
        "the client that uses the most is disconnected",
        "memory is needed for data; set by `maxmemory-clients`, as a size or a share of "
        "`maxmemory`"},
       {"the same, while `maxmemory-clients` is not set", "about a sixth of the node's memory",
        "above half of it or 256 MiB, clients that are behind wait until they have read. At the "
        "limit, clients with large replies take turns. An eighth above it, all wait",
        "a client that keeps reading gets all its replies"},
       {"unread replies up to which a client is not behind", bytes(clients.output.free_bytes), "",
        "small replies do not wait for large ones"},
       {"time that commands wait for a client that reads nothing; if it cannot send more either",
        fmt::format("{}; {}", time(clients.output.pause_max), time(clients.output.standstill_max)),
        "they are executed as far as there is room",
        "it may read only after it has written its whole pipeline"},
       {"time that clients wait for room while none becomes free",
        time(clients.output.standstill_max),
        "the largest clients are disconnected, first those that do not read",
        "a few clients must not stop a node"},
       {"replies that are expected for one connection", bytes(clients.output.window_bytes),
        "later commands wait",
        "judged by its recent replies. A sudden burst of writes, scripts or transactions with "
        "large replies can still overrun a slow client"},
       {"incomplete requests of all clients", bytes(clients.input.total_bytes_max),
        "one large request is read at a time",
        "many clients that begin large requests must not fill the memory"},
       {"time for that large request to arrive completely", time(clients.input.turn_max),
        "error, and the connection is closed", "other large requests wait for it"},
       {"size up to which an incomplete request is always read", bytes(clients.input.free_bytes),
        "", "small requests never wait for large ones"},
       {"commands in progress on one connection",
        fmt::format("{}, {}", count(clients.unanswered_max), bytes(clients.unanswered_bytes_max)),
        "later ones wait", "one client's pipeline must not block the others"},
       {"commands in progress on all connections", bytes(clients.pending_bytes_max),
        "the node stops reading from clients until half are answered",
        "the log cannot take more at once"},
       {"input read from a connection but not yet executed", bytes(clients.held_input_bytes_max),
        "the node stops reading from that connection", "the rest waits at the client"},
       {"commands of one connection per turn", count(clients.commands_per_turn_max),
        "the rest waits for the next turn", "other connections are served first"},
       {"held-back commands of all connections that resume per turn",
        count(clients.commands_resumed_per_turn_max), "the rest waits for the next turn",
        "a turn must stay short"},
       {"a value of `CONFIG SET`", bytes(server::parameter_bytes_max), "refused",
        "no parameter needs more"},
       {"a name given with `CLIENT SETNAME` or `SETINFO`", bytes(clients.name_bytes_max), "refused",
        "it is shown in every `CLIENT LIST`"},
       {"time that a command waits for a majority", time(session.request_timeout),
        "`CLUSTERDOWN` or `UNKNOWN`", "set by `--request-timeout`"}}};
}

Group subscriptions() {
  return {
      "Subscriptions and client-side caching",
      "",
      {{"channels and patterns of a client",
        fmt::format("{}, counting each as its name plus {} bytes",
                    bytes(clients.subscription_bytes_max), server::subscription_overhead),
        "`SUBSCRIBE` is refused", "enough for about a million"},
       {"distinct channels and patterns of a node",
        fmt::format("{}, counting each as its name plus {} bytes",
                    bytes(clients.subscribed_names_bytes_max),
                    state::SessionSubscribers::overhead_bytes),
        "`SUBSCRIBE` to a new one is refused",
        "every node stores the channels and patterns of all nodes, so a node also has at most its "
        "share of the [working memory](operate/request-memory.md)"},
       {"worst-case steps to match a channel against the patterns",
        count(state::SubscriberCounts::match_steps_max), "`PUBLISH` is refused",
        "every node does the matching"},
       {"invalidations queued for a client of another node",
        bytes(server::Redirects::waiting_bytes_max), "all keys are invalidated instead",
        "the same link also carries the log"},
       {"keys tracked for client-side caching",
        fmt::format("{}, {}", count(server::Settings{}.tracking_table_max_keys),
                    bytes(server::Settings{}.tracking_table_bytes_max)),
        "the oldest are invalidated", "as in Redis; set by `tracking-table-max-keys`"},
       {"prefixes that a client tracks",
        fmt::format("{}, {} each", count(server::Tracking::prefixes_max),
                    bytes(server::Tracking::prefix_bytes_max)),
        "refused", "every changed key is compared with them"},
       {"invalidations queued behind a pending reply", bytes(server::Tracking::delayed_bytes_max),
        "all keys are invalidated instead", "the reply may take a long time"}}};
}

Group client_sockets() {
  return {"Client sockets",
          "[Handshakes](secure/tls.md#limits) have limits of their own, and you can set more "
          "for [users "
          "and addresses](../secure/quotas.md).",
          {{"input received from a connection per turn", bytes(sockets.read_bytes_max),
            "the rest waits for the next turn", "it takes one system call"},
           {"output sent to a connection per turn", bytes(sockets.send_bytes_each),
            "the connection gets a share of the pool in the next row, if that is more",
            "a large reply must not delay the others"},
           {"pool of output per turn, shared equally by connections with more to send",
            bytes(sockets.send_bytes_shared),
            "the rest waits for the next turn. A connection whose backlog exceeds the pool is sent "
            "that much by itself",
            "a subscriber that keeps reading must not reach its output limit"},
           {"time spent processing received input per turn", time(sockets.hand_over_time_max),
            "the rest waits for the next turn", "heartbeats must not wait"},
           {"time without progress while a half-closed client reads its replies",
            time(sockets.linger), "the connection is closed", "the client has stopped reading"},
           {"time for which a search goes on when its client has closed its side",
            time(sockets.search_linger), "the connection is closed", "the client may be gone"},
           {"time for a client to read its last reply when the node disconnects it",
            time(sockets.drain), "the connection is closed",
            "without this wait it might see a reset instead of the error"},
           {"connections that are given this time", count(sockets.draining_max),
            "further ones are closed immediately", "each uses a file descriptor"}}};
}

Group work() {
  using state::WorkLimits;
  return {
      "Work of one command",
      "",
      {{"`LCS`: the length of one string; the product of both lengths",
        fmt::format("{}; {}", bytes(WorkLimits::lcs_cells_max / WorkLimits::lcs_length_least),
                    count(WorkLimits::lcs_cells_max)),
        "refused", "time and memory grow with the product"},
       {"`SORT`: names and values that `BY` and `GET` look up",
        fmt::format("{}, counting {} extra per lookup", bytes(WorkLimits::sort_lookups_bytes_max),
                    bytes(WorkLimits::sort_lookup_bytes)),
        "refused", "each element can name the same large value"},
       {"`RESTORE`: the number of elements, fields and values; their total size",
        fmt::format("{}; {}", count(WorkLimits::restored_strings_max),
                    bytes(WorkLimits::restored_bytes_max)),
        "refused", "a small payload can expand to a huge value"}}};
}

Group data() {
  using state::Limits;
  const state::ClusterSettings& defaults = state::default_cluster_settings();
  return {
      "Data kept for clients",
      "",
      {{"`ONCE`: stored replies per client", count(Limits::once_replies_max),
        "retries of the lowest numbers get `ONCEEXPIRED`", "more than a client has in progress"},
       {"`ONCE`: idle time of a client",
        fmt::format("{} h", Limits::once_silence_ms_max / 3'600'000),
        "its replies are dropped, and retries get `ONCEEXPIRED`",
        "longer than clients keep retrying"},
       {"`ONCE`: stored replies of all clients",
        bytes(Limits::once_bytes_max) + ", or the memory for names if that is less",
        "the user who has the most loses the replies of its longest-idle client; a client that "
        "takes more than half loses its own first",
        "they are in memory and in snapshots"},
       {"`ONCE`: clients with stored replies",
        count(Limits::once_clients_max) +
            ", or as many as fit into a sixteenth of the memory limit",
        "the user who has the most loses the replies of its longest-idle client",
        "they are in memory and in snapshots"},
       {"`ONCE`: memory for client names",
        bytes(static_cast<uint64_t>(defaults.once_memory)) + ", 11 to 19 bytes each",
        fmt::format("the oldest name is forgotten if it is older than {} s. Otherwise a new name "
                    "gets `ONCEFULL`, once its user's "
                    "[reserve](develop/clients.md#how-long-once-remembers) is used up",
                    defaults.once_retention),
        "set by `once-memory` and `once-retention`; at most a quarter of the memory limit"},
       {"`ONCE`: a client's name", bytes(Limits::once_client_bytes_max), "refused",
        "they are in memory and in snapshots"},
       {"users",
        count(state::Users::users_max) + ", with rules of " + bytes(state::Users::bytes_max) +
            " together",
        "refused",
        "they are in memory and in snapshots, and `ACL LOAD` puts all of them into one entry"},
       {"one user",
        count(state::acl::user_words_max) + " rules of " + bytes(state::acl::user_bytes_max) +
            " together, " + count(state::acl::selectors_max) + " selectors, patterns of " +
            bytes(state::acl::pattern_bytes_max) + ", a name of " +
            bytes(state::acl::name_bytes_max),
        "refused", "each request is checked against them"},
       {"matching the keys and channels of one request against a user's patterns",
        count(state::acl::Pattern::steps_max) + " steps", "`NOPERM`",
        "a prefix pattern costs one step for each name; a pattern with a `*` before its end costs "
        "up to its length times that of the name"},
       {"`FENCE`: individually tracked resources",
        bytes(static_cast<uint64_t>(defaults.fence_memory)) + ", 11 to 19 bytes each",
        "the oldest is dropped, and its token becomes the minimum for untracked resources with the "
        "same prefix",
        "set by `fence-memory`; at most an eighth of the memory limit"},
       {"`FENCE`: prefixes with their own minimum token", count(state::FenceTable::families_max),
        "further prefixes share one minimum", "they are never dropped"},
       {"`FENCE`: a resource's name", bytes(Limits::fence_resource_bytes_max), "refused",
        "they are in memory and in snapshots"},
       {"expired keys removed per log entry",
        count(Limits::expired_removed_per_entry_max) +
            ", plus two for each change that a large entry makes",
        "later entries remove the rest",
        "an entry must apply quickly, and expired data is already invisible"},
       {"expired hash fields removed per log entry",
        count(Limits::expired_fields_removed_per_entry_max) +
            ", plus two for each change that a large entry makes",
        "later entries remove the rest",
        "an entry must apply quickly, and expired data is already invisible"},
       {"a snapshot", bytes(store::snapshot_body_bytes_max), "the snapshot is not written",
        "more than any machine's memory"}}};
}

Group eventual() {
  return {"Writes of EVENTUAL",
          "",
          {{"one command", bytes(node::eventual_command_bytes_max), "refused",
            "the backlog is in memory too"},
           {"the backlog of a node", bytes(node::NodeParameters().eventual_backlog_bytes_max),
            "`BACKLOGFULL`", "set by `eventual-backlog-max`"},
           {"failed writes that are listed", count(state::EventualMarks::failures_max),
            "the oldest is dropped", "they are in memory and in snapshots"}}};
}

Group streams() {
  return {
      "Streams",
      "",
      {{"fields and values of an entry", bytes(state::StreamEntries::entry_bytes_max), "refused",
        "they are one allocation; Redis allows 1 GiB"},
       {"a block of entries", bytes(state::StreamBlockSize::bytes_max), "a new block is started",
        "removing an entry copies its block; `stream-node-max-bytes` sets a lower limit"},
       {"groups of a stream", count(state::StreamGroups::groups_max), "refused",
        "each snapshot frame iterates over them"},
       {"the name of a group, consumer or producer", bytes(state::stream_name_bytes_max), "refused",
        "it is compared for each entry"},
       {"`IDMP`: messages remembered per producer, and their age",
        fmt::format("{}, {} s", count(state::StreamProducers::messages_max),
                    count(state::StreamProducers::duration_s_max)),
        "`XCFGSET` is refused", "as in Redis"}}};
}

Group documents() {
  return {"JSON documents",
          "",
          {{"arrays and objects within each other", count(state::json::depth_max),
            "error, nothing is changed", "as in Redis"},
           {"the [estimate](../formats/document.md#the-estimate-of-memory) of a document",
            bytes(state::JsonValue::content_bytes_max), "error, nothing is changed",
            "its text must fit into a reply"},
           {"a string or a name in a document", bytes(state::json::string_bytes_max),
            "error, nothing is changed", "it is one allocation"},
           {"JSON values in the arguments of a command", count(state::json::parsed_nodes_max),
            "error, nothing is changed", "every node parses them in one piece"},
           {"steps of a command, for its [paths](json-paths.md) and its work on their matches",
            count(state::json::PathLimits::steps_max) +
                ", or one for each 16 bytes of the [working memory](../operate/memory.md)",
            "error, nothing is changed", "a path can select a value many times"}}};
}

Group changes() {
  using state::Feed;
  using state::ViewLeases;
  return {
      "Feeds and views",
      "",
      {{"[feeds](../data/feeds.md)",
        count(state::Feeds::feeds_max) + ", and a quarter of that for one restricted user",
        "`FEED CREATE` is refused", "each write is compared with all of them"},
       {"prefixes of a feed", count(Feed::prefixes_max), "`FEED CREATE` is refused", "the same"},
       {"the name or a prefix of a feed", bytes(Feed::name_bytes_max), "`FEED CREATE` is refused",
        "the same"},
       {"the entries of a feed", bytes(Feed().max_bytes) + " by default (`MAXBYTES`)",
        "the oldest are dropped, and their readers get `OVERTAKEN`",
        "a slow reader must not stop the writers"},
       {"open [views](../data/views.md)",
        count(ViewLeases::views_max) + ", and a quarter of that for one user",
        "`VIEW OPEN` is refused", "their leases are replicated"}}};
}

Group statistics() {
  using server::SlowCommand;
  return {
      "Statistics",
      "",
      {{"`slowlog-max-len`", count(server::slow_log_length_max), "refused",
        "the entries are in memory"},
       {"a command in the slow log",
        fmt::format("{} words of {}", SlowCommand::words_max, bytes(SlowCommand::word_bytes_max)),
        "truncated", "as in Redis"},
       {"arguments in a line of `MONITOR`", bytes(server::Recorder::monitored_bytes_max),
        "truncated", "escaping them blocks the node"},
       {"`LATENCY` spikes per event", count(server::LatencySpikes::samples_max),
        "the oldest is dropped", "as in Redis"},
       {"codes in `INFO errorstats`", count(server::CommandStatistics::error_codes_max),
        "the rarest is counted as `ERR`", "scripts can invent codes"},
       {"names in `COMMAND INFO` and `DOCS`", count(server::commands_named_max), "refused",
        "each adds kilobytes to the reply, and there are not that many commands"}}};
}

Group cluster() {
  using state::Limits;
  return {
      "Cluster and HTTP",
      "Handshakes on the peer port have [limits of their "
      "own](../secure/peer-tls.md#strangers-on-the-peer-port).",
      {{"nodes of a cluster", count(cli::cluster_nodes_max), "refused",
        "all are members of one group, so each slows its writes. More than nine are of use only "
        "with [shards](../operate/sharding.md)"},
       {"idle time of a node's session",
        fmt::format("{} s", Limits::session_silence_ms_max / 1'000),
        "the session is closed, and that node's blocked clients get `UNBLOCKED`",
        "longer than a node needs to come back"},
       {"writes in progress from one node",
        fmt::format("{}, {}", count(Limits::session_window), bytes(Limits::session_window_bytes)),
        "later ones wait", "their replies are stored until the node has received them"},
       {"unacknowledged entries sent to a follower",
        fmt::format("{}, {} messages", bytes(raft_options.in_flight_bytes_max),
                    raft_options.in_flight_messages_max),
        "later ones wait in the log", "a slow follower must not fill the leader's memory"},
       {"log in the memory of a node", bytes(node::ReplicaOptions().memory_log_bytes),
        "older entries are read from the disk", "the memory is for the data"},
       {"log that writers may add to what a follower lacks",
        fmt::format("{}, or 1/{} of the data if that is more",
                    bytes(node::ReplicaOptions().catch_up_log_bytes),
                    node::CatchUp::data_per_log_byte),
        "writes are slowed above half the limit, and wait at the limit",
        "the follower must not have to start again"},
       {"time that a follower may make no progress",
        fmt::format("{}, doubled each time up to {}", time(node::CatchUp::usual_patience),
                    time(node::CatchUp::usual_patience * node::CatchUp::patience_factor_max)),
        "writes no longer wait for it", "a minority must not stop the cluster"},
       {"time that a node may be continuously busy", time(node::ReplicaOptions().busy_limit),
        "the node counts as stuck, and is replaced if it is the leader",
        "an endless loop looks like work"},
       {"`--election-timeout`",
        fmt::format("{} ms to {}", cli::election_timeout_least.ms(),
                    time(cli::election_timeout_most)),
        "refused", "a failover must end before sessions are closed"},
       {"frames queued for another node", bytes(peers.queue_bytes_max),
        "the link is closed and reconnected", "room for the largest frame"},
       {"sessions", count(Limits::sessions_max), "no further session is opened",
        "enough for one per node, plus recently ended ones"},
       {"backups that read from one node; time between the requests of each",
        fmt::format("{}; {}", node::backup_readers_max, time(node::backup_idle_limit)),
        "`TRYAGAIN`; its snapshot is released", "a frozen copy keeps old values in memory"},
       {"HTTP connections", count(http_limits.connections_max),
        "the oldest idle connection is closed, or the new one if none is idle",
        "enough for health checks and monitoring"},
       {"an HTTP request", bytes(http_limits.request_bytes_max), "status 431",
        "only GET requests are served"},
       {"idle time of an HTTP connection; time for a request",
        fmt::format("{}; {}", time(http_limits.idle_max), time(http_limits.request_time_max)),
        "the connection is closed", "each uses a file descriptor"}}};
}

// A field that is added to one of these wants a row above, and a new number here.
static_assert(boost::pfr::tuple_size_v<server::ConnectionLimits> == 23);
static_assert(boost::pfr::tuple_size_v<server::ClientLimits> == 10);
static_assert(boost::pfr::tuple_size_v<http::HttpLimits> == 5);

std::string page() {
  std::string text =
      "# Limits\n\nA request that exceeds a limit is refused with an error that names the limit, "
      "unless the table says otherwise.\nA *turn* is one iteration of a node's event loop. A test "
      "generates this page from\nthe code: `COTERIE_REWRITE=1 build/release/limits_test`.\n";
  for (const Group& group :
       {requests(), connections(), subscriptions(), client_sockets(), data(), eventual(), work(),
        scripts(), streams(), documents(), changes(), statistics(), cluster()}) {
    text += fmt::format("\n## {}\n\n", group.title);
    if (!group.note.empty()) text += fmt::format("{}\n\n", group.note);
    text += "| what | limit | when exceeded | reason |\n|---|---|---|---|\n";
    for (const Limit& limit : group.limits)
      text +=
          fmt::format("| {} | {} | {} | {} |\n", limit.what, limit.value, limit.beyond, limit.why);
  }
  return text;
}

TEST(LimitsReference, IsUpToDate) { expect_golden("docs/reference/limits.md", page()); }

}  // namespace
}  // namespace coterie
