// See dump_stream.h, and docs/formats/dump.md for the bytes.
#include "coterie/server/state/rdb/dump_stream.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "coterie/base/features.h"

namespace coterie::state::rdb {

namespace {

constexpr int64_t entry_deleted = 1, entry_with_shared_fields = 2;  // flags
constexpr uint64_t entries_read_unknown = UINT64_MAX;
constexpr size_t raw_id_bytes = 16;
// From 8.6 on, Redis writes this for a stream that has never been used with producers.
constexpr StreamProducers::Retention usual_retention{100, 100};

// Of the listpack, for an entry: flags, two of the id, then what it has of fields and values.
int64_t elements_of_entry(uint64_t pairs, bool shared_fields) {
  return static_cast<int64_t>(3 + (shared_fields ? pairs : 1 + 2 * pairs));
}

void write_id(StreamId id, Writer& out) { out.length(id.ms), out.length(id.sequence); }
void write_raw_id(StreamId id, Writer& out) {
  out.big_endian(id.ms, 8), out.big_endian(id.sequence, 8);
}
void write_time(int64_t ms, Writer& out) { out.little_endian(static_cast<uint64_t>(ms), 8); }
StreamId read_dumped_id(Reader& in) { return {in.length(), in.length()}; }
StreamId read_raw_id(Reader& in) { return {in.big_endian(8), in.big_endian(8)}; }

// Their number, then each.
template <class Tree, class Write>
void write_all(const Tree& tree, Writer& out, Write&& write) {
  out.length(tree.size());
  tree.visit(0, [&](const auto& element) { return write(element), true; });
}

// Released entries count as delivered in 1970, so that XAUTOCLAIM still takes them at once.
StreamGroup with_released_assigned(const StreamGroup& group) {
  StreamGroup changed = group;
  group.pending().visit(0, [&](const PendingEntry& entry) {
    if (entry.is_released())
      changed.assign(entry.id, changed.consumer("coterie-released"), 0, entry.deliveries);
    return true;
  });
  return changed;
}

void write_group(const StreamGroup& group, StreamFormat format, Writer& out) {
  if (format < StreamFormat::redis_8_8 && group.released() > 0)
    return write_group(with_released_assigned(group), format, out);
  out.string(group.name.view());
  write_id(group.last_delivered, out);
  if (format >= StreamFormat::redis_7_0)
    out.length(group.entries_read.value_or(entries_read_unknown));
  write_all(group.pending(), out, [&](const PendingEntry& entry) {
    write_raw_id(entry.id, out);
    write_time(std::max<int64_t>(entry.delivered_ms, 0), out);
    out.length(entry.deliveries);
  });
  write_all(group.consumers(), out, [&](const StreamConsumer& consumer) {
    out.string(consumer.name.view());
    write_time(consumer.seen_ms, out);
    if (format >= StreamFormat::redis_7_2) write_time(consumer.active_ms, out);
    write_all(consumer.pending, out, [&](StreamId id) { write_raw_id(id, out); });
  });
  if (format < StreamFormat::redis_8_8) return;
  out.length(group.released());
  group.by_delivery().visit(0, [&](const StreamGroup::Delivery& delivery) {
    if (delivery.ms < 0) write_raw_id(delivery.id, out);
    return delivery.ms < 0;
  });
}

void write_producers(const StreamProducers& producers, Writer& out) {
  std::map<std::string_view, std::vector<const StreamProducers::Message*>> by_producer;
  producers.messages().visit(0, [&](const StreamProducers::Message& message) {
    return by_producer[message.producer.view()].push_back(&message), true;
  });
  const auto retention = producers.in_use() ? producers.retention() : usual_retention;
  out.length(retention.duration_s);
  out.length(retention.messages);
  out.length(by_producer.size());
  for (const auto& [producer, messages] : by_producer) {
    out.string(producer);
    out.length(messages.size());
    for (const auto* message : messages)
      out.string(message->name.view()), write_id(message->entry, out);
  }
  out.length(producers.added);
  out.length(producers.duplicates);
}

class StreamReader {
 public:
  StreamReader(Reader& in, StreamFormat format) : in_(in), format_(format) {}

  Stream read(int64_t now_ms) {
    read_all([&] { read_block(); });
    stream_.entries_added = in_.length();
    stream_.last_id = read_dumped_id(in_);
    in_.require(stream_.entries_added == stream_.entries.size() && stream_.last_id >= newest_);
    if (format_ >= StreamFormat::redis_7_0) {
      read_dumped_id(in_);  // of the first entry
      stream_.highest_deleted = read_dumped_id(in_);
      stream_.entries_added = in_.length();
      in_.require(stream_.entries_added >= stream_.entries.size());
    }
    read_all([&] { read_group(); });
    if (format_ >= StreamFormat::redis_8_6) read_producers(now_ms);
    return std::move(stream_);
  }

 private:
  template <class Read>
  void read_all(Read&& read_one) {
    for (uint64_t left = in_.length(); left > 0 && in_.ok(); --left) read_one();
  }

  std::string read_name() {
    std::string name = in_.counted_string();
    return in_.require(name.size() <= stream_name_bytes_max) ? name : "";
  }

  int64_t read_time(int64_t least = 0) {
    const int64_t ms = in_.signed_little_endian(8);
    return in_.require(ms >= least) ? ms : 0;
  }

  void read_block() {
    const std::string key = in_.string();
    in_.require(key.size() == raw_id_bytes);
    Reader key_reader(key);
    const StreamId base = read_raw_id(key_reader);
    PackedReader block(in_, Packing::listpack);
    const int64_t live = block.integer(), deleted = block.integer();
    std::vector<std::string> shared_fields;
    for (int64_t left = block.integer(); left > 0 && in_.ok(); --left)
      shared_fields.push_back(block.string());
    in_.require(block.integer() == 0);
    int64_t found_live = 0, found_deleted = 0;
    while (block.has_next())
      ++(read_entry(block, base, shared_fields) ? found_live : found_deleted);
    in_.require(found_live == live && found_deleted == deleted);
  }

  // False: it is marked as deleted.
  bool read_entry(PackedReader& block, StreamId base,
                  const std::vector<std::string>& shared_fields) {
    const int64_t flags = block.integer();
    const bool shared = (flags & entry_with_shared_fields) != 0;
    const auto number = [&] { return static_cast<uint64_t>(block.integer()); };
    const StreamId id{base.ms + number(), base.sequence + number()};
    const uint64_t pairs = shared ? shared_fields.size() : number();
    std::vector<std::string> strings;
    for (uint64_t i = 0; i < pairs && in_.ok(); ++i) {
      if (shared) in_.count_string(shared_fields[i].size());
      strings.push_back(shared ? shared_fields[i] : block.string());
      strings.push_back(block.string());
    }
    in_.require(pairs > 0 && block.integer() == elements_of_entry(pairs, shared));
    if ((flags & entry_deleted) != 0) return false;
    const std::vector<std::string_view> fields(strings.begin(), strings.end());
    if (in_.require(id > newest_ && StreamEntries::fits(fields)))
      stream_.entries.append(id, fields);
    newest_ = id;
    return true;
  }

  // Pending entries come first; then each must be named by exactly one consumer, or as released.
  void read_group() {
    StreamGroup group;
    group.name = Bytes(read_name());
    group.last_delivered = read_dumped_id(in_);
    if (format_ < StreamFormat::redis_7_0) {
      group.entries_read = stream_.entries_up_to(group.last_delivered);
    } else if (const uint64_t count = in_.length(); count != entries_read_unknown) {
      group.entries_read = count;
    }
    std::map<StreamId, PendingEntry> unassigned;
    read_all([&] {
      const PendingEntry entry{read_raw_id(in_), {}, read_time(), in_.length()};
      in_.require(unassigned.emplace(entry.id, entry).second);
    });
    read_all([&] { read_consumer(group, unassigned); });
    if (format_ >= StreamFormat::redis_8_8) {
      read_all([&] {
        const auto entry = unassigned.extract(read_raw_id(in_));
        in_.count_string(raw_id_bytes);
        if (in_.require(!entry.empty())) group.release(entry.key(), entry.mapped().deliveries);
      });
    }
    in_.require(unassigned.empty() && stream_.groups.add(std::move(group)));
  }

  void read_consumer(StreamGroup& group, std::map<StreamId, PendingEntry>& unassigned) {
    const std::string name = read_name();
    if (!in_.require(group.consumers().find(std::string_view(name)) == nullptr)) return;
    StreamConsumer& consumer = group.consumer(name);
    consumer.active_ms = consumer.seen_ms = read_time();
    if (format_ >= StreamFormat::redis_7_2) consumer.active_ms = read_time(StreamConsumer::never);
    read_all([&] {
      const auto entry = unassigned.extract(read_raw_id(in_));
      in_.count_string(name.size());
      if (in_.require(!entry.empty()))
        group.assign(entry.key(), consumer, entry.mapped().delivered_ms, entry.mapped().deliveries);
    });
  }

  // The payload does not say when a message arrived: that is taken from the id of its entry.
  void read_producers(int64_t now_ms) {
    const uint64_t duration_s = in_.length(), most = in_.length();
    in_.require(duration_s > 0 && duration_s <= StreamProducers::duration_s_max && most > 0 &&
                most <= StreamProducers::messages_max);
    std::multimap<StreamId, StreamProducers::Message> messages;
    read_all([&] {
      const Bytes producer(read_name());
      read_all([&] {
        in_.count_string(producer.size());
        const StreamProducers::Message message{
            {}, producer, Bytes(in_.counted_string()), read_dumped_id(in_)};
        messages.emplace(message.entry, message);
      });
    });
    StreamProducers& producers = stream_.producers;
    producers.set_retention({static_cast<uint32_t>(duration_s), static_cast<uint32_t>(most)});
    producers.added = in_.length();
    producers.duplicates = in_.length();
    // Such a stream can go on to servers that know no producers.
    const bool unused = messages.empty() && producers.added == 0 && producers.duplicates == 0 &&
                        producers.retention() == usual_retention;
    if (unused && !predates(in_.feature_level(), Old::newer_dumps)) producers.set_retention({});
    for (auto& [id, message] : messages) {
      const uint64_t arrived_ms = std::min(id.ms, static_cast<uint64_t>(now_ms));
      message.arrival = {static_cast<int64_t>(arrived_ms), producers.messages().size()};
      if (!in_.require(producers.restore(std::move(message)))) return;
    }
  }

  Reader& in_;
  StreamFormat format_;
  Stream stream_;
  StreamId newest_;  // of the entries so far
};

}  // namespace

StreamFormat format_for(const Stream& stream) {
  bool has_released = false;
  stream.groups.all().visit(
      0, [&](const StreamGroup& group) { return !(has_released = group.released() > 0); });
  if (has_released) return StreamFormat::redis_8_8;
  return stream.producers.in_use() ? StreamFormat::redis_8_6 : StreamFormat::redis_7_0;
}

uint16_t first_version_with(StreamFormat format) {
  if (format == StreamFormat::redis_8_8) return version_of_redis_8_8;
  return format == StreamFormat::redis_8_6 ? version_of_redis_8_6 : version_of_redis_7_0;
}

bool write_stream_block(const StreamBlock& block, BackLength form, Writer& out) {
  StreamBlockReader entries(block);
  StreamEntry entry;
  entries.next(entry);
  const StreamEntry first = entry;
  ListpackWriter packed(form);
  packed.integer(block.entries);
  packed.integer(0);  // deleted ones
  packed.integer(static_cast<int64_t>(first.pairs()));
  first.visit([&](std::string_view field, std::string_view) { packed.string(field); });
  packed.integer(0);
  do {
    const bool shared = entry.names == first.names;
    packed.integer(shared ? entry_with_shared_fields : 0);
    packed.integer(static_cast<int64_t>(entry.id.ms - first.id.ms));
    packed.integer(static_cast<int64_t>(entry.id.sequence - first.id.sequence));
    if (!shared) packed.integer(static_cast<int64_t>(entry.pairs()));
    entry.visit([&](std::string_view field, std::string_view value) {
      if (!shared) packed.string(field);
      packed.string(value);
    });
    packed.integer(elements_of_entry(entry.pairs(), shared));
  } while (entries.next(entry));
  out.length(raw_id_bytes);
  write_raw_id(first.id, out);
  out.string(packed.take());
  return packed.depends_on_form();
}

void write_stream_end(const Stream& stream, StreamFormat format, Writer& out) {
  out.length(stream.entries.size());
  write_id(stream.last_id, out);
  if (format >= StreamFormat::redis_7_0) {
    write_id(stream.first_id(), out);
    write_id(stream.highest_deleted, out);
    out.length(stream.entries_added);
  }
  write_all(stream.groups.all(), out,
            [&](const StreamGroup& group) { write_group(group, format, out); });
  if (format >= StreamFormat::redis_8_6) write_producers(stream.producers, out);
}

Stream read_stream(Reader& in, StreamFormat format, int64_t now_ms) {
  in.require(
      format == StreamFormat::redis_5 || format == StreamFormat::redis_7_0 ||
      format == StreamFormat::redis_7_2 || format == StreamFormat::redis_8_6 ||
      (format == StreamFormat::redis_8_8 && !predates(in.feature_level(), Old::newer_dumps)));
  return StreamReader(in, format).read(now_ms);
}

}  // namespace coterie::state::rdb
