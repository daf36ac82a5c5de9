// See limit_options.h.
#include "cli/serve/limit_options.h"

#include <utility>

#include <fmt/format.h>

#include "cli/common/in_context.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/connection/commands/parameters.h"

namespace coterie::cli {

Result<void> check_limit_settings(const ServeSettings& settings, server::ServeOptions& options) {
  COTERIE_TRY(http,
              in_context("--allow-http", AllowList::parse(without_blanks(settings.allow_http))));
  options.allowed_http = std::move(http);
  COTERIE_TRY(peers,
              in_context("--allow-peers", AllowList::parse(without_blanks(settings.allow_peers))));
  options.allowed_peers = std::move(peers);
  // CONFIG SET can change these too.
  const std::pair<std::string_view, std::string_view> parameters[] = {
      {"allow-clients", settings.allow_clients},
      {"maxclients-per-address", settings.maxclients_per_address},
      {"request-rate-per-address", settings.request_rate_per_address},
      {"failed-login-rate-per-address", settings.failed_login_rate_per_address}};
  for (const auto& [name, text] : parameters) {
    if (text.empty()) continue;
    const auto valid = server::find_parameter(name)->assign(
        without_blanks(text), options.node_parameters, options.cluster_parameters);
    if (!valid) return fail(Fault::invalid, fmt::format("--{}: {}", name, valid.error().message));
  }
  return {};
}

}  // namespace coterie::cli
