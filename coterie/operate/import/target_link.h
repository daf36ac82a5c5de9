// The connection to the cluster that is imported into. Requests are pipelined to one node. When that
// node fails, the client library's router and call plan choose another, and all unanswered requests are
// sent again. Nothing is sent to a node of another cluster than the one that connect() has found.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/client/call_plan.h"
#include "coterie/operate/import/connection.h"
#include "coterie/operate/import/import.h"

namespace coterie::importer {

class TargetLink {
 public:
  using Ask = std::function<Result<resp::Value>(std::initializer_list<std::string_view>)>;
  // Asks the cluster, and returns the reason why some requests must not be sent. Empty: they may.
  using Objection = std::function<Result<std::string>(const Ask&)>;

  // REQUIRES: Options::target is not empty
  explicit TargetLink(const Options& options);

  // Tries each of Options::target once. Fault::io: none answers.
  Result<void> connect();
  const std::string& cluster() const { return cluster_; }  // its id; empty: not known

  // REQUIRES: repeating the requests does no harm, or `to_repeating` objects if it would
  void send(Requests requests, Objection to_repeating = {});
  size_t unanswered() const { return unanswered_.size(); }
  // The replies to the oldest unanswered send(). Fault::outcome_unknown: no node has answered for
  // Options::patience. Fault::refused: the login is refused, the cluster is gone, or an objection.
  Result<std::vector<resp::Value>> receive();

 private:
  // How the user may ask for the members. The node logs each refusal, so it is remembered.
  enum class Survey { status, cluster_nodes, none };

  struct Unanswered {
    Requests requests;
    Objection to_repeating;
  };

  Result<void> open(client::RouteId route);
  Result<std::string> repeat_unanswered();
  Result<resp::Value> ask_directly(std::initializer_list<std::string_view> words);
  Result<void> check_cluster();
  Result<void> check_id(const std::string& found, std::string& known);
  Result<void> learn_members();
  Result<std::vector<resp::Value>> read_oldest();
  Result<std::vector<resp::Value>> fail_over(Instant deadline);
  bool knows_route() const;

  const Options& options_;
  client::Router router_;
  client::RouteId route_;  // of `connection_`
  std::optional<Connection> connection_;
  std::string cluster_, surveyed_cluster_;  // from INFO, and from the list of members
  std::set<client::RouteId> foreign_;       // the routes that last led to another cluster
  Survey survey_ = Survey::status;
  Instant learn_at_;
  std::deque<Unanswered> unanswered_;
};

}  // namespace coterie::importer
