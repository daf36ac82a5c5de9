// See known_commands.h. tests/engines/test_exported_users.py checks the names against real servers.
#include "coterie/operate/export/known_commands.h"

#include <cstdint>
#include <ranges>

namespace coterie::exporter {

namespace {

// clang-format off
constexpr std::string_view of_redis_7_0 =
    "acl acl|cat acl|deluser acl|dryrun acl|genpass acl|getuser acl|help acl|list acl|load "
    "acl|log acl|save acl|setuser acl|users acl|whoami append asking auth bgrewriteaof bgsave "
    "bitcount bitfield bitfield_ro bitop bitpos blmove blmpop blpop brpop brpoplpush bzmpop "
    "bzpopmax bzpopmin client client|caching client|getname client|getredir client|help client|id "
    "client|info client|kill client|list client|no-evict client|pause client|reply client|setname "
    "client|tracking client|trackinginfo client|unblock client|unpause cluster cluster|addslots "
    "cluster|addslotsrange cluster|bumpepoch cluster|count-failure-reports "
    "cluster|countkeysinslot cluster|delslots cluster|delslotsrange cluster|failover "
    "cluster|flushslots cluster|forget cluster|getkeysinslot cluster|help cluster|info "
    "cluster|keyslot cluster|links cluster|meet cluster|myid cluster|nodes cluster|replicas "
    "cluster|replicate cluster|reset cluster|saveconfig cluster|set-config-epoch cluster|setslot "
    "cluster|shards cluster|slaves cluster|slots command command|count command|docs "
    "command|getkeys command|getkeysandflags command|help command|info command|list config "
    "config|get config|help config|resetstat config|rewrite config|set copy dbsize debug decr "
    "decrby del discard dump echo eval eval_ro evalsha evalsha_ro exec exists expire expireat "
    "expiretime failover fcall fcall_ro flushall flushdb function function|delete function|dump "
    "function|flush function|help function|kill function|list function|load function|restore "
    "function|stats geoadd geodist geohash geopos georadius georadius_ro georadiusbymember "
    "georadiusbymember_ro geosearch geosearchstore get getbit getdel getex getrange getset hdel "
    "hello hexists hget hgetall hincrby hincrbyfloat hkeys hlen hmget hmset hrandfield hscan hset "
    "hsetnx hstrlen hvals incr incrby incrbyfloat info keys lastsave latency latency|doctor "
    "latency|graph latency|help latency|histogram latency|history latency|latest latency|reset "
    "lcs lindex linsert llen lmove lmpop lolwut lpop lpos lpush lpushx lrange lrem lset ltrim "
    "memory memory|doctor memory|help memory|malloc-stats memory|purge memory|stats memory|usage "
    "mget migrate module module|help module|list module|load module|loadex module|unload monitor "
    "move mset msetnx multi object object|encoding object|freq object|help object|idletime "
    "object|refcount persist pexpire pexpireat pexpiretime pfadd pfcount pfdebug pfmerge "
    "pfselftest ping psetex psubscribe psync pttl publish pubsub pubsub|channels pubsub|help "
    "pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub punsubscribe quit "
    "randomkey readonly readwrite rename renamenx replconf replicaof reset restore restore-asking "
    "role rpop rpoplpush rpush rpushx sadd save scan scard script script|debug script|exists "
    "script|flush script|help script|kill script|load sdiff sdiffstore select set setbit setex "
    "setnx setrange shutdown sinter sintercard sinterstore sismember slaveof slowlog slowlog|get "
    "slowlog|help slowlog|len slowlog|reset smembers smismember smove sort sort_ro spop spublish "
    "srandmember srem sscan ssubscribe strlen subscribe substr sunion sunionstore sunsubscribe "
    "swapdb sync time touch ttl type unlink unsubscribe unwatch wait watch xack xadd xautoclaim "
    "xclaim xdel xgroup xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy "
    "xgroup|help xgroup|setid xinfo xinfo|consumers xinfo|groups xinfo|help xinfo|stream xlen "
    "xpending xrange xread xreadgroup xrevrange xsetid xtrim zadd zcard zcount zdiff zdiffstore "
    "zincrby zinter zintercard zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember "
    "zrange zrangebylex zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank "
    "zremrangebyscore zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion "
    "zunionstore";
// Of the JSON modules of both.
constexpr std::string_view of_documents =
    "json.arrappend json.arrindex json.arrinsert json.arrlen json.arrpop json.arrtrim json.clear "
    "json.del json.forget json.get json.mget json.numincrby json.nummultby json.objkeys json.objlen "
    "json.resp json.set json.strappend json.strlen json.toggle json.type";

struct Addition {
  std::string_view redis, valkey;  // the first releases that have them. Empty: none has
  std::string_view names;
};
constexpr Addition additions[] = {
    {"redis-7.2", "valkey-7.2", "client|no-touch client|setinfo cluster|myshardid waitaof"},
    {"redis-7.4", "valkey-9.0",
     "hexpire hexpireat hexpiretime hpersist hpexpire hpexpireat hpexpiretime hpttl httl"},
    {"redis-8.0", "valkey-9.0", "hgetex hsetex"},
    {"redis-8.0", "valkey-9.1", "hgetdel"},
    {"redis-8.0", "", "vadd vcard vdim vemb vgetattr vinfo vlinks vrandmember vrem vsetattr vsim"},
    {"redis-8.2", "", "vismember xackdel xdelex"},
    {"redis-8.4", "", "delex digest vrange"},
    {"redis-8.4", "valkey-9.1", "msetex"},
    {"redis-8.6", "", "hotkeys hotkeys|get hotkeys|reset hotkeys|start hotkeys|stop xcfgset"},
    {"redis-8.8", "", "hotkeys|help increx xidmprecord xnack"},
    {"", "valkey-8.0", "client|capa script|show"},
    {"", "valkey-9.0", "delifeq"}};
// clang-format on

// By the layout of Target::number(), which is format.
bool is_at_least(state::rdb::Target target, std::string_view release) {
  const auto first = state::rdb::Target::parse(release);
  return first && static_cast<uint8_t>(first->number()) == static_cast<uint8_t>(target.number()) &&
         target.number() >> 16 >= first->number() >> 16;
}

}  // namespace

std::set<std::string_view> commands_known_to(state::rdb::Target target) {
  std::set<std::string_view> known;
  const auto add = [&](std::string_view names) {
    for (const auto name : std::views::split(names, ' ')) known.emplace(name);
  };
  add(of_redis_7_0);
  for (const Addition& one : additions) {
    if (is_at_least(target, one.redis) || is_at_least(target, one.valkey)) add(one.names);
  }
  if (target.has_documents()) add(of_documents);
  if (target.has_documents() && is_at_least(target, "redis-8.0")) add("json.merge json.mset");
  return known;
}

}  // namespace coterie::exporter
