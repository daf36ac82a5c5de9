// The Hub is the node's side of all its client connections. It accepts them, brings them the node's
// answers and the published messages, and gives the parts that they share (services/services.h) their
// turns. Nothing in this module calls the Hub: connections and commands see only its Services.
//
// The server calls turn() once in every turn of its loop, after the clients' bytes and before the
// node's end_turn(); the node calls on_replies() and on_published() when it likes. What was held back
// goes on in turn(); when it has to, the hub asks for another one (Settings::want_turn).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/connection/connection.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/node/messages/gateway.h"

namespace coterie::server {

class Hub final : public node::ClientSink, public Services {
 public:
  explicit Hub(Settings settings);

  // Before the first connection. None of the interfaces is null, and they outlive all connections.
  using Services::attach;

  // A client has connected from `remote` (address:port). Not null; when the client is not welcome,
  // a connection that says so and is closed. The hub outlives it; the host must call
  // on_disconnect() once.
  std::unique_ptr<Connection> accept(std::string_view remote, StreamHost& host);
  // The same for one of the node's own jobs (state/data/jobs.h), which is logged in at once. The limits on
  // addresses do not concern it.
  std::unique_ptr<Connection> accept_job(std::string_view remote, StreamHost& host);

  void turn(Now now);
  // True while turn() has more to do at once.
  bool has_work() const { return scheduler().has_work() || subscription_reports().has_work(); }

  // A part of the server that exchanges questions of its own with the other nodes (ask_others).
  // None, false: the question or the ticket is not its own. It lives as long as the node has turns.
  struct Correspondent {
    std::function<std::optional<Payload>(const std::vector<std::string>&)> on_question;
    std::function<bool(node::Ticket, const std::vector<Payload>&)> on_answers;
  };
  void add_correspondent(Correspondent one) { correspondents_.push_back(std::move(one)); }

  Payload on_question(const std::vector<std::string>& words) override;
  void on_answers(node::Ticket ticket, const std::vector<Payload>& answers) override;
  void on_shard_published(const Payload& channel, const Payload& message) override;
  state::Observer* observer() override;
  void on_reply(node::Ticket ticket, Reply reply) override;
  void on_replies(std::span<std::pair<node::Ticket, node::Response>> replies) override;
  void on_published(const Payload& channel, const Payload& message) override;
  void on_group_message(GroupId group, const Payload& channel, const Payload& message,
                        bool is_for_shard_channel) override;
  void on_removed_keys(GroupId group, const node::RemovedKeys& removed) override;
  void on_gap(node::Gap gap) override;
  state::Activity* key_activity() override { return &activity(); }
  bool tracks_keys(node::Ticket ticket) override;
  state::LongScripts* long_scripts() override { return &scheduler().long_scripts(); }
  void on_key_accesses() override;
  node::DrainProgress drain_progress() const override;

 private:
  std::unique_ptr<Connection> connection_from(std::string_view remote, StreamHost& host);

  std::vector<Correspondent> correspondents_;
};

}  // namespace coterie::server
