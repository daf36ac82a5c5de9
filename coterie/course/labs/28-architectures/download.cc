// See download.h.
#include "coterie/course/labs/28-architectures/download.h"

#include <bit>
#include <string>

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/course/algorithms/swarm/peer.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/any_role.h"

namespace coterie::labs::structure {

namespace {

using Node = sim::AnyRole<swarm::Peer, swarm::Tracker>;
using Kind = swarm::SwarmMessage::Kind;

constexpr NodeId tracker(1), origin(2);  // the users follow

class Experiment {
 public:
  Experiment(const Download& download, uint64_t seed, picture::RunRecorder* story)
      : download_(download), random_(seed), world_({.seed = seed}), story_(story) {
    for (int64_t piece = 0; piece < download.pieces; ++piece) {
      file_.push_back(std::to_string(piece));
      digests_.push_back(hash_of(file_.back()));
    }
    world_.on_effects([this](NodeId node, const Node::Effects& effects) { count(node, effects); });
    world_.add(tracker, [this](NodeId, Now) {
      return Node{swarm::Tracker(download_.origin_time * 3, 1000, random_.next())};
    });
  }

  Downloaded run() {
    for (uint64_t i = 0; i <= download_.users; ++i) join();
    // Ten times what a single uploader needs for all: it may have to search for the last users.
    const Duration patience =
        (download_.origin_time + download_.user_time) * static_cast<int64_t>(10 * download_.users);
    if (download_.centre_dies) {
      world_.run_until([&] { return std::popcount(among_users_) == download_.pieces; }, patience);
      world_.crash(origin);
      world_.crash(tracker);
      join();
      run_while_pieces_arrive();
    } else {
      world_.run_until([&] { return result_.finished == download_.users; }, patience);
    }
    return result_;
  }

 private:
  void run_while_pieces_arrive() {
    const Duration quiet = download_.origin_time + download_.user_time * 2 / download_.pieces;
    while (world_.now() < last_arrival_ + quiet) world_.run_to(last_arrival_ + quiet);
  }

  Duration piece_time(NodeId node) const {
    return (node == origin ? download_.origin_time : download_.user_time) / download_.pieces;
  }

  void join() {
    const NodeId self(world_.size() + 1);
    swarm::PeerOptions options{.digests = digests_,
                               .upload_time = piece_time(self),
                               .rarest_first = download_.rarest_first,
                               .interval = download_.origin_time,
                               .seed = random_.next()};
    const Architecture architecture = download_.architecture;
    if (architecture == hybrid) options.tracker = tracker;
    if (architecture == client_server) options.neighbours_wanted = 0;
    if (self == origin) {
      options.stored = file_;
    } else {
      if (architecture == client_server) options.contact = origin;
      if (architecture == peer_to_peer) options.contact = living_peer_before(self);
      if (architecture == client_server || !download_.users_upload) options.upload_time.reset();
    }
    world_.add(self, [options](NodeId, Now now) { return Node{swarm::Peer(options, now)}; });
    world_.run_for(milliseconds(5));
  }

  NodeId living_peer_before(NodeId self) {
    const NodeId first = world_.running(origin) ? origin : origin.next();
    return first + random_.below(self.value - first.value);
  }

  void count(NodeId node, const Node::Effects& effects) {
    if (node == tracker) result_.tracker_answers += effects.messages.size();
    for (const auto& one : effects.messages) {
      if (node == origin && one.message.kind == Kind::piece)
        result_.origin_copies += 1 / static_cast<double>(download_.pieces);
      if (story_ != nullptr) draw(node, one.to, one.message);
    }
    if (effects.received == 0) return;
    among_users_ |= effects.received;
    last_arrival_ = world_.now();
    if (!std::get<swarm::Peer>(world_.machine(node).role).complete()) return;
    if (node > origin + download_.users) {
      result_.late_user_finished = true;
      return;
    }
    result_.finished += 1;
    result_.took = world_.now() - Instant{};
    if (story_ != nullptr)
      story_->stands(world_.now(), node, picture::Standing::Role::other, "has the file", 1);
  }

  // A piece leaves its sender's machine when the upload ends; it is drawn from where that began.
  void draw(NodeId from, NodeId to, const swarm::SwarmMessage& sent) {
    const bool is_piece = sent.kind == Kind::piece;
    if (!is_piece && from != tracker) return;
    const picture::Span span{world_.now().ns - (is_piece ? piece_time(from).ns : 0),
                             (world_.now() + milliseconds(1)).ns};
    const char* kind = !is_piece        ? "list of peers"
                       : from == origin ? "from the origin"
                                        : "from a user";
    lab::add_message(story_->run(), from.value, to.value, span, kind,
                     is_piece ? fmt::format("piece {}", sent.piece + 1) : "peers");
  }

  Download download_;
  Random random_;
  sim::MessageSimulator<Node> world_;
  picture::RunRecorder* story_;
  std::vector<std::string> file_;
  std::vector<uint64_t> digests_;
  swarm::PieceSet among_users_ = 0;
  Instant last_arrival_;
  Downloaded result_;
};

}  // namespace

Downloaded observe(const Download& download, uint64_t seed) {
  return Experiment(download, seed, nullptr).run();
}

picture::Run tell(const Download& download, uint64_t seed) {
  picture::RunRecorder story(static_cast<size_t>(origin.value + download.users));
  story.name(tracker, "tracker");
  story.name(origin, "origin");
  for (uint64_t i = 1; i <= download.users; ++i) story.name(origin + i, fmt::format("user {}", i));
  story.stands({}, origin, picture::Standing::Role::other, "has the file", 1);
  const Duration took = Experiment(download, seed, &story).run().took;
  picture::Run run = story.finish(Instant{} + took + took / 6);
  if (download.architecture != hybrid)
    std::erase_if(run.nodes, [](const picture::Node& node) { return node.id == tracker.value; });
  run.title = fmt::format(
      "{} users with links as fast as the origin's, {}: all have the file after {:.0f} s",
      download.users, architecture_names[download.architecture], took.seconds());
  run.omissions.push_back({"offers, requests and heartbeats"});
  return run;
}

std::vector<picture::Network> architecture_diagrams() {
  constexpr auto weak = picture::Network::Look::weak;
  const std::vector<picture::Network::Line> star = {{0, 1}, {0, 2}, {0, 3}, {0, 4}};
  return {{"Client-server: every byte comes from the origin",
           {{"O", 1, 1, weak}, {"1", 1, 0}, {"2", 0, 1}, {"3", 2, 1}, {"4", 1, 2}},
           star,
           {"O is the origin, and a single point of failure. The numbers are users."}},
          {"Peer-to-peer: the origin is one peer among others",
           {{"O", 0, 0}, {"1", 1, 0}, {"2", 2, 0}, {"3", 0, 1}, {"4", 1, 1}, {"5", 2, 1}},
           {{0, 1}, {1, 2}, {3, 4}, {4, 5}, {0, 3}, {1, 4}, {2, 5}},
           {"Pieces and addresses travel over the same links."}},
          {"Hybrid: a tracker introduces the peers, and they send the pieces",
           {{"T", 1, 1, weak}, {"O", 0, 1}, {"1", 0, 0}, {"2", 1, 0}, {"3", 2, 0}, {"4", 2, 1}},
           {{1, 2},
            {2, 3},
            {3, 4},
            {4, 5},
            {0, 1, weak},
            {0, 2, weak},
            {0, 3, weak},
            {0, 4, weak},
            {0, 5, weak}},
           {"Everybody asks the tracker T. Its links carry only addresses."}}};
}

}  // namespace coterie::labs::structure
