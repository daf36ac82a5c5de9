// Runs the nodes of a cluster as processes of this machine, each a `coterie serve`, and restarts
// those that end. One thread; it waits for signals (a child's death is one) and for the next thing
// to do.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/cluster_folder.h"
#include "cli/local/restart_policy.h"
#include "cli/operate/shard_link.h"
#include "coterie/tools/relay/relay.h"

namespace coterie::cli {

struct SupervisorOptions {
  std::string program = os::own_program();
  uint64_t nodes = 3;
  uint16_t port = 7379;  // RESP of node 1; the next ports are those of the others, HTTP is 100 and
                         // peers are 200 above
  bool restart = true;
  bool nodes_die_with_us = true;
  std::vector<std::string> serve_arguments{};  // given to every node besides
  bool tls = false;     // with the certificates in the folder, which are renewed while it runs
  bool audit = false;   // each node writes an audit log into the folder
  uint64_t shards = 0;  // not 0: a cluster that is not sharded gets so many groups
  bool checks_shards = true;     // another number of groups is worth a warning
  Duration grace = seconds(10);  // between TERM and KILL
};

inline constexpr uint16_t cluster_port_offset = 50;  // only with `shards`
inline constexpr uint16_t http_port_offset = 100;
inline constexpr uint16_t peer_port_offset = 200;
inline constexpr uint64_t supervised_nodes_max = 9;

class Supervisor {
 public:
  // `folder` is open and outlives the supervisor.
  Supervisor(const ClusterFolder& folder, SupervisorOptions options);

  // Checks before anything starts: Fault::refused when a port is in use.
  Result<void> check_ports() const;
  // Leads the links between the nodes through a relay, which obeys `coterie link`. Fault::io: it
  // cannot start. REQUIRES: before run()
  Result<void> start_relay();
  // Starts the nodes, prints the table, calls on_ready once when all of them are, and watches over
  // them until INT, TERM or HUP; then stops them. Returns the exit code: 0 after a signal; a node's
  // own when it would not even start; 1 when all have ended and none is to be restarted. Blocks
  // those signals and SIGCHLD in this thread.
  int run(const std::function<void()>& on_ready);

 private:
  struct Child {
    os::ProcessId process;
    RestartPolicy policy;
    Instant started;
    Instant start_at = Instant::never();  // when it is to be started again
    uint64_t restarts = 0;
    bool answered = false;  // is ready, since its last start
    bool removed = false;   // from the cluster
  };

  uint16_t port_of(size_t child, uint16_t offset) const;
  std::string address_of(size_t child, uint16_t offset) const;
  std::vector<std::string> arguments_of(size_t child) const;
  void start(size_t child);
  void bury(size_t child, int wait_status);
  void reap();
  void start_what_is_due();
  void look_for_readiness(const std::function<void()>& on_ready);
  std::string shards_missing();
  int stop_all(int signal_socket);
  bool any_running() const;
  void note(const std::string& line) const;
  void renew_when_due();
  void apply_new_link_rules();
  void print_table() const;
  ClusterRecord current_record(bool running) const;
  void write_record(bool running) const;
  int wait_milliseconds() const;

  const ClusterFolder& folder_;
  SupervisorOptions options_;
  ClusterAccess access_;
  std::vector<Child> children_;
  std::optional<ShardLink> shard_link_;
  std::optional<relay::Relay> relay_;
  uint64_t link_rules_ = 0;  // that are in force
  bool ready_ = false;
  bool stopping_ = false;
  Instant begun_;
  Instant complain_at_;
  Instant renew_at_ = Instant::never();
  Instant stop_asking_at_ = Instant::never();  // for shards, once the cluster has refused them
  int failure_code_ = 0;                       // a node refused to start
};

}  // namespace coterie::cli
