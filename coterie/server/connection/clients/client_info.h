// What a client has told about itself and chosen.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/resp/reply_conversion.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::node {
struct ReadBounds;  // server/node/messages/staleness.h
}

namespace coterie::state {
struct Account;  // server/state/acl/users.h
}

namespace coterie::server {

using ClientId = uint64_t;

struct RdbTransfer;  // rdb_transfer.h
struct TenantShare;  // tenants.h

struct ClientInfo {
  ClientId id = 0;
  std::string remote;  // address:port
  Instant created;
  Instant last_active;
  TenantShare* share = nullptr;  // its part in the limits of its user and address; nullptr: none
  std::string name, client_library, client_library_version;
  uint8_t db = 0;
  resp::Protocol protocol = resp::Protocol::resp2;
  // These are set by Logins (logins.h), and kept up to date when the users change.
  bool authenticated = false;
  std::string user = "default";  // also while it is not authenticated, as in Redis
  // nullptr: it is not authenticated, or the cluster has no users and it may do everything.
  std::shared_ptr<const state::Account> account;
  state::Caller caller;      // as of the login; see KnownUsers::caller
  uint64_t login_round = 0;  // the login is confirmed when Freshness::applied_round is this far
  enum class Refresh : uint8_t { none, awaited, done, failed } refresh = Refresh::none;
  bool input_after_refresh = false;  // bytes have arrived since its refresh began
  bool has_acted = false;            // it has sent a command that needs a login, and no RESET since
  bool stale_reads = false;          // READONLY
  bool took_for_replica = false;     // it has sent that while this node followed another
  bool uses_data = false;            // it has sent a command that is not local
  bool direct = false;               // it has come in by the cluster port; see topology.h
  enum class Order : uint8_t {
    of_user,
    strict,
    per_group
  } order = Order::of_user;               // COTERIE ORDER
  bool user_has_order_per_group = false;  // set by Tenants
  bool no_evict = false;
  bool no_touch = false;
  bool reads_backup = false;   // it has sent COTERIE BACKUP
  bool reads_import = false;   // it has sent COTERIE IMPORT READ; see loading.h
  bool follows = false;        // its PSYNC was accepted
  bool tracking = false;       // tracking.h
  bool caching_given = false;  // CLIENT CACHING, for the next command
  bool monitor = false;        // Recorder::set_monitor
  bool upper_case = false;     // it wrote the name of its last command so
  // Continuous once it has sent COTERIE BACKUP CONTINUOUS.
  enum class BackupUse : uint8_t { unknown, continuous } backup_use = BackupUse::unknown;
  enum class Replies : uint8_t { on, off, skip_next, skip_this } replies = Replies::on;
  // A connection that uses only the commands of a Sentinel, SENTINEL among them, is told by INFO that
  // it has reached one.
  enum class Use : uint8_t { unknown, sentinel, server } use = Use::unknown;
  std::shared_ptr<const node::ReadBounds> bounded_reads;  // COTERIE READONLY; see bounded_reads.h
  std::shared_ptr<RdbTransfer> rdb_transfer;  // nullptr: it has not asked for an RDB file
  // The groups that its commands about all keys concern, such as SCAN, ascending. nullptr: all.
  const std::vector<GroupId>* only_groups = nullptr;
  int64_t redirect_token = 0;  // Redirects::make_target; 0: it gets no other client's invalidations
  uint64_t token_queue_place = 0;  // TokenLogins::may_check; 0: it does not wait there
  const state::CommandDefinition* last_command = nullptr;  // nullptr: it has sent none

  // In a sharded cluster, its commands keep their order only within each group.
  bool has_order_per_group() const {
    return order == Order::of_user ? direct || user_has_order_per_group : order == Order::per_group;
  }
  // It acts as a Cluster client at a replica of the ordinary port. Such a client adds up the subscribers
  // of all nodes, and the primary's reply has them all.
  bool counts_at_primary() const {
    return !direct && stale_reads && took_for_replica && bounded_reads == nullptr;
  }
  // The reply to the current command is dropped.
  bool silent() const { return replies == Replies::off || replies == Replies::skip_this; }
};

}  // namespace coterie::server
