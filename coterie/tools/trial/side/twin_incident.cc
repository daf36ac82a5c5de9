// The incident (incidents.h) that gives the same pipelines to one server and to a sharded cluster. Each goes to some
// node on a new connection, while slots move. So only those are here whose replies do not depend on where keys are.
#include <ranges>

#include <fmt/format.h>

#include "coterie/server/state/format/slot.h"
#include "coterie/tools/trial/clients/dialogue.h"
#include "coterie/tools/trial/side/incidents.h"
#include "coterie/tools/trial/side/stage/reply_patterns.h"

namespace coterie::trial {

namespace {

// A line with a colon is only for the cluster: a change of its shards, a restart from snapshots, time for the groups
// to share their limits anew, or the beginning of moves at random.
// The tags b and c begin in group 2, and a and d in group 3.
constexpr std::string_view twin_pipelines = R"text(
ONCE early 1 INCR {a}n ; ONCE early 2 INCR {b}n ; FENCE {a}r 5 INCR {a}n ; FENCE {b}r 7 INCR {b}n
SCRIPT LOAD "return 1" ; ACL SETUSER u on nopass ~{a}* ~{b}u +@all ; COTERIE SETQUOTA q 20000 PREFIX q:
FT.CREATE i PREFIX 1 doc: SCHEMA t TEXT n NUMERIC SORTABLE g TAG
: ADD 2 RATE 0
ONCE early 1 INCR {a}n ; ONCE early 2 INCR {b}n ; FENCE {a}r 4 INCR {b}n ; FENCE {b}r 6 INCR {a}n ; MGET {a}n {b}n
EVAL "for i = 1, 500 do redis.call('hset', 'doc:{a}' .. i, 't', 'red ' .. ('fox '):rep(i % 7) .. 'w' .. i, 'n', i, 'g', i % 3) end" 1 {a}
HSET doc:{b}1 t "red red owl" n 1001 g 1 ; HSET doc:{b}2 t "owl fox w7" n 1002 g x ; HSET doc:{c}3 t red n 1003
FT.SEARCH i "red|owl" WITHSCORES SORTBY n DESC LIMIT 0 5 ; FT.SEARCH i owl WITHSCORES ; FT.SEARCH i w7 WITHSCORES
FT.SEARCH i red SORTBY n DESC LIMIT 1 4 ; FT.SEARCH i red LIMIT 0 0 ; FT.SEARCH i "@n:[499 1001]" SORTBY n NOCONTENT
FT.SEARCH i "red|fox" SORTBY n DESC LIMIT 0 600 NOCONTENT ; FT.SEARCH i * SORTBY n DESC LIMIT 0 600 NOCONTENT
FT.AGGREGATE i red GROUPBY 1 @g REDUCE SUM 1 @n AS s REDUCE COUNT 0 AS c SORTBY 2 @s ASC
MULTI ; HSET doc:{b}4 t owl n 7 ; FT.SEARCH i owl WITHSCORES ; DEL doc:{b}1 ; FT.SEARCH i "@n:[7 7]" LIMIT 0 0 ; EXEC
MULTI ; GET {a}n ; FT.SEARCH i "owl|w9" WITHSCORES SORTBY n ; EXEC
FT.ALTER i SCHEMA ADD m NUMERIC ; HSET doc:{b}4 m 1 ; HSET doc:{d}4 m 2 ; FT.ALIASADD j i
FT.DROPINDEX i DD ; DBSIZE ; FT._LIST ; FT.SEARCH j *
SET q:{b}large <x*30000> ; SET q:{b}1 x ; SET {a}large <x*10000>
: wait
SET q:{a}1 x ; MSET {a}free 1 q:{d}1 x ; RENAME {a}large q:{c} ; RENAME {a}large q:{a}
MULTI ; INCR {a}n ; INCR q:{b} ; EXEC ; MULTI ; STRLEN q:{b}large ; INCR {b}n ; INCR {a}n ; EXEC ; RENAME q:{b}large q:{d}
: ADD 1
: restart
: wait
SET q:{b}1 x ; COTERIE SETQUOTA q 90000 PREFIX q:
SET q:{b}1 x ; SET q:{a}1 x ; COTERIE SETQUOTA q 20000 PREFIX q: DB 1
SET q:{b}2 x ; SETRANGE {a}large 30000 x ; COTERIE SETQUOTA q 20000 PREFIX {a}l
: wait
SET q:{b}3 x ; SET {a}l x ; COTERIE SETQUOTA q 20000 DB 2
SET {a}l x ; SWAPDB 0 2 ; DEL q:{d} {a}large ; SWAPDB 0 2 ; SELECT 2 ; DBSIZE ; SET {b}large <x*30000>
: wait
SELECT 2 ; SET {d}1 x ; SELECT 0 ; SET {d}1 x ; MOVE {d}1 2 ; COPY {d}1 {c}1 DB 2 ; COTERIE DELQUOTA q ; SWAPDB 0 2
SELECT 9 ; SET {b}only 1 ; SCAN 0 ; DEL {b}only
: moves
EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 {a} ; EVALSHA E0E1F9FABFC9D4800C877A703B823AC0578FF8DB 1 {b}
SCRIPT FLUSH
EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 {a} ; EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 2 {a} {b}
EVAL "return 1" 1 {a}
EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 {b} ; SCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db
FUNCTION LOAD "#!lua name=x\nredis.register_function('f', function() return 1 end)" ; FCALL f 1 {a} ; FCALL f 1 {b}
FUNCTION LOAD REPLACE "#!lua name=x\nredis.register_function('f', function() return 2 end)"
FCALL f 1 {a} ; FCALL f 1 {b} ; FCALL f 2 {a} {b} ; FUNCTION DELETE x ; FCALL f 1 {b}
MULTI ; FUNCTION LOAD "#!lua name=y\nredis.register_function('g', function() return 3 end)" ; FCALL g 1 {a} ; INCR {b}n ; EXEC
FCALL g 1 {b} ; CONFIG SET list-max-listpack-size 2 stream-node-max-entries 2
<XADD {b}x 1-* f ^# ; *5><XADD {a}x 1-* f ^# ; *5>XTRIM {a}x MAXLEN ~ 2 ; XTRIM {b}x MAXLEN ~ 2
AUTH u x ; MGET {a}n {b}n ; MSET {a}u 1 {b}u 2 ; MSET {a}u 3 {b}n 3 ; DEL {a}u {b}n ; EVAL "return redis.call('get', '{b}n')" 1 {a}
ACL SETUSER u resetkeys (~{a}* +@all) (~{b}* +@all)
AUTH u x ; MSET {a}u 5 {b}u 5 ; MGET {a}u {b}u ; GET {b}n ; GET {c}n ; ONCE early 1 INCR {a}n ; ONCE mine 1 RENAME {a}u {b}u
ONCE me 1 MSET {a}o 1 {b}o 1 ; ONCE me 2 INCR {b}o ; ONCE me 3 PUBLISH {a} m ; FENCE {c}r 9 MSET {a}o 2 {d}o 2
ONCE me 2 FCALL coterie_no_such_function 0 ; ONCE me 4 FCALL coterie_no_such_function 0 ; ONCE me 5 ONERROR ROLLBACK
: PREFIX ADD q:
: REMOVE 2
ONCE me 1 MSET {a}o 1 {b}o 1 ; ONCE me 2 DECR {b}o ; ONCE me 04 INCR {a}o ; ONCE me 5 INCR {b}o ; FENCE {c}r 8 INCR {b}o
ONCE early 2 INCR {b}n ; FENCE {b}r 6 INCR {a}n ; FCALL g 1 {c} ; MGET {a}o {b}o {a}n {b}n q:{b}1 ; DBSIZE
SET {a}huge <0123456789*27000> ; COPY {a}huge {b}huge ; GETRANGE {b}huge 269990 -1 ; MGET {b}huge {a}huge
MULTI ; FLUSHALL ; RANDOMKEY ; SET {b}only 1 ; RANDOMKEY ; SCAN 0 ; KEYS * ; EXEC ; RANDOMKEY ; KEYS *
)text";

std::vector<std::string> replies_to_pipeline(Stage& stage, NodeId node, std::string_view line) {
  const Stage::Words words = unquoted_words(ReplyPatterns().filled(line));
  const Stage::Socket socket = stage.connect(node);
  socket->piece_bytes = 64u << 10;
  std::vector<std::string> replies;
  for (const auto command : std::views::split(words, std::views::single(std::string(";")))) {
    stage.write(*socket, encode_request({command.begin(), command.end()}));
    replies.emplace_back();
  }
  for (std::string& reply : replies) reply = stage.receive(*socket);
  socket->has_left = true;
  return replies;
}

void restart_from_snapshots(Stage& stage) {
  for (const NodeId node : Stage::founders) stage.expect(node, "SAVE", "OK");
  for (const NodeId node : Stage::founders) stage.restart(node);
  stage.settle();
  for (const NodeId node : Stage::founders) stage.insist(node, "DEL {a} {b} {c} {d}", "0");
}

}  // namespace

void unsharded_twin_incident(Stage& stage) {
  Stage twin(stage.random().next());
  twin.found(1);
  twin.settle();
  stage.found();
  stage.settle();
  bool moves = false;
  for (const auto range : std::views::split(twin_pipelines, '\n')) {
    const std::string_view line(range);
    const NodeId node = stage.any();
    if (line == ": moves") {
      moves = true;
    } else if (line == ": wait") {
      stage.pass(milliseconds(1'200));
    } else if (line == ": restart") {
      restart_from_snapshots(stage);
    } else if (line.starts_with(':')) {
      stage.expect(node, fmt::format("COTERIE SHARD{}", line.substr(1)), "\"{*");
      stage.insist(node, "COTERIE SHARD LIST", "*\"settled\":true*");
    } else if (!line.empty()) {
      if (moves && stage.random().chance(0.3)) {
        const uint16_t slot = state::key_slot(std::string(1, "abcd"[stage.random().below(4)]));
        stage.ask(node,
                  fmt::format("COTERIE SHARD MOVE {} {}", slot, stage.random().between(2, 4)));
      }
      const std::vector<std::string> expected = replies_to_pipeline(twin, NodeId(1), line),
                                     got = replies_to_pipeline(stage, node, line);
      for (size_t i = 0; i < got.size(); ++i) {
        stage.require(got[i] == expected[i],
                      fmt::format("command {} of `{}` gets {:.400} instead of {:.400}", i + 1, line,
                                  got[i], expected[i]));
      }
    }
  }
  stage.require(!twin.broken(), twin.broken().value_or(""));
}

}  // namespace coterie::trial
