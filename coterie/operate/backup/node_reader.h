// The backup program's side of COTERIE BACKUP (server/shard/backups/cluster_backups.h), and what it needs of
// the world: connections and a clock. cluster_source.h has the real ones.
#pragma once

#include <functional>
#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/client/node_view.h"
#include "coterie/client/redis_url.h"
#include "coterie/server/node/messages/backup_piece.h"
#include "coterie/server/resp/value.h"

namespace coterie::backup {

// A connection to a node. Both calls block, for a limited time.
class Link {
 public:
  virtual ~Link() = default;
  virtual Result<void> send(std::span<const std::string_view> words) = 0;
  virtual Result<resp::Value> receive(Duration patience) = 0;
};

// The cluster that is backed up.
class Source {
 public:
  virtual ~Source() = default;
  // The nodes that the user has named, at least one.
  virtual std::vector<client::RedisUrl> urls() = 0;
  virtual Result<std::unique_ptr<Link>> connect(const client::RedisUrl& node) = 0;

  virtual Instant now() const = 0;
  virtual uint32_t random() = 0;
  virtual void wait(Duration time) = 0;  // less, when the program is told to stop or to reload
  virtual bool stopping() const = 0;
  // Whether the program was told to read its key again, since the last call.
  virtual bool take_reload_request() = 0;
};

struct Piece {
  node::BackupPiece about;
  std::string data;
};

struct NodeProtection {
  bool encrypts = false;    // its disk
  uint32_t safeguards = 0;  // as in docs/formats/safeguards.md
};

// Errors name the node. Fault::not_found: its log does not have the entry. Fault::refused: the user
// lacks a permission or a certificate, or the server knows no backups. Fault::timed_out: it may work later, or elsewhere.
class NodeReader {
 public:
  static Result<NodeReader> connect(Source& source, const client::RedisUrl& node);

  Result<client::NodeView> status();
  // Has the node list this backup among its tasks. A refusal shows in the next request.
  Result<void> announce_continuous();
  Result<NodeProtection> protection();  // none from a node of 0.5, which cannot tell
  Result<Piece> snapshot(const std::vector<GroupId>& left_out = {});
  Result<Piece> log(Index first);  // 0: no entries, but the cluster's identity and time
  Result<Piece> next();
  // Both REQUIRE: BackupPiece::sharded. Their arguments are those of node::BackupRequest.
  Result<Piece> point(bool is_new);
  Result<Piece> group_log(GroupId group, Index first, Index last);
  // next() and group_log() in two halves, so that several requests can be under way.
  Result<void> ask_next();
  Result<Piece> receive();
  Result<void> ask_group_log(GroupId group, Index first, Index last);
  Result<Piece> receive_group_log();

  Result<resp::Value> ask(std::span<const std::string_view> words);  // an error reply is a value
  // Stores the time in the cluster.
  Result<void> record(bool verified, int64_t until_ms);

  const std::string& address() const { return address_; }
  bool failed() const { return failed_; }  // use another connection

 private:
  NodeReader(std::unique_ptr<Link> link, std::string address)
      : link_(std::move(link)), address_(std::move(address)) {}
  Result<void> send(const std::vector<std::string_view>& words);
  Result<Piece> piece_in(resp::Value reply);
  Result<resp::Value> any_reply(Duration patience);  // an error reply is a value
  Result<resp::Value> unless_error(resp::Value value);
  std::unexpected<Error> failure(Fault fault, std::string_view why);

  std::unique_ptr<Link> link_;
  std::string address_;
  bool failed_ = false;
};

// Calls `visit` for each of the entries that stand in `bytes`, until it returns false or an error.
// Fault::corrupt or Fault::invalid as Entry::from_bytes.
Result<void> each_entry(std::string_view bytes,
                        const std::function<Result<bool>(const Entry&)>& visit);

}  // namespace coterie::backup
