// See twin_requests.h.
#include "coterie/tools/trial/shards/bare/twin_requests.h"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/read_only_requests.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"
#include "coterie/tools/trial/shards/bare/bare_log.h"
#include "coterie/tools/workload/document_commands.h"

namespace coterie::trial {

namespace {

// Its arguments are commands, each after its number of words.
constexpr std::string_view twin_script =
    "local replies, at = {}, 1 "
    "while ARGV[at] do "
    "local size = tonumber(ARGV[at]) "
    "replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + size)) "
    "at = at + size + 1 "
    "end "
    "return replies";

// In a form, # is a number below 300, % one below 3, ~ is a long text, and what follows ... is repeated.
// These values move as edits, and are too large to come with their locks.
constexpr std::string_view twin_fills = R"(
RPUSH L% ... e#; HSET H% ... f# #; SADD S% ... m#; ZADD Z% ... #.5 m#; SET T% ~ PX 9####1;
RPUSH L% # ~ #; XADD X% * ... f #; XGROUP CREATE X% g 0 MKSTREAM;
JSON.SET J% $ {"t":"~","o":{"k":1,"a":[1,2,3]}};)";
constexpr std::string_view twin_changes = R"(
LPUSH L% ... #; LPOP L% #; RPOP L% 3; LSET L% # y; LREM L% 1 e#; LINSERT L% BEFORE e# x;
LMOVE L% L% LEFT RIGHT; LMPOP 2 L% L% RIGHT COUNT 1%; SORT L% ALPHA LIMIT % # STORE L%;
SORT N% BY W* GET T* GET H*->f1 GET W*; RPUSH N% % %; SET W% #; HSET H% f# #; HDEL H% f# f#;
HPEXPIRE H% 1#0 FIELDS 2 f# f#; HPERSIST H% FIELDS 2 f# f#; SREM S% m# m#; SMOVE S% S% m#;
SINTERCARD 2 S% S% LIMIT #; SDIFFSTORE S% S% S%; SUNIONSTORE S% S% S%; ZPOPMIN Z% 9;
ZINCRBY Z% # m#; ZUNIONSTORE Z% 2 Z% S% AGGREGATE MAX; ZINTER 2 Z% Z% WITHSCORES;
ZRANGESTORE Z% Z% % #; SETRANGE T% #0 #; APPEND T% #; BITOP XOR T% T% T%; MGET T% T% T%;
MSETNX T% ~ T% #; XADD X% * n #; XADD X% * n ~; XADD X% MAXLEN 1% * n #;
XADD X% IDMP p% m# * n #; XREADGROUP GROUP g c% COUNT 2 STREAMS X0 X1 > >;
XREADGROUP GROUP g c% STREAMS X% >; XREADGROUP GROUP g c% CLAIM % COUNT 2 STREAMS X1 X2 > 0;
XREAD COUNT 2 STREAMS X0 X2 0 0; XAUTOCLAIM X% g c% 0 0 COUNT 1; XGROUP DELCONSUMER X% g c%;
XGROUP SETID X% g 0; XGROUP CREATE X% h $; XGROUP DESTROY X% h; VADD V% VALUES 2 # 1 v#;
VREM V% v#; BF.ADD B% #; PEXPIRE L% 9####1; PEXPIRE H% 9####1; PEXPIRE Z% 9####1;
PEXPIRE X% 9####1; PERSIST T%; RENAME L% L%; RENAMENX H% H%; COPY X% X% REPLACE; COPY Z% Z% DB %;
MOVE S% %; DEL L% H% T%; JSON.SET J% $.o.k# [#]; JSON.SET J% $.k# #; JSON.DEL J% $.o.k;
JSON.ARRINSERT J% $.o.a % # #; JSON.ARRPOP J% $.o.a %; JSON.STRAPPEND J% $.t "#"; SADD S% m#;
ZREM Z% m# m#; LTRIM L% % -1%;)";
constexpr std::string_view twin_reads = R"(
MGET T% W% T% W%; MGET W% W%; EXISTS L% H% S% Z%; LLEN L%; HGET H% f#; GET W%; ZCARD Z%; XLEN X%;
SINTERCARD 2 S% S%;)";
constexpr std::string_view twin_queue_forms = R"(
BLPOP Q0 Q1 0; BLPOP Q0 Q1 Q2 0; BLPOP Q0 Q1 Q2 0; BRPOP Q% Q% 0.01; BLMOVE Q% Q% LEFT RIGHT 0;
BLMPOP 0 2 Q% Q% RIGHT COUNT 1%; RPUSH Q% #; RPUSH Q% # #; RPUSH Q2 ... #; LPOP Q%; DEL Q0 Q%;)";

// Those that have this text. Each form stands between a blank and a semicolon.
std::vector<std::string_view> forms_in(std::string_view table, std::string_view text = "") {
  std::vector<std::string_view> forms;
  for (size_t end = 0; (end = table.find(';')) != table.npos; table.remove_prefix(end + 1)) {
    if (table.substr(1, end - 1).contains(text)) forms.push_back(table.substr(1, end - 1));
  }
  return forms;
}

std::vector<workload::CommandSyntax> comparable_among(
    std::span<const workload::CommandSyntax> all) {
  const std::vector<std::string_view> others = words_of(
      "spop srandmember hrandfield zrandmember randomkey scan keys object memory revision time "
      "once fence evalsha evalsha_ro fcall fcall_ro script function");
  std::vector<workload::CommandSyntax> comparable;
  std::ranges::copy_if(all, std::back_inserter(comparable), [&](const auto& one) {
    return !std::ranges::contains(others, one.name.substr(0, one.name.find('|')));
  });
  return comparable;
}

// nullptr: a connection would refuse it.
const state::CommandDefinition* admitted_command(const TwinRequests::Words& words) {
  const state::CommandDefinition* command = command_named(words);
  return command != nullptr && arity_fits(*command, words.size()) ? command : nullptr;
}

std::vector<std::string_view> args_of_words(const TwinRequests::Words& words) {
  return {words.begin() + admitted_command(words)->name_words, words.end()};
}

state::CommandClass class_of_words(const TwinRequests::Words& words) {
  return class_of_request(*admitted_command(words), args_of_words(words));
}

std::string shown_words(uint8_t db, const TwinRequests::Words& words) {
  std::string text = fmt::format("[{}]", db);
  for (const std::string& word : words | std::views::take(40)) text += " " + word.substr(0, 24);
  return text;
}

}  // namespace

TwinRequests::TwinRequests(Random& random, const workload::DataShape& shape, int64_t now_ms,
                           bool may_flush)
    : random_(random),
      commands_(comparable_among(may_flush ? data_commands() : sparing_commands())),
      database_(random.chance(0.4) ? 2 : shape.database) {
  options_.commands = commands_;
  options_.shape = shape;
  options_.shape.large_elements = false;  // they would move in hundreds of pieces
  options_.epoch_ms = now_ms;
  change_types();
}

void TwinRequests::change_types() {
  options_.run_seed = random_.next();
  generator_.emplace(options_);
}

void TwinRequests::hear(const TwinRequest& request, std::string_view reply, int64_t now_ms) {
  options_.epoch_ms = now_ms;
  const bool is_dump = parts_of_request(request.command.view()).command.name == "dump";
  // The generator takes the ids of entries from the reply of any command whose name begins with X.
  if (reply.size() < 2'000) generator_->hear({is_dump ? "DUMP" : "X"}, as_received(reply), now_ms);
}

std::string_view TwinRequests::some_form(std::string_view table, std::string_view text) {
  const std::vector<std::string_view> forms = forms_in(table, text);
  return forms[random_.below(forms.size())];
}

TwinRequests::Words TwinRequests::spell(std::string_view form) {
  const size_t dots = form.find(" ...");
  std::string line(form.substr(0, dots)), filled;
  for (uint64_t left = dots != form.npos ? 1 + random_.below(200) : 0; left > 0; --left)
    line += form.substr(dots + 4);
  for (const char sign : line) {
    filled += sign == '#'   ? std::to_string(random_.below(300))
              : sign == '%' ? std::to_string(random_.below(3))
              : sign == '~' ? std::string(3'000 + random_.below(3'000), 'x')
                            : std::string(1, sign);
  }
  const std::vector<std::string_view> words = words_of(filled);
  return {words.begin(), words.end()};
}

TwinRequests::Words TwinRequests::command(bool is_nested) {
  using Use = workload::CommandGenerator::Use;
  for (;;) {
    const uint64_t what = random_.below(100);
    Words words = what < 5    ? spell(some_form(twin_fills))
                  : what < 35 ? spell(some_form(twin_changes))
                  : what < 45 ? workload::draw_document_command(random_)
                              : generator_->draw(random_, is_nested ? Use::nested : Use::any);
    if (!std::ranges::contains(words, "TOKEN") && admitted_command(words) != nullptr) return words;
  }
}

uint8_t TwinRequests::some_database() { return random_.chance(0.05) ? 1 : database_; }

TwinRequest TwinRequests::single(const Words& words) {
  const uint8_t db = some_database();
  return {.shown = shown_words(db, words),
          .command = bare_command(db, words),
          .only_reads = class_of_words(words) == state::CommandClass::read,
          .blocks = class_of_words(words) == state::CommandClass::blocking};
}

TwinRequest TwinRequests::transaction(const std::vector<Words>& commands, const std::string& guards,
                                      const std::string& guards_of_twin) {
  std::string shown = guards.empty() ? "MULTI" : "WATCH, MULTI", queued;
  bool only_reads = guards.empty();
  for (const Words& words : commands) {
    const TwinRequest one = single(words);
    shown += ", " + one.shown;
    queued += one.command.view();
    only_reads &= state::is_read_in_transaction(*admitted_command(words), args_of_words(words));
  }
  const auto exec = [&](const std::string& own) {
    return bare_command(state::number::exec, database_,
                        {own.empty() ? state::encode_guards({}) : own, queued});
  };
  return {.shown = shown,
          .command = exec(guards),
          .of_twin = exec(guards_of_twin),
          .only_reads = only_reads,
          .is_guarded = !guards.empty()};
}

TwinRequests::Words TwinRequests::script() {
  Words words =
      random_.chance(0.7) ? Words{"EVAL", std::string(twin_script)} : Words{"FCALL", "all"};
  const uint64_t declared = random_.below(3);
  words.push_back(std::to_string(declared));
  for (uint64_t i = 0; i < declared; ++i) words.push_back(some_key());
  for (int64_t left = random_.between(1, 5); left > 0; --left) {
    const Words call = command(true);
    words.push_back(std::to_string(call.size()));
    words.append_range(call);
  }
  return words;
}

std::vector<Payload> TwinRequests::set_up() {
  std::vector<Payload> all{
      bare_command(state::number::configure, 0,
                   {"notify-keyspace-events", "EA", "stream-node-max-entries", "4"}),
      bare_command(0, {"FUNCTION", "LOAD",
                       fmt::format("#!lua name=twin\nredis.register_function('all', "
                                   "function(KEYS, ARGV) {} end)",
                                   twin_script)})};
  for (const std::string_view form : forms_in(twin_fills)) {
    for (int i = 0; i < 2; ++i) all.push_back(bare_command(database_, spell(form)));
  }
  return all;
}

TwinRequest TwinRequests::any() {
  const uint64_t what = random_.below(100);
  if (what < 15) return single(script());
  if (what < 19) {
    const std::string key = fmt::format("fenced:{}:{}", era_, random_.below(3));
    return single({"FENCE", key, std::to_string(last_number_ / 4 + random_.below(4)), "INCR", key});
  }
  std::vector<Words> commands{command(what < 30)};
  // Outside of a transaction, these may wait for other clients or meet them half way.
  const bool is_atomic =
      class_of_words(commands[0]) != state::CommandClass::blocking && commands[0][0] != "DBSIZE";
  // Under ONCE it would give its number up, which one server cannot mimic while a group is down.
  if (what < 30 && is_atomic && commands[0][0] != "ONERROR") {
    Words words{"ONCE", fmt::format("client{}", ++last_number_ / 3), std::to_string(last_number_)};
    words.append_range(what < 23 ? script() : commands[0]);
    TwinRequest request = single(words);
    request.is_repeatable = true;
    return request;
  }
  if (what < 75 && is_atomic) return single(commands[0]);
  for (uint64_t left = random_.below(5); left > 0; --left) commands.push_back(command(false));
  if (random_.chance(0.2)) commands.insert(commands.begin(), {"ONERROR", "ROLLBACK"});
  return transaction(commands);
}

TwinRequest TwinRequests::on_queues() { return single(spell(some_form(twin_queue_forms))); }

std::string TwinRequests::some_large_key() {
  const char type = "LHSZTXXJ"[random_.below(8)];
  return fmt::format("{}{}", type, random_.below(3));
}

TwinRequest TwinRequests::on_large_key(const std::string& key) {
  const std::string any_of_type = fmt::format(" {}%", key[0]);
  std::string form(some_form(random_.chance(0.15) ? twin_fills : twin_changes, any_of_type));
  return single(spell(form.replace(form.find(any_of_type) + 1, key.size(), key)));
}

TwinRequest TwinRequests::read() { return single(spell(some_form(twin_reads))); }

TwinRequest TwinRequests::on_all_keys() {
  constexpr std::string_view forms[] = {"DBSIZE", "KEYS *", "KEYS *%", "SCAN 0 COUNT 100000"};
  const Words words = spell(forms[random_.below(std::size(forms))]);
  TwinRequest request = words[0] != "SCAN" && random_.chance(0.5)
                            ? single(words)
                            : transaction({command(true), words});
  request.is_unordered = true;
  return request;
}

TwinRequest TwinRequests::guarded(const std::string& guards, const std::string& guards_of_twin) {
  return transaction({command(false), command(false)}, guards, guards_of_twin);
}

}  // namespace coterie::trial
