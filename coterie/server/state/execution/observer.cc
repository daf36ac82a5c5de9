// See observer.h.
#include "coterie/server/state/execution/observer.h"

namespace coterie::state {

namespace {

// Of a line such as "$12\r\n".
uint64_t bytes_of_length_line(uint64_t length) {
  uint64_t bytes = 4;
  for (; length >= 10; length /= 10) ++bytes;
  return bytes;
}

uint64_t bytes_of_bulk(uint64_t length) { return bytes_of_length_line(length) + length + 2; }

}  // namespace

uint64_t traffic_bytes_of(const ObservedCall& call, std::string_view reply) {
  if (call.traffic_bytes != 0) return call.traffic_bytes;
  const std::string_view name = call.command.name;
  const size_t first_word = std::min(name.find('|'), name.size());
  uint64_t bytes =
      bytes_of_length_line(call.args.size() + call.command.name_words) + bytes_of_bulk(first_word);
  if (first_word < name.size()) bytes += bytes_of_bulk(name.size() - first_word - 1);
  for (const std::string_view word : call.args) bytes += bytes_of_bulk(word.size());
  return bytes + reply.size();
}

}  // namespace coterie::state
