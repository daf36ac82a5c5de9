// See client_sockets.h.
#include "coterie/server/serve/clients/client_sockets.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

namespace coterie::server {

Result<ClientSockets> open_client_sockets(const ClientAddresses& addresses,
                                          const world::TcpListener::Log& log) {
  ClientSockets sockets;
  world::Poller poller;
  world::Timers timers;
  // With `other_port`, only the hosts of the addresses count. Returns the first port that it has taken.
  const auto listen_at = [&](std::optional<uint16_t> other_port,
                             const char* what) -> Result<uint16_t> {
    std::vector<world::HostPort> taken;
    for (const world::ListenAddress& address : addresses.tcp) {
      world::HostPort place{address.place.host, other_port.value_or(address.place.port)};
      if (place.port == 0 && !taken.empty()) place.port = taken.front().port;
      if (std::ranges::count(taken, place) > 0) continue;
      world::TcpListener one(poller, timers, what, log);
      const Result<void> opened = one.open(place, address.is_v6_only);
      if (!opened && address.is_optional && opened.error().fault == Fault::timed_out) {
        log(world::LogLevel::info,
            fmt::format("leaves out {}: this machine lacks that address", place.text()));
        continue;
      }
      COTERIE_CHECK(opened);
      taken.push_back({place.host, one.port()});
      std::ranges::move(one.release(), std::back_inserter(sockets.listening));
    }
    return taken.empty() ? uint16_t{0} : taken.front().port;
  };
  COTERIE_TRY(first_port, listen_at({}, "clients"));
  sockets.ports = {.first = first_port, .plaintext = addresses.plaintext_port};
  if (addresses.cluster_port) {
    COTERIE_TRY(cluster_port, listen_at(addresses.cluster_port, "cluster clients"));
    sockets.ports.cluster = cluster_port;
  }
  if (addresses.plaintext_port) COTERIE_CHECK(listen_at(addresses.plaintext_port, "clients"));
  if (addresses.socket) {
    sockets.file = std::make_unique<world::SocketFile>();
    COTERIE_TRY(socket, sockets.file->listen(*addresses.socket));
    sockets.listening.push_back(std::move(socket));
  }
  return sockets;
}

}  // namespace coterie::server
