// The engines `dask` and `spark`. launcher.py describes what is said on the socket. See engine.h.
#include <algorithm>
#include <csignal>
#include <sstream>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "coterie/data/mapreduce/child.h"
#include "coterie/data/mapreduce/engine.h"
#include "coterie/data/mapreduce/launcher_source.h"
#include "coterie/data/mapreduce/reporter.h"
#include "coterie/os/process.h"

namespace coterie::map_reduce {

namespace {

class LauncherEngine : public Engine {
 public:
  LauncherEngine(std::string name, pid_t launcher, os::Descriptor socket, os::Descriptor output)
      : name_(std::move(name)),
        launcher_(launcher),
        socket_(std::move(socket)),
        output_(std::move(output)) {}

  ~LauncherEngine() override {
    ::shutdown(socket_.fd(), SHUT_WR);
    const Instant give_up = os::monotonic_now() + seconds(15);
    while (os::monotonic_now() < give_up && wait(milliseconds(100))) {
    }
    ::kill(-launcher_, SIGKILL);  // before it is reaped, while the group's number is still its own
    wait_for_child(launcher_, seconds(5));
  }

  size_t slots() const override { return slots_; }
  bool has_queue() const override { return true; }

  Result<void> start(uint32_t attempt, const std::string& /*folder*/) override {
    const std::string line = fmt::format("{}\n", attempt);
    // If the launcher has ended, wait() says so.
    while (::send(socket_.fd(), line.data(), line.size(), MSG_NOSIGNAL) < 0 && errno == EINTR) {
    }
    return {};
  }

  void stop(uint32_t /*attempt*/) override {}  // its worker sees that its folder is gone

  Result<std::vector<EndedAttempt>> wait(Duration patience) override {
    pollfd streams[] = {{socket_.fd(), POLLIN, 0}, {output_.fd(), POLLIN, 0}};
    ::poll(streams, 2, static_cast<int>(patience.ms()));
    char bytes[65536];
    const ssize_t count = ::recv(socket_.fd(), bytes, sizeof bytes, MSG_DONTWAIT);
    const bool has_ended = count == 0 || (count < 0 && errno != EAGAIN && errno != EINTR);
    if (count > 0) received_.append(bytes, static_cast<size_t>(count));
    const ssize_t printed = ::read(output_.fd(), bytes, sizeof bytes);
    if (printed > 0) said_.add({bytes, static_cast<size_t>(printed)});
    if (printed == 0) output_.reset();
    if (has_ended) {
      return fail(Fault::timed_out, fmt::format("the engine {} {}{}", name_,
                                                slots_ == 0 ? "cannot be started" : "has ended",
                                                Tail::shown(said_.text())));
    }
    std::vector<EndedAttempt> ended;
    for (size_t end = received_.find('\n'); end != received_.npos; end = received_.find('\n')) {
      take_line(received_.substr(0, end), ended);
      received_.erase(0, end + 1);
    }
    return ended;
  }

 private:
  void take_line(const std::string& line, std::vector<EndedAttempt>& ended) {
    std::istringstream words(line);
    std::string kind;
    words >> kind;
    if (kind == "slots") words >> slots_;
    EndedAttempt one;
    if (kind != "ended" || !(words >> one.attempt >> one.code)) return;
    std::getline(words >> std::ws, one.said);
    std::replace(one.said.begin(), one.said.end(), '\r', '\n');
    ended.push_back(std::move(one));
  }

  std::string name_;
  pid_t launcher_;
  os::Descriptor socket_, output_;
  size_t slots_ = 0;
  std::string received_;
  Tail said_;
};

}  // namespace

Result<std::unique_ptr<Engine>> launcher_engine(const EngineOptions& options,
                                                const std::string& run_folder) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return file_error("create", "a socket", errno);
  os::Descriptor ours(ends[0]);
  const os::Descriptor theirs(ends[1]);
  COTERIE_TRY(output, create_pipe());
  ::fcntl(output.read_end.fd(), F_SETFL, O_NONBLOCK);
  // With -c, Python would prefer a user's queue.py in this folder to its own.
  const std::string source =
      std::string("import sys; sys.path = [p for p in sys.path if p]\n") + launcher_source();
  os::ChildPlan plan{.command = {options.python, "-c", source, options.name, options.address,
                                 std::to_string(options.workers), options.program, run_folder},
                     .input = theirs.fd(),
                     .output = output.write_end.fd(),
                     .errors = output.write_end.fd(),
                     .group = os::ChildPlan::new_session};
  plan.command.insert(plan.command.end(), options.options.begin(), options.options.end());
  const Result<pid_t> launcher = start_process(plan);
  if (!launcher) return fail(Fault::timed_out, launcher.error().message + ": see --python");
  return std::unique_ptr<Engine>(std::make_unique<LauncherEngine>(
      options.name, *launcher, std::move(ours), std::move(output.read_end)));
}

}  // namespace coterie::map_reduce
