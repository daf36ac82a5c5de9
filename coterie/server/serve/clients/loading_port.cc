// See loading_port.h.
#include "coterie/server/serve/clients/loading_port.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "coterie/server/net/loop/signal_events.h"
#include "coterie/server/net/sockets/descriptors.h"
#include "coterie/server/net/sockets/send_queue.h"
#include "coterie/server/resp/request_parser.h"
#include "coterie/server/serve/options/serve_options.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::server {

namespace {

constexpr resp::RequestLimits limits_while_loading{.request_bytes_max = 1u << 20,
                                                   .bulk_bytes_max = 1u << 20};
constexpr std::string_view still_loading = "-LOADING Redis is loading the dataset in memory\r\n";

// Some clients poll INFO until it says loading:0, and take an error for a broken connection.
std::string reply_while_loading(std::string_view command) {
  constexpr std::string_view info = "# Persistence\r\nloading:1\r\n";
  if (!state::same_word(command, "info")) return std::string(still_loading);
  return fmt::format("${}\r\n{}\r\n", info.size(), info);
}

void ignore_line(world::LogLevel /*level*/, const std::string& /*line*/) {}

}  // namespace

struct LoadingPort::Visitor {
  Visitor(LoadingPort& port, std::unique_ptr<tls::Session> its_session)
      : session(std::move(its_session)),
        socket(port.poller_, [this, &port](world::Readiness ready) {
          if (serve(ready)) return;
          port.visitors_.erase(socket.fd());
        }) {}

  // False: the connection is to be closed. It reads nothing while replies wait.
  bool serve(world::Readiness ready) {
    bool goes_on = true;
    if (ready.read) {
      std::array<char, tls::Session::ample_buffer_bytes> buffer{};
      const world::Received received = world::receive_some(socket.fd(), session.get(), buffer);
      parser.feed({buffer.data(), received.bytes});
      std::string answers;
      for (; parser.next() == resp::RequestParser::Outcome::complete; parser.consume())
        answers += reply_while_loading(parser.words()[0]);
      goes_on = !received.ended && parser.next() != resp::RequestParser::Outcome::malformed;
      if (!goes_on) answers += still_loading;
      if (!answers.empty()) replies.push(Payload::copy_of(answers));
      parser.keep_rest();
    }
    if (replies.send(socket.fd(), session.get()) == world::SendQueue::Sent::broken) return false;
    socket.await({.read = replies.empty(), .write = !replies.empty()});
    return goes_on;
  }

  const std::unique_ptr<tls::Session> session;  // null: plaintext
  world::Watch socket;
  resp::RequestParser parser{limits_while_loading};
  world::SendQueue replies;
};

LoadingPort::LoadingPort() : listener_(poller_, timers_, "clients", ignore_line) {}

LoadingPort::~LoadingPort() { stop(); }

Result<std::shared_ptr<LoadingPort>> LoadingPort::open(const ServeOptions& options,
                                                       Instant answers_from,
                                                       std::function<void()> each_second) {
  std::shared_ptr<LoadingPort> port(new LoadingPort());
  COTERIE_TRY(sockets, open_client_sockets(options.listen, [&](auto level, std::string line) {
                port->remarks_.emplace_back(level, std::move(line));
              }));
  port->sockets_ = std::move(sockets);
  COTERIE_CHECK(port->listener_.adopt(std::move(port->sockets_.listening)));
  port->listener_.set_filter([list = options.node_parameters.allowed_clients](const auto& remote) {
    const bool passes = list.empty() || list.allows_remote(remote);
    return passes ? std::nullopt : std::optional<std::string>("");
  });
  // The load needs descriptors and memory too.
  port->visitors_max_ = std::min<uint64_t>(world::raise_descriptor_limit() / 4, 4'096);
  if (options.tls_port != nullptr) {
    // The node reloads its credentials in its own thread.
    const tls::Reloadable& shared = *options.tls_port->credentials;
    COTERIE_TRY(own, tls::Reloadable::open(shared.files(), shared.policy(), tls::wall_clock()));
    port->tls_ = {.credentials = std::move(own),
                  .client_certificates = options.tls_port->client_certificates,
                  .accepts_plaintext = options.tls_port->accepts_plaintext,
                  .unfinished_max = 64};
    port->handshakes_.emplace(
        port->poller_, port->timers_, port->listener_, port->tls_,
        world::TlsAcceptor::Owner{.what = "a client",
                                  .plaintext_reply = "",
                                  .log = ignore_line,
                                  .on_accepted = std::bind_front(&LoadingPort::add, port.get())});
  }
  COTERIE_TRY(thread, world::start_thread_without_signals(std::bind_front(
                          &LoadingPort::run, port.get(), answers_from, std::move(each_second))));
  port->thread_ = std::move(thread);
  return port;
}

void LoadingPort::run(Instant answers_from, const std::function<void()>& each_second) {
  bool is_accepting = false;
  for (Instant next = answers_from; !finishing_;) {
    const Instant now = world::monotonic_now();
    if (now >= next) {
      if (!std::exchange(is_accepting, true))
        listener_.accept(std::bind_front(&LoadingPort::accept, this));
      each_second();
      next = now + seconds(1);
    }
    poller_.wait(std::min({next, timers_.next(), now + seconds(60)}) - now);
    while (poller_.dispatch_one()) {
    }
    timers_.run_due(world::monotonic_now());
  }
}

void LoadingPort::accept(world::Descriptor socket, const world::Endpoint& remote) {
  if (handshakes_ && !remote.is_unix() &&
      world::Endpoint::local_of(socket.fd()).port() != ports().plaintext)
    return handshakes_->add(std::move(socket), remote);
  add({.socket = std::move(socket), .remote = remote});
}

void LoadingPort::add(world::Accepted accepted) {
  if (visitors_.size() >= visitors_max_) return;
  const int descriptor = accepted.socket.fd();
  auto visitor = std::make_unique<Visitor>(*this, std::move(accepted.session));
  if (visitor->socket.open(std::move(accepted.socket), {.read = true}))
    visitors_.emplace(descriptor, std::move(visitor));
}

void LoadingPort::stop() {
  if (!is_open()) return;
  poller_.post([this] { finishing_ = true; });
  thread_.join();
}

ClientSockets LoadingPort::finish(const world::TcpListener::Log& log) {
  stop();
  visitors_.clear();
  handshakes_.reset();
  for (const auto& [level, line] : remarks_) log(level, line);
  sockets_.listening = listener_.release();
  return std::move(sockets_);
}

}  // namespace coterie::server
