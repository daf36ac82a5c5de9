// Commands on keys of any type, and on whole databases. Deadlines are in commands/expiry.cc.
#include <algorithm>
#include <string>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/state/commands/current_time.h"
#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/publish.h"
#include "coterie/server/state/commands/scan_elements.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/told_time.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/text/glob.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

void del(Execution& x) {
  int64_t deleted = 0;
  for (std::string_view key : x.args()) deleted += x.delete_key(key);
  x.reply().integer(deleted);
}

void exists(Execution& x) {
  int64_t found = 0;
  const bool uses = x.command().has(flag_touches);
  for (std::string_view key : x.args()) found += (uses ? x.find(key) : x.peek(key)) != nullptr;
  x.reply().integer(found);
}

void type(Execution& x) {
  const Record* record = x.peek(x.arg(0));
  x.reply().simple(record == nullptr ? "none" : type_name(record->value.type()));
}

// Moves value and deadline. What comes under a new name may be what a BLPOP waits for.
void move_key(Execution& x, std::string_view from, std::string_view to) {
  const Record* record = x.find(from);
  Value value = record->value;
  const int64_t deadline = record->deadline_ms();
  const bool string = value.is(ValueType::string);
  x.erase(from);
  if (x.peek(to) != nullptr) x.notify(EventClass::new_key, "new", to);  // as if it had been deleted
  x.put(to, std::move(value), deadline);
  x.notify(EventClass::generic, "rename_from", from);
  x.notify(EventClass::generic, "rename_to", to);
  if (!string) x.pushed(to);
}

// A longer name takes memory, although Redis does not count these commands among those that do.
bool may_rename(Execution& x) {
  return x.arg(1).size() <= x.arg(0).size() || x.may_grow(x.arg(1).size() - x.arg(0).size());
}

void rename(Execution& x) {
  if (x.find(x.arg(0)) == nullptr) return x.reply().error(errors::no_such_key);
  if (!may_rename(x)) return;
  if (x.arg(0) != x.arg(1)) move_key(x, x.arg(0), x.arg(1));
  x.reply().simple("OK");
}

void renamenx(Execution& x) {
  if (x.find(x.arg(0)) == nullptr) return x.reply().error(errors::no_such_key);
  if (x.find(x.arg(1)) != nullptr) return x.reply().integer(0);  // itself too
  if (!may_rename(x)) return;
  move_key(x, x.arg(0), x.arg(1));
  x.reply().integer(1);
}

struct CopyOptions {
  bool replace = false;
  uint8_t db = 0;
  bool moves = false;  // for MOVE, whose events have other names
};

// None: the error has been answered.
std::optional<CopyOptions> parse_copy_options(Execution& x) {
  CopyOptions options{false, x.db()};
  for (size_t i = 2; i < x.argc(); ++i) {
    if (same_word(x.arg(i), "REPLACE")) {
      options.replace = true;
    } else if (same_word(x.arg(i), "DB") && i + 1 < x.argc()) {
      const auto db = integer_arg(x, ++i);
      if (!db) return std::nullopt;
      if (*db < 0 || *db >= databases) return refuse_with(x, "ERR DB index is out of range");
      options.db = static_cast<uint8_t>(*db);
    } else {
      return refuse_with(x, errors::syntax);
    }
  }
  return options;
}

// True: it was put there. False: a key of that name is in the way.
bool put_copy(Execution& x, const Record& record, const CopyOptions& options,
              std::string_view key) {
  Value value = record.value;
  const int64_t deadline = record.deadline_ms();
  const uint8_t db = x.db();
  x.use_database(options.db);
  const bool free = options.replace || x.find(key) == nullptr;
  if (free) {
    const bool string = value.is(ValueType::string);
    if (x.peek(key) != nullptr) x.notify(EventClass::new_key, "new", key);
    x.put(key, std::move(value), deadline);
    x.use_database(db);
    if (options.moves) x.notify(EventClass::generic, "move_from", key);
    x.use_database(options.db);
    x.notify(EventClass::generic, options.moves ? "move_to" : "copy_to", key);
    if (!string) x.pushed(key);
  }
  x.use_database(db);
  return free;
}

void copy(Execution& x) {
  const auto options = parse_copy_options(x);
  if (!options) return;
  if (options->db == x.db() && x.arg(0) == x.arg(1))
    return x.reply().error("ERR source and destination objects are the same");
  const Record* record = x.find(x.arg(0));
  if (record != nullptr && !x.may_grow(Keyspace::footprint_of(*record))) return;
  x.reply().integer(record != nullptr && put_copy(x, *record, *options, x.arg(1)) ? 1 : 0);
}

void move(Execution& x) {
  const auto db = integer_arg(x, 1);
  if (!db) return;
  if (*db < 0 || *db >= databases) return x.reply().error("ERR DB index is out of range");
  if (*db == x.db()) return x.reply().error("ERR source and destination objects are the same");
  const Record* record = x.find(x.arg(0));
  const CopyOptions options{.replace = false, .db = static_cast<uint8_t>(*db), .moves = true};
  const bool moved = record != nullptr && put_copy(x, *record, options, x.arg(0));
  if (moved) x.erase(x.arg(0));
  x.reply().integer(moved ? 1 : 0);
}

// A script outside the log cannot move the clock, and only reads it.
int64_t time_in_us(Execution& x) {
  if (x.predates(Old::rising_time) || x.context().state == nullptr)
    return in_microseconds(x.now_ms());
  if (x.context().clock != nullptr) return x.context().clock->tell_us();
  return std::max(in_microseconds(current_ms(x)), x.state().told_us);
}

void time(Execution& x) {
  const int64_t us = time_in_us(x);
  x.reply().array(2);
  x.reply().bulk(std::to_string(us / 1'000'000));
  x.reply().bulk(std::to_string(us % 1'000'000));
}

// How many match stands first and is known last: so it looks at all keys, and writes then.
class KeysReply final : public LargeReply {
 public:
  explicit KeysReply(const Execution& x)
      : keyspace_(x.keyspace()), db_(x.db()), now_ms_(x.now_ms()), pattern_(x.arg(0)) {}

  Cost cost() const override { return {keyspace_.records(db_), 0}; }

  bool write(uint64_t elements, ReplyBuilder& reply) override {
    if (looking_) {
      cursor_ = keyspace_.scan(db_, cursor_, elements, now_ms_, [&](const Record& record) {
        if (glob_matches(pattern_, record.key())) found_.push_back(record.key());
      });
      if (cursor_ != 0) return false;
      looking_ = false;
      reply.array(found_.size());
    }
    for (; elements > 0 && written_ < found_.size(); --elements) reply.bulk(found_[written_++]);
    return written_ == found_.size();
  }

 private:
  Keyspace keyspace_;
  uint8_t db_;
  int64_t now_ms_;
  std::string_view pattern_;
  bool looking_ = true;
  uint64_t cursor_ = 0;
  std::vector<std::string_view> found_;
  size_t written_ = 0;
};

void keys(Execution& x) { x.reply_large<KeysReply>(x); }

// The first slot from this one on that belongs to another group. The next call goes there.
unsigned end_of_scan(Execution& x, uint64_t slot) {
  if (x.context().state == nullptr || x.state().shard == nullptr) return slots;
  while (slot < slots && x.state().shard->owned[static_cast<size_t>(slot)]) ++slot;
  return static_cast<unsigned>(std::min<uint64_t>(slot, slots));
}

// This one and the next return the cursor to go on from.
uint64_t scan_from(Execution& x, uint64_t cursor, const CursorForm& form,
                   const ScanOptions& options, std::vector<std::string_view>& found) {
  const unsigned end = end_of_scan(x, decode_cursor(cursor, form).slot);
  const uint64_t count = options.count_among(x.keyspace().records(x.db()));
  uint64_t looked_at = 0;
  const auto take = [&](const Record& record) {
    ++looked_at;
    if (record.expired(x.now_ms())) return;
    if (end < slots && x.keyspace().slot_of(record.key()) >= end) return;
    if (options.type && !same_word(*options.type, type_name(record.value.type()))) return;
    if (options.pattern && !glob_matches(*options.pattern, record.key())) return;
    if (std::span(found).size_bytes() <= x.reply().bytes_max() || x.predates(Old::whole_scans))
      found.push_back(record.key());
  };
  // The keyspace also pauses after many empty slots, and does not say how many expired keys it has met.
  do {
    cursor = x.keyspace().scan(x.db(), cursor, count - looked_at, INT64_MIN, take, form);
    if (end < slots && (cursor == 0 || decode_cursor(cursor, form).slot >= end))
      return encode_cursor({end, 0}, form);
  } while (cursor != 0 && looked_at < count && !x.predates(Old::whole_scans));
  return cursor;
}

uint64_t scan_under_rules(Execution& x, uint64_t cursor, const ScanOptions& options,
                          std::vector<std::string_view>& found) {
  const PrefixRules* rules = x.keyspace().prefix_rules().get();
  const uint64_t moves = rules != nullptr ? rules->scan_epoch : 0;
  std::optional<StampedCursor> from =
      x.predates(Old::prefix_rules) ? std::nullopt : decode_stamped(cursor);
  if (moves == 0 && !from) return scan_from(x, cursor, cursor_form, options, found);
  const StampedCursor start{.epoch = moves % StampedCursor::epochs};
  if (cursor == 0) from = start;
  if (!from || from->epoch != start.epoch) return encode_stamped(start);
  const CursorForm& form = StampedCursor::form;
  const uint64_t next = scan_from(x, encode_cursor(from->place, form), form, options, found);
  return next == 0 ? 0 : encode_stamped({decode_cursor(next, form), start.epoch});
}

void scan(Execution& x) {
  const auto cursor = cursor_arg(x, 0);
  if (!cursor) return;
  const auto options = parse_scan_options(x, 1);
  if (!options) return;
  const bool long_cursors = x.predates(Old::short_cursors);
  if (!long_cursors && may_be_rounded(*cursor)) return x.reply().error(errors::rounded_cursor);
  std::vector<std::string_view> found;
  const uint64_t next = long_cursors
                            ? scan_from(x, *cursor, cursor_form_of_level_1, *options, found)
                            : scan_under_rules(x, *cursor, *options, found);
  if (!x.predates(Old::whole_scans) && !x.may_reply(std::span(found).size_bytes())) return;
  x.reply().array(2);
  x.reply().bulk(std::to_string(next));
  x.reply().array(found.size());
  for (std::string_view key : found) x.reply().bulk(key);
}

// By rank. Where that one has expired another is drawn, so that its neighbours get no more than
// others; only when nearly all have expired the next live one is taken. Feature level 1 knew no
// chance: there it is made of log time and the number of keys.
void randomkey(Execution& x) {
  const uint64_t records = x.keyspace().records(x.db());
  if (x.keyspace().size(x.db(), x.now_ms()) == 0) return x.reply().null();
  const uint64_t draws = x.chance() ? 64 : 0;
  const uint64_t seed = x.chance() ? *x.chance() : static_cast<uint64_t>(x.now_ms());
  const uint64_t first = mix_seed(seed, records) % records;
  for (uint64_t i = 0; i < draws + records; ++i) {
    const uint64_t rank = i < draws ? mix_seed(seed, records + 1 + i) : first + i - draws;
    const Record* record = x.keyspace().at_rank(x.db(), rank % records);
    if (!record->expired(x.now_ms())) return x.reply().bulk(record->key());
  }
  x.reply().null();
}

void dbsize(Execution& x) {
  x.reply().integer(static_cast<int64_t>(x.keyspace().size(x.db(), x.now_ms())));
}

void swapdb(Execution& x) {
  const auto db = parse_integer(x.arg(0)), other = parse_integer(x.arg(1));
  if (!db || !std::in_range<int32_t>(*db)) return x.reply().error("ERR invalid first DB index");
  if (!other || !std::in_range<int32_t>(*other))
    return x.reply().error("ERR invalid second DB index");
  if (std::min(*db, *other) < 0 || std::max(*db, *other) >= databases)
    return x.reply().error("ERR DB index is out of range");
  if (x.context().journal != nullptr &&
      swap_would_hit_feed(x.state(), static_cast<uint8_t>(*db), static_cast<uint8_t>(*other))) {
    return x.reply().error(
        "ERR one of the databases has a feed, and the other a key of the same name: rename the "
        "key");
  }
  if (*db != *other) x.swap_databases(static_cast<uint8_t>(*db), static_cast<uint8_t>(*other));
  x.reply().simple("OK");
}

// ASYNC and SYNC are the same here: freeing never makes a command wait.
bool flush_options_are_good(Execution& x) {
  if (x.argc() == 0) return true;
  if (x.argc() == 1 && (same_word(x.arg(0), "ASYNC") || same_word(x.arg(0), "SYNC"))) return true;
  x.reply().error(errors::syntax);
  return false;
}

void flushdb(Execution& x) {
  if (!flush_options_are_good(x)) return;
  x.flush(x.db());
  x.reply().simple("OK");
}

void flushall(Execution& x) {
  if (!flush_options_are_good(x)) return;
  for (uint8_t db = 0; db < databases; ++db) x.flush(db);
  x.reply().simple("OK");
}

constexpr KeySpecification old_and_new_key[] = {{.flags = key_rw | key_access | key_delete},
                                                {.flags = key_ow | key_update, .begin = 2}};
constexpr KeySpecification old_and_absent_key[] = {{.flags = key_rw | key_access | key_delete},
                                                   {.flags = key_ow | key_insert, .begin = 2}};

constexpr KeySpecification keys_of_copy[] = {{.flags = key_ro | key_access},
                                             {.flags = key_ow | key_update, .begin = 2}};

constexpr CommandDefinition key_definitions[] = {
    {.number = number::count_subscribers,
     .name = "count-subscribers",
     .arity = -2,
     .kind = CommandClass::internal,
     .traits = trait_needs_no_disk,
     .summary = "Sets how many clients of a node subscribe to some names."},
    {.number = number::drop_subscribers,
     .name = "drop-subscribers",
     .arity = 2,
     .kind = CommandClass::internal,
     .summary = "Drops the counts of subscribers of a session."},
    {.number = number::claim_events,
     .name = "claim-events",
     .arity = 3,
     .flags = flag_write | flag_keeps_data | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .feature_level = first_level_of(Feature::claimed_events),
     .keys = one_key<key_ro>,
     .needs = Needs::key_only,
     .traits = trait_needs_no_disk,
     .family = Family::internal,
     .summary = "Tells all nodes which of them announces a group's events at the cluster port.",
     .arguments = "key claim",
     .run = claim_events},
    {.number = 200,
     .name = "del",
     .arity = -2,
     .flags = flag_write,
     .keys = all_keys<key_rm | key_delete>,
     .split = Split::sum,
     .needs = Needs::key_only,
     .family = Family::generic,
     .tips = tip_request_multi_shard | tip_response_agg_sum,
     .summary = "Deletes keys.",
     .arguments = "key [key ...]",
     .run = del},
    {.number = 201,
     .name = "unlink",
     .arity = -2,
     .flags = flag_write | flag_fast,
     .keys = all_keys<key_rm | key_delete>,
     .split = Split::sum,
     .needs = Needs::key_only,
     .family = Family::generic,
     .tips = tip_request_multi_shard | tip_response_agg_sum,
     .summary = "Deletes keys; the same as DEL.",
     .arguments = "key [key ...]",
     .run = del},
    {.number = 202,
     .name = "exists",
     .arity = -2,
     .flags = flag_readonly | flag_fast,
     .keys = all_keys<key_ro>,
     .split = Split::sum,
     .needs = Needs::key_only,
     .family = Family::generic,
     .tips = tip_request_multi_shard | tip_response_agg_sum,
     .summary = "How many of the keys exist.",
     .arguments = "key [key ...]",
     .run = exists},
    {.number = 203,
     .name = "type",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro>,
     .needs = Needs::key_only,
     .family = Family::generic,
     .summary = "The type of the value at a key.",
     .arguments = "key",
     .run = type},
    {.number = 213,
     .name = "rename",
     .arity = 3,
     .flags = flag_write,
     .keys = old_and_new_key,
     .needs = Needs::key_only,
     .quota = QuotaUse::renamed_key,
     .family = Family::generic,
     .summary = "Renames a key and overwrites the new name.",
     .arguments = "key newkey",
     .run = rename},
    {.number = 214,
     .name = "renamenx",
     .arity = 3,
     .flags = flag_write | flag_fast,
     .keys = old_and_absent_key,
     .needs = Needs::key_only,
     .quota = QuotaUse::renamed_key,
     .family = Family::generic,
     .summary = "Renames a key unless the new name exists.",
     .arguments = "key newkey",
     .run = renamenx},
    {.number = 215,
     .name = "keys",
     .arity = 2,
     .flags = flag_readonly | flag_large_reply,
     .reach = Reach::everything,
     .split = Split::array,
     .family = Family::generic,
     .categories = acl_keyspace | acl_dangerous,
     .tips = tip_nondeterministic_output_order | tip_request_all_shards,
     .at_cluster_port = AtClusterPort::own_share,
     .script_cost = {CostUnit::keyspace, 10},
     .summary = "All keys that match a pattern.",
     .arguments = "pattern",
     .run = keys},
    {.number = 216,
     .name = "scan",
     .arity = -2,
     .flags = flag_readonly,
     .reach = Reach::cursor,
     .family = Family::generic,
     .tips = tip_nondeterministic_output | tip_request_special | tip_response_special,
     .at_cluster_port = AtClusterPort::own_share,
     .script_cost = {CostUnit::scanned, 10},
     .summary = "Walks over the keys; a cursor is a hash position and holds on every node.",
     .arguments = "cursor [MATCH pattern] [COUNT count] [TYPE type]",
     .run = scan},
    {.number = 217,
     .name = "randomkey",
     .arity = 1,
     .flags = flag_readonly,
     .reach = Reach::everything,
     .split = Split::random_group,
     .family = Family::generic,
     .tips = tip_nondeterministic_output | tip_request_all_shards | tip_response_special,
     .at_cluster_port = AtClusterPort::own_share,
     .summary = "A key, picked at random.",
     .run = randomkey},
    {.number = 218,
     .name = "copy",
     .arity = -3,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_copy,
     .needs = Needs::key_only,
     .traits = trait_depends_on_time | trait_names_database,
     .family = Family::generic,
     .script_cost = {CostUnit::values, 4},
     .summary = "Copies a key.",
     .arguments = "source destination [DB database] [REPLACE]",
     .run = copy},
    {.number = 219,
     .name = "touch",
     .arity = -2,
     .flags = flag_readonly | flag_fast | flag_touches,
     .keys = all_keys<key_ro>,
     .split = Split::sum,
     .needs = Needs::key_only,
     .family = Family::generic,
     .tips = tip_request_multi_shard | tip_response_agg_sum,
     .summary = "Counts as a use of keys, which puts off their eviction; how many exist.",
     .arguments = "key [key ...]",
     .run = exists},
    {.number = 220,
     .name = "move",
     .arity = 3,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .needs = Needs::key_only,
     .quota = QuotaUse::moved_key,
     .traits = trait_depends_on_time,
     .family = Family::generic,
     .summary = "Moves a key to another database.",
     .arguments = "key database",
     .run = move},
    {.number = 802,
     .name = "publish",
     .arity = 3,
     .flags = flag_fast | flag_pubsub | flag_loading | flag_stale,
     .kind = CommandClass::write,
     .reach = Reach::control,
     .traits = trait_names_channel,
     .family = Family::pubsub,
     .summary = "Sends a message to the subscribers of a channel on every node.",
     .arguments = "channel message",
     .run = publish},
    {.number = 808,
     .name = "spublish",
     .arity = 3,
     .flags = flag_fast | flag_pubsub | flag_loading | flag_stale,
     .kind = CommandClass::write,
     .keys = one_key<key_not_key>,
     .reach = Reach::control,
     .traits = trait_names_channel,
     .family = Family::pubsub,
     .summary = "Sends a message to the subscribers of a shard channel on every node.",
     .arguments = "shardchannel message",
     .run = spublish},
    {.number = 1100,
     .name = "dbsize",
     .arity = 1,
     .flags = flag_readonly | flag_fast,
     .reach = Reach::everything,
     .split = Split::sum,
     .family = Family::server,
     .categories = acl_keyspace,
     .tips = tip_request_all_shards | tip_response_agg_sum,
     .at_cluster_port = AtClusterPort::own_share,
     .summary = "The number of keys of the database.",
     .run = dbsize},
    {.number = 1107,
     .name = "time",
     .arity = 1,
     .flags = flag_fast | flag_loading | flag_stale | flag_keeps_data,
     .kind = CommandClass::write,
     .reach = Reach::keys,
     .family = Family::server,
     .tips = tip_nondeterministic_output,
     .summary = "The time of the cluster: seconds since 1970, and microseconds.",
     .run = time},
    {.number = 226,
     .name = "swapdb",
     .arity = 3,
     .flags = flag_write | flag_fast,
     .reach = Reach::everything,
     .split = Split::unanimous,
     .quota = QuotaUse::swapped_databases,
     .family = Family::server,
     .categories = acl_keyspace | acl_dangerous,
     .audit = Audit::with_arguments,
     .summary = "Exchanges the keys of two databases.",
     .arguments = "database database",
     .run = swapdb},
    {.number = 1101,
     .name = "flushdb",
     .arity = -1,
     .flags = flag_write,
     .reach = Reach::everything,
     .traits = trait_flushes_database,
     .family = Family::server,
     .categories = acl_keyspace | acl_dangerous,
     .tips = tip_request_all_shards | tip_response_all_succeeded,
     .at_cluster_port = AtClusterPort::own_share,
     .audit = Audit::name_only,
     .summary = "Deletes all keys of the database.",
     .arguments = "[ASYNC | SYNC]",
     .run = flushdb},
    {.number = 1102,
     .name = "flushall",
     .arity = -1,
     .flags = flag_write,
     .reach = Reach::everything,
     .traits = trait_flushes_all_keys,
     .family = Family::server,
     .categories = acl_keyspace | acl_dangerous,
     .tips = tip_request_all_shards | tip_response_all_succeeded,
     .at_cluster_port = AtClusterPort::own_share,
     .audit = Audit::name_only,
     .summary = "Deletes all keys of all databases.",
     .arguments = "[ASYNC | SYNC]",
     .run = flushall},
};

}  // namespace

std::span<const CommandDefinition> key_commands() { return key_definitions; }

}  // namespace coterie::state
