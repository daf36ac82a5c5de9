// Each line as a command, for the parsers of all commands' arguments. A command touches only the keys
// that it declares, and the state that the commands leave comes back from its snapshot.
#include <iterator>
#include <sstream>
#include <string>

#include "coterie/base/assert.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

// Scripts have a fuzzer of their own.
bool is_data_command(const LogDriver::Words& words) {
  if (words.empty()) return false;
  const std::vector<std::string_view> views(words.begin(), words.end());
  const CommandDefinition* command = command_table().find(views);
  return command != nullptr && command->kind != CommandClass::internal &&
         name_of(command->family) != "scripting";
}

void check(const std::string& text) {
  LogDriver log;
  log.now_ms = 1'700'000'000'000;
  log.acknowledge_all = true;
  const SessionId session = log.open(1);
  log.apply(block_of({}, {encoded({"#12", "1000000"})}));  // a memory ceiling keeps the runs short
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line); log.now_ms += 10) {
    std::istringstream in(line);
    const LogDriver::Words words(std::istream_iterator<std::string>(in), {});
    if (is_data_command(words)) log.run(session, words);
  }
  Random random(text.size());
  const Result<State> loaded = load(snapshot_of(log.state, random), random);
  COTERIE_ASSERT(loaded && loaded->digest() == log.state.digest());
}

}  // namespace
}  // namespace coterie::state

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  coterie::state::check({reinterpret_cast<const char*>(data), size});
  coterie::state::reclaim_all();
  return 0;
}
