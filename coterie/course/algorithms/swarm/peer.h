// A file spreads in pieces among peers, each of which sends on what it has. A peer asks for the
// piece that the fewest of its neighbours have, and checks it against a list of digests (Cohen,
// "Incentives Build Robustness in BitTorrent", 2003, section 2). It finds neighbours through a
// Tracker, or by asking those that it has.
//
// A peer uploads one piece at a time: it OFFERs its link to a neighbour that lacks something, which
// answers with a REQUEST. Every message tells what its sender has and awaits, so the next one makes
// up for one that was lost.
//
//   Guarantees  Only pieces with the right digest are kept. Peers that stay connected and upload
//               all end with every piece that one of them has.
//   Recovery    A peer that restarts is given what it had stored, and checks it again.
//   Does not    Reward uploads (tit for tat), or ask twice for the last pieces (endgame). The digest
//               is base/digest.h's, which finds damage and not forgery.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/random.h"

namespace coterie::swarm {

using PieceSet = uint64_t;  // a bit for each
inline constexpr size_t pieces_max = 64;
inline constexpr size_t peers_in_answer = 4;

struct SwarmMessage {
  enum class Kind : uint8_t { hello, status, ask_peers, peers, offer, decline, request, piece };
  Kind kind = Kind::status;
  PieceSet have = 0, awaited = 0;
  Duration upload_time = {};  // of an offer
  size_t piece = 0;
  std::string content = {};
  std::vector<NodeId> peers = {};
};

// The types of base/machine.h, for Peer and Tracker.
struct Role {
  using Message = SwarmMessage;
  using Input = std::variant<Tick, Received<Message>>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    PieceSet received = 0;  // to be stored
    void clear() { messages.clear(), received = 0; }
  };
};

struct PeerOptions {
  std::vector<uint64_t> digests;         // hash_of() each piece
  std::vector<std::string> stored = {};  // by piece
  NodeId tracker = {};                   // 0: it asks its neighbours for others
  NodeId contact = {};                   // a peer that it knows from the start; may be 0
  std::optional<Duration> upload_time = seconds(1);  // of a piece; none: it only downloads
  bool rarest_first = true;                          // else in the order of the file
  size_t neighbours_wanted = 4;                      // whose pieces differ from its own
  size_t neighbours_max = 256;
  Duration interval = seconds(30);  // of signs of life; after three missed, a neighbour is dropped
  Duration timeout = seconds(1);    // more than a round trip
  uint64_t seed = 1;
};

class Peer : public Role {
 public:
  Peer(PeerOptions options, Now now);  // REQUIRES: 1 to pieces_max digests; interval, timeout > 0

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  PieceSet have() const { return have_; }
  bool complete() const;
  const std::vector<std::string>& pieces() const {
    return options_.stored;
  }  // valid as have() says

 private:
  struct Neighbour {
    NodeId id;
    PieceSet have = 0, awaited = 0;
    Instant heard = {};
    bool distrusted = false;  // it has sent a wrong piece
  };
  struct Upload {
    NodeId to;
    std::optional<size_t> piece;  // none: only offered so far
    Instant until;
  };

  void tick(Instant now, Effects& out);
  void keep_in_touch(Instant now, Effects& out);
  void receive(NodeId from, Message&& message, Instant now, Effects& out);
  void meet(const std::vector<NodeId>& peers, Effects& out);
  void answer_offer(const Neighbour& from, Instant due, Effects& out);
  void take_piece(Neighbour& from, Message&& message, Effects& out);
  void offer(Instant now, Effects& out);

  Neighbour* find(NodeId id);
  bool wants_neighbours() const;
  PieceSet awaited() const;
  Message& send(NodeId to, Message::Kind kind, Effects& out) const;
  void send_status(Effects& out) const;

  PeerOptions options_;
  Random random_;
  PieceSet have_ = 0;
  std::map<size_t, Instant> awaited_until_;
  std::vector<Neighbour> neighbours_;
  std::optional<Upload> upload_;
  Instant round_at_;
};

// Tells whoever asks of some others that have asked lately. It never sees a piece, and stores
// nothing: peers ask once in each interval. When it is full it answers, but lists no more.
class Tracker : public Role {
 public:
  Tracker(Duration forget_after, size_t peers_max, uint64_t seed)
      : forget_after_(forget_after), peers_max_(peers_max), random_(seed) {}

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return Instant::never(); }

 private:
  struct Listed {
    NodeId id;
    Instant heard;
  };

  Duration forget_after_;
  size_t peers_max_;
  Random random_;
  std::vector<Listed> listed_;
};

}  // namespace coterie::swarm
