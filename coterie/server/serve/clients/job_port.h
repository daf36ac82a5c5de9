// The socket through which a node's jobs reach it (jobs/node_jobs.h). They need no password and no
// certificate, because the kernel says which process has connected. Any other process is an ordinary client.
#pragma once

#include <optional>

#include "coterie/server/connection/hub.h"
#include "coterie/server/jobs/node_jobs.h"
#include "coterie/server/serve/clients/client_listener.h"
#include "coterie/server/serve/options/serve_options.h"

namespace coterie::server {

class JobPort {
 public:
  // All outlive it. Without jobs in the options, there is no socket.
  Result<void> open(world::NetWorld& world, node::Node& node, Hub& hub,
                    const ServeOptions& options);
  void leave() { jobs_->leave(); }  // REQUIRES: it is open

 private:
  os::Descriptor folder_;
  std::optional<ClientListener> listener_;
  std::optional<jobs::NodeJobs> jobs_;
};

}  // namespace coterie::server
