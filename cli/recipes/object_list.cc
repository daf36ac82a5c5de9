// See object_list.h.
#include "cli/recipes/object_list.h"

#include <algorithm>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/recipes/report.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/queue_list.h"

namespace coterie::cli {

namespace {

std::string below_its_name(const std::string& name, std::string_view lines) {
  std::string text = readable(name, name.size()) + '\n';
  for (size_t i = 0; i < lines.size(); ++i) {
    if (i == 0 || lines[i - 1] == '\n') text += "  ";
    text += lines[i];
  }
  return text;
}

}  // namespace

void Description::print(bool as_json) const { fmt::print("{}", as_json ? json + '\n' : text); }

bool asks_for_list(const std::string& name, Arguments all, bool has_action) {
  return name == "list" && !has_action && std::ranges::count(all, "--") == 0;
}

int list_objects(std::string_view who, const client::Client& client, std::string_view kind,
                 bool json,
                 const std::function<Result<Description>(const std::string&)>& describe) {
  const Result<std::vector<std::string>> names = recipes::objects_with_keys(client, kind, {""});
  if (!names) return report_recipe_error(who, names.error(), json);
  std::string list;  // JSON is printed whole or not at all
  size_t count = 0;
  for (const std::string& name : *names) {
    const Result<Description> one = describe(name);
    if (!one && !recipes::is_left_out_of_lists(one.error()))
      return report_recipe_error(who, one.error(), json);
    if (!one || !one->is_in_use) continue;
    if (json) list += (count == 0 ? "" : ",") + one->json;
    if (!json) fmt::print("{}", below_its_name(name, one->text));
    ++count;
  }
  if (json) fmt::print("{{\"{}s\":[{}]}}\n", kind, list);
  if (!json && count == 0) fmt::print("no {}s\n", kind);
  return exit_done;
}

}  // namespace coterie::cli
