// What init systems and test fixtures expect of redis-server as a process: its log on standard output
// or in a file, a pid file, a start in the background, and a notice to systemd.
#pragma once

#include <string>

#include "cli/stand_in/translation.h"
#include "coterie/os/descriptor.h"

namespace coterie::cli {

class Daemon {
 public:
  explicit Daemon(const Translation& translation);
  Daemon(const Daemon&) = delete;
  Daemon& operator=(const Daemon&) = delete;
  ~Daemon();  // removes the pid file

  // With `daemonize`, it returns in a new process. The first one exits when the node is ready, or
  // with the node's exit code. REQUIRES: this process has one thread
  Result<void> begin();
  // Keeps systemd from ending a long load. Any thread may call it, about once a second.
  void ask_for_time() const;
  // An error concerns only the pid file. As in Redis, it is no reason to stop.
  Result<void> announce_ready();
  // Opens the log file again if it was renamed or removed.
  void follow_log_rotation() const;

 private:
  Result<void> detach();

  const std::string log_file_, pid_file_;
  const std::string supervisor_;  // systemd's socket; empty: none is told
  const bool detaches_;
  os::Descriptor to_first_process_;
  bool has_pid_file_ = false;
};

}  // namespace coterie::cli
