// The table of exercises. See exercise.h.
#include "coterie/course/exercise_runner/exercise.h"

#include <algorithm>
#include <sstream>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/course/exercise_runner/workloads.h"

namespace coterie::exercise {

namespace {

using enum FaultKind;
using enum Field::Shape;

const std::vector<std::string> kind_names = {"loss",       "duplicates", "delays",
                                             "partitions", "crashes",    "clocks"};

const Request read_key{"read",
                       R"({"key": 1} -> {"value": 7}, or error 20 if the key has no value)",
                       {{"value"}},
                       {code_no_such_key}};
const Request write_key{"write", R"({"key": 1, "value": 7} -> {})"};
const Request read_messages{"read", R"({} -> {"messages": [7, 3]})", {{"messages", list}}};

const Exercise table[] = {
    {.folder = "01-echo",
     .summary = "send back what a client sends",
     .maelstrom = "echo",
     .clients = 1,
     .requests = {{"echo", R"({"echo": "any JSON"} -> {"echo": "any JSON"})", {{"echo"}}}},
     .workload = echo_workload},
    {.folder = "02-unique-ids",
     .summary = "never give out an identifier twice",
     .maelstrom = "unique-ids",
     .nodes = 2,
     .clients = 4,
     .faults = {partitions, crashes, clocks},
     .requests = {{"generate", R"({} -> {"id": "any JSON"})", {{"id"}}}},
     .workload = unique_ids_workload},
    {.folder = "03-durable-store",
     .summary = "keep every acknowledged write across crashes",
     .faults = {crashes},
     .requests = {read_key, write_key},
     .workload = durable_store_workload},
    {.folder = "04-exactly-once",
     .summary = "book a deposit once, however often it is sent",
     .faults = {loss, duplicates, delays, crashes},
     .clients_resend = true,
     .requests = {{"deposit", R"({"amount": 5} -> {"balance": 12})", {{"balance", integer}}}},
     .workload = deposit_workload},
    {.folder = "05-broadcast",
     .summary = "deliver every message to every node",
     .maelstrom = "broadcast",
     .nodes = 4,
     .clients = 4,
     .faults = {loss, duplicates, delays, partitions},
     .requests = {{"broadcast", R"({"message": 7} -> {})"}, read_messages},
     .workload = broadcast_workload},
    {.folder = "06-counter",
     .summary = "count on both sides of a partition",
     .maelstrom = "g-counter",
     .nodes = 3,
     .faults = {loss, duplicates, delays, partitions},
     .services = true,
     .requests = {{"add", R"({"delta": 3} -> {})"},
                  {"read", R"({} -> {"value": 12})", {{"value", integer}}}},
     .workload = counter_workload},
    {.folder = "07-causal-chat",
     .summary = "never show an answer without its question",
     .nodes = 3,
     .faults = {loss, duplicates, delays, partitions},
     .requests = {{"post", R"({"message": 7} -> {})"}, read_messages},
     .workload = chat_workload},
    {.folder = "08-lock",
     .summary = "a lock with leases and fencing tokens",
     .faults = {crashes, clocks},
     .requests = {{"acquire",
                   R"({"owner": "a", "lease_ms": 400} -> {"token": 5}, or error 22 if it is held)",
                   {{"token", integer}},
                   {code_precondition_failed}},
                  {"release",
                   R"({"owner": "a"} -> {}, or error 22 if "a" does not hold it)",
                   {},
                   {code_precondition_failed}}},
     .workload = lock_workload},
    {.folder = "09-log",
     .summary = "append-only logs on top of a shared store",
     .maelstrom = "kafka",
     .nodes = 2,
     .clients = 4,
     .faults = {delays},
     .availability = Availability::eventually,
     .services = true,
     .requests = {{"send", R"({"key": "a", "msg": 7} -> {"offset": 2})", {{"offset", integer}}},
                  {"poll",
                   R"({"offsets": {"a": 2}} -> {"msgs": {"a": [[2, 7], [3, 9]]}})",
                   {{"msgs", entries_by_key}}},
                  {"commit_offsets", R"({"offsets": {"a": 3}} -> {})"},
                  {"list_committed_offsets",
                   R"({"keys": ["a"]} -> {"offsets": {"a": 3}})",
                   {{"offsets", integer_by_key}}}},
     .workload = log_workload},
    {.folder = "10-versioned-put",
     .summary = "put if the version matches, and say \"maybe\" when you cannot know",
     .nodes = 3,
     .clients = 6,
     .faults = {loss, delays},
     .requests =
         {{"get",
           R"({"key": 1} -> {"value": 7, "version": 3}; null and 0 at first)",
           {{"value"}, {"version", integer}}},
          {"put",
           R"({"key": 1, "value": 8, "version": 3} -> {}, error 22 (no) or error 0 (maybe))",
           {},
           {code_precondition_failed, code_maybe}}},
     .workload = versioned_put_workload},
    {.folder = "11-register",
     .summary = "linearizable reads and writes without a leader",
     .nodes = 3,
     .clients = 6,
     .faults = {loss, duplicates, delays, partitions, crashes, clocks},
     .availability = Availability::majority,
     .requests = {read_key, write_key},
     .workload = register_workload},
    {.folder = "12-consensus",
     .summary = "compare-and-set that survives the loss of any node",
     .maelstrom = "lin-kv",
     .nodes = 3,
     .clients = 6,
     .faults = {loss, delays, partitions, crashes, clocks},
     .availability = Availability::majority,
     .requests =
         {read_key,
          write_key,
          {"cas",
           R"({"key": 1, "from": 7, "to": 8} -> {}, error 20 (no value) or 22 (other value))",
           {},
           {code_no_such_key, code_precondition_failed}}},
     .workload = cas_workload},
};

}  // namespace

std::string fault_names(const Faults& faults) {
  std::string names;
  for (const FaultKind kind : faults)
    names += (names.empty() ? "" : ",") + kind_names[static_cast<size_t>(kind)];
  return names.empty() ? "none" : names;
}

Result<Faults> read_faults(std::string_view names) {
  Faults faults;
  std::istringstream words(in_lower_case(names));
  for (std::string word; std::getline(words, word, ',');) {
    const std::string_view name = without_blanks(word);
    if (name == "none") continue;
    const auto found = std::find(kind_names.begin(), kind_names.end(), name);
    if (found == kind_names.end()) {
      return fail(Fault::invalid,
                  fmt::format("'{}' is not one of none, {}{}", readable(name),
                              fmt::join(kind_names, ", "), did_you_mean(name, kind_names)));
    }
    faults.insert(static_cast<FaultKind>(found - kind_names.begin()));
  }
  return faults;
}

const Request& Exercise::request(std::string_view type) const {
  const auto found = std::ranges::find(requests, type, &Request::type);
  COTERIE_ASSERT(found != requests.end());
  return *found;
}

std::span<const Exercise> exercises() { return table; }

std::vector<std::string> exercise_names() {
  std::vector<std::string> names;
  names.reserve(std::size(table));
  for (const Exercise& exercise : table) names.emplace_back(exercise.name());
  return names;
}

Result<const Exercise*> find_exercise(std::string_view name) {
  std::string meant = in_lower_case(without_blanks(name));
  std::replace_if(
      meant.begin(), meant.end(), [](char c) { return c == '_' || c == ' '; }, '-');
  if (meant.size() <= 1) meant.insert(0, "0");
  for (const Exercise& one : table) {
    if (meant == one.name() || meant == one.folder || meant == one.folder.substr(0, 2) ||
        meant == one.maelstrom)
      return &one;
  }
  return fail(Fault::not_found,
              fmt::format("there is no exercise '{}'{} (see coterie exercise list)", readable(name),
                          did_you_mean(name, exercise_names())));
}

}  // namespace coterie::exercise
