// See part_options.h.
#include "coterie/server/serve/part_options.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include <sysexits.h>
#include <unistd.h>

#include "coterie/server/compression/zstd_codec.h"
#include "coterie/server/serve/claim_watch.h"
#include "coterie/server/state/fingerprint.h"

namespace coterie::server {

namespace {

constexpr uint64_t small_segment_bytes = 1u << 20;
constexpr uint64_t plenty_of_descriptors = 16'384;

}  // namespace

world::NetOptions net_options(const ServeOptions& options, const world::DescriptorShares& shares) {
  world::NetOptions net;
  net.disk.open_files_max = shares.files;
  if (shares.value_files > 0) net.disk.random_files_max = shares.value_files;
  net.disk.batches_reads = options.io_uring;
  net.disk.direct_io = options.direct_io && options.fsync == store::FsyncMode::always;
  net.peers.unidentified_max = std::max(static_cast<int>(shares.peers_unidentified), 2);
  net.peers.attempt_timeout = std::max(net.peers.attempt_timeout, options.election_timeout * 2);
  net.peers.silent_timeout = std::max(net.peers.silent_timeout, options.election_timeout * 4);
  net.self = options.node;
  for (const auto& [node, address] : options.cluster) net.nodes[node] = address.text();
  for (const auto& [node, address] : options.peer_routes) net.routes[node] = address.text();
  if (options.peer_listen) net.listen = options.peer_listen->text();
  net.may_listen_beyond_loopback = options.peers_may_be_remote;
  net.peer_tls = {.credentials = options.peer_credentials, .optional = options.peer_tls_optional};
  net.data_dir = options.data;
  net.compression = options.peer_compression && !options.zone.empty();
  net.log.level = options.log_level;
  net.log.format =
      options.log_format == LogFormat::json ? world::LogFormat::json : world::LogFormat::text;
  return net;
}

node::NodeOptions node_options(const ServeOptions& options, uint64_t entropy) {
  node::NodeOptions node;
  node.node = options.node;
  for (const auto& [id, address] : options.cluster) node.named[id] = address.text();
  if (options.cluster.empty()) node.named[options.node] = "";
  node.peer_address = node.named[options.node];
  node.default_peer_address = options.default_peer_address;
  node.joins = options.join != nullptr || options.awaits_cluster;
  node.claim_patience = claim_patience_of(options);
  node.process_id = getpid();
  node.zone = options.zone;
  node.fingerprint = state::behaviour_fingerprint();
  node.log.fsync = options.fsync;
  node.log.keys = options.keys;
  node.log.reuse_secret = static_cast<uint32_t>(entropy) | 1;
  node.log.wide_sectors = true;
  // Tests start many stand-ins, and wait for each.
  const StandIn stand_in = options.node_parameters.stand_in;
  if (stand_in != StandIn::no) node.log.first_segment_bytes_max = small_segment_bytes;
  // Each of its segments takes a descriptor.
  if (stand_in == StandIn::temporary && world::raise_descriptor_limit() >= plenty_of_descriptors)
    node.log.segment_bytes = small_segment_bytes;
  node.log.reserve_bytes = store::reserve_for_segments(node.log.segment_bytes);
  node.replica.codec = &compression::zstd_codec();
  node.replica.tiering.on = options.tiering;
  node.replica.tiering.accepts_loss = options.accepts_lost_values;
  node.replica.tiering.cache_bytes = options.tiering_cache_bytes;
  node.replica.tiering.halt = [](const state::ValueName&, const std::string& reason) -> Payload {
    std::fprintf(stderr, "coterie serve: %s\n", reason.c_str());
    std::_Exit(EX_IOERR);
  };
  node.replica.may_have_promised_leases = true;
  node.asks_for_detours = true;
  node.distant_from = node::usual_distant_from;
  node.replica.snapshot_replay_time = seconds(1);
  node.replica.scrub_pause = seconds(60);
  node.replica.raft.witness = options.witness;
  node.accepts_damaged_backlog = options.accepts_damaged_backlog;
  node.accepts_differences = options.accepts_differences;
  node.replica.request_timeout = options.request_timeout;
  node.replica.raft.tolerated_silence = options.tolerated_silence;
  node::set_election_timeout(node.replica.raft, options.election_timeout);
  return node;
}

}  // namespace coterie::server
