// One key for the key browser: its type, time to live and memory, and one page of its value.
#pragma once

#include "coterie/server/monitor/key_query.h"

namespace coterie::monitor::browse {

// A page has so much of a string or of a document's text, or so many elements. It has fewer elements
// if they are large.
inline constexpr size_t page_text_bytes = 16u << 10;
inline constexpr uint64_t page_elements_max = 100;
// A larger object or array of a document is shown as a list of its members, which can be opened.
inline constexpr uint64_t whole_document_bytes_max = 256u << 10;

// Parameters: `key`, `at` (the "next" of the page before) and, within a document, `path`.
Result<std::unique_ptr<Query>> key_contents(const http::QueryValues& values);

}  // namespace coterie::monitor::browse
