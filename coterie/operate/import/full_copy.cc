// See full_copy.h.
#include "coterie/operate/import/full_copy.h"

#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace coterie::importer {

namespace {

using Existing = Options::Existing;

// As when a server without persistence has been restarted, and its clients have written a little
// since. In a Redis Cluster, one primary may have lost its share of the keys.
bool has_lost_most_keys(const TargetStatus& status, const Origin& origin, const Report& report) {
  if (origin.may_shrink || status.merges || report.keys >= status.keys) return false;
  return (status.keys - report.keys) * 2 * origin.primaries > status.keys;
}

constexpr std::string_view written_by_others =
    "the source must be copied again, which would delete what others have written to the target. "
    "If the clients have been switched, send COTERIE IMPORT END to the target. To delete their "
    "writes, do the same, and then import with --replace";

// Why the target's data stand in the way. Empty: they do not.
std::string refusal_of_existing(const TargetStatus& status, const Origin& origin,
                                const Options& options, const Report& report) {
  const bool repeats = status.source == origin.name;
  if (origin.is_later && !repeats)
    return "this import was ended in the target, or was taken over by another run";
  if (status.keys + status.libraries == 0) return {};
  if (options.existing == Existing::merge) {
    if (origin.is_later) {
      return "the source must be copied again, which would overwrite what others have written to "
             "its keys in the target. To accept that, run the import again with --merge "
             "--accept-loss";
    }
    if (!repeats || options.force || origin.primaries == 0) return {};
    return "an earlier copy of this source is mixed with other keys, so keys that the source has "
           "deleted since would stay: add --accept-loss to accept that";
  }
  // The target may have the only copy. No flag overrides this, because an interrupted import is run
  // again with the flags that it had.
  if (repeats && has_lost_most_keys(status, origin, report)) {
    return fmt::format(
        "the source {} now, but the target holds {} keys of an earlier copy. The source may have "
        "restarted without its data. To keep the copy, send COTERIE IMPORT END to the target. To "
        "delete it, do the same, and then import with --replace",
        report.keys == 0
            ? "is empty"
            : fmt::format("has only {} key{}", report.keys, report.keys == 1 ? "" : "s"),
        status.keys);
  }
  if (origin.may_replace) return {};
  if (repeats && !status.shared) {
    if (!origin.is_stranger) return {};
    return fmt::format(
        "the server at {} does not seem to be the one that was copied before. To keep the earlier "
        "copy, send COTERIE IMPORT END to the target. To delete it, do the same, and then import "
        "with --replace",
        origin.name);
  }
  if (repeats) return std::string(written_by_others);
  return fmt::format(
      "the target is not empty (keys: {}, function libraries: {}). Add --replace to delete them "
      "first, or --merge to keep those whose names the source does not have",
      status.keys, status.libraries);
}

std::string refusal_of_size(const TargetStatus& status, const std::optional<TieredRoom>& tiered,
                            const Options& options, const Report& report) {
  if (options.force) return {};
  const bool keeps = options.existing == Existing::merge;
  const uint64_t all = (keeps ? status.used_bytes : 0) + report.estimated_bytes;
  if (const uint64_t limit = tiered ? tiered->limit_bytes : status.limit_bytes;
      limit > 0 && all > limit) {
    return fmt::format(
        "the data need {}, and the target's memory limit is {}. {}. With --accept-loss keys are "
        "evicted, "
        "or the import stops at the limit",
        mebibytes(all), mebibytes(limit),
        tiered ? "Raise maxmemory, which also counts values on the disk"
               : "Give its nodes more memory or raise maxmemory");
  }
  if (!tiered || tiered->memory_limit_bytes == 0) return {};
  const uint64_t in_memory =
      (keeps ? tiered->used_memory_bytes : 0) + report.estimated_bytes - report.storable_bytes;
  if (in_memory <= tiered->memory_limit_bytes) return {};
  return fmt::format(
      "the keys, and the values that tiering cannot keep on the disk, need {}, and the target has "
      "memory for {}. Give its nodes more memory. With --accept-loss a cache evicts keys, and "
      "otherwise "
      "the import stops at the limit",
      mebibytes(in_memory), mebibytes(tiered->memory_limit_bytes));
}

}  // namespace

void add_to_report(std::span<const FullCopy> copies, Report& report) {
  report.keys = report.libraries = report.expired = report.estimated_bytes = report.storable_bytes =
      0;
  report.left_out.clear();
  std::set<std::string> modules;
  Finding divided;
  for (const FullCopy& copy : copies) {
    const Survey& survey = copy.survey;
    report.keys += survey.keys;
    report.libraries = std::max(report.libraries, survey.libraries);  // each primary has them all
    report.expired += survey.expired;
    report.estimated_bytes += survey.bytes;
    report.storable_bytes += survey.storable_bytes;
    divided.add(survey.divided);
    modules.insert(survey.modules.begin(), survey.modules.end());
    for (const auto& [what, found] : survey.obstacles) report.left_out[what].add(found);
  }
  if (divided.count > 0) {
    report.refusals.push_back(
        refusal_of_loss("with --merge, clients could read half of " +
                        describe({"keys that are too large for one step", divided})));
  }
  if (modules.empty() || report.full_copies > 0) return;
  report.notes.push_back(fmt::format(
      "what modules keep beside the keys, such as the definitions of indexes, is not copied: {}",
      fmt::join(modules, ", ")));
}

void inherit_merge(const TargetStatus& status, const std::string& source, Options& options) {
  if (status.source != source || !status.merges || options.existing != Existing::refuse) return;
  options.existing = Existing::merge;
  options.say("going on with --merge, as the interrupted import did");
}

bool can_resume(const TargetStatus& status, const std::string& source, const Options& options) {
  if (status.merges && options.existing != Existing::merge) return false;
  return status.source == source && !status.position.empty() && !options.dry_run &&
         (status.failed == 0 || options.force);
}

// Without a position, the flags of the interrupted import are not known.
bool replace_is_new(const TargetStatus& status, const std::string& source, const Options& options) {
  return options.existing == Existing::replace && (status.source != source || status.merges ||
                                                   (!status.position.empty() && !status.replaces));
}

Result<bool> begin_full_copy(const Origin& origin, Target& target, const Options& options,
                             Report& report) {
  COTERIE_TRY(status, target.status());
  COTERIE_TRY(tiered, target.tiered_room(status));
  if (!report.left_out.empty() && !options.force)
    report.refusals.emplace_back(
        "some data cannot be imported: add --accept-loss to leave them out");
  for (const std::string& why : {refusal_of_existing(status, origin, options, report),
                                 refusal_of_size(status, tiered, options, report)}) {
    if (!why.empty()) report.refusals.push_back(why);
  }
  if (!report.refusals.empty() || options.dry_run) return false;
  for (const auto& finding : report.left_out) options.say("leaving out " + describe(finding));
  COTERIE_TRY(begun, target.begin(origin.name, false));
  // An earlier import can have left keys that are expired, and therefore not counted.
  const bool is_used = status.keys + status.libraries > 0 || !status.source.empty();
  const bool flushes = options.existing != Existing::merge && is_used;
  if (flushes && begun.shared && !origin.may_replace) {  // since the status was read
    report.refusals.emplace_back(written_by_others);
    return false;
  }
  ++report.full_copies;
  if (flushes) COTERIE_CHECK(target.flush(!origin.may_replace));
  return true;
}

Result<void> write_full_copy(const FullCopy& copy, uint64_t& offset, Target& target,
                             const Options& options) {
  const std::string_view file = copy.file.bytes();
  COTERIE_TRY(reader, RdbReader::open(file));
  RdbItem item;
  CommandSink add;
  const CommandSink sink = [&](Words words) {
    options.progress(
        [&] { return fmt::format("copied {} of {}", mebibytes(offset), mebibytes(file.size())); });
    return add(words);
  };
  while (true) {
    COTERIE_TRY(found, reader.next(item));
    if (!found) return {};
    if (item.offset < offset || !copy.survey.takes(item)) continue;
    add = target.sink_of_key(item.db);
    const std::string_view library[] = {"FUNCTION", "LOAD", "REPLACE", item.name};
    const std::string_view script[] = {"SCRIPT", "LOAD", item.name};
    if (item.kind == RdbItem::Kind::key) {
      COTERIE_CHECK(write_key(item, sink));
    } else {
      COTERIE_CHECK(item.kind == RdbItem::Kind::library ? sink(library) : sink(script));
    }
    offset = reader.offset();
  }
}

Result<void> finish_import(Target& target, Report& report) {
  COTERIE_CHECK(target.end());
  report.failed_commands = target.failed_commands();
  if (report.failed_commands > 0 && !target.first_failure().empty())
    report.notes.push_back("the first command that failed: " + target.first_failure());
  return {};
}

}  // namespace coterie::importer
