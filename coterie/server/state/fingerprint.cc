// See fingerprint.h.
#include "coterie/server/state/fingerprint.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/base/digest.h"
#include "coterie/server/script/interpreter.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/execution.h"

namespace coterie::state {

namespace {

// A later level must not change the result, or its nodes could not join those of today.
constexpr uint16_t probed_level = 4;

struct Probe {
  std::string_view subject;
  uint64_t expected;  // 0: it may depend on the kind of processor
  std::string_view source;
};

// If a replacement in Lua is not in effect and that matters, the steps or the reply of one differ.
constexpr Probe probes[] = {
    {"reading numbers in Lua", 0x16aced9a8493aa1f, R"(
      for _, text in ipairs{'0b101', '0x1F', ' -0x', '1e23', '1,5', '0x1.8p-1074', '1e400', '-1e-400',
          '2.4703282292062328e-324', '9007199254740993', '-Infinity', 'nan(1)', '7\160', '7\v',
          '18446744073709551616', '2.2250738585072011e-308'} do
        show(tonumber(text), tonumber(text, 2), tonumber(text, 16), pcall(cjson.decode, text))
      end
      show(loadstring('return 1.2.3'))
      show(loadstring('local \228 = 0x.8'))
      show(loadstring('\127')))"},
    {"printing numbers in Lua", 0x9a82b939e45d6bad, R"(
      for _, n in ipairs{0.1, 2.5, 999999.5, 1e23, 5e-324, -1 / 0, 0 / 0, 2^63, -255} do
        show(n .. '', ('%.0f %#g %+.20e %G %08d %#x %5.2s'):format(n, n, n, n, n, n, n))
      end)"},
    {"characters in Lua", 0xb14133ca12cfde0a, R"(
      local text = 'aZ9 _\t\223\228\255'
      show(text:upper(), text:lower(), text:gsub('[%w%s]', ''), 'a' < 'B', '\228' < 'z', 'a\0b' < 'a\0c'))"},
    {"arithmetic in Lua", 0xb4d302dc65fed6bd, R"(
      for _, n in ipairs{0.1, -7.5, 1e22, 5e-324, 1 / 0} do
        show(n ^ 0.3, 1.1 ^ n, math.sin(n), math.exp(n), math.log(n), math.sqrt(n), math.floor(n),
             math.fmod(n, 0.3), math.ldexp(n, -1070), ('abc'):sub(n), math.frexp(n))
        show(math.modf(n))
      end)"},
    {"tables and memory in Lua", 0x8e08787aefe884c1, R"(
      local t = {}
      for i = 1, 20 do t[i * 1.5], t['k' .. i], t[{}], t[i] = i, -i, 100 + i, 200 + i end
      for _, value in pairs(t) do show(value) end
      table.sort(t, function(a, b) return a % 3 < b % 3 end)
      show(#t, table.concat(t), tostring(t), gcinfo(), collectgarbage('setpause', 1))
      show(pcall(setmetatable, string, {}))
      show(pcall(rawset, string, 'x', 1))
      for i = 1, 100 do t[1] = ('x'):rep(1000 + i) end
      show(gcinfo(), collectgarbage(), collectgarbage('count')))"},
    {"calls and the compiler of Lua", 0xbee699d710067381, R"(
      local function count(...) local n = select('#', ...) return function() return n, arg end end
      show(pcall(count(('abcdef'):byte(1, -1))))
      show(coroutine.resume(coroutine.create(function(a) error(a and a > 1 or a < 0, 2) end), 1))
      show(loadstring('local a, b = ... return a and b or a and 1 + (b or 2) or 3')(1, 2))
      for i = 1, 3 do if i == 1 then elseif i == 2 then break elseif i == 3 then break end end
      show(loadstring(string.dump(count))))"},
    // On processors other than x86-64 and ARM64, the multiplication may be fused with the subtraction.
    {"% in Lua", 0, "for i = 1, 20 do show(i % 0.1, (2^60 + i * 1024) % 1000003) end"},
};

// One command a line. They read, compute or print floating-point numbers.
constexpr Probe commands_probe = {"commands", 0xb20fe1a2f350fc6e,
                                  R"(geoadd g 13.361389 38.115556 a 15.087269 37.502669 b
geodist g a b
geopos g a b
geosearch g fromlonlat 15 37 bybox 400 400 km asc withdist
zadd z 1e23 a 2.4703282292062328e-324 b 9007199254740993 c 0.1 d
zadd z 1e-400 e
zunion 2 z z weights 0.1 3 withscores
incrbyfloat f 0.1e-3
pfadd h a b c d e f g
pfcount h
rpush l 1e2 100 .5 -inf
sort l)"};

constexpr std::string_view prelude = R"(local shown = {}
  local function show(...)
    for i = 1, select('#', ...) do
      local value = select(i, ...)
      shown[#shown + 1] = type(value) == 'number' and struct.pack('>d', value) or tostring(value)
    end
  end)";

class NoHost final : public script::Host {
 public:
  Answer call(script::Words, uint64_t) override { return {"_\r\n"}; }
  bool is_command(script::Words) const override { return false; }
  void log(int, std::string_view) override {}
};

uint64_t digest_of_script(std::string_view body) {
  const std::string source = fmt::format("{} {} return shown", prelude, body);
  Digest digest;
  uint64_t steps_left = script::Limits::load_steps_max;
  digest.add(script::load_script("probe", source, steps_left) ? steps_left : 0);
  script::Invocation invocation;
  invocation.source = source;
  invocation.name = invocation.source_name = "probe";
  invocation.steps_max = 1'000'000;
  invocation.feature_level = probed_level;
  invocation.always_portable = true;
  NoHost host;
  const script::Outcome outcome = script::run(invocation, host);
  digest.add(outcome.reply.view());
  digest.add(outcome.steps);
  return digest.value();
}

std::vector<std::string_view> split_at(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    parts.push_back(text.substr(0, text.find(separator)));
    text.remove_prefix(std::min(parts.back().size() + 1, text.size()));
  }
  return parts;
}

uint64_t digest_of_commands(std::string_view lines) {
  StateData state;
  state.feature_level = probed_level;
  Execution::Context context;
  context.state = &state;
  context.keyspace = context.writable = &state.keyspace;
  context.revision = &state.revision;
  context.feature_level = probed_level;
  Digest digest;
  for (const std::string_view line : split_at(lines, '\n')) {
    const std::vector<std::string_view> words = split_at(line, ' ');
    const CommandDefinition& command = *find_command(words[0]);
    ReplyBuilder reply;
    Execution execution(context, command, 0, std::span(words).subspan(1), reply);
    command.run(execution);
    digest.add(reply.view());
  }
  return digest.value();
}

struct Findings {
  uint64_t fingerprint = 0;
  std::vector<std::string> deviations;
};

const Findings& findings() {
  static const Findings found = [] {
    Findings all;
    Digest fingerprint;
    const auto note = [&](const Probe& probe, uint64_t digest) {
      fingerprint.add(digest);
      if (probe.expected != 0 && digest != probe.expected)
        all.deviations.push_back(fmt::format("{} ({:#018x})", probe.subject, digest));
    };
    for (const Probe& probe : probes) note(probe, digest_of_script(probe.source));
    note(commands_probe, digest_of_commands(commands_probe.source));
    script::forget_images();
    all.fingerprint = fingerprint.value();
    return all;
  }();
  return found;
}

}  // namespace

uint64_t behaviour_fingerprint() { return findings().fingerprint; }

Result<void> check_behaviour() {
  if (findings().deviations.empty()) return {};
  return fail(Fault::refused,
              fmt::format("this build of Coterie computes wrong results in: {}. Its data "
                          "would come to differ from those of other nodes. Build it with Debian's "
                          "liblua5.1-0-dev and the compiler flags that the project sets",
                          fmt::join(findings().deviations, ", ")));
}

}  // namespace coterie::state
