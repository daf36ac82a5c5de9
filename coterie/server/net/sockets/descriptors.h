// Shares out the limit on open files (ulimit -n) at the start. Files and sockets count
// against it, and clients would take all of it: then the log cannot open its next file,
// and the node ends. What the node itself needs comes first, the clients get the rest, and
// each part keeps to its share.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/base/result.h"

namespace coterie::world {

struct DescriptorShares {
  size_t files = 0;               // of the data directory, kept open
  size_t peers_unidentified = 0;  // connections of peers that have not said yet who they are
  size_t http = 0;                // HTTP connections
  size_t clients_leaving = 0;     // refused or ended, while they read our last words
  size_t clients = 0;
  size_t client_handshakes = 0;  // unfinished ones of TLS
  size_t http_handshakes = 0;
  size_t value_files = 0;  // kept open for random reads

  bool operator==(const DescriptorShares&) const = default;
};

// For a node of a cluster of `nodes`; `clients` at most `clients_wished`. Fault::invalid: the limit
// leaves no room for a client, and the message says what to do.
Result<DescriptorShares> share_descriptors(uint64_t limit, size_t nodes, size_t clients_wished,
                                           bool with_tls = false, bool with_tiering = false);

// Raises this process's limit as far as it may by itself (the hard limit), and returns it.
uint64_t raise_descriptor_limit();

}  // namespace coterie::world
