// See local_owner.h.
#include "coterie/server/net/peers/local_owner.h"

#include <cstring>
#include <optional>

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>

#include "coterie/server/net/sockets/socket.h"

namespace coterie::world {

namespace {

void copy_host(const Endpoint& from, void* to) {
  sockaddr_in6 v6{};
  sockaddr_in v4{};
  std::memcpy(&v6, from.data(), sizeof v6);
  std::memcpy(&v4, from.data(), sizeof v4);
  if (from.is_v6()) {
    std::memcpy(to, &v6.sin6_addr, sizeof v6.sin6_addr);
  } else {
    std::memcpy(to, &v4.sin_addr, sizeof v4.sin_addr);
  }
}

// Of the socket at `local` that is connected to `remote`.
std::optional<uint32_t> account_of_socket(const Endpoint& local, const Endpoint& remote) {
  struct {
    nlmsghdr head;
    inet_diag_req_v2 body;
  } request{};
  request.head.nlmsg_len = sizeof request;
  request.head.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.head.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = local.is_v6() ? AF_INET6 : AF_INET;
  request.body.sdiag_protocol = IPPROTO_TCP;
  inet_diag_sockid& id = request.body.id;
  id.idiag_sport = htons(local.port());
  id.idiag_dport = htons(remote.port());
  copy_host(local, id.idiag_src);
  copy_host(remote, id.idiag_dst);
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  struct {
    nlmsghdr head;
    inet_diag_msg body;
  } answer{};
  const Descriptor kernel(::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
  if (::send(kernel.fd(), &request, sizeof request, 0) < 0 ||
      ::recv(kernel.fd(), &answer, sizeof answer, MSG_DONTWAIT) != ssize_t{sizeof answer} ||
      answer.head.nlmsg_type != SOCK_DIAG_BY_FAMILY)
    return std::nullopt;
  // A socket that no process holds is shown as root's, and a listener stands in for one that is gone.
  if (answer.body.idiag_inode == 0 || answer.body.idiag_state == TCP_LISTEN) return std::nullopt;
  return answer.body.idiag_uid;
}

}  // namespace

LocalOwner owner_of_other_end(int socket) {
  const Endpoint here = Endpoint::local_of(socket);
  Endpoint there;
  socklen_t size = Endpoint::capacity;
  if (::getpeername(socket, there.data(), &size) != 0) return LocalOwner::nobody;
  // A kernel that cannot tell gives the same error as for a missing socket, so this end is the control.
  const std::optional<uint32_t> own = account_of_socket(here, there);
  if (!own) {
    const bool is_reset = ::getpeername(socket, there.data(), &size) != 0;
    return is_reset ? LocalOwner::nobody : LocalOwner::unknown;
  }
  const std::optional<uint32_t> other = account_of_socket(there, here);
  if (!other) return LocalOwner::nobody;
  return other == own ? LocalOwner::this_account : LocalOwner::other_account;
}

}  // namespace coterie::world
