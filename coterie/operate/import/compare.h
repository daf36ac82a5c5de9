// Compares keys, values and deadlines of the source with those of the target.
#pragma once

#include <functional>
#include <string_view>

#include "coterie/operate/import/source.h"
#include "coterie/operate/import/survey.h"
#include "coterie/operate/import/target.h"

namespace coterie::importer {

// REQUIRES: `survey` is that of `file`
Result<Comparison> compare_with_file(std::string_view file, const Survey& survey, Target& target,
                                     const Options& options);

// Brings the target to a place in the stream of a primary, and no further.
using CatchUp = std::function<Result<void>(size_t primary, const StreamPlace& place)>;

// With `catch_up` the source may be written meanwhile. A key that differs is then read again together
// with its place in the stream, and compared when the target is at that very place. So even a key
// that changes all the time is compared. If it still differs, it is copied again and compared once
// more, unless others have written to the target.
Result<Comparison> compare_with_server(Source& source, const CatchUp& catch_up, Target& target,
                                       const Options& options);

}  // namespace coterie::importer
