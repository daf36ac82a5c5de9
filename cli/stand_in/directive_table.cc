// See directive_table.h.
#include "cli/stand_in/directive_table.h"

#include <sstream>

namespace coterie::cli {

constexpr std::string_view own_filters =
    "new filters would be wrong more or less often. Create them with `BF.RESERVE` or `BF.INSERT`";
constexpr std::string_view other_results = "searches would give other results";

constexpr DirectiveRule directive_rule_rows[] = {
    {Treatment::translated, "include", "also with a pattern"},
    {Treatment::translated, "bind port",
     "`listen`, by default on all addresses and port 6379. Port 0 opens none"},
    {Treatment::translated, "tls-port",
     "`listen` with TLS. Unless it is 0, `port` stays open without TLS. Without `tls-port`, the "
     "other TLS directives have no effect"},
    {Treatment::translated, "protected-mode",
     "with `no`, other machines may connect without a password"},
    {Treatment::translated, "dir dbfilename appenddirname appendfilename",
     "where Redis' data are loaded from, and where the node keeps its own"},
    {Treatment::translated, "save appendonly", "every write is kept, unless both are off"},
    {Treatment::translated, "shutdown-on-sigint shutdown-on-sigterm",
     "with `save`, every write is kept, whatever the two above say"},
    {Treatment::translated, "aof-load-truncated",
     "with `no`, append-only data with a torn end are not loaded, and the node does not start"},
    {Treatment::translated, "rename-command",
     "`renamed-commands`, for clients and scripts. `COTERIE` cannot be renamed"},
    {Treatment::translated, "user aclfile",
     "a start applies what has changed in them since the last one"},
    {Treatment::translated, "daemonize pidfile supervised",
     "the command returns, and systemd is told, once the node is ready"},
    {Treatment::translated, "logfile loglevel log-format",
     "the lines are Coterie's. The file is opened again after it was rotated"},
    {Treatment::translated, "databases", "there are always 16, and a higher number is refused"},
    {Treatment::translated, "client-output-buffer-limit", "only the hard limits have an effect"},
    {Treatment::translated, "proto-max-bulk-len client-query-buffer-limit",
     "they can lower Coterie's limits, but not raise them"},
    {Treatment::translated, "loadmodule",
     "JSON, search, Bloom filters and vector sets are built in, and their arguments count as the "
     "directives below. The other modules of the makers' packages get a warning, and any further "
     "one is refused"},
    {Treatment::translated, "availability-zone", "`zone`"},
    {Treatment::translated, "commandlog-execution-slower-than commandlog-slow-execution-max-len",
     "`slowlog-log-slower-than` and `slowlog-max-len`"},
    {Treatment::same,
     "unixsocket unixsocketperm unixsocketgroup requirepass maxclients enable-debug-command "
     "tls-cert-file tls-key-file tls-key-file-pass tls-ca-cert-file tls-auth-clients "
     "tls-auth-clients-user tls-protocols tls-ciphers tls-ciphersuites",
     "the setting of the same name"},
    {Treatment::same,
     "acl-pubsub-default acllog-max-len busy-reply-threshold lua-time-limit hll-sparse-max-bytes "
     "search-default-dialect search-timeout "
     "latency-monitor-threshold latency-tracking latency-tracking-info-percentiles lfu-decay-time "
     "lfu-log-factor maxmemory maxmemory-clients maxmemory-policy maxmemory-samples "
     "notify-keyspace-events slowlog-log-slower-than slowlog-max-len stream-idmp-duration "
     "stream-idmp-maxsize stream-node-max-bytes stream-node-max-entries timeout "
     "tracking-table-max-keys",
     "the parameter of the same name"},
    {Treatment::warned, "hide-user-data-from-log", "the log can name keys and users", "no"},
    {Treatment::refused, "replicaof slaveof",
     "the node would take writes of its own. Use `coterie import --follow` to follow a Redis, or "
     "`join` to add a node to a cluster",
     "no one"},
    {Treatment::refused, "min-replicas-to-write min-slaves-to-write",
     "a single node would take writes without a copy. In a cluster, each write needs a majority "
     "anyway",
     "0"},
    {Treatment::refused, "cluster-enabled",
     "the nodes would not share their keys. Use `personality cluster` for Cluster clients, and "
     "`coterie shard` to spread the keys",
     "no"},
    {Treatment::refused, "sentinel",
     "a cluster elects its leader by itself, and each node answers Sentinel clients"},
    {Treatment::refused, "tls-ca-cert-dir",
     "put the authorities into one file, and name it with `tls-ca-cert-file`", ""},
    {Treatment::refused, "socket-mark-id", "firewall rules that need the mark would not match",
     "0"},
    {Treatment::refused, "tls-groups tls-alt-cert-file tls-alt-key-file tls-alt-key-file-pass",
     "the node has one certificate, and OpenSSL's configuration chooses its groups", ""},
    {Treatment::refused, "role", "give each user the rules of its roles, as selectors"},
    {Treatment::refused, "preload-file",
     "the node would start without those data. Put the files into `dir`, or use `coterie import`",
     ""},
    {Treatment::refused, "client-default-resp", "a connection begins with RESP2", "2"},
    {Treatment::refused, "locale-collate",
     "`SORT ALPHA` and scripts compare bytes, as in the locale `C`, which is accepted too", ""},
    {Treatment::refused, "lua-enable-deprecated-api lua-enable-insecure-api",
     "scripts never have `getfenv`, `setfenv` or `newproxy`", "no"},
    {Treatment::refused, "bf-error-rate bf.bloom-fp-rate", own_filters, "0.01"},
    {Treatment::refused, "bf-initial-size bf.bloom-capacity", own_filters, "100"},
    {Treatment::refused, "bf-expansion-factor bf.bloom-expansion", own_filters, "2"},
    {Treatment::refused, "bf.bloom-tightening-ratio", own_filters, "0.5"},
    {Treatment::refused, "search-default-scorer", "name the scorer in each query, with `SCORER`",
     "bm25std"},
    {Treatment::refused, "search-bm25std-tanh-factor search-min-stem-len", other_results, "4"},
    {Treatment::refused, "search-multi-text-slop", other_results, "100"},
    {Treatment::refused, "search-ext-load search-friso-ini", other_results, ""},
    {Treatment::refused, "import-mode",
     "keys would expire and be evicted meanwhile. Use `coterie import`", "no"},
    {Treatment::refused, "rdma-port", "there is no RDMA. Use `port`", "0"},
    {Treatment::no_effect, "appendfsync no-appendfsync-on-rewrite",
     "each write is synced before its reply. `fsync interval` syncs once a second instead"},
    {Treatment::no_effect,
     "aof-* aof_* auto-aof-* rdb* stop-writes-on-bgsave-error sanitize-dump-payload "
     "shutdown-timeout "
     "forkless-* bio-aof-offload-enabled backupdirname backup-sealed-ttl "
     "key-load-delay loading-process-events-interval-bytes",
     "the node writes a log and snapshots of its own"},
    {Treatment::no_effect,
     "repl-* replica-* slave-* masterauth masteruser primaryauth primaryuser min-replicas-max-lag "
     "min-slaves-max-lag dual-channel-replication-enabled propagation-error-behavior "
     "bind-source-addr cluster-* slot-migration-* tls-client-* tls-cluster tls-replication "
     "tls-expected-peer-name",
     "the node takes no part in Redis' replication or in a Redis Cluster"},
    {Treatment::no_effect,
     "hash-max-* hash-min-* hash-rdb-load-* bitmap-default-roaring hash-seed list-max-* "
     "list-compress-depth set-max-* zset-max-* array-*",
     "encodings are not configurable"},
    {Treatment::no_effect,
     "active-defrag-* activedefrag active-expire-effort activerehashing hz dynamic-hz lazyfree-* "
     "lazyexpire-* maxmemory-eviction-tenacity maxmemory-scripts maxmemory-eval-scripts "
     "jemalloc-bg-thread disable-thp oom-score-*",
     "the node manages its memory and its background work by itself"},
    {Treatment::no_effect,
     "io-threads* events-per-io-thread server-cpulist server_cpulist bio-cpulist bio_cpulist "
     "bgsave-cpulist bgsave_cpulist lookahead prefetch-batch-max-size min-io-threads-* "
     "min-string-size-*",
     "one thread serves all clients. Use `taskset` to choose processors"},
    {Treatment::no_effect,
     "tcp-backlog tcp-keepalive mptcp rdma-* max-new-* tls-session-* tls-dh-params-file "
     "tls-prefer-server-ciphers tls-auto-reload-interval tls-groups-mode maxclients-reserved "
     "priority-*",
     "the node tunes its connections, and reloads its certificates, by itself"},
    {Treatment::no_effect,
     "syslog-* log-timestamp-format always-show-logo set-proc-title proc-title-template crash-* "
     "ignore-warnings commandlog-* slowlog-entry-* key-memory-histograms stream-stats "
     "off-cpu-tracking hotkeys-* watchdog-period use-exit-on-panic enable-debug-assert "
     "debug-context req-res-logfile config-rewrite-source-aware",
     "the node has no such output"},
    {Treatment::no_effect, "enable-protected-configs enable-module-command enable-script-debug",
     "clients can never change paths, load modules or debug scripts"},
    {Treatment::no_effect, "lua-replicate-commands extended-redis-compatibility",
     "commands and scripts behave alike on all nodes"},
    {Treatment::no_effect, "search-* search.* bf.* json.* cf-* ts-* vset-*",
     "they tune or limit the modules, or concern types that Coterie lacks"},
};

std::span<const DirectiveRule> directive_rules() { return directive_rule_rows; }

const DirectiveRule* find_directive_rule(std::string_view name) {
  static const auto patterns = [] {
    std::vector<std::pair<std::string, const DirectiveRule*>> all;
    for (const DirectiveRule& rule : directive_rule_rows) {
      for (const std::string& one : words_between_spaces(rule.names)) all.emplace_back(one, &rule);
    }
    return all;
  }();
  for (const auto& [pattern, rule] : patterns) {
    if (pattern.ends_with('*') ? name.starts_with({pattern.data(), pattern.size() - 1})
                               : name == pattern)
      return rule;
  }
  return nullptr;
}

std::vector<std::string> words_between_spaces(std::string_view text) {
  std::vector<std::string> words;
  std::istringstream stream{std::string(text)};
  for (std::string word; stream >> word;) words.push_back(word);
  return words;
}

}  // namespace coterie::cli
