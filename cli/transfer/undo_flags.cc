// See undo_flags.h.
#include "cli/transfer/undo_flags.h"

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::cli {

SelectionFlags::SelectionFlags(Flags& flags, Takes takes) : flags_(flags), takes_(takes) {
  flags.text("--name", "KEY", name_, "the key with this name");
  if (takes == Takes::many_keys)
    flags.text("--prefix", "PREFIX", prefix_, "the keys that begin with this; it is no pattern");
  flags.number("--db", "N", db_,
               takes == Takes::one_key ? "its database" : "their database; alone, all of its keys");
  flags.on_unexpected(
      [](const std::string& word) { return word == "--key" ? "name a key with --name" : ""; });
}

Result<undo::Selection> SelectionFlags::read() const {
  const bool has_name = flags_.given("--name");
  const bool has_prefix = takes_ == Takes::many_keys && flags_.given("--prefix");
  if (takes_ == Takes::one_key && !has_name) return fail(Fault::invalid, "name a key with --name");
  if (has_name ? has_prefix : !has_prefix && !flags_.given("--db")) {
    return fail(Fault::invalid,
                "choose the keys with either --prefix or --name, or a whole database with --db");
  }
  // As from a variable that is not set.
  if (has_prefix && prefix_.empty())
    return fail(Fault::invalid, "--prefix is empty. For all keys of a database, give only --db");
  COTERIE_TRY(db, database_of_flag("--db", db_));
  return undo::Selection{db, has_name ? name_ : prefix_, has_name};
}

void declare_cause_flags(Flags& flags, undo::CauseFilter& causes) {
  flags.text("--command", "NAME", causes.command, "only the changes that this command has made");
  flags.text("--by", "USER", causes.user, "only the changes that this user has made");
}

Result<void> check_cause_flags(const Flags& flags) {
  for (const char* flag : {"--command", "--by"}) {
    if (flags.given(flag) && flags.value(flag).empty())
      return fail(Fault::invalid, fmt::format("{} is empty: give a name, or leave it out", flag));
  }
  return {};
}

Result<backup::Moment> moment_of_flag(const Flags& flags, const std::string& flag) {
  if (!flags.given(flag)) return backup::Moment();
  Result<backup::Moment> moment = backup::read_moment(flags.value(flag));
  if (!moment) moment.error().message.insert(0, flag + ": ");
  return moment;
}

Result<uint8_t> database_of_flag(const std::string& flag, uint64_t number) {
  if (number < state::databases) return static_cast<uint8_t>(number);
  return fail(Fault::invalid,
              fmt::format("{}: the databases are 0 to {}", flag, state::databases - 1));
}

std::string quoted_key(std::string_view key) { return "'" + readable(key) + "'"; }

std::string key_for_json(std::string_view key) { return readable(key, key.size()); }

std::string selection_text(const undo::Selection& selection) {
  if (!selection.is_one_key && selection.prefix.empty())
    return fmt::format("the keys of database {}", selection.db);
  return fmt::format("the {} {} in database {}",
                     selection.is_one_key ? "key" : "keys that begin with",
                     quoted_key(selection.prefix), selection.db);
}

}  // namespace coterie::cli
