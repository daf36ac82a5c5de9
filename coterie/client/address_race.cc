// See address_race.h.
#include "coterie/client/address_race.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "coterie/client/stream.h"

namespace coterie::client {

AddressRace::~AddressRace() {
  for (const int socket : attempts_) ::close(socket);
  for (const int file : {all_, timer_}) {
    if (file >= 0) ::close(file);
  }
}

Result<std::optional<int>> AddressRace::advance() {
  while (true) {
    if (const std::optional<int> winner = take_winner()) return winner;
    if (next_ == nullptr || Stream::now() < next_at_) break;
    begin_next();
  }
  if (attempts_.empty())
    return fail(Fault::io, error_ == 0 ? "the name has no address" : std::strerror(error_));
  if (all_ >= 0 || next_ != nullptr || attempts_.size() > 1) COTERIE_CHECK(watch_attempts());
  return std::nullopt;
}

pollfd AddressRace::awaited() const {
  if (all_ >= 0) return {.fd = all_, .events = POLLIN, .revents = 0};
  return {.fd = attempts_.empty() ? -1 : attempts_.front(), .events = POLLOUT, .revents = 0};
}

std::optional<int> AddressRace::take_winner() {
  for (auto attempt = attempts_.begin(); attempt != attempts_.end();) {
    pollfd one{.fd = *attempt, .events = POLLOUT, .revents = 0};
    if (::poll(&one, 1, 0) <= 0) {
      ++attempt;
      continue;
    }
    attempt = attempts_.erase(attempt);
    socklen_t size = sizeof error_;
    getsockopt(one.fd, SOL_SOCKET, SO_ERROR, &error_, &size);
    if (error_ == 0) return one.fd;
    ::close(one.fd);
    next_at_ = {};
  }
  return std::nullopt;
}

void AddressRace::begin_next() {
  const addrinfo& address = *std::exchange(next_, next_->ai_next);
  const int socket = ::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (socket < 0 ||
      (::connect(socket, address.ai_addr, address.ai_addrlen) != 0 && errno != EINPROGRESS)) {
    error_ = errno;
    if (socket >= 0) ::close(socket);
    return;
  }
  const int on = 1;
  setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  attempts_.push_back(socket);
  next_at_ = Stream::now() + head_start_;
  // It shrinks, so that many silent addresses fit into a short deadline.
  head_start_ = std::max(head_start_ / 2, milliseconds(10));
}

Result<void> AddressRace::watch_attempts() {
  if (all_ < 0) {
    all_ = ::epoll_create1(EPOLL_CLOEXEC);
    timer_ = ::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
  }
  const auto watch = [this](int file) {
    epoll_event event{.events = EPOLLIN | EPOLLOUT, .data = {}};
    return ::epoll_ctl(all_, EPOLL_CTL_ADD, file, &event) == 0 || errno == EEXIST;
  };
  itimerspec alarm{};  // zero: never
  if (next_ != nullptr)
    alarm.it_value.tv_nsec = std::max<int64_t>((next_at_ - Stream::now()).ns, 1);
  if (all_ < 0 || timer_ < 0 || ::timerfd_settime(timer_, 0, &alarm, nullptr) != 0 ||
      !watch(timer_) || !std::ranges::all_of(attempts_, watch))
    return fail(Fault::io, std::strerror(errno));
  return {};
}

}  // namespace coterie::client
