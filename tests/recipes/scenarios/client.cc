// The C++ client for test_scenarios.py. It answers each line of its standard input with one line, as
// PythonClient does there.
#include "coterie/client/client.h"

#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <sstream>
#include <utility>

#include <fmt/format.h>

#include "coterie/client/warning.h"

namespace coterie::client {
namespace {

std::mutex warnings_mutex;
std::string warnings;

std::vector<std::string> split(const std::string& text, char mark) {
  std::istringstream stream(text);
  std::vector<std::string> parts;
  for (std::string part; std::getline(stream, part, mark);) {
    if (!part.empty()) parts.push_back(part);
  }
  return parts;
}

std::string shown(const resp::Value& reply) {
  if (reply.is_error()) return "error " + reply.text;
  if (reply.is_null()) return "nil";
  if (reply.kind == resp::Value::Kind::integer) return std::to_string(reply.integer);
  std::string text = reply.text;
  for (const resp::Value& one : reply.elements) text += (text.empty() ? "" : ", ") + shown(one);
  return text;
}

Result<std::string> meaning_of(const std::string& text) {
  COTERIE_TRY(given, parse_redis_urls(text));
  COTERIE_TRY(urls, with_settings_of_first(given));
  std::string all;
  for (const RedisUrl& url : urls) {
    all += (all.empty() ? "" : ", ") + url.address();
    const std::pair<const char*, std::string> parts[] = {
        {"tls", url.use_tls ? "on" : ""},
        {"user", url.user},
        {"password", url.password},
        {"db", url.database == 0 ? "" : std::to_string(url.database)},
        {"files", url.ca_file + url.cert_file + url.key_file},
        {"zone", url.zone},
        {"timeout", url.timeout ? fmt::format("{:g}", url.timeout->seconds()) : ""},
        {"discover", url.discover.value_or(true) ? "" : "off"}};
    for (const auto& [name, value] : parts) {
      if (!value.empty()) all += fmt::format(" {}={}", name, value);
    }
  }
  return all;
}

class Performer {
 public:
  Result<std::string> perform(const std::string& verb, const std::string& rest) {
    if (verb == "parse") return meaning_of(rest);
    if (verb == "connect") return connect(split(rest, ' '));
    if (verb == "warnings") {
      const std::lock_guard lock(warnings_mutex);
      return std::exchange(warnings, "");
    }
    if (verb == "limit") {
      limit_ = milliseconds(std::atoi(rest.c_str()));
      return "OK";
    }
    if (!client_) return fail(Fault::invalid, "connect first");
    std::vector<Command> commands;
    for (const std::string& one : split(rest, ';')) commands.push_back(split(one, ' '));
    COTERIE_TRY(reply, call(*client_, verb, commands));
    return shown(reply);
  }

 private:
  Result<std::string> connect(const std::vector<std::string>& words) {
    COTERIE_TRY(urls, parse_redis_urls(words.at(0)));
    ClientOptions options{.urls = urls, .hedge_reads = false};
    for (size_t i = 1; i + 1 < words.size(); i += 2)
      (words[i] == "timeout" ? options.timeout : options.silence) =
          milliseconds(std::atoi(words[i + 1].c_str()));
    COTERIE_TRY(client, Client::create(options));
    client_ = client;
    return "OK";
  }

  Result<resp::Value> call(const Client& client, const std::string& verb,
                           const std::vector<Command>& commands) {
    const Limit limit = limit_ ? Limit::in(*limit_) : Limit{};
    limit_.reset();
    if (verb == "read") return client.read(commands.at(0), limit);
    if (verb == "write") return client.write(commands.at(0), limit);
    if (verb == "block") return client.block(commands.at(0), seconds(60));
    if (verb == "transaction") return client.transaction(commands, limit);
    COTERIE_TRY(replies, client.pipeline(commands, limit));
    return resp::Value{resp::Value::Kind::array, 0, {}, replies};
  }

  std::optional<Client> client_;
  std::optional<Duration> limit_;
};

}  // namespace
}  // namespace coterie::client

int main() {
  using namespace coterie::client;
  set_warning_handler([](const std::string& text) {
    const std::lock_guard lock(warnings_mutex);
    warnings += text + ". ";
  });
  Performer performer;
  for (std::string verb, rest; std::getline(std::cin, verb, ' ') && std::getline(std::cin, rest);) {
    const auto answer = performer.perform(verb, rest);
    fmt::print("{}\n", answer ? *answer
                              : fmt::format("{}: {}", coterie::fault_name(answer.error().fault),
                                            answer.error().message));
    std::fflush(stdout);
  }
}
