// Adapters for the swarm. Node 1 is the tracker, and node 2 begins with the file. Each peer records
// the pieces that it receives, and writes the file into its folder when it has them all.
#include <algorithm>
#include <bit>

#include "coterie/base/digest.h"
#include "coterie/course/algorithm_runner/adapters/adapter.h"
#include "coterie/course/algorithm_runner/adapters/catalogue.h"
#include "coterie/course/algorithms/swarm/peer.h"
#include "coterie/server/hashing/sha256.h"

namespace coterie::algorithm_runner {

namespace {

constexpr NodeId tracker_node(1), seed_node(2);
constexpr size_t piece_bytes_min = 1024;
constexpr Duration piece_upload_time = milliseconds(100);  // leaves time to kill a peer halfway
constexpr Duration announce_interval = seconds(1);

struct Manifest {  // the first record
  std::vector<uint64_t> digests;
  std::string sha256;
};

struct StoredPiece {  // each further record
  uint64_t number = 0;
  std::string content;
};

Result<std::vector<Records>> prepare_swarm(size_t nodes, std::string_view file) {
  const size_t piece_bytes = std::max(piece_bytes_min, file.size() / swarm::pieces_max + 1);
  Manifest manifest{{}, hashing::sha256(file)};
  std::vector<Records> journals(nodes);
  do {  // an empty file has one piece
    const StoredPiece piece{manifest.digests.size(), std::string(file.substr(0, piece_bytes))};
    journals[seed_node.value - 1].push_back(to_wire(piece));
    manifest.digests.push_back(hash_of(piece.content));
    file.remove_prefix(piece.content.size());
  } while (!file.empty());
  for (Records& records : journals) records.insert(records.begin(), to_wire(manifest));
  return journals;
}

class SwarmTracker final : public Adapter<swarm::Tracker> {
 public:
  using Adapter::Adapter;

 private:
  bool well_formed(const Message& message) const override {
    return message.kind <= Message::Kind::piece;
  }
  std::string status() const override { return "is the tracker"; }
};

class SwarmPeer final : public Adapter<swarm::Peer> {
 public:
  SwarmPeer(swarm::Peer peer, std::string sha256)
      : Adapter(std::move(peer)), sha256_(std::move(sha256)) {}

  void begin(Output& out) override {
    Adapter::begin(out);
    write_if_complete(out);
  }

 private:
  bool well_formed(const Message& message) const override {
    return message.kind <= Message::Kind::piece && message.upload_time.ns >= 0 &&
           message.upload_time <= piece_upload_time &&
           message.peers.size() <= swarm::peers_in_answer;
  }

  void report(const Effects& effects, Output& out) override {
    if (effects.received == 0) return;
    const std::vector<std::string>& pieces = machine().pieces();
    for (size_t i = 0; i < pieces.size(); ++i)
      if ((effects.received >> i & 1) != 0)
        out.records.push_back(to_wire(StoredPiece{i, pieces[i]}));
    write_if_complete(out);
  }

  std::string status() const override {
    return fmt::format("has {} of {} pieces", std::popcount(machine().have()),
                       machine().pieces().size());
  }

  // The digests of the pieces detect damage, but only SHA-256 detects a forgery.
  void write_if_complete(Output& out) const {
    if (!machine().complete()) return;
    std::string file;
    for (const std::string& piece : machine().pieces()) file += piece;
    if (hashing::sha256(file) != sha256_) {
      out.events.emplace_back("writes no copy: the pieces do not match the file's SHA-256");
      return;
    }
    out.events.push_back(fmt::format("wrote its copy: {} bytes, SHA-256 {}", file.size(), sha256_));
    out.files["copy"] = std::move(file);
  }

  std::string sha256_;
};

Started start_swarm(const Start& start) {
  if (start.self == tracker_node)
    return std::make_unique<SwarmTracker>(
        swarm::Tracker(announce_interval * 3, nodes_max, start.seed));
  COTERIE_TRY(manifest, read_record<Manifest>(start, 0));
  const size_t pieces = manifest.digests.size();
  if (pieces == 0 || pieces > swarm::pieces_max)
    return fail(Fault::corrupt, "the journal describes no file: prepare a new group");
  swarm::PeerOptions options{.digests = manifest.digests,
                             .stored = std::vector<std::string>(pieces),
                             .tracker = tracker_node,
                             .upload_time = piece_upload_time,
                             .interval = announce_interval,
                             .seed = start.seed};
  for (size_t i = 1; i < start.records.size(); ++i) {
    COTERIE_TRY(piece, read_record<StoredPiece>(start, i));
    if (piece.number < pieces) options.stored[piece.number] = std::move(piece.content);
  }
  return std::make_unique<SwarmPeer>(swarm::Peer(std::move(options), start.now), manifest.sha256);
}

}  // namespace

std::vector<Algorithm> swarm_algorithms() {
  return {{.name = "swarm",
           .summary = "peers copy --file in pieces, as in BitTorrent",
           .nodes_min = 3,
           .nodes_default = 5,
           .start = start_swarm,
           .prepare = prepare_swarm,
           .takes_file = true}};
}

}  // namespace coterie::algorithm_runner
