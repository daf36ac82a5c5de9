// Counts the ways in which the cells of a CSV column can be read.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace coterie::pipe {

struct ColumnSurvey {
  struct Cells {
    uint64_t count = 0, first_line = 0;
    std::string first = {}, first_file = {};  // merge() sets the file
  };
  static constexpr size_t point = 0, comma = 1;  // the indexes of the arrays

  // REQUIRES: `cell` is not empty
  void add(std::string_view cell, uint64_t line);
  // Adds the survey of one file.
  void merge(const ColumnSurvey& more, const std::string& file);

  uint64_t possible_numbers() const;
  bool is_mostly_numbers() const;
  // Such as 101,102,103 or 255,255,255: among quantities, some would begin with fewer digits.
  bool may_be_lists() const { return triples == possible_numbers() && certain[point].count > 0; }

  uint64_t filled = 0, booleans = 0;
  uint64_t codes = 0;                   // digits that are not a quantity: 007, +4930, 20 digits
  uint64_t plain = 0;                   // the same number with either decimal mark
  uint64_t spaced = 0, dotted = 0;      // 123 456 and 1.234.567, which may be names too
  uint64_t addresses = 0;               // 192.168.100.200, which may be dotted too
  uint64_t triples = 0;                 // groups of exactly three digits, with commas between them
  std::array<Cells, 2> certain = {};    // numbers only with this decimal mark
  std::array<Cells, 2> ambiguous = {};  // 1.234 and 1,234
  std::array<uint64_t, 2> fractions = {};  // with this decimal mark, not written as integers
  std::array<Cells, 2> grouped = {};       // likewise, with thousands separators
  std::array<Cells, 2> respelled = {};     // likewise, those that a sink may write in another way
  Cells capitals = {};                     // TRUE and False
  uint64_t dates = 0, year_first = 0, day_first = 0, month_first = 0;
  Cells local_dates = {};  // not as in ISO 8601
  Cells other = {};        // neither numbers nor codes
  // Two notations in a single file. merge() sets these.
  bool mixes_marks = false, mixes_dates = false;
};

}  // namespace coterie::pipe
