// See source.h.
#include "coterie/operate/import/source.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/base/text/readable.h"
#include "coterie/operate/import/survey.h"
#include "coterie/server/state/rdb/rdb_file.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::importer {

namespace {

using Slots = std::bitset<state::slots>;

std::string fact(const InfoFields& fields, std::string_view name) {
  const auto found = fields.find(name);
  return found == fields.end() ? "" : found->second;
}

int64_t major_version(const std::string& version) {
  return state::parse_integer(version.substr(0, version.find('.'))).value_or(0);
}

StreamPlace place_in(std::string_view info) {
  const InfoFields fields = info_fields(info);
  return {fact(fields, "master_replid"),
          state::parse_integer(fact(fields, "master_repl_offset")).value_or(0)};
}

struct SlotOwner {
  client::RedisUrl url;
  Slots slots;
};

// By their first slots. Adds all nodes to `known`.
Result<std::vector<SlotOwner>> ask_slot_owners(Primary& node,
                                               std::vector<client::RedisUrl>& known) {
  COTERIE_TRY(reply, node.ask({"CLUSTER", "SLOTS"}));
  std::map<int64_t, std::pair<int64_t, client::RedisUrl>> ranges;
  for (const resp::Value& range : reply.elements) {
    for (size_t i = 2; i < range.elements.size() && range.elements[i].elements.size() >= 2; ++i) {
      const std::vector<resp::Value>& address = range.elements[i].elements;
      client::RedisUrl url = node.url();
      if (!address[0].text.empty() && address[0].text != "?") url.host = address[0].text;
      url.port = static_cast<uint16_t>(address[1].integer);
      if (std::ranges::count(known, url) == 0) known.push_back(url);
      if (i == 2) ranges[range.elements[0].integer] = {range.elements[1].integer, url};
    }
  }
  std::vector<SlotOwner> owners;
  for (const auto& [first, rest] : ranges) {
    auto owner = std::ranges::find(owners, rest.second, &SlotOwner::url);
    if (owner == owners.end()) owner = owners.insert(owner, {rest.second, {}});
    const int64_t last = std::min<int64_t>(rest.first, state::slots - 1);
    for (int64_t slot = std::max<int64_t>(first, 0); slot <= last; ++slot)
      owner->slots.set(static_cast<size_t>(slot));
  }
  if (owners.empty()) return fail(Fault::io, node.url().address() + ": its cluster has no slots");
  return owners;
}

Result<Source> discover_from(const client::RedisUrl& url, std::vector<client::RedisUrl>& known,
                             Duration patience) {
  COTERIE_TRY(first, Primary::connect(url, patience));
  const InfoFields facts = first.facts();
  if (fact(facts, "redis_mode") == "sentinel" || fact(facts, "server_mode") == "sentinel")
    return fail(Fault::invalid, url.address() + " is a Sentinel: name the primary that it watches");
  Source source;
  source.is_cluster = fact(facts, "cluster_enabled") == "1";
  if (!facts.contains("cluster_enabled")) {  // a proxy may shorten INFO
    const Result<resp::Value> slots = first.ask({"CLUSTER", "SLOTS"});
    if (!slots && slots.error().fault != Fault::refused) return std::unexpected(slots.error());
    source.is_cluster = slots && !slots->elements.empty();
  }
  if (!source.is_cluster) {
    first.slots.set();
    source.primaries.push_back(std::move(first));
    return source;
  }
  COTERIE_TRY(owners, ask_slot_owners(first, known));
  source.primaries.reserve(owners.size());
  for (const SlotOwner& owner : owners) {
    COTERIE_TRY(primary, Primary::connect(owner.url, patience));
    primary.slots = owner.slots;
    source.primaries.push_back(std::move(primary));
  }
  COTERIE_CHECK(source.check_layout());
  return source;
}

Result<void> write_samples(const Samples& samples, state::rdb::Writer& out) {
  for (const Sample& sample : samples.keys) {
    if (!sample.payload) continue;
    COTERIE_TRY(value, value_in_payload(*sample.payload));
    if (sample.deadline_ms != state::no_deadline) {
      out.byte(state::rdb::opcode_deadline_ms);
      out.little_endian(static_cast<uint64_t>(sample.deadline_ms), 8);
    }
    out.byte(value.encoding);
    out.string(sample.key);
    out.raw(value.bytes);
  }
  return {};
}

Result<void> write_libraries(Primary& primary, const Options& options, state::rdb::Writer& out,
                             Findings& obstacles) {
  constexpr size_t end_bytes = 10;  // version and checksum
  const Result<resp::Value> libraries = primary.ask({"FUNCTION", "DUMP"});
  if (libraries) {
    const std::string_view payload = libraries->text;
    if (payload.size() > end_bytes) out.raw(payload.substr(0, payload.size() - end_bytes));
    return {};
  }
  if (libraries.error().fault != Fault::refused) return std::unexpected(libraries.error());
  options.say("functions are not copied: " + libraries.error().message);
  const auto count = state::parse_integer(fact(primary.facts(), "number_of_libraries"));
  if (count > 0)
    obstacles["function libraries, because FUNCTION DUMP is refused"].count =
        static_cast<uint64_t>(*count);
  return {};
}

}  // namespace

Result<Primary> Primary::connect(const client::RedisUrl& url, Duration patience) {
  COTERIE_TRY(connection, Connection::open(url, patience));
  COTERIE_TRY(info, connection.ask({"INFO"}));
  Primary primary(url, std::move(connection), patience);
  COTERIE_CHECK(primary.check(info));
  primary.facts_ = info_fields(info.text);
  return primary;
}

bool Primary::has_exact_deadlines() const {
  return major_version(fact(facts_, "redis_version")) >= 7;
}

Result<void> Primary::check(const resp::Value& reply) const {
  if (!reply.is_error()) return {};
  return fail(is_temporary(reply.text) ? Fault::io : Fault::refused,
              fmt::format("{}: {}{}", url_.address(), readable(reply.text),
                          reply.text.starts_with("NOAUTH")
                              ? " (give the password with --from-password-file)"
                              : ""));
}

// Cursors and places in the stream mean nothing to another process.
Result<void> Primary::reopen() {
  COTERIE_TRY(fresh, connect(url_, patience_));
  if (fact(fresh.facts_, "run_id") != fact(facts_, "run_id"))
    return fail(Fault::io, url_.address() + " was restarted");
  connection_ = std::move(fresh.connection_);
  db_ = 0;
  return {};
}

Result<resp::Value> Primary::ask(std::initializer_list<std::string_view> words) {
  Requests request;
  request.add(words);
  COTERIE_TRY(replies, ask_in(db_, request));
  return std::move(replies[0]);
}

// If SELECT is refused, its reply is the only one.
Result<std::vector<resp::Value>> Primary::try_in(uint64_t db, const Requests& requests) {
  if (db != db_) {
    COTERIE_TRY(selected, connection_.ask({"SELECT", std::to_string(db)}));
    if (selected.is_error()) return std::vector<resp::Value>{std::move(selected)};
    db_ = db;
  }
  return connection_.ask(requests);
}

// No request changes the source, so each may be repeated. A silent server has had its time.
Result<std::vector<resp::Value>> Primary::ask_in(uint64_t db, const Requests& requests) {
  const Instant give_up_at = client::Stream::now() + patience_;
  Result<std::vector<resp::Value>> replies = try_in(db, requests);
  if (!replies && replies.error().fault == Fault::io && client::Stream::now() < give_up_at) {
    COTERIE_CHECK(reopen());
    replies = try_in(db, requests);
  }
  if (!replies) return replies;
  for (const resp::Value& reply : *replies) COTERIE_CHECK(check(reply));
  return replies;
}

Result<StreamPlace> Primary::place() {
  COTERIE_TRY(info, ask({"INFO", "replication"}));
  return place_in(info.text);
}

// A proxy may leave the section out of INFO, or leave it empty. Then each database that exists counts.
Result<std::vector<uint64_t>> Primary::databases() {
  constexpr uint64_t probed_max = 1'024;
  const Result<resp::Value> info = ask({"INFO", "keyspace"});
  if (!info && info.error().fault != Fault::refused) return std::unexpected(info.error());
  std::vector<uint64_t> numbers{0};
  bool is_listed = false;
  for (const auto& [name, text] : info_fields(info ? info->text : "")) {
    const auto number =
        name.starts_with("db") ? state::parse_integer(name.substr(2)) : std::nullopt;
    is_listed |= number.has_value();
    if (number > 0) numbers.push_back(static_cast<uint64_t>(*number));
  }
  for (uint64_t db = 1; !is_listed && db < probed_max; ++db) {
    const Result<std::vector<resp::Value>> selected = ask_in(db, {});
    if (!selected && selected.error().fault != Fault::refused)
      return std::unexpected(selected.error());
    if (!selected) break;
    numbers.push_back(db);
  }
  return numbers;
}

std::optional<std::vector<std::string>> scanned_keys(resp::Value& reply, std::string& cursor) {
  if (reply.elements.size() != 2) return std::nullopt;
  cursor = reply.elements[0].text;
  std::vector<std::string> keys;
  keys.reserve(reply.elements[1].elements.size());
  for (resp::Value& key : reply.elements[1].elements) keys.push_back(std::move(key.text));
  return keys;
}

Result<std::vector<std::string>> Primary::scan(uint64_t db, std::string& cursor) {
  Requests request;
  request.add({"SCAN", cursor, "COUNT", scan_count});
  COTERIE_TRY(replies, ask_in(db, request));
  if (auto keys = scanned_keys(replies[0], cursor)) return *std::move(keys);
  return fail(Fault::invalid, url_.address() + " gives a malformed reply to SCAN");
}

// `replies`: for each key those of DUMP and of its deadline, and then that of TIME.
Samples Primary::samples_of(std::span<const std::string> keys,
                            std::vector<resp::Value> replies) const {
  Samples samples{{}, wall_clock_ms()};
  if (const std::vector<resp::Value>& time = replies.back().elements; time.size() == 2) {
    samples.time_ms = state::parse_integer(time[0].text).value_or(0) * 1'000 +
                      state::parse_integer(time[1].text).value_or(0) / 1'000;
  }
  const int64_t base_ms = has_exact_deadlines() ? 0 : samples.time_ms;
  samples.keys.reserve(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    Sample& sample = samples.keys.emplace_back(Sample{keys[i]});
    const int64_t ms = replies[2 * i + 1].integer;
    if (replies[2 * i].is_null() || ms == -2) continue;
    sample.payload = std::move(replies[2 * i].text);
    if (ms >= 0) sample.deadline_ms = base_ms + std::min(ms, INT64_MAX - 1 - base_ms);
  }
  return samples;
}

Result<Samples> Primary::read(uint64_t db, std::span<const std::string> keys) {
  const std::string_view deadline = has_exact_deadlines() ? "PEXPIRETIME" : "PTTL";
  Requests requests;
  for (const std::string& key : keys) requests.add({"DUMP", key}), requests.add({deadline, key});
  requests.add({"TIME"});
  COTERIE_TRY(replies, ask_in(db, requests));
  return samples_of(keys, std::move(replies));
}

// A transaction for each key, because in a cluster it cannot span slots.
Result<Samples> Primary::read_in_place(uint64_t db, std::span<const std::string> keys,
                                       std::vector<StreamPlace>& places) {
  constexpr size_t requests_of_key = 5;
  Requests requests;
  for (const std::string& key : keys) {
    requests.add({"MULTI"});
    requests.add({"INFO", "replication"});
    requests.add({"DUMP", key});
    requests.add({has_exact_deadlines() ? "PEXPIRETIME" : "PTTL", key});
    requests.add({"EXEC"});
  }
  requests.add({"TIME"});
  COTERIE_TRY(replies, ask_in(db, requests));
  std::vector<resp::Value> plain;
  for (size_t i = 1; i <= keys.size(); ++i) {
    std::vector<resp::Value>& results = replies[i * requests_of_key - 1].elements;
    if (results.size() != 3)
      return fail(Fault::invalid, url_.address() + " gives a malformed reply to EXEC");
    for (const resp::Value& result : results) COTERIE_CHECK(check(result));
    places.push_back(place_in(results[0].text));
    plain.push_back(std::move(results[1]));
    plain.push_back(std::move(results[2]));
  }
  plain.push_back(std::move(replies.back()));
  return samples_of(keys, std::move(plain));
}

Result<std::vector<std::string>> Primary::absent(uint64_t db, std::span<const std::string> keys) {
  Requests requests;
  for (const std::string& key : keys) requests.add({"EXISTS", key});
  COTERIE_TRY(replies, ask_in(db, requests));
  std::vector<std::string> missing;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (replies[i].integer == 0) missing.push_back(keys[i]);
  }
  return missing;
}

Result<Source> Source::discover(std::vector<client::RedisUrl>& known, Duration patience) {
  Result<Source> source = discover_from(client::RedisUrl(known[0]), known, patience);
  for (size_t i = 1; i < known.size() && !source && source.error().fault == Fault::io; ++i)
    source = discover_from(client::RedisUrl(known[i]), known, patience);
  return source;
}

uint64_t Source::layout() const {
  Digest digest;
  for (const Primary& primary : primaries) digest.add(std::string_view(primary.slots.to_string()));
  return digest.value();
}

// Only the two nodes between which a slot is moving know of it.
Result<void> Source::check_layout() {
  if (!is_cluster) return {};
  for (Primary& primary : primaries) {
    std::vector<client::RedisUrl> unused;
    COTERIE_TRY(owners, ask_slot_owners(primary, unused));
    COTERIE_TRY(nodes, primary.ask({"CLUSTER", "NODES"}));
    if (nodes.text.find("->-") != std::string::npos ||
        !std::ranges::equal(owners, primaries, {}, &SlotOwner::slots, &Primary::slots))
      return fail(Fault::io, primary.url().address() + ": slots are moving in its cluster");
    if (nodes.text.find("myself,slave") != std::string::npos)
      return fail(Fault::io, primary.url().address() + " is not a primary any more");
  }
  return {};
}

size_t Source::owner_of(std::string_view key) const {
  const uint16_t slot = state::key_slot(key);
  for (size_t i = 0; i < primaries.size(); ++i) {
    if (primaries[i].slots.test(slot)) return i;
  }
  return 0;
}

Result<MappedFile> copy_by_scan(Primary& primary, const Options& options, Findings& obstacles) {
  namespace rdb = state::rdb;
  COTERIE_TRY(file, SpoolFile::create(options.spool_directory));
  const bool of_valkey_9 = major_version(fact(primary.facts(), "valkey_version")) >= 9;
  rdb::Writer out;
  out.raw(rdb::file_header(of_valkey_9 ? rdb::version_of_valkey_9 : rdb::version_of_redis_8_10));
  if (primary.has_exact_deadlines())  // and functions, which came with them
    COTERIE_CHECK(write_libraries(primary, options, out, obstacles));
  COTERIE_TRY(databases, primary.databases());
  for (const uint64_t db : databases) {
    out.byte(rdb::opcode_database);
    out.length(db);
    std::string cursor = "0";
    do {
      COTERIE_TRY(keys, primary.scan(db, cursor));
      COTERIE_TRY(samples, primary.read(db, keys));
      COTERIE_CHECK(write_samples(samples, out));
      COTERIE_CHECK(file->append(out.take()));
      options.progress([&] {
        return fmt::format("read {} from {}", mebibytes(file->size()), primary.url().address());
      });
    } while (cursor != "0");
  }
  out.byte(rdb::opcode_end);
  out.little_endian(0, 8);
  COTERIE_CHECK(file->append(out.take()));
  return file->map();
}

}  // namespace coterie::importer
