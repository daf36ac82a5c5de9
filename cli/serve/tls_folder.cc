// See tls_folder.h.
#include "cli/serve/tls_folder.h"

#include <fmt/format.h>

#include "cli/serve/join_options.h"
#include "coterie/operate/certs/layout.h"
#include "coterie/operate/certs/pem_files.h"

namespace coterie::cli {

Result<ServeSettings> with_tls_folder(ServeSettings settings) {
  if (settings.tls_dir.empty()) return settings;
  COTERIE_TRY(named, parse_path("--tls-dir", settings.tls_dir));
  const certs::Path folder = named;
  if (const certs::Path own = certs::certificate_file(folder, certs::server_stem);
      settings.tls_cert_file.empty() && !certs::is_present(own)) {
    return fail(
        Fault::not_found,
        fmt::format("--tls-dir: there is no {}: name the folder that `coterie certs create` "
                    "made for this node, such as certs/node-{}",
                    own.string(), settings.node));
  }
  const auto fill = [](std::string& setting, std::string value) {
    if (setting.empty()) setting = std::move(value);
  };
  fill(settings.tls_cert_file, certs::certificate_file(folder, certs::server_stem));
  fill(settings.tls_key_file, certs::key_file(folder, certs::server_stem));
  fill(settings.tls_ca_cert_file, certs::certificate_file(folder, certs::clients_authority));
  fill(settings.tls_auth_clients, "optional");
  if (!expects_peers(settings)) return settings;  // a single node has no peers
  fill(settings.tls_peer_cert_file, certs::certificate_file(folder, certs::peer_stem));
  fill(settings.tls_peer_key_file, certs::key_file(folder, certs::peer_stem));
  fill(settings.tls_peer_ca_cert_file, certs::certificate_file(folder, certs::peers_authority));
  return settings;
}

}  // namespace coterie::cli
