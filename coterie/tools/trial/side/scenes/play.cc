// See play.h.
#include "coterie/tools/trial/side/scenes/play.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/tools/trial/clients/dialogue.h"
#include "coterie/tools/trial/side/scenes/following_redis.h"
#include "coterie/tools/trial/side/stage/reply_patterns.h"
#include "coterie/tools/trial/side/stage/stage.h"

namespace coterie::trial {

namespace {

class ScenePlayer {
 public:
  explicit ScenePlayer(uint64_t seed) : stage_(seed, seconds(12)) {
    const uint64_t home = Random(mix_seed(seed, 7'300)).below(3);
    for (const char name : {'h', 'i', 'j'})
      patterns_.remember(name, std::to_string(1 + (home + static_cast<uint64_t>(name - 'h')) % 3));
  }

  // False: what it `got` does not match.
  bool step(std::string_view line, std::string& got) {
    const size_t arrow = std::min(line.find(" => "), line.size());
    const std::string pattern = patterns_.filled(line.substr(std::min(arrow + 4, line.size())));
    const Words words = unquoted_words(patterns_.filled(line.substr(2, arrow - 2)));
    const Instant end = now() + stage_.patience();
    for (Duration pause = milliseconds(5);; pause = std::min(pause * 2, milliseconds(200))) {
      got = line[0] == ':' ? direct(words) : act(line[0], line[1], words);
      for (const NodeId node : Stage::founders) {
        const std::string& error = stage_.machine(node).start_error;
        stage_.require(error.empty(), error);
      }
      if (stage_.broken()) return got = *stage_.broken(), false;
      if (patterns_.matches(pattern, got)) return true;
      if (line[1] != '?' || now() > end) return false;
      stage_.pass(pause);
    }
  }

  Instant now() { return stage_.simulation().now(); }

 private:
  using Words = Stage::Words;
  static constexpr Duration moment = milliseconds(20);

  std::string act(char name, char sign, const Words& words) {
    if (sign == '@') return connect(name, words), "";
    if (!sockets_.contains(name)) connect(name, {patterns_.filled("^h")});
    StagedSocket& socket = *sockets_.at(name);
    if (sign == '.') return stage_.receive(socket, milliseconds(std::stoi(words.at(0))));
    if (sign == '=') {
      const bool refuses = !words.empty() && words[0] == "refuses";
      const Duration patience =
          words.empty() || refuses ? stage_.patience() : milliseconds(std::stoi(words[0]));
      std::string got = redis_.receive(stage_, socket, patience, refuses);
      patterns_.remember('p', redis_.place());
      return got;
    }
    if (sign == '!') {
      std::string got = stage_.receive(socket);
      for (int left = words.empty() ? 1 : std::stoi(words[0]); left > 1; --left)
        got +=
            " " + stage_.receive(socket, got.ends_with("nothing") ? Duration() : stage_.patience());
      return got;
    }
    if (sign == '-') {
      socket.reads = words.at(0) != "stalls";
      socket.ends_input = words[0] == "ends";
      socket.has_left = words[0] == "leaves";
    }
    stage_.write(socket, sign == '>'                  ? words.at(0)
                         : sign == '-' || sign == '<' ? ""
                                                      : pipeline(words));
    if (sign == ' ' || sign == '?') return stage_.receive(socket);
    stage_.pass(moment);
    return sign == '<' ? std::exchange(socket.received, {}) : "";
  }

  static std::string pipeline(const Words& words) {
    std::string bytes;
    for (const auto command : std::views::split(words, std::string(";")))
      bytes += encode_request({command.begin(), command.end()});
    return bytes;
  }

  void connect(char name, const Words& words) {
    if (sockets_.contains(name)) act(name, '-', {"leaves"});
    std::string host = "127.0.0.1";
    server::SocketFacts facts;
    for (size_t i = 1; i + 1 < words.size(); i += 2) {
      if (words[i] == "from") host = words[i + 1];
      if (words[i] == "certificate") facts.certificate_user = words[i + 1];
      facts.cluster_port |= words[i] == "port";
    }
    const std::string remote = fmt::format("{}:{}", host, 1'001 + name - 'A');
    const Stage::Socket socket = sockets_[name] =
        stage_.connect(NodeId(std::stoull(words.at(0))), remote);
    socket->facts = facts;
    stage_.pass(stage_.patience(),
                [&] { return socket->is_closed || socket->connection != nullptr; });
  }

  std::string direct(const Words& words) {
    sim::Simulation& simulation = stage_.simulation();
    const std::string& verb = words.at(0);
    const uint64_t number = words.size() < 2 || words[1] == "all" ? 0 : std::stoull(words[1]);
    const NodeId node(number);
    if (verb == "told") return std::exchange(stage_.machine(node).told, {});
    if (verb == "found" && number == 1) patterns_.remember('h', "1");
    const std::map<std::string_view, std::function<void()>> directions = {
        {"found", [&] { stage_.found(number), stage_.settle(); }},
        {"settle", [&] { stage_.settle(); }},
        {"lead", [&] { lead(node); }},
        {"flags", [&] { set_flags(node, words); }},
        {"file", [&] { stage_.machine(node).acl_file = words.at(2); }},
        {"wait", [&] { stage_.pass(milliseconds(static_cast<int64_t>(number))); }},
        {"cut", [&] { simulation.partition({node}); }},
        {"heal", [&] { simulation.heal(); }},
        {"crash", [&] { simulation.crash(node); }},
        {"start", [&] { simulation.start(node); }},
        {"wipe", [&] { simulation.wipe(node); }},
        {"pause", [&] { simulation.pause(node); }},
        {"unpause", [&] { simulation.unpause(node); }}};
    directions.at(verb)();
    return "";
  }

  void set_flags(NodeId only, const Words& words) {
    for (const NodeId node : Stage::founders) {
      auto& flags = stage_.machine(node).flags;
      for (size_t i = 2; i < words.size() && (!only || node == only); i += 2) {
        flags[words[i]] = words.at(i + 1);
        if (words[i + 1] == "-") flags.erase(words[i]);
      }
    }
  }

  void lead(NodeId node) {
    for (int tries = 0; tries < 10; ++tries) {
      stage_.settle();
      if (stage_.leader() == node) return;
      connect('Z', {std::to_string(stage_.leader().value)});
      act('Z', ' ', {"COTERIE", "TRANSFER", std::to_string(node.value)});
      act('Z', '-', {"leaves"});
    }
    stage_.require(false, "another leader");
  }

  Stage stage_;
  ReplyPatterns patterns_;
  FollowingRedis redis_;
  std::map<char, Stage::Socket> sockets_;
};

}  // namespace

std::optional<std::string> play(std::string_view text, uint64_t seed,
                                const std::function<void(const std::string&)>& narrate) {
  ScenePlayer player(seed);
  size_t number = 0;
  for (const auto range : std::views::split(text, '\n')) {
    const std::string_view line(range);
    if (line.empty()) continue;
    ++number;
    std::string got;
    const bool matches = player.step(line, got);
    if (narrate)
      narrate(fmt::format("{:10.6f} scene: {} ({:.200})", (player.now() - Instant{0}).seconds(),
                          line, got));
    if (!matches) return fmt::format("step {} is `{}`, and gets {:.1000}", number, line, got);
  }
  return {};
}

}  // namespace coterie::trial
