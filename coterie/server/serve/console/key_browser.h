// The data of the console's key browser (docs/operate/key-browser.md): decides who may ask, and gives each
// request to a BrowsingJob. This is the only way from the HTTP port to the values of keys.
#pragma once

#include <optional>

#include "coterie/server/http/http_server.h"
#include "coterie/server/serve/console/browsing_job.h"
#include "coterie/server/serve/options/serve_options.h"
#include "coterie/server/serve/security/http_logins.h"

namespace coterie::server {

class KeyBrowser {
 public:
  // What a request may need beyond the usual limit: a key and a place in it, with every byte escaped.
  static constexpr uint32_t query_bytes_max = 2 * 3 * monitor::browse::text_bytes_max;

  // The references outlive it, and it outlives the HTTP server.
  KeyBrowser(world::Timers& timers, Hub& hub, HttpLogins& logins, const ServeOptions& options,
             const http::HttpLimits& limits);

  // None: the path is not one of its own.
  std::optional<http::HttpReply> page(const http::HttpRequest& request);

 private:
  std::optional<http::HttpReply> refusal_of_request(const http::HttpRequest& request) const;
  HttpLogins::Visitor admitted_visitor(const http::HttpRequest& request);
  http::HttpReply session(const HttpLogins::Visitor& visitor) const;
  Result<BrowsingJob::Order> order_of(const http::HttpRequest& request) const;
  std::optional<http::HttpReply> refusal_of_key(const http::HttpRequest& request,
                                                const state::Account& account) const;

  world::Timers& timers_;
  Hub& hub_;
  HttpLogins& logins_;
  const ServeOptions& options_;
  const size_t jobs_max_;  // they must leave connections for health checks
  size_t jobs_ = 0;
};

}  // namespace coterie::server
