// See tls_acceptor.h.
#include "coterie/server/net/sockets/tls_acceptor.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/system_call.h"

namespace coterie::world {

namespace {

constexpr Duration refusal_patience = seconds(1);  // for the other side to read why, and to close
constexpr Duration failure_log_period = seconds(10);
constexpr int failures_logged_per_period = 10;

std::string user_of(const tls::Session& session, UserName name) {
  const std::optional<tls::Certificate>& certificate = session.peer_certificate();
  if (!certificate || name == UserName::none) return {};
  if (name == UserName::common_name) return certificate->common_name;
  return certificate->uris.empty() ? std::string() : certificate->uris.front();
}

}  // namespace

struct TlsAcceptor::Pending {
  enum class Stage {
    silent,       // nothing has arrived
    fresh,        // it waits for its first slice
    handshaking,  // it has a session
    refused,      // it may read why
  };

  Pending(TlsAcceptor& acceptor, const Endpoint& its_remote)
      : id(++acceptor.last_id_),
        remote(its_remote),
        host(acceptor.by_host_.try_emplace(remote.host_port().host).first),
        socket(acceptor.poller_, [this, &acceptor](Readiness) { acceptor.on_ready(*this); }) {}

  // It has not sent a whole ClientHello.
  bool unanswered() const {
    return stage == Stage::silent || (stage == Stage::handshaking && !session->has_spoken());
  }

  const uint64_t id;
  const Endpoint remote;
  const std::map<std::string, size_t>::iterator host;
  Watch socket;
  Stage stage = Stage::silent;
  std::unique_ptr<tls::Session> session;
  bool queued = false;
  bool extended = false;  // its timeout was
  TimerId timer = 0;
};

TlsAcceptor::TlsAcceptor(Poller& poller, Timers& timers, TcpListener& listener, TlsPort& port,
                         Owner owner)
    : poller_(poller),
      timers_(timers),
      listener_(listener),
      port_(port),
      owner_(std::move(owner)) {}

TlsAcceptor::~TlsAcceptor() { clear(); }

void TlsAcceptor::clear() {
  queue_.clear();
  while (!pending_.empty()) remove(*pending_.begin()->second);
  timers_.cancel(std::exchange(work_timer_, 0));
}

void TlsAcceptor::add(Descriptor socket, const Endpoint& remote) {
  const size_t lent = owner_.free_places ? std::min(owner_.free_places(), port_.borrowed_max) : 0;
  if (pending_.size() >= port_.unfinished_max + lent) make_room();
  auto owned = std::make_unique<Pending>(*this, remote);
  Pending& pending = *owned;
  pending_.emplace(pending.id, std::move(owned));
  ++pending.host->second;
  port_.counts.unfinished = pending_.size();
  if (!pending.socket.open(std::move(socket), {.read = true})) return remove(pending);
  start_timeout(pending);
  look_at_first_byte(pending);
}

void TlsAcceptor::start_timeout(Pending& pending) {
  pending.timer = timers_.at(monotonic_now() + port_.timeout, [this, &pending] {
    // Then it waits for us, perhaps because a long command has held up the loop.
    if (pending.queued && !std::exchange(pending.extended, true)) return start_timeout(pending);
    give_up(pending, fmt::format("it was not finished within {} ms", port_.timeout.ms()));
  });
}

void TlsAcceptor::on_ready(Pending& pending) {
  if (pending.stage == Pending::Stage::silent) return look_at_first_byte(pending);
  if (pending.stage != Pending::Stage::refused) return enqueue(pending);
  std::array<char, 4 << 10> discarded;
  if (receive_some(pending.socket.fd(), discarded).ended) remove(pending);
}

void TlsAcceptor::look_at_first_byte(Pending& pending) {
  const int fd = pending.socket.fd();
  char first = 0;
  const ssize_t count = system_call([&] { return ::recv(fd, &first, 1, MSG_PEEK | MSG_DONTWAIT); });
  if (count == -EAGAIN) return;
  if (count <= 0) return remove(pending);  // a load balancer's check of the port: no failure
  if (tls::begins_handshake(first)) {
    pending.stage = Pending::Stage::fresh;
    count_fresh(1);
    return enqueue(pending);
  }
  if (port_.accepts_plaintext) return hand_on(pending);
  ::send(fd, owner_.plaintext_reply.data(), owner_.plaintext_reply.size(),
         MSG_NOSIGNAL | MSG_DONTWAIT);
  refuse(pending, "it sent plaintext to a TLS port");
}

// Where the listener is held, fresh connections are never displaced, so they must not fill the table.
void TlsAcceptor::count_fresh(int change) {
  fresh_ += change;
  if (!port_.holds_listener) return;
  listener_.hold(fresh_ > 0 && static_cast<size_t>(fresh_) >= port_.unfinished_max / 2);
}

void TlsAcceptor::enqueue(Pending& pending) {
  pending.socket.await({});
  pending.queued = true;
  queue_.push_back(&pending);
  if (work_timer_ == 0) await_slice();
}

// Just after the pause, so that a port which has had to yield the last slice comes first.
void TlsAcceptor::await_slice() {
  work_timer_ = timers_.at(*port_.pause_until + nanoseconds(1), [this] { work(); });
}

void TlsAcceptor::work() {
  work_timer_ = 0;
  const Instant began = monotonic_now();
  if (began < *port_.pause_until) {  // another port has taken this slice
    work_timer_ = timers_.at(*port_.pause_until, [this] { work(); });
    return;
  }
  Instant now = began;
  while (!queue_.empty() && now - began < port_.slice) {
    Pending& pending = *queue_.front();
    queue_.pop_front();
    pending.queued = false;
    step(pending);
    now = monotonic_now();
  }
  // A slice in which the process was stopped must not be followed by as long a pause.
  *port_.pause_until = now + std::min(now - began, milliseconds(50));
  if (!queue_.empty()) await_slice();
}

void TlsAcceptor::step(Pending& pending) {
  if (pending.stage == Pending::Stage::fresh) {
    tls::ClientCertificates asked = port_.client_certificates;
    if (asked == tls::ClientCertificates::required && owner_.checks_certificate_itself)
      asked = tls::ClientCertificates::optional;
    pending.session = tls::Session::accept(port_.credentials->server(), pending.socket.fd(), asked);
    pending.stage = Pending::Stage::handshaking;
    count_fresh(-1);
  }
  switch (pending.session->handshake()) {
    case tls::Session::Handshake::done:
      return hand_on(pending);
    case tls::Session::Handshake::wants_read:
      return pending.socket.await({.read = true});
    case tls::Session::Handshake::wants_write:
      return pending.socket.await({.write = true});
    case tls::Session::Handshake::failed:
      return refuse(pending, pending.session->failure().reason);
  }
}

void TlsAcceptor::make_room() {
  const auto is_unanswered = [&](const Pending& pending) {
    return pending.stage == Pending::Stage::fresh ? !port_.holds_listener : pending.unanswered();
  };
  // Only the oldest, so that borrowed places do not make this slower.
  const auto begin = pending_.begin();
  const auto end = std::next(begin, static_cast<ptrdiff_t>(port_.unfinished_max));
  // A few are silent only because they have just connected.
  const auto unanswered = static_cast<size_t>(
      std::count_if(begin, end, [&](const auto& one) { return is_unanswered(*one.second); }));
  const bool many_unanswered = unanswered > port_.unfinished_max / 4;
  const auto blame = [&](const auto& one) {
    const Pending& pending = *one.second;
    const bool fresh = pending.stage == Pending::Stage::fresh;
    return std::tuple(!fresh || !port_.holds_listener, pending.stage == Pending::Stage::refused,
                      pending.host->second, many_unanswered && is_unanswered(pending),
                      fresh || !pending.queued);
  };
  give_up(*std::ranges::max_element(begin, end, {}, blame)->second,
          fmt::format("it was one of {} unfinished handshakes, and made room for a new one",
                      pending_.size()));
}

void TlsAcceptor::give_up(Pending& pending, const std::string& reason) {
  const bool silent = pending.stage == Pending::Stage::silent;
  if (silent && port_.accepts_plaintext) return hand_on(pending);
  if (pending.stage != Pending::Stage::refused)
    report(pending, silent ? reason + "; nothing had arrived" : reason);
  remove(pending);
}

// A socket that is closed with unread bytes is reset, and the other side may never see the reason.
void TlsAcceptor::refuse(Pending& pending, const std::string& reason) {
  report(pending, reason);
  pending.stage = Pending::Stage::refused;
  pending.session.reset();
  ::shutdown(pending.socket.fd(), SHUT_WR);
  pending.socket.await({.read = true});
  timers_.cancel(pending.timer);
  pending.timer =
      timers_.at(monotonic_now() + refusal_patience, [this, &pending] { remove(pending); });
}

void TlsAcceptor::report(const Pending& pending, const std::string& reason) {
  ++port_.counts.failed;
  if (const Instant now = monotonic_now(); now >= log_period_end_) {
    log_period_end_ = now + failure_log_period;
    logged_in_period_ = 0;
  }
  if (logged_in_period_ == failures_logged_per_period) {
    ++not_logged_;
    return;
  }
  ++logged_in_period_;
  std::string line = fmt::format("the TLS handshake with {} at {} failed: {}", owner_.what,
                                 pending.remote.host_port().text(), reason);
  if (not_logged_ > 0)
    line += fmt::format(" ({} earlier failures were not logged)", std::exchange(not_logged_, 0));
  owner_.log(LogLevel::warning, std::move(line));
}

void TlsAcceptor::hand_on(Pending& pending) {
  Accepted accepted{.socket = pending.socket.release(),
                    .remote = pending.remote,
                    .session = std::move(pending.session)};
  remove(pending);
  ++(accepted.session ? port_.counts.completed : port_.counts.plaintext);
  if (accepted.session) accepted.certificate_user = user_of(*accepted.session, port_.user_name);
  owner_.on_accepted(std::move(accepted));
}

void TlsAcceptor::remove(Pending& pending) {
  timers_.cancel(pending.timer);
  if (pending.queued) std::erase(queue_, &pending);
  if (pending.stage == Pending::Stage::fresh) count_fresh(-1);
  if (--pending.host->second == 0) by_host_.erase(pending.host);
  const uint64_t id = pending.id;
  pending_.erase(id);
  port_.counts.unfinished = pending_.size();
}

}  // namespace coterie::world
