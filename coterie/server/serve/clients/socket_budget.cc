// See socket_budget.h.
#include "coterie/server/serve/clients/socket_budget.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <utility>

#include <linux/sock_diag.h>

#include "coterie/server/net/sockets/socket_options.h"

namespace coterie::server {

namespace {

constexpr uint64_t socket_share_bytes_least = 4u << 10, socket_share_bytes_max = 16u << 20;
constexpr uint32_t tight_receive_bytes = 64u << 10;

void limit_unsent(const ClientConnection& client, int bytes) {
  world::set_socket_option(client.socket().descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, bytes);
}

}  // namespace

void SocketBudget::set_bytes(uint64_t bytes, const Clients& clients) {
  bytes_ = bytes;
  share_among(clients);
}

void SocketBudget::add(const ClientConnection& client, const Clients& clients) {
  if (bytes_ == 0) return;
  share_among(clients);
  limit_unsent(client, share_bytes_);
}

// A new share costs a system call for each client, so it rises only when it can rise fourfold.
void SocketBudget::share_among(const Clients& clients) {
  const uint64_t even = std::clamp<uint64_t>(std::bit_floor(bytes_ / (clients.size() + 1)),
                                             socket_share_bytes_least, socket_share_bytes_max);
  const int share = bytes_ == 0 ? 0 : static_cast<int>(even);
  if (share >= share_bytes_ && share <= 2 * share_bytes_) return;
  share_bytes_ = share;
  for (const auto& [id, client] : clients) limit_unsent(*client, share);
}

void SocketBudget::discard_output(const ClientConnection& client) const {
  const linger at_once{.l_onoff = 1, .l_linger = 0};
  if (bytes_ > 0)
    ::setsockopt(client.socket().descriptor, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
}

std::vector<ClientConnection*> SocketBudget::tighten(const Clients& clients) const {
  std::multimap<uint64_t, ClientConnection*, std::greater<>> by_size;
  uint64_t all_bytes = 0;
  for (const auto& [id, client] : clients) {
    const int fd = client->socket().descriptor;
    uint32_t figures[SK_MEMINFO_VARS] = {};
    socklen_t size = sizeof figures;
    if (::getsockopt(fd, SOL_SOCKET, SO_MEMINFO, figures, &size) != 0) continue;
    if (figures[SK_MEMINFO_RMEM_ALLOC] > tight_receive_bytes)
      world::set_socket_option(fd, SOL_SOCKET, SO_RCVBUF, tight_receive_bytes);
    const uint64_t bytes =
        uint64_t{figures[SK_MEMINFO_RMEM_ALLOC]} + figures[SK_MEMINFO_WMEM_QUEUED];
    by_size.emplace(bytes, client.get());
    all_bytes += bytes;
  }
  std::vector<ClientConnection*> largest;
  for (auto next = by_size.begin(); bytes_ > 0 && all_bytes > bytes_; ++next) {
    all_bytes -= next->first;
    largest.push_back(next->second);
  }
  return largest;
}

}  // namespace coterie::server
