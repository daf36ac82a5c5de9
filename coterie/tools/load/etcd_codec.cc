// etcd's protocol: a command is a call of the service KV (etcd's rpc.proto) on a stream of its own
// ("gRPC over HTTP2"), so answers come in any order. nghttp2 frames and controls the flow. Of an
// answer only the status is read. See codec.h.
#include <algorithm>
#include <charconv>
#include <iterator>
#include <map>

#include <nghttp2/nghttp2.h>

#include "coterie/base/assert.h"
#include "coterie/base/text/written_text.h"
#include "coterie/tools/encoding/protobuf.h"
#include "coterie/tools/load/codec.h"

namespace coterie::load {

namespace {

constexpr int32_t window_bytes = 1 << 30;  // answers are dropped as they come: none need wait

// Empty: there is no such method. A Range is linearizable unless it says otherwise.
std::string_view method_of(std::string_view name, size_t words) {
  const std::string lower = in_lower_case(name);
  if (lower == "set" && words == 3) return "/etcdserverpb.KV/Put";
  if (lower == "get" && words == 2) return "/etcdserverpb.KV/Range";
  if (lower == "del" && words == 2) return "/etcdserverpb.KV/DeleteRange";
  return {};
}

// In all three messages the key is field 1; the value of a Put is field 2.
std::string body_of(const Command& command) {
  std::string message;
  for (uint32_t i = 1; i < command.size(); ++i) message += encoding::bytes_field(i, command[i]);
  std::string body(1, '\0');  // not compressed
  for (const int shift : {24, 16, 8, 0}) body += static_cast<char>(message.size() >> shift);
  return body + message;
}

std::string_view status_name(std::string_view digits) {
  static constexpr std::string_view names[] = {"OK",
                                               "CANCELLED",
                                               "UNKNOWN",
                                               "INVALID_ARGUMENT",
                                               "DEADLINE_EXCEEDED",
                                               "NOT_FOUND",
                                               "ALREADY_EXISTS",
                                               "PERMISSION_DENIED",
                                               "RESOURCE_EXHAUSTED",
                                               "FAILED_PRECONDITION",
                                               "ABORTED",
                                               "OUT_OF_RANGE",
                                               "UNIMPLEMENTED",
                                               "INTERNAL",
                                               "UNAVAILABLE",
                                               "DATA_LOSS",
                                               "UNAUTHENTICATED"};
  size_t code = std::size(names);
  std::from_chars(digits.data(), digits.data() + digits.size(), code);
  return code < std::size(names) ? names[code] : "UNKNOWN";
}

std::string_view text_of(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

// nghttp2 copies both, and changes neither.
nghttp2_nv header(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

class EtcdCodec final : public Codec {
 public:
  EtcdCodec(std::string authority, OnAnswer on_answer)
      : authority_(std::move(authority)), on_answer_(std::move(on_answer)) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    COTERIE_ASSERT(callbacks != nullptr);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    nghttp2_session_client_new(&session_, callbacks, this);
    nghttp2_session_callbacks_del(callbacks);
    COTERIE_ASSERT(session_ != nullptr);
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0}, {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window_bytes}};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings, std::size(settings));
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, window_bytes);
  }
  EtcdCodec(const EtcdCodec&) = delete;
  EtcdCodec& operator=(const EtcdCodec&) = delete;
  ~EtcdCodec() override { nghttp2_session_del(session_); }

  bool is_ready() const override { return greeted_ && takes_streams(); }

  void add(const Request& request, Instant due) override {
    start({due, request.template_index}, request.commands);
  }

  std::string& output() override {
    while (true) {
      const uint8_t* bytes = nullptr;
      const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
      if (size <= 0) return output_;
      output_ += text_of(bytes, static_cast<size_t>(size));
    }
  }

  Result<void> receive(std::string_view bytes) override {
    const ssize_t used = nghttp2_session_mem_recv(
        session_, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
    if (used >= 0) {
      output();  // nghttp2 ends a broken session only when it has said so to the server
      const bool is_over =
          nghttp2_session_want_read(session_) == 0 || (calls_.empty() && !takes_streams());
      if (!is_over) return {};
      if (greeted_) return fail(Fault::refused, "the session of HTTP/2 has ended");
    }
    return fail(Fault::corrupt,
                "the server does not answer in etcd's protocol (HTTP/2 without TLS)");
  }

  size_t pending_count() const override { return calls_.size(); }

  std::vector<Pending> pending() const override {
    std::vector<Pending> all;
    all.reserve(calls_.size());
    for (const auto& [stream, call] : calls_) all.push_back(call.pending);
    return all;
  }

 private:
  struct Call {
    Pending pending;
    std::string body;
    std::vector<Command> later_commands;
    size_t bytes_sent = 0;
    std::string_view status = "UNKNOWN";
    std::string message = {};
  };

  bool takes_streams() const { return nghttp2_session_check_request_allowed(session_) != 0; }

  void start(const Pending& pending, const std::vector<Command>& commands) {
    const Command& command = commands.front();
    const nghttp2_nv headers[] = {header(":method", "POST"),
                                  header(":scheme", "http"),
                                  header(":path", method_of(command.front(), command.size())),
                                  header(":authority", authority_),
                                  header("content-type", "application/grpc"),
                                  header("te", "trailers")};
    const nghttp2_data_provider body{.source = {}, .read_callback = read_body};
    const int32_t stream =
        nghttp2_submit_request(session_, nullptr, headers, std::size(headers), &body, nullptr);
    if (stream < 0)
      return on_answer_(pending, std::string("UNAVAILABLE ") + nghttp2_strerror(stream));
    calls_.emplace(stream, Call{pending, body_of(command), {commands.begin() + 1, commands.end()}});
  }

  void finish(const Call& call) {
    if (call.status != "OK")
      return on_answer_(call.pending, std::string(call.status) + " " + call.message);
    if (call.later_commands.empty()) return on_answer_(call.pending, {});
    start(call.pending, call.later_commands);
  }

  // What nghttp2 calls.

  static EtcdCodec& self(void* codec) { return *static_cast<EtcdCodec*>(codec); }

  static ssize_t read_body(nghttp2_session*, int32_t stream, uint8_t* into, size_t room,
                           uint32_t* flags, nghttp2_data_source*, void* codec) {
    Call& call = self(codec).calls_.at(stream);
    const size_t size = call.body.copy(reinterpret_cast<char*>(into), room, call.bytes_sent);
    call.bytes_sent += size;
    if (call.bytes_sent == call.body.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
  }

  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* codec) {
    if (frame->hd.type == NGHTTP2_SETTINGS) self(codec).greeted_ = true;
    return 0;
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name,
                       size_t name_size, const uint8_t* value, size_t value_size, uint8_t,
                       void* codec) {
    const auto found = self(codec).calls_.find(frame->hd.stream_id);
    if (found == self(codec).calls_.end()) return 0;
    const std::string_view text = text_of(value, value_size);
    if (text_of(name, name_size) == "grpc-status") found->second.status = status_name(text);
    if (text_of(name, name_size) == "grpc-message") found->second.message = text;
    return 0;
  }

  static int on_stream_close(nghttp2_session*, int32_t stream, uint32_t, void* codec) {
    if (const auto call = self(codec).calls_.extract(stream)) self(codec).finish(call.mapped());
    return 0;
  }

  std::string authority_;
  OnAnswer on_answer_;
  nghttp2_session* session_ = nullptr;
  bool greeted_ = false;
  std::string output_;
  std::map<int32_t, Call> calls_;  // by stream
};

}  // namespace

std::unique_ptr<Codec> make_etcd_codec(std::string authority, OnAnswer on_answer) {
  return std::make_unique<EtcdCodec>(std::move(authority), std::move(on_answer));
}

bool etcd_knows(const CommandTemplate& command) {
  const WordTemplate& name = command.front();
  return name.size() == 1 && !method_of(name.front().text, command.size()).empty();
}

}  // namespace coterie::load
