// Writes a vector set as Redis 8 stores it (docs/formats/rdb.md), an element at a time. All elements must be
// linked into a graph before the first one can be written.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/server/state/rdb/rdb.h"
#include "coterie/server/state/rdb/vector_graph.h"
#include "coterie/server/state/search/vector_element.h"

namespace coterie::state::rdb {

class LinkedVectors {
 public:
  static constexpr uint8_t encoding = 7;

  // `prefix` is held back until the value can follow it. REQUIRES: the set is not empty
  LinkedVectors(VectorSetValue set, std::string prefix);
  LinkedVectors(const LinkedVectors&) = delete;  // the graph points into it
  LinkedVectors& operator=(const LinkedVectors&) = delete;

  // Links or writes one element, and returns how many bytes could be written with that much work. Once a
  // call has written something, each further one does. REQUIRES: !complete()
  uint64_t advance(Writer& out);
  bool complete() const { return written_ == set_.elements(); }

 private:
  uint64_t link_next();
  void write_beginning(Writer& out) const;
  void write_next(Writer& out);

  const VectorSetValue set_;
  const std::string prefix_;
  size_t dimensions_;
  search::Quantization quantization_;
  std::string zeros_;  // the codes of a malformed element
  VectorGraph graph_;
  uint64_t written_ = 0;
};

}  // namespace coterie::state::rdb
