// See work_json.h.
#include "coterie/server/monitor/work_json.h"

#include <initializer_list>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/execution/permission.h"

namespace coterie::monitor {

namespace {

constexpr size_t stuck_named_max = 3;

// Asks whether a user could send commands. It stops allowing any when the user's patterns have taken long.
class WorkPermissions {
 public:
  WorkPermissions(const state::acl::User* user, const state::CommandTable& commands)
      : user_(user), commands_(commands) {}

  bool may_run(std::initializer_list<std::string_view> list) {
    const std::span<const std::string_view> words(list.begin(), list.size());
    const state::CommandDefinition* command = commands_.find(words);
    if (user_ == nullptr || command == nullptr || steps_ > steps_max) return false;
    const state::Permission permission =
        state::check_permission(*user_, commands_, *command, words.subspan(1));
    steps_ += permission.steps;
    return permission.allowed();
  }

  bool may_read(const WorkItem& item) {
    if (item.db != 0 && !may_run({"select", std::to_string(item.db)})) return false;
    const std::string key = item.key();
    const auto hash = [&](const std::string& ending) {
      return may_run({"hget", key + ending, ""});
    };
    const auto set = [&](const char* ending) {
      return may_run({"zrange", key + ending, "0", "0"});
    };
    switch (item.kind) {
      case WorkKind::queue:
        return hash(":jobs") && set(":waiting") && set(":dead");
      case WorkKind::schedule:
        return hash(":schedule:" + item.schedule);
      case WorkKind::lock:
      case WorkKind::election:
        return hash("") && set(":order") && set(":leases");
      case WorkKind::service:
        return may_run({"hgetall", key});
      case WorkKind::breaker:
        return may_run({"get", key});
    }
    return false;
  }

 private:
  static constexpr uint64_t steps_max = uint64_t{1} << 22;

  const state::acl::User* user_;
  const state::CommandTable& commands_;
  uint64_t steps_ = 0;
};

std::string work_text(std::string_view bytes) { return json_quoted(readable(bytes, 256)); }

// As the user has given it: the clients escape three characters in the keys.
std::string given_work_name(std::string_view in_key) {
  std::string name;
  for (size_t i = 0; i < in_key.size(); ++i) {
    const std::string_view next = in_key.substr(i, 3);
    const char escaped = next == "%7B" ? '{' : next == "%7D" ? '}' : next == "%25" ? '%' : '\0';
    name += escaped != '\0' ? escaped : in_key[i];
    i += escaped != '\0' ? 2 : 0;
  }
  return name;
}

std::string work_party_json(const WorkParty& party) {
  return fmt::format(
      R"({{"name":{},"state":{},"detail":{},"token":{},"age_ms":{},"lease_left_ms":{}}})",
      work_text(party.name), work_text(party.state), work_text(party.detail), party.token,
      party.age_ms, party.lease_left_ms);
}

std::string work_item_json(const WorkItem& item) {
  const std::string name = work_text(given_work_name(item.name));
  std::string text =
      item.kind == WorkKind::schedule
          ? fmt::format(R"({{"name":{},"queue":{},"expression":{},"next_at_ms":{})",
                        work_text(item.schedule), name, work_text(item.detail), item.time_ms)
          : R"({"name":)" + name;
  text += fmt::format(R"(,"db":{},"group":{})", item.db, item.group);
  if (item.kind == WorkKind::lock) text += fmt::format(R"(,"permits":{})", item.amount);
  if (item.kind == WorkKind::breaker) {
    text += fmt::format(R"(,"state":{},"failures":{},"probe_at_ms":{})", work_text(item.detail),
                        item.amount, item.time_ms);
  }
  for (const WorkFigure& figure : work_figures()) {
    if (figure.kind == item.kind)
      text += fmt::format(R"(,"{}":{})", figure.name, item.figures.*figure.field);
  }
  text += R"(,"parties":[)";
  for (const WorkParty& party : item.parties)
    text += (text.ends_with('[') ? "" : ",") + work_party_json(party);
  return text + "]}";
}

}  // namespace

std::string work_json_fields(const WorkView& view, const state::acl::User* reader,
                             const state::CommandTable& commands, WorkDetail detail) {
  static constexpr std::array<std::string_view, work_kinds> lists{
      "queues", "schedules", "locks", "elections", "services", "breakers"};
  WorkPermissions permissions(reader, commands);
  const bool with_names = permissions.may_run({"scan", "0"});
  std::string text = fmt::format(
      R"("with_names":{},"age_ms":{},"counting":[{}],"unreachable":[{}],"totals":{{"unread":{})",
      with_names, view.age_ms, fmt::join(view.counting, ","), fmt::join(view.unreachable, ","),
      view.totals.unread);
  for (const WorkFigure& figure : work_figures())
    text += fmt::format(R"(,"{}":{})", figure.name, view.totals.*figure.field);
  text += '}';
  for (size_t kind = 0; kind < work_kinds; ++kind) {
    text += fmt::format(R"(,"{}":[)", lists[kind]);
    // Queues can be stuck in two ways, and each gets its examples.
    size_t unattended = 0, others = 0;
    for (const WorkItem& item : view.named[kind]) {
      size_t& shown = item.figures.unattended_queues > 0 ? unattended : others;
      if (detail == WorkDetail::stuck && (item.figures.stuck() == 0 || shown == stuck_named_max))
        continue;
      if (!with_names || !permissions.may_read(item)) continue;
      text += (text.ends_with('[') ? "" : ",") + work_item_json(item);
      ++shown;
    }
    text += ']';
  }
  return text;
}

}  // namespace coterie::monitor
