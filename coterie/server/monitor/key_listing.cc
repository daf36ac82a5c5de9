// See key_listing.h.
#include "coterie/server/monitor/key_listing.h"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/escaping.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/state/format/slot.h"
#include "coterie/server/state/keyspace/scan_cursor.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::monitor::browse {

namespace {

constexpr size_t listed_name_bytes_max = 200;
constexpr size_t listed_prefix_bytes_max = 256u << 10;  // of all names of prefixes in a step

std::string pattern_of_prefix(std::string_view prefix) {
  std::string pattern;
  for (const char c : prefix) {
    if (std::string_view("*?[]\\").find(c) != std::string_view::npos) pattern += '\\';
    pattern += c;
  }
  return pattern + '*';
}

// The share of all places in the order of keys that lie before a cursor.
double share_before(uint64_t cursor) {
  const std::optional<state::StampedCursor> stamped = state::decode_stamped(cursor);
  const state::ScanPlace place =
      stamped ? stamped->place : state::decode_cursor(cursor, state::cursor_form);
  const double slots = static_cast<double>(place.slot) + static_cast<double>(place.hash) / 0x1p64;
  return std::min(slots / state::slots, 1.0);
}

// A scan begins again when a prefix rule has moved keys, and its cursor then gets another stamp.
bool begins_again(uint64_t cursor, uint64_t next) {
  const auto before = state::decode_stamped(cursor), after = state::decode_stamped(next);
  return cursor != 0 && after && (!before || before->epoch != after->epoch);
}

class Listing final : public Query {
 public:
  struct Options {
    std::string prefix, pattern;
    bool is_search = false;  // keys are not grouped by prefix
    uint64_t cursor = 0, count = 0;
    std::vector<uint64_t> missing_groups;
  };

  explicit Listing(Options options) : options_(std::move(options)), cursor_(options_.cursor) {}

  Step next(const Replies& replies, const Rights& rights) override {
    return (this->*stage_)(replies, rights);
  }

 private:
  struct Entry {
    std::string name;
    uint64_t keys = 1, bytes = 0;
    std::string type = {};
    bool is_asked = false;  // the last step has a command for it
  };
  using Stage = Step (Listing::*)(const Replies&, const Rights&);

  Step scan(const Replies& /*replies*/, const Rights& /*rights*/) {
    stage_ = &Listing::scanned;
    ++scans_;
    return {{{"SCAN", std::to_string(cursor_), "MATCH", options_.pattern, "COUNT",
              std::to_string(options_.count)}}};
  }

  Step scanned(const Replies& replies, const Rights& rights) {
    const uint64_t next = state::parse_cursor(replies[0][0].text).value_or(0);
    if (begins_again(std::exchange(cursor_, next), next)) {
      has_begun_again_ = true;
      keys_.clear();
      long_names_ = 0;
      return ask_about_keys({"MEMORY", "USAGE"}, &Listing::measured, rights);
    }
    for (const CutReply& name : replies[0][1].elements) {
      // A part of a name is not enough to check it against patterns.
      if (name.is_cut()) {
        long_names_ += rights.may_read_every_key() ? 1 : 0;
      } else if (rights.may_read(name.text)) {
        keys_.push_back({name.text});
      }
    }
    // A small count is for a user with a rate limit, to which scans count too.
    const uint64_t scans_max = scans_of_a_listing_max * options_.count / listing_count_max;
    if (cursor_ != 0 && keys_.size() < options_.count && scans_ < scans_max)
      return scan(replies, rights);
    return ask_about_keys({"MEMORY", "USAGE"}, &Listing::measured, rights);
  }

  Step ask_about_keys(const Command& name, Stage then, const Rights& rights) {
    stage_ = then;
    Step step;
    for (Entry& key : keys_) {
      Command command = name;
      command.push_back(key.name);
      key.is_asked = rights.may_run(command);
      if (key.is_asked) step.commands.push_back(std::move(command));
    }
    return step;
  }

  Step measured(const Replies& replies, const Rights& rights) {
    std::map<std::string, Entry> by_prefix;
    auto reply = replies.begin();
    for (Entry& key : std::exchange(keys_, {})) {
      lacks_sizes_ |= !key.is_asked;
      if (key.is_asked) {
        const CutReply& usage = *reply++;
        if (usage.kind == CutReply::Kind::null) continue;  // it has been deleted
        key.bytes = usage.size();
      }
      const size_t colon = key.name.find(':', options_.prefix.size());
      if (options_.is_search || colon == std::string::npos) {
        keys_.push_back(std::move(key));
        continue;
      }
      const std::string name = key.name.substr(0, colon + 1);
      Entry& prefix = by_prefix.try_emplace(name, Entry{name, 0}).first->second;
      ++prefix.keys;
      prefix.bytes += key.bytes;
    }
    for (auto& [name, prefix] : by_prefix) prefixes_.push_back(std::move(prefix));
    sort_by_size(prefixes_);
    size_t fitting = 0, name_bytes = 0;
    while (fitting < prefixes_.size() && name_bytes < listed_prefix_bytes_max)
      name_bytes += prefixes_[fitting++].name.size() - options_.prefix.size();
    other_prefixes_ = cut_off(prefixes_, fitting);
    sort_by_size(keys_);
    other_keys_ = cut_off(keys_, listed_keys_max);
    return ask_about_keys({"TYPE"}, &Listing::typed, rights);
  }

  static void sort_by_size(std::vector<Entry>& entries) {
    std::ranges::sort(entries, [](const Entry& one, const Entry& other) {
      return one.bytes != other.bytes ? one.bytes > other.bytes : one.name < other.name;
    });
  }

  // Returns the sums of those that it drops.
  static Entry cut_off(std::vector<Entry>& entries, size_t kept) {
    Entry rest{"", 0};
    for (; entries.size() > kept; entries.pop_back()) {
      rest.keys += entries.back().keys;
      rest.bytes += entries.back().bytes;
    }
    return rest;
  }

  Step typed(const Replies& replies, const Rights& /*rights*/) {
    auto reply = replies.begin();
    for (Entry& key : keys_) {
      if (key.is_asked) key.type = reply++->text;
    }
    std::erase_if(keys_, [](const Entry& key) { return key.type == "none"; });
    return {
        .reply = json_reply(fmt::format(
            R"({{"cursor":"{}","progress":{:.6f},"beginsAgain":{},"missingGroups":[{}],)"
            R"("lacksSizes":{},"longNames":{},"prefixes":[{}],"keys":[{}],)"
            R"("otherPrefixes":{{"keys":{},"bytes":{}}},"otherKeys":{{"keys":{},"bytes":{}}}}})",
            cursor_, cursor_ == 0 ? 1 : share_before(cursor_), has_begun_again_,
            fmt::join(options_.missing_groups, ","), lacks_sizes_, long_names_, json_of(prefixes_),
            json_of(keys_), other_prefixes_.keys, other_prefixes_.bytes, other_keys_.keys,
            other_keys_.bytes))};
  }

  // Names are without the prefix. An id is the name as it stands in a URL.
  std::string json_of(const std::vector<Entry>& entries) const {
    std::string text;
    for (const Entry& entry : entries) {
      const std::string_view name =
          std::string_view(entry.name).substr(std::min(options_.prefix.size(), entry.name.size()));
      text += fmt::format(R"({}{{"id":"{}",{},"keys":{},"bytes":{},"type":{}}})",
                          text.empty() ? "" : ",", percent_encoded(name, http::plain_in_query),
                          text_members(name.substr(0, listed_name_bytes_max), name.size()),
                          entry.keys, entry.bytes, json_quoted(entry.type));
    }
    return text;
  }

  const Options options_;
  Stage stage_ = &Listing::scan;
  uint64_t cursor_, scans_ = 0, long_names_ = 0;
  bool has_begun_again_ = false, lacks_sizes_ = false;
  std::vector<Entry> keys_, prefixes_;
  Entry other_keys_, other_prefixes_;
};

}  // namespace

Result<std::unique_ptr<Query>> key_listing(const http::QueryValues& values,
                                           std::vector<uint64_t> missing_groups) {
  COTERIE_TRY(prefix, text_parameter(values, "prefix", text_bytes_max));
  COTERIE_TRY(pattern, text_parameter(values, "pattern", pattern_bytes_max));
  COTERIE_TRY(cursor, number_parameter(values, "cursor", UINT64_MAX));
  COTERIE_TRY(count, number_parameter(values, "count", listing_count_max, listing_count_max));
  if (!prefix.empty() && !pattern.empty())
    return fail(Fault::invalid, "give either a prefix or a pattern");
  const bool is_search = !pattern.empty();
  if (!is_search) pattern = pattern_of_prefix(prefix);
  return std::make_unique<Listing>(Listing::Options{std::move(prefix), std::move(pattern),
                                                    is_search, cursor, std::max<uint64_t>(count, 1),
                                                    std::move(missing_groups)});
}

}  // namespace coterie::monitor::browse
