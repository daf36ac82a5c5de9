// The points in time to which a backup is restored, as people write them and as they are shown.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"

namespace coterie::backup {

// After the last entry up to this log time, or after the entry with this index. Neither: the end of
// the backup.
struct Moment {
  std::optional<int64_t> time_ms = {};
  std::optional<Index> index = {};

  bool operator==(const Moment&) const = default;
};

// RFC 3339 with a zone, Unix milliseconds, or `index:N`. Fault::invalid says what is expected.
Result<Moment> read_moment(std::string_view text);

// 2026-12-26T12:42:31.123Z
std::string time_text(int64_t time_ms);

}  // namespace coterie::backup
