// docs/limits.md is written from the limits in the code, each with its reason. The test
// fails when the page is stale or when a limit of one of the structs below has no row; with
// COTERIE_REWRITE=1 it writes the page anew.
#include <string>
#include <string_view>
#include <vector>

#include <boost/pfr/core.hpp>
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cli/serve_options.h"
#include "coterie/base/entry.h"
#include "coterie/base/reply.h"
#include "coterie/base/test_golden.h"
#include "coterie/server/connection/command_traits.h"
#include "coterie/server/connection/other_nodes.h"
#include "coterie/server/connection/recorder.h"
#include "coterie/server/connection/redirects.h"
#include "coterie/server/connection/settings.h"
#include "coterie/server/connection/tracking.h"
#include "coterie/server/http/http_server.h"
#include "coterie/server/log/snapshot.h"
#include "coterie/server/net/net_options.h"
#include "coterie/server/node/key_reports.h"
#include "coterie/server/node/replica.h"
#include "coterie/server/node/session.h"
#include "coterie/server/raft/io.h"
#include "coterie/server/serve/client_listener.h"
#include "coterie/server/state/commands/geo_query.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/fence.h"
#include "coterie/server/state/data/scripts.h"
#include "coterie/server/state/data/subscriber_counts.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/format/work_limits.h"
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
      "Redis takes strings up to 512 MiB and requests up to 1 GiB. Here a write is an entry of "
      "the log, which every node receives, syncs and applies in one piece while the others wait.",
      {{"a request, its headers included", bytes(clients.request.request_bytes_max),
        "protocol error, closed", "fits into an entry of the log"},
       {"an entry of the log", bytes(entry_bytes_max), "never reached: see above",
        "a follower on a slow disk must take it within an election timeout"},
       {"an argument; an element of a collection", bytes(state::Limits::value_bytes_max),
        "error, nothing is changed", "one piece of memory: it is copied when it changes"},
       {"a string that grows in parts (`SETBIT`, `SETRANGE`, `APPEND`)",
        bytes(state::PagedString::bytes_max), "error, nothing is changed",
        "as in Redis: 2^32 bits"},
       {"vertices of `BYPOLYGON`", count(state::geo::polygon_vertices_max), "error",
        "each place nearby is compared with all edges"},
       {"arguments", "as many as fit", "", "six bytes each, at least"},
       {"a reply", bytes(reply_bytes_max) + ", or a quarter of the [memory ceiling](memory.md)",
        "error", "it is built in one piece, and holds up the node meanwhile"},
       {"what a transaction or script adds beyond the memory limit", "a quarter of the limit",
        "[`OOM`](memory.md#what-one-request-may-do)", "every node must survive it"},
       {"an inline command, a header line", bytes(clients.request.inline_bytes_max),
        "protocol error, closed", "as in Redis"},
       {"before `AUTH`",
        fmt::format("{} elements of {}", clients.request.unauthenticated_elements_max,
                    bytes(clients.request.unauthenticated_bulk_bytes_max)),
        "protocol error, closed", "as in Redis"},
       {"`MULTI` to `EXEC`", bytes(clients.transaction_bytes_max), "`EXEC` is refused",
        "one entry of the log, with the watched keys"},
       {"the same in memory, until `EXEC`", bytes(clients.transaction_memory_max),
        "`EXEC` is refused", "many small commands take more than their bytes"},
       {"a question to another node, or its answer (`PUBSUB`, `CLIENT LIST`)",
        bytes(node::question_bytes_max), "error", "the link carries the log too"},
       {"different ones in a transaction", count(server::questions_per_transaction_max),
        "each further one is answered with an error", "all nodes work on them at once"},
       {"watched keys",
        fmt::format("{}, {} of names", count(clients.watched_max),
                    bytes(clients.watched_bytes_max)),
        "`WATCH` is refused, and so is the `EXEC` behind it", "`EXEC` carries them into the log"},
       {"keys evicted by one entry",
        fmt::format("{}, {} of names", count(state::Evictor::keys_max),
                    bytes(state::Evictor::key_bytes_max)),
        "the rest by the next", "a turn stays short"},
       {"names of read keys told to other nodes in a turn",
        bytes(node::KeyReports::report_bytes_max), "the rest do not count there for eviction",
        "the links are for the log"},
       {"databases", count(state::databases), "error", "as Redis unless configured"}}};
}

Group scripts() {
  using script::Limits;
  const std::string cache = fmt::format("{}, {}", count(state::ScriptCache::scripts_max),
                                        bytes(state::ScriptCache::bytes_max));
  return {
      "Scripts",
      "Every node runs a [script](scripts.md#budgets), and answers nothing meanwhile.",
      {{"steps of a call",
        count(state::default_cluster_settings(feature_level_known).script_steps_max),
        "error, it is undone", "it must end; `script-steps-max` sets it"},
       {"its memory; its reply",
        fmt::format("{}; {}", bytes(Limits::heap_bytes_max), bytes(Limits::heap_bytes_max)),
        "error, it is undone", "memory is for data; at most a quarter of the memory ceiling"},
       {"a source", bytes(Limits::source_bytes_max), "error",
        "it is compiled while the others wait"},
       {"compiling it, and the body of a library",
        fmt::format("{} steps, {}", count(Limits::load_steps_max), bytes(Limits::load_bytes_max)),
        "error", "each call copies that memory"},
       {"nesting of replies, JSON, MessagePack, patterns", count(Limits::nesting_max), "error",
        "it takes stack"},
       {"scripts of `SCRIPT LOAD`", cache, "the least recently used is forgotten",
        "clients load a script again on `NOSCRIPT`"},
       {"scripts of `EVAL`", cache, "the least recently used is forgotten",
        "programs that write data into sources"},
       {"all libraries", bytes(state::Libraries::bytes_max), "error",
        "their dump must fit into a request"}}};
}

Group connections() {
  return {
      "Clients",
      "What the node frees by itself makes a client wait; what only the client can free ends its "
      "connection, with a log line ([why](ARCHITECTURE.md#flow-control)).",
      {{"clients at once", count(clients.clients_max), "`max number of clients reached`, closed",
        "as in Redis; `maxclients` sets it, and it is lower where the process may open fewer "
        "files"},
       {"replies that a client has not read", bytes(clients.output_bytes_max), "closed",
        "Redis has no limit unless one is configured, and can run out of memory"},
       {"messages that a subscriber has not read", bytes(clients.output_bytes_subscribed_max),
        "closed", "more than the largest message; Redis: 32 MB"},
       {"sent behind a waiting `BLPOP`", bytes(clients.blocked_input_bytes_max), "closed",
        "it may wait for ever"},
       {"all that waits for clients to read or to say `EXEC`", bytes(clients.clients_bytes_max),
        "the client with the most is closed",
        "memory is for data; `maxmemory-clients` sets it, also as a share of `maxmemory`"},
       {"incomplete requests of all clients", bytes(clients.input.total_bytes_max),
        "one large request is read at a time",
        "many clients that begin large requests must not fill the memory"},
       {"for that one to be complete", time(clients.input.turn_max), "error, closed",
        "the others wait for it"},
       {"an incomplete request that is always read", bytes(clients.input.free_bytes), "",
        "small requests never wait for large ones"},
       {"commands of a connection under way",
        fmt::format("{}, {}", count(clients.unanswered_max), bytes(clients.unanswered_bytes_max)),
        "later ones wait", "a pipeline of one client must not hold up the others"},
       {"commands of all connections under way", bytes(clients.pending_bytes_max),
        "clients are not read until half is answered", "the log cannot take more at once"},
       {"read from a connection and not begun", bytes(clients.held_input_bytes_max),
        "it is not read", "the rest waits at the client"},
       {"commands of a connection in a turn", count(clients.commands_per_turn_max),
        "the rest in the next turn", "the others come first"},
       {"the same, of all that were held back", count(clients.commands_resumed_per_turn_max),
        "the rest in the next turn", "a turn stays short"},
       {"channels and patterns of a client",
        fmt::format("{}, {} bytes for each beside its name", bytes(clients.subscription_bytes_max),
                    server::subscription_overhead),
        "`SUBSCRIBE` is refused", "about a million"},
       {"different channels and patterns of a node",
        fmt::format("{}, {} bytes for each beside its name",
                    bytes(clients.subscribed_names_bytes_max),
                    state::SessionSubscribers::overhead_bytes),
        "`SUBSCRIBE` to a new one is refused", "every node keeps those of all nodes"},
       {"steps of matching a channel against the patterns, at worst",
        count(state::SubscriberCounts::match_steps_max), "`PUBLISH` is refused",
        "every node does it"},
       {"invalidations that wait for a client of another node",
        bytes(server::Redirects::waiting_bytes_max), "one for all keys replaces them",
        "the link carries the log too"},
       {"keys tracked for clients' caches",
        fmt::format("{}, {}", count(server::Settings{}.tracking_table_max_keys),
                    bytes(server::Settings{}.tracking_table_bytes_max)),
        "the oldest are invalidated", "as in Redis; `tracking-table-max-keys`"},
       {"prefixes that a client tracks",
        fmt::format("{}, {} each", count(server::Tracking::prefixes_max),
                    bytes(server::Tracking::prefix_bytes_max)),
        "refused", "every changed key is compared with them"},
       {"invalidations that wait behind a reply", bytes(server::Tracking::delayed_bytes_max),
        "all keys are invalidated instead", "the reply may take long"},
       {"a value of `CONFIG SET`", bytes(server::parameter_bytes_max), "refused",
        "none needs more"},
       {"a name given with `CLIENT SETNAME` or `SETINFO`", bytes(clients.name_bytes_max), "refused",
        "it is shown in every `CLIENT LIST`"},
       {"a command without a majority", time(session.request_timeout), "`CLUSTERDOWN` or `UNKNOWN`",
        "`--request-timeout` sets it"}}};
}

Group client_sockets() {
  return {
      "Sockets of clients",
      "",
      {{"received from a connection in a turn", bytes(sockets.read_bytes_max),
        "the rest in the next turn", "one system call"},
       {"sent to a connection in a turn; if more, its part of",
        bytes(sockets.send_bytes_each) + "; " + bytes(sockets.send_bytes_shared),
        "the rest in the next turn; one for which more than the second waits is sent that much",
        "a large reply must not delay the others"},
       {"threads that receive and send (`io-threads`)", count(cli::io_threads_max),
        "the node does not start", "the main thread does all else, and is the limit long before"},
       {"handing received bytes over, in a turn", time(sockets.hand_over_time_max),
        "the rest in the next turn", "heartbeats must not wait"},
       {"for a client that has closed its side to take its replies", time(sockets.linger), "closed",
        "without a byte that it takes in that time"},
       {"for a client that we have closed to read the last reply", time(sockets.drain), "closed",
        "otherwise it might see a reset in place of the error"},
       {"connections in that state", count(sockets.draining_max), "closed at once",
        "they take descriptors"}}};
}

Group work() {
  using state::WorkLimits;
  return {"Work of one command",
          "",
          {{"`LCS`: one string; the product of both lengths",
            fmt::format("{}; {}", bytes(WorkLimits::lcs_cells_max / WorkLimits::lcs_length_least),
                        count(WorkLimits::lcs_cells_max)),
            "refused", "time and memory grow with the product"},
           {"`SORT`: names and values that `BY` and `GET` look up",
            fmt::format("{}; a lookup counts {} more", bytes(WorkLimits::sort_lookups_bytes_max),
                        bytes(WorkLimits::sort_lookup_bytes)),
            "refused", "each element can name the same large value"},
           {"`RESTORE`: elements, fields and values; their size",
            fmt::format("{}; {}", count(WorkLimits::restored_strings_max),
                        bytes(WorkLimits::restored_bytes_max)),
            "refused", "a small payload can stand for a huge value"}}};
}

Group data() {
  using state::Limits;
  const state::ClusterSettings& defaults = state::default_cluster_settings();
  return {
      "Data that are kept for clients",
      "",
      {{"`ONCE`: replies kept for a client", count(Limits::once_replies_max),
        "the lowest numbers answer `ONCEEXPIRED`", "more than a client has under way"},
       {"`ONCE`: silence of a client", fmt::format("{} h", Limits::once_silence_ms_max / 3'600'000),
        "its replies go: `ONCEEXPIRED`", "longer than clients ask again"},
       {"`ONCE`: replies of all clients",
        bytes(Limits::once_bytes_max) + ", or the room for names if that is less",
        "the client silent longest loses its", "they are in memory and in snapshots"},
       {"`ONCE`: clients with replies", count(Limits::once_clients_max),
        "the one silent longest loses its replies: `ONCEEXPIRED`",
        "they are in memory and in snapshots"},
       {"`ONCE`: names that are remembered",
        bytes(static_cast<uint64_t>(defaults.once_memory)) + ", 11 to 19 bytes each",
        fmt::format(
            "the oldest is forgotten if it is older than {} s; else a new name gets `ONCEFULL`",
            defaults.once_retention),
        "`once-memory` and `once-retention` set them; a quarter of the memory limit at most"},
       {"`ONCE`: a client's name", bytes(Limits::once_client_bytes_max), "refused",
        "they are in memory and in snapshots"},
       {"`FENCE`: resources kept one by one",
        bytes(static_cast<uint64_t>(defaults.fence_memory)) + ", 11 to 19 bytes each",
        "the token of the oldest becomes the least that unknown resources with its prefix need",
        "`fence-memory` sets it; an eighth of the memory limit at most"},
       {"`FENCE`: prefixes with such a floor of their own", count(state::FenceTable::families_max),
        "further ones share one floor", "they are never dropped"},
       {"`FENCE`: a resource's name", bytes(Limits::fence_resource_bytes_max), "refused",
        "they are in memory and in snapshots"},
       {"expired keys removed with one entry",
        count(Limits::expired_removed_per_entry_max) + ", and two for each change of a large entry",
        "the rest with later entries", "an entry must not take long; they count as absent"},
       {"expired fields of hashes removed with one entry",
        count(Limits::expired_fields_removed_per_entry_max) +
            ", and two for each change of a large entry",
        "the rest with later entries", "an entry must not take long; they count as absent"},
       {"a snapshot", bytes(store::snapshot_body_bytes_max), "none is written",
        "more than any machine's memory"}}};
}

Group streams() {
  return {"Streams",
          "",
          {{"fields and values of an entry", bytes(state::StreamEntries::entry_bytes_max),
            "refused", "it is one piece of memory; Redis: 1 GiB"},
           {"a block of entries", bytes(state::StreamBlockSize::bytes_max), "the next one is begun",
            "a removal copies it; `stream-node-max-bytes` sets less"},
           {"groups of a stream", count(state::StreamGroups::groups_max), "refused",
            "each frame of a snapshot walks over them"},
           {"the name of a group, consumer or producer", bytes(state::stream_name_bytes_max),
            "refused", "it is compared for each entry"},
           {"`IDMP`: messages of a producer, and their age",
            fmt::format("{}, {} s", count(state::StreamProducers::messages_max),
                        count(state::StreamProducers::duration_s_max)),
            "`XCFGSET` is refused", "as in Redis"}}};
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
        "cut", "as in Redis"},
       {"arguments in a line of `MONITOR`", bytes(server::Recorder::monitored_bytes_max), "cut",
        "escaping them holds up the node"},
       {"spikes of an event of `LATENCY`", count(server::LatencySpikes::samples_max),
        "the oldest is dropped", "as in Redis"},
       {"codes in `INFO errorstats`", count(server::CommandStatistics::error_codes_max),
        "the rarest is counted as `ERR`", "scripts can invent codes"},
       {"names in `COMMAND INFO` and `DOCS`", count(server::commands_named_max), "refused",
        "each brings kilobytes; there are fewer commands"}}};
}

Group cluster() {
  using state::Limits;
  return {
      "Nodes and pages",
      "",
      {{"nodes of a cluster", count(cli::cluster_nodes_max), "refused",
        "each more makes writes slower; nine survive the loss of four"},
       {"silence of a node's session", fmt::format("{} s", Limits::session_silence_ms_max / 1'000),
        "closed: clients that wait there in `BLPOP` get `UNBLOCKED`",
        "longer than a node needs to come back"},
       {"writes of a node under way",
        fmt::format("{}, {}", count(Limits::session_window), bytes(Limits::session_window_bytes)),
        "later ones wait", "their replies are kept until the node has them"},
       {"entries sent to a follower and not answered",
        fmt::format("{}, {} messages", bytes(raft_options.in_flight_bytes_max),
                    raft_options.in_flight_messages_max),
        "later ones wait in the log", "a slow follower must not fill the leader's memory"},
       {"log in a leader's memory for a follower that catches up",
        fmt::format("{}, or 1/{} of the data if that is more",
                    bytes(node::ReplicaOptions().catch_up_log_bytes),
                    node::CatchUp::data_per_log_byte),
        "writes are slowed from half of it on, and wait at the limit",
        "the follower must not have to start again"},
       {"a follower without progress",
        fmt::format("{}, doubled each time up to {}", time(node::CatchUp::usual_patience),
                    time(node::CatchUp::usual_patience * node::CatchUp::patience_factor_max)),
        "writes no longer wait for it", "a minority must not stop the cluster"},
       {"work of a node without a break", time(node::ReplicaOptions().busy_limit),
        "it counts as stuck: a leader is replaced", "an endless loop looks like work"},
       {"`--election-timeout`",
        fmt::format("{} ms to {}", cli::election_timeout_least.ms(),
                    time(cli::election_timeout_most)),
        "refused", "a failover must end before sessions are closed"},
       {"frames that wait for a peer", bytes(peers.queue_bytes_max),
        "the link is broken and dialled again", "room for the largest frame"},
       {"sessions", count(Limits::sessions_max), "a further one is not opened",
        "one for each node, and those that ended lately"},
       {"HTTP connections", count(http_limits.connections_max),
        "the oldest idle one is closed, or the new one", "health checks and monitoring"},
       {"an HTTP request", bytes(http_limits.request_bytes_max), "431", "there are only GETs"},
       {"an idle HTTP connection; a request",
        fmt::format("{}; {}", time(http_limits.idle_max), time(http_limits.request_time_max)),
        "closed", "they take descriptors"}}};
}

// A field that is added to one of these wants a row above, and a new number here.
static_assert(boost::pfr::tuple_size_v<server::ConnectionLimits> == 21);
static_assert(boost::pfr::tuple_size_v<server::ClientLimits> == 9);
static_assert(boost::pfr::tuple_size_v<http::HttpLimits> == 4);

std::string page() {
  std::string text =
      "# Limits\n\n"
      "What is beyond a limit is refused with an error that names it, or as the table says. The "
      "page is written from\nthe code by a test: `COTERIE_REWRITE=1 build/release/limits_test`.\n";
  for (const Group& group : {requests(), connections(), client_sockets(), data(), work(), scripts(),
                             streams(), statistics(), cluster()}) {
    text += fmt::format("\n## {}\n\n", group.title);
    if (!group.note.empty()) text += fmt::format("{}\n\n", group.note);
    text += "| what | limit | beyond it | why |\n|---|---|---|---|\n";
    for (const Limit& limit : group.limits)
      text +=
          fmt::format("| {} | {} | {} | {} |\n", limit.what, limit.value, limit.beyond, limit.why);
  }
  return text;
}

TEST(LimitsReference, IsUpToDate) { expect_golden("docs/limits.md", page()); }

}  // namespace
}  // namespace coterie
