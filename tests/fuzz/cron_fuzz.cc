// The first line as a cron expression, and the rest as a time zone's TZif file or POSIX TZ string: a
// refusal by the recipe itself, never an error of Lua, or runs at rising times.
#include <sstream>
#include <string>

#include "coterie/base/assert.h"
#include "coterie/client/functions/library.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

constexpr int64_t after_ms = 1'774'746'000'000;  // the clocks of Europe are changed

// The parsers are Lua code, whose branches libFuzzer cannot see. So each new message counts as one.
__attribute__((used, section("__libfuzzer_extra_counters"))) uint8_t messages_seen[4'096];

std::string preview(std::string_view expression, std::string_view rules) {
  const functions::Library& library = functions::library("schedule");
  static LogDriver log;
  static const SessionId session = log.open(1);
  static const std::string loaded =
      log.run(session, {"FUNCTION", "LOAD", std::string(library.source)});
  COTERIE_ASSERT(loaded == bulk(library.name));
  log.acknowledge_all = true;
  return log.run(session,
                 {"FCALL", library.function("preview"), "1", functions::object_key("queue", "q"),
                  std::string(expression), "ZONE", "z", "RULES", std::string(rules), "AFTER",
                  std::to_string(after_ms), "COUNT", "3"});
}

void check(std::string_view text) {
  const size_t end = text.find('\n');
  const std::string reply =
      preview(text.substr(0, end), end == std::string_view::npos ? "UTC0" : text.substr(end + 1));
  if (reply.starts_with("-INVALID ")) {
    COTERIE_ASSERT(reply.find_first_of("\r\n") == reply.size() - 2);
    const std::string without_input = reply.substr(reply.rfind('\'') + 1, 60);
    messages_seen[std::hash<std::string>()(without_input) % sizeof messages_seen] = 1;
    return;
  }
  int64_t last_ms = after_ms;
  std::istringstream lines(reply);
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with(':')) continue;
    const int64_t run_ms = std::stoll(line.substr(1));
    COTERIE_ASSERT(run_ms > last_ms);
    last_ms = run_ms;
    std::getline(lines, line);  // the zone's offset
  }
  COTERIE_ASSERT(last_ms > after_ms);
}

}  // namespace
}  // namespace coterie::state

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  coterie::state::check({reinterpret_cast<const char*>(data), size});
  return 0;
}
