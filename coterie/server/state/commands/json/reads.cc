// The commands that read documents, except JSON.ARRINDEX (arrays.cc). Of the nodes that a legacy
// path selects they take the first.
#include <algorithm>
#include <utility>

#include "coterie/server/state/commands/json/definitions.h"
#include "coterie/server/state/commands/json/replies.h"
#include "coterie/server/state/commands/json/request.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/json/builder.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state::json {

namespace {

// The matches as an array, or else the first. None: there is no first.
Result<std::optional<Node>> selection(Request& request, const Path& path, const Node& root,
                                      bool as_array) {
  COTERIE_TRY(matches, request.find(path, root));
  if (!as_array) return matches.empty() ? std::nullopt : std::optional(*matches[0].node);
  Builder all(Kind::array, Builder::Purpose::reply);
  for (const Match& match : matches) all.push_back(*match.node);
  return std::optional(all.finish());
}

struct GetOptions {
  ReplyForm form = ReplyForm::text;
  Layout layout;
  std::vector<std::pair<size_t, Path>> paths;  // with their places among the arguments
  bool are_legacy = true;
};

Result<GetOptions> parse_get_options(Request& request) {
  const Execution& x = request.x;
  GetOptions options;
  for (size_t i = 1; i < x.argc(); ++i) {
    std::string_view* part = same_word(x.arg(i), "indent")    ? &options.layout.indent
                             : same_word(x.arg(i), "newline") ? &options.layout.newline
                             : same_word(x.arg(i), "space")   ? &options.layout.space
                                                              : nullptr;
    if (part != nullptr) {
      constexpr size_t part_bytes_max = 1'024;  // a line repeats it for each level
      if (++i == x.argc()) return refusal(errors::syntax);
      if (x.arg(i).size() > part_bytes_max)
        return refusal("ERR INDENT, NEWLINE and SPACE can have at most 1024 bytes");
      *part = x.arg(i);
    } else if (const auto form = format_at(x, i, "STRING")) {
      options.form = *form;
      ++i;
    } else if (!same_word(x.arg(i), "noescape")) {
      COTERIE_TRY(path, request.path(i));
      options.are_legacy = options.are_legacy && path.is_legacy();
      options.paths.emplace_back(i, std::move(path));
    }
  }
  if (options.paths.empty()) options.paths.emplace_back(x.argc(), Path());
  return options;
}

// An array of matches for each path, also for a legacy one.
Result<void> reply_expanded(Request& request, const GetOptions& options, const Node& root) {
  Shown shown{.form = options.form, .layout = options.layout, .in_array = true};
  for (const auto& [at, path] : options.paths) {
    COTERIE_TRY(matches, request.find(path, root));
    shown.groups.push_back(matches.size());
    for (const Match& match : matches) shown.nodes.emplace_back(*match.node);
  }
  return reply_nodes(request, std::move(shown));
}

Result<void> json_get(Request& request) {
  COTERIE_TRY(options, parse_get_options(request));
  COTERIE_TRY(root, request.document());
  if (root == nullptr) return request.x.reply().null(), Result<void>();
  if (options.form != ReplyForm::text) return reply_expanded(request, options, *root);
  Builder by_path(Kind::object, Builder::Purpose::reply);
  for (const auto& [at, path] : options.paths) {
    COTERIE_TRY(selected, selection(request, path, *root, !options.are_legacy));
    if (!selected) return request.missing_path(at);
    if (options.paths.size() == 1)
      return reply_nodes(request, {.layout = options.layout, .nodes = {std::move(selected)}});
    const std::string_view name = request.x.arg(at);
    by_path.add(&name, *selected);
  }
  return reply_nodes(request, {.layout = options.layout, .nodes = {by_path.finish()}});
}

Result<void> json_mget(Request& request) {
  const size_t keys = request.x.argc() - 1;
  COTERIE_TRY(path, request.path(keys));
  Shown shown{.in_array = true, .nodes = std::vector<std::optional<Node>>(keys)};
  Footprint sources;
  uint64_t bytes = 0;
  for (size_t i = 0; i < keys; ++i) {
    const Node* root = request.document(i).value_or(nullptr);
    if (root == nullptr) continue;
    COTERIE_TRY(selected, selection(request, path, *root, !path.is_legacy()));
    if (selected && request.x.settings().tiering) {
      constexpr uint64_t bytes_of_any_node = 32;
      const Execution& x = request.x;
      sources += x.keyspace().find(x.db(), KeyPlace(x.arg(i)), INT64_MIN)->footprint();
      bytes += selected->weight().text_bytes + selected->weight().nodes * bytes_of_any_node;
      if (!request.x.may_gather(bytes, sources)) return {};
    }
    shown.nodes[i] = std::move(selected);
  }
  return reply_nodes(request, std::move(shown));
}

// What the commands with the arguments "key [path]" have found.
struct Lookup {
  bool is_legacy = false;
  bool has_key = false;
  std::vector<Match> matches = {};  // of a legacy path, one at most
};

Result<Lookup> look_up(Request& request, bool jsonpath_needs_key) {
  if (request.x.argc() > 2) return refusal(errors::syntax);
  COTERIE_TRY(path, request.path(1));
  const bool needs_key = jsonpath_needs_key && !path.is_legacy();
  COTERIE_TRY(root, needs_key ? request.existing_document() : request.document());
  if (root == nullptr) return Lookup{.is_legacy = path.is_legacy()};
  COTERIE_TRY(matches, request.find(path, *root));
  if (path.is_legacy() && matches.size() > 1) matches.resize(1);
  return Lookup{path.is_legacy(), true, std::move(matches)};
}

Result<void> json_type(Request& request) {
  COTERIE_TRY(found, look_up(request, false));
  ReplyBuilder plain, wrapped;
  if (!found.has_key || (found.is_legacy && found.matches.empty())) {
    plain.null();
  } else if (!found.is_legacy) {
    plain.array(found.matches.size());
  }
  for (const Match& match : found.matches) plain.bulk(kind_name(match.node->kind()));
  wrapped.array(1);
  wrapped.append(plain);
  reply_by_protocol(request.x.reply(), plain, wrapped);
  return {};
}

template <Kind kind>
Result<void> json_length(Request& request) {
  COTERIE_TRY(found, look_up(request, true));
  ReplyBuilder& reply = request.x.reply();
  if (!found.is_legacy) {
    reply.array(found.matches.size());
  } else if (found.matches.empty()) {
    if (found.has_key && kind != Kind::object) return request.missing_path(1);
    reply.null();
  }
  for (const Match& match : found.matches) {
    const Node& node = *match.node;
    if (node.is(kind)) {
      reply.integer(
          static_cast<int64_t>(kind == Kind::string ? node.as_string().size() : node.size()));
    } else if (found.is_legacy) {
      return wrong_kind(kind, node);
    } else {
      reply.null();
    }
  }
  return {};
}

Result<void> json_objkeys(Request& request) {
  COTERIE_TRY(found, look_up(request, true));
  if (found.is_legacy && found.matches.empty()) return request.x.reply().null(), Result<void>();
  if (found.is_legacy && !found.matches[0].node->is(Kind::object))
    return request.missing_path(1, " or not an object");
  Shown shown{.form = ReplyForm::names, .in_array = !found.is_legacy};
  shown.nodes.reserve(found.matches.size());
  for (const Match& match : found.matches)
    shown.nodes.push_back(match.node->is(Kind::object) ? std::optional(*match.node) : std::nullopt);
  return reply_nodes(request, std::move(shown));
}

Result<void> json_resp(Request& request) {
  COTERIE_TRY(found, look_up(request, false));
  if (!found.has_key) return request.x.reply().null(), Result<void>();
  if (found.is_legacy && found.matches.empty()) return request.missing_path(1);
  Shown shown{.form = ReplyForm::resp, .in_array = !found.is_legacy};
  shown.nodes.reserve(found.matches.size());
  for (const Match& match : found.matches) shown.nodes.emplace_back(*match.node);
  return reply_nodes(request, std::move(shown));
}

Result<void> json_debug_memory(Request& request) {
  COTERIE_TRY(found, look_up(request, false));
  ReplyBuilder& reply = request.x.reply();
  if (!found.is_legacy) {
    reply.array(found.matches.size());
  } else if (found.matches.empty()) {
    if (found.has_key) return request.missing_path(1);
    reply.integer(0);
  }
  for (const Match& match : found.matches)
    reply.integer(static_cast<int64_t>(match.node->weight().content_bytes));
  return {};
}

constexpr KeySpecification keys_before_path[] = {{.flags = key_ro | key_access, .last = -2}};
constexpr KeySpecification key_of_debug[] = {{.flags = key_ro | key_access, .begin = 2}};

constexpr CommandDefinition debug_subcommands[] = {
    {.number = 1709,
     .name = "json.debug|memory",
     .arity = -3,
     .flags = flag_readonly,
     .keys = key_of_debug,
     .family = Family::json,
     .summary = "The estimate of the memory that each value at a path takes.",
     .arguments = "<key> [<path>]",
     .run = run<json_debug_memory>},
    help_of("json.debug|help"),
};

constexpr CommandDefinition read_definitions[] = {
    {.number = 1700,
     .name = "json.get",
     .arity = -2,
     .flags = flag_readonly | flag_large_reply,
     .keys = read_key,
     .family = Family::json,
     .summary = "The values at paths of a document, as JSON.",
     .arguments = "key [INDENT indent] [NEWLINE newline] [SPACE space] "
                  "[FORMAT STRING | EXPAND1 | EXPAND] [path ...]",
     .run = run<json_get>},
    {.number = 1701,
     .name = "json.mget",
     .arity = -3,
     .flags = flag_readonly | flag_large_reply,
     .keys = keys_before_path,
     .split = Split::array,
     .traits = trait_reads_in_turn,
     .family = Family::json,
     .summary = "The values at one path of several documents.",
     .arguments = "key [key ...] path",
     .run = run<json_mget>},
    {.number = 1702,
     .name = "json.type",
     .arity = -2,
     .flags = flag_readonly,
     .keys = read_key,
     .family = Family::json,
     .summary = "The type of each value at a path.",
     .arguments = "key [path]",
     .run = run<json_type>},
    {.number = 1703,
     .name = "json.strlen",
     .arity = -2,
     .flags = flag_readonly,
     .keys = read_key,
     .family = Family::json,
     .summary = "The length in bytes of each string at a path.",
     .arguments = "key [path]",
     .run = run<json_length<Kind::string>>},
    {.number = 1704,
     .name = "json.arrlen",
     .arity = -2,
     .flags = flag_readonly,
     .keys = read_key,
     .family = Family::json,
     .summary = "The length of each array at a path.",
     .arguments = "key [path]",
     .run = run<json_length<Kind::array>>},
    {.number = 1705,
     .name = "json.objlen",
     .arity = -2,
     .flags = flag_readonly,
     .keys = read_key,
     .family = Family::json,
     .summary = "The number of members of each object at a path.",
     .arguments = "key [path]",
     .run = run<json_length<Kind::object>>},
    {.number = 1706,
     .name = "json.objkeys",
     .arity = -2,
     .flags = flag_readonly | flag_large_reply,
     .keys = read_key,
     .family = Family::json,
     .summary = "The names of the members of each object at a path.",
     .arguments = "key [path]",
     .run = run<json_objkeys>},
    {.number = 1707,
     .name = "json.resp",
     .arity = -2,
     .flags = flag_readonly | flag_large_reply,
     .keys = read_key,
     .family = Family::json,
     .summary = "The values at a path, as nested replies.",
     .arguments = "key [path]",
     .run = run<json_resp>},
    {.number = 1708,
     .name = "json.debug",
     .arity = -2,
     .family = Family::json,
     .summary = "About the memory of a document.",
     .subcommands = debug_subcommands},
};

}  // namespace

std::span<const CommandDefinition> read_commands() { return read_definitions; }

}  // namespace coterie::state::json
