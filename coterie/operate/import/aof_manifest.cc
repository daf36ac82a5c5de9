// See aof_manifest.h.
#include "coterie/operate/import/aof_manifest.h"

#include <deque>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/text_decoder.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/resp/request_parser.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::importer {

namespace {

struct ManifestEntry {
  std::string name, type;
  int64_t sequence = 0;
};

// Newer servers add fields, which older ones skip.
Result<ManifestEntry> manifest_entry(std::string_view line) {
  std::vector<std::string_view> words;
  std::deque<std::string> unescaped;
  bool is_sound = resp::split_words(line, words, unescaped) && words.size() % 2 == 0;
  std::map<std::string, std::string> fields;
  for (size_t i = 0; is_sound && i < words.size(); i += 2)
    is_sound = fields.emplace(in_lower_case(words[i]), words[i + 1]).second;
  ManifestEntry entry{fields["file"], fields["type"],
                      state::parse_integer(fields["seq"]).value_or(0)};
  if (!is_sound || entry.name.empty() || entry.sequence < 1 ||
      (entry.type != "b" && entry.type != "i" && entry.type != "h"))
    return fail(Fault::corrupt, "is not of the form 'file NAME seq NUMBER type b|i|h'");
  if (entry.name.find_first_of(std::string_view("/\0", 2)) != std::string::npos)
    return fail(Fault::corrupt, "names a file outside the manifest's folder");
  return entry;
}

class ManifestFiles {
 public:
  Result<void> add(std::string_view line) {
    COTERIE_TRY(entry, manifest_entry(line));
    if (entry.type == "h") return {};  // a newer base holds its data
    if (!seen_.insert(entry.name).second) return fail(Fault::corrupt, "names a file again");
    const bool is_base = entry.type == "b";
    if (is_base && std::exchange(has_base_, true))
      return fail(Fault::corrupt, "names a second base");
    if (!is_base && std::exchange(sequence_, entry.sequence) >= entry.sequence)
      return fail(Fault::corrupt, "is out of order");
    names.insert(is_base ? names.begin() : names.end(), std::move(entry.name));
    return {};
  }

  std::vector<std::string> names;

 private:
  std::set<std::string> seen_;
  bool has_base_ = false;
  int64_t sequence_ = 0;  // of the last increment
};

}  // namespace

Result<std::vector<std::string>> files_in_manifest(std::string_view bytes) {
  const Result<std::string> written = decode_text(bytes);
  if (!written) return fail(Fault::corrupt, "is damaged in " + written.error().message);
  ManifestFiles files;
  std::string_view rest = *written;
  for (uint64_t number = 1; !rest.empty(); ++number) {
    const size_t end = rest.find('\n');
    const std::string_view line = without_blanks(rest.substr(0, end));
    rest.remove_prefix(end == rest.npos ? rest.size() : end + 1);
    if (line.empty() || line.starts_with('#')) continue;
    Result<void> added = files.add(line);
    if (added && end == rest.npos)
      added = fail(Fault::corrupt, "has no line end, so later lines may be missing");
    if (added) continue;
    return fail(Fault::corrupt,
                fmt::format("is damaged in line {}: '{}' {}. Copy it again, or correct the line",
                            number, readable(line), added.error().message));
  }
  if (files.names.empty())
    return fail(Fault::corrupt, "lists neither a base nor an increment: copy it again");
  return std::move(files.names);
}

}  // namespace coterie::importer
