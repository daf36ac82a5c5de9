// Three processes of `coterie serve` with their default settings, on free loopback ports and with
// their logs in a temporary folder. Unlike those of torture::Cluster they reach each other without
// a proxy, so that their times are the server's own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/client/redis_link.h"
#include "coterie/course/lab_runner/real/worker.h"
#include "coterie/os/process.h"

namespace coterie::real {

// After Ctrl-C no destructor runs, and the logs take 100 MB. So a Worker with this body stays for a
// moment after its parent's death, and removes the folder.
Result<void> remove_when_parent_dies(const std::string& folder);

class Cluster {
 public:
  static constexpr size_t nodes = 3;  // numbered from 0

  // Returns when all nodes are ready. Fault::not_found: the program `coterie` is not installed.
  static Result<std::unique_ptr<Cluster>> start();
  ~Cluster();  // kills the nodes and removes the folder; so does the death of this process
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // Waits until all nodes are ready and agree on one. REQUIRES: none was killed
  Result<size_t> leader() const;
  Result<client::RedisLink> connect(size_t node) const;
  void kill(size_t node);  // as `kill -9`; returns when the process is gone

  const std::string& folder() const { return folder_; }

 private:
  explicit Cluster(std::string folder) : folder_(std::move(folder)) {}
  Result<void> launch(const std::string& program);

  std::string folder_;
  std::optional<Worker> remover_;
  std::vector<client::RedisUrl> urls_;
  std::vector<os::ProcessId> processes_;
};

// A client of a new counter in a cluster, which outlives it. Its requests are numbered, so that it
// can repeat one at the next node when the leader has died, or was deposed on a busy machine.
class ClusterCounter {
 public:
  ClusterCounter(const Cluster& cluster, size_t first_node);

  // The new value, or the last error after `patience`. Forked copies share the counter, and each
  // needs a `client` of its own. `sent` is called while a request is under way.
  Result<uint64_t> increment(size_t client = 0, const std::function<void()>& sent = {});

 private:
  Result<uint64_t> ask(size_t client, const std::function<void()>& sent);

  const Cluster& cluster_;
  size_t node_;
  std::string key_;
  uint64_t number_ = 0;
  std::optional<client::RedisLink> link_;
};

}  // namespace coterie::real
