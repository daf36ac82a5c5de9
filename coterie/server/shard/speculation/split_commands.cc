// See split_commands.h.
#include "coterie/server/shard/speculation/split_commands.h"

#include <algorithm>
#include <cmath>

#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::shard {

namespace {

using state::CommandDefinition;
using state::same_word;
using state::Split;
using PartWords = std::vector<std::string_view>;

// A command whose keys are one run of its arguments.
struct KeyRun {
  const CommandDefinition& command;
  Args args;
  state::ArgumentRun run = state::keys_of_request(command, args).keys[0];

  std::string_view key(size_t i) const { return args[run.first + i * run.step]; }
  // The same command with only this key.
  PartWords only(size_t i) const {
    PartWords words{command.name};
    words.insert(words.end(), args.begin(), args.begin() + static_cast<ptrdiff_t>(run.first));
    if (command.keys[0].counted) words.back() = "1";
    const Args own = args.subspan(run.first + i * run.step, run.step);
    const Args rest = args.subspan(run.first + run.count * run.step);
    words.insert(words.end(), own.begin(), own.end());
    words.insert(words.end(), rest.begin(), rest.end());
    return words;
  }
};

Reply sum_of_parts(const KeyRun& keys, const RunPart& run) {
  int64_t sum = 0;
  for (size_t i = 0; i < keys.run.count; ++i) {
    Reply reply = run(keys.only(i));
    if (is_error(reply)) return reply;
    sum += leading_number(reply);
  }
  return reply_integer(sum);
}

Reply array_of_parts(const KeyRun& keys, const RunPart& run) {
  ReplyBuilder whole;
  whole.array(keys.run.count);
  for (size_t i = 0; i < keys.run.count; ++i) {
    Reply reply = run(keys.only(i));
    if (is_error(reply)) return reply;
    whole.raw(after_first_line(reply));
  }
  return whole.take();
}

Reply set_pairs(Args args, bool only_if_absent, const RunPart& run) {
  bool any_exists = false;
  for (size_t i = 0; only_if_absent && i < args.size(); i += 2)
    any_exists |= leading_number(run({"exists", args[i]})) > 0;
  if (any_exists) return reply_integer(0);
  for (size_t i = 0; i < args.size(); i += 2) {
    if (Reply reply = run({"mset", args[i], args[i + 1]}); is_error(reply)) return reply;
  }
  return only_if_absent ? reply_integer(1) : reply_ok();
}

Reply first_pop(const KeyRun& keys, const RunPart& run) {
  Reply reply;
  for (size_t i = 0; i < keys.run.count && (i == 0 || is_null(reply)); ++i)
    reply = run(keys.only(i));
  return reply;
}

Reply move_element(const CommandDefinition& command, Args args, const RunPart& run) {
  const bool has_ends = args.size() >= 4;
  const std::string_view from_end = has_ends ? args[2] : "right";
  const std::string_view to_end = has_ends ? args[3] : "left";
  // The timeout is only checked here.
  const std::string_view timeout = command.has(state::flag_blocking) ? args.back() : "0";
  const auto is_end = [](std::string_view end) {
    return same_word(end, "left") || same_word(end, "right");
  };
  // With one key the command itself finds what is wrong, or that there is nothing to move.
  const auto within_source = [&] {
    PartWords words{command.name, args[0], args[0]};
    words.insert(words.end(), args.begin() + 2, args.end());
    return run(words);
  };
  if (!is_end(from_end) || !is_end(to_end)) return within_source();
  if (is_error(run({"llen", args[1]}))) {  // a pop from it gives the error, or that of the timeout
    if (leading_number(run({"llen", args[0]})) == 0) return within_source();
    return run({"blpop", args[1], timeout});
  }
  Reply popped = run({same_word(from_end, "left") ? "blpop" : "brpop", args[0], timeout});
  if (is_error(popped)) return popped;
  ReplyBuilder reply;
  if (is_null(popped)) return within_source();
  const std::string_view element = bulk_strings(popped).back();
  run({same_word(to_end, "left") ? "lpush" : "rpush", args[1], element});
  reply.bulk(element);
  return reply.take();
}

Reply move_member(Args args, const RunPart& run) {
  if (Reply target = run({"scard", args[1]}); is_error(target))
    return run({"exists", args[0]}) == reply_integer(0) ? reply_integer(0) : target;
  Reply removed = run({"srem", args[0], args[2]});
  if (removed == reply_integer(1)) run({"sadd", args[1], args[2]});
  return removed;
}

PartWords only_stream(const KeyRun& keys, size_t i) {
  PartWords words{keys.command.name};
  const Args options = keys.args.first(keys.run.first);
  words.insert(words.end(), options.begin(), options.end());
  words.insert(words.end(), {keys.key(i), keys.key(keys.run.count + i)});
  return words;
}

// XREADGROUP must deliver nothing if one of its streams is wrong, so such a stream is read first.
std::optional<size_t> faulty_stream(const KeyRun& keys, const RunPart& run) {
  const auto group = std::ranges::find_if(
      keys.args, [](std::string_view word) { return same_word(word, "group"); });
  if (keys.args.end() - group < 2) return std::nullopt;
  for (size_t i = 0; i < keys.run.count; ++i) {
    const std::string_view id = keys.key(keys.run.count + i);
    if (is_error(run({"xpending", keys.key(i), group[1], id == ">" ? "-" : id, "+", "0"})) ||
        id == "-" || id == "+" || id.starts_with('('))
      return i;
  }
  return std::nullopt;
}

PartWords without_claim(PartWords words) {
  for (auto at = words.begin() + 1; words.end() - at > 3 && !same_word(*at, "streams");) {
    const int length = same_word(*at, "group") ? 3 : same_word(*at, "noack") ? 1 : 2;
    at = same_word(*at, "claim") ? words.erase(at, at + length) : at + length;
  }
  return words;
}

Reply read_streams(const KeyRun& keys, const RunPart& run) {
  if (keys.command.has(state::flag_write)) {
    if (const auto faulty = faulty_stream(keys, run)) return run(only_stream(keys, *faulty));
  }
  std::vector<Reply> found;
  Reply reply;
  bool may_claim = true;  // as in Redis, until the history of a stream is asked for
  for (size_t i = 0; i < keys.run.count; ++i) {
    reply = run(may_claim ? only_stream(keys, i) : without_claim(only_stream(keys, i)));
    may_claim = may_claim && keys.key(keys.run.count + i) == ">";
    if (is_error(reply)) return reply;
    if (!is_null(reply)) found.push_back(reply);
  }
  if (found.empty()) return reply;
  ReplyBuilder whole;
  whole.nested_map(found.size());
  for (const Reply& one : found) whole.raw(after_first_line(one));
  return whole.take();
}

}  // namespace

std::optional<Reply> run_in_parts(const CommandDefinition& command, Args args, const RunPart& run) {
  const KeyRun keys{command, args};
  const Split split = command.split;
  if (split == Split::sum) return sum_of_parts(keys, run);
  if (split == Split::array) return array_of_parts(keys, run);
  if ((split == Split::pairs || split == Split::pairs_if_absent) && args.size() % 2 == 0)
    return set_pairs(args, split == Split::pairs_if_absent, run);
  if (split == Split::first_pop) return first_pop(keys, run);
  if (split == Split::move_element) return move_element(command, args, run);
  if (split == Split::move_member) return move_member(args, run);
  if (split == Split::streams && keys.run.first + 2 * keys.run.count == args.size())
    return read_streams(keys, run);
  return std::nullopt;
}

std::vector<std::string> keys_of_sort_patterns(Args args, Args elements) {
  std::vector<std::string> keys;
  for (size_t i = 1; i + 1 < args.size(); ++i) {
    const bool has_pattern = same_word(args[i], "by") || same_word(args[i], "get");
    i += same_word(args[i], "limit") ? 2 : has_pattern || same_word(args[i], "store") ? 1 : 0;
    const size_t star = has_pattern ? args[i].find('*') : std::string_view::npos;
    if (star == std::string_view::npos) continue;
    std::string_view suffix = args[i].substr(star + 1);
    if (const size_t arrow = suffix.find("->"); arrow != suffix.npos && arrow + 2 < suffix.size())
      suffix = suffix.substr(0, arrow);
    for (const std::string_view element : elements)
      keys.push_back(std::string(args[i].substr(0, star)).append(element).append(suffix));
  }
  return keys;
}

int64_t blocking_timeout_ms(const CommandDefinition& command, Args args) {
  constexpr double longest_ms = 1e12;  // thirty years, which a Duration can hold
  if (command.split == Split::streams) {
    int64_t timeout_ms = 0;
    for (size_t at = 0; at + 1 < args.size() && !same_word(args[at], "streams");) {
      if (same_word(args[at], "block")) timeout_ms = state::parse_integer(args[at + 1]).value_or(0);
      at += same_word(args[at], "group") ? 3 : same_word(args[at], "noack") ? 1 : 2;
    }
    return std::min(timeout_ms, static_cast<int64_t>(longest_ms));
  }
  // The timeout stands before a counted list of keys, and after any other.
  const std::string_view text = command.keys[0].counted ? args[0] : args.back();
  const double seconds = state::parse_double(text).value_or(0);
  return static_cast<int64_t>(std::min(std::ceil(seconds * 1'000), longest_ms));
}

std::vector<std::string> with_fixed_stream_ids(const CommandDefinition& command, Args args,
                                               const RunPart& run) {
  if (command.split != Split::streams || command.has(state::flag_write)) return {};
  const KeyRun keys{command, args};
  std::vector<std::string> fixed;
  for (size_t i = 0; i < keys.run.count; ++i) {
    const size_t at = keys.run.first + keys.run.count + i;
    if (args[at] != "$") continue;
    if (fixed.empty()) fixed.assign(args.begin(), args.end());
    const Reply last = run({"xrevrange", keys.key(i), "+", "-", "COUNT", "1"});
    const std::vector<std::string_view> words = bulk_strings(last);
    fixed[at] = words.empty() ? "0-0" : words[0];
  }
  return fixed;
}

}  // namespace coterie::shard
