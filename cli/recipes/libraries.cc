// `coterie recipes`: the recipes' function libraries, for administrators and for other languages. See
// docs/recipes/functions.md.
#include <algorithm>
#include <cstdio>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/recipes/report.h"
#include "cli/subcommands.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/client.h"
#include "coterie/client/functions/library.h"

namespace coterie::cli {

namespace {

Result<resp::Value> unless_error_reply(Result<resp::Value> reply) {
  if (reply && reply->is_error()) return fail(Fault::refused, reply->text);
  return reply;
}

// "missing", "current", or "different" if the cluster has another text under that name.
Result<std::string> state_of_library(const client::Client& client,
                                     const functions::Library& library) {
  COTERIE_TRY(found, unless_error_reply(client.read({"FUNCTION", "LIST", "LIBRARYNAME",
                                                     std::string(library.name), "WITHCODE"})));
  if (found.elements.empty()) return "missing";
  const std::vector<resp::Value>& fields = found.elements.front().elements;
  for (size_t i = 0; i + 1 < fields.size(); i += 2) {
    if (fields[i].text == "library_code" && fields[i + 1].text == library.source) return "current";
  }
  return "different";
}

// "current", "loaded" or "replaced".
Result<std::string> load_library(const client::Client& client, const functions::Library& library) {
  COTERIE_TRY(state, state_of_library(client, library));
  if (state == "current") return state;
  COTERIE_CHECK(unless_error_reply(
      client.write({"FUNCTION", "LOAD", "REPLACE", std::string(library.source)})));
  return state == "missing" ? "loaded" : "replaced";
}

}  // namespace

int manage_recipes(Arguments arguments) {
  const std::string who = "coterie recipes";
  Flags flags(who,
              "Loads, lists or prints the server-side functions that the recipes are made of.");
  std::string action;
  std::string recipe;
  std::vector<std::string> names;
  for (const functions::Library& one : functions::libraries()) names.emplace_back(one.recipe);
  flags.argument("ACTION", action, "load, list or source", true);
  flags.argument("RECIPE", recipe, fmt::format("{} (default: all)", fmt::join(names, ", ")), false);
  ClusterFlags cluster(flags);
  flags.epilogue(
      "Actions:\n"
      "  load    load the libraries, for users who may not do that; replaces other texts of them\n"
      "  list    say whether each library is current, different or missing in the cluster\n"
      "  source  print the library of RECIPE, for FUNCTION LOAD");
  if (const std::optional<int> code = flags.parse(arguments)) return *code;
  cluster.set_harmful(action == "load");
  if (action != "load" && action != "list" && action != "source")
    return report_usage(who, fmt::format("'{}' is not load, list or source", readable(action)));
  if (!recipe.empty() && std::find(names.begin(), names.end(), recipe) == names.end()) {
    return report_usage(who, fmt::format("there is no library '{}'{}", readable(recipe),
                                         did_you_mean(recipe, names)));
  }
  if (action == "source") {
    if (recipe.empty()) return report_usage(who, "source needs the name of a recipe");
    warn_of_connection_flags(flags, "with source");
    flags.warn_unused({"--json"}, "with source");
    const std::string_view source = functions::library(recipe).source;
    std::fwrite(source.data(), 1, source.size(), stdout);
    return exit_done;
  }
  const Result<client::Client> client = cluster.client();
  if (!client) return report_connection_flags(who, client.error(), cluster.json());
  std::string list;
  for (const functions::Library& one : functions::libraries()) {
    if (!recipe.empty() && one.recipe != recipe) continue;
    const Result<std::string> state =
        action == "load" ? load_library(*client, one) : state_of_library(*client, one);
    if (!state) return report_recipe_error(who, state.error(), cluster.json());
    if (!cluster.json()) fmt::print("{:<10} {:<22} {}\n", one.recipe, one.name, *state);
    list += fmt::format(R"({}{{"recipe":"{}","library":"{}","state":"{}"}})",
                        list.empty() ? "" : ",", one.recipe, one.name, *state);
  }
  if (cluster.json()) fmt::print("{{\"libraries\":[{}]}}\n", list);
  return exit_done;
}

}  // namespace coterie::cli
