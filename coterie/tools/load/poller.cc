// See poller.h.
#include "coterie/tools/load/poller.h"

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <system_error>

#include <sys/timerfd.h>
#include <unistd.h>

namespace coterie::load {

namespace {

constexpr uint64_t timer_token = UINT64_MAX;

Duration read_clock(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
}

}  // namespace

Instant monotonic_now() { return Instant{} + read_clock(CLOCK_MONOTONIC); }

Duration thread_processor_time() { return read_clock(CLOCK_THREAD_CPUTIME_ID); }

tl::unexpected<Error> system_failure(int number) {
  return fail(Fault::io, std::generic_category().message(number));
}

Poller::~Poller() {
  if (timer_ >= 0) ::close(timer_);
  if (epoll_ >= 0) ::close(epoll_);
}

Result<void> Poller::open() {
  epoll_ = ::epoll_create1(EPOLL_CLOEXEC);
  if (epoll_ < 0) return system_failure(errno);
  timer_ = ::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
  if (timer_ < 0) return system_failure(errno);
  return add(timer_, timer_token);
}

Result<void> Poller::add(int descriptor, uint64_t token) {
  return control(EPOLL_CTL_ADD, descriptor, token, EPOLLIN);
}

Result<void> Poller::watch_output(int descriptor, uint64_t token, bool wanted) {
  return control(EPOLL_CTL_MOD, descriptor, token, wanted ? EPOLLIN | EPOLLOUT : EPOLLIN);
}

Result<void> Poller::control(int operation, int descriptor, uint64_t token, uint32_t events) {
  epoll_event event{.events = events, .data = {.u64 = token}};
  if (::epoll_ctl(epoll_, operation, descriptor, &event) != 0) return system_failure(errno);
  return {};
}

std::span<const epoll_event> Poller::wait(Instant until) {
  // The timer is never read: setting it clears it.
  if (until != timer_set_to_) {
    const itimerspec time{.it_interval = {},
                          .it_value = {until.ns / seconds(1).ns, until.ns % seconds(1).ns}};
    ::timerfd_settime(timer_, TFD_TIMER_ABSTIME, &time, nullptr);
    timer_set_to_ = until;
  }
  const int count = ::epoll_wait(epoll_, events_.data(), static_cast<int>(events_.size()), -1);
  const auto is_timer = [](const epoll_event& event) { return event.data.u64 == timer_token; };
  return {events_.begin(),
          std::remove_if(events_.begin(), events_.begin() + std::max(count, 0), is_timer)};
}

}  // namespace coterie::load
