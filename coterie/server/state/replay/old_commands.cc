// See old_commands.h.
#include "coterie/server/state/replay/old_commands.h"

#include <algorithm>
#include <map>
#include <utility>

#include "coterie/base/features.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state::replay {

namespace {

// The commands that each level added. Level 1 had all others.
constexpr std::pair<uint16_t, std::string_view> added_commands[] = {
    {3,
     "getex msetnx incrbyfloat getrange substr setrange setbit getbit bitcount bitpos bitop "
     "bitfield bitfield_ro copy touch move linsert lpos lmove rpoplpush lmpop blmove "
     "brpoplpush blmpop hstrlen hincrbyfloat hrandfield hscan spop srandmember smove sscan "
     "sinter sinterstore sintercard sunion sunionstore sdiff sdiffstore zadd zincrby zrem "
     "zcard zscore zmscore zrank zrevrank zpopmin zpopmax zrandmember zscan zrange zrangestore "
     "zrevrange zrangebyscore zrevrangebyscore zrangebylex zrevrangebylex zremrangebyrank "
     "zremrangebyscore zremrangebylex zcount zlexcount zunion zinter zdiff zunionstore "
     "zinterstore zdiffstore zintercard bzpopmin bzpopmax zmpop bzmpop time"},
    {4,
     "configure configure-at-start evict out-of-memory lcs digest delex msetex sort sort_ro "
     "dump restore restore-asking swapdb object object|encoding object|refcount object|freq "
     "object|idletime hexpire hpexpire hexpireat hpexpireat httl hpttl hexpiretime "
     "hpexpiretime hpersist hgetex hsetex hgetdel xadd xlen xrange xrevrange xdel xtrim xsetid "
     "xcfgset xread xreadgroup xack xclaim xautoclaim xpending xgroup xgroup|create "
     "xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid xinfo "
     "xinfo|consumers xinfo|groups xinfo|stream spublish memory memory|usage eval evalsha "
     "eval_ro evalsha_ro fcall fcall_ro script script|exists script|flush script|kill "
     "script|load function function|delete function|dump function|flush function|kill "
     "function|list function|load function|restore function|stats onerror pfadd pfcount "
     "pfmerge pfdebug geoadd geopos geohash geodist geosearch geosearchstore georadius "
     "georadius_ro georadiusbymember georadiusbymember_ro"},
    {5,
     "memory-ceiling skip-revisions count-subscribers drop-subscribers increx xdelex xackdel "
     "xnack xidmprecord script|show"},
    {6, "change-users change-limits"},
    {7, "change-drains apply-eventual record-backup import"},
    {8,
     "json.get json.mget json.type json.strlen json.arrlen json.objlen json.objkeys json.resp "
     "json.debug json.debug|memory json.set json.mset json.merge json.del json.forget "
     "json.clear json.toggle json.numincrby json.nummultby json.strappend json.arrappend "
     "json.arrinsert json.arrpop json.arrtrim json.arrindex feed feed|create feed|drop "
     "feed|read feed|info feed|list view view|open view|scan view|get view|renew view|close "
     "view|list view|info"},
    {9, "routed shard-operation rehearse key-usage keys-in-slot"},
    {10, "accept-offer ask-time-reset reset-time"},
    {11, "json.numpowby"},
    {13,
     "deliver-eventual mark-eventual import-record staging read-part trial room-report "
     "control-recovered probe-group change-prefixes"},
    {14, "set-tiering"},
    {16,
     "ft.create ft.alter ft.dropindex ft.aliasadd ft.aliasupdate ft.aliasdel ft._list "
     "ft.search ft.aggregate ft.info search-part delete-documents forget-index search-copy "
     "bf.reserve bf.add bf.madd bf.insert bf.exists bf.mexists bf.card bf.info vadd vrem "
     "vsetattr vsim vemb vgetattr vismember vlinks vcard vdim vinfo vrandmember vrange"},
    {18,
     "follower-mark ask-erasure release-replies standby-catalog standby-names standby-revision "
     "standby-filter script-verdict ft.tagvals ft.hybrid limit-rewrites stop-calls "
     "expire-hashes"},
};

// A pattern is a sequence of keywords. `_` stands for any word, `#` for a number of keys and those keys,
// and `%` for one word per key.
struct AddedOptions {
  Old feature;
  std::string_view commands;
  std::string_view head;     // the pattern of the arguments before the options
  std::string_view earlier;  // the patterns of the older options, between commas
  std::string_view added;    // keywords
};

constexpr std::string_view geo_options =
    "FROMMEMBER _,FROMLONLAT _ _,BYRADIUS _ _,BYBOX _ _ _,COUNT _,ANY,ASC,DESC,WITHDIST,WITHHASH,"
    "WITHCOORD,STOREDIST";
constexpr std::string_view union_options = "WEIGHTS %,WITHSCORES,AGGREGATE,SUM,MIN,MAX";

constexpr AddedOptions added_options[] = {
    {Old::set_digests, "set", "_ _", "NX,XX,GET,TOKEN,KEEPTTL,IFEQ _,EX _,PX _,EXAT _,PXAT _",
     "IFNE IFDEQ IFDNE"},
    {Old::hscan_novalues, "hscan", "_ _", "MATCH _,COUNT _", "NOVALUES"},
    {Old::zscan_noscores, "zscan", "_ _", "MATCH _,COUNT _", "NOSCORES"},
    {Old::more_bit_operations, "bitop", "", "", "DIFF DIFF1 ANDOR ONE"},
    {Old::aggregate_count, "zunion zinter", "#", union_options, "COUNT"},
    {Old::aggregate_count, "zunionstore zinterstore", "_ #", union_options, "COUNT"},
    {Old::geo_polygons, "geosearch", "_", geo_options, "BYPOLYGON"},
    {Old::geo_polygons, "geosearchstore", "_ _", geo_options, "BYPOLYGON"},
    {Old::stream_claims, "xread xreadgroup", "", "GROUP _ _,COUNT _,BLOCK _,NOACK", "CLAIM"},
    {Old::stream_references, "xadd xtrim", "_",
     "MAXLEN = _,MAXLEN ~ _,MAXLEN _,MINID = _,MINID ~ _,MINID _,LIMIT _,NOMKSTREAM,"
     "IDMP _ _,IDMPAUTO _",
     "KEEPREF DELREF ACKED"},
};

std::string_view take_listed(std::string_view& list, char separator = ' ') {
  const std::string_view first = list.substr(0, list.find(separator));
  list.remove_prefix(std::min(first.size() + 1, list.size()));
  return first;
}

bool is_listed(std::string_view word, std::string_view list) {
  while (!list.empty()) {
    if (same_word(word, take_listed(list))) return true;
  }
  return false;
}

struct PatternReader {
  std::span<const std::string_view> args;
  size_t place = 0, keys = 0;

  // False: the pattern does not come next, and nothing is taken.
  bool take(std::string_view pattern) {
    size_t end = place;
    while (!pattern.empty()) {
      const std::string_view token = take_listed(pattern);
      if (end >= args.size()) return false;
      if (token == "#") {
        keys = static_cast<size_t>(
            std::clamp<int64_t>(parse_integer(args[end]).value_or(0), 0, std::ssize(args)));
        end += 1 + keys;
      } else if (token == "%") {
        end += keys;
      } else if (token == "_" || same_word(args[end], token)) {
        ++end;
      } else {
        return false;
      }
    }
    place = end;
    return true;
  }

  bool take_one_of(std::string_view patterns) {
    while (!patterns.empty()) {
      if (take(take_listed(patterns, ','))) return true;
    }
    return false;
  }
};

}  // namespace

uint16_t first_level_of_command(std::string_view command) {
  static const auto levels = [] {
    std::map<std::string_view, uint16_t> all;
    for (auto [level, names] : added_commands) {
      while (!names.empty()) all[take_listed(names)] = level;
    }
    return all;
  }();
  const auto found = levels.find(command);
  return found == levels.end() ? 1 : found->second;
}

bool had_exact_arity(std::string_view command, uint16_t level) {
  return predates(level, Old::rank_with_score) && is_listed(command, "zrank zrevrank");
}

std::optional<size_t> place_of_later_option(std::string_view command,
                                            std::span<const std::string_view> args,
                                            uint16_t level) {
  for (const AddedOptions& options : added_options) {
    if (!predates(level, options.feature) || !is_listed(command, options.commands)) continue;
    PatternReader in{args};
    if (!in.take(options.head)) continue;
    while (in.take_one_of(options.earlier)) continue;
    if (in.place < args.size() && is_listed(args[in.place], options.added)) return in.place;
  }
  return std::nullopt;
}

}  // namespace coterie::state::replay
