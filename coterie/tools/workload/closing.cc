// The final reads of a run: when all clients are done, every key that they may have written is read
// once. The checkers take these reads like any others, so what was acknowledged and is not there
// proves a violation.
#include <fmt/format.h>

#include "coterie/tools/workload/conversation.h"
#include "coterie/tools/workload/scripts.h"

namespace coterie::workload {

namespace {

struct Read {
  std::vector<std::string> words;
  checker::Call call;
  checker::Value (*reading)(const resp::Value&);
};

Read read_of(const std::string& key) { return {{"GET", key}, {"get", key, {}}, as_text}; }

std::vector<Read> all_reads(const ScriptOptions& options, uint32_t clients) {
  std::vector<Read> reads;
  const auto named = [](std::string_view prefix, uint64_t n) {
    return fmt::format("{}{}", prefix, n);
  };
  reads.reserve(options.keys);
  for (uint64_t n = 0; n < options.keys; ++n) reads.push_back(read_of(named(string_prefix, n)));
  reads.push_back(read_of(fmt::format("{}cell", string_prefix)));
  for (uint64_t n = 0; n < 2; ++n) reads.push_back(read_of(named(counter_prefix, n)));
  reads.push_back(read_of(std::string(visits_key)));
  for (uint64_t n = 0; n < 3; ++n) reads.push_back(read_of(named(account_prefix, n)));
  for (uint32_t client = 0; client < clients; ++client)
    reads.push_back(read_of(once_counter(client)));
  for (uint64_t n = 0; n < 2; ++n) {
    const std::string set = named(set_prefix, n), hash = named(hash_prefix, n),
                      queue = named(queue_prefix, n);
    reads.push_back({{"SMEMBERS", set}, {"smembers", set, {}}, as_list});
    const std::string sorted = named(sorted_set_prefix, n);
    for (uint64_t member = 0; member < set_members; ++member) {
      const std::string name = fmt::format("m{}", member);
      reads.push_back(
          {{"ZSCORE", sorted, name}, {"get", fmt::format("{}:{}", sorted, name), {}}, as_text});
    }
    reads.push_back({{"HGETALL", hash}, {"hgetall", hash, {}}, as_list});
    reads.push_back({{"LRANGE", queue, "0", "-1"}, {"lrange", queue, {}}, as_list});
  }
  return reads;
}

// Of the kinds that only some runs have.
void add_reads_of(Kind kind, std::vector<Read>& reads) {
  const std::string stream(stream_key), queue(priorities_key);
  if (kind == Kind::streams)
    reads.push_back({{"XRANGE", stream, "-", "+"}, {"xread", stream, {"0-0", "0"}}, as_entries});
  if (kind == Kind::priorities)
    reads.push_back({{"ZRANGE", queue, "0", "-1"}, {"zrange", queue, {}}, as_list});
  if (kind != Kind::lua) return;
  for (const std::string_view counter : lua_counters)
    reads.push_back(read_of(std::string(counter)));
}

class ClosingReads final : public Conversation {
 public:
  ClosingReads(const ScriptOptions& options, std::vector<Read> reads)
      : Conversation(options), reads_(std::move(reads)) {}

 protected:
  Words begin() override { return reads_[conversations() - 1].words; }
  Words heard(const Heard& heard) override {
    const Read& read = reads_[conversations() - 1];
    record(operation(heard, {read.call}, read.reading(heard.value)));
    return {};
  }

 private:
  std::vector<Read> reads_;
};

}  // namespace

std::unique_ptr<Script> closing_reads(const ScriptOptions& options, uint32_t clients,
                                      const std::set<Kind>& present) {
  std::vector<Read> reads = all_reads(options, clients);
  for (const Kind kind : present) add_reads_of(kind, reads);
  ScriptOptions own = options;
  own.pause_mean = {};
  own.hurry = 0;
  own.left_out.clear();
  own.starts.clear();
  own.conversations_max = reads.size();
  return std::make_unique<ClosingReads>(own, std::move(reads));
}

}  // namespace coterie::workload
