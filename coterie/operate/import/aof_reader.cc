// See aof_reader.h.
#include "coterie/operate/import/aof_reader.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::importer {

namespace {

std::unexpected<Error> aof_damage(uint64_t offset, std::string_view why) {
  return fail(Fault::corrupt,
              fmt::format("is damaged at byte {} ({}). Copy it again, or give up all later writes "
                          "by running redis-check-aof --fix on a copy",
                          offset, why));
}

// A length that damage has made too large looks like a torn end, but swallows sound commands.
bool ends_with_a_command(std::string_view bytes) {
  constexpr int tries_max = 64;  // an argument may begin with a star, too
  size_t at = bytes.size();
  for (int tries = 0; tries < tries_max; ++tries) {
    at = bytes.substr(0, at).rfind("\r\n*");
    if (at == bytes.npos) break;
    AofReader reader(bytes, at + 2);
    if (reader.next() && reader.offset() == bytes.size()) return true;
  }
  return false;
}

}  // namespace

void AofReader::go_to(uint64_t offset) {
  parser_ = resp::RequestParser({.request_bytes_max = INT32_MAX, .bulk_bytes_max = INT32_MAX});
  parser_.feed(file_.substr(offset));
}

Result<Words> AofReader::next() {
  using Outcome = resp::RequestParser::Outcome;
  while (file_.substr(offset()).starts_with('#')) {
    const size_t end = file_.find('\n', offset());
    if (end == file_.npos) return Words();
    go_to(end + 1);
  }
  const std::string_view rest = file_.substr(offset());
  if (rest.empty() || rest == "*") return Words();
  // The parser would take any line for an inline command, and would skip an empty array.
  if (rest[0] != '*' || rest[1] < '1' || rest[1] > '9')
    return aof_damage(offset(), "no command begins there");
  const Outcome found = parser_.next();
  if (found == Outcome::malformed) return aof_damage(offset(), readable(parser_.error()));
  if (found == Outcome::incomplete) return Words();
  parser_.consume();
  return parser_.words();
}

Result<AofEnd> find_aof_end(std::string_view file, uint64_t begin) {
  // After a power cut, a file can have its new size without its new bytes.
  const std::string_view written =
      file.substr(0, std::max<size_t>(file.find_last_not_of('\0') + 1, begin));
  AofReader reader(written, begin);
  uint64_t end = begin;
  bool in_transaction = false;
  while (true) {
    COTERIE_TRY(words, reader.next());
    if (words.empty()) break;
    if (state::same_word(words[0], "multi")) in_transaction = true;
    if (state::same_word(words[0], "exec")) in_transaction = false;
    if (!in_transaction) end = reader.offset();
  }
  const std::string_view rest = written.substr(reader.offset());
  if (ends_with_a_command(rest))
    return aof_damage(reader.offset(), "a length in that command reaches over the later commands");
  if (in_transaction) return AofEnd{end, "an unfinished transaction"};
  if (!rest.empty()) return AofEnd{reader.offset(), "half a command"};
  return AofEnd{reader.offset(), written.size() < file.size() ? "zeros" : ""};
}

}  // namespace coterie::importer
