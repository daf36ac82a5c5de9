// See request_keys.h.
#include "coterie/server/state/execution/request_keys.h"

#include <algorithm>
#include <optional>

#include "coterie/base/assert.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

using acl::Access;
using Args = std::span<const std::string_view>;

constexpr ArgumentRun one_argument(size_t at, Access needed) { return {at, 1, 1, needed}; }
RequestKeys only_run(const ArgumentRun& run) { return {.keys = {run}}; }

Access access_of(uint16_t flags) {
  const bool reads = (flags & key_access) != 0;
  if ((flags & (key_update | key_insert | key_delete)) == 0)
    return reads ? Access::read : Access::none;
  return reads ? Access::read_write : Access::write;
}

// None: the arguments do not fit.
std::optional<ArgumentRun> run_of(const KeySpecification& keys, size_t name_words, Args args) {
  COTERIE_ASSERT(keys.keyword.empty() && keys.find == nullptr && keys.lesser_flags == nullptr);
  ArgumentRun run{.first = static_cast<size_t>(keys.begin) - name_words,
                  .step = static_cast<size_t>(keys.step),
                  .needed = access_of(keys.flags)};
  if (!keys.counted && keys.last == 0) {  // most commands, without a division
    run.count = run.first < args.size() ? 1 : 0;
    return run;
  }
  const auto fitting_before = [&](size_t end) {
    return run.first < end ? (end - run.first + run.step - 1) / run.step : 0;
  };
  if (!keys.counted) {
    const int64_t from = keys.last < 0 ? std::ssize(args) : static_cast<int64_t>(run.first);
    const int64_t end = std::clamp<int64_t>(from + keys.last + 1, 0, std::ssize(args));
    run.count = fitting_before(static_cast<size_t>(end));
    return run;
  }
  const size_t count_at = run.first + static_cast<size_t>(keys.count_at);
  const int64_t count = count_at < args.size() ? parse_integer(args[count_at]).value_or(-1) : -1;
  run.first += static_cast<size_t>(keys.first_at);
  run.count = static_cast<size_t>(count);
  if (count < 1 || run.count > fitting_before(args.size())) return std::nullopt;
  return run;
}

RequestKeys specified_keys(const CommandDefinition& command, Args args) {
  RequestKeys found;
  COTERIE_ASSERT(command.keys.size() <= found.keys.size());
  for (size_t i = 0; i < command.keys.size(); ++i) {
    if ((command.keys[i].flags & key_not_key) != 0) continue;
    const auto run = run_of(command.keys[i], command.name_words, args);
    if (!run) return {};
    found.keys[i] = *run;
  }
  return found;
}

RequestKeys sort_keys(Args args, bool may_store) {
  RequestKeys found = only_run(one_argument(0, Access::read));
  const auto note = [&](RequestKeys::Lookups option) {
    if (found.lookups == RequestKeys::Lookups::none) found.lookups = option;
  };
  for (size_t i = 1; i + 1 < args.size(); ++i) {
    if (same_word(args[i], "LIMIT")) {
      i += 2;
    } else if (same_word(args[i], "BY")) {
      if (args[++i].find('*') != std::string_view::npos) note(RequestKeys::Lookups::by);
    } else if (same_word(args[i], "GET")) {
      ++i;
      note(RequestKeys::Lookups::get);
    } else if (may_store && same_word(args[i], "STORE")) {
      found.keys[1] = one_argument(++i, Access::write);
    }
  }
  return found;
}

// The last STORE or STOREDIST counts.
RequestKeys georadius_keys(Args args, size_t first_option) {
  RequestKeys found = only_run(one_argument(0, Access::read));
  for (size_t i = first_option; i + 1 < args.size(); ++i) {
    if (same_word(args[i], "STORE") || same_word(args[i], "STOREDIST"))
      found.keys[1] = one_argument(++i, Access::write);
  }
  return found;
}

}  // namespace

RequestKeys key_grammar::set(Args args) {
  const bool gets = args.size() > 2 && has_keyword(args.subspan(2), "GET");
  return only_run(one_argument(0, gets ? Access::read_write : Access::write));
}

RequestKeys key_grammar::sort(Args args) { return sort_keys(args, true); }
RequestKeys key_grammar::sort_ro(Args args) { return sort_keys(args, false); }
RequestKeys key_grammar::georadius(Args args) { return georadius_keys(args, 5); }
RequestKeys key_grammar::georadiusbymember(Args args) { return georadius_keys(args, 4); }
RequestKeys key_grammar::fence(Args /*args*/) { return only_run(one_argument(0, Access::write)); }

RequestKeys key_grammar::bitfield(Args args) {
  size_t at = 1;
  while (at < args.size()) {
    const size_t words = same_word(args[at], "GET") ? 3 : same_word(args[at], "OVERFLOW") ? 2 : 0;
    if (words == 0) break;
    at += words;
  }
  return only_run(one_argument(0, at == args.size() ? Access::read : Access::read_write));
}

// As in Redis, XREADGROUP needs only to read, although it changes the group.
RequestKeys key_grammar::xread(Args args) {
  size_t at = 0;
  while (at < args.size() && !same_word(args[at], "STREAMS"))
    at += same_word(args[at], "GROUP") ? 3 : same_word(args[at], "NOACK") ? 1 : 2;
  if (at >= args.size()) return {};
  return only_run({at + 1, (args.size() - at - 1) / 2, 1, Access::read});
}

RequestKeys key_grammar::migrate(Args args) {
  for (size_t i = 5; i < args.size(); ++i) {
    if (same_word(args[i], "KEYS")) {
      if (!args[2].empty()) return {};
      return only_run({i + 1, args.size() - i - 1, 1, Access::read_write});
    }
    i += same_word(args[i], "AUTH") ? 1 : same_word(args[i], "AUTH2") ? 2 : 0;
  }
  return only_run(one_argument(2, Access::read_write));
}

RequestKeys keys_of_request(const CommandDefinition& command, Args args) {
  return command.parse_keys != nullptr ? command.parse_keys(args) : specified_keys(command, args);
}

RequestChannels channels_of_request(const CommandDefinition& command, Args args) {
  if (command.has(trait_names_patterns)) return {.count = args.size(), .are_patterns = true};
  if (command.has(trait_names_channels)) return {.count = args.size()};
  return {.count = command.has(trait_names_channel) ? 1u : 0u};
}

}  // namespace coterie::state
