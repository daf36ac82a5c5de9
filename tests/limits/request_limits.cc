// The limits of requests, clients and users. See limit_table.h.
#include <string>
#include <vector>

#include <boost/pfr/core.hpp>
#include <fmt/format.h>

#include "coterie/base/reply.h"
#include "coterie/server/connection/commands/traits.h"
#include "coterie/server/connection/context/settings.h"
#include "coterie/server/connection/pubsub/redirects.h"
#include "coterie/server/connection/pubsub/tracking.h"
#include "coterie/server/connection/services/other_nodes.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/node/requests/session.h"
#include "coterie/server/serve/clients/client_listener.h"
#include "coterie/server/serve/security/node_audit.h"
#include "coterie/server/state/acl/rules.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/commands/geo_query.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/scripts.h"
#include "coterie/server/state/data/subscriber_counts.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/format/work_limits.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/values/paged_string.h"
#include "coterie/server/token/key_set.h"
#include "coterie/server/token/token.h"
#include "tests/limits/limit_table.h"

namespace coterie::limit_table {
namespace {

const server::ConnectionLimits clients;

// A new field of these needs a row if a user can meet it, and a new number here.
static_assert(boost::pfr::tuple_size_v<server::ConnectionLimits> == 23);
static_assert(boost::pfr::tuple_size_v<server::ClientLimits> == 10);

Section one_request() {
  return {"One request",
          "A write is a log entry, which every node receives, syncs and applies in one piece while "
          "other clients wait. So sizes are lower than in Redis.",
          {{"a request, including its headers", bytes(clients.request.request_bytes_max),
            "the connection is closed. A slow disk must store an entry within an election timeout",
            "Requests.test_a_request"},
           {"an argument, and so an element of a collection", bytes(state::Limits::value_bytes_max),
            "the connection is closed. It is one allocation, which is copied when it changes",
            "Requests.test_an_argument"},
           {"a string built with `SETBIT`, `SETRANGE` or `APPEND`",
            bytes(state::PagedString::bytes_max), "as in Redis",
            "PagedStrings.WhatIsTooLargeGetsAnErrorThatNamesTheLimit"},
           {"a string for `SORT ... BY`, `GET` or a HyperLogLog command",
            bytes(state::Limits::value_bytes_max), "longer strings are stored in pages",
            "Requests.test_a_string_in_pages"},
           {"an inline command or a header line", bytes(clients.request.inline_bytes_max),
            "the connection is closed", "Requests.test_an_inline_command"},
           {"a request before `AUTH`",
            fmt::format("{} elements of {}", clients.request.unauthenticated_elements_max,
                        bytes(clients.request.unauthenticated_bulk_bytes_max)),
            "the connection is closed",
            "Auth.LimitsRequestsUntilThen RequestParser.LimitsUnauthenticatedClients"},
           {"a reply",
            fmt::format("the [working memory](../operate/memory.md#the-ceiling), at most {}",
                        bytes(reply_bytes_max)),
            "it is built in one piece. The error says whether the command was executed",
            "Memory.test_a_reply_that_is_too_large_is_refused_in_the_log_and_outside"},
           {"what a command adds beyond the memory limit", "the working memory",
            "`OOM`. Every node must survive it",
            "MemoryLimits.OneCommandMayNotAddMoreThanThereIsRoomFor"},
           {"databases", count(state::databases), "", "Requests.test_databases"},
           {"a query to another node, or its answer (`PUBSUB`, `CLIENT LIST`)",
            bytes(node::question_bytes_max), "the same link carries the log",
            "ThreeNodes.AQuestionOrAnswerThatIsTooLargeIsAnError"}}};
}

Section transactions() {
  return {
      "Transactions",
      "",
      {{"the commands",
        fmt::format("{}, and {} of memory while queued", bytes(clients.transaction_bytes_max),
                    bytes(clients.transaction_memory_max)),
        "they must fit into one log entry with the watched keys",
        "TransactionLimits.RefusesWhatDoesNotFitIntoAnEntry "
        "TransactionLimits.RefusesWhatTakesTooMuchMemory"},
       {"watched keys",
        fmt::format("{}, with {} of names", count(clients.watched_max),
                    bytes(clients.watched_bytes_max)),
        "the following `EXEC` is refused too", "TransactionLimits.RefusesTooManyWatchedKeys"},
       {"watched keys of all clients of a node",
        "half the memory for replies that clients have not read",
        "`WATCH` gets `OOM`, unless its client watches only a few keys",
        "TransactionLimits.BoundTheWatchedKeysOfAllClients"},
       {"what a transaction or script adds beyond the memory limit",
        "a quarter of that limit, at most the working memory",
        "a transaction's further writes get `OOM`, and a script is rolled back",
        "MemoryLimits.ATransactionMayFinishBeyondTheLimitButNotGrowWithoutBound "
        "MemoryLimits.AScriptThatOutgrowsTheLimitIsUndoneEvenIfItCatchesErrors"},
       {"distinct queries to other nodes", count(server::questions_per_transaction_max),
        "each further one gets an error", "ThreeNodes.TransactionsCountAllNodesToo"},
       {"commands that the audit log records",
        count(server::NodeAudit::commands_per_transaction_max), "",
        "Requests.test_audited_commands_of_a_transaction"},
       {"subscribing and unsubscribing; `CLIENT REPLY`, `TRACKING` and `CACHING`", "not possible",
        "replies would not match requests, and tracking would miss the transaction's reads",
        "Requests.test_what_a_transaction_cannot_hold"},
       {"`COTERIE STATUS`, `TRANSFER`, `SETLIMITS` and `SETQUOTA`; `FAILOVER`; `EVENTUAL`; `FEED "
        "CREATE` and `DROP`; `VIEW OPEN`, `SCAN` and `GET`",
        "not possible", "", "Requests.test_what_a_transaction_cannot_hold"},
       {"cluster and node parameters in one `CONFIG SET`", "not possible",
        "only cluster parameters are part of the log entry",
        "Requests.test_parameters_of_both_kinds"},
       {"after `ONERROR ROLLBACK`, commands such as `SELECT` and `PING`", "not possible",
        "they concern the connection or the node", "Requests.test_what_cannot_be_rolled_back"}}};
}

Section connections() {
  return {
      "Clients",
      "At a limit that the node can clear by itself, the client waits. At a limit that only the "
      "client can clear, the node closes the connection and logs the reason. Nodes with little "
      "memory, or under [memory pressure](../operate/memory.md#the-governor), have lower limits on "
      "bytes. See [flow control](../internals/ARCHITECTURE.md#flow-control).",
      {{"connected clients", count(clients.clients_max),
        "set by `maxclients`, and reduced if the open file limit is too low",
        "ConnectionLimits.RefusesTheClientAfterTheLast"},
       {"replies that a client has not read", bytes(clients.output_bytes_max),
        "the connection is closed", "ConnectionLimits.ClosesAClientThatDoesNotTakeItsReplies"},
       {"messages that a subscriber has not read", bytes(clients.output_bytes_subscribed_max),
        "the connection is closed. This exceeds the largest message",
        "ConnectionLimits.ClosesASubscriberThatDoesNotTakeItsMessages"},
       {"input sent behind a blocked command", bytes(clients.blocked_input_bytes_max),
        "the connection is closed", "FlowControlLimits.WhatFollowsACommandThatWaitsHasALimit"},
       {"unread replies and queued transactions of all clients", bytes(clients.clients_bytes_max),
        "the client with the most is disconnected. Set by `maxmemory-clients`",
        "FlowControlLimits.OfAllClientsTheOneWithTheMostIsClosed"},
       {"the same, while `maxmemory-clients` is not set", "about a sixth of the node's memory",
        fmt::format("from half of that, or 256 MiB, clients wait until they have read. If no room "
                    "becomes free for {}, the largest are disconnected",
                    time(clients.output.standstill_max)),
        "ShortOfRoom.CriticalPressureStopsAllAndThenClosesOneThatDoesNotRead"},
       {"replies that are expected for one connection", bytes(clients.output.window_bytes),
        fmt::format("later commands wait, for up to {} if the client reads nothing. A sudden burst "
                    "of large replies can still overrun a slow client",
                    time(clients.output.pause_max)),
        refuses_nothing},
       {"incomplete requests of all clients", bytes(clients.input.total_bytes_max),
        fmt::format(
            "then one request above {} is read at a time. If it takes {}, its connection is closed",
            bytes(clients.input.free_bytes), time(clients.input.turn_max)),
        "SharedInput.WhoKeepsTheOthersWaitingIsTold"},
       {"commands in progress",
        fmt::format("{} and {} for a connection, {} for all", count(clients.unanswered_max),
                    bytes(clients.unanswered_bytes_max), bytes(clients.pending_bytes_max)),
        "later ones wait", refuses_nothing},
       {"time that a command waits for a majority", time(node::SessionOptions().request_timeout),
        "`CLUSTERDOWN` or `UNKNOWN`. Set by `request-timeout`", "Reads.TimeRunsOut"},
       {"time for which a half-closed client reads nothing",
        fmt::format("{}, or {} during a search", time(server::ClientLimits().linger),
                    time(server::ClientLimits().search_linger)),
        "the connection is closed",
        "ClientListenerTest.AStreamThatDoesNotEndIsEnded "
        "ClientListenerTest.ASearchDoesNotLingerWhenItsClientHasLeft"},
       {"a value of `CONFIG SET`; of `CLIENT SETNAME` or `SETINFO`",
        fmt::format("{}; {}", bytes(server::parameter_bytes_max), bytes(clients.name_bytes_max)),
        "", "Requests.test_names_and_parameters"},
       {"subscriptions, `SELECT` and `CLIENT` in the [Python client](../develop/python-client.md)",
        "not possible", "they need one particular connection",
        "Commands.test_what_needs_one_connection_is_refused_with_advice"}}};
}

Section subscriptions() {
  return {
      "Subscriptions and client-side caching",
      "",
      {{"channels and patterns of a client", bytes(clients.subscription_bytes_max),
        fmt::format("each counts as its name plus {} bytes", server::subscription_overhead),
        "SubscribeLimits.RefusesTheOneAfterTheLast"},
       {"distinct channels and patterns of a node",
        fmt::format("{}, at most its share of the working memory",
                    bytes(clients.subscribed_names_bytes_max)),
        fmt::format("each counts as its name plus {} bytes. Every node stores those of all nodes",
                    state::SessionSubscribers::overhead_bytes),
        "SubscribeLimits.RefusesANewNameThatTheNodeHasNoRoomFor"},
       {"matching a published channel against the patterns",
        fmt::format("{} steps in the worst case", count(state::SubscriberCounts::match_steps_max)),
        "every node does the matching", "Subscribers.AMatchThatCouldTakeTooLongIsRefused"},
       {"tracked keys",
        fmt::format("{}, with {}", count(server::Settings{}.tracking_table_max_keys),
                    bytes(server::Settings{}.tracking_table_bytes_max)),
        "the oldest are invalidated. Set by `tracking-table-max-keys`", refuses_nothing},
       {"prefixes that a client tracks",
        fmt::format("{} of {}", count(server::Tracking::prefixes_max),
                    bytes(server::Tracking::prefix_bytes_max)),
        "every changed key is compared with them", "Requests.test_tracked_prefixes"},
       {"invalidations that wait behind a reply; for another node",
        fmt::format("{}; {}", bytes(server::Tracking::delayed_bytes_max),
                    bytes(server::Redirects::waiting_bytes_max)),
        "all keys are invalidated instead", refuses_nothing}}};
}

Section users() {
  namespace acl = state::acl;
  return {
      "Users and quotas",
      "",
      {{"users",
        fmt::format("{}, with {} of rules", count(state::Users::users_max),
                    bytes(state::Users::bytes_max)),
        "`ACL LOAD` puts all into one log entry", "Users.AreLimitedInNumberAndBytes"},
       {"one user",
        fmt::format("{} rules of {} together, {} selectors, patterns of {}, a name of {}",
                    count(acl::user_words_max), bytes(acl::user_bytes_max), acl::selectors_max,
                    bytes(acl::pattern_bytes_max), bytes(acl::name_bytes_max)),
        "each request is checked against them", "AclRules.EachLimitIsReachedAndNamed"},
       {"matching a request against a user's patterns",
        fmt::format("{} steps", count(acl::Pattern::steps_max)),
        "`NOPERM`. A prefix costs one step for each name, and another pattern up to its length "
        "times that of the name",
        "Users.test_matching_patterns"},
       {"users with [limits](../secure/quotas.md)", count(state::UserLimits::count_max), "",
        "Users.test_users_with_limits"},
       {"an allow-list of clients or of a user",
        fmt::format("{}, without host names", bytes(state::UserLimits::list_bytes_max)), "",
        "Users.test_an_allow_list"},
       {"quotas",
        fmt::format("{}, with names of {} and prefixes of {}", count(state::Quotas::count_max),
                    bytes(state::Quotas::name_bytes_max), bytes(state::Quotas::prefix_bytes_max)),
        "", "Users.test_quotas"}}};
}

Section tls_and_tokens() {
  return {
      "TLS, tokens and keys",
      "",
      {{"time for a handshake", "10 s", "the connection is closed. Set by `tls-handshake-timeout`",
        "TlsTest.test_a_handshake_that_never_finishes_times_out"},
       {"unfinished handshakes",
        "1,024 on the client port, 256 on the HTTP port, 32 on the peer port",
        "one from the address with the most is closed. The open file limit can lower the first "
        "two, and unused `maxclients` raise the first",
        "TlsTest.test_unfinished_handshakes_do_not_lock_clients_out "
        "PeerTlsTest.test_a_member_gets_a_large_snapshot_while_strangers_crowd_the_port"},
       {"a certificate of `coterie certs`", "3,650 days, a user name of 64 bytes", "",
        "Users.test_certificates"},
       {"a [signed token](../secure/tokens.md)", bytes(token::token_bytes_max), "",
        "Tokens.test_each_bad_token_is_told_its_cause"},
       {"the file of keys for tokens",
        fmt::format("{} keys, {}", token::keys_max, bytes(token::key_set_bytes_max)), "",
        "Users.test_a_key_set"},
       {"`encryption-key-command`", "10 s, 16 KiB of output", "",
        "KeyCommand.IsBoundedInTimeAndOutput"}}};
}

Section work() {
  using state::WorkLimits;
  return {
      "Work of one command",
      "",
      {{"`LCS`: one string; the product of both lengths",
        fmt::format("{}; {}", bytes(WorkLimits::lcs_cells_max / WorkLimits::lcs_length_least),
                    count(WorkLimits::lcs_cells_max)),
        "time and memory grow with the product", "DataCommands.LcsGoesUpToItsLimit"},
       {"`SORT`: what `BY` and `GET` look up",
        fmt::format("{}, counting {} extra for each lookup",
                    bytes(WorkLimits::sort_lookups_bytes_max),
                    bytes(WorkLimits::sort_lookup_bytes)),
        "each element can name the same large value",
        "DataCommands.SortEndsAtItsLimitAndStoresNothing"},
       {"`RESTORE`: elements, fields and values",
        fmt::format("{}, with {}", count(WorkLimits::restored_strings_max),
                    bytes(WorkLimits::restored_bytes_max)),
        "a small payload can expand to a huge value", "Dumps.ASmallPayloadCannotMakeAHugeValue"},
       {"vertices of `BYPOLYGON`", count(state::geo::polygon_vertices_max),
        "each nearby member is tested against every edge", "Requests.test_a_polygon"}}};
}

Section scripts() {
  using script::Limits;
  return {
      "Scripts",
      "Every node runs each [script](../develop/scripts.md), and serves no clients meanwhile.",
      {{"steps of a call",
        count(state::default_cluster_settings(feature_level_known).script_steps_max),
        "the script is rolled back. Set by `script-steps-max`, from 10,000 to 20,000,000,000",
        "Scripts.test_steps"},
       {"its heap, and its reply",
        fmt::format("the working memory, at most {}", bytes(Limits::heap_bytes_max)),
        "the script is rolled back", "ScriptLimits.TheHeapAndRepliesFitTheSmallestNode"},
       {"the source", bytes(Limits::source_bytes_max), "other clients wait while it is compiled",
        "Scripts.test_the_source"},
       {"compiling, or running the body of a library",
        fmt::format("{} steps, {}", count(Limits::load_steps_max), bytes(Limits::load_bytes_max)),
        "each call copies that memory", "Scripts.test_the_body_of_a_library"},
       {"nesting of replies, JSON, MessagePack and patterns", count(Limits::nesting_max),
        "each level uses stack space", "Scripts.test_nesting"},
       {"cached scripts",
        fmt::format("{} with {} from `SCRIPT LOAD`, and as many from `EVAL`",
                    count(state::ScriptCache::scripts_max), bytes(state::ScriptCache::bytes_max)),
        "the least recently used one is evicted. The cache is replicated", refuses_nothing},
       {"all libraries", bytes(state::Libraries::bytes_max), "their dump must fit into a request",
        "Scripts.LibrariesAreBounded"},
       {"calling `CLIENT`, `CLUSTER`, `COMMAND`, `CONFIG`, `LASTSAVE`, `MEMORY STATS`, `SLOWLOG`, "
        "`WAIT`, `WAITAOF`, `OBJECT IDLETIME` and `FREQ`, `INFO` about the node",
        "not possible", "their results differ between nodes",
        "Scripts.test_what_a_script_cannot_call"},
       {"calling `EVENTUAL`, `VIEW`, `FEED CREATE` and `DROP`, `COTERIE`", "not possible", "",
        "Scripts.test_what_a_script_cannot_call"},
       {"files, modules, `debug`, environments, finalizers, compiled code", "not possible", "",
        "Scripts.test_what_a_script_lacks"}}};
}

Section statistics() {
  using server::SlowCommand;
  return {
      "Statistics",
      "",
      {{"`slowlog-max-len`", count(server::slow_log_length_max), "", "Requests.test_statistics"},
       {"names in `COMMAND INFO` and `DOCS`", count(server::commands_named_max),
        "each adds kilobytes to the reply", "Requests.test_statistics"},
       {"a command in the slow log; in `MONITOR`",
        fmt::format("{} words of {}; {}", SlowCommand::words_max,
                    bytes(SlowCommand::word_bytes_max),
                    bytes(server::Recorder::monitored_bytes_max)),
        "it is truncated", refuses_nothing},
       {"`LATENCY` spikes of an event", count(server::LatencySpikes::samples_max),
        "the oldest is dropped", refuses_nothing},
       {"codes in `INFO errorstats`", count(server::CommandStatistics::error_codes_max),
        "the rarest is counted as `ERR`, since scripts can invent codes", refuses_nothing}}};
}

}  // namespace

std::vector<Section> request_limits() {
  return {one_request(),    transactions(), connections(), subscriptions(), users(),
          tls_and_tokens(), work(),         scripts(),     statistics()};
}

}  // namespace coterie::limit_table
