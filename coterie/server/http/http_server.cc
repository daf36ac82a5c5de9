// See http_server.h. Requests are parsed by Boost.Beast.
#include "coterie/server/http/http_server.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/net/sockets/send_queue.h"
#include "coterie/server/net/sockets/tcp_listener.h"
#include "coterie/server/net/sockets/tls_acceptor.h"

namespace coterie::http {

namespace {

namespace wire = boost::beast::http;

std::string header_of(const HttpReply& reply, bool keep) {
  const std::string_view reason = wire::obsolete_reason(wire::int_to_status(reply.status));
  return fmt::format(
      "HTTP/1.1 {} {}\r\nServer: coterie\r\nContent-Type: {}\r\nCache-Control: no-store\r\n"
      "{}{}{}Content-Length: {}\r\n\r\n",
      reply.status, reason, reply.content_type, reply.status == 405 ? "Allow: GET, HEAD\r\n" : "",
      reply.headers, keep ? "" : "Connection: close\r\n", reply.body.size());
}

}  // namespace

// One connection: reads a request, answers, reads the next; one a turn at most. Each step has its
// time.
class HttpConnection {
 public:
  // `on_end` destroys it.
  HttpConnection(const HttpLoop& loop, HttpLimits limits, const HttpHandler& handler,
                 std::function<void()> on_end)
      : timers_(loop.timers),
        socket_(loop.poller, [this](world::Readiness ready) { ready.write ? send() : receive(); }),
        limits_(limits),
        handler_(handler),
        on_end_(std::move(on_end)) {}
  ~HttpConnection() { timers_.cancel(timer_); }

  void start(world::Accepted accepted) {
    session_ = std::move(accepted.session);
    remote_ = accepted.remote.host_port().text();
    certificate_user_ = std::move(accepted.certificate_user);
    if (!socket_.open(std::move(accepted.socket), {.read = true})) return end();
    end_after(limits_.idle_max);
    receive();  // with its request unread it would count as idle
  }

  void send_if_answered() {
    if (!output_.empty()) send();
  }

  // It has been answered all it asked, and asks nothing.
  bool idle() const { return keep_ && job_ == nullptr && input_.empty() && output_.empty(); }

 private:
  void end() { std::exchange(on_end_, nullptr)(); }

  void end_after(Duration patience) {
    timers_.cancel(timer_);
    timer_ = timers_.at(world::monotonic_now() + patience, [this] { end(); });
  }

  void receive() {
    const size_t before = keep_ ? input_.size() : 0;
    input_.resize(limits_.request_bytes_max);
    const world::Received received =
        world::receive_some(socket_.fd(), session_.get(), std::span(input_).subspan(before));
    if (received.ended) return end();
    input_.resize(before + received.bytes);
    // Only its end matters while a job works. What the client sends meanwhile is parsed afterwards.
    if (job_ != nullptr && keep_ && input_.size() == limits_.request_bytes_max) socket_.await({});
    if (job_ != nullptr || !keep_ || received.bytes == 0) return;
    if (before == 0) end_after(limits_.request_time_max);
    parse();
  }

  // From its beginning whenever more has come: requests are short.
  void parse() {
    wire::request_parser<wire::empty_body> parser;
    parser.header_limit(limits_.request_bytes_max);
    parser.body_limit(0);
    parser.eager(true);
    boost::beast::error_code error;
    const size_t parsed =
        parser.put(boost::asio::const_buffer(input_.data(), input_.size()), error);
    const bool incomplete = error ? error == wire::error::need_more : !parser.is_done();
    if (incomplete && input_.size() < limits_.request_bytes_max) return;
    if (incomplete || error == wire::error::header_limit) {
      COTERIE_COVERAGE_MARK("http request too large");
      return refuse(431, "request too large\n");
    }
    if (error == wire::error::body_limit) return refuse(413, "no body is expected\n");
    if (error) return refuse(400, "malformed request\n");
    input_.erase(0, parsed);
    const auto& request = parser.get();
    const std::string_view method = request.method_string();
    const std::string_view target = request.target();
    keep_ = limits_.keeps_alive && request.keep_alive();
    const size_t mark = std::min(target.find('?'), target.size());
    const auto has = [&](const char* header) { return request.count(header) > 0; };
    const HttpReply reply =
        handler_({.method = method,
                  .path = target.substr(0, mark),
                  .tls = session_ != nullptr,
                  .certified = session_ != nullptr && session_->peer_certificate().has_value(),
                  .certificate_user = certificate_user_,
                  .authorization = request[wire::field::authorization],
                  .remote = remote_,
                  .host = request[wire::field::host],
                  .query = target.substr(std::min(mark + 1, target.size())),
                  .is_from_script = has("X-Requested-With"),
                  .is_forwarded = has("Forwarded") || has("X-Forwarded-For") || has("X-Real-IP")});
    const bool with_body = method != "HEAD";
    if (reply.job == nullptr) return answer(reply, with_body);
    timers_.cancel(timer_);
    job_ = reply.job;
    job_->start([this, with_body](const HttpReply& made) { answer(made, with_body); });
  }

  void refuse(unsigned status, std::string why) {
    keep_ = false;
    answer({.status = status, .body = std::move(why)}, true);
  }

  void answer(const HttpReply& reply, bool with_body) {
    output_.push(Payload::copy_of(header_of(reply, keep_)));
    if (with_body) output_.push(Payload::copy_of(reply.body));
    end_after(limits_.request_time_max);
    socket_.await({.write = true});
  }

  void send() {
    job_ = nullptr;  // not in answer(), which the job itself calls
    if (output_.send(socket_.fd(), session_.get()) == world::SendQueue::Sent::broken) return end();
    if (!output_.empty()) return;
    socket_.await({.read = true});
    if (!keep_) {
      // The client reads our last words before the socket is gone; see ClientListener.
      if (session_) session_->shut_down();
      ::shutdown(socket_.fd(), SHUT_WR);
      return;
    }
    end_after(input_.empty() ? limits_.idle_max : limits_.request_time_max);
    if (session_ && session_->has_buffered_input()) return receive();
    if (!input_.empty()) parse();  // a pipelined request
  }

  world::Timers& timers_;
  world::Watch socket_;
  std::unique_ptr<tls::Session> session_;  // null: plaintext
  std::string certificate_user_;
  std::string remote_;
  const HttpLimits limits_;
  const HttpHandler& handler_;
  std::function<void()> on_end_;
  world::TimerId timer_ = 0;
  std::string input_;
  world::SendQueue output_;
  std::shared_ptr<HttpJob> job_;
  bool keep_ = true;  // false: the last answer is given, and input is discarded
};

class HttpServer::Impl {
 public:
  Impl(HttpLoop loop, HttpLimits limits, HttpHandler handler)
      : loop_(std::move(loop)),
        limits_(limits),
        handler_(std::move(handler)),
        listener_(loop_.poller, loop_.timers, "HTTP", loop_.log) {}

  Result<void> start(const std::string& address, world::TlsPort* tls,
                     std::vector<world::Descriptor> sockets) {
    COTERIE_TRY(place, world::parse_host_port(address));
    COTERIE_CHECK(sockets.empty() ? listener_.open(place) : listener_.adopt(std::move(sockets)));
    tls_ = tls;
    if (tls != nullptr) {
      const HttpReply tls_only{.status = 400, .body = "this port requires TLS: use https://\n"};
      handshakes_.emplace(
          loop_.poller, loop_.timers, listener_, *tls,
          world::TlsAcceptor::Owner{.what = "an HTTP client",
                                    .plaintext_reply = header_of(tls_only, false) + tls_only.body,
                                    .checks_certificate_itself = true,
                                    .log = loop_.log,
                                    .on_accepted = std::bind_front(&Impl::on_accepted, this)});
    }
    listener_.accept([this](world::Descriptor socket, const world::Endpoint& remote) {
      if (handshakes_) return handshakes_->add(std::move(socket), remote);
      on_accepted({.socket = std::move(socket), .remote = remote});
    });
    return {};
  }

  uint16_t port() const { return listener_.port(); }
  void set_filter(world::ConnectionFilter filter) { listener_.set_filter(std::move(filter)); }
  std::vector<world::Descriptor> release_sockets() { return listener_.release(); }
  bool has_connections() const {
    return !connections_.empty() || (tls_ != nullptr && tls_->counts.unfinished > 0);
  }

 private:
  void on_accepted(world::Accepted accepted) {
    if (connections_.size() >= limits_.connections_max && !close_an_idle_one()) {
      COTERIE_COVERAGE_MARK("too many http connections");
      return;
    }
    const uint64_t number = ++last_number_;
    auto connection = std::make_unique<HttpConnection>(
        loop_, limits_, handler_, [this, number] { connections_.erase(number); });
    connections_.emplace(number, std::move(connection)).first->second->start(std::move(accepted));
    // More are accepted in a turn than may be open: one that is answered can make room.
    if (connections_.contains(number)) connections_.at(number)->send_if_answered();
  }

  // Monitors keep connections open that they do not use: a load balancer's check must not be
  // refused for them.
  bool close_an_idle_one() {
    const auto idle = std::find_if(connections_.begin(), connections_.end(),
                                   [](const auto& one) { return one.second->idle(); });
    if (idle == connections_.end()) return false;
    COTERIE_COVERAGE_MARK("an idle http connection makes room");
    connections_.erase(idle);
    return true;
  }

  const HttpLoop loop_;
  const HttpLimits limits_;
  const HttpHandler handler_;
  world::TcpListener listener_;
  const world::TlsPort* tls_ = nullptr;
  std::optional<world::TlsAcceptor> handshakes_;
  uint64_t last_number_ = 0;
  std::map<uint64_t, std::unique_ptr<HttpConnection>> connections_;
};

HttpLoop loop_of(world::NetWorld& world) {
  return {world.poller(), world.timers(),
          [&world](world::LogLevel level, const std::string& line) { world.log(level, line); }};
}

HttpServer::HttpServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

HttpServer::~HttpServer() = default;

Result<std::unique_ptr<HttpServer>> HttpServer::open(HttpLoop loop, const std::string& address,
                                                     HttpLimits limits, HttpHandler handler,
                                                     world::TlsPort* tls,
                                                     std::vector<world::Descriptor> sockets) {
  auto impl = std::make_unique<Impl>(std::move(loop), limits, std::move(handler));
  COTERIE_CHECK(impl->start(address, tls, std::move(sockets)));
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(impl)));
}

uint16_t HttpServer::port() const { return impl_->port(); }

void HttpServer::set_filter(world::ConnectionFilter filter) {
  impl_->set_filter(std::move(filter));
}

std::vector<world::Descriptor> HttpServer::release_sockets() { return impl_->release_sockets(); }

bool HttpServer::has_connections() const { return impl_->has_connections(); }

}  // namespace coterie::http
