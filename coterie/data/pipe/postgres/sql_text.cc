// See sql_text.h.
#include "coterie/data/pipe/postgres/sql_text.h"

#include "coterie/base/text/utf8.h"

namespace coterie::pipe {

std::string sql_name(std::string_view name) {
  std::string quoted = "\"";
  for (const char byte : name) quoted.append(byte == '"' ? 2 : 1, byte);
  return quoted + '"';
}

std::string sql_literal(std::string_view text) {
  std::string quoted = "E'";
  for (const char byte : text) quoted.append(byte == '\'' || byte == '\\' ? 2 : 1, byte);
  return quoted + '\'';
}

void append_copy_text(std::string& line, std::string_view text) {
  size_t plain = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const char byte = text[at];
    if (byte != '\\' && byte != '\t' && byte != '\n' && byte != '\r') continue;
    line.append(text, plain, at - plain);
    line += byte == '\\' ? "\\\\" : byte == '\t' ? "\\t" : byte == '\n' ? "\\n" : "\\r";
    plain = at + 1;
  }
  line.append(text, plain);
}

bool is_sql_text(std::string_view bytes) {
  for (size_t at = 0; at < bytes.size(); ++at) {
    if (static_cast<signed char>(bytes[at]) <= 0)
      return bytes.find('\0', at) == bytes.npos && is_utf8(bytes.substr(at));
  }
  return true;
}

std::string_view cut_to_sql_name(std::string_view name) {
  if (name.size() <= sql_name_bytes_max) return name;
  size_t size = sql_name_bytes_max;
  while (size > 0 && (name[size] & 0xc0) == 0x80) --size;
  return name.substr(0, size);
}

}  // namespace coterie::pipe
