// A value as JSON text: a string as a string; a hash as an object; a list or a set as an array; a sorted
// set as an object of scores, with "inf" and "-inf" as strings; a stream as an array of
// {"id": ..., "fields": {...}}; a document as itself. There is no white space, so it is one line.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/base/text/escaping.h"
#include "coterie/client/changes/change.h"

namespace coterie::changes {

using coterie::append_json_string;
using coterie::NotUtf8;

// Appends the value of a put. Fault::invalid, with a message that names the key and the cause: bytes were
// refused, the type is unknown, or the change has no whole value. Then `json` is as it was.
Result<void> append_value_json(std::string& json, const Change& change, NotUtf8 not_utf8);

}  // namespace coterie::changes
