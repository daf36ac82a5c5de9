// The options of server/net: the addresses of this node and of its peers, and the limits it keeps.
// Plain values; the defaults are those of the product, tests set others.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/net/loop/log_sink.h"
#include "coterie/server/net/sockets/address.h"

namespace coterie::tls {
class Reloadable;
}

namespace coterie::world {

struct PeerSecret;

struct PeerLimits {
  Duration backoff_least = milliseconds(20);  // before the first new attempt to reach a peer
  Duration backoff_most = seconds(1);
  Duration attempt_timeout = seconds(2);  // to resolve, connect and be welcomed
  // A connection whose other side is silent for so long is given up
  Duration silent_timeout = seconds(5);
  uint64_t queue_bytes_max = 65u << 20;  // waiting for one peer, room for the largest frame;
                                         // beyond it the link is broken
  int unidentified_max = 32;             // accepted connections that have not yet said who they are
  Duration identify_timeout = seconds(5);  // to say so
  // Of two processes that say they are one node, the one that is connected and was heard so lately
  // stays. More than the interval of the nodes' hellos.
  Duration alive_within = seconds(3);
  // A process whose id is taken for so long, and that no peer welcomes, ends. More than
  // alive_within, so that a node that comes back after a loss of power outlasts its own old
  // connections.
  Duration taken_patience = seconds(6);
};

// See peer_tls.h.
struct PeerTls {
  std::shared_ptr<const tls::Reloadable> credentials;  // null: all links are in plaintext
  // While a cluster moves to TLS: a link for which TLS fails is in plaintext.
  bool optional = false;
};

struct DiskLimits {
  // A sync that takes longer moves the work to the helper thread ...
  Duration slow_sync = milliseconds(5);
  // ... at least for so long; twice that when it soon happens again
  Duration helper_least = milliseconds(250);
  Duration helper_most = seconds(8);
  Duration noted_sync = milliseconds(100);  // a sync that takes longer is a line in the log
  uint64_t inline_bytes_max = 256u << 10;   // larger writes are the helper's
  bool write_and_sync_in_one = true;        // pwritev2 with RWF_DSYNC where the kernel has it
  size_t open_files_max = 64;  // kept open; beyond, the one unused for longest is closed
  // New files are filled, and whole sectors written with a sync, past the page cache, where the
  // file system can. Not for a log that is written without syncs: each page would be read first.
  bool direct_io = false;
  size_t random_files_max = 8;  // that are kept open for random reads
  bool batches_reads = false;   // those, with io_uring
};

struct NetOptions {
  NodeId self;
  // Where peers reach this node, as host:port. Port 0 takes a free one (see NetWorld::peer_port).
  // Empty: no peers.
  std::string listen;
  ConnectionFilter filter;  // of the connections to that address; may be empty
  // host:port of every node, its own included or not: a node never dials itself.
  std::map<NodeId, std::string> nodes;
  // Where a node may be if it is not there; see Network::set_peers().
  std::map<NodeId, std::vector<std::string>> other_addresses;
  // host:port of a tunnel or a relay that leads to a node. It is dialled whatever the node's address.
  std::map<NodeId, std::string> routes;
  // Network::listen_at() may open a port that other machines can reach.
  bool may_listen_beyond_loopback = false;
  std::string data_dir;  // made if it is not there
  LogSettings log;
  PeerLimits peers;
  PeerTls peer_tls;
  std::shared_ptr<PeerSecret> secret;  // see peer_secret.h; null: it has none
  bool compression = false;            // frames may be compressed: frame_compression.h
  DiskLimits disk;
};

}  // namespace coterie::world
