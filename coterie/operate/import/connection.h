// A client::Connection for long pipelines, for replies of any size, and for the replication protocol,
// which is not RESP. Fault::io: it is broken or has been silent for too long, and a new one may work.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/client/connection.h"
#include "coterie/operate/import/values.h"
#include "coterie/server/resp/value.h"

namespace coterie::importer {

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

  // These two bypass the parser, so all replies must have been read before the server sends more.
  Result<std::string> line();  // the next one that is not empty, without its end
  // Valid until the next call. Empty: nothing has come within `wait`.
  Result<std::string_view> bytes(Duration wait);

  // "the source ADDRESS ..." or the like is up to the caller.
  const std::string& address() const { return address_; }

 private:
  Connection(std::string address, Duration patience)
      : address_(std::move(address)), patience_(patience) {}
  Result<void> finish();
  Error explained(const Error& error) const;

  std::unique_ptr<client::Connection> connection_;
  std::string address_;
  Duration patience_;
  std::vector<char> buffer_;
  std::string unread_;  // behind the last line
};

// Whether an error reply says "not now".
bool is_temporary(std::string_view error);

using InfoFields = std::map<std::string, std::string, std::less<>>;
InfoFields info_fields(std::string_view text);  // of a reply of INFO

int64_t wall_clock_ms();
void pause_for(Duration duration);

}  // namespace coterie::importer
