// See object.h.
#include "coterie/client/recipes/object.h"

#include <algorithm>
#include <functional>

#include <fmt/format.h>
#include <unistd.h>

#include "coterie/base/text/readable.h"

namespace coterie::recipes {

namespace {

// More than one, because somebody may flush the functions between the load and the call.
constexpr int library_loads_max = 3;
constexpr std::string_view function_is_missing = "ERR Function not found";

client::Command function_call(std::string command, std::string function, const std::string& key,
                              client::Command arguments) {
  arguments.insert(arguments.begin(), {std::move(command), std::move(function), "1", key});
  return arguments;
}

Error function_error(std::string_view reply, const functions::Library& library) {
  // The server adds the place in the library's source, which means nothing to the user.
  reply = reply.substr(0, reply.rfind(fmt::format(" script: {}", library.name)));
  Error error{Fault::refused, readable(reply, 1'000)};
  if (has_code(error, "INVALID")) error.fault = Fault::invalid;
  if (has_code(error, "NOTFOUND")) error.fault = Fault::not_found;
  return error;
}

Result<void> load_missing_library(const client::Client& client, const functions::Library& library,
                                  const client::Limit& limit) {
  const Result<resp::Value> reply =
      client.write({"FUNCTION", "LOAD", "REPLACE", std::string(library.source)}, limit);
  const std::string what = fmt::format("the library {} could not be loaded", library.name);
  if (!reply) {
    // The function itself has certainly not run.
    const Fault fault = reply.error().fault;
    return fail(fault == Fault::outcome_unknown ? Fault::timed_out : fault,
                fmt::format("{}: {}", what, reply.error().message));
  }
  if (!reply->is_error()) return {};
  return fail(Fault::refused, fmt::format("{} ({}{})", readable(reply->text, 1'000), what,
                                          reply->text.starts_with("NOPERM")
                                              ? ": let an administrator run `coterie recipes load`"
                                              : ""));
}

Result<resp::Value> with_library(const client::Client& client, const functions::Library& library,
                                 const client::Limit& limit,
                                 const std::function<Result<resp::Value>()>& call) {
  for (int loads = 0;; ++loads) {
    COTERIE_TRY(reply, call());
    if (!reply.is_error()) return reply;
    if (!reply.text.starts_with(function_is_missing) || loads == library_loads_max)
      return std::unexpected(function_error(reply.text, library));
    COTERIE_CHECK(load_missing_library(client, library, limit));
  }
}

}  // namespace

Result<resp::Value> Object::call(std::string_view verb, client::Command arguments,
                                 const client::Limit& limit) const {
  const client::Limit whole = client_.with_deadline(limit);
  const auto command = function_call("FCALL", library_->function(verb), key_, std::move(arguments));
  return with_library(client_, *library_, whole, [&] { return client_.write(command, whole); });
}

Result<resp::Value> Object::look(std::string_view verb, client::Command arguments,
                                 const client::Limit& limit) const {
  const client::Limit whole = client_.with_deadline(limit);
  const auto command =
      function_call("FCALL_RO", library_->function(verb), key_, std::move(arguments));
  return with_library(client_, *library_, whole, [&] { return client_.read(command, whole); });
}

Result<resp::Value> Object::call_with(std::string_view verb, client::Command arguments,
                                      std::span<const client::Command> writes,
                                      const client::Limit& limit) const {
  if (writes.empty()) return call(verb, std::move(arguments), limit);
  const client::Limit whole = client_.with_deadline(limit);
  std::vector<client::Command> commands{
      function_call("FCALL", library_->function(verb), key_, std::move(arguments))};
  commands.insert(commands.end(), writes.begin(), writes.end());
  return with_library(client_, *library_, whole, [&]() -> Result<resp::Value> {
    COTERIE_TRY(reply, client_.transaction(commands, whole));
    if (!reply.is_error()) return std::move(reply.elements.front());
    // The function's own refusal keeps its code. The error of one of the writes stays an EXECABORT.
    constexpr std::string_view by_function = "because command 1 failed:";
    const size_t end = reply.text.find(':') + 1;
    if (std::string_view(reply.text).substr(0, end).ends_with(by_function))
      reply.text.erase(0, end + 1);
    return reply;
  });
}

bool has_code(const Error& error, std::string_view code) {
  return std::string_view(error.message).substr(0, error.message.find(' ')) == code;
}

std::string new_owner() {
  char host[65] = {};
  ::gethostname(host, sizeof host - 1);
  return fmt::format("{}:{}:{:016x}", host, ::getpid(), client::random_bits());
}

}  // namespace coterie::recipes
