// See scan_elements.h.
#include "coterie/server/state/commands/scan_elements.h"

#include <algorithm>

#include "coterie/server/state/commands/object.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {
constexpr uint64_t scan_count_max = 10'000;
}  // namespace

uint64_t ScanOptions::count_among(uint64_t all) const {
  return count >= all ? count : std::min(count, scan_count_max);
}

std::optional<ScanOptions> parse_scan_options(Execution& x, size_t first,
                                              std::string_view names_only) {
  ScanOptions options;
  for (size_t i = first; i < x.argc(); ++i) {
    if (!names_only.empty() && same_word(x.arg(i), names_only)) {
      options.no_values = true;
      continue;
    }
    if (i + 1 == x.argc()) return refuse_with(x, errors::syntax);
    if (same_word(x.arg(i), "COUNT")) {
      const auto count = integer_arg(x, ++i);
      if (!count) return std::nullopt;
      if (*count < 1) return refuse_with(x, errors::syntax);
      options.count = static_cast<uint64_t>(*count);
      if (x.predates(Old::whole_scans)) options.count = std::min(options.count, scan_count_max);
    } else if (same_word(x.arg(i), "MATCH")) {
      options.pattern = x.arg(++i);
    } else if (first == 1 && same_word(x.arg(i), "TYPE")) {
      options.type = x.arg(++i);
    } else {
      return refuse_with(x, errors::syntax);
    }
  }
  return options;
}

std::optional<uint64_t> cursor_arg(Execution& x, size_t i) {
  const auto cursor = parse_cursor(x.arg(i));
  if (!cursor) x.reply().error(errors::invalid_cursor);
  return cursor;
}

std::optional<ElementScan> ElementScan::begin(Execution& x, const Record* record,
                                              std::string_view names_only) {
  const auto cursor = cursor_arg(x, 1);
  if (!cursor) return std::nullopt;
  ElementScan scan;
  if (record == nullptr) {
    scan.reply_header(x.reply(), 0);
    return std::nullopt;
  }
  const auto options = parse_scan_options(x, 2, names_only);
  if (!options) return std::nullopt;
  scan.cursor_ = *cursor;
  scan.options_ = *options;
  const uint64_t all = record->value.elements();
  scan.count_ = options->count_among(all);
  if (*cursor == 0 && scan.count_ < all && !x.predates(Old::whole_scans) &&
      is_packed_in_redis(record->value, x.now_ms())) {
    scan.count_ = all;
    x.note_work(all * x.command().script_cost.steps_per_unit *
                (1 + options->pattern.value_or("").size() / 32));
  }
  scan.is_whole_ = *cursor == 0 && scan.count_ >= all;
  return scan;
}

void ElementScan::reply_header(ReplyBuilder& reply, size_t elements) const {
  reply.array(2);
  reply.bulk(std::to_string(end_ == positions ? 0 : end_));
  reply.array(elements);
}

}  // namespace coterie::state
