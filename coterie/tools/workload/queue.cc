// The clients of a queue: unique items are pushed at one end and taken at the other, by those who
// ask and by those who wait. And those of a sorted set, from which the lowest score is taken.
#include <fmt/format.h>

#include "coterie/tools/workload/conversation.h"
#include "coterie/tools/workload/scripts.h"

namespace coterie::workload {

namespace {

class Queue final : public SingleCommand {
 public:
  using SingleCommand::SingleCommand;

 protected:
  Draft draw() override {
    const std::string key = fmt::format("{}{}", queue_prefix, random().below(2));
    const uint64_t what = random().below(10);
    if (what < 5) {
      const std::string item = own_value();
      return {{"RPUSH", key, item}, {"rpush", key, {item}}, as_text};
    }
    if (what < 7) return {{"LPOP", key}, {"lpop", key, {}}, as_text};
    // One that waits and gets nothing found nothing there: it is a pop like the others.
    // The longest outlast elections and snapshots; were they many, nobody could check them.
    constexpr const char* waits_s[] = {"0.05", "0.05", "0.5", "0.5", "0.5", "0.5", "0.5", "2"};
    const char* wait_s = waits_s[random().below(std::size(waits_s))];
    return {{"BLPOP", key, wait_s}, {"lpop", key, {}}, as_popped};
  }
};

checker::Value as_member(const resp::Value& value) {
  return value.elements.empty() ? checker::Value() : as_text(value.elements[0]);
}

class Priorities final : public SingleCommand {
 public:
  using SingleCommand::SingleCommand;

 protected:
  Draft draw() override {
    const std::string key(priorities_key);
    const uint64_t what = random().below(10);
    if (what < 5) {
      const std::string item = own_value(), score = std::to_string(random().below(20));
      return {{"ZADD", key, score, item}, {"zadd", key, {item, score}}, as_done};
    }
    if (what < 7) return {{"ZPOPMIN", key}, {"zpopmin", key, {}}, as_member};
    constexpr const char* waits_s[] = {"0.05", "0.05", "0.5", "2"};
    const char* wait_s = waits_s[random().below(std::size(waits_s))];
    return {{"BZPOPMIN", key, wait_s}, {"zpopmin", key, {}}, as_popped};
  }
};

}  // namespace

std::unique_ptr<Script> priorities_script(const ScriptOptions& options) {
  return std::make_unique<Priorities>(options);
}

std::unique_ptr<Script> queue_script(const ScriptOptions& options) {
  return std::make_unique<Queue>(options);
}

}  // namespace coterie::workload
