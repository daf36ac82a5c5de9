// XREAD and XREADGROUP: the entries of several streams above an id. With BLOCK they wait in the
// state (waiters.h), so a change of the leader loses no entry; `$` is replaced by the id that it
// means when the waiting begins. With CLAIM a waiter is also asked again when a pending entry has
// been idle for long enough (stream_claims.h).
#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/commands/stream_claims.h"
#include "coterie/server/state/commands/stream_handlers.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/execution/request_keys.h"

namespace coterie::state {

namespace streams {

namespace {

struct ReadRequest {
  std::optional<int64_t> deadline_ms;  // none: it does not wait
  uint64_t count = UINT64_MAX;         // of each stream
  std::optional<std::string_view> group;
  std::string_view consumer;
  bool acknowledged = false;  // NOACK: nothing becomes pending
  std::optional<int64_t> claim_idle_ms;
  size_t timeout_at = 0;  // among the arguments, that of BLOCK
  std::span<const std::string_view> keys, ids;
};

// Of the word after an option, where it was given last.
std::optional<size_t> position_of_value(std::span<const std::string_view> args,
                                        std::string_view option) {
  std::optional<size_t> position;
  for (size_t i = 0; i + 1 < args.size() && !same_word(args[i], "STREAMS"); ++i) {
    if (same_word(args[i], option)) position = i + 1;
    if (same_word(args[i], "GROUP")) i += 2;
  }
  return position;
}

std::optional<std::string_view> option_value(std::span<const std::string_view> args,
                                             std::string_view option) {
  const std::optional<size_t> position = position_of_value(args, option);
  return position ? std::optional(args[*position]) : std::nullopt;
}

bool has_block_option(std::span<const std::string_view> args) {
  return option_value(args, "BLOCK").has_value();
}

Result<int64_t> parse_block(const Execution& x, std::string_view text) {
  // A waiter with CLAIM has its deadline in this argument; any other does not need it here.
  if (x.serving_key()) return parse_integer(text).value_or(no_deadline);
  COTERIE_TRY(ms, parse_number(text, "ERR timeout is not an integer or out of range"));
  if (ms < 0) return refuse(errors::timeout_negative);
  if (ms > INT64_MAX - x.now_ms()) return refuse(errors::timeout_out_of_range);
  return ms == 0 ? no_deadline : x.now_ms() + ms;
}

std::unexpected<Error> refuse_unbalanced(const Execution& x, bool of_group) {
  const std::string_view of_xread =
      x.predates(Old::xread_last_entry) ? "ID or '$'" : "ID, '+', or '$'";
  return refuse(fmt::format(
      "ERR Unbalanced '{}' list of streams: for each stream key an {} must be specified.",
      x.command().name, of_group ? "ID or '>'" : of_xread));
}

Result<ReadRequest> parse_read(const Execution& x, bool of_group) {
  const auto refuse_option = [](std::string_view name) {
    return refuse(fmt::format(
        "ERR The {} option is only supported by XREADGROUP. You called XREAD instead.", name));
  };
  ReadRequest request;
  Arguments in(x.args());
  while (!in.option("STREAMS", 1)) {
    if (in.option("BLOCK", 1)) {
      request.timeout_at = x.argc() - in.rest().size();
      COTERIE_CHECK(assign(request.deadline_ms, parse_block(x, in.take())));
    } else if (in.option("COUNT", 1)) {
      COTERIE_TRY(count, parse_number(in.take()));
      request.count = count > 0 ? static_cast<uint64_t>(count) : UINT64_MAX;
    } else if (in.option("GROUP", 2)) {
      if (!of_group) return refuse_option("GROUP");
      request.group = in.take();
      request.consumer = in.take();
    } else if (in.option("NOACK")) {
      if (!of_group) return refuse_option("NOACK");
      request.acknowledged = true;
    } else if (in.option("CLAIM", 1)) {
      if (!of_group) return refuse_option("CLAIM");
      COTERIE_TRY(idle_ms,
                  parse_number(in.take(), "ERR min-idle-time is not an integer or out of range"));
      if (idle_ms < 0) return refuse("ERR min-idle-time must be a positive integer");
      request.claim_idle_ms = idle_ms;
    } else {
      return refuse(errors::syntax);
    }
  }
  if (in.rest().size() % 2 != 0) return refuse_unbalanced(x, of_group);
  if (of_group && !request.group) return refuse("ERR Missing GROUP option for XREADGROUP");
  request.keys = in.rest().first(in.rest().size() / 2);
  request.ids = in.rest().last(request.keys.size());
  return request;
}

// Only the stream of a feed tells a reader that it has missed entries. 0 means its oldest entry.
Result<void> check_not_overtaken(Execution& x, std::string_view key, const Stream* stream,
                                 StreamId id) {
  const StateData* state = x.context().state;
  if (stream == nullptr || id == StreamId{} || state == nullptr ||
      find_feed(*state, x.db(), key) == nullptr || can_continue_from(*stream, id))
    return {};
  return refuse(overtaken_error);
}

// --- XREAD

class StreamsReply final : public LargeReply {
 public:
  struct Part {
    std::string_view key;
    StreamEntries entries;
    StreamRange range;
  };
  StreamsReply(std::vector<Part> parts, uint64_t count) : parts_(std::move(parts)), count_(count) {}

  Cost cost() const override {
    constexpr uint64_t certainly_large = 1'000'000;
    Cost sum;
    for (size_t i = 0; i < parts_.size() && sum.elements < certainly_large; ++i) {
      const Cost part = EntriesReply(parts_[i].entries, parts_[i].range, count_).cost();
      sum.elements += part.elements;
      sum.bytes += part.bytes;
    }
    return sum;
  }
  bool keeps_long_strings() const override { return true; }

  bool write(uint64_t elements, ReplyBuilder& reply) override {
    if (!current_) {
      if (begun_ == 0) reply.nested_map(parts_.size());
      const Part& part = parts_[begun_++];
      reply.nested_pair();
      reply.bulk(part.key);
      current_.emplace(part.entries, part.range, count_);
    }
    if (!current_->write(elements, reply)) return false;
    current_.reset();
    return begun_ == parts_.size() || reply.too_large();
  }

 private:
  std::vector<Part> parts_;
  uint64_t count_;
  size_t begun_ = 0;
  std::optional<EntriesReply> current_;
};

// REQUIRES: the request has been made to wait
void resolve_last_ids(Execution& x, const ReadRequest& request) {
  std::vector<std::string> args(x.args().begin(), x.args().end());
  const std::span<std::string> ids = std::span(args).last(request.ids.size());
  for (size_t i = 0; i < ids.size(); ++i) {
    if (ids[i] != "$" && ids[i] != "+") continue;
    const Stream* stream = *find_stream(x, request.keys[i]);
    const bool from_start = stream == nullptr;
    const StreamId last = from_start ? StreamId{} : stream->last_id;
    ids[i] = fmt::format("{}-{}", last.ms, last.sequence);
  }
  x.wait_with(std::move(args));
}

Result<void> xread(Execution& x) {
  COTERIE_TRY(request, parse_read(x, false));
  std::vector<StreamsReply::Part> parts;
  for (size_t i = 0; i < request.keys.size(); ++i) {
    auto found = find_stream(x, request.keys[i]);
    if (!found && x.serving_key()) continue;  // it may become a stream again
    COTERIE_TRY(stream, std::move(found));
    if (request.ids[i] == "$") continue;
    if (request.ids[i] == "+" && !x.predates(Old::xread_last_entry)) {
      const auto last = stream == nullptr ? std::nullopt : stream->entries.last();
      if (last) parts.push_back({request.keys[i], stream->entries, {last->id, last->id}});
      continue;
    }
    if (request.ids[i] == ">") {
      return refuse(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
          "<consumer> option.");
    }
    COTERIE_TRY(id, parse_id(request.ids[i]));
    COTERIE_CHECK(check_not_overtaken(x, request.keys[i], stream, id));
    const auto range = StreamRange::after(id);
    if (stream != nullptr && stream->entries.first(range))
      parts.push_back({request.keys[i], stream->entries, range});
  }
  if (!parts.empty()) {
    x.reply_large<StreamsReply>(std::move(parts), request.count);
  } else if (request.deadline_ms && x.block(request.keys, *request.deadline_ms)) {
    resolve_last_ids(x, request);
  } else {
    x.reply().null_array();
  }
  return {};
}

// --- XREADGROUP

// What `>` means. Redis takes the id itself for it, too.
constexpr StreamId undelivered = StreamId::highest();

// The id for each key.
Result<std::vector<StreamId>> check_group_read(Execution& x, const ReadRequest& request) {
  std::vector<StreamId> ids;
  for (size_t i = 0; i < request.keys.size(); ++i) {
    auto found = find_stream(x, request.keys[i]);
    if (x.serving_key() && found.value_or(nullptr) == nullptr &&
        x.predates(Old::nogroup_for_waiters))
      return refuse("UNBLOCKED the stream key no longer exists");
    COTERIE_TRY(stream, std::move(found));
    const StreamGroup* group = stream == nullptr ? nullptr : stream->groups.find(*request.group);
    if (group == nullptr) {
      return refuse(fmt::format(
          "NOGROUP No such key '{}' or consumer group '{}' in XREADGROUP with GROUP option",
          request.keys[i], *request.group));
    }
    if (request.ids[i] == "$" || (request.ids[i] == "+" && !x.predates(Old::xread_last_entry))) {
      return refuse(
          fmt::format("ERR The {0} ID is meaningless in the context of XREADGROUP: you want to "
                      "read the history "
                      "of this consumer by specifying a proper ID, or use the > ID to get new "
                      "messages. The {0} "
                      "ID would just return an empty result set.",
                      request.ids[i]));
    }
    COTERIE_TRY(id, request.ids[i] == ">" ? undelivered : parse_id(request.ids[i]));
    if (id == undelivered)
      COTERIE_CHECK(check_not_overtaken(x, request.keys[i], stream, group->last_delivered));
    ids.push_back(id);
  }
  COTERIE_CHECK(check_name(request.consumer));
  return ids;
}

// With CLAIM, each entry comes with how long it was idle and how often it was delivered before.
void write_claimed(ReplyBuilder& reply, const StreamEntry& entry, int64_t idle_ms,
                   uint64_t deliveries) {
  write_entry(reply, entry, 2);
  reply.integer(idle_ms);
  reply.integer(static_cast<int64_t>(deliveries));
}

// The first `most` pending entries that have been idle for so long and are still in the stream.
std::vector<StreamId> idle_entries(Execution& x, const GroupEdit& edit, int64_t idle_ms,
                                   uint64_t most) {
  std::vector<StreamId> entries;
  edit.group().index_deliveries();
  edit.group().by_delivery().visit(0, [&](const StreamGroup::Delivery& delivery) {
    if (!edit.group().pending().find(delivery.id)->is_idle_for(idle_ms, x.now_ms())) return false;
    x.note_work(40);
    if (edit.stream().entries.find(delivery.id)) entries.push_back(delivery.id);
    return entries.size() < most;
  });
  return entries;
}

// Writes pending entries of the group, and gives them to the consumer.
void deliver_idle(Execution& x, const GroupEdit& edit, StreamConsumer& consumer,
                  std::span<const StreamId> ids, ReplyBuilder& reply) {
  for (const StreamId id : ids) {
    const StreamEntry entry = entry_for(reply, edit.stream().entries, id);
    const PendingEntry& pending = *edit.group().pending().find(id);
    write_claimed(reply, entry, ms_since(std::max<int64_t>(pending.delivered_ms, 0), x.now_ms()),
                  pending.deliveries);
    edit.group().assign(id, consumer, x.now_ms(), one_more_delivery(x, pending.deliveries));
    consumer.active_ms = x.now_ms();
  }
}

// Going on could mean reading a whole stream from the disk, for a reply that nobody gets.
bool is_in_vain(const Execution& x, const ReplyBuilder& reply) {
  return reply.too_large() && !x.predates(Old::bounded_loads);
}

// Writes the next `count` entries of the group, which there are. They become pending for the
// consumer, unless the request says NOACK.
void deliver_new(const Execution& x, const ReadRequest& request, const GroupEdit& edit,
                 StreamConsumer& consumer, uint64_t count, ReplyBuilder& reply) {
  if (count == 0) return;
  const Stream& stream = edit.stream();
  StreamGroup& group = edit.group();
  const StreamId first_id = stream.first_id();
  const auto deliver = [&](const StreamEntry& entry) {
    // Unless entries may have gone that it has not read.
    const bool counts_on = group.entries_read && group.last_delivered >= first_id &&
                           !stream.has_gap_from(group.last_delivered);
    group.entries_read = counts_on ? *group.entries_read + 1 : stream.entries_up_to(entry.id);
    group.last_delivered = entry.id;
    if (!request.acknowledged) {
      group.assign(entry.id, consumer, x.now_ms(), 1);
      consumer.active_ms = x.now_ms();
    }
    request.claim_idle_ms ? write_claimed(reply, entry, 0, 0) : write_entry(reply, entry);
    return --count > 0 && !is_in_vain(x, reply);
  };
  stream.entries.visit(StreamRange::after(group.last_delivered), StreamOrder::rising, deliver);
}

// Writes an array of the consumer's pending entries from an id on; deleted ones have no fields.
void deliver_again(const Execution& x, const GroupEdit& edit, StreamConsumer& consumer,
                   StreamId from, uint64_t most, ReplyBuilder& reply) {
  StreamGroup& group = edit.group();
  const uint64_t first = consumer.pending.rank_of(from);
  const uint64_t count = std::min(most, consumer.pending.size() - first);
  reply.array(count);
  for (uint64_t rank = first; rank < first + count && !is_in_vain(x, reply); ++rank) {
    const StreamId id = *consumer.pending.at(rank);
    if (const auto entry = edit.stream().entries.find(id)) {
      group.assign(id, consumer, x.now_ms(),
                   one_more_delivery(x, group.pending().find(id)->deliveries));
      write_entry(reply, *entry);
    } else {
      reply.array(2);
      write_id(reply, id);
      reply.null_array();
    }
  }
}

// The request's deadline, or the earlier time at which one of its groups has an entry to claim.
// REQUIRES: it has BLOCK and CLAIM, and has just found nothing
int64_t next_attempt_ms(const Execution& x, const ReadRequest& request) {
  int64_t next_ms = *request.deadline_ms;
  const int64_t idle_ms = *request.claim_idle_ms;
  for (const std::string_view key : request.keys) {
    const auto& deliveries = (*find_stream(x, key))->groups.find(*request.group)->by_delivery();
    // Those before it are idle already, but no longer in the stream.
    const uint64_t rank = deliveries.rank_of(
        StreamGroup::Delivery{std::max<int64_t>(x.now_ms() - idle_ms + 1, 0), {}});
    if (rank < deliveries.size() && deliveries.at(rank)->ms < next_ms - idle_ms)
      next_ms = deliveries.at(rank)->ms + idle_ms;
  }
  return next_ms;
}

// False: it may not wait.
bool wait_for_entries(Execution& x, const ReadRequest& request) {
  if (!request.deadline_ms) return false;
  if (!request.claim_idle_ms) return x.block(request.keys, *request.deadline_ms);
  if (!x.block(request.keys, next_attempt_ms(x, request))) return false;
  std::vector<std::string> args(x.args().begin(), x.args().end());
  args[request.timeout_at] = std::to_string(*request.deadline_ms);
  x.wait_with(std::move(args));
  return true;
}

// How much memory the groups may take for the consumer and its new pending entries.
uint64_t growth_by(const Execution& x, const ReadRequest& request, std::span<const StreamId> ids) {
  uint64_t bytes = 0;
  for (size_t i = 0; i < ids.size(); ++i) {
    const Stream& stream = **find_stream(x, request.keys[i]);
    const StreamGroup& group = *stream.groups.find(*request.group);
    const bool adds = ids[i] == undelivered && !request.acknowledged;
    const auto unread = StreamRange::after(group.last_delivered);
    bytes +=
        group.growth_by(request.consumer, adds ? stream.entries.count(unread, request.count) : 0);
  }
  return bytes;
}

Result<void> xreadgroup(Execution& x) {
  COTERIE_TRY(request, parse_read(x, true));
  COTERIE_TRY(ids, check_group_read(x, request));
  if (!x.predates(Old::memory_limits) && !x.may_grow(growth_by(x, request, ids))) return {};
  // Their number is known afterwards: a key may be named twice.
  ReplyBuilder parts(64, x.predates(Old::memory_limits) ? reply_bytes_max : x.reply().bytes_max());
  size_t served = 0;
  for (size_t i = 0; i < ids.size() && !parts.too_large(); ++i) {
    GroupEdit edit(x, request.keys[i], *request.group, false);  // idle consumers poll
    StreamConsumer& consumer = edit.see_consumer(request.consumer);
    const auto unread = StreamRange::after(edit.group().last_delivered);
    const bool wants_new = ids[i] == undelivered;
    // As in Redis, CLAIM has no effect from the first stream on whose history is asked for.
    if (!wants_new) request.claim_idle_ms.reset();
    std::vector<StreamId> idle;
    if (request.claim_idle_ms) idle = idle_entries(x, edit, *request.claim_idle_ms, request.count);
    const uint64_t count =
        wants_new ? edit.stream().entries.count(unread, request.count - idle.size()) : 0;
    if (wants_new && idle.empty() && count == 0) continue;
    if (wants_new || !consumer.pending.empty()) edit.record_in_feeds();
    ++served;
    parts.nested_pair();
    parts.bulk(request.keys[i]);
    if (wants_new) {
      parts.array(idle.size() + count);
      deliver_idle(x, edit, consumer, idle, parts);
      deliver_new(x, request, edit, consumer, count, parts);
    } else {
      deliver_again(x, edit, consumer, *ids[i].next(), request.count, parts);
    }
  }
  if (served > 0) {
    if (!parts.too_large()) x.reply().nested_map(served);
    x.predates(Old::memory_limits) ? x.reply().raw(parts.view()) : x.reply().append(parts);
  } else if (!wait_for_entries(x, request)) {
    x.reply().null_array();
  }
  return {};
}

template <int16_t sought_from>
constexpr KeySpecification keys_after_streams[1] = {{.flags = key_ro | key_access,
                                                     .keyword = "STREAMS",
                                                     .begin = sought_from,
                                                     .last = -1,
                                                     .limit = 2}};

constexpr CommandDefinition stream_read_definitions[] = {
    {.number = 708,
     .name = "xread",
     .arity = -4,
     .flags = flag_readonly | flag_blocking | flag_large_reply,
     .keys = keys_after_streams<1>,
     .parse_keys = key_grammar::xread,
     .split = Split::streams,
     .needs = Needs::later_entries,
     .family = Family::stream,
     .summary = "The entries of streams above an id; can wait for them.",
     .arguments = "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
     .run = handler<xread>,
     .asks_to_wait = has_block_option},
    {.number = 709,
     .name = "xreadgroup",
     .arity = -7,
     .flags = flag_write | flag_blocking | flag_needs_streams,
     .keys = keys_after_streams<4>,
     .parse_keys = key_grammar::xread,
     .split = Split::streams,
     .needs = Needs::group_entries,
     .family = Family::stream,
     .summary =
         "Delivers new entries to a consumer of a group, or its pending ones again; can wait.",
     .arguments = "GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time] "
                  "[NOACK] STREAMS key [key ...] id [id ...]",
     .run = handler<xreadgroup>,
     .asks_to_wait = has_block_option},
};

}  // namespace

bool waits_to_claim(std::span<const std::string_view> args) {
  return option_value(args, "CLAIM").has_value();
}

std::optional<size_t> position_of_timeout(std::span<const std::string_view> args) {
  return position_of_value(args, "BLOCK");
}

std::string_view group_of_reader(std::span<const std::string_view> args) {
  return option_value(args, "GROUP").value_or("");
}

uint64_t deliverable(const Stream& stream, std::span<const std::string_view> args, int64_t now_ms,
                     uint64_t most) {
  const StreamGroup* group = stream.groups.find(group_of_reader(args));
  if (group == nullptr) return 0;
  uint64_t count = stream.entries.count(StreamRange::after(group->last_delivered), most);
  const auto idle_ms = parse_integer(option_value(args, "CLAIM").value_or(""));
  if (!idle_ms || count == most) return count;
  const auto count_if_idle = [&](const StreamGroup::Delivery& delivery) {
    if (!group->pending().find(delivery.id)->is_idle_for(*idle_ms, now_ms)) return false;
    if (stream.entries.find(delivery.id)) ++count;
    return count < most;
  };
  group->by_delivery().visit(0, count_if_idle);
  return count;
}

uint64_t repeated_bytes_max(const Execution& x) {
  const auto request = parse_read(x, true);
  if (!request) return 0;
  uint64_t bytes = 0;
  for (const std::string_view key : request->keys) {
    const Record* record = x.keyspace().find(x.db(), KeyPlace(key), x.now_ms());
    if (record == nullptr || !record->value.is(ValueType::stream)) continue;
    const uint64_t all = record->value.content_bytes();
    const uint64_t entries = std::min(record->value.stream().get().entries.size(), request->count);
    bytes = std::min<uint64_t>(bytes + all + entries * std::min(all, StreamBlockSize::bytes_max),
                               reply_bytes_max);
  }
  return bytes;
}

int64_t next_claim_ms(const Execution& x) { return next_attempt_ms(x, *parse_read(x, true)); }

}  // namespace streams

std::span<const CommandDefinition> stream_read_commands() {
  return streams::stream_read_definitions;
}

}  // namespace coterie::state
