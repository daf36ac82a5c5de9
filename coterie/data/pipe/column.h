// What a source knows about the fields of its rows before it has delivered any, so that a sink can
// create a table for them, or check the table that it is given.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace coterie::pipe {

// Any value may also be null.
enum class ColumnKind : uint8_t {
  empty,  // no value has been seen, so any type fits
  text,
  integer,  // fits 64 bits
  number,
  boolean,
  date,  // a string such as "2024-01-31"
  json,  // objects and arrays are among the values
};

struct Column {
  std::string name;  // UTF-8
  ColumnKind kind = ColumnKind::text;

  bool operator==(const Column&) const = default;
};

// The kind of a column that has values of both kinds.
inline ColumnKind kind_for_both(ColumnKind one, ColumnKind other) {
  const auto is_number = [](ColumnKind kind) {
    return kind == ColumnKind::integer || kind == ColumnKind::number;
  };
  if (one == other || other == ColumnKind::empty) return one;
  if (one == ColumnKind::empty) return other;
  if (one == ColumnKind::json || other == ColumnKind::json) return ColumnKind::json;
  return is_number(one) && is_number(other) ? ColumnKind::number : ColumnKind::text;
}

// What a table that exists takes for a field: text, a number or a date, or else ColumnKind::empty.
using DeclaredKinds = std::function<ColumnKind(const std::string& field)>;

struct RowShape {
  std::vector<Column> columns = {};  // of all rows; empty: they are not known in advance
  bool is_csv = false;               // so a string for a JSON column is JSON text
  bool is_stream_entry = false;      // {"id": ..., "fields": {...}}
};

// How a date such as 01/02/2024 is meant.
enum class DateOrder : uint8_t { unknown, day_first, month_first };

}  // namespace coterie::pipe
