// Commands on the entries of a stream: adding, removing, ranges. The id of `XADD *` is made of log
// time, so it is the same on every replica and rises across changes of the leader.
#include <algorithm>
#include <array>
#include <bit>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/hash_pieces.h"
#include "coterie/server/state/commands/stream_handlers.h"
#include "coterie/server/state/commands/stream_references.h"
#include "coterie/server/state/data/cluster_settings.h"

namespace coterie::state {

namespace streams {

namespace {

StreamBlockSize block_size(const Execution& x) {
  return {static_cast<uint64_t>(x.settings().stream_node_max_entries),
          static_cast<uint64_t>(x.settings().stream_node_max_bytes)};
}

// The stream's own, or that of the settings.
StreamProducers::Retention retention_of(const Execution& x, const StreamProducers& producers) {
  if (producers.in_use()) return producers.retention();
  return {static_cast<uint32_t>(x.settings().stream_idmp_duration),
          static_cast<uint32_t>(x.settings().stream_idmp_maxsize)};
}

// MAXLEN, MINID, LIMIT, KEEPREF, DELREF and ACKED, of XADD and XTRIM.
class TrimOptions {
 public:
  References references() const { return references_.value_or(References::keep); }

  // False: the next argument is none of them.
  Result<bool> take(Arguments& in) {
    if (take_references(in, references_)) return true;
    if (in.option("LIMIT", 1)) {
      COTERIE_CHECK(assign(limit_, parse_number(in.take())));
      if (*limit_ < 0) return refuse("ERR The LIMIT argument must be >= 0.");
      return true;
    }
    const bool by_length = in.option("MAXLEN", 1);
    if (!by_length && !in.option("MINID", 1)) return false;
    if (trim_) {
      return refuse(
          "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    }
    trim_.emplace().approximate = !in.option("=", 1) && in.option("~", 1);
    if (by_length) {
      COTERIE_TRY(length, parse_number(in.take()));
      if (length < 0) return refuse("ERR The MAXLEN argument must be >= 0.");
      trim_->length = static_cast<uint64_t>(length);
    } else {
      COTERIE_CHECK(assign(trim_->below, parse_id(in.take())));
    }
    return true;
  }

  // None: nothing is to be trimmed.
  Result<std::optional<StreamTrim>> finish(const Execution& x, bool required) {
    if (!trim_ && limit_.value_or(0) > 0) {
      return refuse(
          "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    }
    if (!trim_ && required)
      return refuse("ERR syntax error, XTRIM must be called with a trimming strategy");
    const bool approximate = trim_ && trim_->approximate;
    if (limit_ && !approximate)
      return refuse("ERR syntax error, LIMIT cannot be used without the special ~ option");
    if (approximate && limit_ != 0)
      trim_->most = limit_ ? static_cast<uint64_t>(*limit_) : default_limit(block_size(x).entries);
    return trim_;
  }

 private:
  // A hundred blocks, and no more than a million entries.
  static uint64_t default_limit(uint64_t block_entries) {
    return 100 * std::min<uint64_t>(block_entries == 0 ? 100 : block_entries, 10'000);
  }

  std::optional<References> references_;
  std::optional<StreamTrim> trim_;
  std::optional<int64_t> limit_;
};

struct AddRequest {
  bool makes_stream = true;
  std::optional<StreamTrim> trim;
  References references = References::keep;
  std::string_view producer;             // empty: not idempotent
  std::string_view message;              // empty: it is known by its content
  std::optional<uint64_t> ms, sequence;  // of the id; none: `*`
  StreamFields fields;
};

// IDMP or IDMPAUTO. False: the next argument is neither.
Result<bool> take_producer(Arguments& in, AddRequest& request) {
  const bool named = in.option("IDMP", 2);
  if (!named && !in.option("IDMPAUTO", 1)) return false;
  if (!request.producer.empty())
    return refuse("ERR syntax error, IDMP/IDMPAUTO specified multiple times");
  request.producer = in.take();
  if (request.producer.empty()) {
    return refuse(fmt::format("ERR syntax error, {} requires a non-empty producer ID",
                              named ? "IDMP" : "IDMPAUTO"));
  }
  COTERIE_CHECK(check_name(request.producer));
  if (named) request.message = in.take();
  if (named && request.message.empty())
    return refuse("ERR syntax error, IDMP requires a non-empty idempotent ID");
  return true;
}

// "5-3", "5" or "5-*".
Result<void> take_given_id(std::string_view text, AddRequest& request) {
  const bool any_sequence = text.ends_with("-*") && text.find('-') == text.size() - 2;
  if (any_sequence) text.remove_suffix(2);
  COTERIE_TRY(id, parse_id(text));
  request.ms = id.ms;
  if (!any_sequence) request.sequence = id.sequence;
  if (request.producer.empty()) return {};
  return refuse("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
}

Result<AddRequest> parse_add(const Execution& x) {
  AddRequest request;
  TrimOptions trim;
  Arguments in(x.args().subspan(1));
  while (!in.at_end() && !request.ms && !in.option("*")) {
    if (in.option("NOMKSTREAM")) {
      request.makes_stream = false;
      continue;
    }
    COTERIE_TRY(about_trimming, trim.take(in));
    if (about_trimming) continue;
    COTERIE_TRY(about_producer, take_producer(in, request));
    if (about_producer) continue;
    COTERIE_CHECK(take_given_id(in.take(), request));
  }
  COTERIE_CHECK(assign(request.trim, trim.finish(x, false)));
  request.references = trim.references();
  request.fields = in.rest();
  if (request.fields.empty() || request.fields.size() % 2 != 0)
    return refuse("ERR wrong number of arguments for 'xadd' command");
  if (request.ms == 0u && request.sequence == 0u)
    return refuse("ERR The ID specified in XADD must be greater than 0-0");
  if (!StreamEntries::fits(request.fields))
    return refuse("ERR Elements are too large to be stored");
  return request;
}

Result<StreamId> new_id(const AddRequest& request, StreamId last, int64_t now_ms) {
  const auto lowest = last.next();
  if (!lowest)
    return refuse("ERR The stream has exhausted the last possible ID, unable to add more items");
  if (!request.ms) return std::max(*lowest, StreamId{static_cast<uint64_t>(now_ms), 0});
  const StreamId id{*request.ms,
                    request.sequence.value_or(request.ms == lowest->ms ? lowest->sequence : 0)};
  if (id >= *lowest) return id;
  return refuse("ERR The ID specified in XADD is equal or smaller than the target stream top item");
}

// The name that IDMPAUTO gives a message: 128 bits that depend on its pairs, not on their order.
using ContentName = std::array<char, 2 * sizeof(uint64_t)>;
ContentName name_of_content(StreamFields fields) {
  ContentName name;
  for (size_t half = 0; half < 2; ++half) {
    uint64_t sum = 0;
    for (size_t i = 0; i < fields.size(); i += 2)
      sum += hash_of(fields[i + 1], hash_of(fields[i], half));
    store_le(name.data() + half * sizeof sum, sum);
  }
  return name;
}

// From feature level 19 on it is the name that Redis 8.8 gives, because a dump carries the names.
ContentName redis_name_of_content(StreamFields fields) {
  std::array<uint64_t, 2> sums = {}, parities = {};
  for (size_t i = 0; i < fields.size(); i += 2) {
    char size[sizeof(uint64_t)];
    store_le(size, uint64_t{fields[i].size()});
    const auto hash = wide_hash_of_pieces({fields[i], {size, sizeof size}, fields[i + 1]});
    for (size_t half = 0; half < 2; ++half) {
      sums[half] += hash[half];
      parities[half] ^= hash[half];
    }
  }
  ContentName name;
  for (size_t half = 0; half < 2; ++half)
    store_le(name.data() + half * sizeof(uint64_t), sums[half] ^ std::rotl(parities[1 - half], 1));
  return name;
}

Result<void> xadd(Execution& x) {
  COTERIE_TRY(request, parse_add(x));
  const std::string_view key = x.arg(0);
  Edit edit = request.makes_stream ? x.edit_or_create(key, ValueType::stream) : x.edit(key);
  if (!edit) {
    x.reply().null();
    return {};
  }
  if (!edit.is(ValueType::stream)) return refuse(errors::wrong_type);
  const Stream& before = edit.record().value.stream().get();

  ContentName content_name;
  if (!request.producer.empty()) {
    if (request.message.empty()) {
      content_name = name_of_content(request.fields);
      request.message = {content_name.data(), content_name.size()};
      // The stream may still remember it from before that level.
      if (x.has(Feature::redis_8_results) &&
          !before.producers.find(request.producer, request.message, x.now_ms()))
        content_name = redis_name_of_content(request.fields);
    }
    const auto known = before.producers.find(request.producer, request.message, x.now_ms());
    if (known) {
      ++edit.change_unwatched(false).stream().change().producers.duplicates;
      write_id(x.reply(), *known);
      return {};
    }
  }

  COTERIE_TRY(id, new_id(request, before.last_id, x.now_ms()));
  Stream& stream = edit.change().stream().change();
  stream.entries.append(id, request.fields, block_size(x));
  stream.last_id = id;
  ++stream.entries_added;
  stream.producers.forget_expired(x.now_ms());
  if (!request.producer.empty()) {
    stream.producers.set_retention(retention_of(x, stream.producers));
    stream.producers.remember(request.producer, request.message, id, x.now_ms());
  }
  x.notify(EventClass::stream, "xadd", key);
  if (request.trim && trim_stream(x, stream, *request.trim, request.references) > 0)
    x.notify(EventClass::stream, "xtrim", key);
  x.pushed(key);
  write_id(x.reply(), id);
  return {};
}

Result<void> xlen(Execution& x) {
  COTERIE_TRY(stream, find_stream(x, x.arg(0)));
  x.reply().integer(stream == nullptr ? 0 : static_cast<int64_t>(stream->entries.size()));
  return {};
}

Result<void> reply_range(Execution& x, std::string_view start, std::string_view end,
                         StreamOrder order) {
  COTERIE_TRY(range, parse_range(start, end));
  int64_t count = INT64_MAX;
  for (Arguments in(x.args().subspan(3)); !in.at_end();) {
    if (!in.option("COUNT", 1)) return refuse(errors::syntax);
    COTERIE_CHECK(assign(count, parse_number(in.take())));
  }
  COTERIE_TRY(stream, find_stream(x, x.arg(0)));
  if (stream == nullptr) {
    x.reply().array(0);
  } else if (count <= 0) {
    x.reply().null_array();
  } else {
    x.reply_large<EntriesReply>(stream->entries, range, static_cast<uint64_t>(count), order);
  }
  return {};
}
Result<void> xrange(Execution& x) {
  return reply_range(x, x.arg(1), x.arg(2), StreamOrder::rising);
}
Result<void> xrevrange(Execution& x) {
  return reply_range(x, x.arg(2), x.arg(1), StreamOrder::falling);
}

Result<void> xdel(Execution& x) {
  int64_t deleted = 0;
  COTERIE_TRY(found, find_stream(x, x.arg(0)));
  if (found != nullptr) {
    COTERIE_TRY(ids, parse_ids(x.args().subspan(1)));
    Edit edit = x.edit(x.arg(0));
    for (const StreamId id : ids) {
      if (!edit.record().value.stream().get().entries.find(id)) continue;
      Stream& stream = edit.change().stream().change();
      stream.entries.erase(id, x.has(Feature::erased_names));
      stream.highest_deleted = std::max(stream.highest_deleted, id);
      ++deleted;
    }
  }
  if (deleted > 0) x.notify(EventClass::stream, "xdel", x.arg(0));
  x.reply().integer(deleted);
  return {};
}

Result<void> xtrim(Execution& x) {
  TrimOptions options;
  for (Arguments in(x.args().subspan(1)); !in.at_end();) {
    COTERIE_TRY(known, options.take(in));
    if (!known) return refuse(errors::syntax);
  }
  COTERIE_TRY(trim, options.finish(x, true));
  uint64_t removed = 0;
  COTERIE_TRY(found, find_stream(x, x.arg(0)));
  if (found != nullptr) {
    Edit edit = x.edit(x.arg(0));
    removed =
        trim_stream(x, edit.change_unwatched(false).stream().change(), *trim, options.references());
    if (removed > 0) edit.change();
  }
  if (removed > 0) x.notify(EventClass::stream, "xtrim", x.arg(0));
  x.reply().integer(static_cast<int64_t>(removed));
  return {};
}

Result<void> xsetid(Execution& x) {
  const auto refuse_below = [](std::string_view what, std::string_view bound) {
    return refuse(fmt::format("ERR The {} specified in XSETID is smaller than {}", what, bound));
  };
  COTERIE_TRY(id, parse_id(x.arg(1)));
  std::optional<uint64_t> added;
  StreamId deleted;
  for (Arguments in(x.args().subspan(2)); !in.at_end();) {
    if (in.option("ENTRIESADDED", 1)) {
      COTERIE_TRY(number, parse_number(in.take()));
      if (number < 0) return refuse("ERR entries_added must be positive");
      added = static_cast<uint64_t>(number);
    } else if (in.option("MAXDELETEDID", 1)) {
      COTERIE_CHECK(assign(deleted, parse_id(in.take())));
      if (id < deleted) return refuse_below("ID", "the provided max_deleted_entry_id");
    } else {
      return refuse(errors::syntax);
    }
  }
  COTERIE_TRY(before, require_stream(x));
  if (id < before->highest_deleted) return refuse_below("ID", "current max_deleted_entry_id");
  if (before->entries.first(StreamRange::after(id)))
    return refuse_below("ID", "the target stream top item");
  if (added && *added < before->entries.size())
    return refuse_below("entries_added", "the target stream length");

  Edit edit = x.edit(x.arg(0));
  Stream& stream = edit.change_unwatched().stream().change();
  stream.last_id = id;
  if (added) stream.entries_added = *added;
  if (deleted != StreamId{}) stream.highest_deleted = deleted;
  x.notify(EventClass::stream, "xsetid", x.arg(0));
  x.reply().simple("OK");
  return {};
}

// An option of XCFGSET.
struct RetentionOption {
  std::string_view name, unit;
  uint32_t most = 0;
  std::optional<uint32_t> value = {};

  Result<void> take(Arguments& in) {
    if (!in.option(name, 1)) return refuse(errors::syntax);
    if (value) return refuse(fmt::format("ERR {} specified multiple times", name));
    COTERIE_TRY(number, parse_number(in.take()));
    if (number < 1 || number > most)
      return refuse(fmt::format("ERR {} must be between 1 and {} {}", name, most, unit));
    value = static_cast<uint32_t>(number);
    return {};
  }
};

Result<void> xcfgset(Execution& x) {
  COTERIE_TRY(stream, require_stream(x));
  const auto before = retention_of(x, stream->producers);
  if (x.argc() == 1) return refuse("ERR At least one parameter must be specified");
  RetentionOption duration{"IDMP-DURATION", "seconds", StreamProducers::duration_s_max};
  RetentionOption messages{"IDMP-MAXSIZE", "entries", StreamProducers::messages_max};
  for (Arguments in(x.args().subspan(1)); !in.at_end();) {
    COTERIE_CHECK((same_word(in.rest().front(), duration.name) ? duration : messages).take(in));
  }
  Edit edit = x.edit(x.arg(0));
  edit.change_unwatched().stream().change().producers.set_retention(
      {duration.value.value_or(before.duration_s), messages.value.value_or(before.messages)});
  x.reply().simple("OK");
  return {};
}

// Redis writes it into its append-only files, so tools that replay those send it.
Result<void> xidmprecord(Execution& x) {
  COTERIE_TRY(id, parse_id(x.arg(3)));
  COTERIE_TRY(before, require_stream(x));
  const std::string_view producer = x.arg(1), message = x.arg(2);
  if (producer.empty()) return refuse("ERR producer ID must be non-empty");
  if (message.empty()) return refuse("ERR idempotent ID must be non-empty");
  COTERIE_CHECK(check_name(producer));
  if (!before->entries.find(id)) return refuse("ERR No such message in stream");
  const auto known = before->producers.find(producer, message, x.now_ms());
  if (known && *known != id)
    return refuse("ERR IID already exists for this producer with a different stream ID");
  if (!known) {
    Edit edit = x.edit(x.arg(0));
    StreamProducers& producers = edit.change_unwatched().stream().change().producers;
    producers.forget_expired(x.now_ms());
    producers.set_retention(retention_of(x, producers));
    producers.remember(producer, message, id, x.now_ms());
  }
  x.reply().simple("OK");
  return {};
}

constexpr CommandDefinition stream_definitions[] = {
    {.number = 700,
     .name = "xadd",
     .arity = -5,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .family = Family::stream,
     .tips = tip_nondeterministic_output,
     .summary = "Appends an entry to a stream.",
     .arguments = "key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [IDMP producer message | IDMPAUTO "
                  "producer] [MAXLEN | MINID [= | ~] threshold [LIMIT count]] * | id field value "
                  "[field value ...]",
     .run = handler<xadd>},
    {.number = 701,
     .name = "xlen",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro>,
     .needs = Needs::stream_header,
     .family = Family::stream,
     .summary = "The number of entries of a stream.",
     .arguments = "key",
     .run = handler<xlen>},
    {.number = 702,
     .name = "xrange",
     .arity = -4,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::rising_range,
     .family = Family::stream,
     .summary = "The entries between two ids.",
     .arguments = "key start end [COUNT count]",
     .run = handler<xrange>},
    {.number = 703,
     .name = "xrevrange",
     .arity = -4,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::falling_range,
     .family = Family::stream,
     .summary = "The entries between two ids, the newest first.",
     .arguments = "key end start [COUNT count]",
     .run = handler<xrevrange>},
    {.number = 704,
     .name = "xdel",
     .arity = -3,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_delete>,
     .traits = trait_names_deleted_ids,
     .family = Family::stream,
     .summary = "Removes entries of a stream.",
     .arguments = "key id [id ...]",
     .run = handler<xdel>},
    {.number = 705,
     .name = "xtrim",
     .arity = -4,
     .flags = flag_write,
     .keys = one_key<key_rw | key_delete>,
     .traits = trait_consumes_feed | trait_shortens_feed,
     .family = Family::stream,
     .tips = tip_nondeterministic_output,
     .summary = "Removes the oldest entries of a stream.",
     .arguments = "key MAXLEN | MINID [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]",
     .run = handler<xtrim>},
    {.number = 706,
     .name = "xsetid",
     .arity = -3,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .family = Family::stream,
     .summary = "Sets the last id and the counters of a stream.",
     .arguments = "key id [ENTRIESADDED count] [MAXDELETEDID id]",
     .run = handler<xsetid>},
    {.number = 707,
     .name = "xcfgset",
     .arity = -2,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .family = Family::stream,
     .summary = "Sets how long and how many messages of a producer a stream remembers.",
     .arguments = "key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]",
     .run = handler<xcfgset>},
    {.number = 717,
     .name = "xidmprecord",
     .arity = 5,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .traits = trait_optional_in_import,
     .family = Family::stream,
     .summary = "Records which message of a producer an existing entry is.",
     .arguments = "key producer message id",
     .run = handler<xidmprecord>},
};

}  // namespace

}  // namespace streams

std::span<const CommandDefinition> stream_commands() { return streams::stream_definitions; }

}  // namespace coterie::state
