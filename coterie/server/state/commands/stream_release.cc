// Commands with which consumers let go of entries: XDELEX and XACKDEL remove them with regard to
// the groups (stream_references.h), and XNACK hands them back for another consumer to claim.
#include <algorithm>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/commands/stream_handlers.h"
#include "coterie/server/state/commands/stream_references.h"

namespace coterie::state {

namespace streams {

namespace {

using Words = std::span<const std::string_view>;

// What follows IDS: a number, and as many ids.
Result<Words> take_ids(Arguments& in, std::string_view bad_number, std::string_view too_few) {
  const int64_t count = parse_integer(in.take()).value_or(0);
  if (count < 1) return refuse(bad_number);
  const Words rest = in.rest();
  if (static_cast<uint64_t>(count) > rest.size()) return refuse(too_few);
  in = Arguments(rest.subspan(static_cast<size_t>(count)));
  return rest.first(static_cast<size_t>(count));
}

// --- XDELEX and XACKDEL

// The reply for one id.
enum class Outcome : int8_t { not_found = -1, deleted = 1, still_referred_to = 2 };

struct Deletion {
  std::optional<References> references;
  Words ids;
};

Result<Deletion> parse_deletion(Words words) {
  Deletion deletion;
  for (Arguments in(words); !in.at_end();) {
    if (take_references(in, deletion.references)) continue;
    if (!in.option("IDS", 1)) return refuse(errors::syntax);
    COTERIE_CHECK(assign(
        deletion.ids, take_ids(in, "ERR Number of IDs must be a positive integer",
                               "ERR The `numids` parameter must match the number of arguments")));
  }
  if (deletion.ids.empty()) return refuse(errors::syntax);
  return deletion;
}

Outcome delete_entry(const Execution& x, Stream& stream, StreamId id,
                     std::optional<References> references) {
  if (references == References::respect && is_referred_to(x, stream, id))
    return Outcome::still_referred_to;
  if (references == References::remove) remove_references(x, stream, id);
  if (!stream.entries.erase(id, x.has(Feature::erased_names))) return Outcome::not_found;
  stream.highest_deleted = std::max(stream.highest_deleted, id);
  return Outcome::deleted;
}

// An entry that was pending counts as deleted, also if the stream had lost it before.
Outcome acknowledge_and_delete(const Execution& x, Stream& stream, std::string_view group,
                               StreamId id, std::optional<References> references) {
  if (!stream.groups.change(group)->acknowledge(id)) return Outcome::not_found;
  const Outcome outcome = delete_entry(x, stream, id, references);
  return outcome == Outcome::not_found ? Outcome::deleted : outcome;
}

// `group`: that in which the entries are acknowledged first.
Result<void> delete_entries(Execution& x, std::optional<std::string_view> group) {
  COTERIE_TRY(found, find_stream(x, x.arg(0)));
  COTERIE_TRY(deletion, parse_deletion(x.args().subspan(group ? 2 : 1)));
  if (found == nullptr || (group && found->groups.find(*group) == nullptr)) {
    x.reply().array(deletion.ids.size());
    for (size_t i = 0; i < deletion.ids.size(); ++i)
      x.reply().integer(static_cast<int64_t>(Outcome::not_found));
    return {};
  }
  COTERIE_TRY(ids, parse_ids(deletion.ids));
  Edit edit = x.edit(x.arg(0));
  const bool has_groups = !found->groups.all().empty();
  Stream& stream = edit.change_unwatched(has_groups).stream().change();
  const uint64_t size_before = stream.entries.size();
  x.reply().array(ids.size());
  for (const StreamId id : ids) {
    const Outcome outcome = group
                                ? acknowledge_and_delete(x, stream, *group, id, deletion.references)
                                : delete_entry(x, stream, id, deletion.references);
    x.reply().integer(static_cast<int64_t>(outcome));
  }
  if (stream.entries.size() == size_before) return {};
  edit.change();
  edit.notify("xdel");
  return {};
}

Result<void> xdelex(Execution& x) { return delete_entries(x, std::nullopt); }
Result<void> xackdel(Execution& x) { return delete_entries(x, x.arg(1)); }

// --- XNACK

struct Release {
  bool uncounted = false;              // SILENT: the last delivery does not count
  std::optional<uint64_t> deliveries;  // RETRYCOUNT, FATAL
  bool force = false;                  // entries that are not pending, too
  std::vector<StreamId> ids;
};

Result<Release> parse_release(Words words) {
  Release release;
  Arguments in(words);
  if (in.option("SILENT")) {
    release.uncounted = true;
  } else if (in.option("FATAL")) {
    release.deliveries = INT64_MAX;
  } else if (!in.option("FAIL")) {
    return refuse("ERR mode must be SILENT, FAIL, or FATAL");
  }
  Words ids;
  while (!in.at_end()) {
    if (in.option("IDS", 1)) {
      COTERIE_CHECK(assign(ids, take_ids(in, "ERR numids must be a positive integer",
                                         "ERR number of IDs doesn't match numids")));
    } else if (in.option("RETRYCOUNT", 1)) {
      COTERIE_TRY(count, parse_number(in.take()));
      if (count < 0) return refuse("ERR Invalid RETRYCOUNT value, must be >= 0");
      release.deliveries = static_cast<uint64_t>(count);
    } else if (in.option("FORCE")) {
      release.force = true;
    } else {
      return refuse(fmt::format("ERR Unrecognized XNACK option '{}'", in.take()));
    }
  }
  if (ids.empty()) return refuse("ERR syntax error, expected IDS keyword");
  COTERIE_CHECK(assign(release.ids, parse_ids(ids)));
  return release;
}

Result<void> xnack(Execution& x) {
  COTERIE_CHECK(require_group(x));
  COTERIE_TRY(release, parse_release(x.args().subspan(2)));
  if (release.force && !x.may_grow(release.ids.size() * StreamGroup::pending_entry_bytes))
    return {};
  const GroupEdit edit(x, x.arg(0), x.arg(1));
  int64_t released = 0;
  for (const StreamId id : release.ids) {
    const PendingEntry* pending = edit.group().pending().find(id);
    if (pending == nullptr && !(release.force && edit.stream().entries.find(id))) continue;
    uint64_t deliveries = pending == nullptr ? 0 : pending->deliveries;
    if (release.uncounted && deliveries > 0) --deliveries;
    edit.group().release(id, release.deliveries.value_or(deliveries));
    ++released;
  }
  if (released > 0) x.pushed(x.arg(0));  // for those who wait with CLAIM
  x.reply().integer(released);
  return {};
}

constexpr CommandDefinition stream_release_definitions[] = {
    {.number = 714,
     .name = "xdelex",
     .arity = -5,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_delete>,
     .traits = trait_names_deleted_ids,
     .family = Family::stream,
     .summary = "Removes entries of a stream, with regard to the groups that refer to them.",
     .arguments = "key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
     .run = handler<xdelex>},
    {.number = 715,
     .name = "xackdel",
     .arity = -6,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update | key_delete>,
     .traits = trait_names_deleted_ids,
     .family = Family::stream,
     .summary = "Acknowledges pending entries and removes them from the stream.",
     .arguments = "key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
     .run = handler<xackdel>},
    {.number = 716,
     .name = "xnack",
     .arity = -7,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .traits = trait_consumes_feed,
     .family = Family::stream,
     .summary = "Releases pending entries, so that any consumer can claim them at once.",
     .arguments =
         "key group SILENT | FAIL | FATAL IDS numids id [id ...] [RETRYCOUNT count] [FORCE]",
     .run = handler<xnack>},
};

}  // namespace

}  // namespace streams

std::span<const CommandDefinition> stream_release_commands() {
  return streams::stream_release_definitions;
}

}  // namespace coterie::state
