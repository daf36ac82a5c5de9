// Carries out one query of the key browser on a client connection without a socket, as the user who has
// logged in over HTTP. So its commands pass the same admission, permissions, rate limits and routing as
// that user's own. The connection lives as long as the HTTP request, and uses no key (CLIENT NO-TOUCH).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/server/connection/clients/byte_stream.h"
#include "coterie/server/http/http_server.h"
#include "coterie/server/monitor/key_query.h"

namespace coterie::state {
struct Account;
}

namespace coterie::server {

class Connection;
class Hub;

class BrowsingJob final : public http::HttpJob, StreamHost, monitor::browse::Rights {
 public:
  // It gives up when no reply has come for so long, unless a rate limit holds it back.
  static constexpr Duration silence_max = seconds(5);
  static constexpr Duration time_max = seconds(60);
  static constexpr size_t input_bytes_per_turn = 8u << 10;  // about 150 commands

  struct Order {
    std::unique_ptr<monitor::browse::Query> query;
    std::shared_ptr<const state::Account> account;
    std::string remote;
    uint64_t db = 0;
    std::vector<GroupId> only_groups;  // as in ClientInfo; empty: all
  };

  // `running` counts it until it has ended. All three outlive it.
  BrowsingJob(world::Timers& timers, Hub& hub, size_t& running, Order order);
  ~BrowsingJob() override;
  BrowsingJob(const BrowsingJob&) = delete;
  BrowsingJob& operator=(const BrowsingJob&) = delete;

  void start(std::function<void(const http::HttpReply&)> done) override;

 private:
  void touch() override;
  size_t unsent_bytes() const override { return 0; }
  bool may_read(std::string_view key) const override;
  bool may_read_every_key() const override;
  bool may_run(const monitor::browse::Command& command) const override;

  void turn();
  std::string connect();
  bool read_output();
  std::optional<http::HttpReply> advance();
  void send(const monitor::browse::Step& step);
  void watch_time();
  void finish(const http::HttpReply& reply);
  void end();

  world::Timers& timers_;
  Hub& hub_;
  size_t& running_;
  const Order order_;
  std::function<void(const http::HttpReply&)> done_;
  std::unique_ptr<Connection> connection_;
  world::TimerId turn_timer_ = 0, watch_timer_ = 0;
  Instant give_up_, heard_at_;
  std::string input_;
  size_t input_sent_ = 0;
  monitor::browse::CutReader reader_;
  size_t replies_expected_ = 0;
  bool is_selecting_ = false;  // the reply that it waits for is not the query's
  bool has_ended_ = false;
};

}  // namespace coterie::server
