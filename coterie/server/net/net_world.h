// The real world of one node: sockets, files and the machine's clocks, in one thread. A turn goes
//
//   1. sleep until something is ready (not when the last turn left work), in one system call;
//      each peer that has sent is read once, and its frames go to the process
//   2. link changes, disk completions, due timers, the process's wake-up
//   3. the before_process hooks (clients' bytes are received and parsed), the process's end_turn()
//   4. the peers' frames are sent, one send a connection; the after_process hooks (replies are
//      sent)
//   5. the disk works: what it completes begins the next turn, at once
//
// So a batch is on its way to the followers before it is synced here, and all that arrives during
// the sync becomes the next batch.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/server/net/files/file_calls.h"
#include "coterie/server/net/loop/timers.h"
#include "coterie/server/net/options/net_options.h"
#include "coterie/server/world/world.h"

namespace coterie::world {

class Poller;

// What takes part in every turn beside the process. Either may be empty.
struct TurnHooks {
  std::function<void()> before_process;
  std::function<void()> after_process;
};

// How the loop ended.
struct End {
  int exit_code = 0;
  std::string reason;  // of stop(), or that this node's id is taken (78, EX_CONFIG); empty after
                       // finish()
};

struct LoopStatistics {
  uint64_t turns = 0;
  uint64_t handlers = 0;
  Duration longest_turn;  // without the sleep; since the last look
};

class NetWorld final : public World {
 public:
  // Locks the data directory and listens for peers. Errors tell the user what to do: the directory
  // is in use, the port is taken, an address is malformed. SIGPIPE and SIGHUP are ignored from here
  // on. `calls` replaces the system's file calls in tests and outlives the world.
  static Result<std::unique_ptr<NetWorld>> open(NetOptions options, FileCalls* calls = nullptr);
  ~NetWorld() override;

  // Runs turns until finish() or stop(). The process outlives the call; peers are dialled from here
  // on.
  End run(Process& process);
  // The same in pieces, for tests: `turn` sleeps at most so long; false when the loop has ended.
  void attach(Process& process);
  bool turn(Duration sleep_most);
  const std::optional<End>& ended() const;

  // Ends the loop after this turn, whose frames, replies and writes are still carried out.
  void finish(int exit_code);

  // Hooks are called in the order in which they were added. Not from within a hook. 0 is no hook.
  uint64_t add_hooks(TurnHooks hooks);
  void remove_hooks(uint64_t id);
  // Calls it in the next turn, in phase 2. From the loop's thread.
  void post(std::function<void()> call);
  TimerId call_at(Instant when, std::function<void()> call);
  void cancel(TimerId id);
  // SIGTERM and SIGINT: `call` gets the number, in phase 2. Replaces an earlier one. Until the
  // first they have the effect that the process has given them.
  void on_signal(std::function<void(int)> call);
  // SIGHUP: every call that was added is made, in phase 1.
  void on_hangup(std::function<void()> call);
  // For parts with sockets of their own. Their handlers run in phase 1.
  Poller& poller();
  Timers& timers();

  uint16_t peer_port() const;  // the real one; 0: no peers
  // Lines of INFO that say which links are encrypted. Empty without peer TLS.
  std::string peer_tls_info() const;
  // The peer's address from the next attempt on. REQUIRES: the peer is named in the options
  void set_peer_address(NodeId peer, std::string address);
  // Closes our connection to the peer, as the network might.
  void break_link(NodeId peer);
  LoopStatistics statistics();  // resets longest_turn
  bool disk_idle() const;       // no disk work is under way: for a clean end
  bool disk_slow() const;       // syncs have been slow lately
  // In each turn; see SyncPace.
  void count_reads(uint64_t count);

  Now now() const override;
  uint64_t entropy() override;
  Disk& disk() override;
  Network& network() override;
  void wake_at(Instant when) override;
  void want_turn() override;
  void log(LogLevel level, std::string_view line) override;
  // Ends the loop with exit code 70 (EX_SOFTWARE) before anything more is sent or written.
  void stop(std::string_view reason) override;
  // Phases 1 to 4 count as work, the disk's phase does not.
  void set_busy_signs(BusySigns signs) override;
  void set_busy_mark(uint64_t mark) override;
  Duration long_work() const override;

 private:
  struct Impl;
  explicit NetWorld(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie::world
