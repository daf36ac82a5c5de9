// The connection to a primary or a standby, and this program's side of COTERIE IMPORT there
// (docs/formats/import.md#a-standby). All of its requests may be repeated, so it sends them again through
// another node until its patience ends. It never turns to another cluster.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/operate/backup/node_finder.h"
#include "coterie/operate/import/connection.h"
#include "coterie/server/state/data/standby.h"

namespace coterie::standby {

struct Role {
  std::string primary;  // the id of the cluster whose standby it is. Empty: it takes writes
  std::string owner;
  state::StandbyPosition position;
  std::string failure;    // of a command in the owner's steps
  bool is_empty = false;  // it has no keys, no functions and no unfinished import
  int64_t time_ms = 0;    // its log time
  uint64_t keys = 0, used_bytes = 0, limit_bytes = 0;
  std::optional<state::Promotion> promotion;  // none: its feature level keeps no record

  bool is_standby() const { return !primary.empty(); }
  bool is_stopped_by_switch() const { return owner.starts_with(state::switch_owner_prefix); }
  bool is_being_promoted() const {
    return owner.starts_with(state::promoting_owner_prefix) ||
           owner.starts_with(state::detaching_owner_prefix);
  }
  bool is_fenced() const { return owner.starts_with(state::fenced_owner_prefix); }
};

// Errors begin with the name. Fault::timed_out: it may work later. Fault::refused: the login or a permission
// is wrong. Fault::not_found: another owner has taken over, or the cluster is not that standby any more.
class ClusterLink {
 public:
  // `name`: such as "the primary". `source` outlives the link.
  ClusterLink(std::string name, backup::Source& source, Duration patience)
      : name_(std::move(name)), source_(source), nodes_(source), patience_(patience) {}

  // Tries each node once, unless it is connected. The reader is valid until disconnect() or a request.
  Result<backup::NodeReader*> connect();
  void disconnect();
  bool is_connected() const { return node_.has_value(); }
  std::string cluster() const { return nodes_.cluster().text(); }  // REQUIRES: it was connected
  backup::Source& source() const { return source_; }
  Duration patience() const { return patience_; }
  std::unexpected<Error> named(const Error& error) const;

  Result<Role> role();
  // These ask the one node that it is connected to, once, and cost the cluster no write.
  Result<importer::InfoFields> info(std::string_view section = "persistence");
  Result<size_t> request_bytes_max();
  // Tells a primary how far its standby has come, or with 0 that it has none.
  Result<void> record_standby(int64_t until_ms);
  // The first element of the standby's staged round, also while it answers others LOADING. None: there is none.
  Result<std::optional<std::string>> first_staged();
  // A connection to each member that holds data and answers. `silent` gets the addresses of the others.
  std::vector<backup::NodeReader> connect_to_all(std::vector<std::string>& silent);
  // These make this link the owner, under a new name. The second fails unless the cluster is that standby, and
  // the third unless it has the `expected` owner, or takes writes if that is empty.
  Result<Role> become_standby_of(const std::string& primary);
  Result<Role> take_over(const std::string& primary, std::string_view owner_prefix);
  Result<Role> stop_for(const std::string& standby, std::string_view owner_prefix,
                        std::string expected);
  const std::string& owner() const { return owner_; }

  // The rest REQUIRES: it is the owner
  void add(uint8_t db, std::span<const std::string_view> words);  // to the next step
  // All that was added, in the form of a step. After a call of the second, nothing else has been.
  std::vector<std::string> take_added();
  void set_added(std::vector<std::string> words) { added_ = std::move(words); }
  size_t added_bytes() const { return added_bytes_; }
  // Executes what was added, all at once. Fault::corrupt: a command has failed.
  Result<void> commit(const state::StandbyPosition& position);
  Result<void> end();  // the cluster takes writes again

 private:
  Result<Role> begin(const std::string& primary, std::string_view owner_prefix,
                     std::initializer_list<std::string_view> how);
  Result<resp::Value> with_retries(const std::function<Result<resp::Value>()>& attempt);
  Result<resp::Value> ask(std::span<const std::string_view> words);
  Result<resp::Value> ask_once(std::span<const std::string_view> words);

  std::string name_;
  backup::Source& source_;
  backup::NodeFinder nodes_;
  Duration patience_;
  std::optional<backup::ReachedNode> node_;
  Instant learn_at_;
  std::string owner_;
  uint64_t step_ = 0;
  std::vector<std::string> added_;
  size_t added_bytes_ = 0;
};

}  // namespace coterie::standby
