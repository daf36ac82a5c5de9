// A client that sends commands for which no checker has a model, on keys of its own. Their replies
// are not judged, but for errors. What counts is that all replicas come to the same state, whether
// by the log or by a snapshot.
#include <algorithm>
#include <deque>

#include "coterie/tools/workload/conversation.h"
#include "coterie/tools/workload/scripts.h"

namespace coterie::workload {

namespace {

// Each is a conversation. A semicolon parts commands and a space words; `%` is a random digit, `?`
// a random type, `|` a space within a word, and the word `@` the reply to the command before.
// A new option follows a new command, which ends the conversation while its level is not reached.
constexpr std::string_view patterns[] = {
    "MSETEX 2 m:text0 a%%b m:text1 %a%b PX 1%%%;LCS m:text0 m:text1 IDX",
    "DELEX m:text0 IFEQ %;SET m:text0 % IFNE %",
    "SETRANGE m:text1 % %%;BITFIELD m:text1 INCRBY u5 1% %;BITOP XOR m:text0 m:text0 m:text1",
    "INCRBYFLOAT m:number 0.%%;GETEX m:number PX 1%%%",
    "PFADD m:log0 %%% %%% %%%;PFMERGE m:log1 m:log0;PFCOUNT m:log1",
    "GEOADD m:geo0 1%.%% 5%.%% p%;GEODIST m:geo0 p% p%",
    "GEOSEARCHSTORE m:geo1 m:geo0 FROMLONLAT 15 55 BYRADIUS 3%% km STOREDIST",
    "HSET m:hash0 f% % f% %;HPEXPIRE m:hash0 1%%% FIELDS 2 f% f%;HPERSIST m:hash0 FIELDS 1 f%",
    "HSETEX m:hash1 PX 1%% FIELDS 1 f% %;HGETEX m:hash1 PX 1%%% FIELDS 1 f%",
    "HINCRBYFLOAT m:hash0 f% 0.%;HGETDEL m:hash0 FIELDS 1 f%",
    "SADD m:set0 %% %%;SPOP m:set0;SUNIONSTORE m:set1 m:set0 m:set1",
    "SORT m:set0 BY nosort LIMIT 0 % STORE m:list0;SORT m:list0 DESC STORE m:list1",
    "BLMOVE m:list0 m:list1 LEFT RIGHT 0.05;LMPOP 1 m:list1 LEFT COUNT 2",
    "ZINCRBY m:sorted0 0.% m%%;ZUNIONSTORE m:sorted1 2 m:sorted0 m:geo1 WEIGHTS 0.% 2",
    "ZRANGESTORE m:sorted1 m:sorted0 0 %;BZMPOP 0.05 1 m:sorted1 MAX COUNT 2",
    "XADD m:stream0 MAXLEN ~ 1% * f %;XADD m:stream0 IDMPAUTO p * f% %;XDEL m:stream0 @",
    "XADD m:stream0 MAXLEN 1% * f %;XGROUP CREATE m:stream0 g 0 MKSTREAM",
    "XREADGROUP GROUP g c% BLOCK 50 STREAMS m:stream0 >;XAUTOCLAIM m:stream0 g c% 1%% - COUNT 2",
    "DUMP m:?0;RESTORE m:copy% 0 @ REPLACE",
    "COPY m:?0 m:copy% REPLACE;MOVE m:copy% 1;SWAPDB 1 2",
    "PEXPIRE m:?0 1%%%",
    "MULTI;OBJECT ENCODING m:?0;MEMORY USAGE m:?0;SRANDMEMBER m:set0;RANDOMKEY;TIME;EXEC",
    "MULTI;ONERROR ROLLBACK;SADD m:set0 %%;XADD m:stream0 * f %;HLEN m:?0;EXEC",
    "EVAL return|redis.call('SET',KEYS[1],math.random()..tostring({})) 1 m:lua",
    "EVAL return|cjson.encode({a=1,[ARGV[1]]=redis.call('SPOP',KEYS[1])}) 1 m:set1 %%",
    "FUNCTION LOAD REPLACE #!lua|name=m\nredis.register_function('f',function()|return|%|end)",
    "FCALL f 0",
    "CONFIG SET stream-node-max-entries 1% hll-sparse-max-bytes 1%%",
    "CONFIG SET notify-keyspace-events KEA;SPUBLISH m:channel %",
};
constexpr std::string_view types[] = {"text", "log",  "geo",    "hash",
                                      "set",  "list", "sorted", "stream"};

// What depends on the commands that came before. After these a transaction goes on to its end.
constexpr std::string_view expected_errors[] = {"BUSYGROUP",
                                                "NOGROUP",
                                                "EXECABORT",
                                                "TRYAGAIN",
                                                "ERR Function not found",
                                                "ERR the script was stopped"};

class Mixed final : public Conversation {
 public:
  using Conversation::Conversation;

 protected:
  Words begin() override {
    commands_ = {{""}};
    for (const char letter : patterns[random().below(std::size(patterns))]) add(letter);
    return commands_.front();
  }

  Words heard(const Heard& heard) override {
    commands_.pop_front();
    if (commands_.empty() || heard.outcome != checker::Outcome::ok) return {};
    Words& next = commands_.front();
    const auto reply = std::ranges::find(next, "@");
    if (reply == next.end()) return next;
    *reply = heard.value.text;
    return heard.value.is_null() ? Words() : next;
  }

  bool expects_error(std::string_view error) const override {
    return std::ranges::any_of(expected_errors,
                               [&](auto start) { return error.starts_with(start); });
  }
  bool same_connection() const override { return true; }

 private:
  void add(char letter) {
    std::string& word = commands_.back().back();
    if (letter == ';') {
      commands_.push_back({""});
    } else if (letter == ' ') {
      commands_.back().emplace_back();
    } else if (letter == '%') {
      word += std::to_string(random().below(10));
    } else if (letter == '?') {
      word += types[random().below(std::size(types))];
    } else {
      word += letter == '|' ? ' ' : letter;
    }
  }

  std::deque<Words> commands_;  // the first is under way
};

}  // namespace

std::unique_ptr<Script> mixed_script(const ScriptOptions& options) {
  return std::make_unique<Mixed>(options);
}

}  // namespace coterie::workload
