// A HyperLogLog estimates the number of distinct elements from 16384 registers, each the longest run
// of zero bits in the hashes that fell on it (Flajolet et al. 2007). It is a string value with the
// bytes that Redis would have (docs/formats/hyperloglog.md), so clients may have damaged it: every
// function is safe on any bytes that pass has_header().
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace coterie::state {

class HyperLogLog {
 public:
  static constexpr size_t register_count = 16384;
  using Registers = std::array<uint8_t, register_count>;

  static bool has_header(std::string_view bytes);
  static int64_t estimate_of(const Registers& registers);
  // add() in place, and whether it would change anything. REQUIRES: the bytes of a dense() one
  static void add_to_dense(char* dense, std::string_view element);
  static bool changes_dense(const char* dense, std::string_view element);

  // Without elements; it counts as changed. It becomes dense rather than grow beyond that size.
  explicit HyperLogLog(size_t sparse_bytes_max);
  // The bytes must outlive it; they are copied at the first change. REQUIRES: has_header(bytes)
  HyperLogLog(std::string_view bytes, size_t sparse_bytes_max);

  std::string_view bytes() const { return changed() ? copy_ : original_; }
  bool changed() const { return !copy_.empty(); }
  // An operation has met bytes that cannot be. Its result and bytes() are then of no use.
  bool damaged() const { return damaged_; }
  bool dense() const;  // otherwise sparse: runs of equal registers

  void add(std::string_view element);
  void raise_to(const Registers& registers);
  void merge_into(Registers& registers);
  void make_dense();
  int64_t estimate();           // kept in the header until a register changes
  std::string describe_runs();  // "Z:100 v:2,1 z:5 ...". REQUIRES: !dense()

 private:
  std::string& change();
  void forget_estimate();
  void raise(size_t index, uint8_t value);
  bool raise_sparse(size_t index, uint8_t value);
  template <class Visit>
  void visit_runs(Visit&& visit);

  std::string_view original_;
  std::string copy_;
  size_t sparse_bytes_max_;
  bool damaged_ = false;
};

}  // namespace coterie::state
