// See flag_hints.h.
#include "cli/common/flag_hints.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::cli {

namespace {

struct Counterpart {
  std::string_view names;  // separated by spaces
  std::string_view needs;  // the advice holds only where this flag exists
  std::string_view advice;
};

// The first row that fits is used.
constexpr Counterpart counterparts[] = {
    {"port p bind host address", "listen", "use --listen HOST:PORT, such as 127.0.0.1:7379"},
    {"unixsocket", "listen", "clients connect over TCP: use --listen HOST:PORT"},
    {"port p host address server endpoint endpoints u uri", "url", "use --url redis://HOST:PORT"},
    {"tls ssl", "url", "use --url rediss://HOST:PORT"},
    {"p", "port", "use --port PORT"},
    {"dir data-dir datadir dbfilename appenddirname", "data", "use --data FOLDER"},
    {"password pass a", "password-file", "use --password-file FILE"},
    {"password pass password-file", "requirepass-file", "use --requirepass-file FILE"},
    {"username", "user", "use --user NAME"},
    {"user", "aclfile", "put the users into a file, and use --aclfile FILE"},
    {"appendonly appendfsync", "fsync",
     "every write is logged, and --fsync says when the log is synced"},
    {"replicaof slaveof peers", "join", "use --cluster to found a cluster, or --join to join one"},
    {"masterauth", "join", "use --join-password-file FILE"},
    {"cluster-enabled", "personality",
     "use --personality cluster for Cluster clients, and `coterie shard` to spread the keys"},
    {"tls ssl tls-port", "tls-dir", "with --tls-dir or --tls-cert-file, --listen speaks TLS"},
    {"protected-mode", "requirepass-file",
     "clients on other machines need a password: use --requirepass-file FILE"},
    {"daemonize daemon background d", "detach", "use --detach"},
    {"daemonize daemon detach pidfile supervised", "listen",
     "a node stays in the foreground: use systemd, or `coterie up --detach`"},
    {"logfile", "log-level", "a node logs to standard error"},
    {"loadmodule", "listen",
     "modules cannot be loaded, but JSON, search, vector sets and Bloom filters are built in"},
    {"c conf config-file", "config", "use --config FILE"},
    {"c connections", "pipeline", "use --clients N"},
    {"n", "requests", "use --requests N"},
    {"n replicas", "detach", "use --nodes N"},
};

}  // namespace

std::string_view counterpart_of(std::string_view name, std::span<const std::string> known) {
  const std::string word = fmt::format(" {} ", name);
  for (const Counterpart& row : counterparts) {
    if (fmt::format(" {} ", row.names).contains(word) && std::ranges::contains(known, row.needs))
      return row.advice;
  }
  return {};
}

}  // namespace coterie::cli
