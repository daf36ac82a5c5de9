// The client's side of one connection, without its socket: requests become bytes, and bytes become
// answers. A codec begins with a greeting, so that no time is measured before the server listens.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/client/redis_url.h"
#include "coterie/tools/load/mixture.h"

namespace coterie::load {

// What is remembered of a request until it is answered.
struct Pending {
  Instant due;
  size_t template_index = 0;
};

// Once for a request. `error` is its first, and begins with a word for its kind; empty: none.
// REQUIRES: it does not call the codec
using OnAnswer = std::function<void(const Pending&, std::string_view error)>;

class Codec {
 public:
  virtual ~Codec() = default;

  // Whether it takes requests: the server has answered the greeting.
  virtual bool is_ready() const = 0;
  // REQUIRES: is_ready()
  virtual void add(const Request& request, Instant due) = 0;
  // What is to be sent. The caller removes from its front what it has sent.
  virtual std::string& output() = 0;
  // Takes bytes in any pieces. After a failure the connection is to be closed. Fault::refused: the
  // server does not accept this client; Fault::corrupt: it does not keep to the protocol.
  virtual Result<void> receive(std::string_view bytes) = 0;

  virtual size_t pending_count() const = 0;
  virtual std::vector<Pending> pending() const = 0;
};

// RESP2. The commands of a request are sent together. It greets with the login of `url`, or else with
// PING, and selects its database.
std::unique_ptr<Codec> make_redis_codec(const client::RedisUrl& url, OnAnswer on_answer);

// gRPC. The commands of a request are sent one after the other, until one fails. `authority` is
// HOST:PORT. REQUIRES: etcd_knows() every command
std::unique_ptr<Codec> make_etcd_codec(std::string authority, OnAnswer on_answer);
// True for SET key value, GET key and DEL key.
bool etcd_knows(const CommandTemplate& command);

}  // namespace coterie::load
