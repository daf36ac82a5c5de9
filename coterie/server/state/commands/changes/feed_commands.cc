// See feed_commands.h.
#include "coterie/server/state/commands/changes/feed_commands.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/commands/changes/feed_access.h"
#include "coterie/server/state/commands/stream_handlers.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/setting_syntax.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/values/stored_values.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

namespace feeds {

namespace {

using streams::Arguments;
using streams::assign;
using streams::handler;
using streams::refuse;

struct FoundFeed {
  const Feed* feed;
  const Stream* stream;
};

Result<FoundFeed> require_feed(const Execution& x) {
  const Feed* feed = find_feed(x.state(), x.db(), x.arg(0));
  if (feed == nullptr)
    return refuse("NOFEED this database has no feed of that name: create it with FEED CREATE");
  COTERIE_TRY(stream, streams::find_stream(x, x.arg(0)));
  if (stream == nullptr) return refuse("ERR the feed has lost its stream: drop it and create it");
  return FoundFeed{feed, stream};
}

Result<uint64_t> parse_feed_bytes(std::string_view option, std::string_view text, int64_t least,
                                  int64_t most) {
  if (const auto bytes = syntax::bytes(least, most).parse(text))
    return static_cast<uint64_t>(*bytes);
  return refuse(
      fmt::format("ERR {} takes a size from {} to {} bytes, such as 16mb", option, least, most));
}

// Changes the limits that the request names, and replaces the prefixes.
Result<void> parse_rule(const Execution& x, Feed& feed) {
  std::vector<std::string_view> prefixes;
  for (Arguments in(x.args().subspan(1)); !in.at_end();) {
    if (in.option("PREFIX", 1)) {
      prefixes.push_back(in.take());
    } else if (in.option("MAXBYTES", 1)) {
      COTERIE_CHECK(
          assign(feed.max_bytes,
                 parse_feed_bytes("MAXBYTES", in.take(), Feed::max_bytes_least, int64_t{1} << 40)));
    } else if (in.option("WHOLE", 1)) {
      COTERIE_CHECK(
          assign(feed.whole_bytes, parse_feed_bytes("WHOLE", in.take(), 0, Feed::whole_bytes_max)));
    } else {
      return refuse(errors::syntax);
    }
  }
  const auto too_long = [](std::string_view text) { return text.size() > Feed::name_bytes_max; };
  if (prefixes.empty() || prefixes.size() > Feed::prefixes_max)
    return refuse(fmt::format("ERR a feed takes PREFIX 1 to {} times", Feed::prefixes_max));
  if (too_long(feed.name) || std::ranges::any_of(prefixes, too_long)) {
    return refuse(fmt::format("ERR the name and each prefix of a feed have at most {} bytes",
                              Feed::name_bytes_max));
  }
  std::ranges::sort(prefixes);
  feed.prefixes.clear();
  for (const std::string_view prefix : prefixes) {
    if (feed.prefixes.empty() || !prefix.starts_with(feed.prefixes.back()))
      feed.prefixes.emplace_back(prefix);
  }
  return {};
}

Result<void> check_room_for(const StateData& state, const Feed& feed) {
  if (state.feeds != nullptr && state.feeds->all.size() >= Feeds::feeds_max)
    return refuse(fmt::format("ERR there are {} feeds already: drop one", Feeds::feeds_max));
  if (feed.owner && !has_share_for_feed(state, *feed.owner))
    return refuse("ERR this user has its share of the cluster's feeds: drop one of its feeds");
  return {};
}

Result<void> feed_create(Execution& x) {
  const Feed* old = find_feed(x.state(), x.db(), x.arg(0));
  Feed feed = old != nullptr ? *old : Feed();
  feed.db = x.db();
  feed.name = x.arg(0).substr(0, Feed::name_bytes_max + 1);
  COTERIE_CHECK(parse_rule(x, feed));
  const uint32_t user = x.context().user;
  if (!may_read_prefixes(x.state(), user, feed))
    return refuse(permission_error({Denial::feed_prefixes}));
  if (old != nullptr && old->prefixes != feed.prefixes)
    return refuse("EXISTS this feed has other prefixes: drop it first, or choose another name");
  if (old != nullptr && !may_manage_feed(x.state(), user, feed) &&
      (old->max_bytes != feed.max_bytes || old->whole_bytes != feed.whole_bytes))
    return refuse(permission_error({Denial::feed_owner}));
  if (old == nullptr) {
    if (x.find(x.arg(0)) != nullptr)
      return refuse("EXISTS a key of that name exists: delete it, or choose another name");
    feed.owner = owner_of_new_feed(x.state(), user);
    COTERIE_CHECK(check_room_for(x.state(), feed));
  }
  StateData& state = x.state_for_write();
  if (old == nullptr) feed.epoch = next_feed_epoch(state);
  store_feed(state, feed);  // first, so that no other feed records its stream
  if (old == nullptr) {
    Value stream(ValueType::stream);
    stream.stream().change().last_id = {feed.epoch, 0};
    x.put(x.arg(0), std::move(stream));
  }
  x.reply().bulk(feed_position(state, feed));
  return {};
}

void feed_drop(Execution& x) {
  if (find_feed(x.state(), x.db(), x.arg(0)) == nullptr) return x.reply().integer(0);
  x.delete_key(x.arg(0));
  remove_feed(x.state_for_write(), x.db(), x.arg(0));
  x.reply().integer(1);
}

void feed_list(Execution& x) {
  if (x.state().feeds == nullptr) return x.reply().array(0);
  std::vector<std::string_view> names;
  for (const Feed& feed : x.state().feeds->all) {
    if (feed.db == x.db() && may_read_feed(x.state(), x.context().user, feed))
      names.push_back(feed.name);
  }
  x.reply().array(names.size());
  for (const std::string_view name : names) x.reply().bulk(name);
}

Result<void> feed_info(Execution& x) {
  COTERIE_TRY(found, require_feed(x));
  const auto& [feed, stream] = found;
  const std::pair<std::string_view, uint64_t> numbers[] = {
      {"max-bytes", feed->max_bytes},
      {"limit-bytes", feed_limit_bytes(x.state(), *feed)},
      {"whole-bytes", feed->whole_bytes},
      {"bytes", stream->entries.content_bytes()},
      {"length", stream->entries.size()}};
  ReplyBuilder& reply = x.reply();
  reply.map(std::size(numbers) + 3);
  reply.bulk("prefixes");
  reply.array(feed->prefixes.size());
  for (const std::string& prefix : feed->prefixes) reply.bulk(prefix);
  for (const auto& [name, number] : numbers)
    reply.bulk(name), reply.integer(static_cast<int64_t>(number));
  reply.bulk("first-position"), reply.bulk(feed_position_text(first_feed_position(*stream)));
  reply.bulk("position"), reply.bulk(feed_position_text(stream->last_id));
  return {};
}

struct FeedRead {
  StreamId from;
  std::optional<StreamId> until;
  uint64_t count = 1'000;
  std::optional<int64_t> deadline_ms;
};

Result<StreamId> parse_position(std::string_view text) {
  if (const auto id = parse_feed_position(text)) return *id;
  return refuse("ERR that is not a position: use one from FEED INFO, FEED READ or VIEW OPEN");
}

Result<FeedRead> parse_feed_read(std::span<const std::string_view> args, int64_t now_ms) {
  FeedRead request;
  COTERIE_CHECK(assign(request.from, parse_position(args[1])));
  for (Arguments in(args.subspan(2)); !in.at_end();) {
    if (in.option("UNTIL", 1)) {
      COTERIE_CHECK(assign(request.until, parse_position(in.take())));
    } else if (in.option("COUNT", 1)) {
      COTERIE_TRY(count, streams::parse_number(in.take()));
      if (count < 1) return refuse("ERR COUNT must be 1 or more");
      request.count = static_cast<uint64_t>(count);
    } else if (in.option("BLOCK", 1)) {
      COTERIE_TRY(ms, streams::parse_number(in.take()));
      if (ms < 0) return refuse(errors::timeout_negative);
      if (ms > INT64_MAX / 2) return refuse(errors::timeout_out_of_range);
      request.deadline_ms = ms == 0 ? no_deadline : now_ms + ms;
    } else {
      return refuse(errors::syntax);
    }
  }
  return request;
}

void want_feed_entries(const StateData& state, uint8_t db, std::span<const std::string_view> args,
                       WantedValues& wanted) {
  const auto request = parse_feed_read(args, state.now_ms);
  const Feed* feed = find_feed(state, db, args[0]);
  const Stream* stream = feed != nullptr ? stream_of(state, *feed) : nullptr;
  if (!request || stream == nullptr || stream->entries.size() == 0) return;
  StreamRange range{request->from, request->until.value_or(stream->last_id)};
  want_blocks(stream->entries, {}, StreamOrder::rising, 1, wanted);  // to check the positions
  if (request->until) want_blocks(stream->entries, range, StreamOrder::falling, 1, wanted);
  want_blocks(stream->entries, range, StreamOrder::rising, request->count + 1, wanted);
}

bool feed_read_waits(std::span<const std::string_view> args) {
  for (size_t i = 2; i + 1 < args.size(); i += 2) {
    if (same_word(args[i], "BLOCK")) return true;
  }
  return false;
}

Result<void> feed_read(Execution& x) {
  constexpr uint64_t reply_bytes = 4u << 20;
  COTERIE_TRY(request, parse_feed_read(x.args(), x.now_ms()));
  COTERIE_TRY(found, require_feed(x));
  const Stream& stream = *found.stream;
  // An empty range needs no entries, so it can be read again however old it is.
  if (request.until != request.from &&
      !(can_continue_from(stream, request.from) &&
        (!request.until || can_continue_from(stream, *request.until))))
    return refuse(overtaken_error);
  if (request.until && *request.until < request.from)
    return refuse("ERR UNTIL names an earlier position than the one to read from");
  if (request.deadline_ms && !request.until && request.from == stream.last_id &&
      (x.block(x.args().first(1), *request.deadline_ms) || x.serving_key()))
    return {};

  StreamRange range = StreamRange::after(request.from);
  if (request.until) range.last = *request.until;
  const uint64_t bytes_max = std::min<uint64_t>(reply_bytes, x.reply().room() / 2);
  ReplyBuilder entries(64, x.reply().bytes_max());
  StreamId next = request.from;
  uint64_t count = 0;
  stream.entries.visit(range, StreamOrder::rising, [&](const StreamEntry& entry) {
    streams::write_entry(entries, entry);
    next = entry.id;
    return ++count < request.count && entries.size() < bytes_max;
  });
  x.reply().array(3);
  x.reply().bulk(feed_position_text(next));
  const uint64_t newest = stream.last_id.sequence;
  x.reply().integer(static_cast<int64_t>(newest - std::min(newest, next.sequence)));
  x.reply().array(count);
  x.reply().append(entries);
  return {};
}

constexpr uint32_t changes_rules = flag_write | flag_noscript | flag_refused_in_multi;

constexpr CommandDefinition feed_subcommands[] = {
    {.number = 1751,
     .name = "feed|create",
     .arity = -5,
     .flags = changes_rules | flag_denyoom,
     .keys = streams::subcommand_key<key_rw | key_access | key_insert>,
     .reach = Reach::all_groups,
     .traits = trait_of_feeds | trait_creates,
     .categories = acl_stream | acl_dangerous,
     .summary = "Records every change of the keys with these prefixes in a stream.",
     .arguments = "feed PREFIX prefix [PREFIX prefix ...] [MAXBYTES bytes] [WHOLE bytes]",
     .run = handler<feed_create>},
    {.number = 1752,
     .name = "feed|drop",
     .arity = 3,
     .flags = changes_rules,
     .keys = streams::subcommand_key<key_rm | key_delete>,
     .reach = Reach::all_groups,
     .traits = trait_of_feeds | trait_shortens_feed,
     .categories = acl_stream | acl_dangerous,
     .summary = "Removes a feed and its stream.",
     .arguments = "feed",
     .run = feed_drop},
    {.number = 1753,
     .name = "feed|read",
     .arity = -4,
     .flags = flag_readonly | flag_blocking | flag_needs_streams | flag_noscript,
     .keys = streams::subcommand_key<key_ro | key_access>,
     .traits = trait_of_feeds,
     .summary = "The changes after a position, and the position after them; can wait.",
     .arguments = "feed position [COUNT count] [UNTIL position] [BLOCK milliseconds]",
     .run = handler<feed_read>,
     .asks_to_wait = feed_read_waits,
     .wants_values = want_feed_entries},
    {.number = 1754,
     .name = "feed|info",
     .arity = 3,
     .flags = flag_readonly,
     .keys = streams::subcommand_key<key_ro | key_access>,
     .traits = trait_of_feeds,
     .summary = "The rule of a feed, its size, and its oldest and newest position.",
     .arguments = "feed",
     .run = handler<feed_info>},
    {.number = 1755,
     .name = "feed|list",
     .arity = 2,
     .flags = flag_readonly,
     .reach = Reach::control,
     .traits = trait_of_feeds,
     .summary = "The names of the feeds of this database.",
     .run = feed_list},
    help_of("feed|help"),
};

constexpr CommandDefinition feed_definitions[] = {
    {.number = 1750,
     .name = "feed",
     .arity = -2,
     .family = Family::stream,
     .summary = "Manages and reads change feeds.",
     .arguments = "CREATE | DROP | READ | INFO | LIST ...",
     .subcommands = feed_subcommands},
};

// COPY may name another one.
int64_t database_written(const Execution& x) {
  int64_t db = x.db();
  for (size_t i = 2; x.command().has(trait_names_database) && i + 1 < x.argc(); ++i) {
    if (same_word(x.arg(i), "DB")) db = parse_integer(x.arg(++i)).value_or(-1);
  }
  return db;
}

// Scripts are checked command by command.
bool may_write_to_feed(const CommandDefinition& command) {
  return command.reach == Reach::script || command.has(trait_of_feeds) ||
         command.has(trait_consumes_feed);
}

}  // namespace

}  // namespace feeds

std::span<const CommandDefinition> feed_commands() { return feeds::feed_definitions; }

bool refuse_write_to_feed(Execution& x) {
  for (const Feed& feed : x.state().feeds->all) {
    // Nearly always this is all that a command pays.
    if (std::ranges::find(x.args(), feed.name) == x.args().end()) continue;
    if (feed.db != feeds::database_written(x) || feeds::may_write_to_feed(x.command())) continue;
    for (const ArgumentRun& run : keys_of_request(x.command(), x.args()).keys) {
      for (size_t i = 0; acl::grants(run.needed, acl::Access::write) && i < run.count; ++i) {
        if (x.arg(run.first + i * run.step) != feed.name) continue;
        x.reply().error(
            "ERR this key is the stream of a change feed, which only the feed may write: remove it "
            "with FEED DROP");
        return true;
      }
    }
  }
  return false;
}

}  // namespace coterie::state
