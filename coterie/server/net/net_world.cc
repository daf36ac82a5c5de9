// See net_world.h.
#include "coterie/server/net/net_world.h"

#include <algorithm>
#include <csignal>
#include <map>
#include <utility>

#include <fmt/format.h>
#include <sys/random.h>
#include <time.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/system_call.h"
#include "coterie/server/net/files/net_disk.h"
#include "coterie/server/net/loop/loop_watcher.h"
#include "coterie/server/net/loop/signal_events.h"
#include "coterie/server/net/peers/peer_network.h"

namespace coterie::world {

namespace {

constexpr Duration sleep_max = seconds(3600);
constexpr Duration noted_turn = milliseconds(100);
constexpr int stopped_exit_code = 70;  // EX_SOFTWARE
constexpr int taken_exit_code = 78;    // EX_CONFIG

WallTime wall_now() {
  timespec time{};
  ::clock_gettime(CLOCK_REALTIME, &time);
  return {(seconds(time.tv_sec) + nanoseconds(time.tv_nsec)).ms()};
}

uint64_t random_bits() {
  uint64_t bits = 0;
  COTERIE_ASSERT(system_call([&] { return ::getrandom(&bits, sizeof(bits), 0); }) ==
                 static_cast<ssize_t>(sizeof(bits)));
  return bits;
}

}  // namespace

struct NetWorld::Impl {
  Impl(NetOptions the_options, std::unique_ptr<LogSink> sink, std::unique_ptr<FileCalls> calls,
       std::unique_ptr<FileStore> the_store)
      : options(std::move(the_options)),
        log_sink(std::move(sink)),
        own_calls(std::move(calls)),
        store(std::move(the_store)),
        disk(*store, options.disk,
             {.now = monotonic_now,
              .log = [this](LogLevel level, std::string line) { log_sink->write(level, line); },
              .wake_loop = [this] { poller.post([this] { disk.collect(); }); }}),
        peers(
            options,
            {.poller = poller,
             .timers = timers,
             .now = monotonic_now,
             .entropy = random_bits,
             .log = [this](LogLevel level, std::string line) { log_sink->write(level, line); },
             .link_changed = [this](NodeId peer,
                                    LinkChange change) { link_changes.emplace_back(peer, change); },
             .deliver =
                 [this](NodeId from, Payload frame) {
                   if (!ended) process->on_frame(from, std::move(frame));
                 },
             .id_is_taken = [this](std::string reason) { end(taken_exit_code, reason); },
             .process = random_bits(),
             .link_is_slow =
                 [this](NodeId from) {
                   if (!ended) process->on_slow_link(from);
                 }}),
        signals(poller) {}

  bool must_hurry() const;
  Instant next_deadline() const { return std::min(timers.next(), wake); }
  void run_handlers(Duration sleep_most);
  void deliver_events();
  void end(int exit_code, std::string_view reason);

  const NetOptions options;
  std::unique_ptr<LogSink> log_sink;
  Poller poller;
  Timers timers;
  std::unique_ptr<FileCalls> own_calls;
  std::unique_ptr<FileStore> store;
  NetDisk disk;
  PeerNetwork peers;
  SignalEvents signals;
  SignalEvents hangups{poller};
  // After `peers`, so that its thread has ended before they go.
  LoopWatcher watcher{[this](NodeId to, std::string_view sign) { peers.send_sign(to, sign); }};

  Process* process = nullptr;
  Instant wake = Instant::never();
  bool turn_wanted = false;
  Instant turn_began;
  std::optional<End> ended;
  std::vector<std::pair<NodeId, LinkChange>> link_changes;
  std::vector<std::function<void()>> posted;
  std::function<void(int)> signal_call;
  std::vector<std::function<void()>> hangup_calls;
  std::map<uint64_t, TurnHooks> hooks;
  uint64_t hook_last = 0;
  LoopStatistics counts;
};

NetWorld::NetWorld(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
NetWorld::~NetWorld() = default;

Result<std::unique_ptr<NetWorld>> NetWorld::open(NetOptions options, FileCalls* calls) {
  for (const auto& [node, address] : options.nodes) {
    COTERIE_CHECK(parse_host_port(address));
  }
  // Writing to a log or a client that is gone is an error to be handled, not the end of the
  // process; nor is the end of the terminal it was started in, or a HUP that asks for settings to
  // be read again: as with Redis.
  ::signal(SIGPIPE, SIG_IGN);
  ::signal(SIGHUP, SIG_IGN);
  COTERIE_TRY(sink, LogSink::open(options.log, options.self));
  auto own_calls = std::make_unique<FileCalls>();
  COTERIE_TRY(store, FileStore::open({.directory = options.data_dir,
                                      .write_and_sync_in_one = options.disk.write_and_sync_in_one,
                                      .open_files_max = options.disk.open_files_max,
                                      .direct_io = options.disk.direct_io,
                                      .random_files_max = options.disk.random_files_max,
                                      .batches_reads = options.disk.batches_reads},
                                     calls == nullptr ? *own_calls : *calls));
  const std::string warning = store->durability_warning();
  auto impl = std::make_unique<Impl>(std::move(options), std::move(sink), std::move(own_calls),
                                     std::move(store));
  COTERIE_CHECK(impl->disk.start());
  COTERIE_CHECK(impl->peers.listen());
  std::unique_ptr<NetWorld> world(new NetWorld(std::move(impl)));
  if (!warning.empty()) world->log(LogLevel::warning, warning);
  return world;
}

void NetWorld::attach(Process& process) {
  COTERIE_ASSERT(impl_->process == nullptr);
  impl_->process = &process;
  impl_->peers.start();
  impl_->turn_wanted = true;  // for what was asked before the first turn
}

End NetWorld::run(Process& process) {
  attach(process);
  while (turn(sleep_max)) {
  }
  return *impl_->ended;
}

bool NetWorld::Impl::must_hurry() const {
  return turn_wanted || !posted.empty() || !link_changes.empty() || disk.has_completions();
}

void NetWorld::Impl::run_handlers(Duration sleep_most) {
  poller.wait(must_hurry() ? nanoseconds(0)
                           : std::min(sleep_most, next_deadline() - monotonic_now()));
  turn_wanted = false;
  turn_began = monotonic_now();
  watcher.computes_in(counts.turns + 1);
  while (!ended && poller.dispatch_one()) ++counts.handlers;
}

void NetWorld::Impl::deliver_events() {
  for (const auto& [peer, change] : std::exchange(link_changes, {})) {
    if (!ended) process->on_link(peer, change);
  }
  disk.deliver([this] { return ended.has_value(); });
  for (const std::function<void()>& call : std::exchange(posted, {})) {
    if (!ended) call();
  }
  const Instant now = monotonic_now();
  if (!ended) timers.run_due(now);
  if (!ended && wake <= now) {
    wake = Instant::never();
    process->on_wake();
  }
}

bool NetWorld::turn(Duration sleep_most) {
  Impl& world = *impl_;
  if (world.ended) return false;
  world.run_handlers(sleep_most);
  world.deliver_events();
  for (const auto& [id, hooks] : world.hooks) {
    if (hooks.before_process && !world.ended) hooks.before_process();
  }
  if (!world.ended) world.process->end_turn();
  // After stop() nothing more may leave: the node's promises are in doubt. After finish() this turn
  // is completed.
  if (world.ended && !world.ended->reason.empty()) return false;
  world.peers.flush();
  if (world.ended && !world.ended->reason.empty()) return false;
  for (const auto& [id, hooks] : world.hooks) {
    if (hooks.after_process) hooks.after_process();
  }
  world.watcher.computes_in(0);
  world.disk.work();
  const Duration took = monotonic_now() - world.turn_began;
  if (took >= noted_turn)
    world.log_sink->write(LogLevel::warning,
                          fmt::format("a turn of the loop took {} ms", took.ms()));
  world.counts.longest_turn = std::max(world.counts.longest_turn, took);
  ++world.counts.turns;
  return !world.ended;
}

const std::optional<End>& NetWorld::ended() const { return impl_->ended; }

void NetWorld::finish(int exit_code) {
  if (!impl_->ended) impl_->ended = End{.exit_code = exit_code, .reason = {}};
}

void NetWorld::stop(std::string_view reason) { impl_->end(stopped_exit_code, reason); }

void NetWorld::Impl::end(int exit_code, std::string_view reason) {
  watcher.computes_in(0);
  log_sink->write(LogLevel::error, fmt::format("stopping: {}", reason));
  if (ended && !ended->reason.empty()) return;
  ended = End{.exit_code = exit_code, .reason = std::string(reason.empty() ? "stopped" : reason)};
}

uint64_t NetWorld::add_hooks(TurnHooks hooks) {
  impl_->hooks.emplace(++impl_->hook_last, std::move(hooks));
  return impl_->hook_last;
}

void NetWorld::remove_hooks(uint64_t id) { impl_->hooks.erase(id); }

void NetWorld::post(std::function<void()> call) { impl_->posted.push_back(std::move(call)); }

TimerId NetWorld::call_at(Instant when, std::function<void()> call) {
  return impl_->timers.at(when, std::move(call));
}

void NetWorld::cancel(TimerId id) { impl_->timers.cancel(id); }

void NetWorld::on_signal(std::function<void(int)> call) {
  const bool first = !impl_->signal_call;
  impl_->signal_call = std::move(call);
  if (!first) return;
  impl_->signals.listen([this](int number) {
    impl_->posted.push_back([this, number] { impl_->signal_call(number); });
  });
}

// Linux keeps a signal that is blocked, even if it is ignored.
void NetWorld::on_hangup(std::function<void()> call) {
  impl_->hangup_calls.push_back(std::move(call));
  if (impl_->hangup_calls.size() > 1) return;
  const auto call_all = [this](int) {
    for (const std::function<void()>& one : impl_->hangup_calls) one();
  };
  impl_->hangups.listen(call_all, {SIGHUP});
}

Poller& NetWorld::poller() { return impl_->poller; }

Timers& NetWorld::timers() { return impl_->timers; }

uint16_t NetWorld::peer_port() const { return impl_->peers.port(); }

std::string NetWorld::peer_tls_info() const { return impl_->peers.tls_info(); }

void NetWorld::set_peer_address(NodeId peer, std::string address) {
  impl_->peers.set_address(peer, std::move(address));
}

void NetWorld::break_link(NodeId peer) { impl_->peers.break_link(peer); }

LoopStatistics NetWorld::statistics() {
  const LoopStatistics result = impl_->counts;
  impl_->counts.longest_turn = {};
  return result;
}

bool NetWorld::disk_idle() const { return impl_->disk.idle(); }

bool NetWorld::disk_slow() const { return impl_->disk.slow(); }
void NetWorld::count_reads(uint64_t count) { impl_->disk.count_reads(count, impl_->turn_began); }

Now NetWorld::now() const { return {.monotonic = monotonic_now(), .wall = wall_now()}; }

uint64_t NetWorld::entropy() { return random_bits(); }

Disk& NetWorld::disk() { return impl_->disk; }

Network& NetWorld::network() { return impl_->peers; }

void NetWorld::wake_at(Instant when) { impl_->wake = when; }

void NetWorld::want_turn() { impl_->turn_wanted = true; }

void NetWorld::set_busy_signs(BusySigns signs) {
  if (const auto set = impl_->watcher.set_signs(std::move(signs)); !set) {
    log(LogLevel::warning,
        fmt::format("no thread can be started to tell the peers when this node is busy ({}): long "
                    "commands may cause elections. Raise the limit on threads or memory",
                    set.error().message));
  }
}

void NetWorld::set_busy_mark(uint64_t mark) { impl_->watcher.set_mark(mark); }

Duration NetWorld::long_work() const { return impl_->watcher.long_work(); }

void NetWorld::log(LogLevel level, std::string_view line) { impl_->log_sink->write(level, line); }

}  // namespace coterie::world
