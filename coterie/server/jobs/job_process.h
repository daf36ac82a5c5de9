// The process of one job, as a child of the node. Nothing here blocks but the destructor, which kills it.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include <sys/types.h>

#include "coterie/server/jobs/job_options.h"
#include "coterie/server/net/loop/poller.h"
#include "coterie/server/net/net_world.h"

namespace coterie::jobs {

class JobProcess {
 public:
  // `world` outlives it. `name` begins its lines in the log.
  JobProcess(world::NetWorld& world, std::string name);
  ~JobProcess();
  JobProcess(const JobProcess&) = delete;
  JobProcess& operator=(const JobProcess&) = delete;

  // `folder` becomes its standard input. A failure shows in take_end(). REQUIRES: !exists()
  void start(const JobCommand& command, int folder);
  void stop();  // with SIGTERM, and with SIGKILL if it is still called some seconds later
  void send(int signal) const;

  bool exists() const { return pid_ != 0; }  // until take_end() has told of its end
  bool is(pid_t pid) const { return pid_ > 0 && pid == pid_; }
  bool is_stopping() const { return kill_at_ != Instant::never(); }
  std::optional<std::string> take_health() { return std::exchange(health_, std::nullopt); }
  // None: it has not ended. Otherwise why it has failed, or nothing if it has exited with 0.
  std::optional<std::string> take_end();

 private:
  struct Output {
    world::Watch watch;
    std::string line;  // that is not complete yet
  };
  void read(Output& output);

  world::NetWorld& world_;
  const std::string name_;
  pid_t pid_ = 0;  // negative: the error of its start
  Instant kill_at_ = Instant::never();
  Output output_, errors_;
  std::optional<std::string> health_;
  std::string last_error_;
};

}  // namespace coterie::jobs
