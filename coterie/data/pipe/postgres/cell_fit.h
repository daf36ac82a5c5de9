// PostgreSQL converts text to a column's type without a word, even if it loses something on the way:
// 01067 becomes 1067, and a date forgets its time of day. This finds such cells beforehand.
#pragma once

#include <string_view>

#include "coterie/data/pipe/postgres/table.h"

namespace coterie::pipe {

struct CellFit {
  std::string_view effect =
      {};  // what the type does, such as "rounds"; empty: it keeps or refuses the cell
  bool is_loss =
      false;  // it is more than rounding or spelling, which come with the choice of a type
};

CellFit fit_of_cell(const TableColumn& column, bool is_key, std::string_view text);

}  // namespace coterie::pipe
