// Commands that describe a stream and its groups: XPENDING and XINFO.
#include <algorithm>
#include <utility>

#include "coterie/server/state/commands/current_time.h"
#include "coterie/server/state/commands/stream_handlers.h"

namespace coterie::state {

namespace streams {

namespace {

// --- XPENDING

struct PendingQuery {
  StreamRange range;
  int64_t count = 0;
  int64_t idle_ms_least = 0;
  std::optional<std::string_view> consumer;
};

Result<PendingQuery> parse_pending_query(const Execution& x) {
  if (x.argc() < 5 || x.argc() > 8) return refuse(errors::syntax);
  PendingQuery query;
  Arguments in(x.args().subspan(2));
  if (in.option("IDLE")) COTERIE_CHECK(assign(query.idle_ms_least, parse_number(in.take())));
  const auto words = in.rest();
  if (words.size() < 3) return refuse(errors::syntax);
  COTERIE_TRY(count, parse_number(words[2]));
  query.count = std::max<int64_t>(count, 0);
  COTERIE_CHECK(assign(query.range, parse_range(words[0], words[1])));
  if (words.size() > 3) query.consumer = words[3];
  return query;
}

class PendingEntriesReply final : public LargeReply {
 public:
  PendingEntriesReply(const StreamGroup& group, const PendingQuery& query, int64_t now_ms,
                      bool shares_limit = true)
      : all_(group.pending()), query_(query), now_ms_(now_ms), shares_limit_(shares_limit) {
    if (query.consumer) {
      const StreamConsumer* consumer = group.consumers().find(*query.consumer);
      if (consumer != nullptr) of_consumer_ = consumer->pending;
      find_ranks(of_consumer_);
    } else {
      find_ranks(all_);
    }
  }

  Cost cost() const override {
    const auto most = query_.idle_ms_least > 0 ? UINT64_MAX : static_cast<uint64_t>(query_.count);
    return {std::min(end_ - rank_, most), 0};
  }

  bool write(uint64_t elements, ReplyBuilder& reply) override {
    if (shares_limit_) rows_.limit_to(reply.bytes_max());
    for (; rank_ < end_ && found_ < query_.count; ++rank_, --elements) {
      if (elements == 0) return false;
      add(at(rank_));
    }
    if (!rows_.too_large()) reply.array(static_cast<size_t>(found_));
    shares_limit_ ? reply.append(rows_) : reply.raw(rows_.view());
    return true;
  }

  // How many entries write() is going to look at.
  uint64_t entries_to_visit() const {
    uint64_t rank = rank_;
    for (int64_t found = 0; rank < end_ && found < query_.count; ++rank)
      found += at(rank).is_idle_for(query_.idle_ms_least, now_ms_) ? 1 : 0;
    return rank - rank_;
  }

 private:
  const PendingEntry& at(uint64_t rank) const {
    return query_.consumer ? *all_.find(*of_consumer_.at(rank)) : *all_.at(rank);
  }

  template <class Tree>
  void find_ranks(const Tree& tree) {
    const auto beyond = query_.range.last.next();
    rank_ = tree.rank_of(query_.range.first);
    end_ = std::max(rank_, beyond ? tree.rank_of(*beyond) : tree.size());
  }

  void add(const PendingEntry& entry) {
    if (!entry.is_idle_for(query_.idle_ms_least, now_ms_)) return;
    ++found_;
    rows_.array(4);
    write_id(rows_, entry.id);
    rows_.bulk(entry.consumer.view());
    rows_.integer(entry.is_released() ? -1 : ms_since(entry.delivered_ms, now_ms_));
    rows_.integer(static_cast<int64_t>(entry.deliveries));
  }

  CowTree<StreamGroup::PendingTraits> all_;
  CowTree<StreamConsumer::IdTraits> of_consumer_;
  PendingQuery query_;
  int64_t now_ms_;
  bool shares_limit_;  // the rows may be no larger than the reply that they go into
  uint64_t rank_ = 0, end_ = 0;
  ReplyBuilder rows_;  // their number is known afterwards
  int64_t found_ = 0;
};

void write_pending_summary(ReplyBuilder& reply, const StreamGroup& group) {
  const auto& pending = group.pending();
  reply.array(4);
  reply.integer(static_cast<int64_t>(pending.size()));
  if (pending.empty()) {
    reply.null();
    reply.null();
    return reply.null_array();
  }
  write_id(reply, pending.at(0)->id);
  write_id(reply, pending.at(pending.size() - 1)->id);
  std::vector<const StreamConsumer*> busy;
  group.consumers().visit(0, [&](const StreamConsumer& consumer) {
    if (!consumer.pending.empty()) busy.push_back(&consumer);
    return true;
  });
  reply.array(busy.size());
  for (const StreamConsumer* consumer : busy) {
    reply.array(2);
    reply.bulk(consumer->name.view());
    reply.bulk(IntegerText(static_cast<int64_t>(consumer->pending.size())).view());
  }
}

Result<void> xpending(Execution& x) {
  std::optional<PendingQuery> query;
  if (x.argc() > 2) COTERIE_CHECK(assign(query, parse_pending_query(x)));
  COTERIE_TRY(group, require_group(x));
  if (query) {
    if (query->idle_ms_least > 0) {
      // Where the reply is made in slices, nothing may walk over all entries at once.
      const bool exact = !x.predates(Old::noted_work) && x.context().large == nullptr;
      x.note_work(4 * (exact ? PendingEntriesReply(*group, *query, current_ms(x)).entries_to_visit()
                             : group->pending().size()));
    }
    x.reply_large<PendingEntriesReply>(*group, *query, current_ms(x),
                                       !x.predates(Old::memory_limits));
  } else {
    x.note_work(group->consumers().size());
    write_pending_summary(x.reply(), *group);
  }
  return {};
}

// --- XINFO

void write_info_value(ReplyBuilder& reply, int64_t number) { reply.integer(number); }
void write_info_value(ReplyBuilder& reply, uint64_t count) {
  reply.integer(static_cast<int64_t>(count));
}
void write_info_value(ReplyBuilder& reply, const Bytes& name) { reply.bulk(name.view()); }
void write_info_value(ReplyBuilder& reply, StreamId id) { write_id(reply, id); }
void write_info_value(ReplyBuilder& reply, const StreamEntry& entry) { write_entry(reply, entry); }
template <class Known>
void write_info_value(ReplyBuilder& reply, const std::optional<Known>& value) {
  value ? write_info_value(reply, *value) : reply.null();
}

// A pair of a map.
template <class Described>
void write_field(ReplyBuilder& reply, std::string_view name, const Described& value) {
  reply.bulk(name);
  write_info_value(reply, value);
}

template <class... Described>
void write_row(ReplyBuilder& reply, const Described&... values) {
  reply.array(sizeof...(values));
  (write_info_value(reply, values), ...);
}

// An array of the first elements of a tree. REQUIRES: most > 0
template <class Tree, class Write>
void write_array(ReplyBuilder& reply, const Tree& tree, uint64_t most, Write&& write) {
  reply.array(std::min(most, tree.size()));
  tree.visit(0, [&](const auto& element) { return write(element), --most > 0; });
}

Result<void> xinfo_consumers(Execution& x) {
  COTERIE_TRY(stream, require_stream(x));
  const StreamGroup* group = stream->groups.find(x.arg(1));
  if (group == nullptr) return refuse_missing_group(x.arg(0), x.arg(1));
  ReplyBuilder& reply = x.reply();
  write_array(reply, group->consumers(), UINT64_MAX, [&](const StreamConsumer& consumer) {
    const bool was_active = consumer.active_ms != StreamConsumer::never;
    reply.map(4);
    write_field(reply, "name", consumer.name);
    write_field(reply, "pending", consumer.pending.size());
    write_field(reply, "idle", ms_since(consumer.seen_ms, current_ms(x)));
    write_field(reply, "inactive", was_active ? ms_since(consumer.active_ms, current_ms(x)) : -1);
  });
  return {};
}

// ENTRIESREAD, XSETID and RESTORE can leave a group with a count above that of the stream. Such a
// count says nothing about the lag.
std::optional<uint64_t> lag_of(const Execution& x, const Stream& stream, const StreamGroup& group) {
  if (x.predates(Old::capped_stream_counts) ||
      group.entries_read.value_or(0) <= stream.entries_added)
    return stream.lag(group);
  StreamGroup uncounted;
  uncounted.last_delivered = group.last_delivered;
  return stream.lag(uncounted);
}

void write_progress(Execution& x, const Stream& stream, const StreamGroup& group) {
  ReplyBuilder& reply = x.reply();
  write_field(reply, "last-delivered-id", group.last_delivered);
  write_field(reply, "entries-read", group.entries_read);
  write_field(reply, "lag", lag_of(x, stream, group));
}

Result<void> xinfo_groups(Execution& x) {
  COTERIE_TRY(stream, require_stream(x));
  ReplyBuilder& reply = x.reply();
  write_array(reply, stream->groups.all(), UINT64_MAX, [&](const StreamGroup& group) {
    reply.map(6);
    write_field(reply, "name", group.name);
    write_field(reply, "consumers", group.consumers().size());
    write_field(reply, "pending", group.pending().size());
    write_progress(x, *stream, group);
  });
  return {};
}

// Begins a map, with room for `more` pairs.
void write_counters(ReplyBuilder& reply, const Stream& stream, int64_t now_ms, size_t more) {
  const StreamProducers& producers = stream.producers;
  reply.map((producers.in_use() ? 13 : 7) + more);
  write_field(reply, "length", stream.entries.size());
  write_field(reply, "radix-tree-keys", stream.entries.blocks().size());
  // The form of the tree differs between replicas: the blocks, and one for what holds them.
  write_field(reply, "radix-tree-nodes", stream.entries.blocks().size() + 1);
  write_field(reply, "last-generated-id", stream.last_id);
  write_field(reply, "max-deleted-entry-id", stream.highest_deleted);
  write_field(reply, "entries-added", stream.entries_added);
  write_field(reply, "recorded-first-entry-id", stream.first_id());
  if (!producers.in_use()) return;
  write_field(reply, "idmp-duration", uint64_t{producers.retention().duration_s});
  write_field(reply, "idmp-maxsize", uint64_t{producers.retention().messages});
  write_field(reply, "pids-tracked", producers.count_producers(now_ms));
  write_field(reply, "iids-tracked", producers.count_messages(now_ms));
  write_field(reply, "iids-added", producers.added);
  write_field(reply, "iids-duplicates", producers.duplicates);
}

void write_whole_group(Execution& x, const Stream& stream, const StreamGroup& group,
                       uint64_t most) {
  ReplyBuilder& reply = x.reply();
  // Some clients refuse fields that they do not know, so only those who use XNACK see its count.
  const uint64_t released = group.released();
  reply.map(released > 0 ? 8 : 7);
  write_field(reply, "name", group.name);
  write_progress(x, stream, group);
  write_field(reply, "pel-count", group.pending().size());
  if (released > 0) write_field(reply, "nacked-count", released);
  reply.bulk("pending");
  write_array(reply, group.pending(), most, [&](const PendingEntry& entry) {
    write_row(reply, entry.id, entry.consumer, std::max<int64_t>(entry.delivered_ms, 0),
              entry.deliveries);
  });
  reply.bulk("consumers");
  write_array(reply, group.consumers(), UINT64_MAX, [&](const StreamConsumer& consumer) {
    reply.map(5);
    write_field(reply, "name", consumer.name);
    write_field(reply, "seen-time", consumer.seen_ms);
    write_field(reply, "active-time", consumer.active_ms);
    write_field(reply, "pel-count", consumer.pending.size());
    reply.bulk("pending");
    write_array(reply, consumer.pending, most, [&](StreamId id) {
      const PendingEntry& entry = *group.pending().find(id);
      write_row(reply, id, entry.delivered_ms, entry.deliveries);
    });
  });
}

// FULL [COUNT count]: how many entries of each list are shown.
Result<uint64_t> parse_full(const Execution& x) {
  constexpr uint64_t by_default = 10;
  Arguments in(x.args().subspan(1));
  if (!in.option("FULL")) return refuse_subcommand_syntax(x);
  if (in.at_end()) return by_default;
  if (!in.option("COUNT") || in.rest().size() != 1) return refuse_subcommand_syntax(x);
  COTERIE_TRY(count, parse_number(in.take()));
  if (count < 0) return by_default;
  return count == 0 ? UINT64_MAX : static_cast<uint64_t>(count);
}

Result<void> xinfo_stream(Execution& x) {
  COTERIE_TRY(found, require_stream(x));
  const Stream& stream = *found;
  x.note_work(stream.producers.messages().size());  // the producers are counted
  ReplyBuilder& reply = x.reply();
  if (x.argc() == 1) {
    write_counters(reply, stream, current_ms(x), 3);
    write_field(reply, "groups", stream.groups.all().size());
    write_field(reply, "first-entry", stream.entries.first());
    write_field(reply, "last-entry", stream.entries.last());
    return {};
  }
  COTERIE_TRY(most, parse_full(x));
  write_counters(reply, stream, current_ms(x), 2);
  reply.bulk("entries");
  EntriesReply(stream.entries, {}, most).write(UINT64_MAX, reply);
  reply.bulk("groups");
  write_array(reply, stream.groups.all(), UINT64_MAX,
              [&](const StreamGroup& group) { write_whole_group(x, stream, group, most); });
  return {};
}

constexpr CommandDefinition xinfo_subcommands[] = {
    {.number = 731,
     .name = "xinfo|consumers",
     .arity = 4,
     .flags = flag_readonly,
     .keys = subcommand_key<key_ro | key_access>,
     .tips = tip_nondeterministic_output,
     .summary = "The consumers of a group.",
     .arguments = "key group",
     .run = handler<xinfo_consumers>},
    {.number = 732,
     .name = "xinfo|groups",
     .arity = 3,
     .flags = flag_readonly,
     .keys = subcommand_key<key_ro | key_access>,
     .summary = "The groups of a stream.",
     .arguments = "key",
     .run = handler<xinfo_groups>},
    {.number = 733,
     .name = "xinfo|stream",
     .arity = -3,
     .flags = flag_readonly,
     .keys = subcommand_key<key_ro | key_access>,
     .summary = "The counters of a stream; with FULL its entries and groups too.",
     .arguments = "key [FULL [COUNT count]]",
     .run = handler<xinfo_stream>},
    help_of("xinfo|help"),
};

constexpr CommandDefinition stream_info_definitions[] = {
    {.number = 713,
     .name = "xpending",
     .arity = -3,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .family = Family::stream,
     .tips = tip_nondeterministic_output,
     .summary = "The entries that a group has delivered and that are not acknowledged.",
     .arguments = "key group [[IDLE min-idle-time] start end count [consumer]]",
     .run = handler<xpending>},
    {.number = 730,
     .name = "xinfo",
     .arity = -2,
     .family = Family::stream,
     .summary = "Describes a stream, its groups or their consumers.",
     .arguments = "CONSUMERS | GROUPS | STREAM ...",
     .subcommands = xinfo_subcommands},
};

}  // namespace

}  // namespace streams

std::span<const CommandDefinition> stream_info_commands() {
  return streams::stream_info_definitions;
}

}  // namespace coterie::state
