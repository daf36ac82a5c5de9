// A network that loses real packets. Each node has a network namespace, with a link to a bridge in
// one more. nftables drops packets on that bridge, so neither end is told, and TCP itself has to
// retransmit, back off and time out. The machine's own namespace is never changed or reached.
#pragma once

#include <memory>

#include "coterie/tools/torture/network.h"

namespace coterie::torture {

// The calling thread is in the bridge's namespace while the network exists. Only it and the threads
// that it starts can reach the nodes. Fault::not_found: ip or nft is not installed. Fault::refused:
// the machine does not allow it. REQUIRES: nodes < 254
Result<std::unique_ptr<Network>> make_packet_network(uint64_t nodes);

}  // namespace coterie::torture
