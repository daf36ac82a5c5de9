// See view_input.h.
#include "coterie/data/mapreduce/view_input.h"

#include <algorithm>
#include <atomic>
#include <thread>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/changes/value_json.h"
#include "coterie/data/mapreduce/file.h"

namespace coterie::map_reduce {

namespace {

void append_escaped(std::string& text, std::string_view bytes) {
  constexpr std::string_view special = "\\\t\n\r", letters = "\\tnr";
  for (const char byte : bytes) {
    const size_t which = byte > '\r' && byte != '\\' ? special.npos : special.find(byte);
    if (which != special.npos) text += '\\';
    text += which == special.npos ? byte : letters[which];
  }
}

std::unexpected<Error> value_too_long(const changes::Record& record) {
  return fail(Fault::invalid,
              fmt::format("the value of {} is too long for a line: raise --max-line",
                          readable(record.key)));
}

Result<void> copy_part(changes::Scanner scanner, const std::string& path, uint64_t line_bytes_max,
                       const std::stop_token& stop) {
  COTERIE_TRY(file, File::create(path));
  std::string text;
  while (!scanner.is_done()) {
    if (stop.stop_requested()) return fail(Fault::refused, "interrupted");
    COTERIE_TRY(records, scanner.next({.stop = stop}));
    text.clear();
    for (const changes::Record& record : records) {
      const size_t begin = text.size();
      COTERIE_CHECK(append_record_line(text, record));
      if (text.size() - begin - 1 > line_bytes_max) return value_too_long(record);
    }
    COTERIE_CHECK(file.write(text));
  }
  COTERIE_CHECK(file.sync());
  return file.close();
}

}  // namespace

Result<void> append_record_line(std::string& text, const changes::Record& record) {
  if (record.op == changes::Op::too_large) return value_too_long(record);
  append_escaped(text, record.key);
  text += '\t';
  if (record.type == changes::Type::string) {
    append_escaped(text, record.value);
  } else {
    COTERIE_CHECK(changes::append_value_json(text, record, changes::NotUtf8::escape));
  }
  text += '\n';
  return {};
}

std::string view_part_path(uint32_t part) { return fmt::format("view/part-{:05}", part); }

Result<uint64_t> copy_view(const client::Client& client, const std::vector<std::string>& prefixes,
                           uint32_t parts, uint64_t line_bytes_max, const std::string& run_folder,
                           const std::stop_token& stop) {
  constexpr uint32_t scanners_max = 4;
  constexpr uint64_t memory_of_small_element = 32;  // for each of its bytes in a line
  COTERIE_CHECK(make_folder(run_folder + "/view"));
  COTERIE_TRY(view,
              changes::View::open(client,
                                  {.prefixes = prefixes,
                                   .record_bytes_max = memory_of_small_element * line_bytes_max},
                                  {.stop = stop}));
  std::vector<Result<void>> results(parts);
  std::atomic<uint32_t> next_part = 0;
  const auto copy_parts = [&] {
    for (uint32_t part = next_part++; part < parts; part = next_part++) {
      results[part] = copy_part(view.scan({part, parts}), run_folder + "/" + view_part_path(part),
                                line_bytes_max, stop);
      if (!results[part]) next_part = parts;
    }
  };
  std::vector<std::jthread> scanners(std::min(parts, scanners_max));
  for (std::jthread& scanner : scanners) scanner = std::jthread(copy_parts);
  scanners.clear();
  for (Result<void>& result : results) COTERIE_CHECK(result);
  return view.info().revision;
}

}  // namespace coterie::map_reduce
