// See descriptors.h.
#include "coterie/server/net/sockets/descriptors.h"

#include <algorithm>

#include <fmt/format.h>
#include <sys/resource.h>

#include "coterie/server/net/sockets/address.h"

namespace coterie::world {

namespace {

// Standard streams, epoll and its wake-up, signals, the data directory with its lock, a file that
// is being made, a look into /proc, a connection that is to be refused; and what listens for
// clients, for peers and for HTTP.
constexpr size_t own_descriptors = 20 + 3 * listening_addresses_max;
// A connection each way, a newer one that replaces an older, and two for the name service.
constexpr size_t for_each_peer = 5;

// A sixteenth of the limit, within bounds.
size_t part(uint64_t limit, size_t least, size_t most) {
  return static_cast<size_t>(std::clamp<uint64_t>(limit / 16, least, most));
}

}  // namespace

Result<DescriptorShares> share_descriptors(uint64_t limit, size_t nodes, size_t clients_wished,
                                           bool with_tls, bool with_tiering) {
  DescriptorShares shares{.files = part(limit, 8, 64),
                          .peers_unidentified = nodes > 1 ? part(limit, 8, 32) : 0,
                          .http = part(limit, 8, 64),
                          .clients_leaving = part(limit, 8, 256),
                          .client_handshakes = with_tls ? part(limit, 8, 1024) : 0,
                          .http_handshakes = with_tls ? part(limit, 8, 256) : 0,
                          .value_files = with_tiering ? part(limit, 8, 4096) : 0};
  // Further ones are being written, or are still read by a thread.
  const size_t for_values =
      with_tiering ? shares.value_files + shares.files / 2 + part(limit, 16, 256) : 0;
  const size_t taken = own_descriptors + for_each_peer * (nodes - 1) + shares.files +
                       shares.peers_unidentified + shares.http + shares.clients_leaving +
                       shares.client_handshakes + shares.http_handshakes + for_values;
  if (limit <= taken) {
    return fail(
        Fault::invalid,
        fmt::format("this process may open {} files, too few for the log and a client: allow "
                    "it more (ulimit -n 1024; LimitNOFILE= under systemd)",
                    limit));
  }
  shares.clients = static_cast<size_t>(std::min<uint64_t>(limit - taken, clients_wished));
  return shares;
}

uint64_t raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1024;  // what POSIX systems start with
  const rlimit most{.rlim_cur = limit.rlim_max, .rlim_max = limit.rlim_max};
  return ::setrlimit(RLIMIT_NOFILE, &most) == 0 ? most.rlim_cur : limit.rlim_cur;
}

}  // namespace coterie::world
