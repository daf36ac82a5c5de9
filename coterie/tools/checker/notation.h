// Histories as textbooks print them: a line for each client, and time from left to right. An
// operation lasts for the columns that it covers. docs/course/consistency-models.md has the rules.
//
//   Ann: W(x)1.........           |
//   Ben:    R(x)1  R(x)nil        |  R(x)1
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/tools/checker/history.h"
#include "coterie/tools/checker/line_numbers.h"

namespace coterie::checker {

struct NamedHistory {
  History history;
  std::vector<std::string> clients = {};   // the names of clients 1, 2 ...; may be empty
  std::optional<int64_t> settled_ns = {};  // the time of the bar
  LineNumbers places = {};

  std::string client_name(uint32_t client) const;
  // "Ann W(x)1, Ben R(x)nil". REQUIRES: they are indices of get and set
  std::string text(const std::vector<size_t>& operations) const;
};

// A column is a millisecond. The result passes check_small_history(). Fault::invalid: "line 2,
// column 7: ...". REQUIRES: `text` is UTF-8 with '\n' as line end (base/text/text_decoder.h)
Result<NamedHistory> read_notation(std::string_view text);

}  // namespace coterie::checker
