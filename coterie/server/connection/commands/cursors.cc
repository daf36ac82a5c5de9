// See cursors.h. FT.CURSOR is here too.
#include "coterie/server/connection/commands/cursors.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "coterie/server/connection/clients/bounded_reads.h"
#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/search/query/request.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

uint32_t owner_of_cursors(const Client& client) {
  return client.info().account != nullptr ? client.info().account->id : 0;
}

uint64_t cursor_named_in(const LocalCall& call) {
  return static_cast<uint64_t>(state::parse_integer(call.words[3]).value_or(0));
}

uint64_t bytes_for_cursors(Services& services) {
  const node::Catalog* state = services.view().catalog();
  return state != nullptr ? state::working_bytes(state->data()) : 0;
}

// Searches again, for the rows after those that the cursor has given out.
Outcome read_next_portion(LocalCall& call, const std::vector<std::string>& args) {
  Client& client = call.client;
  if (call.in_transaction)
    return call.refuse("ERR the next rows of this cursor cannot be read within MULTI");
  if (client.pipeline().waiting()) return Outcome::held;
  if (const auto stopped = call.services.bounded_reads().stop_read(client)) return *stopped;
  FunctionPlan plan{[&services = call.services, id = cursor_named_in(call),
                     user = owner_of_cursors(client), after = args.back()](Reply pages) {
    return services.search_cursors().refill(id, user, after, std::move(pages),
                                            bytes_for_cursors(services), services.now().monotonic);
  }};
  const std::vector<std::string_view> words(args.begin(), args.end());
  client.pipeline().ask_read(*state::find_command("ft.aggregate"), 0, words,
                             client.info().stale_reads,
                             std::make_unique<ReplyPlan>(std::move(plan)));
  client.pipeline().hold_what_follows();
  return Outcome::done;
}

// The pages are as large as FT.AGGREGATE has asked for.
Outcome run_cursor_read(LocalCall& call) {
  state::search::Arguments in(call.words.subspan(4));
  if (in.option("COUNT")) in.number("COUNT", 1, UINT32_MAX);
  if (!in.at_end()) in.refuse_option();
  if (!in.outcome()) return call.refuse(in.outcome().error().message);
  SearchCursors& cursors = call.services.search_cursors();
  const uint64_t id = cursor_named_in(call);
  const uint32_t user = owner_of_cursors(call.client);
  if (const auto args = cursors.next_request(id, user, call.services.now().monotonic))
    return read_next_portion(call, *args);
  return call.raw(cursors.read(id, user, call.services.now().monotonic).view());
}

Outcome run_cursor_del(LocalCall& call) {
  return call.services.search_cursors().close(cursor_named_in(call), owner_of_cursors(call.client))
             ? call.ok()
             : call.refuse("Cursor does not exist");
}

constexpr state::CommandDefinition cursor_subcommands[] = {
    {.name = "ft.cursor|read",
     .arity = -4,
     .flags = state::flag_noscript,
     .categories = state::acl_search | state::acl_read,
     .summary = "The next rows of an aggregation.",
     .arguments = "<index> <cursor> [COUNT <count>]",
     .local = &runs<run_cursor_read>},
    {.name = "ft.cursor|del",
     .arity = 4,
     .flags = state::flag_noscript,
     .categories = state::acl_search | state::acl_read,
     .summary = "Drops the remaining rows.",
     .arguments = "<index> <cursor>",
     .local = &runs<run_cursor_del>},
    state::help_of("ft.cursor|help"),
};

constexpr state::CommandDefinition cursor_definitions[] = {
    {.number = 1513,
     .name = "ft.cursor",
     .arity = -2,
     .family = state::Family::search,
     .summary = "The cursors of FT.AGGREGATE.",
     .subcommands = cursor_subcommands}};

}  // namespace

std::span<const state::CommandDefinition> cursor_commands() { return cursor_definitions; }

bool asks_for_cursor(Words args) {
  return std::ranges::any_of(
      args.subspan(2), [](std::string_view word) { return state::same_word(word, "WITHCURSOR"); });
}

void open_cursor(Services& services, Client& client, const state::CommandDefinition& command,
                 Words args) {
  std::vector<std::string_view> words(args.begin(), args.end());
  words.push_back(state::search::pages_option);
  FunctionPlan plan{[&services, user = owner_of_cursors(client),
                     request = std::vector<std::string>(words.begin(), words.end())](Reply pages) {
    if (!pages.view().starts_with('*')) return pages;  // an error, or the word was a value
    return services.search_cursors().open(request, std::move(pages), user,
                                          services.process().random_bits().value_or(0),
                                          bytes_for_cursors(services), services.now().monotonic);
  }};
  client.pipeline().ask_read(command, client.info().db, words, client.info().stale_reads,
                             std::make_unique<ReplyPlan>(std::move(plan)));
}

void search_with_time(Services& services, Client& client, const state::CommandDefinition& command,
                      Words args) {
  FunctionPlan plan{[&services, began = services.now().monotonic](Reply answer) {
    if (is_error(answer)) return answer;
    constexpr std::string_view field = state::search::hybrid_time_field;
    const Duration taken = services.now().monotonic - began;
    ReplyBuilder reply(answer.size() + 32);
    reply.raw(answer.view().substr(0, answer.view().rfind(field) + field.size()));
    reply.real(static_cast<double>(std::max<int64_t>(taken.ns / 1'000, 1)) /
               1'000);  // the node reads its clock once in a turn
    return reply.take();
  }};
  client.pipeline().ask_read(command, client.info().db, args, client.info().stale_reads,
                             std::make_unique<ReplyPlan>(std::move(plan)));
}

}  // namespace coterie::server
