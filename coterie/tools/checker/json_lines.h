// Reads and writes histories as lines of JSON (docs/formats/history.md). What is no such line is
// refused with its number and the reason; nothing is guessed.
#pragma once

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/tools/checker/history.h"
#include "coterie/tools/checker/line_numbers.h"

namespace coterie::checker {

struct ReadLimits {
  size_t line_bytes_max = 16 << 20;
  size_t operations_max = 50'000'000;
  size_t calls_max = 1'000;  // of one transaction
};

// Fault::invalid with the reason, without a line number.
Result<Operation> operation_of_line(std::string_view line, const ReadLimits& limits = {});
// Without the line's end. operation_of_line() gives the same operation, if its failed or unknown
// outcome has no result and returned_ns of an unknown one is not asked for. Texts that are no UTF-8
// are written as {"hex":"..."}.
std::string line_of(const Operation& operation);

// All operations to the end of the input, with `encoding` as in base/text/text_decoder.h: one object a
// line, or a list of objects. Empty lines are passed over. Fault::invalid: "line 7: ..."; Fault::io
// when the stream breaks. `progress`, if given, is called now and then with the bytes that were
// read; `places`, if given, is told where each operation stood.
Result<History> read_history(std::istream& in, const ReadLimits& limits = {},
                             const std::function<void(uint64_t)>& progress = {},
                             LineNumbers* places = nullptr, const std::string& encoding = {});
// The same without keeping them: each is given to `take`, whose error ends the reading and is
// returned with the number of the line.
Result<void> read_operations(std::istream& in, const std::function<Result<void>(Operation)>& take,
                             const ReadLimits& limits = {},
                             const std::function<void(uint64_t)>& progress = {},
                             const std::string& encoding = {});
void write_history(const History& history, std::ostream& out);

}  // namespace coterie::checker
