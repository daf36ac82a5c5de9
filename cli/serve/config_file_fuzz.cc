// Any bytes as a configuration file: a node's options, or a refusal that begins with the place.
#include <string>

#include "cli/serve/serve_options.h"
#include "coterie/base/assert.h"
#include "coterie/base/text/text_decoder.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const auto written = decode_text(std::string_view(reinterpret_cast<const char*>(data), size));
  if (!written) return 0;
  const auto config = cli::parse_config(*written, "c.toml");
  if (!config) {
    COTERIE_ASSERT(config.error().message.starts_with("c.toml:"));
    return 0;
  }
  cli::ServeSettings settings;
  cli::apply_config(*config, settings);
  // Files that it names are neither read nor looked for.
  settings.data.clear();
  settings.requirepass_file.clear();
  settings.tls_peer_cert_file.clear();
  settings.tls_peer_key_file.clear();
  settings.tls_peer_ca_cert_file.clear();
  settings.aclfile.clear();
  const auto options = cli::check_serve_settings(settings);
  if (!options) {
    COTERIE_ASSERT(!cli::with_place(options.error(), *config).message.empty());
    return 0;
  }
  COTERIE_ASSERT(options->cluster.empty() || options->cluster.contains(options->node));
  COTERIE_ASSERT(options->cluster.size() <= cli::cluster_nodes_max);
  COTERIE_ASSERT(options->request_timeout.ns > 0 && options->clients_max > 0);
  if (settings.insecure_network != "true" && !options->cluster.empty())
    COTERIE_ASSERT(world::is_loopback(options->cluster.at(options->node).host));
  return 0;
}
