// See outgoing_link.h.
#include "coterie/server/net/peers/outgoing_link.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/net/peers/awaited.h"
#include "coterie/server/net/peers/notices.h"
#include "coterie/server/net/peers/peer_tls.h"
#include "coterie/server/net/sockets/address.h"
#include "coterie/server/net/sockets/socket_options.h"
#include "coterie/server/tls/reloadable.h"
#include "coterie/server/world/frame.h"

namespace coterie::world {

namespace {

constexpr Duration hurry_gap = milliseconds(20);  // least time between attempts when the peer calls

}  // namespace

OutgoingLink::OutgoingLink(const NetOptions& options, NetworkLoop& loop, NodeId peer,
                           std::string address)
    : options_(options),
      loop_(loop),
      peer_(peer),
      address_(std::move(address)),
      backoff_(options.peers.backoff_least, options.peers.backoff_most, loop.entropy()),
      lookup_(loop.poller),
      socket_(loop.poller, [this](Readiness ready) { on_ready(ready); }) {}

void OutgoingLink::start() {
  COTERIE_ASSERT(state_ == State::waiting);
  attempt();
}

void OutgoingLink::set_addresses(std::vector<std::string> addresses) {
  if (addresses.empty()) addresses.emplace_back();
  if (addresses == addresses_) return;
  addresses_ = std::move(addresses);
  complaints_.clear();
  awaited_.reset();
  const auto kept = std::find(addresses_.begin(), addresses_.end(), address_);
  next_address_ =
      up() && kept != addresses_.end() ? static_cast<size_t>(kept - addresses_.begin()) : 0;
  if (up() && kept == addresses_.end()) dial_again("its address has changed");
  backoff_.reset();
  hurry();
}

void OutgoingLink::try_other_address() {
  if (!up() || addresses_.size() == 1) return;
  next_address_ = (next_address_ + 1) % addresses_.size();
  dial_again(fmt::format("nothing is heard of what answers at {}", address_));
}

void OutgoingLink::use_address(size_t which) {
  if (address_ == addresses_[which]) return;
  address_ = addresses_[which];
  lookup_.forget();
  endpoints_.clear();
}

void OutgoingLink::begin_attempt() {
  attempt_began_ = loop_.now();
  state_ = State::resolving;
  tls_failure_.reset();
  renews_when_up_ = false;
  timer_ = loop_.timers.at(loop_.now() + options_.peers.attempt_timeout,
                           [this] { attempt_timed_out(); });
}

void OutgoingLink::attempt() {
  use_address(next_address_);
  begin_attempt();
  if (address_.empty()) return give_up("a node that runs alone may need --peer-listen");
  const auto route = options_.routes.find(peer_);
  const Result<HostPort> target =
      parse_host_port(route == options_.routes.end() ? address_ : route->second);
  if (!target) return give_up(target.error().message);
  if (const std::optional<Endpoint> numeric = Endpoint::numeric(*target)) {
    endpoints_ = {*numeric};
    return connect();
  }
  lookup_.start(*target,
                [this](Result<std::vector<Endpoint>> found) { on_addresses(std::move(found)); });
}

void OutgoingLink::on_addresses(Result<std::vector<Endpoint>> found) {
  if (found) endpoints_ = *found;
  if (state_ == State::resolving) {
    // When the name service fails, what it said last is still the best guess.
    if (!endpoints_.empty()) return connect();
    return give_up(fmt::format("cannot resolve its name: {}", found.error().message));
  }
  if (state_ != State::waiting || !found) return;
  COTERIE_COVERAGE_MARK("name service slower than an attempt");
  loop_.timers.cancel(std::exchange(timer_, 0));
  begin_attempt();
  connect();
}

void OutgoingLink::connect() {
  // An address behind which nothing answers, or something else, must not keep us from the others.
  const size_t first = attempts_failed_ % endpoints_.size();
  std::rotate(endpoints_.begin(), endpoints_.begin() + static_cast<ptrdiff_t>(first),
              endpoints_.end());
  next_endpoint_ = 0;
  connect_next();
}

void OutgoingLink::hurry() {
  const bool lately = loop_.now() - attempt_began_ < hurry_gap;
  if (state_ != State::waiting || timer_ == 0 || lately) return;
  loop_.timers.cancel(std::exchange(timer_, 0));
  attempt();
}

void OutgoingLink::prefer_tls() {
  if (state_ != State::waiting && tls_failure_) dial_again("it speaks TLS now");
}

void OutgoingLink::renew() {
  constexpr std::string_view reason = "the certificates were reloaded";
  if (state_ == State::waiting || state_ == State::resolving) return;
  // The peer may have adopted this connection already, and would take its closing for a crash.
  renews_when_up_ = state_ == State::greeting;
  if (renews_when_up_) return;
  if (state_ != State::up) return dial_again(reason);
  if (timer_ != 0) return;
  timer_ = loop_.timers.at(loop_.now() + renewal_delay(options_, peer_),
                           [this, reason] { dial_again(reason); });
}

void OutgoingLink::attempt_timed_out() {
  timer_ = 0;
  if (state_ == State::resolving && !endpoints_.empty()) {
    COTERIE_COVERAGE_MARK("name service silent, last address used");
    timer_ = loop_.timers.at(loop_.now() + options_.peers.attempt_timeout,
                             [this] { attempt_timed_out(); });
    return connect();
  }
  const char* doing = state_ == State::resolving    ? "the name service is silent"
                      : state_ == State::connecting ? "no connection within its time"
                      : state_ == State::securing   ? "it does not answer the TLS handshake"
                                                    : "it does not answer";
  give_up(doing);
}

void OutgoingLink::connect_next() {
  state_ = State::connecting;
  const Endpoint endpoint = endpoints_[next_endpoint_++];
  socket_.close();
  if (!socket_.open(open_socket(endpoint), {.write = true})) return connect_failed(errno);
  if (::connect(socket_.fd(), endpoint.data(), endpoint.size()) != 0 && errno != EINPROGRESS)
    connect_failed(errno);
}

void OutgoingLink::connect_failed(int error) {
  if (next_endpoint_ < endpoints_.size()) return connect_next();
  give_up(std::strerror(error));
}

void OutgoingLink::on_ready(Readiness ready) {
  if (state_ == State::connecting) {
    const int error = connect_error(socket_.fd());
    return error == 0 ? on_connected() : connect_failed(error);
  }
  if (state_ == State::securing) return secure();
  if (state_ == State::greeting) return receive_answer();
  if (ready.write) writable_ = true;  // the flush of this turn goes on
  if (ready.read) receive_end();
}

void OutgoingLink::on_connected() {
  set_peer_socket_options(socket_.fd(), options_.peers.silent_timeout);
  if (!options_.peer_tls.credentials || tls_failure_) return greet();
  state_ = State::securing;
  session_ = tls::Session::connect(options_.peer_tls.credentials->client(), socket_.fd(), "");
  secure();
}

void OutgoingLink::secure() {
  using Handshake = tls::Session::Handshake;
  const Handshake progress = session_->handshake();
  if (progress == Handshake::wants_read) return socket_.await({.read = true});
  if (progress == Handshake::wants_write) return socket_.await({.write = true});
  if (progress == Handshake::failed) {
    const tls::Failure& failure = session_->failure();
    if (failure.kind != tls::Failure::Kind::connection) return tls_failed(failure.reason);
    return tls_failed(
        "it closed the connection in the TLS handshake: has it no --tls-peer-cert-file?");
  }
  const Result<void> named = check_member(*session_, peer_, options_);
  if (!named) return tls_failed(named.error().message);
  greet();
}

// Any failure leads to plaintext, so that a wrong certificate cannot split a cluster that is moving to
// TLS. Whoever could provoke a failure could also connect in plaintext.
void OutgoingLink::tls_failed(const std::string& reason) {
  // A late answer of the name service may have replaced the endpoints.
  if (!options_.peer_tls.optional || next_endpoint_ > endpoints_.size()) return give_up(reason);
  tls_failure_ = reason;
  session_.reset();
  --next_endpoint_;
  connect_next();
}

void OutgoingLink::greet() {
  state_ = State::greeting;
  preamble_ = encode_preamble(
      {.from = options_.self,
       .to = peer_,
       .process = loop_.process,
       .takes_notice = true,
       .has_secret = options_.secret && !options_.secret->keys.empty() && !session_});
  exchange_ = {};
  is_confirmed_ = false;
  expected_bytes_ = answer_bytes;
  // An empty socket takes so few bytes.
  const ssize_t sent =
      send_some(socket_.fd(), session_.get(), {preamble_.data(), preamble_.size()});
  answered_bytes_ = 0;
  socket_.await({.read = true});
  if (sent == std::ssize(preamble_)) return;
  // In TLS 1.3 the peer refuses a certificate after our handshake is done. Its alert says why.
  if (session_) return receive_answer();
  give_up(std::strerror(sent < 0 ? static_cast<int>(-sent) : EAGAIN));
}

void OutgoingLink::receive_answer() {
  do {
    const Received received =
        receive_some(socket_.fd(), session_.get(),
                     std::span(answer_).first(expected_bytes_).subspan(answered_bytes_));
    if (received.ended) {
      const std::string reason = fmt::format("it closed the connection ({})", received.reason());
      return session_ ? tls_failed(reason) : give_up(reason);
    }
    answered_bytes_ += received.bytes;
    if (answered_bytes_ == expected_bytes_) return on_answer();
  } while (session_ && session_->has_buffered_input());
}

void OutgoingLink::on_answer() {
  const std::string_view bytes(answer_.data(), answer_.size()),
      head = bytes.substr(0, answer_bytes);
  const Result<Answer> answer = decode_answer(head);
  if (!answer) return give_up("what answers at that address is no Coterie node");
  if (exchange_.has_begun()) {
    is_confirmed_ =
        exchange_.check_confirmation(*options_.secret, head, bytes.substr(answer_bytes));
  } else if (answer->answer_code == AnswerCode::challenge && options_.secret && !session_) {
    return respond();
  }
  const bool is_trusted = !options_.secret || session_ || is_confirmed_ ||
                          options_.secret->trusts(owner_of_other_end(socket_.fd()));
  if (answer->answer_code != AnswerCode::welcome) {
    const std::string reason =
        fmt::format("refused by node {}: {}", answer->from, answer_code_text(answer->answer_code));
    if (session_ && answer->answer_code == AnswerCode::wrong_certificate) return tls_failed(reason);
    // A node without the secret is not believed, but it must hear that this cluster expects it.
    const bool is_believed = is_trusted && !lacks_proof();
    if (notices_follow(answer->answer_code) && answer->from == peer_) {
      loop_.notices->exchange(socket_.release(), std::move(session_),
                              is_believed ? peer_ : NodeId());
    } else if (answer->answer_code == AnswerCode::other_target && is_believed) {
      loop_.notices->exchange(socket_.release(), std::move(session_), options_.self);
    }
    // Of a peer that insists on TLS, the interesting news is why TLS failed.
    give_up(tls_failure_ && answer->answer_code == AnswerCode::tls_required ? *tls_failure_
                                                                            : reason);
    taken_ = answer->answer_code == AnswerCode::taken && is_believed;
    return;
  }
  if (answer->from != peer_ || answer->version != peer_protocol_version) {
    return give_up(fmt::format("node {} answers at that address", answer->from));
  }
  if (lacks_proof()) return give_up("it lacks the cluster's password");
  if (!is_trusted) return give_up(std::string(other_account_text));
  come_up();
}

// The challenge follows its head. A socket that takes only a part of the response is broken, and
// then the attempt runs out of time.
void OutgoingLink::respond() {
  if (std::exchange(expected_bytes_, answer_.size()) != answer_.size()) return;
  const std::string response =
      exchange_.respond(*options_.secret, {preamble_.data(), preamble_.size()},
                        {&answer_[answer_bytes], proof_bytes});
  answered_bytes_ = 0;
  send_some(socket_.fd(), nullptr, response);
}

void OutgoingLink::come_up() {
  awaited_.reset();
  loop_.timers.cancel(std::exchange(timer_, 0));
  state_ = State::up;
  replaced_ = {};
  wire_.open(socket_.fd(), session_.get());
  up_since_ = loop_.now();
  attempts_failed_ = 0;
  writable_ = true;
  complaints_.clear();
  const std::string how = tls_failure_ ? " without TLS: " + *tls_failure_
                          : session_   ? " with TLS"
                                       : "";
  loop_.log(tls_failure_ ? LogLevel::warning : LogLevel::info,
            fmt::format("connected to node {} at {}{}", peer_, address_, how));
  loop_.link_changed(peer_, LinkChange::outgoing_up);
  if (renews_when_up_) renew();
}

// The peer never sends more than its answer; all that can be received is the end, and the
// messages of TLS itself, which yield no bytes.
void OutgoingLink::receive_end() {
  const Received received = wire_.receive(answer_);
  if (received.ended) return give_up(received.reason());
  if (received.bytes > 0) give_up("it sends where it should only listen");
}

void OutgoingLink::send(std::vector<Payload> parts) {
  if (state_ != State::up || break_reason_) return;
  size_t bytes = frame_header_bytes;
  for (const Payload& part : parts) bytes += part.size();
  COTERIE_ASSERT(bytes <= frame_bytes_max + frame_header_bytes);
  if (wire_.bytes() + bytes > options_.peers.queue_bytes_max) {
    COTERIE_COVERAGE_MARK("peer's queue is full");
    break_reason_ = fmt::format("{} bytes wait for it", wire_.bytes());
    return;
  }
  wire_.push(frame_header(parts));
  for (Payload& part : parts) wire_.push(std::move(part));
}

void OutgoingLink::flush() {
  if (break_reason_) return give_up(*std::exchange(break_reason_, std::nullopt));
  if (state_ != State::up || wire_.bytes() == 0) return;
  const SendQueue::Sent sent = wire_.flush(writable_);
  if (sent == SendQueue::Sent::broken) return give_up(std::strerror(errno));
  writable_ = sent == SendQueue::Sent::all;
  socket_.await({.read = true, .write = !writable_});
}

void OutgoingLink::break_off(std::string reason) {
  if (state_ == State::up) give_up(reason);
}

void OutgoingLink::disconnect() {
  taken_ = false;
  loop_.timers.cancel(std::exchange(timer_, 0));
  wire_.close();
  session_.reset();
  socket_.close();
  break_reason_.reset();
  if (std::exchange(state_, State::waiting) != State::up) return;
  // Only a connection that has lasted counts as a success: one that breaks at once is not dialled
  // in a rush.
  if (loop_.now() - up_since_ >= options_.peers.backoff_most) backoff_.reset();
  loop_.link_changed(peer_, LinkChange::outgoing_down);
}

void OutgoingLink::dial_again(std::string_view reason) {
  loop_.log(LogLevel::info, fmt::format("connecting to node {} again: {}", peer_, reason));
  if (state_ == State::up) replaced_ = socket_.release();
  disconnect();
  attempt();
}

void OutgoingLink::give_up(const std::string& reason) {
  const bool was_up = state_ == State::up;
  if (!was_up) ++attempts_failed_;
  if (attempts_failed_ > 1) replaced_ = {};  // the first may have met the peer's own reload
  // Before disconnect(), because `reason` may belong to the session.
  const std::string where = address_.empty() ? ", which has no peer address" : " at " + address_;
  const std::string complaint = fmt::format(
      "{} node {}{}: {}", was_up ? "lost the connection to" : "cannot reach", peer_, where, reason);
  disconnect();
  if (const Result<HostPort> place = parse_host_port(addresses_.front());
      !awaited_.is_open() && place && is_loopback(place->host))
    awaited_ = mark_as_awaited(peer_, place->port);
  if (std::exchange(complaints_[address_], complaint) != complaint)
    loop_.log(was_up ? LogLevel::warning : LogLevel::info, complaint);
  // The back-off comes when all addresses have been tried.
  const bool has_failed = !was_up && address_ == addresses_[next_address_];
  next_address_ = was_up ? 0 : (next_address_ + (has_failed ? 1 : 0)) % addresses_.size();
  const Duration pause = next_address_ == 0 ? backoff_.next() : Duration();
  timer_ = loop_.timers.at(loop_.now() + pause, [this] {
    timer_ = 0;
    attempt();
  });
}

}  // namespace coterie::world
