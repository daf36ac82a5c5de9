// For tests: scripts whose replies are compared with those of Redis, at random and picked by hand.
#pragma once

#include <string>
#include <vector>

#include "coterie/base/random.h"

namespace coterie::state {

// Calls of the functions of the libraries, with valid, invalid and extreme arguments.
class RedisScriptMaker {
 public:
  explicit RedisScriptMaker(uint64_t seed) : random_(seed) {}

  // A script that answers all that an expression gives, or its error.
  static std::string showing(const std::string& expression) {
    return R"(local function show(v)
        if type(v) == 'number' then return v ~= v and 'nan' or ('%.17g'):format(v) end
        if type(v) ~= 'table' then return type(v) .. ' ' .. tostring(v) end
        local all = {}
        if v.err then v.ignore_error_stats_update = nil end
        for key, value in pairs(v) do all[#all + 1] = show(key) .. '=' .. show(value) end
        return '{' .. table.concat(all, ', ') .. '}'
      end
      return show({pcall(function() return {)" +
           expression + "} end)})";
  }

  std::string expression() {
    return expand(
        pick({"string.find(@s, @p)",
              "string.find(@s, @p, @i, @v)",
              "string.match(@s, @p, @i)",
              "string.gsub(@s, @p, @r)",
              "string.gsub(@s, @p, @r, @i)",
              ("(function() local t = {} for a, b in (@s):gmatch(@p) do t[#t + 1] = {a, b} end "
               "return t end)()"),
              "string.format(@f, @n, @n)",
              "(@s):rep(@i):upper():reverse(), (@s):lower()",
              "tostring(@n), @n .. ''",
              "cjson.encode(@v)",
              "cjson.decode(cjson.encode(@t))",
              "cjson.decode(@j)",
              "cjson.decode(@j)",
              "cmsgpack.pack(@v, @n)",
              "cmsgpack.unpack(cmsgpack.pack(@t, @n))",
              "cmsgpack.unpack_one(cmsgpack.pack(@v, @v):sub(1, @i))",
              "struct.pack(@c, @n, @n, @n)",
              "struct.unpack(@c, '\\2\\255ab\\0\\1\\128cdefghijklmn', @i)",
              "struct.size(@c)",
              "bit.@b(@n, @i)",
              "math.@m(@n, @n)",
              "#@t, unpack(@t, @i)",
              "math.randomseed(@i), math.random(), math.random(@i), math.random(@i, 100)"}));
  }

 private:
  using Choices = std::initializer_list<const char*>;

  std::string pick(Choices choices) { return choices.begin()[random_.below(choices.size())]; }
  std::string several(uint64_t most, Choices choices) {
    std::string text;
    for (uint64_t n = random_.below(most + 1); n > 0; --n) text += pick(choices);
    return text;
  }
  std::string quoted(uint64_t most, Choices choices) { return "'" + several(most, choices) + "'"; }

  // Replaces each @ and the letter behind it.
  std::string expand(std::string text) {
    for (size_t at = 0; (at = text.find('@')) != text.npos;)
      text.replace(at, 2, part(text[at + 1]));
    return text;
  }

  std::string part(char kind) {
    switch (kind) {
      case 'i':
        return pick({"0", "1", "1", "2", "3", "-1", "-3", "9", "33"});
      case 'n':
        return pick({"0",
                     "1",
                     "-1",
                     "127",
                     "128",
                     "-32",
                     "-33",
                     "-129",
                     "256",
                     "65536",
                     "-32769",
                     "2^31",
                     "-2^31",
                     "2^32",
                     "2^53",
                     "-2^63",
                     "2^63",
                     "1e14",
                     "99999999999999",
                     "0.5",
                     "-2.5",
                     "0.1",
                     "1e-7",
                     "1e100",
                     "math.huge"});
      case 's':
        return quoted(8, {"a", "a", "b", "ab", "B", "1", " ", "(", ")", "-", "]", "/", "\"", "\\0",
                          "\\n", "\\200"});
      case 'p':
        return quoted(5, {"a",  "b",   ".",    "*",      "+", "-",  "?",    "^",     "$",    "(",
                          ")",  "(.)", "(a*)", "()",     "%", "%a", "%W",   "%d",    "%s",   "%p",
                          "%z", "%1",  "%b()", "%f[%w]", "[", "]",  "[^a]", "[a-c]", "[%u-]"});
      case 'r':
        return pick(
            {"'x'", "''", "'%0%1'", "'%2'", "'%%%'", "{a = 1, b = false, B = {}}", "type", "nil"});
      case 'f':
        return quoted(3, {"%", "%d", "%5.2f", "%-4x", "%g", "%e", "%s", "%.2s", "%q", "%c", "%+03i",
                          "%u", "9", "."});
      case 'v':
        return pick({"@n", "@n", "@s", "@s", "@t", "true", "false", "nil", "cjson.null"});
      case 't':
        return "{" + several(5, {"@v,", "@v,", "[@s] = @v,", "[@i] = @v,"}) + "}";
      case 'j':
        return quoted(
            5,
            {"[",           "]",          "{",    "}",    ",",   ":",   " ",     "\"",
             "\"a\"",       "{\"k\":",    "[1,",  "1",    "-",   "0",   ".5",    "e3",
             "+",           "0x1",        "true", "null", "nan", "Inf", R"(\\)", R"("\\n\\u00e9")",
             R"("\\ud83d)", R"(\\ude00")"});
      case 'c':
        return quoted(4, {">", "<", "!", "!4", "b", "B", "h", "H",  "i",   "I3",
                          "l", "L", "f", "d",  "x", "s", "c", "c2", "bc0", "?"});
      case 'b':
        return pick({"tobit", "tohex", "bnot", "band", "bor", "bxor", "lshift", "rshift", "arshift",
                     "rol", "ror", "bswap"});
      default:
        return pick({"abs", "ceil", "floor", "fmod", "modf", "frexp", "ldexp", "min", "max", "sqrt",
                     "deg", "rad"});
    }
  }

  Random random_;
};

inline const std::vector<std::string> script_corner_cases = {
    "",
    "return",
    "return (",
    "x = 1",
    "return x",
    "error('a')",
    "error()",
    "error(1)",
    "error({err = 'MY own'})",
    "local t = nil\nreturn t.x",
    "return {1, 'a', {2.9, -2.9, true, false}, nil, 3}",
    "return 1e100",
    "return {KEYS, ARGV}",
    "KEYS[1] = 'other' return KEYS",
    "return {ok = 'a', err = 'b'}",
    "return {ok = 1}",
    "return {double = 1.5}",
    "return {map = {a = 1}}",
    "return {set = {a = 1}}",
    "return cjson.null",
    "return redis.error_reply('one')",
    "return redis.error_reply('-MY own\\r\\n')",
    "return redis.error_reply()",
    "return redis.status_reply('a b')",
    "return redis.sha1hex(12)",
    "redis.sha1hex()",
    "redis.setresp(4)",
    "redis.log(1)",
    "redis.log(9, 'a')",
    "redis.log(redis.LOG_DEBUG, 'a', 1)",
    "redis.set_repl(7)",
    "return redis.replicate_commands()",
    "return redis.acl_check_cmd('get', 'a')",
    "redis.acl_check_cmd('none')",
    "redis.call()",
    "return redis.pcall('get', {})",
    "redis.call('none')",
    "redis.call('get')",
    "redis.call('multi')",
    "redis.call('eval', '', 0)",
    "redis.call('script', 'none')",
    "redis.call('wait', 0, 0)",
    ("return {redis.call('ping'), redis.call('ping', 1.5), redis.call('echo', 2^53), "
     "redis.pcall('ping', 1, 2)}"),
    "redis.call('select', 1) return {redis.call('incr', 'n'), redis.pcall('select', 16)}",
    "return redis.call('get', 'n')",
    "return redis.call('publish', 'a', 'b')",
    "return #redis.call('time')",
    "redis.call('incr', 'n') redis.call('lpush', 'n', 1)",
    "return redis.call('get', 'n')",
    "return {pcall(redis.call, 'lpush', 'n', 1)}",
    "return {xpcall(function() redis.call('none') end, type)}",
    "return {xpcall(function() return 1, 2 end, type)}",
    "return loadstring('return KEYS')()",
    "return coroutine.wrap(function() coroutine.yield(redis.call('ping')) end)()",
    "coroutine.yield()",
    ("local c = cjson.new() c.encode_sparse_array(true) c.encode_number_precision(2) return "
     "c.encode({[99] = 1/3})"),
    "local c = cjson.new() c.decode_invalid_numbers(false) return c.decode('01')",
    "return {cmsgpack.unpack_limit(cmsgpack.pack(1, ('x'):rep(300), 3), 2)}",
    "#!lua\nreturn x",
    "#!lua",
    "#!other\n",
    "#!lua a=b\n",
    "#!lua flags=\n",
    "#!lua flags=no-writes,\n",
    "#!lua flags=no-writes,allow-stale\nreturn redis.call('del', 'n')"};

}  // namespace coterie::state
