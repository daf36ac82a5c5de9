// See translation.h.
#include "cli/stand_in/translation.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "cli/serve/serve_options.h"
#include "cli/serve/user_options.h"
#include "cli/stand_in/directive_table.h"
#include "cli/stand_in/stock_modules.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/commands/parameters.h"
#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/data/renamed_commands.h"
#include "coterie/server/state/data/setting_syntax.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::cli {

namespace {

bool is_named(const Directive& directive, std::initializer_list<std::string_view> names) {
  return std::ranges::count(names, directive.name) > 0;
}

// A shell that splits a variable leaves the quotes of --save "" in place.
bool is_empty_text(std::string_view word) { return word.empty() || word == "\"\"" || word == "''"; }

const ServeSetting* find_serve_setting(std::string_view name) {
  const auto found = std::ranges::find(serve_settings, name, &ServeSetting::name);
  return found == serve_settings.end() ? nullptr : &*found;
}

Result<void> check_form(const Directive& one, const DirectiveRule* rule) {
  const server::Parameter* parameter = server::find_parameter(one.name);
  if (is_named(one, {"listen", "data"}))
    return one.wrong("is for coterie serve: use bind, port and dir");
  if (rule == nullptr && find_serve_setting(one.name) == nullptr &&
      (parameter == nullptr || parameter->fixed())) {
    std::vector<std::string> names;
    for (const DirectiveRule& known : directive_rules())
      std::ranges::move(words_between_spaces(known.names), std::back_inserter(names));
    const std::string hint = did_you_mean(one.name, names);
    return one.wrong("is no directive" +
                     (hint.empty() ? "; write its name, a space and its value" : hint));
  }
  if (one.words.empty()) return one.wrong("needs a value");
  const bool takes_several =
      (rule != nullptr && rule->treatment >= Treatment::no_effect) ||
      is_named(one, {"bind", "save", "user", "loadmodule", "rename-command", "shutdown-on-sigint",
                     "shutdown-on-sigterm", "client-output-buffer-limit",
                     "latency-tracking-info-percentiles"});
  if (one.words.size() == 1 || takes_several) return {};
  return one.wrong(
      "takes one value: put it in quotes if it has spaces, and a comment on its own line");
}

bool is_harmless(const Directive& one, const DirectiveRule& rule) {
  if (rule.harmless_value == nullptr) return false;
  const std::string value = in_lower_case(one.value());
  if (one.name == "locale-collate" && (value == "c" || value == "posix" || value.starts_with("c.")))
    return true;
  const std::optional<double> number =
      state::parse_double(value);  // Redis rewrites 0.01 as 0.010000
  return value == rule.harmless_value ||
         (number && number == state::parse_double(rule.harmless_value));
}

// A newer server may take values that the parameter of the same name does not know.
bool can_be_shown(const Directive& one) {
  const server::Parameter* parameter = server::find_parameter(one.name);
  server::Settings of_node;
  state::SettingValues of_cluster;
  return parameter != nullptr && !parameter->fixed() &&
         parameter->assign(one.value(), of_node, of_cluster);
}

// An ACL file has no quotes, so passwords go into it as hashes.
Result<std::string> acl_line_of(const Directive& user) {
  std::string line = "user";
  for (const std::string& word : user.words) {
    const bool is_rule = &word != &user.words.front();
    if (is_rule && (word.starts_with('>') || word.starts_with('<'))) {
      line += (word[0] == '>' ? " #" : " !") + state::password_hash(word.substr(1));
    } else if (word.empty() ||
               word.find_first_of(is_rule && word.starts_with('(') ? "\r\n" : " \t\r\n") !=
                   std::string::npos) {
      return user.wrong("has a name or a rule that is empty or has a space");
    } else {
      line += " " + word;
    }
  }
  COTERIE_CHECK(state::users_in_file(line, user.place, server::command_table()));
  return line + "\n";
}

class DirectiveTranslator {
 public:
  Result<Translation> translate(const Directives& directives) {
    out_.settings["http"] = {"off", ""};
    for (const Directive& one : directives) COTERIE_CHECK(collect(one));
    for (const auto& [name, one] : last_) COTERIE_CHECK(follow_table(one));
    COTERIE_CHECK(translate_ports());
    COTERIE_CHECK(translate_access());
    COTERIE_CHECK(translate_files());
    COTERIE_CHECK(translate_process());
    return std::move(out_);
  }

 private:
  // Most directives replace an earlier one of their name, and a few add to it.
  Result<void> collect(Directive one) {
    COTERIE_CHECK(check_form(one, find_directive_rule(one.name)));
    if (one.name == "loadmodule") return collect_module(one);
    if (one.name == "rename-command") return collect_renaming(one);
    if (one.name == "user") {
      COTERIE_TRY(line, acl_line_of(one));
      out_.users += line;
    }
    if (one.name == "availability-zone") one.name = "zone";
    if (one.name == "commandlog-execution-slower-than") one.name = "slowlog-log-slower-than";
    if (one.name == "commandlog-slow-execution-max-len") one.name = "slowlog-max-len";
    if (const server::Parameter* parameter = server::find_parameter(one.name))
      one.name = parameter->name;
    Directive& last = last_[one.name];
    if (is_named(one, {"save", "client-output-buffer-limit"})) {
      std::vector<std::string> added = words_between_spaces(one.value());
      if (is_empty_text(one.value())) added.clear();
      one.words = added.empty() ? added : std::move(last.words);
      one.words.insert(one.words.end(), added.begin(), added.end());
    }
    last = std::move(one);
    return {};
  }

  Result<void> collect_module(const Directive& load) {
    COTERIE_TRY(found, stock_module_of(load));
    if (!found.warning.empty()) out_.warnings.push_back(found.warning);
    for (const Directive& one : found.directives) COTERIE_CHECK(collect(one));
    return {};
  }

  // As in Redis, each directive names a command by what the earlier ones have made of it.
  Result<void> collect_renaming(const Directive& one) {
    if (one.words.size() != 2) return one.wrong("takes a command and its new name, or \"\"");
    const std::string from = in_lower_case(one.words[0]);
    const std::string to = is_empty_text(one.words[1]) ? "" : in_lower_case(one.words[1]);
    if (from.empty() || from.find_first_of("= ") != std::string::npos)
      return one.wrong("is wrong: there is no such command");
    if (to.contains(' ')) return one.wrong("has a new name with a space");
    const auto earlier = std::ranges::find(renamings_, from, &state::Renaming::name);
    if (earlier != renamings_.end()) {
      earlier->name = to;
    } else if (!to.empty() || !std::ranges::contains(renamings_, from, &state::Renaming::command)) {
      renamings_.push_back({from, to});
    }
    const Result<std::string> list = checked_renamings(state::list_of_renamings(renamings_));
    if (!list) return one.wrong("is wrong: " + list.error().message);
    out_.settings["renamed-commands"] = {*list, one.place};
    return {};
  }

  Result<void> follow_table(const Directive& one) {
    const DirectiveRule* rule = find_directive_rule(one.name);
    const ServeSetting* own = find_serve_setting(one.name);
    if (own != nullptr && *own->value == '\0')
      return choose(one.name, one.name, {{"yes", "true"}, {"no", "false"}});
    if (rule == nullptr || rule->treatment == Treatment::same ||
        is_named(one, {"aclfile", "save", "client-output-buffer-limit"})) {
      out_.settings[one.name] = {one.value(), one.place};
    } else if (rule->treatment == Treatment::no_effect) {
      out_.without_effect.insert(one.name);
      if (can_be_shown(one)) out_.settings[one.name] = {one.value(), one.place};  // by CONFIG GET
    } else if (rule->treatment == Treatment::warned && !is_harmless(one, *rule)) {
      out_.warnings.push_back(
          one.wrong(fmt::format("has no effect: {}", rule->note)).error().message);
    } else if (rule->treatment == Treatment::refused && !is_harmless(one, *rule)) {
      return one.wrong(fmt::format("is refused: {}", rule->note));
    }
    return {};
  }

  Result<void> translate_ports() {
    COTERIE_TRY(port, number("port", state::syntax::integer(0, 65'535), 6379));
    COTERIE_TRY(tls_port, number("tls-port", state::syntax::integer(0, 65'535), 0));
    if (tls_port == 0) {
      std::erase_if(out_.settings, [&](const auto& one) {
        return one.first.starts_with("tls-") && find_directive_rule(one.first) != nullptr &&
               out_.without_effect.insert(one.first).second;
      });
    } else {
      const Directive& directive = last_.at("tls-port");
      if (text("tls-cert-file").empty()) return directive.wrong("needs tls-cert-file");
      if (port == tls_port) return directive.wrong("is also the port without TLS: add port 0");
      out_.settings.insert({"tls-auth-clients", {"yes", directive.place}});
      if (port != 0) out_.plaintext_port = static_cast<uint16_t>(port);
    }
    std::string addresses;
    const auto main_port = static_cast<uint16_t>(tls_port != 0 ? tls_port : port);
    for (const std::string& word :
         words_between_spaces(main_port == 0 ? "" : text("bind", "* -::*"))) {
      const bool is_optional = word.starts_with('-');
      std::string host = word.substr(is_optional ? 1 : 0);
      if (host == "*" || host == "::*") host = host == "*" ? "0.0.0.0" : "::";
      addresses +=
          fmt::format("{}{},", is_optional ? "-" : "", world::HostPort{host, main_port}.text());
    }
    if (addresses.empty() && text("unixsocket").empty())
      return fail(Fault::invalid, "the node would listen nowhere: give a port or a unixsocket");
    out_.settings["listen"] = {addresses.empty() ? "off" : addresses, last_["bind"].place};
    return {};
  }

  Result<void> translate_access() {
    if (!out_.users.empty() && !text("aclfile").empty())
      return last_.at("user").wrong("excludes aclfile: keep all users in one place");
    // Redis' own image ignores the variable, so a Compose file may have it for the application alone.
    if (!text("requirepass").empty() && last_.at("requirepass").place.ends_with("_PASSWORD")) {
      out_.warnings.push_back(last_.at("requirepass").place +
                              " is set, so clients need that password, as in Bitnami's image");
    }
    out_.users_have_all_channels = in_lower_case(text("acl-pubsub-default")) == "allchannels";
    COTERIE_TRY(is_protected, number("protected-mode", state::syntax::yes_or_no, -1));
    if (is_protected >= 0) out_.protected_mode = is_protected == 1;
    COTERIE_TRY(databases, number("databases", state::syntax::integer(1), 1));
    if (databases > state::databases) {
      return last_.at("databases")
          .wrong(fmt::format(
              "is refused: there are {}. Tell further data apart by a prefix of their keys",
              state::databases));
    }
    COTERIE_CHECK(lower_limit("proto-max-bulk-len", out_.request_limits.bulk_bytes_max));
    return lower_limit("client-query-buffer-limit", out_.request_limits.request_bytes_max);
  }

  Result<void> translate_files() {
    COTERIE_TRY(appends, number("appendonly", state::syntax::yes_or_no, 0));
    out_.appends = appends == 1;
    out_.saves = !last_.contains("save") || !text("save").empty();
    for (const char* name : {"shutdown-on-sigint", "shutdown-on-sigterm"})
      out_.saves |= std::ranges::contains(words_between_spaces(in_lower_case(text(name))), "save");
    COTERIE_TRY(loads_torn_end, number("aof-load-truncated", state::syntax::yes_or_no, 1));
    out_.loads_torn_end = loads_torn_end == 1;
    for (const auto& [name, file] : {std::pair("dbfilename", &out_.rdb_file),
                                     {"appenddirname", &out_.append_folder},
                                     {"appendfilename", &out_.append_file}}) {
      if (!text(name).empty()) *file = text(name);
      if (file->find_first_of(std::string_view("/\0", 2)) != std::string::npos)
        return last_.at(name).wrong("takes a name without a folder: the folder is that of dir");
    }
    return {};
  }

  Result<void> translate_process() {
    static constexpr std::string_view supervisors[] = {"no", "auto", "systemd"};
    COTERIE_TRY(supervisor, number("supervised", state::syntax::one_of(supervisors), 0));
    COTERIE_TRY(daemonizes, number("daemonize", state::syntax::yes_or_no, 0));
    out_.is_supervised = supervisor != 0;
    out_.daemonizes = daemonizes == 1;
    out_.pid_file = text("pidfile");
    out_.log_file = text("logfile");
    COTERIE_CHECK(choose("loglevel", "log-level",
                         {{"debug", "debug"},
                          {"verbose", "info"},
                          {"notice", "info"},
                          {"warning", "warning"},
                          {"nothing", "error"}}));
    return choose("log-format", "log-format",
                  {{"legacy", "text"}, {"logfmt", "text"}, {"text", "text"}, {"json", "json"}});
  }

  std::string text(const std::string& name, const char* by_default = "") const {
    return last_.contains(name) ? last_.at(name).value() : by_default;
  }

  Result<int64_t> number(const std::string& name, const state::SettingSyntax& form,
                         int64_t by_default) const {
    Result<int64_t> value = last_.contains(name) ? form.parse(text(name)) : by_default;
    if (!value) return last_.at(name).wrong("is wrong: " + value.error().message);
    return value;
  }

  Result<void> lower_limit(const std::string& name, size_t& limit) {
    COTERIE_TRY(bytes, number(name, state::syntax::bytes(1 << 20), static_cast<int64_t>(limit)));
    if (std::cmp_greater(bytes, limit)) out_.without_effect.insert(name);
    limit = std::min(limit, static_cast<size_t>(bytes));
    return {};
  }

  Result<void> choose(const std::string& name, const std::string& setting,
                      std::initializer_list<std::pair<const char*, const char*>> choices) {
    if (!last_.contains(name)) return {};
    std::string known;
    for (const auto& [theirs, ours] : choices) {
      known += fmt::format("{}{}", known.empty() ? "" : "|", theirs);
      if (in_lower_case(text(name)) != theirs) continue;
      out_.settings[setting] = {ours, last_.at(name).place};
      return {};
    }
    return last_.at(name).wrong("takes one of " + known);
  }

  std::map<std::string, Directive> last_;
  std::vector<state::Renaming> renamings_;
  Translation out_;
};

}  // namespace

Result<Translation> translate_directives(const Directives& directives) {
  return DirectiveTranslator().translate(directives);
}

}  // namespace coterie::cli
