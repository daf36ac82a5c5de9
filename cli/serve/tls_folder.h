// --tls-dir: a node's folder from `coterie certs create` stands for the settings that name its files.
#pragma once

#include "cli/serve/serve_options.h"

namespace coterie::cli {

// Settings that were given stay as they are. Clients may show a certificate, and need not.
// Fault::not_found: it is not a node's folder.
Result<ServeSettings> with_tls_folder(ServeSettings settings);

}  // namespace coterie::cli
