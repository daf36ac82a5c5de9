// Redis' protocol: each command has one reply, and replies come in order. See codec.h.
#include <algorithm>
#include <charconv>
#include <deque>

#include "coterie/base/text/readable.h"
#include "coterie/tools/load/codec.h"
#include "coterie/tools/load/reply_scanner.h"

namespace coterie::load {

namespace {

constexpr size_t digits_max = 20;
constexpr size_t framing_bytes_max = digits_max + 5;  // the type, and the ends of two lines

char* put_line_end(char* at) { return std::copy_n("\r\n", 2, at); }

char* put_header(char* at, char type, size_t length) {
  *at++ = type;
  return put_line_end(std::to_chars(at, at + digits_max, length).ptr);
}

void append_command(std::string& out, const Command& command) {
  size_t room = framing_bytes_max;
  for (const std::string& word : command) room += framing_bytes_max + word.size();
  out.resize(out.size() + room);
  char* at = put_header(out.data() + out.size() - room, '*', command.size());
  for (const std::string& word : command)
    at = put_line_end(std::copy(word.begin(), word.end(), put_header(at, '$', word.size())));
  out.resize(static_cast<size_t>(at - out.data()));
}

class RedisCodec final : public Codec {
 public:
  RedisCodec(const client::RedisUrl& url, OnAnswer on_answer)
      : on_answer_(std::move(on_answer)), selected_(url.database == 0) {
    const Command login = url.login();
    append_command(output_, login.empty() ? Command{"PING"} : login);
    if (!selected_) append_command(output_, {"SELECT", std::to_string(url.database)});
  }

  bool is_ready() const override { return greeted_ && selected_; }

  void add(const Request& request, Instant due) override {
    for (const Command& command : request.commands) append_command(output_, command);
    calls_.push_back({{due, request.template_index}, request.commands.size()});
  }

  std::string& output() override { return output_; }

  Result<void> receive(std::string_view bytes) override {
    if (!greeted_ && bytes.starts_with("HTTP/"))
      return fail(Fault::corrupt,
                  "this port speaks HTTP: use the port for Redis clients, such as 7379");
    while (!bytes.empty()) {
      const ReplyScanner::Found found = scanner_.scan(bytes);
      if (found == ReplyScanner::Found::incomplete) break;
      if (found == ReplyScanner::Found::malformed)
        return fail(Fault::corrupt, "the server does not answer in Redis' protocol (RESP2)");
      COTERIE_CHECK(on_reply(scanner_.error()));
    }
    return {};
  }

  size_t pending_count() const override { return calls_.size(); }

  std::vector<Pending> pending() const override {
    std::vector<Pending> all;
    all.reserve(calls_.size());
    for (const Call& call : calls_) all.push_back(call.pending);
    return all;
  }

 private:
  struct Call {
    Pending pending;
    size_t replies_left = 0;
  };

  Result<void> on_reply(const std::string& error) {
    if (!greeted_) {
      // A user who logs in with a certificate may be denied PING and allowed the load.
      if (!error.empty() && !error.starts_with("NOPERM"))
        return fail(Fault::refused, readable(error));
      greeted_ = true;
      return {};
    }
    if (!selected_) {
      if (!error.empty()) return fail(Fault::refused, "the URL's database: " + readable(error));
      selected_ = true;
      return {};
    }
    if (calls_.empty()) return fail(Fault::corrupt, "the server sends more replies than commands");
    if (!error.empty() && error_.empty()) error_ = error;
    if (--calls_.front().replies_left > 0) return {};
    on_answer_(calls_.front().pending, error_);
    calls_.pop_front();
    error_.clear();
    return {};
  }

  OnAnswer on_answer_;
  bool greeted_ = false, selected_;
  std::string output_;
  ReplyScanner scanner_;
  std::deque<Call> calls_;
  std::string error_;  // the first of the oldest call
};

}  // namespace

std::unique_ptr<Codec> make_redis_codec(const client::RedisUrl& url, OnAnswer on_answer) {
  return std::make_unique<RedisCodec>(url, std::move(on_answer));
}

}  // namespace coterie::load
