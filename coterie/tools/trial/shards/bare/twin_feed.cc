// See twin_feed.h.
#include "coterie/tools/trial/shards/bare/twin_feed.h"

#include <fmt/format.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/tools/trial/checks/data_commands.h"

namespace coterie::trial {

namespace {

constexpr uint64_t fed_counters = 16;

std::string fed_counter(uint64_t number) { return fmt::format("fed:{}:counter", number); }

}  // namespace

TwinFeed::TwinFeed(BareLog& log, SessionId session, uint8_t db) : db_(db) {
  const Payload create = bare_command(db, {"FEED", "CREATE", std::string(name), "PREFIX", "fed:"});
  position_ = as_received(log.run(session, create).replies.at(0).reply.view()).text;
}

TwinRequest TwinFeed::raise(Random& random) {
  const uint64_t first = (raised_ += 2) % fed_counters;
  const Payload one = bare_command(db_, {"INCR", fed_counter(first)}),
                other = bare_command(db_, {"INCR", fed_counter(first + 1)});
  if (random.chance(0.5)) return {.shown = "INCR " + fed_counter(first), .command = one};
  return {.shown = fmt::format("MULTI, INCR of {} and the next", fed_counter(first)),
          .command = bare_command(state::number::exec, db_,
                                  {state::encode_guards({}), one.text() + other.text()})};
}

TwinRequest TwinFeed::read() const {
  return {.shown = "FEED READ",
          .command = bare_command(db_, {"FEED", "READ", std::string(name), position_}),
          .only_reads = true,
          .reads_feed = true};
}

std::optional<std::string> TwinFeed::take(std::string_view reply, const state::State& twin) {
  const resp::Value page = as_received(reply);
  if (page.elements.size() != 3) return "FEED READ is answered " + resp::describe(page);
  position_ = page.elements[0].text;
  for (const resp::Value& entry : page.elements[2].elements) {
    std::map<std::string, std::string> fields;
    const std::vector<resp::Value>& words = entry.elements.at(1).elements;
    for (size_t i = 0; i + 1 < words.size(); i += 2) fields[words[i].text] = words[i + 1].text;
    if (fields["value"] != std::to_string(++recorded_[fields["key"]]))
      return fmt::format("the feed should go on with {}, and has {}", recorded_[fields["key"]],
                         resp::describe(entry));
  }
  for (uint64_t number = 0; number < fed_counters && page.elements[1].integer == 0; ++number) {
    const std::string key = fed_counter(number);
    const state::Record* record = twin.data().keyspace.find(db_, state::KeyPlace(key), 0);
    if (record != nullptr && std::stoll(std::string(record->value.string())) > recorded_[key])
      return fmt::format("the feed lacks an acknowledged value of {}", key);
  }
  return {};
}

}  // namespace coterie::trial
