// See sha1.h.
#include "coterie/server/script/sha1.h"

#include <string>

namespace coterie::script {

Sha1 sha1_of_source(std::string_view source) {
  constexpr size_t remembered_bytes_max = 16u << 10;
  struct Remembered {
    std::string source;
    Sha1 sha1{""};
  };
  thread_local std::array<Remembered, 31> by_length;
  if (source.size() > remembered_bytes_max) return Sha1(source);
  Remembered& last = by_length[source.size() % by_length.size()];
  if (last.source != source) last = {std::string(source), Sha1(source)};
  return last.sha1;
}

}  // namespace coterie::script
