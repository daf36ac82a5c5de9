// The commands that write a record into Coterie: the reverse of record_of().
#pragma once

#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/client/command.h"
#include "coterie/data/pipe/record.h"

namespace coterie::pipe {

// Those that give the missing key `key` the value and the deadline of `put`. A value without a type becomes a
// document if `as_document`; otherwise an object becomes a hash, an array a list, and the rest a string.
// Fault::invalid, with the reason: the value does not fit its type.
Result<std::vector<client::Command>> commands_for_put(const std::string& key, const Record& put,
                                                      bool as_document);

// The first number in `json` that a document would hold with other digits. Empty: there is none.
std::string_view first_rounded_number(std::string_view json);

// The XADD of an entry whose fields are the record's members. A row from a stream keeps its fields.
// Fault::invalid: it has none.
Result<client::Command> command_for_entry(const std::string& stream, const Record& record);

}  // namespace coterie::pipe
