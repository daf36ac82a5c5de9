// See command_generator.h.
#include "coterie/tools/workload/command_generator.h"

#include <algorithm>
#include <optional>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/base/digest.h"

namespace coterie::workload {

namespace {

constexpr std::string_view relay_source =
    "local at, last = 2 "
    "while ARGV[at] do "
    "local size = tonumber(ARGV[at]) "
    "last = redis.pcall(unpack(ARGV, at + 1, at + size)) "
    "at = at + size + 1 "
    "end "
    "if ARGV[1] == 'exceed' then string.rep('x', 2^30) end "
    "return last";
constexpr size_t remembered_max = 8;
constexpr int64_t bulk_max = 150;  // repetitions: enough for a collection to leave its packed form

bool has_type(std::string_view group) {
  return group != "generic" && group != "server" && group != "scripting" && group != "pubsub" &&
         group != "coterie";
}

bool contains(std::string_view text, std::string_view part) { return text.contains(part); }

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

// The parts of a braced list are drawn in their order with every compiler; operands of + are not.
std::string concatenated(std::initializer_list<std::string> parts) {
  return fmt::format("{}", fmt::join(parts, ""));
}

std::string upper(std::string_view word) {
  std::string text(word);
  for (char& letter : text) letter = letter >= 'a' && letter <= 'z' ? char(letter - 32) : letter;
  return text;
}

// What adds data is drawn more often, what removes all of them seldom.
uint64_t weight_of(const CommandSyntax& command) {
  if (command.name.starts_with("flush") || command.name == "swapdb") return 2;
  if (is_one_of(command.name, {"set", "xadd", "zadd", "sadd", "hset", "geoadd", "xreadgroup"}))
    return 200;
  if (is_one_of(command.name, {"eval", "xgroup|create", "function|load", "rpush"})) return 80;
  return has_type(command.group) ? 20 : 8;
}

bool fits(const CommandSyntax& command, CommandGenerator::Use use) {
  using Use = CommandGenerator::Use;
  if (use == Use::reading) return command.reads && command.group != "scripting";
  if (use == Use::nested)
    return command.group != "scripting" && !contains(command.arguments, "command");
  return true;
}

}  // namespace

// One command while it is drawn.
class CommandGenerator::Draft {
 public:
  Draft(CommandGenerator& generator, Random& random, const CommandSyntax& command)
      : generator_(generator), random_(random), command_(command) {
    const size_t bar = command.name.find('|');
    words_.push_back(upper(command.name.substr(0, bar)));
    if (bar != std::string_view::npos) words_.push_back(upper(command.name.substr(bar + 1)));
  }

  Words take() { return std::move(words_); }

  void add(const SyntaxNode& node) {
    if (complete_) return;
    if (node.kind == SyntaxNode::Kind::word) return add_word(node.word);
    if (node.kind == SyntaxNode::Kind::choice)
      return add(node.parts[random_.below(node.parts.size())]);
    for (int64_t left = node.kind == SyntaxNode::Kind::optional ? times(node) : 1; left > 0;
         --left) {
      for (const SyntaxNode& part : node.parts) add(part);
    }
  }

 private:
  int64_t times(const SyntaxNode& node) {
    const std::string_view first = node.parts.empty() ? "" : node.parts[0].word;
    if (first == "id" && has_word("STREAMS")) return keys_ - 1;
    if (first == "longitude" && contains(command_.arguments, "BYPOLYGON"))
      return has_word("BYPOLYGON") ? 2 : 0;
    if (first == "BLOCK" || first == "MKSTREAM") return random_.chance(0.6) ? 1 : 0;
    if (!node.repeats || first == "WEIGHTS") return random_.chance(0.3) ? 1 : 0;
    const bool elements = is_one_of(first, {"element", "member", "field", "score", "longitude"});
    if (elements && command_.group != "stream" && random_.chance(0.02)) {
      bulk_ = true;
      if (!shape().at_thresholds) return random_.between(10, bulk_max);
      return static_cast<int64_t>(count_at_threshold(random_)) - 1;  // one has come before
    }
    return random_.between(0, 2);
  }

  void add_word(std::string_view name) {
    if (name[0] < 'a' || name[0] > 'z') return words_.push_back(std::string(name));
    if (is_one_of(name, {"script", "sha1", "function"}) && contains(command_.arguments, "numkeys"))
      return add_script_call(name);
    if (name == "command") return add_nested(Use::nested, false);
    if (name.starts_with("num") && name != "number") return begin_count();
    if (name == "count" && words_.size() == 1) return begin_count();
    if (count_at_ && counted_.empty()) counted_ = name;
    if (count_at_ && name == counted_) words_[*count_at_] = std::to_string(++count_);
    if (name == "weight") {
      for (int64_t i = 0; i < count_; ++i) words_.push_back(one_of({"1", "2", "-1", "0", "3"}));
    } else if (is_one_of(name, {"key", "newkey", "source", "destination"})) {
      ++keys_;
      words_.push_back(key());
    } else {
      words_.push_back(value_of(name));
    }
  }

  void begin_count() {
    count_at_ = words_.size();
    words_.emplace_back("0");
    counted_ = {};
    count_ = 0;
  }

  void add_nested(Use use, bool with_size) {
    const Words nested = generator_.draw(random_, use);
    if (with_size) words_.push_back(std::to_string(nested.size()));
    words_.insert(words_.end(), nested.begin(), nested.end());
    complete_ = true;
  }

  void add_script_call(std::string_view name) {
    const bool reads = command_.name.ends_with("_ro");
    words_.push_back(name == "function" ? fmt::format("{}{}", reads ? "read" : "call", small(3))
                                        : value_of(name));
    words_.emplace_back("0");
    words_.emplace_back(random_.chance(0.3) ? script_exceeds : script_relays);
    // An undo keeps a few keys one by one, and many in another way.
    for (int64_t left = random_.between(1, random_.chance(0.1) ? 40 : 4); left > 0; --left)
      add_nested(reads ? Use::reading : Use::nested, true);
  }

  std::string key() {
    if (!has_type(command_.group) || random_.chance(0.02)) return generator_.some_key(random_);
    const std::string_view type = command_.group == "bitmap" ? "string" : command_.group;
    std::string name = fmt::format("{}:{}", type, random_.below(generator_.keys_));
    // Ranges by name need equal scores, and a stream is read once in a command.
    if (keys_ == 1) equal_scores_ = name.ends_with('1') || shape().equal_scores;
    if (command_.group == "stream" && has_word(name)) name += fmt::format("-{}", keys_);
    return name;
  }

  std::string value_of(std::string_view name) {
    if (command_.group == "stream") {
      if (auto value = stream_value(name)) return *value;
    }
    if (auto value = time_value(name)) return *value;
    if (auto value = number_value(name)) return *value;
    if (auto value = text_value(name)) return *value;
    return number(0, 5);
  }

  std::optional<std::string> stream_value(std::string_view name) {
    if (name == "group") return "g" + small(2);
    if (is_one_of(name, {"consumer", "producer", "message"})) return name[0] + small(3);
    if (name == "threshold" && !has_word("MINID")) return number(0, 12);
    if (name == "id" && has_word("STREAMS") && random_.chance(0.75))
      return has_word("GROUP") ? ">" : "$";
    if (name == "id" && command_.name == "xadd" && random_.chance(0.7)) return "*";
    if (is_one_of(name, {"start", "end"})) {
      if (random_.chance(0.6)) return name == "start" ? "-" : "+";
      return concatenated({random_.chance(0.2) ? "(" : "", id()});
    }
    if (is_one_of(name, {"id", "threshold"})) return id();
    if (name == "min-idle-time") return random_.chance(0.5) ? "0" : number(1, 300);
    if (name == "milliseconds") return number(1, 200);
    return {};
  }

  std::string id() {
    if (random_.chance(0.25))
      return random_.chance(0.5) ? "0" : concatenated({number(1, 9), "-", small(3)});
    return heard("id", "1-1");
  }

  std::optional<std::string> time_value(std::string_view name) {
    const bool in_ms = contains(name, "milliseconds");
    if (name == "timeout") return one_of({"0.02", "0.1", "0.25"});
    if (!in_ms && !contains(name, "seconds")) return {};
    const int64_t ms = random_.between(1, random_.chance(0.5) ? 600 : 20'000);
    if (name.starts_with("unix"))
      return std::to_string((generator_.now_ms_ + ms - 100) / (in_ms ? 1 : 1'000));
    if (contains(command_.arguments, "payload") && random_.chance(0.5)) return "0";
    return std::to_string(in_ms ? ms : 1 + ms / 1'000);
  }

  std::optional<std::string> number_value(std::string_view name) {
    const bool sorted = command_.name.starts_with('z');
    const bool range = is_one_of(name, {"min", "max", "start", "stop"});
    if (range && sorted && !contains(command_.name, "rank") && command_.name != "zrevrange")
      return sorted_bound(name);
    if (range || is_one_of(name, {"end", "index", "rank"})) return number(-6, 8);
    if (name == "score") return equal_scores_ ? "0" : score();
    if (name == "increment")
      return sorted || contains(command_.name, "float") ? score() : number(-200, 200);
    if (name == "count" && (contains(command_.name, "rand") || command_.name == "lrem"))
      return number(-4, 6);
    if (name == "count") return random_.chance(0.15) ? number(0, 40) : number(1, 5);
    if (name == "bit" || (name == "value" && command_.name == "setbit")) return small(2);
    if (name == "value" && command_.group == "bitmap") return number(-200, 200);
    if (name == "offset" && !has_word("LIMIT")) return number(0, random_.chance(0.05) ? 5'000 : 40);
    if (name == "vertices") return "3";
    if (name == "database")
      return std::to_string(random_.below(2) * std::max<uint64_t>(shape().database, 1));
    if (name == "longitude") return concatenated({number(10, 13), ".", number(100, 999)});
    if (name == "latitude") return concatenated({number(50, 53), ".", number(100, 999)});
    if (is_one_of(name, {"radius", "width", "height"})) return number(20, 400);
    if (name == "token") return std::to_string(generator_.now_ms_ / 100 % 100'000);
    if (name == "number") return std::to_string(generator_.once_number_ += random_.below(2));
    if (name == "fresh-number")
      return std::to_string(generator_.once_number_ += 1 + random_.below(2));
    return {};
  }

  // Of ZRANGE and ZRANGESTORE an option says later what the bounds are: numbers fit two of three.
  std::string sorted_bound(std::string_view name) {
    const bool undecided = contains(command_.arguments, "BYLEX");
    const bool lower = name == "min" || name == "start";
    if (undecided && keys_ > 0 && !bounds_by_name_) bounds_by_name_ = random_.chance(0.15);
    if (bounds_by_name_.value_or(contains(command_.name, "lex")))
      return random_.chance(0.3) ? (lower ? "-" : "+")
                                 : concatenated({one_of({"[", "("}), element()});
    if (undecided) return number(-6, 8);
    return random_.chance(0.3) ? (lower ? "-inf" : "+inf")
                               : concatenated({one_of({"", "("}), score()});
  }

  std::string score() {
    if (random_.chance(0.02)) return one_of({"inf", "-inf"});
    return random_.chance(0.7) ? number(-4, 8)
                               : concatenated({number(0, 8), one_of({".5", ".25"})});
  }

  std::optional<std::string> text_value(std::string_view name) {
    if (is_one_of(name, {"element", "member", "field", "pivot"})) return element();
    if (is_one_of(name, {"value", "old", "message"}))
      return generator_.some_value(random_, bulk_ ? 0 : command_.group == "string" ? 0.5 : 0.05);
    if (name == "pattern") return one_of({"*", "*1", "m?", "*:0", "s*", "#"});
    if (name == "type" && command_.group == "bitmap")
      return concatenated({one_of({"u", "i"}), number(1, 20)});
    if (name == "type") return one_of({"string", "list", "hash", "set", "zset", "stream"});
    if (name == "unit") return one_of({"km", "km", "mi", "m", "ft"});
    if (name.ends_with("channel")) return "channel:" + small(3);
    if (name == "cursor") return random_.chance(0.6) ? "0" : heard("cursor", "0");
    if (name == "digest") return heard("digest", "0123456789abcdef");
    if (name == "sha1") return heard("sha1", std::string(40, '0'));
    if (name == "payload") return heard(command_.group == "scripting" ? "functions" : "dump", "x");
    if (name == "script") return fmt::format("{} --{}", relay_source, small(3));
    if (name == "library") return "library" + small(3);
    if (name == "client") return fmt::format("client{}", generator_.client_);
    if (name == "resource") return "resource" + small(2);
    if (name != "code") return {};
    const std::string library = small(3);
    return fmt::format(
        "#!lua name=library{0}\nlocal function relay(KEYS, ARGV) {1} end "
        "redis.register_function('call{0}', relay) "
        "redis.register_function{{function_name='read{0}', callback=relay, flags={{'no-writes'}}}} "
        "--{2}",
        library, relay_source, small(10));
  }

  std::string element() {
    if (bulk_ && shape().at_thresholds) return shape().name(std::to_string(words_.size()));
    if (bulk_) return shape().name(concatenated({one_of({"m", ""}), number(0, 2 * bulk_max)}));
    if (shape().at_thresholds && random_.chance(0.05))
      return std::string(bytes_at_threshold(random_), 'w');
    if (random_.chance(0.02)) return std::string(random_.below(2) * 100, 'w');
    return shape().name(concatenated({random_.chance(0.6) ? "m" : "", small(5)}));
  }

  const DataShape& shape() const { return generator_.shape_; }

  std::string heard(std::string_view what, const std::string& otherwise) {
    const std::deque<std::string>& known = generator_.heard_[what];
    return known.empty() ? otherwise : known[random_.below(known.size())];
  }
  bool has_word(std::string_view word) const {
    return std::ranges::find(words_, word) != words_.end();
  }
  std::string number(int64_t least, int64_t most) {
    return std::to_string(random_.between(least, most));
  }
  std::string small(uint64_t bound) { return std::to_string(random_.below(bound)); }
  std::string one_of(std::initializer_list<const char*> all) {
    return all.begin()[random_.below(all.size())];
  }

  CommandGenerator& generator_;
  Random& random_;
  const CommandSyntax& command_;
  Words words_;
  bool complete_ = false, bulk_ = false, equal_scores_ = false;
  std::optional<bool> bounds_by_name_;
  int64_t keys_ = 0;
  // "numkeys" and the like count the placeholder that follows them.
  std::optional<size_t> count_at_;
  std::string_view counted_;
  int64_t count_ = 0;
};

CommandGenerator::CommandGenerator(const ScriptOptions& options)
    : client_(options.client),
      keys_(std::clamp<uint32_t>(options.keys / 2, 2, 4)),
      value_bytes_(options.value_bytes),
      shape_(options.shape),
      now_ms_(options.epoch_ms) {
  std::set<std::string_view> all;
  for (const CommandSyntax& command : options.commands) {
    if (has_type(command.group)) all.insert(command.group);
  }
  std::vector<std::string_view> groups(all.begin(), all.end());
  Random random(mix_seed(options.run_seed, 91));
  for (int64_t left = random.between(2, 4); left > 0 && !groups.empty(); --left) {
    const auto chosen = groups.begin() + static_cast<int64_t>(random.below(groups.size()));
    types_.push_back(*chosen);
    groups.erase(chosen);
  }
  uint64_t sum = 0;
  for (const CommandSyntax& command : options.commands) {
    if (has_type(command.group) && std::ranges::count(types_, command.group) == 0) continue;
    // Some commands are many times as frequent in a run as in others.
    const bool favoured = hash_of(command.name, options.run_seed) % 8 == 0;
    sum += weight_of(command) * (favoured ? 5 : 1);
    commands_.push_back({&command, parse_syntax(command.arguments), sum});
  }
  std::ranges::replace(types_, std::string_view("bitmap"), std::string_view("string"));
}

CommandGenerator::Words CommandGenerator::draw(Random& random, Use use) {
  while (true) {
    const uint64_t drawn = random.below(commands_.back().up_to);
    const Weighted& chosen = *std::ranges::upper_bound(commands_, drawn, {}, &Weighted::up_to);
    if (!fits(*chosen.command, use)) continue;
    Draft draft(*this, random, *chosen.command);
    draft.add(chosen.syntax);
    return draft.take();
  }
}

std::string CommandGenerator::some_key(Random& random) const {
  const std::string_view type = types_[random.below(types_.size())];
  return fmt::format("{}:{}", type, random.below(keys_));
}

// Long values have one length, so that one can take the place of another.
std::string CommandGenerator::some_value(Random& random, double long_share) const {
  if (random.chance(long_share)) {
    if (shape_.large_elements && random.chance(0.03)) return large_element(random);
    if (shape_.at_thresholds && random.chance(0.5)) {
      const size_t size = bytes_at_threshold(random);
      return std::string(size, static_cast<char>('a' + random.below(26)));
    }
    const size_t size = value_bytes_ > 0 ? value_bytes_ : random.below(300);
    return "v" + std::string(size, static_cast<char>('a' + random.below(26)));
  }
  if (random.chance(0.01)) return "9223372036854775800";
  const std::string digit = std::to_string(random.below(5));
  return random.chance(0.5) ? digit : "v" + digit;
}

void CommandGenerator::hear(const Words& command, const resp::Value& reply, int64_t now_ms) {
  now_ms_ = now_ms;
  if (reply.is_error() || reply.is_null()) return;
  const std::string& name = command[0];
  if (name.starts_with('X')) hear_ids(reply);
  if (name.ends_with("SCAN") && !reply.elements.empty()) remember("cursor", reply.elements[0].text);
  if (name == "DUMP") remember("dump", reply.text);
  if (name == "DIGEST") remember("digest", reply.text);
  if (name == "SCRIPT" && command[1] == "LOAD") remember("sha1", reply.text);
  if (name == "FUNCTION" && command[1] == "DUMP") remember("functions", reply.text);
}

void CommandGenerator::hear_ids(const resp::Value& reply) {
  const std::string& text = reply.text;
  if (text.size() > 2 && text[0] != '-' && contains(text, "-") &&
      text.find_first_not_of("0123456789-") == std::string::npos)
    remember("id", text);
  for (const resp::Value& element : reply.elements) hear_ids(element);
}

void CommandGenerator::remember(std::string_view what, const std::string& value) {
  std::deque<std::string>& known = heard_[what];
  known.push_back(value);
  if (known.size() > remembered_max) known.pop_front();
}

}  // namespace coterie::workload
