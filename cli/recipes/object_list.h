// Lists all locks, elections, services or circuit breakers of a database, each as its subcommand shows one.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "cli/common/flags.h"
#include "coterie/client/client.h"

namespace coterie::cli {

struct Description {
  std::string text;       // whole lines
  std::string json;       // an object
  bool is_in_use = true;  // false: a list leaves it out

  void print(bool as_json) const;
};

// For a subcommand that takes NAME and a command. "list" stays a name wherever the line says what to do with
// it: by a flag such as --show (`has_action`), or by "--", even if the command behind that is missing.
bool asks_for_list(const std::string& name, Arguments all, bool has_action);

// In the order of the names, and without those that the user may not read. `kind` is as in the keys, such as
// "lock". Returns the exit code.
int list_objects(std::string_view who, const client::Client& client, std::string_view kind,
                 bool json, const std::function<Result<Description>(const std::string&)>& describe);

}  // namespace coterie::cli
