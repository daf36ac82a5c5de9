// See drawn_requests.h.
#include "coterie/tools/trial/lone/drawn_requests.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"
#include "coterie/tools/workload/document_commands.h"
#include "coterie/tools/workload/model_call.h"

namespace coterie::trial::lone {

namespace {

using Use = workload::CommandGenerator::Use;

// The first word is the type of the key, which follows the command's name or stands for @. What follows ... is
// repeated. # is a number up to the size of a large key, % a digit, ~ a long text, ! a rising number and ^ a
// recent one.
constexpr std::string_view write_patterns[] = {
    "list RPUSH ... #",
    "list LPUSH ... m#",
    "list LSET # ~",
    "list LINSERT AFTER # m#",
    "list LREM -% #",
    "list LTRIM % -1%",
    "list LPOP 7%",
    "hash HSET ... m# #",
    "hash HSET m# ~",
    "hash HDEL m# m# m#",
    "hash HPEXPIRE 1#0 FIELDS 3 m# m# m1%",
    "hash HSETEX PX 1%%% FIELDS 2 m# # m# ~",
    "hash HPERSIST FIELDS 2 m# m1%",
    "set SADD ... m#",
    "set SADD ... #",
    "set SREM m# m# #",
    "set SPOP 1%",
    "sorted-set ZADD ... # m#",
    "sorted-set ZADD ... -#.5 #",
    "sorted-set ZREM m# m# #",
    "sorted-set ZINCRBY # m#",
    "sorted-set ZREMRANGEBYRANK 1% 2%",
    "geo GEOADD ... 1%.# 5%.# m#",
    "hyperloglog PFADD ... #%",
    "string SETRANGE #% ~",
    "string APPEND ~",
    "stream XADD * f ~",
    "stream XADD * f ~ g -#%%",
    "stream XADD IDMP p% ! * f ~",
    "stream XADD MAXLEN 2% * f ~",
    "stream XREADGROUP GROUP g0 c% COUNT % STREAMS @ >",
    "stream XGROUP CREATE @ g0 0 MKSTREAM",
    "stream XAUTOCLAIM g0 c% 0 0 COUNT 2",
    "queue XADD ! f ~",
    "queue XADD ! f ~ g %",
    "queue XADD MAXLEN 1% ! f ~",
    "queue XGROUP CREATE @ g 0 MKSTREAM",
    "queue XREADGROUP GROUP g c% COUNT 9 STREAMS @ >",
    "queue XAUTOCLAIM g c% 0 0 COUNT 3",
    "queue XCLAIM g c% 0 ^ ^",
    "queue XACK g ^ ^",
    "queue XDELEX DELREF IDS 1 ^",
    "queue XGROUP DELCONSUMER @ g c%",
    "any PEXPIRE 9%%%%",
    "any PERSIST",
    "vectors VADD VALUES 3 % -% 1 v#",
    "vectors VADD VALUES 3 -% 7 % v# SETATTR {\"n\":#}",
    "vectors VREM v#",
    "exact VADD VALUES 2 % -1% v# NOQUANT SETATTR {\"n\":\"~\"}",
    "signs VADD VALUES 3 1% -1% 1 v# BIN",
    "filter BF.MADD % ... #%",  // the model knows a filter only by the digits in it
    "filter BF.ADD %",
    "filter DEL"};
constexpr std::string_view read_patterns[] = {"list LINDEX -#",
                                              "list LRANGE # -#",
                                              "list LPOS # RANK -1 COUNT 0",
                                              "hash HMGET m# m# m#",
                                              "set SMISMEMBER m# # m#",
                                              "sorted-set ZREVRANGEBYSCORE (# -# LIMIT 1% 1%",
                                              "sorted-set ZRANGEBYSCORE -# (# LIMIT 1% 1%",
                                              "sorted-set ZREVRANGE # -#",
                                              "sorted-set ZRANK m#"};

// The model takes such a command, once it has waited, for one that is served from all its keys.
bool names_stream_twice(const Words& words) {
  const auto keys = std::ranges::find(words, "STREAMS");
  return std::ranges::any_of(keys, words.end(), [&](const std::string& word) {
    return word.contains(':') && std::count(keys, words.end(), word) > 1;
  });
}

workload::ScriptOptions options_of_lone_run(uint64_t seed) {
  workload::ScriptOptions options;
  options.commands = data_commands();
  options.run_seed = seed;
  options.epoch_ms = first_ms;
  options.keys = 4;
  if (seed % 2 == 0) options.shape = workload::draw_data_shape(seed);
  options.shape.large_elements &= seed % 8 == 0;  // they take long
  return options;
}

std::string draw_steady_type(Random& random) {
  constexpr const char* types[] = {"queue", "queue", "sorted-set", "sorted-set", "list",
                                   "list",  "hash",  "set",        "string"};
  return types[random.below(std::size(types))];
}

uint64_t draw_large_size(Random& random) {
  constexpr uint64_t sizes[] = {6, 6, 40, 150, 150, 300, 600, 2'500};
  return sizes[random.below(std::size(sizes))];
}

}  // namespace

DrawnRequests::DrawnRequests(uint64_t seed)
    : random_(seed),
      options_(options_of_lone_run(random_.next())),
      elements_(draw_large_size(random_)),
      has_modules_(random_.chance(0.4)),
      steady_type_(draw_steady_type(random_)) {}

std::string DrawnRequests::next() {
  if (random_.chance(0.02)) db_ = db_ == 0 ? std::max<size_t>(options_.shape.database, 1) : 0;
  if (db_ != 0 && random_.chance(0.05)) db_ = 0;
  if (random_.chance(0.015)) return setting();
  if (!random_.chance(0.06)) return request_of(command(Use::any), db_);
  std::string queued = random_.chance(0.6) ? request_of({"ONERROR", "ROLLBACK"}) : "";
  for (int64_t left = random_.between(1, 5); left > 0; --left)
    queued += request_of(command(Use::queued), db_);
  if (random_.chance(0.4)) queued += request_of({"LSET", "absent", "0", "x"}, db_);
  return internal_request(state::number::exec, {state::encode_guards({}), queued});
}

Words DrawnRequests::next_read() {
  Words words =
      random_.chance(elements_ < 100 ? 0.05 : 0.3) ? from_pattern(read_patterns) : Words();
  if (!words.empty()) return words;
  words = generator_.draw(random_, Use::reading);
  scale_numbers(words);
  return words;
}

Words DrawnRequests::command(Use use) {
  if (has_modules_ && random_.chance(0.04)) return workload::draw_document_command(random_);
  Words words = random_.chance(0.35) ? from_pattern(write_patterns) : Words();
  if (!words.empty()) return words;
  while (words.empty() || names_stream_twice(words)) words = generator_.draw(random_, use);
  scale_numbers(words);
  return words;
}

Words DrawnRequests::from_pattern(std::span<const std::string_view> patterns) {
  std::string key = generator_.some_key(random_);
  std::string type = key.substr(0, key.find(':'));
  if (db_ == 0 && random_.chance(0.5)) {
    type = steady_type_;
    key = "steady:0";
  } else if (has_modules_ && random_.chance(0.6)) {
    constexpr const char* types[] = {"vectors", "vectors", "exact", "signs", "filter"};
    type = types[random_.below(std::size(types))];
    key = std::string(workload::model::free_form_prefix) + type;
  }
  if (random_.chance(0.1)) type = "any";
  std::vector<std::string_view> fitting;
  for (const std::string_view pattern : patterns) {
    if (pattern.starts_with(type + " ")) fitting.push_back(pattern.substr(type.size() + 1));
  }
  if (fitting.empty()) return {};
  const std::string_view pattern = fitting[random_.below(fitting.size())];
  const size_t dots = pattern.find("...");
  std::string line(pattern.substr(0, dots)), filled;
  if (!line.contains('@')) line.insert(std::min(line.find(' '), line.size()), " @");
  for (uint64_t left = dots == pattern.npos ? 0 : 1 + random_.below(elements_); left > 0; --left)
    line += pattern.substr(dots + 3);
  for (const char sign : line) {
    if (sign == '#' || sign == '%') {
      filled += std::to_string(random_.below(sign == '#' ? elements_ : 10));
    } else if (sign == '^') {
      filled += std::to_string(last_id_ - random_.below(std::min<uint64_t>(last_id_, 8) + 1));
    } else if (sign == '~') {
      filled += fmt::format("v{:x<{}}", ++texts_, 1 + random_.below(300));
    } else {
      filled += sign == '@' ? key : sign == '!' ? std::to_string(++last_id_) : std::string(1, sign);
    }
  }
  const std::vector<std::string_view> words = words_of(filled);
  return {words.begin(), words.end()};
}

// Not those that count the arguments.
void DrawnRequests::scale_numbers(Words& words) {
  const state::CommandDefinition* known = state::find_command(words[0]);
  if (elements_ < 100 || known == nullptr || known->arguments.contains("num") ||
      (known->family != state::Family::list && known->family != state::Family::sorted_set &&
       known->family != state::Family::set))
    return;
  for (std::string& word : words) {
    const auto number = workload::model::to_integer(word);
    if (number && *number > -10 && *number < 10 && random_.chance(0.5))
      word = std::to_string(*number * random_.between(1, static_cast<int64_t>(elements_ / 12)));
  }
}

std::string DrawnRequests::setting() {
  if (random_.chance(0.5))
    return internal_request(state::number::configure, {"notify-keyspace-events", "KA"});
  return internal_request(state::number::configure,
                          {"stream-node-max-entries", std::to_string(random_.between(2, 10)),
                           "hll-sparse-max-bytes", std::to_string(random_.between(30, 300))});
}

void DrawnRequests::hear(std::string_view request, std::string_view reply, int64_t now_ms) {
  const state::CommandView view = state::CommandView::trusted(request);
  std::string name(state::command_by_number(view.command())->name);
  for (char& letter : name) {
    if (letter >= 'a' && letter <= 'z') letter = static_cast<char>(letter - 'a' + 'A');
  }
  const size_t bar = name.find('|');
  generator_.hear({name.substr(0, bar), name.substr(bar + 1)}, as_received(reply), now_ms);
}

}  // namespace coterie::trial::lone
