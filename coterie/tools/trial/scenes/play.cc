// See play.h.
#include "coterie/tools/trial/scenes/play.h"

#include <algorithm>
#include <deque>
#include <map>
#include <ranges>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/random.h"
#include "coterie/server/resp/request_parser.h"
#include "coterie/tools/trial/scenes/following_redis.h"
#include "coterie/tools/trial/scenes/scene_patterns.h"
#include "coterie/tools/trial/scenes/stage.h"

namespace coterie::trial {

namespace {

class ScenePlayer {
 public:
  explicit ScenePlayer(uint64_t seed) : stage_(seed), random_(mix_seed(seed, 7'300)) {
    const uint64_t home = random_.below(3);
    for (const char name : {'h', 'i', 'j'})
      patterns_.remember(name, std::to_string(1 + (home + static_cast<uint64_t>(name - 'h')) % 3));
  }

  // False: what it `got` does not match.
  bool step(std::string_view line, std::string& got) {
    const size_t arrow = std::min(line.find(" => "), line.size());
    const std::string pattern = patterns_.filled(line.substr(std::min(arrow + 4, line.size())));
    const Words words = split(patterns_.filled(line.substr(2, arrow - 2)));
    const Instant end = now() + stage_patience;
    for (Duration pause = milliseconds(5);; pause = std::min(pause * 2, milliseconds(200))) {
      got = line[0] == ':' ? direct(words) : act(line[0], line[1], words);
      if (patterns_.matches(pattern, got)) return true;
      if (line[1] != '?' || now() > end) return false;
      stage_.simulation().run_for(pause);
    }
  }

  Instant now() { return stage_.simulation().now(); }

 private:
  using Words = std::vector<std::string>;
  static constexpr Duration moment = milliseconds(20);

  struct Actor {
    std::shared_ptr<StagedSocket> socket;
    resp::ReplyParser parser;
  };

  static Words split(std::string_view text) {
    std::vector<std::string_view> words;
    std::deque<std::string> unescaped;
    const bool is_split = resp::split_words(text, words, unescaped);
    COTERIE_ASSERT(is_split);
    return {words.begin(), words.end()};
  }

  std::string act(char name, char sign, const Words& words) {
    Actor& actor = actors_[name];
    if (sign == '@') return connect(name, words), "";
    if (actor.socket == nullptr) connect(name, {patterns_.filled("^h")});
    StagedSocket& socket = *actor.socket;
    if (sign == '.') return receive(actor, milliseconds(std::stoi(words.at(0))));
    if (sign == '=') {
      const bool refuses = !words.empty() && words[0] == "refuses";
      const Duration patience =
          words.empty() || refuses ? stage_patience : milliseconds(std::stoi(words[0]));
      std::string got = redis_.receive(stage_, socket, patience, refuses);
      patterns_.remember('p', redis_.place());
      return got;
    }
    if (sign == '!') {
      std::string got = receive(actor);
      for (int left = words.empty() ? 1 : std::stoi(words[0]); left > 1; --left)
        got += " " + receive(actor, got.ends_with("nothing") ? Duration() : stage_patience);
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
    if (sign == ' ' || sign == '?') return receive(actor);
    stage_.simulation().run_for(moment);
    return sign == '<' ? std::exchange(socket.received, {}) : "";
  }

  static std::string pipeline(const Words& words) {
    std::string bytes;
    for (const auto command : std::views::split(words, std::string(";")))
      bytes += encode_request({command.begin(), command.end()});
    return bytes;
  }

  std::string receive(Actor& actor, Duration patience = stage_patience) {
    std::optional<std::string> got;
    const auto has_got = [&] {
      actor.parser.feed(std::exchange(actor.socket->received, {}));
      const auto value = actor.parser.next();
      if (!value || *value) got = value ? describe(**value) : "a malformed reply";
      return got || actor.socket->is_closed;
    };
    if (!has_got()) stage_.await(has_got, patience);
    return got.value_or(actor.socket->is_closed ? "closed" : "nothing");
  }

  void connect(char name, const Words& words) {
    Actor& actor = actors_[name];
    if (actor.socket != nullptr) act(name, '-', {"leaves"});
    std::string host = "127.0.0.1";
    server::SocketFacts facts;
    for (size_t i = 1; i + 1 < words.size(); i += 2) {
      if (words[i] == "from") host = words[i + 1];
      if (words[i] == "certificate") facts.certificate_user = words[i + 1];
      facts.cluster_port |= words[i] == "port";
    }
    const std::string remote = fmt::format("{}:{}", host, 1'001 + name - 'A');
    actor = {stage_.connect(NodeId(std::stoull(words.at(0))), remote, facts), resp::ReplyParser()};
  }

  std::string direct(const Words& words) {
    sim::Simulation& simulation = stage_.simulation();
    const std::string& verb = words.at(0);
    const uint64_t number = words.size() < 2 || words[1] == "all" ? 0 : std::stoull(words[1]);
    const NodeId node(number);
    if (verb == "told") return std::exchange(stage_.machine(node).told, {});
    if (verb == "lead") return lead(node);
    if (verb == "found") stage_.found(number);
    if (verb == "found" && number == 1) patterns_.remember('h', "1");
    if (verb == "found" || verb == "settle") return stage_.settle() ? "" : "no settled cluster";
    const std::map<std::string_view, std::function<void()>> directions = {
        {"flags", [&] { set_flags(node, words); }},
        {"file", [&] { stage_.machine(node).acl_file = words.at(2); }},
        {"wait", [&] { simulation.run_for(milliseconds(static_cast<int64_t>(number))); }},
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
    for (NodeId node(1); node.value <= 3; ++node.value) {
      auto& flags = stage_.machine(node).flags;
      for (size_t i = 2; i < words.size() && (!only || node == only); i += 2) {
        flags[words[i]] = words.at(i + 1);
        if (words[i + 1] == "-") flags.erase(words[i]);
      }
    }
  }

  std::string lead(NodeId node) {
    for (int tries = 0; tries < 10 && stage_.settle(); ++tries) {
      if (stage_.leader() == node) return "";
      connect('Z', {std::to_string(stage_.leader().value)});
      act('Z', ' ', {"COTERIE", "TRANSFER", std::to_string(node.value)});
      act('Z', '-', {"leaves"});
    }
    return "another leader";
  }

  Stage stage_;
  Random random_;
  ScenePatterns patterns_;
  FollowingRedis redis_;
  std::map<char, Actor> actors_;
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
