// The running cluster that a restore writes to, as an ordinary client sees one of its databases. It turns to
// another member when its node fails, but never to another cluster.
#pragma once

#include <functional>
#include <initializer_list>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/client/router.h"
#include "coterie/operate/backup/node_reader.h"
#include "coterie/operate/undo/fingerprint.h"
#include "coterie/operate/undo/selection.h"

namespace coterie::undo {

using Names = std::set<std::string, std::less<>>;

// Fault::timed_out: it may work later, and a write may have happened. Fault::refused: the cluster has refused
// the login or a command.
class LiveCluster {
 public:
  struct Identity {
    std::string cluster;  // empty: the user may not ask
    bool is_standby = false;
    std::string former_primary = {};  // of a standby that has been promoted
  };
  struct Seen {
    std::vector<Fingerprint> keys;
    int64_t now_ms = 0;  // the cluster's time afterwards
  };

  // `source` outlives it.
  LiveCluster(backup::Source& source, uint8_t db, Duration patience);

  // Runs `attempt` on a connection, and after Fault::timed_out on a new one, until the patience ends. Unless a
  // node has answered before, each is tried only once.
  Result<void> retry(const std::function<Result<void>()>& attempt);
  Result<Identity> identify();
  Result<Names> scan(const Selection& selection);  // of all keys that exist throughout
  Result<Names> feeds();                           // that the user may read
  uint32_t random() { return source_.random(); }

  // The rest is for an attempt. An error reply is an error.
  Result<void> send(std::span<const std::string_view> words);
  Result<void> send(std::initializer_list<std::string_view> words) {
    return send({words.begin(), words.size()});
  }
  Result<resp::Value> receive();
  Result<resp::Value> ask(std::initializer_list<std::string_view> words);
  Result<void> run(std::initializer_list<std::string_view> words);  // the same without the reply
  // One round trip if none of the keys exists, and otherwise three. With `watches`, WATCH comes first.
  Result<Seen> read(std::span<const std::string_view> keys, bool watches);
  static Error error_in(const resp::Value& reply);  // REQUIRES: reply.is_error()

 private:
  Result<void> connect();
  Result<resp::Value> receive_any();
  Result<resp::Value> ask_if_allowed(std::initializer_list<std::string_view> words);
  Result<int64_t> receive_time();
  Result<void> receive_dump(int64_t deadline_ms, Fingerprint& key);

  backup::Source& source_;
  const uint8_t db_;
  const Duration patience_;
  client::Router router_;
  size_t turn_ = 0;  // of the nodes
  std::unique_ptr<backup::Link> link_;
  std::string address_, cluster_;
  bool was_connected_ = false;
};

// MULTI, some commands and EXEC, in one round trip. It is for an attempt of LiveCluster::retry().
class Transaction {
 public:
  explicit Transaction(LiveCluster& cluster) : cluster_(cluster) {}

  Result<void> add(std::span<const std::string_view> words);
  Result<void> add(std::initializer_list<std::string_view> words) {
    return add({words.begin(), words.size()});
  }
  // The replies, or null if a watched key has changed. An error of any command is the result, although the others
  // may have taken effect. REQUIRES: a command was added
  Result<resp::Value> execute();

 private:
  LiveCluster& cluster_;
  size_t commands_ = 0;
};

}  // namespace coterie::undo
