// Reads an ordinary stream from its oldest entry on. Each entry is a row: {"id": ..., "fields": {...}}.
//
// A stream does not tell its readers what was trimmed. So the position counts the entries that were ever added
// up to it, and once its own entry is gone, that count is compared with the number of entries that are gone.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "coterie/client/client.h"
#include "coterie/data/pipe/feed_source.h"
#include "coterie/data/pipe/source.h"

namespace coterie::pipe {

std::unique_ptr<Source> make_stream_source(client::Client client, std::string stream,
                                           ReadingOptions reading);

// How far the stream is ahead of a position of that source.
Result<Lag> stream_lag(const client::Client& client, const std::string& stream,
                       const std::string& position);

using NamedBytes = std::pair<std::string_view, std::string_view>;

// Appends an object, or an array of [name, value] pairs if a name is not UTF-8 or occurs twice.
void append_fields(std::string& json, std::span<const NamedBytes> fields);
void append_stream_entry(std::string& json, std::string_view id,
                         std::span<const NamedBytes> fields);

}  // namespace coterie::pipe
