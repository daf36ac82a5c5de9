// See poller.h.
#include "coterie/server/net/loop/poller.h"

#include <cerrno>

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "coterie/base/assert.h"

namespace coterie::world {

namespace {

constexpr Duration timer_slack = microseconds(1);

}  // namespace

bool Watch::control(int operation, int fd) {
  epoll_event event{.events = 0, .data = {.ptr = this}};
  if (awaited_.read) event.events |= EPOLLIN;
  if (awaited_.write) event.events |= EPOLLOUT;
  // A failure is reported though nothing is awaited. It must not end every wait.
  if (event.events == 0) event.events = EPOLLONESHOT;
  return ::epoll_ctl(poller_.epoll_.fd(), operation, fd, &event) == 0;
}

bool Watch::open(Descriptor descriptor, Readiness awaited) {
  close();
  awaited_ = awaited;
  if (!descriptor.is_open() || !control(EPOLL_CTL_ADD, descriptor.fd())) return false;
  descriptor_ = std::move(descriptor);
  return true;
}

void Watch::await(Readiness awaited) {
  if (std::exchange(awaited_, awaited) == awaited) return;
  const bool changed = control(EPOLL_CTL_MOD, fd());
  COTERIE_ASSERT(changed);
}

void Watch::close() { release(); }

Descriptor Watch::release() {
  if (!is_open()) return {};
  control(EPOLL_CTL_DEL, fd());  // closing alone does not, while a forked child has a copy
  for (epoll_event& event : poller_.undispatched_) {
    if (event.data.ptr == this) event.data.ptr = nullptr;
  }
  return std::move(descriptor_);
}

Poller::Poller(SleepCall sleep_call)
    : epoll_(::epoll_create1(EPOLL_CLOEXEC)),
      sleep_call_(sleep_call),
      events_(events_at_first),
      wake_up_(*this, [this](Readiness) { run_posted(); }) {
  const bool watched =
      wake_up_.open(Descriptor(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)), {.read = true});
  COTERIE_ASSERT(watched);
  ::prctl(PR_SET_TIMERSLACK, timer_slack.ns, 0L, 0L, 0L);
}

// The number of events. Negative: they are still to be fetched. That is so after a signal too: a
// process that was stopped has to see what has arrived before it looks at its time-outs.
int Poller::sleep(Duration most) {
  const timespec timeout{.tv_sec = most.ns / seconds(1).ns, .tv_nsec = most.ns % seconds(1).ns};
  if (sleep_call_ == SleepCall::epoll_pwait2) {
    // glibc has no function for it before 2.35.
    const auto count = static_cast<int>(::syscall(SYS_epoll_pwait2, epoll_.fd(), events_.data(),
                                                  events_.size(), &timeout, nullptr, 0L));
    if (count >= 0 || errno == EINTR) return count;
    sleep_call_ = SleepCall::ppoll;
  }
  pollfd any{.fd = epoll_.fd(), .events = POLLIN, .revents = 0};
  return ::ppoll(&any, 1, &timeout, nullptr) == 0 ? 0 : -1;
}

void Poller::wait(Duration most) {
  if (events_filled_) events_.resize(events_.size() * 2);
  int count = most.ns > 0 ? sleep(most) : -1;
  if (count < 0)
    count = ::epoll_wait(epoll_.fd(), events_.data(), static_cast<int>(events_.size()), 0);
  COTERIE_ASSERT(count >= 0 || errno == EINTR);
  undispatched_ = {events_.data(), count < 0 ? 0 : static_cast<size_t>(count)};
  events_filled_ = undispatched_.size() == events_.size();
}

bool Poller::dispatch_one() {
  while (!undispatched_.empty()) {
    const epoll_event event = undispatched_.front();
    undispatched_ = undispatched_.subspan(1);
    const auto* watch = static_cast<const Watch*>(event.data.ptr);
    if (watch == nullptr) continue;
    const auto has = [&](uint32_t kind) {
      return (event.events & (kind | EPOLLERR | EPOLLHUP)) != 0;
    };
    const Readiness ready{.read = watch->awaited_.read && has(EPOLLIN),
                          .write = watch->awaited_.write && has(EPOLLOUT)};
    if (ready == Readiness{}) continue;
    Watch::Handler{watch->handler_}(ready);  // a copy: it may destroy its Watch
    return true;
  }
  return false;
}

void Poller::post(std::function<void()> call) {
  std::unique_lock lock(mutex_);
  posted_.push_back(std::move(call));
  const bool first = posted_.size() == 1;
  lock.unlock();
  if (first) ::eventfd_write(wake_up_.fd(), 1);
}

void Poller::run_posted() {
  eventfd_t ignored = 0;
  ::eventfd_read(wake_up_.fd(), &ignored);
  std::unique_lock lock(mutex_);
  const std::vector<std::function<void()>> calls = std::exchange(posted_, {});
  lock.unlock();
  for (const std::function<void()>& call : calls) call();
}

}  // namespace coterie::world
