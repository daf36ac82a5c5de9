// A connection for long pipelines, for replies of any size, and for the replication protocol, which
// is not RESP. Fault::io: it is broken or has been silent for too long, and a new one may work.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/client/stream.h"
#include "coterie/operate/import/values.h"
#include "coterie/server/resp/value.h"

namespace coterie::importer {

void append_word(std::string& request, std::string_view word);
// Requests that are sent together.
struct Requests {
  void add(Words words);
  void add(std::initializer_list<std::string_view> words) { add({words.begin(), words.size()}); }

  std::string bytes;
  size_t count = 0;
};

class Connection {
 public:
  // Logs in. Fault::refused: the login or the certificate is not accepted. Errors name the address.
  static Result<Connection> open(const client::RedisUrl& url, Duration patience);

  Result<void> send(std::string_view bytes);
  Result<resp::Value> reply();
  Result<std::vector<resp::Value>> ask(const Requests& requests);
  Result<resp::Value> ask(std::initializer_list<std::string_view> words);

  // These three may not follow reply() or ask().
  Result<std::string> line();  // the next one that is not empty, without its end
  Result<std::string> ask_line(std::initializer_list<std::string_view> words);
  // Valid until the next call. Empty: nothing has come within `wait`.
  Result<std::string_view> bytes(Duration wait);

  // "the source ADDRESS ..." or the like is up to the caller.
  const std::string& address() const { return address_; }

 private:
  Connection(client::Stream stream, std::string address, Duration patience);
  Result<std::string_view> receive();

  client::Stream stream_;
  std::string address_;
  Duration patience_;
  std::vector<char> buffer_;
  std::string unread_;  // behind the last line
  resp::ReplyParser parser_;
};

// Whether an error reply says "not now".
bool is_temporary(std::string_view error);

using InfoFields = std::map<std::string, std::string, std::less<>>;
InfoFields info_fields(std::string_view text);  // of a reply of INFO

int64_t wall_clock_ms();
void pause_for(Duration duration);

}  // namespace coterie::importer
