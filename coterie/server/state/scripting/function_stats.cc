// See function_stats.h.
#include "coterie/server/state/scripting/function_stats.h"

namespace coterie::state {

std::vector<std::string> function_call_of(const script::Invocation& invocation) {
  if (!invocation.function) return {};
  std::vector<std::string> call{std::string(invocation.command), std::string(invocation.name),
                                std::to_string(invocation.keys.size())};
  for (const script::Words words : {invocation.keys, invocation.arguments}) {
    for (const std::string_view word : words) call.emplace_back(word);
  }
  return call;
}

void reply_function_stats(ReplyBuilder& reply, const Libraries& libraries,
                          std::span<const std::string> call, Duration running_for) {
  reply.map(2);
  reply.bulk("running_script");
  if (call.empty()) {
    reply.null();
  } else {
    reply.map(3);
    reply.bulk("name");
    reply.bulk(call[1]);
    reply.bulk("command");
    reply.array(call.size());
    for (const std::string& word : call) reply.bulk(word);
    reply.bulk("duration_ms");
    reply.integer(running_for.ms());
  }
  reply.bulk("engines");
  reply.map(1);
  reply.bulk("LUA");
  reply.map(2);
  reply.bulk("libraries_count");
  reply.integer(static_cast<int64_t>(libraries.size()));
  reply.bulk("functions_count");
  reply.integer(static_cast<int64_t>(libraries.functions()));
}

}  // namespace coterie::state
