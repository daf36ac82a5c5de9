// The limits of data types, and of the recipes and programs that work on them. See limit_table.h.
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/data/mapreduce/job.h"
#include "coterie/data/pipe/files_in/csv_row.h"
#include "coterie/server/connection/services/search_cursors.h"
#include "coterie/server/node/eventual/eventual_writes.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/view_leases.h"
#include "coterie/server/state/eventual/eventual_marks.h"
#include "coterie/server/state/json/path/path.h"
#include "coterie/server/state/json/path/pattern.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/requests/fence.h"
#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/values/bloom_filter.h"
#include "coterie/server/state/values/stream.h"
#include "tests/limits/limit_table.h"

namespace coterie::limit_table {
namespace {

Section kept_for_clients() {
  using state::Limits;
  const state::ClusterSettings& defaults = state::default_cluster_settings();
  return {
      "Data kept for clients",
      "The tables of `ONCE` and `FENCE` are in memory and in snapshots. In a sharded cluster, each "
      "group has its own.",
      {{"`ONCE`: stored replies of a client", count(Limits::once_replies_max),
        "retries of lower numbers get `ONCEEXPIRED`", "Requests.test_replies_of_once"},
       {"`ONCE`: idle time of a client",
        fmt::format("{} h", Limits::once_silence_ms_max / 3'600'000),
        "its retries get `ONCEEXPIRED`", "OnceTest.ASilentClientsRepliesExpireByLogTime"},
       {"`ONCE`: stored replies of all clients",
        fmt::format(
            "{}, at most `once-memory`. {} clients, in at most a sixteenth of the memory limit",
            bytes(Limits::once_bytes_max), count(Limits::once_clients_max)),
        "the user with the most loses the replies of its longest-idle client. A client with more "
        "than half loses its own first",
        "OnceTest.TheBytesOfAllRepliesAreBounded "
        "ManyNames.OnceRefusesNewNamesRatherThanForgetEarly"},
       {"`ONCE`: remembered names",
        fmt::format(
            "{} (`once-memory`), at most a quarter of the memory limit. Each takes 11 to 19 bytes",
            bytes(static_cast<uint64_t>(defaults.once_memory))),
        fmt::format("the oldest is forgotten if it is older than {} s (`once-retention`). "
                    "Otherwise a new name gets `ONCEFULL`, once its user's reserve is used up",
                    count(defaults.once_retention)),
        "ManyNames.OnceRefusesNewNamesRatherThanForgetEarly"},
       {"`FENCE`: individually tracked resources",
        fmt::format(
            "{} (`fence-memory`), at most an eighth of the memory limit. Each takes 11 to 19 bytes",
            bytes(static_cast<uint64_t>(defaults.fence_memory))),
        "the oldest is dropped, and its token becomes the minimum for untracked resources with its "
        "prefix",
        refuses_nothing},
       {"`FENCE`: prefixes with their own minimum", count(state::FenceTable::families_max),
        "further prefixes share one", refuses_nothing},
       {"the name of a client; of a resource",
        fmt::format("{}; {}", bytes(Limits::once_client_bytes_max),
                    bytes(Limits::fence_resource_bytes_max)),
        "", "Requests.test_names_of_once_and_fence"},
       {"within `ONCE` or `FENCE`: `EVENTUAL`, `VIEW SCAN` and `GET`, commands about the "
        "connection",
        "not possible", "", "Requests.test_what_once_and_fence_cannot_hold"}}};
}

Section eventual_writes() {
  return {
      "Writes of EVENTUAL",
      "",
      {{"one command", bytes(node::eventual_command_bytes_max), "the backlog is in memory too",
        "Eventual.test_what_makes_no_sense_is_refused_and_the_backlog_is_bounded"},
       {"the backlog of a node", bytes(node::NodeParameters().eventual_backlog_bytes_max),
        "`BACKLOGFULL`. Set by `eventual-backlog-max`",
        "Eventual.test_what_makes_no_sense_is_refused_and_the_backlog_is_bounded"},
       {"reads, blocking commands, `ONCE`, `FENCE`, and commands without keys such as `FLUSHALL`",
        "not possible", "",
        "Eventual.test_what_makes_no_sense_is_refused_and_the_backlog_is_bounded"},
       {"listed failures", count(state::EventualMarks::failures_max), "the oldest is dropped",
        refuses_nothing}}};
}

Section streams() {
  return {"Streams",
          "",
          {{"fields and values of an entry", bytes(state::StreamEntries::entry_bytes_max),
            "they are one allocation", "Values.test_an_entry_of_a_stream"},
           {"a block of entries",
            fmt::format("{}, whatever `stream-node-max-bytes` says",
                        bytes(state::StreamBlockSize::bytes_max)),
            "a new block is started, since removing an entry copies its block", refuses_nothing},
           {"groups of a stream", count(state::StreamGroups::groups_max),
            "each frame of a snapshot iterates over them", "Streams.GroupsHaveALimit"},
           {"the name of a group, consumer or producer", bytes(state::stream_name_bytes_max),
            "it is compared for each entry", "Streams.NamesHaveALimit"},
           {"`IDMP`: messages remembered for a producer",
            fmt::format("{}, for {} s", count(state::StreamProducers::messages_max),
                        count(state::StreamProducers::duration_s_max)),
            "as in Redis", "Values.test_remembered_messages_of_a_stream"}}};
}

Section documents() {
  using state::json::PathLimits;
  using state::json::PatternLimits;
  return {"JSON documents",
          "",
          {{"nesting of arrays and objects", count(state::json::depth_max), "as in Redis",
            "Values.test_the_depth_of_a_document"},
           {"the [estimated size](../formats/document.md#the-estimate-of-memory) of a document",
            bytes(state::JsonValue::content_bytes_max), "its text must fit into a reply",
            "Values.test_the_size_of_a_document"},
           {"a string or a name", bytes(state::json::string_bytes_max), "it is one allocation",
            "Values.test_a_string_in_a_document"},
           {"values in the arguments of a command", count(state::json::parsed_nodes_max),
            "every node parses them in one piece", "Values.test_values_in_the_arguments"},
           {"a [path](json-paths.md)",
            fmt::format("{}, with filters nested {} deep and parentheses {}",
                        bytes(PathLimits::bytes_max), PathLimits::filters_nesting_max,
                        PathLimits::parentheses_nesting_max),
            "", "JsonPath.LengthAndNestingAreBounded"},
           {"a pattern in a path",
            fmt::format("{}, with groups nested {} deep, {} repetitions, and {} ranges of "
                        "characters once those are written out",
                        bytes(PatternLimits::bytes_max), PatternLimits::nesting_max,
                        count(PatternLimits::repeats_max), count(PatternLimits::size_max)),
            "", "JsonPattern.EveryLimitIsReachedBeforeThoseOfRe2"},
           {"steps of a command",
            fmt::format("{}, at most one for each 16 bytes of the working memory",
                        count(PathLimits::steps_max)),
            "a path can select a value many times", "Documents.StayWithinTheLimitsOfMemory"}}};
}

Section search() {
  namespace most = state::search::limits;
  return {
      "Search",
      "",
      {{"indexes", fmt::format("{}, only in database 0", count(most::indexes)), "",
        "Search.test_indexes Search.test_other_databases"},
       {"one index",
        fmt::format("{} fields, {} aliases, a name of {}", count(most::fields), most::aliases,
                    bytes(most::name_bytes)),
        "", "Search.test_the_definition_of_an_index"},
       {"the definitions of all indexes", "the working memory, but at least 8 MiB",
        "`OOM`. A field counts about 340 bytes, and an alias 32 times its length plus 1 KiB",
        "SearchMemory.TheDefinitionsOfAllIndexesAreBounded"},
       {"dimensions, also in a vector set", count(most::dimensions), "", "Search.test_dimensions"},
       {"what an index keeps of one key",
        fmt::format("{}, with words and tags of {}", bytes(most::document_bytes),
                    bytes(most::term_bytes)),
        "the write gets `OOM`. If the key is there all the same, [queries "
        "fail](../develop/search.md#keys-that-an-index-cannot-hold)",
        "Search.test_what_an_index_keeps_of_a_key"},
       {"a query with its parameters",
        fmt::format("{}, {} parts, {} levels; {} wildcards, fuzzy words and vectors",
                    bytes(most::query_bytes), count(most::query_parts), most::nesting,
                    most::patterns),
        "", "Search.test_a_query"},
       {"results; the window of `FT.HYBRID`",
        fmt::format("{}, within the working memory; {}", count(most::results),
                    count(most::hybrid_window)),
        "", "Search.test_results"},
       {"an aggregation",
        fmt::format("{} steps, expressions of {}", most::steps, bytes(most::expression_bytes)), "",
        "Search.test_an_aggregation"},
       {"open cursors of a node", count(server::SearchCursors::count_max), "`OOM`",
        "Search.test_cursors"},
       {"`w'...'` patterns, `GEOSHAPE` fields", "not possible",
        "a `*` works at either end of a word", "Search.test_what_is_not_supported"}}};
}

Section other_types() {
  using state::BloomFilter;
  return {"Other data types",
          "",
          {{"the deadline of a hash field", "2^46 - 1 ms after 1970", "",
            "Values.test_the_deadline_of_a_field"},
           {"a Bloom filter",
            fmt::format("a capacity of {}, an expansion of {}, {} layers",
                        count(BloomFilter::capacity_max), count(BloomFilter::expansion_max),
                        BloomFilter::layers_max),
            "", "Values.test_a_bloom_filter"},
           {"`BF.SCANDUMP`, `BF.LOADCHUNK`, `VADD ... REDUCE`", "not possible", "",
            "Values.test_what_filters_and_vector_sets_lack"}}};
}

Section feeds_and_views() {
  using state::Feed;
  using state::ViewLeases;
  return {
      "Feeds and views",
      "",
      {{"[feeds](../data/feeds.md)", count(state::Feeds::feeds_max),
        "each write is compared with all. A restricted user gets a quarter of those that remain",
        "Changes.test_feeds Changes.test_feeds_of_a_restricted_user"},
       {"prefixes of a feed or view", count(Feed::prefixes_max), "",
        "Changes.test_the_definition_of_a_feed Changes.test_the_definition_of_a_view"},
       {"the name or a prefix of a feed", bytes(Feed::name_bytes_max), "",
        "Changes.test_the_definition_of_a_feed"},
       {"the entries of a feed",
        fmt::format("{} (`MAXBYTES`). All feeds share a quarter of the memory limit",
                    bytes(Feed().max_bytes)),
        "the oldest are dropped, and their readers get `OVERTAKEN`. A slow reader must not stop "
        "the writers",
        "ChangeFeed.IsBoundedAndTellsEveryKindOfReaderThatItWasOvertaken"},
       {"open [views](../data/views.md)",
        fmt::format("{}, with {} of prefixes", count(ViewLeases::views_max),
                    bytes(ViewLeases::prefix_bytes_max)),
        "their leases are replicated. One user gets a quarter",
        "Views.test_open_views Views.test_their_prefixes"},
       {"the TTL of a view", "100 ms to a day", "", "Changes.test_the_definition_of_a_view"},
       {"the payload of `VIEW GET ... DUMP`", "16 MiB", "", "Views.DumpAKeyAsItWas"}}};
}

Section recipes() {
  return {"Recipes",
          "",
          {{"the ttl of a lock, election or barrier; of a service",
            "100 ms to a day; 100 ms to an hour", "", "Recipes.test_leases"},
           {"a [lock](../recipes/lock.md) or election",
            "10,000 permits, 20,000 holders and waiters, an owner of 256 bytes, a value of 4 KiB",
            "", "Recipes.test_a_lock Recipes.test_the_line_of_a_lock"},
           {"a lock's name for `fenced()`", "235 bytes", "a brace or percent sign counts as three",
            "Recipes.test_the_name_of_a_fenced_lock"},
           {"a [barrier](../recipes/barrier.md)", "10,000 members, an owner of 512 bytes", "",
            "Recipes.test_a_barrier"},
           {"a [job](../recipes/queue.md)",
            "a payload or result of 16 MiB, an id of 2 KiB, progress of 4 KiB", "",
            "Recipes.test_a_job"},
           {"jobs in one call", "1,000, with 1,000 parents each and 10,000 in all", "",
            "Recipes.test_jobs_of_one_call "
            "Parents.test_unknown_parents_cycles_and_too_many_are_refused"},
           {"[schedules](../recipes/schedule.md) of a queue",
            "10,000, each with a name of up to 1 KiB, an expression of 1,000 bytes and a payload "
            "of 64 KiB",
            "", "Definitions.test_the_number_of_schedules_is_limited Recipes.test_a_schedule"},
           {"instances of a [service](../recipes/registry.md)",
            "1,000, each with a weight of up to 256, a zone of 255 bytes, and 64 names and 4 KiB "
            "of metadata",
            "", "Rules.test_a_service_has_a_limit Recipes.test_an_instance"},
           {"a [rate limiter](../recipes/rate-limiter.md)",
            "a period of 366 days, a count and a burst of 10^12",
            "the burst times the period in milliseconds, divided by the greatest common divisor of "
            "count and period, is at most 2^50",
            "Recipes.test_a_rate_limiter"},
           {"the times of a [circuit breaker](../recipes/circuit-breaker.md)", "a day", "",
            "Recipes.test_a_circuit_breaker"},
           {"a [cached value](../recipes/cached-value.md)",
            "a time to live and a stale time of 10 years, a lease of a day, 16 MiB in the shell",
            "it must also fit into a script's heap",
            "Recipes.test_a_cached_value Recipes.test_the_output_that_the_shell_caches"},
           {"[two-phase commit](../recipes/two-phase-commit.md)",
            "64 servers, 10,000 unfinished transactions", "further transactions abort",
            "Recipes.test_the_servers_of_a_commit "
            "Rules.test_the_functions_check_their_arguments_and_limit_the_records"},
           {"versions of a [value that merges](../recipes/merging.md)", "100",
            "the write fails when it is applied", "OneNode.test_too_many_versions_are_reported"}}};
}

Section pipes() {
  return {
      "Pipes and MapReduce",
      "",
      {{"a value in a [pipe](../data/pipe.md)", "64 MiB, or 16 MiB into Coterie",
        "the record is set aside", "Pipes.test_a_value Pipes.test_a_value_for_coterie"},
       {"vector sets and Bloom filters in a pipe",
        "only into a mirror in Coterie, without a program", "they are set aside",
        "Pipes.test_filters_and_vector_sets"},
       {"a key for PostgreSQL", "2,600 bytes", "the record is set aside",
        "MirrorTest.test_what_no_table_of_text_can_hold_is_set_aside"},
       {"an unlogged table", "not possible", "a crash would remove its rows but keep the position",
        "FileTest.test_errors_that_are_not_a_records_fault_reject_nothing"},
       {"a pipe that reads its own output", "not possible",
        "a cycle of several pipes is not detected",
        "Mirrors.test_a_pipe_never_reads_what_it_writes"},
       {"a row of a file", fmt::format("64 MiB, {} columns", count(pipe::csv_columns_max)),
        "a CSV file is refused, and a JSON line is set aside",
        "FileTest.test_a_line_of_a_gigabyte_takes_bounded_memory Pipes.test_columns"},
       {"a [MapReduce job](../data/mapreduce.md)",
        fmt::format("{} map tasks, {} reducers, 1,000 workers, {} counters",
                    count(map_reduce::maps_max), count(map_reduce::reducers_max),
                    count(map_reduce::counters_max)),
        "",
        "MapReduceData.AJobHasAtMostAMillionMaps Pipes.test_reducers_and_workers "
        "Contract.test_counters_and_other_messages"},
       {"a line of a job", "16 MiB", "the job fails. Set by `--max-line`, up to 1 GiB",
        "Files.test_a_line_of_1_gb_is_refused_by_name Pipes.test_reducers_and_workers"},
       {"workbooks, or any compression but gzip", "not possible", "",
        "Files.test_what_cannot_be_read_is_named "
        "CsvFile.WhatIsAmbiguousOrBrokenIsRefusedWithItsCause"}}};
}

}  // namespace

std::vector<Section> data_limits() {
  return {kept_for_clients(), eventual_writes(), streams(), documents(), search(),
          other_types(),      feeds_and_views(), recipes(), pipes()};
}

}  // namespace coterie::limit_table
