// For tests and the fuzzer: runs a source with a host that answers every command with its last
// word.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/script/changeable_parts.h"
#include "coterie/server/script/interpreter.h"

namespace coterie::script {

class EchoingHost final : public Host {
 public:
  Answer call(Words words, uint64_t) override {
    ++calls;
    ReplyBuilder reply;
    reply.bulk(words.back());
    reply_ = reply.take();
    return {reply_.view(), 100 + reply_.size()};
  }
  bool is_command(Words) const override { return true; }
  void log(int, std::string_view) override {}

  uint64_t calls = 0;

 private:
  Reply reply_;
};

struct Ran {
  std::string reply;  // or "steps", "memory"
  uint64_t steps = 0;
  uint64_t calls = 0;
  bool operator==(const Ran&) const = default;
};

inline constinit uint64_t partial_restores = 0;

// Of a library, which begins with #!, the first function. All sources have the same name.
inline Ran run_source(std::string_view source, uint64_t steps_max = 3'000'000,
                      const std::vector<std::string_view>& arguments = {},
                      uint16_t feature_level = 4) {
  checked_partial_restores = &partial_restores;
  Invocation invocation;
  invocation.source = source;
  invocation.source_name = invocation.name = "test";
  if (source.starts_with("#!")) invocation.function = 0;
  invocation.arguments = arguments;
  invocation.steps_max = steps_max;
  invocation.feature_level = feature_level;
  EchoingHost host;
  const Outcome outcome = run(invocation, host);
  const char* budget = outcome.ending == Ending::out_of_steps ? "steps" : "memory";
  return {outcome.ending == Ending::answered ? outcome.reply.text() : budget, outcome.steps,
          host.calls};
}

}  // namespace coterie::script
