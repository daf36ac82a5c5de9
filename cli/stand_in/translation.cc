// See translation.h.
#include "cli/stand_in/translation.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "cli/serve/serve_options.h"
#include "cli/stand_in/directive_table.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/commands/parameters.h"
#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/data/setting_syntax.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::cli {

namespace {

bool is_named(const Directive& directive, std::initializer_list<std::string_view> names) {
  return std::ranges::count(names, directive.name) > 0;
}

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
      is_named(one, {"bind", "save", "user", "loadmodule", "client-output-buffer-limit",
                     "latency-tracking-info-percentiles"});
  if (one.words.size() == 1 || takes_several) return {};
  return one.wrong(
      "takes one value: put it in quotes if it has spaces, and a comment on its own line");
}

Result<void> check_module(const Directive& one) {
  const std::string file = in_lower_case(std::filesystem::path(one.words[0]).filename().string());
  for (const char* built_in : {"json", "search", "bloom", "vset"}) {
    if (file.find(built_in) != std::string::npos) return {};
  }
  return one.wrong(
      "is refused: no module can be loaded. JSON, search, Bloom filters and vector sets are built "
      "in");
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
    if (one.name == "loadmodule") return check_module(one);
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
      // A shell that splits a variable leaves the quotes of --save "" in place.
      if (one.value() == "\"\"" || one.value() == "''") added.clear();
      one.words = added.empty() ? added : std::move(last.words);
      one.words.insert(one.words.end(), added.begin(), added.end());
    }
    last = std::move(one);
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
      // CONFIG GET shows some of them.
      const server::Parameter* parameter = server::find_parameter(one.name);
      if (parameter != nullptr && !parameter->fixed())
        out_.settings[one.name] = {one.value(), one.place};
    } else if (rule->treatment == Treatment::refused &&
               (rule->harmless_value == nullptr ||
                in_lower_case(one.value()) != rule->harmless_value)) {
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
  Translation out_;
};

}  // namespace

Result<Translation> translate_directives(const Directives& directives) {
  return DirectiveTranslator().translate(directives);
}

}  // namespace coterie::cli
