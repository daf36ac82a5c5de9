// The rows of a result, as groups send them and aggregations change them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/reply.h"

namespace coterie::state::search {

// The wire forms are format (docs/formats/search.md).
struct Datum {
  enum class Kind : uint8_t { number, text, list, null };

  static Datum of(double number);
  static Datum of(std::string_view text) { return {Kind::text, 0, std::string(text)}; }

  bool is_null() const { return kind == Kind::null; }
  std::optional<double> number() const;  // also of a text that is one
  std::string printed() const;           // a number has up to 12 digits, unless it is whole
  void write(ReplyBuilder& reply) const;
  uint64_t bytes() const;

  Kind kind = Kind::null;
  uint64_t bits = 0;
  std::string text = {};
  // In a datum of another kind, one element is what replies show instead: with DIALECT 3, all matches of a path.
  std::vector<std::string> list = {};
};

// A total order, with nulls last in both directions. Below 0: `one` comes first.
int compare(const Datum& one, const Datum& other, bool descending = false);

// Orders the values that a step sorts or groups by.
struct ByValues {
  bool operator()(const std::vector<Datum>& one, const std::vector<Datum>& other) const;
  const std::vector<bool>* descending = nullptr;  // the values beyond it ascend
};

struct Cell {
  std::string name;
  Datum value;
};

struct Row {
  const Datum& operator[](std::string_view name) const;  // a null if it has none
  void set(std::string_view name, Datum value);
  uint64_t bytes() const;

  std::string key = {};
  Datum rank = {};  // by which the best are chosen: the distance, the field of SORTBY, or the score
  Datum sorted = {}, score = {};
  std::vector<Cell> cells = {};
};

std::string too_many_results_error(uint64_t bytes_max);

}  // namespace coterie::state::search
