// See job_port.h.
#include "coterie/server/serve/clients/job_port.h"

#include <cerrno>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>

namespace coterie::server {

namespace {

constexpr size_t job_connections_max = 16;

pid_t process_behind(int socket) {
  ucred peer{};
  socklen_t size = sizeof peer;
  return ::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 ? peer.pid : 0;
}

}  // namespace

Result<void> JobPort::open(world::NetWorld& world, node::Node& node, Hub& hub,
                           const ServeOptions& options) {
  if (!options.jobs.backup.words.empty() || !options.jobs.standby.words.empty()) {
    folder_ = os::Descriptor(::open(options.data.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (!folder_.is_open())
      return fail(Fault::io, fmt::format("{}: {}", options.data, std::strerror(errno)));
    ClientSockets sockets;
    sockets.file = std::make_unique<world::SocketFile>();
    COTERIE_TRY(socket,
                sockets.file->listen(
                    {fmt::format("/proc/self/fd/{}/{}", folder_.fd(), jobs::socket_file), 0600}));
    sockets.listening.push_back(std::move(socket));
    listener_.emplace(world, sockets.ports,
                      ClientLimits{.clients_max = job_connections_max, .io_uring = false},
                      [this, &hub](std::string_view remote, StreamHost& host) {
                        return jobs_->is_job(process_behind(host.socket().descriptor))
                                   ? hub.accept_job(remote, host)
                                   : hub.accept(remote, host);
                      });
    COTERIE_CHECK(listener_->accept_at(std::move(sockets)));
  }
  jobs_.emplace(world, node, options.jobs, folder_.fd());
  return {};
}

}  // namespace coterie::server
