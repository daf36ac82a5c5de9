// Reads a file of operations to its end. See json_lines.h.
#include <istream>

#include <fmt/format.h>

#include "coterie/base/text/text_decoder.h"
#include "coterie/tools/checker/json_lines.h"
#include "coterie/tools/checker/json_objects.h"

namespace coterie::checker {

namespace {

constexpr uint64_t operation_bytes_least = 60;  // of the shortest that can be written

using Progress = std::function<void(uint64_t)>;

// Gives each object of the input to `take`.
Result<void> read_objects(std::istream& in, const ReadLimits& limits, JsonObjects::Take take,
                          const Progress& progress, const std::string& encoding) {
  TextDecoder decoder({encoding, encoding_advice});
  JsonObjects objects(limits.line_bytes_max, std::move(take));
  std::string chunk(size_t{1} << 16, '\0'), text;
  uint64_t bytes = 0;
  while (in) {
    in.read(chunk.data(), static_cast<std::streamsize>(chunk.size()));
    const auto count = static_cast<size_t>(in.gcount());
    bytes += count;
    COTERIE_CHECK(decoder.feed(std::string_view(chunk).substr(0, count), text));
    COTERIE_TRY(taken, objects.feed(text, false));
    text.erase(0, taken);
    if (progress) progress(bytes);
  }
  if (in.bad()) return fail(Fault::io, "the input cannot be read");
  COTERIE_CHECK(decoder.finish(text));
  COTERIE_CHECK(objects.feed(text, true));
  return {};
}

// Bytes from here to the end; 0 when that cannot be known, as of a pipe.
uint64_t bytes_left(std::istream& in) {
  const std::istream::pos_type here = in.tellg();
  if (here == std::istream::pos_type(-1)) {
    in.clear();
    return 0;
  }
  in.seekg(0, std::ios::end);
  const std::istream::pos_type end = in.tellg();
  in.clear();
  in.seekg(here);
  return end > here ? static_cast<uint64_t>(end - here) : 0;
}

Result<void> check_count(size_t count, const ReadLimits& limits) {
  if (count <= limits.operations_max) return {};
  return fail(Fault::invalid,
              fmt::format("more than {} operations: check a part of them at a time, with all that "
                          "were done on one key",
                          limits.operations_max));
}

// A file that may have too many is counted first: that takes seconds, and reading up to the limit
// minutes and all memory.
Result<void> count_first(std::istream& in, const ReadLimits& limits, const std::string& encoding) {
  if (bytes_left(in) / operation_bytes_least <= limits.operations_max) return {};
  const std::istream::pos_type here = in.tellg();
  size_t count = 0;
  COTERIE_CHECK(read_objects(
      in, limits, [&](std::string_view, uint64_t) { return check_count(++count, limits); }, {},
      encoding));
  in.clear();
  in.seekg(here);
  return {};
}

}  // namespace

Result<History> read_history(std::istream& in, const ReadLimits& limits, const Progress& progress,
                             LineNumbers* places, const std::string& encoding) {
  COTERIE_CHECK(count_first(in, limits, encoding));
  History history;
  const auto take = [&](std::string_view object, uint64_t line) -> Result<void> {
    COTERIE_CHECK(check_count(history.size() + 1, limits));
    COTERIE_TRY(operation, operation_of_line(object, limits));
    if (places != nullptr) places->add(history.size(), line);
    history.push_back(std::move(operation));
    return {};
  };
  COTERIE_CHECK(read_objects(in, limits, take, progress, encoding));
  return history;
}

Result<void> read_operations(std::istream& in, const std::function<Result<void>(Operation)>& take,
                             const ReadLimits& limits, const Progress& progress,
                             const std::string& encoding) {
  size_t count = 0;
  const auto take_object = [&](std::string_view object, uint64_t) -> Result<void> {
    COTERIE_CHECK(check_count(++count, limits));
    COTERIE_TRY(operation, operation_of_line(object, limits));
    return take(std::move(operation));
  };
  return read_objects(in, limits, take_object, progress, encoding);
}

}  // namespace coterie::checker
