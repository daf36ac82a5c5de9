// Whatever a key and a value hold, they become one line of COPY with the right number of cells, or are
// refused. The input is the key, a line end, and JSON.
#include <algorithm>
#include <string>

#include "coterie/base/assert.h"
#include "coterie/data/pipe/json_parts.h"
#include "coterie/data/pipe/postgres/row_encoder.h"
#include "coterie/data/pipe/postgres/sql_text.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::pipe;
  using Family = TableColumn::Family;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const size_t end = bytes.find('\n');
  if (end == bytes.npos) return 0;
  const Record record{.op = Op::put,
                      .key = std::string(bytes.substr(0, end)),
                      .type = size % 2 == 0 ? "hash" : "json",
                      .value = std::string(bytes.substr(end + 1))};
  if (!members_of(record.value)) return 0;

  const TableDescription table{{{.name = "key", .is_unique = true},
                                {.name = "t", .default_value = "''"},
                                {.name = "j", .base_type = "jsonb", .family = Family::json},
                                {.name = "b", .family = Family::bytes},
                                {.name = "i", .family = Family::integer},
                                {.name = "n", .family = Family::number, .scale = 2},
                                {.name = "d", .base_type = "date", .family = Family::date},
                                {.name = "a", .family = Family::array}}};
  const PostgresOptions options{};
  const TableLayout layout = TableLayout::of(table, {.name = "p", .keyed = true}, options).value();
  std::string line;
  if (!RowEncoder(layout, options).append_row(line, record)) {
    COTERIE_ASSERT(line.empty());
    return 0;
  }
  COTERIE_ASSERT(is_sql_text(line) && line.find_first_of("\r\n") == line.npos);
  COTERIE_ASSERT(std::ranges::count(line, '\t') == 8);
  return 0;
}
