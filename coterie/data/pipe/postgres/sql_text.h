// Puts users' text into SQL statements and into COPY's text format, where it stays text. All text is
// UTF-8 without NUL bytes.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace coterie::pipe {

// PostgreSQL silently cuts a longer name.
inline constexpr size_t sql_name_bytes_max = 63;

std::string sql_name(std::string_view name);
// Means the same with any setting of standard_conforming_strings.
std::string sql_literal(std::string_view text);
void append_copy_text(std::string& line, std::string_view text);

// Whether a column of type text can hold these bytes.
bool is_sql_text(std::string_view bytes);
// The longest beginning of `name` that is a whole name for PostgreSQL.
std::string_view cut_to_sql_name(std::string_view name);

}  // namespace coterie::pipe
