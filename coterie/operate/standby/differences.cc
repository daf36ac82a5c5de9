// See differences.h.
#include "coterie/operate/standby/differences.h"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/operate/backup/scratch_values.h"
#include "coterie/operate/import/values.h"
#include "coterie/server/resp/value.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/catalog.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::standby {

namespace {

using Words = std::vector<std::string_view>;

constexpr size_t work_at_a_time = 256u << 10;

std::vector<state::Feed> feeds_of(const Groups& groups) {
  const auto& feeds = groups.at(state::control_group).data().feeds;
  return feeds != nullptr ? feeds->all : std::vector<state::Feed>();
}

const state::Feed* with_same_rule(const std::vector<state::Feed>& feeds, const state::Feed& feed) {
  const auto found = std::ranges::find_if(feeds, [&](const state::Feed& one) {
    return one.db == feed.db && one.name == feed.name && one.prefixes == feed.prefixes;
  });
  return found == feeds.end() ? nullptr : &*found;
}

Result<void> create_feed(const state::Feed& feed, const CommandSink& sink) {
  const std::string max_bytes = std::to_string(feed.max_bytes),
                    whole_bytes = std::to_string(feed.whole_bytes);
  Words words{"FEED", "CREATE", feed.name, "MAXBYTES", max_bytes, "WHOLE", whole_bytes};
  for (const std::string& prefix : feed.prefixes) words.insert(words.end(), {"PREFIX", prefix});
  return sink(feed.db, words);
}

// An import divides a value that is too large for one command.
Result<void> restore_value(uint8_t db, std::string_view key, std::string_view dump,
                           const CommandSink& sink) {
  constexpr size_t trailer_bytes = sizeof(uint16_t) + sizeof(uint64_t);  // a version and a checksum
  importer::RdbItem item;
  item.name = key;
  item.value = {load_le<uint16_t>(&dump[dump.size() - trailer_bytes]),
                static_cast<uint8_t>(dump[0]), dump.substr(1, dump.size() - trailer_bytes - 1)};
  return importer::write_key(item, [&](importer::Words words) -> Result<void> {
    if (importer::fits_a_step(words)) return sink(db, words);
    return fail(Fault::invalid, fmt::format("the key {} is too large to be copied", readable(key)));
  });
}

}  // namespace

state::FollowedCopy frozen_copy_of(const Groups& groups) {
  state::FollowedData data;
  const std::vector<state::Feed> feeds = feeds_of(groups);
  for (const auto& [group, state] : groups) {
    const state::StateData& own = state.data();
    state::Keyspace keys = own.keyspace;
    for (const state::Feed& feed : feeds)
      keys.erase(feed.db, state::KeyPlace(feed.name), own.now_ms);
    keys.erase(state::staged_round_db, state::KeyPlace(state::staged_round_key), own.now_ms);
    keys.release_deadlines();
    if (group == state::control_group) {
      data.keyspace = std::move(keys);
      data.libraries = own.libraries;
    } else {
      data.of_other_groups.push_back(std::move(keys));
    }
  }
  return std::make_shared<const state::FollowedData>(std::move(data));
}

const state::Record* find_key(const state::FollowedData& data, uint8_t db, std::string_view key) {
  const state::KeyPlace place(key);
  const state::Record* record = data.keyspace.find(db, place, data.now_ms);
  for (const state::Keyspace& keys : data.of_other_groups)
    record = record != nullptr ? record : keys.find(db, place, data.now_ms);
  return record;
}

void each_key(const state::Keyspace& keys,
              const std::function<void(uint8_t db, const state::Record&)>& visit) {
  for (uint8_t db = 0; db < state::databases; ++db) {
    for (uint16_t slot = 0; slot < state::slots; slot = keys.next_used_slot(db, slot))
      keys.visit_slot(db, slot, 0, [&](const state::Record& one) { return visit(db, one), true; });
  }
}

Differences::Differences(const Groups& held)
    : held_(frozen_copy_of(held)), feeds_(feeds_of(held)) {}

Result<void> Differences::write_removals(const Groups& next, const CommandSink& sink) {
  if (held_ == nullptr) return {};
  const state::FollowedCopy wanted = frozen_copy_of(next);
  state::FollowedData left = *held_;
  const auto thin_out = [&](state::Keyspace& keys) {
    each_key(state::Keyspace(keys), [&](uint8_t db, const state::Record& old) {
      const state::Record* now = find_key(*wanted, db, old.key());
      if (now == nullptr || now->value.content_bytes() < old.value.content_bytes() / 2)
        keys.erase(db, state::KeyPlace(old.key()), left.now_ms);
    });
  };
  thin_out(left.keyspace);
  std::ranges::for_each(left.of_other_groups, thin_out);
  encoded_catalog_ = state::encode_standby_catalog(next.at(state::control_group).data());
  keys_.begin_iteration(std::make_shared<const state::FollowedData>(std::move(left)));
  COTERIE_CHECK(write_keys(sink));
  encoded_catalog_ = {};
  return {};
}

Result<void> Differences::write(const Groups& next, const CommandSink& sink) {
  held_ = nullptr;
  keys_.begin_iteration(frozen_copy_of(next));
  std::erase_if(names_, [&](const auto& one) { return !next.contains(one.first); });
  for (const auto& [group, state] : next) names_[group].begin_iteration(state.data());
  const std::vector<state::Feed> old_feeds = std::exchange(feeds_, feeds_of(next));
  const state::StateData& control = next.at(state::control_group).data();
  if (!catalog_ || !catalog_->describes(control)) {
    catalog_.emplace(control);
    const Payload old = std::exchange(encoded_catalog_, state::encode_standby_catalog(control));
    if (old != encoded_catalog_) COTERIE_CHECK(write_catalog(sink));
  }

  // A feed and an ordinary key cannot have the same name.
  for (const state::Feed& old : old_feeds) {
    if (with_same_rule(feeds_, old) == nullptr)
      COTERIE_CHECK(sink(old.db, Words{"FEED", "DROP", old.name}));
  }
  COTERIE_CHECK(write_keys(sink));
  for (const state::Feed& feed : feeds_) {
    const state::Feed* old = with_same_rule(old_feeds, feed);
    if (old == nullptr || old->max_bytes != feed.max_bytes || old->whole_bytes != feed.whole_bytes)
      COTERIE_CHECK(create_feed(feed, sink));
  }
  return write_names(sink);
}

Result<void> Differences::write_keys(const CommandSink& sink) {
  resp::ReplyParser parser({.reply_bytes_max = SIZE_MAX});
  const std::shared_ptr<state::StoredValues> values = backup::scratch_values();
  Words words;
  while (!keys_.iteration_ended()) {
    parser.feed(keys_.next(work_at_a_time).view());
    values->trim();  // otherwise the values of a large round would all stay in the cache
    for (;;) {
      COTERIE_TRY(command, parser.next());
      if (!command) break;
      words.clear();
      for (const resp::Value& word : command->elements) words.push_back(word.text);
      if (words[0] == "SELECT") {
        db_ = static_cast<uint8_t>(*state::parse_integer(words[1]));
        continue;
      }
      COTERIE_CHECK(words[0] == "RESTORE" ? restore_value(db_, words[1], words[3], sink)
                                          : sink(db_, words));
      // It drops the indexes, which the primary still has if its keys were deleted one by one.
      if (words[0] == "FLUSHDB" && db_ == 0) COTERIE_CHECK(write_catalog(sink));
    }
  }
  return {};
}

Result<void> Differences::write_catalog(const CommandSink& sink) const {
  return sink(0, Words{"standby-catalog", encoded_catalog_.view()});
}

Result<void> Differences::write_names(const CommandSink& sink) {
  for (auto& [group, sender] : names_) {
    while (!sender.iteration_ended()) {
      const Payload piece = sender.next(work_at_a_time);
      if (!piece.empty()) COTERIE_CHECK(sink(0, Words{"standby-names", piece.view()}));
    }
  }
  return {};
}

}  // namespace coterie::standby
