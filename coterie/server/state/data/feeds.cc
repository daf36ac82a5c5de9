// See feeds.h.
#include "coterie/server/state/data/feeds.h"

#include <algorithm>
#include <memory>
#include <set>

#include <fmt/format.h>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

constexpr std::string_view only_group = "1:";

std::vector<Feed> copy_of_feeds(const StateData& state) {
  return state.feeds == nullptr ? std::vector<Feed>() : state.feeds->all;
}

void replace_feeds(StateData& state, std::vector<Feed> all) {
  state.feeds = all.empty() ? nullptr : std::make_shared<const Feeds>(Feeds{std::move(all)});
}

std::optional<Feed> read_feed(const StateData& state, snapshot::FrameReader& in) {
  Feed feed;
  feed.db = in.get<uint8_t>();
  feed.max_bytes = in.get<uint64_t>();
  feed.whole_bytes = in.get<uint64_t>();
  feed.epoch = in.get<uint64_t>();
  feed.name = in.get_bytes();
  const auto prefixes = in.get<uint8_t>();
  feed.prefixes.resize(prefixes);
  for (std::string& prefix : feed.prefixes) prefix = in.get_bytes();
  if (!in.at_end()) feed.owner = in.get<uint32_t>();
  if (!in.ok() || feed.db >= databases || prefixes == 0 || prefixes > Feed::prefixes_max ||
      feed.max_bytes < Feed::max_bytes_least || feed.whole_bytes > Feed::whole_bytes_max ||
      feed.epoch == 0 || feed.epoch > state.last_feed_epoch ||
      find_feed(state, feed.db, feed.name) != nullptr)
    return std::nullopt;
  return feed;
}

}  // namespace

size_t count_feed_owners(const std::vector<Feed>& all) {
  std::set<std::optional<uint32_t>> owners;
  for (const Feed& feed : all) owners.insert(feed.owner);
  return owners.size();
}

bool Feed::has_prefix_of(std::string_view key) const {
  return std::ranges::any_of(prefixes,
                             [&](const std::string& one) { return key.starts_with(one); });
}

const Feed* Feeds::find(uint8_t db, std::string_view name) const {
  for (const Feed& feed : all) {
    if (feed.db == db && feed.name == name) return &feed;
  }
  return nullptr;
}

const Feed* find_feed(const StateData& state, uint8_t db, std::string_view name) {
  return state.feeds == nullptr ? nullptr : state.feeds->find(db, name);
}

const Stream* stream_of(const StateData& state, const Feed& feed) {
  const Record* record = state.keyspace.find(feed.db, KeyPlace(feed.name), state.now_ms);
  const bool is_stream = record != nullptr && record->value.is(ValueType::stream);
  return is_stream ? &record->value.stream().get() : nullptr;
}

void store_feed(StateData& state, Feed feed) {
  std::vector<Feed> all = copy_of_feeds(state);
  if (const Feed* old = find_feed(state, feed.db, feed.name)) {
    all[static_cast<size_t>(old - state.feeds->all.data())] = std::move(feed);
  } else {
    all.push_back(std::move(feed));
  }
  replace_feeds(state, std::move(all));
}

void remove_feed(StateData& state, uint8_t db, std::string_view name) {
  std::vector<Feed> all = copy_of_feeds(state);
  std::erase_if(all, [&](const Feed& feed) { return feed.db == db && feed.name == name; });
  replace_feeds(state, std::move(all));
}

uint64_t next_feed_epoch(StateData& state) {
  const auto now_ms = static_cast<uint64_t>(std::max<int64_t>(state.steady_ms(), 0));
  return state.last_feed_epoch = std::max(state.last_feed_epoch + 1, now_ms);
}

void begin_feed_epochs(StateData& state) {
  if (state.feeds == nullptr) return;
  std::vector<Feed> all = copy_of_feeds(state);
  const uint64_t epoch = next_feed_epoch(state);
  for (Feed& feed : all) feed.epoch = epoch;
  replace_feeds(state, std::move(all));
}

FeedStreamsAside::FeedStreamsAside(const StateData* state, Keyspace& keyspace, uint8_t db)
    : keyspace_(keyspace), db_(db) {
  if (state == nullptr || state->feeds == nullptr) return;
  for (const Feed& feed : state->feeds->all) {
    const KeyPlace place(feed.name);
    const Record* record = feed.db == db ? keyspace.find(db, place, state->now_ms) : nullptr;
    if (record == nullptr) continue;
    streams_.emplace_back(record);
    keyspace.erase(db, place, state->now_ms);
  }
}

FeedStreamsAside::~FeedStreamsAside() {
  for (const SharedRecord& stream : streams_)
    keyspace_.put(db_, KeyPlace(stream->key()), stream->value, stream->revision, no_deadline);
}

bool swap_would_hit_feed(const StateData& state, uint8_t db, uint8_t other) {
  const auto is_hit = [&](const Feed& feed) {
    if (feed.db != db && feed.db != other) return false;
    const uint8_t source = feed.db == db ? other : db;
    return state.keyspace.find(source, KeyPlace(feed.name), INT64_MIN) != nullptr &&
           find_feed(state, source, feed.name) == nullptr;
  };
  return state.feeds != nullptr && std::ranges::any_of(state.feeds->all, is_hit);
}

namespace {

uint64_t part_for_feed(const StateData& state, const Feed& feed, uint64_t of_data) {
  if (of_data == 0) return feed.max_bytes;
  const std::vector<Feed>& all = state.feeds->all;
  const auto of_owner = static_cast<size_t>(std::ranges::count(all, feed.owner, &Feed::owner));
  return std::clamp<uint64_t>(of_data / 4 / state.feeds->owners / of_owner, Feed::max_bytes_least,
                              feed.max_bytes);
}

// How many bytes of entries are on the disk for each that stays in memory. These numbers are format.
uint64_t stored_bytes_per_byte(const Stream* stream) {
  constexpr uint64_t memory_of_block = 170, block_bytes_least = 4'096;
  const uint64_t blocks = stream == nullptr ? 0 : stream->entries.blocks().size();
  const uint64_t mean = blocks == 0 ? 0 : stream->entries.content_bytes() / blocks;
  return std::max(mean, block_bytes_least) / memory_of_block;
}

}  // namespace

uint64_t feed_memory_bytes(const StateData& state, const Feed& feed) {
  return part_for_feed(state, feed, resident_limit_bytes(state));
}

uint64_t feed_limit_bytes(const StateData& state, const Feed& feed) {
  const uint64_t in_memory = feed_memory_bytes(state, feed);
  if (!state.settings.tiering || state.predates(Old::feeds_on_disk)) return in_memory;
  const uint64_t most = part_for_feed(state, feed, static_cast<uint64_t>(state.settings.maxmemory));
  if (most <= in_memory) return most;
  const uint64_t factor = stored_bytes_per_byte(stream_of(state, feed));
  return in_memory > most / factor ? most : in_memory * factor;
}

StreamId first_feed_position(const Stream& stream) {
  return stream.entries.size() == 0 ? stream.last_id
                                    : stream.first_id().previous().value_or(StreamId{});
}

bool can_continue_from(const Stream& stream, StreamId id) {
  if (id == stream.last_id) return true;
  const StreamId first = first_feed_position(stream);
  // The same place, as it was called before the first entry began a new epoch.
  if (id.ms != 0 && id == stream.highest_deleted && id.sequence == first.sequence) return true;
  return id == first || stream.entries.find(id).has_value();
}

std::string feed_position_text(StreamId id) {
  return fmt::format("{}{}-{}", only_group, id.ms, id.sequence);
}

std::optional<StreamId> parse_feed_position(std::string_view text) {
  if (!text.starts_with(only_group)) return std::nullopt;
  text.remove_prefix(only_group.size());
  const size_t dash = text.find('-');
  if (dash == text.npos) return std::nullopt;
  const int64_t epoch = parse_integer(text.substr(0, dash)).value_or(-1);
  const int64_t number = parse_integer(text.substr(dash + 1)).value_or(-1);
  if (epoch < 0 || number < 0) return std::nullopt;
  return StreamId{static_cast<uint64_t>(epoch), static_cast<uint64_t>(number)};
}

std::string feed_position(const StateData& state, const Feed& feed) {
  const Stream* stream = stream_of(state, feed);
  return feed_position_text(stream == nullptr ? StreamId{} : stream->last_id);
}

void add_feeds_to(Digest& digest, const StateData& state) {
  if (state.last_feed_epoch == 0) return;
  digest.add(state.last_feed_epoch);
  if (state.feeds == nullptr) return;
  for (const Feed& feed : state.feeds->all) {
    for (const uint64_t number : {uint64_t{feed.db}, feed.max_bytes, feed.whole_bytes, feed.epoch})
      digest.add(number);
    digest.add(std::string_view(feed.name));
    for (const std::string& prefix : feed.prefixes) digest.add(std::string_view(prefix));
    if (feed.owner) digest.add(uint64_t{*feed.owner});
  }
}

// The first frame has the last epoch, and each further one a feed.
void write_feeds(const StateData& state, snapshot::FrameWriter& frame) {
  if (state.last_feed_epoch == 0) return;
  frame.begin(snapshot::FrameKind::feeds);
  frame.put(state.last_feed_epoch);
  frame.end();
  for (const Feed& feed : copy_of_feeds(state)) {
    frame.begin(snapshot::FrameKind::feeds);
    frame.put(feed.db);
    for (const uint64_t number : {feed.max_bytes, feed.whole_bytes, feed.epoch}) frame.put(number);
    frame.put_bytes(feed.name);
    frame.put(static_cast<uint8_t>(feed.prefixes.size()));
    for (const std::string& prefix : feed.prefixes) frame.put_bytes(prefix);
    if (feed.owner) frame.put(*feed.owner);
    frame.end();
  }
}

bool read_feeds(StateData& state, snapshot::FrameReader& in) {
  if (state.last_feed_epoch == 0) {
    state.last_feed_epoch = in.get<uint64_t>();
    return in.ok() && state.last_feed_epoch > 0 && state.last_feed_epoch <= INT64_MAX;
  }
  auto feed = read_feed(state, in);
  if (feed) store_feed(state, std::move(*feed));
  return feed && state.feeds->all.size() <= Feeds::feeds_max;
}

}  // namespace coterie::state
