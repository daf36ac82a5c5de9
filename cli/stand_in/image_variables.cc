// See image_variables.h.
#include "cli/stand_in/image_variables.h"

#include <algorithm>

#include <fmt/format.h>

#include "cli/common/files.h"
#include "cli/stand_in/directive_table.h"
#include "coterie/base/text/written_text.h"

namespace coterie::cli {

namespace {

constexpr size_t variable_file_bytes_max = 1 << 20;

// These names follow REDIS_ or VALKEY_. The value is that of the directive.
using PlainVariable = std::pair<const char*, const char*>;
constexpr PlainVariable plain_variables[] = {{"PASSWORD", "requirepass"},
                                             {"ACLFILE", "aclfile"},
                                             {"DATA_DIR", "dir"},
                                             {"PORT_NUMBER", "port"}};
constexpr PlainVariable tls_variables[] = {
    {"TLS_CERT_FILE", "tls-cert-file"},         {"TLS_KEY_FILE", "tls-key-file"},
    {"TLS_KEY_FILE_PASS", "tls-key-file-pass"}, {"TLS_CA_FILE", "tls-ca-cert-file"},
    {"TLS_CA_DIR", "tls-ca-cert-dir"},          {"TLS_AUTH_CLIENTS", "tls-auth-clients"}};

class VariableReader {
 public:
  explicit VariableReader(const Environment& environment) : environment_(environment) {}

  Result<ImageDirectives> read() {
    for (const auto& [name, directive] : plain_variables) add(directive, find(name));
    add_persistence();
    add_access();
    if (is_yes(find("TLS_ENABLED"))) add_tls();
    if (const Variable file = find("OVERRIDES_FILE"); !file.text.empty())
      out_.overrides.push_back({"include", {file.text}, file.name});
    add_module("redisearch.so", "REDISEARCH_ARGS");
    add_module("redisbloom.so", "REDISBLOOM_ARGS");
    for (const char* name : {"EXTRA_FLAGS", "ARGS"}) add_flags(find(name));
    refuse_other_roles();
    if (!result_) return std::unexpected(result_.error());
    return std::move(out_);
  }

 private:
  struct Variable {
    std::string name, text;
  };

  void refuse(const std::string& name, std::string_view why, Fault fault = Fault::invalid) {
    if (result_) result_ = fail(fault, fmt::format("{}: {}", name, why));
  }

  std::string text_of(const std::string& name) {
    const std::string path = environment_(name + "_FILE");
    if (path.empty()) return environment_(name);
    const Result<std::string> bytes = read_bytes(path, variable_file_bytes_max);
    if (!bytes) refuse(name + "_FILE", bytes.error().message, bytes.error().fault);
    std::string text = bytes.value_or("");
    text.erase(text.find_last_not_of('\n') + 1);
    if (text.empty()) refuse(name + "_FILE", "the file is empty");
    return text;
  }

  Variable find(const std::string& ending) {
    Variable of_redis{"REDIS_" + ending, text_of("REDIS_" + ending)};
    Variable of_valkey{"VALKEY_" + ending, text_of("VALKEY_" + ending)};
    if (of_valkey.text.empty()) return of_redis;
    if (!of_redis.text.empty() && of_redis.text != of_valkey.text)
      refuse(of_valkey.name, fmt::format("differs from {}: set only one of them", of_redis.name));
    return of_valkey;
  }

  bool is_yes(const Variable& one) {
    const std::string text = in_lower_case(one.text);
    const bool yes = text == "yes" || text == "true" || text == "1";
    if (!yes && !text.empty() && text != "no" && text != "false" && text != "0")
      refuse(one.name, "write yes or no");
    return yes;
  }

  void add(const char* directive, const Variable& one) {
    if (!one.text.empty()) out_.first.push_back({directive, {one.text}, one.name});
  }

  void add_persistence() {
    if (const Variable appends = find("AOF_ENABLED"); !appends.text.empty())
      add("appendonly", {appends.name, is_yes(appends) ? "yes" : "no"});
    Variable policy = find("RDB_POLICY");  // "900#1 300#10"
    std::ranges::replace(policy.text, '#', ' ');
    add("save", policy);
    if (const Variable off = find("RDB_POLICY_DISABLED"); is_yes(off) && policy.text.empty())
      out_.first.push_back({"save", {""}, off.name});
  }

  void add_access() {
    if (const Variable remote = find("ALLOW_REMOTE_CONNECTIONS");
        !remote.text.empty() && !is_yes(remote))
      add("bind", {remote.name, "127.0.0.1 -::1"});
    Variable removed = find("DISABLE_COMMANDS");
    std::ranges::replace(removed.text, ',', ' ');
    for (const std::string& command : words_between_spaces(removed.text))
      out_.first.push_back({"rename-command", {command, ""}, removed.name});
  }

  // The port without TLS stays open only if it is another one.
  void add_tls() {
    const auto or_usual = [](const std::string& port) { return port.empty() ? "6379" : port; };
    Variable port = find("TLS_PORT_NUMBER");
    if (port.text.empty()) port.text = find("TLS_PORT").text;
    port.text = or_usual(port.text);
    add("tls-port", port);
    if (port.text == or_usual(find("PORT_NUMBER").text)) add("port", {port.name, "0"});
    for (const auto& [name, directive] : tls_variables) add(directive, find(name));
  }

  void add_module(const char* file, const char* variable) {
    std::vector<std::string> words = words_between_spaces(environment_(variable));
    if (words.empty()) return;
    words.insert(words.begin(), file);
    out_.last.push_back({"loadmodule", std::move(words), variable});
  }

  // The images let a shell split these, so quotes are ordinary characters.
  void add_flags(const Variable& one) {
    const Result<Directives> flags = directives_in_flags(words_between_spaces(one.text), one.name);
    if (!flags) return refuse(one.name, "write flags with two dashes, as in --port 7000");
    out_.last.insert(out_.last.end(), flags->begin(), flags->end());
  }

  void refuse_other_roles() {
    if (const Variable mode = find("REPLICATION_MODE");
        !mode.text.empty() && mode.text != "master" && mode.text != "primary") {
      refuse(mode.name,
             "the node would take writes of its own. Use the directive `join` to add a node to a "
             "cluster");
    }
    if (const Variable nodes = find("NODES"); !nodes.text.empty())
      refuse(nodes.name, find_directive_rule("cluster-enabled")->note);
    for (const char* name : {"SENTINEL_HOST", "SENTINEL_QUORUM"}) {
      if (const Variable one = find(name); !one.text.empty())
        refuse(one.name, find_directive_rule("sentinel")->note);
    }
  }

  const Environment& environment_;
  ImageDirectives out_;
  Result<void> result_;  // the first error
};

}  // namespace

Result<ImageDirectives> directives_in_environment(const Environment& environment) {
  if (environment("COTERIE_IMAGE_VARIABLES") != "yes") return ImageDirectives();
  return VariableReader(environment).read();
}

}  // namespace coterie::cli
