// A client for a whole cluster. It learns the members, prefers those in its own zone, and moves on when
// a node dies or is drained. Writes are sent under ONCE and repeated until they are answered, so the
// loss of a node shows neither as an error nor as a second execution. See docs/develop/cpp-client.md.
//
// Any number of threads may use a client. Its copies share their connections.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/client/command.h"
#include "coterie/client/redis_url.h"
#include "coterie/server/resp/value.h"

namespace coterie::client {

// The clock of the deadlines. It is monotonic, and runs on while the machine is suspended.
Instant now();
// That long from now, or Instant::never() if that is too far away.
Instant after(Duration time);
// From the operating system, for names that no other process has.
uint64_t random_bits();

// When a call gives up.
struct Limit {
  std::optional<Instant> deadline = {};  // none: after ClientOptions::timeout
  std::stop_token stop = {};             // a stop request acts like the deadline

  static Limit in(Duration time) { return {after(time)}; }
};

struct ClientOptions {
  // Of some members: see with_settings_of_first().
  std::vector<RedisUrl> urls;
  std::string zone = {};  // empty: no preference
  Duration timeout = seconds(15);
  // False: only `urls` are used, as when the nodes are behind a proxy.
  bool discover = true;
  // When a node has been silent for this long, a call is sent to another node as well.
  Duration silence = milliseconds(250);
  // A read is sent to a second node sooner, when it has taken much longer than most reads do.
  bool hedge_reads = true;
  Duration connect_timeout = seconds(2);  // of one connection, after which it is tried again
  // True: it uses only the first cluster that it meets, even if a restored one takes over `urls`.
  bool one_cluster = false;
};

// For Client::ask().
struct AskOptions {
  Duration keep_trying = {};             // 0: each node is tried once
  Duration reply_timeout = seconds(15);  // for each node
  // Whether a reply means that the next node should be asked. Null: none does.
  std::function<bool(const resp::Value&)> passes_on = {};
  std::stop_token stop = {};
};

struct NodeReply {
  resp::Value value;
  RedisUrl node;  // that has sent it
};

// An error that the cluster has answered is a value (Value::is_error), unless another attempt can
// cure it. The faults of a call:
//   timed_out        its limit was reached, and nothing was executed
//   outcome_unknown  its limit was reached, and a write may have been executed, or may be until the
//                    client's next write
//   refused          the login, the database or the certificate is not accepted, or the server is not
//                    Coterie
//   invalid          the command is empty, or would change its connection, as SELECT does
class Client {
 public:
  // Sends nothing yet. Fault::invalid: the options are wrong.
  static Result<Client> create(ClientOptions options);

  // A command that changes nothing, and may therefore be sent several times.
  Result<resp::Value> read(const Command& command, const Limit& limit = {}) const;
  // Any command that reads or writes data and does not block. It is executed at most once.
  Result<resp::Value> write(const Command& command, const Limit& limit = {}) const;
  // Such commands, sent together. Each is executed at most once, and in this order.
  Result<std::vector<resp::Value>> pipeline(std::span<const Command> commands,
                                            const Limit& limit = {}) const;
  // Such commands as one transaction: an array of their replies, or the error (EXECABORT) of the first
  // that failed, in which case all are undone.
  Result<resp::Value> transaction(std::span<const Command> commands, const Limit& limit = {}) const;
  // A command that blocks for at most `blocks_for`, such as BLPOP. It is never repeated: if its node
  // dies, falls silent or is drained, the call ends early with Fault::outcome_unknown or a null reply.
  Result<resp::Value> block(const Command& command, Duration blocks_for,
                            std::stop_token stop = {}) const;
  // An administrative command that is safe to repeat, such as COTERIE DRAIN. It is sent to one node at
  // a time, beginning with the first URL. If all nodes pass it on, the first of their replies is returned.
  // If none can be reached, the error is that of the first, such as Fault::io.
  Result<NodeReply> ask(const Command& command, const AskOptions& options = {}) const;

  // `limit` with its deadline filled in, for an operation that makes several calls.
  Limit with_deadline(Limit limit) const;
  const std::string& zone() const;  // of the options, or else of the URL
  uint32_t database() const;

 private:
  struct Shared;
  explicit Client(std::shared_ptr<Shared> shared) : shared_(std::move(shared)) {}

  std::shared_ptr<Shared> shared_;
};

}  // namespace coterie::client
