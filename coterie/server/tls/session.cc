// See session.h. OpenSSL reaches the socket only through the BIO of this file. Its writes always
// succeed, because they are collected in `unsent`, and so several records leave in one system call.
// It reads exactly one record at a time: from `staged`, which one recv() has filled, or else from
// the socket.
#include "coterie/server/tls/session.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/tls/failures.h"

namespace coterie::tls {

namespace {

constexpr size_t record_bytes = SSL3_RT_MAX_PLAIN_LENGTH;
constexpr size_t batch_bytes = 4 * record_bytes;  // of plaintext, in one send() or recv()
constexpr size_t unsent_bytes_max = 4 * batch_bytes;
constexpr size_t kept_capacity_bytes = 2 << 10;  // of `unsent`, while it is empty
// Key updates, requests to renegotiate and alerts are cheap to send and costly to handle.
constexpr int control_steps_per_read_max = 64;

// Cuts what is offered to write() into the plaintexts of records.
class RecordCutter {
 public:
  RecordCutter(std::span<const iovec> parts, size_t skipped) : parts_(parts) {
    for (const iovec& part : parts) left_ += part.iov_len;
    for (skipped = std::min(skipped, left_); skipped > 0;) skipped -= take(skipped).size();
  }

  size_t left() const { return left_; }

  // Valid until the next call. REQUIRES: left() > 0
  std::string_view next() {
    const size_t size = std::min(left_, record_bytes);
    std::string_view piece = take(size);
    if (piece.size() == size) return piece;
    for (size_t filled = 0;; piece = take(size - filled)) {
      std::memcpy(&joined_[filled], piece.data(), piece.size());
      filled += piece.size();
      if (filled == size) return {joined_.data(), size};
    }
  }

 private:
  std::string_view take(size_t most) {
    while (part_.empty()) {
      part_ = {static_cast<const char*>(parts_.front().iov_base), parts_.front().iov_len};
      parts_ = parts_.subspan(1);
    }
    const std::string_view piece = part_.substr(0, most);
    part_.remove_prefix(piece.size());
    left_ -= piece.size();
    return piece;
  }

  std::span<const iovec> parts_;
  std::string_view part_;
  size_t left_ = 0;
  std::array<char, record_bytes> joined_;
};

bool is_ip_address(const std::string& host) {
  in_addr ignored{};
  return host.find(':') != std::string::npos || ::inet_pton(AF_INET, host.c_str(), &ignored) == 1;
}

}  // namespace

struct Session::Impl {
  Impl(SSL_CTX* context, int its_socket, std::string_view its_other);
  ~Impl() { SSL_free(ssl); }

  static Impl& of(const SSL* ssl) { return *static_cast<Impl*>(SSL_get_app_data(ssl)); }
  static const BIO_METHOD* bio_method();
  static int on_verified(int valid, X509_STORE_CTX* store);

  ssize_t receive(std::span<char> buffer);
  int give_input(BIO* bio, std::span<char> buffer);
  bool flush();
  void break_with(int its_error, Failure why);
  void explain_stop(int result);
  void look_for_alert();
  size_t decrypt(std::span<char> buffer);

  const int socket;
  const std::string_view other;  // "client" or "server"
  SSL* ssl;
  std::string host;  // that the server's certificate must name
  std::optional<Certificate> peer;

  std::optional<std::string_view> staged;  // during a read() into an ample buffer
  std::optional<char> first_byte;
  bool starved = false;  // OpenSSL's last call stopped because there was no more input
  bool input_ended = false;
  int control_steps = 0;  // in this read()

  std::string unsent;
  size_t unsent_from = 0;
  size_t encrypted = 0;  // plaintext bytes that are in `unsent`, or have left and were not reported
  bool spoken = false;
  int send_error = 0;

  int error = 0;  // not 0: the session is broken
  Failure failure;
};

Session::Impl::Impl(SSL_CTX* context, int its_socket, std::string_view its_other)
    : socket(its_socket), other(its_other), ssl(SSL_new(context)) {
  BIO* bio = ssl == nullptr ? nullptr : BIO_new(bio_method());
  if (bio == nullptr) {
    break_with(ENOMEM, {Failure::Kind::connection, "there is no memory for a TLS session"});
    return;
  }
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl, bio, bio);
  SSL_set_app_data(ssl, this);
}

const BIO_METHOD* Session::Impl::bio_method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "coterie");
    BIO_meth_set_read(made, [](BIO* bio, char* bytes, int size) {
      return static_cast<Impl*>(BIO_get_data(bio))
          ->give_input(bio, {bytes, static_cast<size_t>(size)});
    });
    BIO_meth_set_write(made, [](BIO* bio, const char* bytes, int size) {
      static_cast<Impl*>(BIO_get_data(bio))->unsent.append(bytes, static_cast<size_t>(size));
      return size;
    });
    BIO_meth_set_ctrl(
        made, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  return method;
}

// OpenSSL calls it for each error, and for each good certificate, the other side's own last.
int Session::Impl::on_verified(int valid, X509_STORE_CTX* store) {
  if (valid == 1 && X509_STORE_CTX_get_error_depth(store) > 0) return 1;
  Impl& self = of(
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx())));
  Result<Certificate> own = Certificate::of(X509_STORE_CTX_get0_cert(store));
  std::string reason;
  if (!own) {
    reason = fmt::format("the {}'s certificate {}", self.other, own.error().message);
  } else if (valid != 1) {
    X509* current = X509_STORE_CTX_get_current_cert(store);
    reason = why_unverified(self.other, X509_STORE_CTX_get_error(store), *own,
                            current == nullptr ? *own : Certificate::of(current).value_or(*own));
  } else if (!self.host.empty() && !own->is_valid_for(self.host)) {
    reason = fmt::format("the server's certificate is for {}, not for {}", own->hosts(),
                         readable(self.host));
  } else {
    self.peer = *std::move(own);
    return 1;
  }
  if (valid == 1) X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);  // chooses the alert
  self.peer.reset();
  self.break_with(EPROTO, {Failure::Kind::certificate, std::move(reason)});
  return 0;
}

// The number of bytes. Without any, it has noted the reason.
ssize_t Session::Impl::receive(std::span<char> buffer) {
  const ssize_t count =
      system_call([&] { return ::recv(socket, buffer.data(), buffer.size(), MSG_DONTWAIT); });
  if (count > 0) {
    if (!first_byte) first_byte = buffer[0];
  } else if (count == 0) {
    input_ended = true;  // without close_notify, as most clients do: our protocols frame themselves
  } else if (count == -EAGAIN) {
    starved = true;
  } else {
    const auto code = static_cast<int>(-count);
    break_with(code, {Failure::Kind::connection, std::strerror(code)});
  }
  return std::max<ssize_t>(count, 0);
}

int Session::Impl::give_input(BIO* bio, std::span<char> buffer) {
  BIO_clear_retry_flags(bio);
  if (control_steps > control_steps_per_read_max || unsent.size() > unsent_bytes_max) {
    break_with(EPROTO, {Failure::Kind::protocol,
                        fmt::format("the {} sends too many TLS control messages", other)});
    return -1;
  }
  size_t count = 0;
  if (staged) {
    count = staged->copy(buffer.data(), buffer.size());
    staged->remove_prefix(count);
    starved = count == 0;
  } else {
    count = static_cast<size_t>(receive(buffer));
  }
  if (count > 0) return static_cast<int>(count);
  // Also at the end of the input, which must not keep OpenSSL from writing the last replies.
  BIO_set_retry_read(bio);
  return -1;
}

// True: nothing is left. Otherwise the socket is full, or there is a `send_error`.
bool Session::Impl::flush() {
  if (unsent.empty()) return true;
  if (send_error != 0) return false;
  spoken = true;
  const ssize_t count = system_call([&] {
    return ::send(socket, &unsent[unsent_from], unsent.size() - unsent_from,
                  MSG_DONTWAIT | MSG_NOSIGNAL);
  });
  if (count < 0) {
    if (count != -EAGAIN) send_error = static_cast<int>(-count);
    return false;
  }
  unsent_from += static_cast<size_t>(count);
  if (unsent_from < unsent.size()) return false;
  unsent_from = 0;
  unsent.clear();
  if (unsent.capacity() > kept_capacity_bytes) unsent.shrink_to_fit();
  return true;
}

// The first cause is kept.
void Session::Impl::break_with(int its_error, Failure why) {
  if (error != 0) return;
  error = its_error;
  failure = std::move(why);
}

// After a call of OpenSSL that had no success.
void Session::Impl::explain_stop(int result) {
  if (error != 0) return ERR_clear_error();
  if (starved || input_ended) return;
  if (SSL_get_error(ssl, result) == SSL_ERROR_ZERO_RETURN) {
    input_ended = true;
    return;
  }
  Failure why = take_openssl_failure(other);
  if (first_byte && !begins_handshake(*first_byte) && *first_byte != SSL3_RT_ALERT) {
    why = {Failure::Kind::plaintext,
           SSL_is_server(ssl) == 1 ? "the client sent plaintext to a TLS port"
                                   : "the server answered in plaintext: this is not a TLS port"};
  }
  break_with(EPROTO, std::move(why));
}

// After a failed send. The other side may have said why before it closed.
void Session::Impl::look_for_alert() {
  char byte = 0;
  starved = false;
  if (const int result = SSL_peek(ssl, &byte, 1); result <= 0) explain_stop(result);
}

size_t Session::Impl::decrypt(std::span<char> buffer) {
  size_t filled = 0;
  do {
    size_t count = 0;
    starved = false;
    if (SSL_read_ex(ssl, &buffer[filled], buffer.size() - filled, &count) != 1) {
      explain_stop(0);
      break;
    }
    filled += count;
  } while (staged && !staged->empty());
  return filled;
}

Session::Session(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Session::~Session() = default;

std::unique_ptr<Session> Session::accept(const Context& context, int socket,
                                         ClientCertificates certificates) {
  auto impl = std::make_unique<Impl>(context.context_.get(), socket, "client");
  if (impl->error == 0) {
    SSL_set_accept_state(impl->ssl);
    const int if_missing =
        certificates == ClientCertificates::required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
    if (certificates != ClientCertificates::ignored)
      SSL_set_verify(impl->ssl, SSL_VERIFY_PEER | if_missing, Impl::on_verified);
  }
  return std::unique_ptr<Session>(new Session(std::move(impl)));
}

std::unique_ptr<Session> Session::connect(const Context& context, int socket, std::string_view host,
                                          ServerCertificate check) {
  auto impl = std::make_unique<Impl>(context.context_.get(), socket, "server");
  if (impl->error == 0) {
    SSL_set_connect_state(impl->ssl);
    impl->host = host;
    if (!host.empty() && !is_ip_address(impl->host))
      SSL_set_tlsext_host_name(impl->ssl, impl->host.c_str());
    if (check == ServerCertificate::verified)
      SSL_set_verify(impl->ssl, SSL_VERIFY_PEER, Impl::on_verified);
  }
  return std::unique_ptr<Session>(new Session(std::move(impl)));
}

Session::Handshake Session::handshake() {
  Impl& self = *impl_;
  if (self.error != 0) return Handshake::failed;
  ERR_clear_error();
  self.starved = false;
  const int result = SSL_do_handshake(self.ssl);
  if (result != 1) self.explain_stop(result);
  const bool flushed = self.flush();  // after a failure, the alert
  if (result == 1 && self.send_error != 0) self.look_for_alert();
  if (self.input_ended || self.send_error != 0) {
    self.break_with(
        ECONNRESET,
        {Failure::Kind::connection,
         fmt::format("the {} closed the connection during the TLS handshake", self.other)});
  }
  if (self.error != 0) return Handshake::failed;
  if (!flushed) return Handshake::wants_write;
  if (result != 1) return Handshake::wants_read;
  SSL_set_info_callback(self.ssl, [](const SSL* ssl, int, int) { ++Impl::of(ssl).control_steps; });
  return Handshake::done;
}

bool Session::has_spoken() const { return impl_->spoken; }

Session::Read Session::read(std::span<char> buffer) {
  Impl& self = *impl_;
  if (self.error != 0 || self.input_ended) return {.ended = true, .error = self.error};
  const size_t unsent_before = self.unsent.size();
  self.control_steps = 0;
  size_t filled = 0;
  if (buffer.size() < ample_buffer_bytes) {
    filled = self.decrypt(buffer);
  } else {
    // A record that began earlier yields more than arrives of it now, so room is left for one.
    static thread_local std::array<char, batch_bytes> received;
    const size_t most = std::min(received.size(), buffer.size() - record_bytes);
    const auto count = static_cast<size_t>(self.receive({received.data(), most}));
    if (count > 0 || has_buffered_input()) {
      self.staged = {received.data(), count};
      filled = self.decrypt(buffer);
      self.staged.reset();
    }
  }
  if (self.unsent.size() > unsent_before) self.flush();  // an alert
  if (self.error == 0 && !self.input_ended) return {.bytes = filled};
  if (filled == 0) return {.ended = true, .error = self.error};
  // The end is reported by the next call. This makes the socket readable, so that there is one.
  ::shutdown(self.socket, SHUT_RD);
  return {.bytes = filled};
}

bool Session::has_buffered_input() const {
  return impl_->error == 0 && SSL_pending(impl_->ssl) > 0;
}

Session::Written Session::write(std::span<const iovec> parts) {
  Impl& self = *impl_;
  RecordCutter records(parts, self.encrypted);
  Written written;
  while (self.error == 0 && self.flush()) {
    written.bytes += std::exchange(self.encrypted, 0);
    if (records.left() == 0) return written;
    constexpr size_t overhead_bytes = 256;  // of four records
    self.unsent.reserve(std::min(records.left(), batch_bytes) + overhead_bytes);
    while (self.error == 0 && records.left() > 0 && self.encrypted < batch_bytes) {
      const std::string_view record = records.next();
      if (SSL_write(self.ssl, record.data(), static_cast<int>(record.size())) <= 0)
        self.break_with(EPROTO, take_openssl_failure(self.other));
      self.encrypted += record.size();
    }
  }
  written.full = true;
  if (self.error == 0 && self.send_error != 0) {
    // What has arrived can still be read, so this does not break the session.
    self.look_for_alert();
    if (self.error == 0) self.failure = {Failure::Kind::connection, std::strerror(self.send_error)};
  }
  written.error = self.error != 0 ? self.error : self.send_error;
  return written;
}

Session::Written Session::write(std::string_view bytes) {
  const iovec part{const_cast<char*>(bytes.data()), bytes.size()};  // it is only read
  return write({&part, 1});
}

void Session::shut_down() {
  Impl& self = *impl_;
  if (self.error != 0 || (SSL_get_shutdown(self.ssl) & SSL_SENT_SHUTDOWN) != 0) return;
  if (SSL_shutdown(self.ssl) < 0) ERR_clear_error();
  self.flush();
}

const Failure& Session::failure() const { return impl_->failure; }

const std::optional<Certificate>& Session::peer_certificate() const { return impl_->peer; }

std::string_view Session::version() const { return SSL_get_version(impl_->ssl); }

}  // namespace coterie::tls
