// See survey.h.
#include "coterie/operate/import/survey.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "coterie/operate/import/values.h"
#include "coterie/server/state/data/scripts.h"

namespace coterie::importer {

namespace {

// Each returns whether the item is imported.
bool survey_library(const RdbItem& item, Survey& survey) {
  uint64_t steps_left = UINT32_MAX;
  if (item.name.size() <= script::Limits::source_bytes_max &&
      state::Library::load(item.name, steps_left)) {
    ++survey.libraries;
    return true;
  }
  survey.obstacles["function libraries that Coterie cannot load"].add(
      std::string_view(item.name).substr(0, item.name.find('\n')), 0);
  return false;
}

bool survey_key(const RdbItem& item, const Examination& found, int64_t expired_ms, Survey& survey) {
  if (found.is_empty) return false;
  if (item.deadline_ms <= expired_ms) {
    ++survey.expired;
    return false;
  }
  if (!found.obstacle.empty()) {
    survey.obstacles[found.obstacle].add(item.name, item.db);
    return false;
  }
  ++survey.keys;
  survey.bytes += found.bytes;
  survey.storable_bytes += found.storable_bytes;
  return true;
}

bool takes_several_steps(const RdbItem& item) {
  size_t bytes = 0, commands = 0;
  const Result<void> counted = write_key(item, [&](Words words) {
    bytes += request_bytes(words);
    ++commands;
    return Result<void>();
  });
  return counted && commands > 1 && bytes > whole_key_bytes_max;
}

}  // namespace

std::string mebibytes(uint64_t bytes) {
  return fmt::format("{:.1f} MiB", static_cast<double>(bytes) / (1 << 20));
}

bool Survey::takes(const RdbItem& item) const {
  return !std::ranges::binary_search(skipped, item.offset);
}

Result<Survey> survey_rdb(std::string_view file, int64_t expired_ms, bool is_trusted,
                          const Options& options) {
  COTERIE_TRY(reader, RdbReader::open(file));
  Survey survey;
  std::optional<uint64_t> first_malformed;
  for (RdbItem item;;) {
    COTERIE_TRY(found, reader.next(item));
    if (!found) break;
    bool taken = false;
    if (item.kind == RdbItem::Kind::key) {
      const Examination examination = examine_key(item);
      if (examination.malformed && !first_malformed) first_malformed = item.offset;
      taken = survey_key(item, examination, expired_ms, survey);
      if (taken && options.existing == Options::Existing::merge && !options.force &&
          takes_several_steps(item))
        survey.divided.add(item.name, item.db);
    } else if (item.kind == RdbItem::Kind::library) {
      taken = survey_library(item, survey);
    } else if (item.kind == RdbItem::Kind::script) {
      taken = item.name.size() <= script::Limits::source_bytes_max;  // only a cache
    } else {
      survey.modules.insert(item.name);
    }
    if (!taken) survey.skipped.push_back(item.offset);
    options.progress([&] {
      return fmt::format("checked {} of {}", mebibytes(item.offset), mebibytes(file.size()));
    });
  }
  COTERIE_TRY(checksum, reader.check_end());
  if (first_malformed && !reader.has_checksum() && !is_trusted) {
    return fail(Fault::corrupt, fmt::format("is damaged: the value at byte {} cannot be decoded",
                                            *first_malformed));
  }
  survey.checksum = checksum;
  survey.stream_db = reader.stream_db();
  return survey;
}

}  // namespace coterie::importer
