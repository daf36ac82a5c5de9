// Commands that change the consumer groups of a stream (stream_group.h): XGROUP, XACK, and the
// claiming of entries that another consumer has left pending.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/commands/stream_handlers.h"

namespace coterie::state {

namespace streams {

namespace {

// --- XGROUP

struct GroupOptions {
  bool makes_stream = false;
  std::optional<uint64_t> entries_read;
};

Result<GroupOptions> parse_group_options(const Execution& x, bool creating) {
  GroupOptions options;
  for (Arguments in(x.args().subspan(3)); !in.at_end();) {
    if (creating && in.option("MKSTREAM")) {
      options.makes_stream = true;
    } else if (in.option("ENTRIESREAD", 1)) {
      COTERIE_TRY(read, parse_number(in.take()));
      if (read < -1) return refuse("ERR value for ENTRIESREAD must be positive or -1");
      options.entries_read = read < 0 ? std::nullopt : std::optional(static_cast<uint64_t>(read));
    } else {
      return refuse_subcommand_syntax(x);
    }
  }
  return options;
}

// A group cannot have read more entries than were ever added.
std::optional<uint64_t> entries_read_of(const Execution& x, const GroupOptions& options,
                                        const Stream* stream) {
  if (!options.entries_read || x.predates(Old::capped_stream_counts)) return options.entries_read;
  return std::min(*options.entries_read, stream == nullptr ? 0 : stream->entries_added);
}

// As require_stream() and require_group(), in the words that XGROUP has for it.
Result<const Stream*> stream_of_xgroup(const Execution& x) {
  COTERIE_TRY(stream, find_stream(x, x.arg(0)));
  if (stream != nullptr) return stream;
  return refuse(
      "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
      "use the MKSTREAM option to create an empty stream automatically.");
}
Result<const StreamGroup*> group_of_xgroup(const Execution& x) {
  COTERIE_TRY(stream, stream_of_xgroup(x));
  if (const StreamGroup* group = stream->groups.find(x.arg(1))) return group;
  return refuse_missing_group(x.arg(0), x.arg(1));
}

Result<void> xgroup_create(Execution& x) {
  COTERIE_TRY(options, parse_group_options(x, true));
  COTERIE_TRY(stream, options.makes_stream ? find_stream(x, x.arg(0)) : stream_of_xgroup(x));
  if (x.argc() > 6) return refuse_subcommand_syntax(x);
  COTERIE_CHECK(check_name(x.arg(1)));
  StreamGroup group;
  group.name = Bytes(x.arg(1));
  group.entries_read = entries_read_of(x, options, stream);
  if (x.arg(2) != "$") COTERIE_CHECK(assign(group.last_delivered, parse_id(x.arg(2))));
  if (stream != nullptr) {
    if (x.arg(2) == "$") group.last_delivered = stream->last_id;
    if (stream->groups.find(x.arg(1)) != nullptr)
      return refuse("BUSYGROUP Consumer Group name already exists");
    if (stream->groups.all().size() == StreamGroups::groups_max) {
      return refuse(fmt::format("ERR a stream has at most {} groups: destroy those not in use",
                                StreamGroups::groups_max));
    }
  }
  Edit edit = x.edit_or_create(x.arg(0), ValueType::stream);
  edit.change_unwatched().stream().change().groups.add(std::move(group));
  x.notify(EventClass::stream, "xgroup-create", x.arg(0));
  x.reply().simple("OK");
  return {};
}

Result<void> xgroup_setid(Execution& x) {
  COTERIE_TRY(options, parse_group_options(x, false));
  COTERIE_CHECK(group_of_xgroup(x));
  if (x.argc() > 5) return refuse_subcommand_syntax(x);
  std::optional<StreamId> id;
  if (x.arg(2) != "$") COTERIE_CHECK(assign(id, parse_bound(x.arg(2))));
  const GroupEdit edit(x, x.arg(0), x.arg(1));
  edit.group().last_delivered = id.value_or(edit.stream().last_id);
  edit.group().entries_read = entries_read_of(x, options, &edit.stream());
  if (!x.predates(Old::stream_claims))
    x.pushed(x.arg(0));  // waiting consumers may have entries to read
  x.notify(EventClass::stream, "xgroup-setid", x.arg(0));
  x.reply().simple("OK");
  return {};
}

Result<void> xgroup_destroy(Execution& x) {
  COTERIE_TRY(stream, stream_of_xgroup(x));
  const bool exists = stream->groups.find(x.arg(1)) != nullptr;
  if (exists) {
    x.edit(x.arg(0)).change_unwatched().stream().change().groups.erase(x.arg(1));
    x.notify(EventClass::stream, "xgroup-destroy", x.arg(0));
    x.pushed(x.arg(0));  // its consumers stop waiting
  }
  x.reply().integer(exists ? 1 : 0);
  return {};
}

Result<void> xgroup_createconsumer(Execution& x) {
  COTERIE_TRY(group, group_of_xgroup(x));
  const bool is_new = group->consumers().find(x.arg(2)) == nullptr;
  COTERIE_CHECK(check_name(x.arg(2)));
  if (is_new) GroupEdit(x, x.arg(0), x.arg(1)).see_consumer(x.arg(2));
  x.reply().integer(is_new ? 1 : 0);
  return {};
}

Result<void> xgroup_delconsumer(Execution& x) {
  COTERIE_TRY(group, group_of_xgroup(x));
  const StreamConsumer* consumer = group->consumers().find(x.arg(2));
  x.reply().integer(consumer == nullptr ? 0 : static_cast<int64_t>(consumer->pending.size()));
  if (consumer == nullptr) return {};
  GroupEdit(x, x.arg(0), x.arg(1)).group().erase_consumer(x.arg(2));
  x.notify(EventClass::stream, "xgroup-delconsumer", x.arg(0));
  return {};
}

// --- Pending entries

Result<void> xack(Execution& x) {
  COTERIE_TRY(stream, find_stream(x, x.arg(0)));
  int64_t acknowledged = 0;
  if (stream != nullptr && stream->groups.find(x.arg(1)) != nullptr) {
    COTERIE_TRY(ids, parse_ids(x.args().subspan(2)));
    const GroupEdit edit(x, x.arg(0), x.arg(1));
    for (const StreamId id : ids) acknowledged += edit.group().acknowledge(id) ? 1 : 0;
  }
  x.reply().integer(acknowledged);
  return {};
}

struct ClaimOptions {
  int64_t idle_ms_least = 0;
  int64_t delivered_ms = -1;  // a time that has not been means now
  int64_t deliveries = -1;    // negative: they are counted on
  bool force = false;         // entries that are not pending, too
  bool only_ids = false;
  StreamId last_delivered;  // the group's is raised to it
};

// Gives entries to a consumer. The first arguments are key, group and consumer.
class Claim {
 public:
  Claim(Execution& x, const ClaimOptions& options)
      : x_(x),
        options_(options),
        now_ms_(x.now_ms()),
        edit_(x, x.arg(0), x.arg(1)),
        consumer_(edit_.see_consumer(x.arg(2))) {
    if (options_.delivered_ms < 0 || options_.delivered_ms > now_ms_)
      options_.delivered_ms = now_ms_;
    edit_.group().last_delivered = std::max(group().last_delivered, options.last_delivered);
  }

  // An entry that the stream no longer has stops being pending.
  void attempt(StreamId id) {
    if (!edit_.stream().entries.find(id)) {
      if (edit_.group().acknowledge(id)) deleted_.push_back(id);
      return;
    }
    const PendingEntry* pending = group().pending().find(id);
    const bool due =
        pending == nullptr ? options_.force : pending->is_idle_for(options_.idle_ms_least, now_ms_);
    if (!due) return;
    uint64_t deliveries = pending == nullptr ? 1 : pending->deliveries;
    if (!options_.only_ids) deliveries = one_more_delivery(x_, deliveries);
    if (options_.deliveries >= 0) deliveries = static_cast<uint64_t>(options_.deliveries);
    edit_.group().assign(id, consumer_, options_.delivered_ms, deliveries);
    consumer_.active_ms = now_ms_;
    claimed_.push_back(id);
  }

  const StreamGroup& group() const { return edit_.group(); }
  uint64_t found() const { return claimed_.size() + deleted_.size(); }
  void write_claimed(ReplyBuilder& reply) const {
    reply.array(claimed_.size());
    for (const StreamId id : claimed_)
      options_.only_ids ? write_id(reply, id)
                        : write_entry(reply, entry_for(reply, edit_.stream().entries, id));
  }
  void write_deleted(ReplyBuilder& reply) const {
    reply.array(deleted_.size());
    for (const StreamId id : deleted_) write_id(reply, id);
  }

 private:
  const Execution& x_;
  ClaimOptions options_;
  int64_t now_ms_;
  GroupEdit edit_;
  StreamConsumer& consumer_;
  std::vector<StreamId> claimed_;
  std::vector<StreamId> deleted_;
};

Result<void> take_claim_option(Arguments& in, int64_t now_ms, ClaimOptions& options) {
  const auto number_of = [&](std::string_view name) {
    return parse_number(in.take(), fmt::format("ERR Invalid {} option argument for XCLAIM", name));
  };
  if (in.option("FORCE")) {
    options.force = true;
  } else if (in.option("JUSTID")) {
    options.only_ids = true;
  } else if (in.option("IDLE", 1)) {
    COTERIE_TRY(idle_ms, number_of("IDLE"));
    options.delivered_ms = now_ms - std::max<int64_t>(idle_ms, 0);
  } else if (in.option("TIME", 1)) {
    COTERIE_CHECK(assign(options.delivered_ms, number_of("TIME")));
  } else if (in.option("RETRYCOUNT", 1)) {
    COTERIE_CHECK(assign(options.deliveries, number_of("RETRYCOUNT")));
  } else if (in.option("LASTID", 1)) {
    COTERIE_CHECK(assign(options.last_delivered, parse_id(in.take())));
  } else {
    return refuse(fmt::format("ERR Unrecognized XCLAIM option '{}'", in.take()));
  }
  return {};
}

Result<void> xclaim(Execution& x) {
  COTERIE_TRY(group, require_group(x));
  ClaimOptions options;
  COTERIE_CHECK(assign(options.idle_ms_least,
                       parse_number(x.arg(3), "ERR Invalid min-idle-time argument for XCLAIM")));
  std::vector<StreamId> ids;
  for (const std::string_view word : x.args().subspan(4)) {
    const auto id = parse_id(word);
    if (!id) break;
    ids.push_back(*id);
  }
  for (Arguments in(x.args().subspan(4 + ids.size())); !in.at_end();)
    COTERIE_CHECK(take_claim_option(in, x.now_ms(), options));
  COTERIE_CHECK(check_name(x.arg(2)));
  if (!x.may_grow(group->growth_by(x.arg(2), options.force ? ids.size() : 0))) return {};

  Claim claim(x, options);
  for (const StreamId id : ids) claim.attempt(id);
  claim.write_claimed(x.reply());
  // Those who wait with CLAIM may now get an entry earlier than they expected.
  if (!x.predates(Old::stream_claims) && claim.found() > 0) x.pushed(x.arg(0));
  return {};
}

Result<uint64_t> parse_claim_count(std::string_view text) {
  constexpr int64_t count_max = INT64_MAX / 16;  // as in Redis
  const int64_t count = parse_integer(text).value_or(0);
  if (count < 1 || count > count_max) return refuse("ERR COUNT must be > 0");
  return static_cast<uint64_t>(count);
}

Result<void> xautoclaim(Execution& x) {
  ClaimOptions options;
  COTERIE_CHECK(
      assign(options.idle_ms_least,
             parse_number(x.arg(3), "ERR Invalid min-idle-time argument for XAUTOCLAIM")));
  COTERIE_TRY(range, parse_range(x.arg(4), "+"));
  uint64_t count = 100;
  for (Arguments in(x.args().subspan(5)); !in.at_end();) {
    if (in.option("COUNT", 1)) {
      COTERIE_CHECK(assign(count, parse_claim_count(in.take())));
    } else if (in.option("JUSTID")) {
      options.only_ids = true;
    } else {
      return refuse(errors::syntax);
    }
  }
  COTERIE_TRY(group, require_group(x));
  COTERIE_CHECK(check_name(x.arg(2)));
  if (!x.may_grow(group->growth_by(x.arg(2), 0))) return {};

  Claim claim(x, options);
  const auto& pending = claim.group().pending();
  // Counted from the end, for entries before it may go.
  uint64_t left = pending.size() - pending.rank_of(range.first);
  const auto next = [&] { return left == 0 ? StreamId{} : pending.at(pending.size() - left)->id; };
  for (uint64_t attempts = 10 * count; attempts > 0 && left > 0 && claim.found() < count;
       --attempts, --left) {
    claim.attempt(next());
    x.note_work(x.has(Feature::charged_work) ? 120 : 40);
  }
  x.reply().array(3);
  write_id(x.reply(), next());
  claim.write_claimed(x.reply());
  claim.write_deleted(x.reply());
  return {};
}

constexpr CommandDefinition xgroup_subcommands[] = {
    {.number = 721,
     .name = "xgroup|create",
     .arity = -5,
     .flags = flag_write | flag_denyoom,
     .keys = subcommand_key<key_rw | key_insert>,
     .traits = trait_consumes_feed,
     .summary = "Makes a group that reads the entries above an id.",
     .arguments = "key group id | $ [MKSTREAM] [ENTRIESREAD count]",
     .run = handler<xgroup_create>},
    {.number = 722,
     .name = "xgroup|createconsumer",
     .arity = 5,
     .flags = flag_write | flag_denyoom,
     .keys = subcommand_key<key_rw | key_insert>,
     .traits = trait_consumes_feed,
     .summary = "Adds a consumer to a group.",
     .arguments = "key group consumer",
     .run = handler<xgroup_createconsumer>},
    {.number = 723,
     .name = "xgroup|delconsumer",
     .arity = 5,
     .flags = flag_write,
     .keys = subcommand_key<key_rw | key_delete>,
     .traits = trait_consumes_feed,
     .summary = "Removes a consumer; its entries are pending no more.",
     .arguments = "key group consumer",
     .run = handler<xgroup_delconsumer>},
    {.number = 724,
     .name = "xgroup|destroy",
     .arity = 4,
     .flags = flag_write,
     .keys = subcommand_key<key_rw | key_delete>,
     .traits = trait_consumes_feed,
     .summary = "Removes a group.",
     .arguments = "key group",
     .run = handler<xgroup_destroy>},
    {.number = 725,
     .name = "xgroup|setid",
     .arity = -5,
     .flags = flag_write,
     .keys = subcommand_key<key_rw | key_update>,
     .traits = trait_consumes_feed,
     .summary = "Sets the id above which a group reads on.",
     .arguments = "key group id | $ [ENTRIESREAD count]",
     .run = handler<xgroup_setid>},
    help_of("xgroup|help"),
};

constexpr CommandDefinition stream_group_definitions[] = {
    {.number = 710,
     .name = "xack",
     .arity = -4,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::stream_header,
     .traits = trait_consumes_feed,
     .family = Family::stream,
     .summary = "Acknowledges entries: they are pending no more.",
     .arguments = "key group id [id ...]",
     .run = handler<xack>},
    {.number = 711,
     .name = "xclaim",
     .arity = -6,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .traits = trait_consumes_feed,
     .family = Family::stream,
     .tips = tip_nondeterministic_output,
     .summary = "Gives pending entries to another consumer.",
     .arguments = "key group consumer min-idle-time id [id ...] [IDLE milliseconds] [TIME "
                  "unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]",
     .run = handler<xclaim>},
    {.number = 712,
     .name = "xautoclaim",
     .arity = -6,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_delete>,
     .traits = trait_consumes_feed,
     .family = Family::stream,
     .tips = tip_nondeterministic_output,
     .summary = "Finds entries that have been pending for long, and gives them to a consumer.",
     .arguments = "key group consumer min-idle-time start [COUNT count] [JUSTID]",
     .run = handler<xautoclaim>},
    {.number = 720,
     .name = "xgroup",
     .arity = -2,
     .family = Family::stream,
     .summary = "Manages the consumer groups of a stream.",
     .arguments = "CREATE | CREATECONSUMER | DELCONSUMER | DESTROY | SETID ...",
     .subcommands = xgroup_subcommands},
};

}  // namespace

}  // namespace streams

std::span<const CommandDefinition> stream_group_commands() {
  return streams::stream_group_definitions;
}

}  // namespace coterie::state
