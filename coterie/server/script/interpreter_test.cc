// Budgets, the sandbox, and that a run has no history. What the libraries answer is compared with
// Redis in server/state/scripting/redis_scripts_test.cc.
#include "coterie/server/script/interpreter.h"

#include <cstdlib>
#include <fstream>
#include <future>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include "coterie/base/digest.h"
#include "coterie/server/script/test_script.h"

namespace coterie::script {
namespace {

using testing::HasSubstr;

std::string reply_of(std::string_view source, uint64_t steps = 3'000'000) {
  return run_source(source, steps).reply;
}

// The values of an expression, between blanks.
std::string values_of(const std::string& expression) {
  const std::string reply =
      reply_of("local t = {" + expression +
               "} for i = 1, #t do t[i] = tostring(t[i]) end return {ok = table.concat(t, ' ')}");
  return reply.substr(1, reply.size() - 3);
}

// --- No history.

// They show all that could differ between two interpreters.
const std::vector<std::string> inquisitive = {
    "return {tostring({}), tostring(pairs), tostring(coroutine.create(function() end))}",
    R"(local t, order = {}, {}
       for i = 1, 50 do t[{}] = i t[function() end] = -i t[i .. ''] = 100 + i end
       for _, i in pairs(t) do order[#order + 1] = i end
       return order)",
    R"(local weak, seen = setmetatable({}, {__mode = 'k'}), {}
       for i = 1, 20000 do weak[{}] = i if i % 2000 == 0 then seen[#seen + 1] = gcinfo() end end
       return {seen, (select(2, next(weak))), collectgarbage('count') * 1024})",
    "return {cjson.encode(1 / 3), cjson.encode_number_precision(3), math.random(1000)}",
    "math.randomseed(5) redis.setresp(3) return true",
    "local t = {} while true do t[#t + 1] = redis.call('echo', #t) end",
    "local s = 'x' while true do s = s .. s redis.call('echo') end",
    R"(#!lua name=counter
       local calls, seen = 0, {}
       redis.register_function('f', function() calls = calls + 1 seen[#seen + 1] = calls return seen end))",
    R"(local t = {} for w in ('a bc def'):gmatch('%a+') do t[#t + 1] = w:upper():gsub('.', '%0-') end
       table.sort(t) pcall(error)
       return {cjson.decode(cjson.encode(t)), cmsgpack.unpack(cmsgpack.pack(t)), struct.pack('d', 0 / 0),
               ('%.17g %.17g %.17g'):format(1.1 ^ #t[1], math.sin(1), #t % 0.1), bit.tohex(-1)})",
};

TEST(History, ARunIsThatOfANewInterpreter) {
  for (const std::string& source : inquisitive) run_source(source);
  for (const std::string& source : inquisitive) {
    // Another thread has another heap, at other addresses.
    const Ran fresh = std::async(std::launch::async, [&] { return run_source(source); }).get();
    EXPECT_NE(fresh.reply[0], '-') << fresh.reply;
    EXPECT_EQ(run_source(source), fresh) << "compiled anew: " << source;
    EXPECT_EQ(run_source(source), fresh) << "from its image: " << source;
  }
}

// run_source() compares the heap with the image after each partial copy.
TEST(History, WhatIsNotCopiedHasNotChanged) {
  std::vector<std::string> bodies = {
      "collectgarbage()",
      "local t = {} for i = 1, 2000 do t[i] = 's' .. i end",
      "for i = 1, 30000 do local t = {} end",
      "pcall(rawset, string, 'len', 1) pcall(table.insert, math, 1) pcall(setfenv, type, {})",
      "local function f(n) return n > 0 and 1 + f(n - 1) or 0 end f(150)",
      "while true do end",
      "coroutine.wrap(function() coroutine.yield(cjson.encode({1})) end)()",
      "error(setmetatable({}, string).x)"};
  bodies.insert(bodies.end(), std::begin(inquisitive), std::end(inquisitive));
  std::erase_if(bodies, [](const std::string& body) { return body.starts_with("#!"); });
  for (const std::string& body : bodies) {
    const std::string script = "if ARGV[1] then " + body + " end";
    const std::string library =
        "#!lua name=l\nlocal n = 0 redis.register_function('f', function(_, ARGV) n = n + 1 " +
        script + " end)";
    for (const std::string& source : {script, library}) {
      const Ran idle = run_source(source), busy = run_source(source, 3'000'000, {"x"});
      const uint64_t before = partial_restores;
      for (int round = 0; round < 2; ++round) {
        for (int i = 0; i < 2; ++i) EXPECT_EQ(run_source(source), idle) << source;
        EXPECT_EQ(run_source(source, 3'000'000, {"x"}), busy) << source;
      }
      EXPECT_GT(partial_restores, before) << source;
    }
  }
}

TEST(History, ARunThatResizesTheTableOfStringsIsStillRestoredInPart) {
  const std::string_view source =
      "local all = {} for i = 1, 2000 do all[i] = 'word' .. i end return #all";
  const Ran first = run_source(source);
  run_source(source);
  const uint64_t before = partial_restores;
  EXPECT_EQ(run_source(source), first);
  EXPECT_EQ(partial_restores, before + 1);
}

// Entries of the log depend on all of this. If it fails on a new platform, that platform cannot be
// in a cluster with the others; if after a change, that change needs a new feature level.
TEST(History, StepsAndAddressesAreFormat) {
  Digest digest;
  for (const std::string& source : inquisitive) {
    const Ran ran = run_source(source);
    digest.add(ran.reply);
    digest.add(ran.steps);
  }
  EXPECT_EQ(digest.value(), 18430037771387745774u);
}

TEST(History, LoadingCostsTheSameWithAnImage) {
  const std::string source = "return 'loaded nowhere else'";
  uint64_t first = 10'000, second = first;
  ASSERT_TRUE(load_script("a", source, first));
  ASSERT_TRUE(load_script("a", source, second));
  EXPECT_EQ(first, second);
  for (const char* name : {"a", "without an image"}) {
    uint64_t one_too_few = 10'000 - first - 1;
    EXPECT_EQ(load_script(name, source, one_too_few).error().fault, Fault::timed_out);
    EXPECT_EQ(one_too_few, 0u);
  }
}

TEST(History, ImagesAreBounded) {
  for (int i = 0; i < 2'000; ++i) {
    uint64_t steps = 10'000;
    ASSERT_TRUE(load_script(std::to_string(i), "return 1", steps));
  }
  EXPECT_NEAR(static_cast<double>(memory_use().images_bytes), 31.5 * (1 << 20), 1 << 19);
  forget_images();
  EXPECT_EQ(memory_use().images_bytes, 0u);
}

TEST(Machines, NumbersDoNotDependOnTheProcessor) {
  EXPECT_EQ(values_of("0 / 0, -(0 / 0), ('%f %g'):format(0 / 0, -(0 / 0))"), "nan nan nan nan");
  EXPECT_EQ(values_of("struct.pack('d', 0 / 0) == struct.pack('d', -(0 / 0)),"
                      "cmsgpack.pack(0 / 0) == cmsgpack.pack(-(0 / 0))"),
            "true true");
  EXPECT_EQ(values_of("('%d'):format(1e300), ('abc'):sub(1e300)"), "-9223372036854775808 abc");
}

// --- Budgets.

TEST(Budget, IsExact) {
  const std::string source = "local n = 0 for i = 1, 1000 do n = n + #tostring(i) end return n";
  const uint64_t steps = run_source(source).steps;
  EXPECT_EQ(reply_of(source, steps), ":2893\r\n");
  EXPECT_EQ(reply_of(source, steps - 1), "steps");
}

TEST(Budget, NothingCatchesItsEnd) {
  for (const char* guarded :
       {"pcall(f)", "xpcall(f, f)", "xpcall(error, f)", "load(f)",
        "coroutine.resume(coroutine.create(f))", "pcall(table.sort, {1, 2}, f)"}) {
    for (const auto& [body, ending] :
         {std::pair("while true do end", "steps"), std::pair("('x'):rep(2^30)", "memory")}) {
      const Ran ran = run_source(
          fmt::format("local function f() {} end {} redis.call('after')", body, guarded), 50'000);
      EXPECT_EQ(ran.reply, ending) << guarded;
      EXPECT_EQ(ran.calls, 0u) << guarded;
    }
  }
}

TEST(Budget, OneCallCannotOutrunIt) {
  const std::string doubled = "local t = {} for i = 1, 60 do t = {t, t, t, t} end ";
  for (const std::string& source : std::vector<std::string>{
           "return ('a'):rep(100):find(('a*'):rep(30) .. 'b')",
           "return ('a'):rep(100):gsub(('a-'):rep(30) .. 'b', '')",
           "return ('('):rep(1e5):find('%b()')", "table.insert({}, -2^31, 1)",
           "cjson.encode_sparse_array(false, 0) return cjson.encode({[2^31 - 1] = 1})",
           doubled + "return t", doubled + "cjson.encode(t)", doubled + "cmsgpack.pack(t)",
           "loadstring('local a return ' .. ('a or '):rep(5000) .. 'a')",
           "loadstring('while 1 do ' .. ('do break end '):rep(5000) .. 'end')",
           "load(math.random)"}) {
    EXPECT_EQ(reply_of(source, 1'000'000), "steps") << source;
  }
  EXPECT_EQ(reply_of("for i = 1, 1000 do (''):rep(2^31 - 1) end"), "_\r\n");
}

// Each operation is a few instructions, and work for thousands.
TEST(Budget, HiddenWorkCounts) {
  const std::string long_text = "local s = ('0'):rep(1e5)";
  const std::string colliding = "local t = {} for i = 1, 1000 do t[2^52 + i * 1023] = 1 end";
  const std::string array = "local t = {} for i = 1, 4096 do t[i] = 1 end";
  for (const auto& [prepare, operation] : std::vector<std::pair<std::string, std::string>>{
           {long_text, "x = s < s"},
           {long_text, "x = s + 1"},
           {long_text, "x = s .. 'x'"},
           {long_text, "x = tonumber(s, 2)"},
           {long_text, "x = s:find('1', 1, true)"},
           {long_text, "s:byte(1, 5000)"},
           {long_text, "redis.sha1hex(s)"},
           {long_text, "collectgarbage()"},
           {colliding, "x = t[2^52]"},
           {array, "table.remove(t, 1)"},
           {array, "unpack(t)"},
           {array + " for i = 1, 7 do t[i .. ''] = 1 end", "t[-i] = 1 t[-i] = nil"},
           {array + " for i = 1, 4096 do t[i] = nil end", "next(t)"},
           {"local t, s = {}, ('x'):rep(200) for i = 1000, 1500 do t[i] = i .. s end",
            "x = 9999 .. s"}}) {
    const auto steps = [source = prepare + " local x for i = 1, ARGV[1] do " + operation +
                                 " end"](const char* times) {
      const Ran ran = run_source(source, 10'000'000, {times});
      EXPECT_EQ(ran.reply, "_\r\n") << source;
      return ran.steps;
    };
    EXPECT_GT((steps("10") - steps("0")) / 10, 900u) << operation;
  }
}

TEST(Budget, KeysThatCollideOnlyAfterGrowthCount) {
  const auto steps = [](const char* keys) {
    return run_source("local t = {} for i = 1, ARGV[1] do t[2^52 + i * 2047] = 1 end", 10'000'000,
                      {keys})
        .steps;
  };
  EXPECT_LT(steps("1024"), 50'000u);
  EXPECT_GT(steps("1025"), 500'000u);
}

TEST(Budget, MemoryIsBoundedAndGivenBack) {
  EXPECT_EQ(reply_of("local t = {} for i = 1, 300 do t[i] = ('x'):rep(2^20 + i) end", UINT64_MAX),
            "memory");
  EXPECT_LE(memory_use().heap_bytes, 2u << 20);
  EXPECT_EQ(reply_of("for i = 1, 3000 do local s = ('x'):rep(1e5 + i) end", UINT64_MAX), "_\r\n");
  EXPECT_EQ(reply_of("local t, s = {}, ('x'):rep(2^20) for i = 1, 300 do t[i] = s end return t",
                     UINT64_MAX),
            "memory");
}

// Leaves this process so many bytes of addresses beyond those that it has.
void limit_addresses(uint64_t more_bytes) {
  uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  const rlim_t most = pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE)) + more_bytes;
  const rlimit limit{most, most};
  setrlimit(RLIMIT_AS, &limit);
}

TEST(BudgetDeathTest, WhatWasReservedIsEnough) {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  GTEST_SKIP() << "sanitizers need addresses of their own";
#endif
  const auto with_little_memory = [] {
    limit_addresses(64u << 20);
    const Result<void> refused = reserve_memory(Limits::heap_bytes_max);
    if (refused || !reserve_memory(40u << 20)) std::_Exit(1);
    limit_addresses(4u << 20);
    Invocation invocation;
    invocation.source = "local t = {} while true do t[#t + 1] = ('x'):rep(1e5 + #t) end";
    invocation.steps_max = UINT64_MAX;
    invocation.bytes_max = 40u << 20;
    EchoingHost host;
    fmt::print(stderr, "{}", refused.error().message);
    std::_Exit(run(invocation, host).ending == Ending::out_of_memory ? 0 : 2);
  };
  EXPECT_EXIT(with_little_memory(), testing::ExitedWithCode(0), "reserve the 256 MiB.*ulimit -v");
}

TEST(Budget, LoadingHasItsOwn) {
  EXPECT_EQ(reply_of(std::string(Limits::source_bytes_max, ' ')), "_\r\n");
  EXPECT_THAT(reply_of(std::string(Limits::source_bytes_max + 1, ' ')),
              HasSubstr("at most 1048576 bytes"));
  EXPECT_THAT(reply_of("#!\nwhile true do end"), HasSubstr("FUNCTION LOAD timeout"));
  EXPECT_THAT(reply_of("#!\nlocal s = ('x'):rep(2^24)"), HasSubstr("FUNCTION LOAD timeout"));
}

// --- The sandbox, by the kinds of published ways out of that of Redis.

// CVE-2022-0543: `package` had been left in.
TEST(Sandbox, TheseAreAllGlobals) {
  EXPECT_EQ(
      reply_of("local t = {} for name in pairs(_G) do t[#t + 1] = name end table.sort(t) "
               "return {ok = table.concat(t, ' ')}"),
      "+ARGV KEYS _G _VERSION assert bit cjson cmsgpack collectgarbage coroutine error gcinfo "
      "getmetatable ipairs load loadstring math next pairs pcall rawequal rawget rawset redis "
      "select setmetatable string struct table tonumber tostring type unpack xpcall\r\n");
}

// CVE-2015-4335: compiled code is not checked.
TEST(Sandbox, CompiledCodeIsNotLoaded) {
  const std::string code = "local code = string.dump(function() end) ";
  EXPECT_THAT(reply_of(code + "assert(loadstring(code))"), HasSubstr("unexpected symbol"));
  EXPECT_THAT(reply_of(code + "assert(load(code:gmatch('.')))"), HasSubstr("unexpected symbol"));
  EXPECT_THAT(reply_of("\x1bLua"), HasSubstr("unexpected symbol"));
}

// CVE-2022-24735, CVE-2025-46818: one script changes what another one calls.
TEST(Sandbox, LibrariesCannotBeChanged) {
  for (const char* table :
       {"_G", "redis", "string", "cjson", "getmetatable('')", "getmetatable(_G)"}) {
    for (const char* change : {"t.x = 1", "rawset(t, next(t), nil)", "table.insert(t, 1)",
                               "setmetatable(t, {})", "setmetatable({}, {__newindex = t}).x = 1"}) {
      EXPECT_THAT(reply_of(fmt::format("local t = {} {}", table, change)),
                  HasSubstr("readonly table"))
          << table << change;
    }
  }
}

// CVE-2024-46981, CVE-2025-49844: the collector runs where it is not expected.
TEST(Sandbox, TheCollectorFreesNothingThatIsInUse) {
  EXPECT_EQ(reply_of(R"(local ballast = ('x'):rep(6e5) ballast = nil
      collectgarbage('setpause', 0) collectgarbage('setstepmul', 0)
      local source = ('do local function f() return "a", {} end end '):rep(20) .. 'error("e")'
      for i = 1, 300 do
        local read = false
        local f = load(function() collectgarbage() read = not read return read and source or nil end)
        assert(select(2, pcall(f)) == '(load):1: e')
        assert(select(2, pcall(loadstring(source, '=' .. i .. '\0rest'))) == i .. ':1: e')
        setmetatable({}, {__gc = error})
      end)",
                     UINT64_MAX),
            "_\r\n");
}

// CVE-2015-8080, CVE-2018-11218, CVE-2018-11219, CVE-2022-24834, CVE-2024-31449, CVE-2025-46817,
// CVE-2025-46819: a size or count wraps around.
TEST(Sandbox, SizesDoNotWrap) {
  for (const auto& [expression, expected] : std::vector<std::pair<std::string, std::string>>{
           {"struct.pack('>I2147483648', 1)", "integral size overflow"},
           {"struct.pack('i33', 1)", "larger than limit"},
           {"struct.unpack('bc0', '\\255')", "data string too short"},
           {"struct.unpack('i', 'abcd', -1)", "data string too short"},
           {"struct.unpack(('b'):rep(9000), ('x'):rep(9000))", "too many results"},
           {"#cmsgpack.pack(('x'):rep(7990):byte(1, -1))", ":7990"},
           {"cmsgpack.unpack(('x'):rep(9000))", "too many return values"},
           {"cmsgpack.unpack('\\219\\255\\255\\255\\255')", "Missing bytes"},
           {"cmsgpack.unpack('\\221\\255\\255\\255\\255')", "Missing bytes"},
           {"cjson.encode(('x'):rep(2^31 / 6))", "memory"},
           {"bit.tohex(255, -2^31)", "000000FF"},
           {"unpack({}, 0, 2^31 - 1)", "too many results"},
           {"unpack({}, -2^31, 2^31 - 1)", "too many results"},
           {"loadstring('return [' .. ('='):rep(2^30))", "memory"}}) {
    EXPECT_THAT(reply_of("return " + expression), HasSubstr(expected)) << expression;
  }
}

// CVE-2014-5461: missing arguments of a function with `...` were written beyond the stack.
TEST(Sandbox, ManyParametersFit) {
  EXPECT_EQ(
      reply_of(
          R"(local f = loadstring('return function(' .. ('a, '):rep(190) .. '...) return ... end')()
      for depth = 1, 150 do
        local function down(n) if n == 0 then f() else down(n - 1) end end
        coroutine.wrap(down)(depth)
        collectgarbage()
      end)"),
      "_\r\n");
}

TEST(Sandbox, RecursionEndsWithAnError) {
  for (const auto& [source, expected] : std::vector<std::pair<std::string, std::string>>{
           {"local function f() f() end f()", "stack overflow"},
           {"local function f() ('x'):gsub('x', f) end f()", "stack overflow"},
           {"local function f() coroutine.wrap(f)() end f()", "stack overflow"},
           {"assert(loadstring('return ' .. ('('):rep(1000)))", "too many syntax levels"},
           {"(''):find(('a?'):rep(1e5))", "pattern too complex"},
           {"cjson.decode_max_depth(1e9) cjson.decode(('['):rep(1e5))",
            "nested data structures (1001)"},
           {"cjson.encode_max_depth(1e9) local t = {} t[1] = t cjson.encode(t)", "nesting (1001)"},
           {"cmsgpack.unpack(('\\145'):rep(1e5))", "nested too deeply"},
           {"local t = {} t[1] = t return t", "reached lua stack limit"}}) {
    EXPECT_THAT(reply_of(source), HasSubstr(expected)) << source;
  }
}

TEST(Sandbox, TextsStayWithinTheirReplies) {
  EXPECT_EQ(reply_of(R"(return {{ok = 'a\r\n:1'}, {err = 'b\n'}, {big_number = '1\r'}})"),
            "*3\r\n+a  :1\r\n-b \r\n(1 \r\n");
  EXPECT_EQ(reply_of("return {verbatim_string = {format = '', string = ''}}"), "=4\r\n   :\r\n");
  EXPECT_EQ(reply_of("error({})"), "-ERR unknown error script: test, on @user_script:1.\r\n");
}

}  // namespace
}  // namespace coterie::script
