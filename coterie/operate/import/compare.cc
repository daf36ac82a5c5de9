// See compare.h.
#include "coterie/operate/import/compare.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::importer {

namespace {

// Of the values that are asked of the target at once.
constexpr size_t compared_bytes_usual = 8u << 20, compared_keys_usual = 500;
// The two sides are read at different moments and by different clocks, so what expires this soon may
// be gone on either.
constexpr int64_t clock_margin_ms = 2'000;

constexpr std::string_view only_in_target = "keys that only the target has";
constexpr std::string_view other_deadline = "keys with another expiry time";

// REQUIRES: it has a payload
RdbItem item_of(uint64_t db, const Sample& sample) {
  return {.name = sample.key,
          .db = db,
          .deadline_ms = sample.deadline_ms,
          .value = value_in_payload(*sample.payload).value_or(EncodedValue())};
}

// Writes nothing if the value cannot be imported.
Result<void> write_sample(uint64_t db, const Sample& sample, Target& target) {
  const std::string_view removal[] = {"DEL", sample.key};
  if (!sample.payload) return target.add(db, removal);
  const RdbItem item = item_of(db, sample);
  if (const Examination found = examine_key(item); found.is_empty || !found.obstacle.empty())
    return {};
  // The stream cannot be resumed on half a value, so steps that end within one store no position.
  const auto position = target.position;
  const CommandSink add = target.sink_of_key(db);
  Result<void> written = write_key(item, [&](Words words) {
    Result<void> added = add(words);
    target.position = [] { return std::string(); };
    return added;
  });
  target.position = position;
  return written;
}

// Empty: there is none. `tolerance_ms`: for deadlines.
std::string_view difference_of(uint64_t db, const Sample& original, const Sample& copy,
                               int64_t horizon_ms, int64_t tolerance_ms) {
  // Most strings come back byte for byte, but for the version and the checksum at the payload's end.
  const auto string_in = [](const Sample& sample) {
    constexpr size_t end_bytes = 10;
    const std::string_view payload = sample.payload ? std::string_view(*sample.payload) : "";
    const bool is_string = payload.size() > end_bytes && payload[0] == '\0';
    return payload.substr(0, is_string ? payload.size() - end_bytes : 0);
  };
  if (original.deadline_ms == copy.deadline_ms && !string_in(copy).empty() &&
      string_in(original) == string_in(copy))
    return {};
  const auto content = [&](const Sample& sample) -> std::optional<Content> {
    if (!sample.payload) return Content{.is_empty = true};
    const Result<EncodedValue> value = value_in_payload(*sample.payload);
    return value ? content_of(*value, horizon_ms) : std::nullopt;
  };
  const std::optional<Content> theirs = content(original), ours = content(copy);
  const auto is_gone = [&](const Sample& sample, const std::optional<Content>& of) {
    return sample.deadline_ms <= horizon_ms + tolerance_ms || (of && of->is_empty);
  };
  if (is_gone(original, theirs) && is_gone(copy, ours)) return {};
  if (!original.payload) return only_in_target;
  if (!copy.payload) {
    const bool was_left_out = !examine_key(item_of(db, original)).obstacle.empty();
    return was_left_out ? "" : "keys that are missing in the target";
  }
  if (!theirs || !ours || theirs->digest != ours->digest) return "keys with another value";
  return std::abs(original.deadline_ms - copy.deadline_ms) > tolerance_ms ? other_deadline : "";
}

class Comparer {
 public:
  Comparer(Target& target, const Options& options) : target_(target), options_(options) {}

  // For each key how it differs, or nothing.
  Result<std::vector<std::string_view>> judge(uint64_t db, std::span<const Sample> originals,
                                              int64_t time_ms, int64_t tolerance_ms) {
    std::vector<std::string_view> verdicts;
    while (!originals.empty()) {
      Requests requests;
      requests.add({"SELECT", std::to_string(db)});
      size_t count = 0;
      for (size_t bytes = 0; count < originals.size() && bytes < compared_bytes_usual; ++count) {
        const Sample& original = originals[count];
        requests.add({"DUMP", original.key}), requests.add({"PEXPIRETIME", original.key});
        bytes += original.key.size() + (original.payload ? original.payload->size() : 0);
      }
      COTERIE_TRY(replies, ask(std::move(requests)));
      const int64_t horizon_ms = std::max(time_ms, target_.now_ms()) + clock_margin_ms;
      for (size_t i = 0; i < count; ++i) {
        resp::Value& dump = replies[1 + 2 * i];
        const int64_t deadline_ms = replies[2 + 2 * i].integer;
        Sample copy{"", {}, deadline_ms < 0 ? state::no_deadline : deadline_ms};
        if (!dump.is_null() && deadline_ms != -2) copy.payload = std::move(dump.text);
        if (dump.is_error())
          options_.say("too large to be compared: " + readable(originals[i].key));
        verdicts.push_back(
            dump.is_error() ? "" : difference_of(db, originals[i], copy, horizon_ms, tolerance_ms));
      }
      originals = originals.subspan(count);
    }
    return verdicts;
  }

  Result<void> record(uint64_t db, std::span<const Sample> originals, int64_t time_ms,
                      int64_t tolerance_ms) {
    COTERIE_TRY(verdicts, judge(db, originals, time_ms, tolerance_ms));
    for (size_t i = 0; i < verdicts.size(); ++i) note(verdicts[i], originals[i].key, db);
    return {};
  }

  void note(std::string_view verdict, std::string_view key, uint64_t db) {
    if (!verdict.empty()) result.differences[std::string(verdict)].add(key, db);
  }

  void count(size_t keys) {
    result.keys += keys;
    options_.progress([&] { return fmt::format("compared {} keys", result.keys); });
  }

  Result<std::vector<std::string>> scan(uint64_t db, std::string& cursor) {
    Requests requests;
    requests.add({"SELECT", std::to_string(db)});
    requests.add({"SCAN", cursor, "COUNT", scan_count});
    COTERIE_TRY(replies, ask(std::move(requests)));
    if (auto keys = scanned_keys(replies[1], cursor)) return *std::move(keys);
    return fail(Fault::invalid, "the target gives a malformed reply to SCAN");
  }

  Comparison result;

 private:
  // The only error that is left in the replies is that one is too large.
  Result<std::vector<resp::Value>> ask(Requests requests) {
    COTERIE_TRY(replies, target_.ask(std::move(requests)));
    for (const resp::Value& reply : replies) {
      if (reply.is_error() && !reply.text.starts_with("ERR the reply"))
        return fail(Fault::refused, "the target refuses to be read: " + readable(reply.text));
    }
    return replies;
  }

  Target& target_;
  const Options& options_;
};

class ServerComparer {
 public:
  ServerComparer(Source& source, const CatchUp& catch_up, Target& target, const Options& options)
      : source_(source), catch_up_(catch_up), target_(target), comparer_(target, options) {}

  Result<Comparison> run(bool both_ways) {
    for (size_t i = 0; i < source_.primaries.size(); ++i) {
      COTERIE_TRY(databases, source_.primaries[i].databases());
      for (const uint64_t db : databases) {
        if (db < state::databases) COTERIE_CHECK(look_up_in_target(i, db));
      }
    }
    for (uint64_t db = 0; both_ways && db < state::databases; ++db)
      COTERIE_CHECK(look_up_in_source(db));
    return std::move(comparer_.result);
  }

 private:
  int64_t tolerance_ms(size_t primary) const {
    return source_.primaries[primary].has_exact_deadlines() ? 0 : clock_margin_ms;
  }

  Result<void> look_up_in_target(size_t index, uint64_t db) {
    Primary& primary = source_.primaries[index];
    std::string cursor = "0";
    do {
      COTERIE_TRY(keys, primary.scan(db, cursor));
      COTERIE_TRY(samples, primary.read(db, keys));
      if (catch_up_) {
        COTERIE_TRY(place, primary.place());
        COTERIE_CHECK(catch_up_(index, place));
      }
      COTERIE_TRY(verdicts,
                  comparer_.judge(db, samples.keys, samples.time_ms, tolerance_ms(index)));
      std::vector<std::string> suspects;
      for (size_t i = 0; i < keys.size(); ++i) {
        if (!verdicts[i].empty()) suspects.push_back(keys[i]);
      }
      COTERIE_CHECK(look_again(index, db, suspects));
      comparer_.count(keys.size());
    } while (cursor != "0");
    return {};
  }

  Result<void> look_up_in_source(uint64_t db) {
    std::string cursor = "0";
    do {
      COTERIE_TRY(keys, comparer_.scan(db, cursor));
      std::map<size_t, std::vector<std::string>> by_owner;
      for (std::string& key : keys) by_owner[source_.owner_of(key)].push_back(std::move(key));
      for (const auto& [owner, own] : by_owner) {
        COTERIE_TRY(absent, source_.primaries[owner].absent(db, own));
        COTERIE_CHECK(look_again(owner, db, absent));
      }
      comparer_.count(0);
    } while (cursor != "0");
    return {};
  }

  Result<void> look_again(size_t index, uint64_t db, std::span<const std::string> keys) {
    if (keys.empty()) return {};
    Primary& primary = source_.primaries[index];
    if (!catch_up_) {
      COTERIE_TRY(samples, primary.read(db, keys));
      return comparer_.record(db, samples.keys, samples.time_ms, tolerance_ms(index));
    }
    std::vector<StreamPlace> places;
    COTERIE_TRY(samples, primary.read_in_place(db, keys, places));
    for (size_t first = 0, end = 0; first < keys.size(); first = end) {
      while (end < keys.size() && places[end].offset == places[first].offset) ++end;
      COTERIE_CHECK(catch_up_(index, places[first]));
      const auto group = std::span<const Sample>(samples.keys).subspan(first, end - first);
      COTERIE_TRY(verdicts, comparer_.judge(db, group, samples.time_ms, tolerance_ms(index)));
      std::vector<Sample> differing;
      for (size_t i = 0; i < group.size(); ++i) {
        COTERIE_TRY(is_settled, settle(primary, db, group[i], verdicts[i]));
        if (!is_settled) differing.push_back(std::move(samples.keys[first + i]));
      }
      COTERIE_CHECK(copy_again(db, differing, samples.time_ms, tolerance_ms(index)));
    }
    return {};
  }

  // A command that computes, such as VADD, may round differently here. What a client has written
  // differs as well, and must stay. REQUIRES: the target is at the place where `originals` were read
  Result<void> copy_again(uint64_t db, std::span<const Sample> originals, int64_t time_ms,
                          int64_t tolerance) {
    if (originals.empty()) return {};
    COTERIE_TRY(status, target_.status());
    if (status.shared) return comparer_.record(db, originals, time_ms, tolerance);
    for (const Sample& original : originals) COTERIE_CHECK(write_sample(db, original, target_));
    COTERIE_TRY(verdicts, comparer_.judge(db, originals, time_ms, tolerance));
    for (size_t i = 0; i < verdicts.size(); ++i) {
      if (verdicts[i].empty()) comparer_.result.copied_again.add(originals[i].key, db);
      comparer_.note(verdicts[i], originals[i].key, db);
    }
    return {};
  }

  // A time to live in the stream of an old server has begun later here, by the lag of the import.
  // False: the key differs in another way.
  Result<bool> settle(const Primary& primary, uint64_t db, const Sample& original,
                      std::string_view verdict) {
    if (verdict != other_deadline || primary.has_exact_deadlines() ||
        original.deadline_ms == state::no_deadline)
      return verdict.empty();
    const std::string deadline = std::to_string(original.deadline_ms);
    const std::string_view words[] = {"PEXPIREAT", original.key, deadline};
    COTERIE_CHECK(target_.add(db, words));
    return true;
  }

  Source& source_;
  const CatchUp& catch_up_;
  Target& target_;
  Comparer comparer_;
};

}  // namespace

Result<Comparison> compare_with_file(std::string_view file, const Survey& survey, Target& target,
                                     const Options& options) {
  Comparer comparer(target, options);
  COTERIE_TRY(reader, RdbReader::open(file));
  std::vector<Sample> batch;
  uint64_t db = 0, bytes = 0;
  for (RdbItem item;;) {
    COTERIE_TRY(found, reader.next(item));
    if (found && (item.kind != RdbItem::Kind::key || !survey.takes(item))) continue;
    if (!found || item.db != db || batch.size() == compared_keys_usual ||
        bytes >= compared_bytes_usual) {
      COTERIE_CHECK(comparer.record(db, batch, 0, 0));
      comparer.count(batch.size());
      batch.clear();
      bytes = 0;
    }
    if (!found) break;
    db = item.db;
    bytes += item.value.bytes.size();
    batch.push_back({std::move(item.name), payload_of(item.value), item.deadline_ms});
  }
  COTERIE_TRY(status, target.status());
  if (options.existing != Options::Existing::merge && status.keys > survey.keys)
    comparer.result.differences[std::string(only_in_target)].count = status.keys - survey.keys;
  return std::move(comparer.result);
}

Result<Comparison> compare_with_server(Source& source, const CatchUp& catch_up, Target& target,
                                       const Options& options) {
  return ServerComparer(source, catch_up, target, options)
      .run(options.existing != Options::Existing::merge);
}

}  // namespace coterie::importer
