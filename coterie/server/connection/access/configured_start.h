// Brings what a node was started with into the replicated users: --aclfile, --requirepass and
// --reset-default-user. It asks until the state shows the effect. The state decides what has changed,
// and sees to it that each has an effect only once (server/state/commands/admin/user_changes.h).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/connection/clients/known_users.h"
#include "coterie/server/connection/context/node_context.h"

namespace coterie::server {

class ConfiguredStart {
 public:
  static constexpr std::string_view doubt_text =
      "the cluster's users differ from --aclfile, and it is not known which are newer. Send ACL "
      "LOAD to another node that has this file, or restart this one with --users-from file or "
      "--users-from cluster";

  ConfiguredStart(const NodeContext& context, const KnownUsers& known_users);

  // Whether the users that this node knows have yet to be changed by its configuration.
  bool is_awaited() const;
  // The cluster does not know the node's last start, and its file differs from the users. That may be
  // a revocation in the file, or one by a command, so only the operator can say which is right.
  bool is_in_doubt() const;
  // What the cluster has answered to the last attempt, if that was an error.
  const std::string& refusal() const { return refusal_; }
  bool is_done() const { return done_; }

  // In each turn once the node has caught up. `starting`: it has served nobody yet.
  void turn(bool starting);
  // Right behind a change that may make the cluster's first users. No crash then comes between the two.
  void follow_first_change();
  void on_reply(node::Ticket ticket, const Reply& reply);

 private:
  bool has_file() const { return !context_.settings().acl_file.path.empty(); }
  bool can_record() const;
  bool file_is_unknown_and_differs() const;
  bool is_recorded() const;
  bool replaces_password() const;
  void record(bool whole);
  node::Ticket ask(std::vector<std::string_view> args, bool with_users);

  const NodeContext& context_;
  const KnownUsers& known_users_;
  std::vector<std::string> pairs_;  // the file's names and descriptions
  uint64_t file_digest_ = 0;
  const uint64_t password_digest_;
  bool file_guards_default_ = false;  // it names the default user, without nopass
  bool recorded_ = false, done_ = false, told_doubt_ = false;
  Instant ask_at_{0};
  node::Ticket recording_ = 0;
  bool was_answered_ = false;  // ACL LOAD or SAVE may have replaced the record since
  std::string refusal_;
};

}  // namespace coterie::server
