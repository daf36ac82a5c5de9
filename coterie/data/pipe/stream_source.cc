// See stream_source.h.
#include "coterie/data/pipe/stream_source.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/utf8.h"
#include "coterie/client/changes/replies.h"
#include "coterie/client/recipes/waiting.h"
#include "coterie/data/pipe/json_parts.h"

namespace coterie::pipe {

namespace {

using EntryId = std::pair<uint64_t, uint64_t>;

EntryId parse_entry_id(std::string_view id) {
  const size_t dash = std::min(id.find('-'), id.size());
  return {number_of<uint64_t>(id.substr(0, dash)).value_or(0),
          number_of<uint64_t>(id.substr(std::min(dash + 1, id.size()))).value_or(0)};
}

std::string entry_id_text(EntryId id) { return fmt::format("{}-{}", id.first, id.second); }

struct StreamPlace {
  EntryId id = {};     // of the last entry that was read; 0-0: none
  uint64_t added = 0;  // the number of entries that were added up to it
};

Result<StreamPlace> decode_stream_place(const std::string& position) {
  if (position.empty()) return StreamPlace();
  const auto members = members_of(position).value_or(std::vector<JsonMember>());
  if (const auto added = number_of<uint64_t>(member_named(members, "added")))
    return StreamPlace{parse_entry_id(text_of(member_named(members, "id"))), *added};
  return fail(Fault::corrupt,
              fmt::format("'{}' is no position in a stream: start over with --restart",
                          readable(position)));
}

struct StreamFacts {
  bool exists = false;
  uint64_t added = 0;
  uint64_t gone = 0;              // trimmed or deleted
  std::optional<EntryId> oldest;  // none: it is empty
  EntryId newest = {};            // that was ever added
};

Result<StreamFacts> facts_of_stream(const client::Client& client, const std::string& stream,
                                    const client::Limit& limit) {
  COTERIE_TRY(reply, client.read({"XINFO", "STREAM", stream}, limit));
  StreamFacts facts;
  if (client::is_error_with(reply, "ERR no such key")) return facts;
  if (reply.is_error()) {
    return fail(Fault::refused, fmt::format("cannot read the stream '{}': {}", readable(stream),
                                            readable(reply.text)));
  }
  uint64_t length = 0;
  for (size_t i = 0; i + 1 < reply.elements.size(); i += 2) {
    const std::string& name = reply.elements[i].text;
    const resp::Value& field = reply.elements[i + 1];
    if (name == "length") length = static_cast<uint64_t>(field.integer);
    if (name == "entries-added") facts.added = static_cast<uint64_t>(field.integer);
    if (name == "last-generated-id") facts.newest = parse_entry_id(field.text);
    if (name == "first-entry" && !field.elements.empty())
      facts.oldest = parse_entry_id(field.elements[0].text);
  }
  facts.exists = true;
  facts.gone = facts.added - std::min(length, facts.added);
  return facts;
}

Lag lag_behind(const StreamFacts& facts, const StreamPlace& place, EntryId unread) {
  if (place.id >= facts.newest || !facts.oldest) return {.entries = 0, .time = Duration()};
  return {.entries = facts.added - std::min(std::max(place.added, facts.gone), facts.added),
          .time = age_of(static_cast<int64_t>(unread.first))};
}

class StreamSource final : public Source {
 public:
  StreamSource(client::Client client, std::string stream, ReadingOptions reading)
      : client_(std::move(client)), stream_(std::move(stream)), reading_(std::move(reading)) {}

  Result<void> seek(const std::string& position) override {
    COTERIE_TRY(place, decode_stream_place(position));
    place_ = place;
    is_at_start_ = position.empty();
    COTERIE_TRY(facts, facts_of_stream(client_, stream_, limit()));
    if (!last_) last_ = reading_.once ? facts.newest : EntryId(UINT64_MAX, UINT64_MAX);
    if (facts.exists || !position.empty()) return {};
    const std::string missing = fmt::format("there is no stream '{}'", readable(stream_));
    if (reading_.once) return fail(Fault::not_found, missing);
    reading_.say(missing + " yet: waiting for it");
    return {};
  }

  Result<Batch> read(Duration wait) override {
    if (is_caught_up_ && wait.ms() > 0) wait_for_entry(wait);
    Batch batch;
    COTERIE_TRY(facts, facts_of_stream(client_, stream_, limit()));
    COTERIE_CHECK(check_for_gap(facts));
    COTERIE_TRY(is_complete, read_entries(facts, batch));
    // Entries that were deleted before they were read have not been counted.
    if (is_complete && facts.exists && *last_ >= facts.newest && place_.id <= facts.newest)
      place_ = {facts.newest, facts.added};
    is_at_start_ = false;
    batch.caught_up = is_caught_up_ = is_complete;
    batch.is_last = is_complete && reading_.once;
    batch.lag = lag_behind(facts, place_, place_.id);
    batch.position =
        fmt::format(R"({{"id":"{}","added":{}}})", entry_id_text(place_.id), place_.added);
    return batch;
  }

 private:
  client::Limit limit() const { return {.stop = reading_.stop}; }

  void wait_for_entry(Duration wait) const {
    const Result<resp::Value> reply =
        client_.block({"XREAD", "COUNT", "1", "BLOCK", std::to_string(wait.ms()), "STREAMS",
                       stream_, entry_id_text(place_.id)},
                      wait, reading_.stop);
    if (!reply || reply->is_error()) recipes::waiting::pause(limit());
  }

  Result<void> check_for_gap(const StreamFacts& facts) {
    if (is_at_start_) place_.added = facts.gone;
    const bool has_nothing_read = !facts.oldest || *facts.oldest > place_.id;
    const bool is_another =
        facts.newest < place_.id || (has_nothing_read && facts.gone < place_.added);
    if (!is_another && !(has_nothing_read && facts.gone > place_.added)) return {};
    const std::string cause =
        is_another
            ? fmt::format("the stream '{}' was deleted or replaced", readable(stream_))
            : fmt::format(
                  "{} entries were removed from the stream '{}' before the pipe had read them",
                  facts.gone - place_.added, readable(stream_));
    if (!reading_.accepts_gaps) {
      return fail(
          Fault::refused,
          cause + ". With --accept-gaps, the pipe goes on with the oldest entry that is there");
    }
    reading_.say(cause + ": going on with its oldest entry");
    is_at_start_ = true;
    place_ = {is_another ? EntryId() : place_.id, facts.gone};
    return {};
  }

  // Reads up to the newest entry of `facts`. True: none is left.
  Result<bool> read_entries(const StreamFacts& facts, Batch& batch) {
    const EntryId end = std::min(facts.newest, *last_);
    if (place_.id >= end || !facts.oldest) return true;
    const size_t count = std::min(count_, reading_.batch_records);
    COTERIE_TRY(
        reply, changes::answer_of(client_.read({"XRANGE", stream_, "(" + entry_id_text(place_.id),
                                                entry_id_text(end), "COUNT", std::to_string(count)},
                                               limit())));
    // A trim since `facts` may have hidden entries from this reply. Then the next read finds the gap.
    COTERIE_TRY(later, facts_of_stream(client_, stream_, limit()));
    const bool keeps_place = later.oldest && *later.oldest <= place_.id;
    const bool begins_right = !reply.elements.empty() && !reply.elements[0].elements.empty() &&
                              parse_entry_id(reply.elements[0].elements[0].text) == *facts.oldest;
    if (!is_at_start_ && !keeps_place && !begins_right && later.gone != facts.gone) return false;
    size_t bytes = 1;
    for (const resp::Value& entry : reply.elements) {
      if (entry.elements.size() < 2)
        return changes::unexpected_reply("an entry of a stream", entry);
      bytes += add(entry, batch);
    }
    count_ = std::clamp<size_t>(reply.elements.size() * batch_bytes_max / bytes, 1, count * 4);
    return reply.elements.size() < count || place_.id >= end;
  }

  size_t add(const resp::Value& entry, Batch& batch) {
    const std::string& id = entry.elements[0].text;
    const std::vector<resp::Value>& words = entry.elements[1].elements;
    fields_.clear();
    for (size_t i = 0; i + 1 < words.size(); i += 2)
      fields_.emplace_back(words[i].text, words[i + 1].text);
    Record& record = batch.records.emplace_back(Record{.origin = stream_ + " " + id});
    append_stream_entry(record.value, id, fields_);
    place_ = {parse_entry_id(id), place_.added + 1};
    return record.bytes();
  }

  const client::Client client_;
  const std::string stream_;
  const ReadingOptions reading_;
  StreamPlace place_;
  std::optional<EntryId> last_;  // that this source will read
  size_t count_ = 64;  // follows the size of the entries, because XRANGE has no limit in bytes
  bool is_at_start_ = true;  // so whatever is gone was not missed
  bool is_caught_up_ = false;
  std::vector<NamedBytes> fields_;
};

bool names_fit_an_object(std::span<const NamedBytes> fields) {
  std::vector<std::string_view> names;
  names.reserve(fields.size());
  for (const NamedBytes& field : fields) names.push_back(field.first);
  std::ranges::sort(names);
  return std::ranges::all_of(names, is_utf8) && std::ranges::adjacent_find(names) == names.end();
}

}  // namespace

std::unique_ptr<Source> make_stream_source(client::Client client, std::string stream,
                                           ReadingOptions reading) {
  return std::make_unique<StreamSource>(std::move(client), std::move(stream), std::move(reading));
}

Result<Lag> stream_lag(const client::Client& client, const std::string& stream,
                       const std::string& position) {
  COTERIE_TRY(place, decode_stream_place(position));
  COTERIE_TRY(facts, facts_of_stream(client, stream, {}));
  COTERIE_TRY(next, changes::answer_of(client.read(
                        {"XRANGE", stream, "(" + entry_id_text(place.id), "+", "COUNT", "1"})));
  if (next.elements.empty() || next.elements[0].elements.empty())
    return Lag{.entries = 0, .time = Duration()};
  return lag_behind(facts, place, parse_entry_id(next.elements[0].elements[0].text));
}

void append_fields(std::string& json, std::span<const NamedBytes> fields) {
  const bool is_object = names_fit_an_object(fields);
  json += is_object ? '{' : '[';
  for (const NamedBytes& field : fields) {
    if (&field != fields.data()) json += ',';
    append_json_bytes(json += is_object ? "" : "[", field.first);
    append_json_bytes(json += is_object ? ':' : ',', field.second);
    if (!is_object) json += ']';
  }
  json += is_object ? '}' : ']';
}

void append_stream_entry(std::string& json, std::string_view id,
                         std::span<const NamedBytes> fields) {
  append_json_bytes(json += R"({"id":)", id);
  append_fields(json += R"(,"fields":)", fields);
  json += '}';
}

}  // namespace coterie::pipe
