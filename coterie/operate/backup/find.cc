// See find.h.
#include "coterie/operate/backup/find.h"

#include <algorithm>
#include <map>
#include <optional>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/operate/backup/logged_commands.h"
#include "coterie/operate/backup/points.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/execution/imported_commands.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::backup {

namespace {

constexpr size_t shown_words_max = 4;
constexpr size_t shown_word_bytes_max = 40;

// The log has these as internal commands.
constexpr std::string_view administrative_commands[] = {"acl", "config"};

// Turns the arguments of a change of users into those of ACL. It leaves out the rules, which hold the
// hashes of passwords.
void as_arguments_of_acl(std::vector<std::string_view>& args) {
  if (args.empty()) return;
  if (args[0] == state::user_change::remove) {
    args[0] = "DELUSER";
  } else if (args[0] == state::user_change::set && args.size() > 1) {
    args = {"SETUSER", args[1]};
  } else if (args[0] == state::user_change::start) {
    args = {"(a node's configuration)"};
  } else if (args[0] == state::user_change::saved) {
    args = {"SAVE"};
  } else {
    args = {args[0] == state::user_change::reset ? "--reset-default-user" : "LOAD"};
  }
}

// A standby gets every deletion as UNLINK.
bool deletes(std::string_view name) {
  return state::same_word(name, "del") || state::same_word(name, "unlink");
}

// Retention removes the manifest first, and only if a whole chain follows.
bool is_being_removed(const Chain& oldest, const std::vector<Chain>& chains) {
  const auto supersedes = [&](const Chain& later) {
    return later.name > oldest.name && later.problems.empty();
  };
  return !oldest.manifest &&
         std::ranges::count(oldest.objects, part_name(oldest.name, PartKind::manifest)) == 0 &&
         std::ranges::any_of(chains, supersedes);
}

void add_finding(Findings& findings, Found found) {
  ++findings.count;
  const auto later = std::ranges::partition_point(findings.newest, [&](const Found& one) {
    return one.chain != found.chain || one.position.index <= found.position.index;
  });
  findings.newest.insert(later, std::move(found));
  if (findings.newest.size() > Findings::kept_max) findings.newest.pop_front();
}

class CommandSearch {
 public:
  CommandSearch(std::string_view name, const std::vector<std::string>& words)
      : name_(name), wanted_(words.begin() + 1, words.end()) {}

  // The first such command of the entry.
  std::optional<std::string> in(const Entry& entry) {
    found_.reset();
    each_logged_command(entry, [this](const state::CommandView& request) { look_at(request); });
    return found_;
  }

 private:
  void look_at(const state::CommandView& request) {
    const state::CommandDefinition* command = state::command_by_number(request.command());
    if (command == nullptr || found_) return;
    request.args(args_);
    if (command->number == state::import_number) return look_into_import();
    look_at(command);
  }

  void look_into_import() {
    constexpr size_t commands_at = 4;  // after STEP, the owner, its number and the position
    if (args_.size() < commands_at || !state::same_word(args_[0], "step")) return;
    const std::vector<std::string_view> step = std::move(args_);
    const auto commands = state::imported_commands(
        state::command_table(), std::span(step).subspan(commands_at), feature_level_known, false);
    for (size_t i = 0; commands && i < commands->size() && !found_; ++i) {
      const state::ImportedCommand& one = (*commands)[i];
      if (one.command == nullptr) continue;
      args_.assign(one.args().begin(), one.args().end());
      look_at(one.command);
    }
  }

  // Its arguments are in `args_`.
  void look_at(const state::CommandDefinition* command) {
    std::string_view name = command->name;
    if (command->number == state::number::change_users) {
      as_arguments_of_acl(args_);
      name = "acl";
    } else if (command->number == state::number::configure) {
      args_.insert(args_.begin(), "SET");
      name = "config";
    } else if (const size_t bar = name.find('|'); bar != std::string_view::npos) {
      args_.insert(args_.begin(), name.substr(bar + 1));
      name = name.substr(0, bar);
    }
    const bool has_subcommand = name != command->name && !args_.empty();
    std::span<const std::string_view> args = args_;
    while ((state::same_word(name, "once") || state::same_word(name, "fence")) &&
           args.size() > state::arguments_before_nested) {
      name = args[state::arguments_before_nested];
      args = args.subspan(state::arguments_before_nested + 1);
    }
    const auto is_there = [&](const std::string& word) {
      return std::ranges::find(args, word) != args.end() ||
             (has_subcommand && in_lower_case(word) == in_lower_case(args[0]));
    };
    const bool is_named = state::same_word(name, name_) || (deletes(name) && deletes(name_));
    if (!is_named || !std::ranges::all_of(wanted_, is_there)) return;
    found_ = std::string(name);
    for (char& c : *found_) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    for (const std::string_view arg : args.first(std::min(args.size(), shown_words_max)))
      *found_ += " " + readable(arg, shown_word_bytes_max);
    if (args.size() > shown_words_max) *found_ += " ...";
  }

  std::string_view name_;
  std::vector<std::string> wanted_;
  std::vector<std::string_view> args_;
  std::optional<std::string> found_;
};

// A command of a data group is shown with the index of the first point that includes it. The parts of
// one transaction then look the same, and count once.
Result<void> search_data_groups(object_store::ObjectStore& store, const Chain& chain,
                                const Reading& reading, Index searched, CommandSearch& search,
                                Findings& findings) {
  COTERIE_TRY(points, read_points(store, chain, reading.keys));
  for (const auto& of_group : chain.group_segments) {
    const GroupId group = of_group.first;
    auto point = points.all.begin();
    const auto look = [&](const Entry& entry, const node::StateDigest*) {
      point = std::find_if(point, points.all.end(), [&](const StoredPoint& one) {
        const node::GroupPosition* place = place_of(one.groups, group);
        return place != nullptr && place->position.index >= entry.index;
      });
      if (point == points.all.end()) return false;
      const LogPosition position{point->position.index, point->position.term, 0, entry.stamp_ms};
      auto text = position.index > searched ? search.in(entry) : std::nullopt;
      const auto is_same = [&](const Found& one) {
        return one.position.index == position.index && one.command == text;
      };
      if (text && std::ranges::none_of(findings.newest, is_same))
        add_finding(findings, {chain.name, position, *std::move(text)});
      return true;
    };
    COTERIE_TRY(walk, walk_log(store, log_of_group(chain, group), reading, look));
    findings.problems.insert(findings.problems.end(), walk.damage.begin(), walk.damage.end());
  }
  return {};
}

}  // namespace

Result<Findings> find_command(object_store::ObjectStore& store, const std::vector<Chain>& chains,
                              const std::vector<std::string>& words, const Reading& reading) {
  const std::string name = words.empty() ? "" : in_lower_case(words[0]);
  if (state::find_command(name) == nullptr &&
      std::ranges::count(administrative_commands, name) == 0) {
    return fail(Fault::invalid, fmt::format("\"{}\" is no command that changes data",
                                            readable(words.empty() ? "" : words[0])));
  }
  CommandSearch search(name, words);
  Findings findings;
  std::map<ClusterId, LogPosition> searched;  // neighbouring chains overlap
  for (const Chain& chain : chains) {
    if (!chain.manifest && chain.segments.empty()) continue;  // an interrupted snapshot
    if (searched.empty() && is_being_removed(chain, chains)) continue;
    findings.problems.insert(findings.problems.end(), chain.problems.begin(), chain.problems.end());
    if (!chain.manifest) continue;
    LogPosition& before = searched[chain.manifest->cluster];
    const auto look = [&](const Entry& entry, const node::StateDigest*) {
      if (entry.index <= before.index && entry.stamp_ms <= before.stamp_ms) return true;
      if (auto text = search.in(entry))
        add_finding(findings, {chain.name, LogPosition::of(entry), *std::move(text)});
      return true;
    };
    COTERIE_TRY(walk, walk_log(store, chain, reading, look));
    COTERIE_CHECK(search_data_groups(store, chain, reading, before.index, search, findings));
    if (walk.last.stamp_ms >= before.stamp_ms) before = walk.last;
    findings.problems.insert(findings.problems.end(), walk.damage.begin(), walk.damage.end());
  }
  return findings;
}

}  // namespace coterie::backup
