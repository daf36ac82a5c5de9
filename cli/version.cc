// See version.h.
#include "cli/version.h"

#include <fmt/format.h>

#include "coterie/server/log/identity_format.h"
#include "coterie/server/log/segment_format.h"
#include "coterie/server/log/snapshot_format.h"
#include "coterie/server/log/state_format.h"
#include "coterie/server/net/peers/preamble.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::cli {

std::string version_text() {
  return fmt::format(
      "coterie {}\n"
      "formats: log {}, identity {}, hard state {}, snapshot file {}, snapshot of the state {}, "
      "peers {}, frames {}\n",
      COTERIE_VERSION, store::log_format_version, store::identity_format_version,
      store::state_format_version, store::snapshot_format_version, state::snapshot::format_version,
      world::peer_protocol_version, node::wire_version);
}

std::string_view build_name() { return COTERIE_BUILD; }

std::string build_sentence(std::string_view build) {
  return fmt::format(
      "The server is the {} build{}.", build,
      build == quick_build ? "; `./dev up --full` builds the fully optimized one" : "");
}

}  // namespace coterie::cli
