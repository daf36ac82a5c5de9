// One element of a vector set, as the value of its field (docs/formats/search.md). With a quantization, the
// vector is what its sketch says, and nothing more is kept.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/server/state/search/vectors.h"

namespace coterie::state::search {

enum class Quantization : uint8_t { none, bytes, signs };  // the numbers are those of Redis' files
inline constexpr std::string_view quantization_options[] = {"NOQUANT", "Q8", "BIN"};

Vector signs_of(Vector vector);

struct VectorElement : VectorParts {
  // REQUIRES: the numbers are floats
  static std::string encode(const Vector& vector, Quantization quantization,
                            std::string_view attributes);
  explicit VectorElement(std::string_view bytes);

  Vector vector() const;
  bool is_sound() const;  // for bytes from a client: its numbers are finite

  Quantization quantization = Quantization::none;
};

}  // namespace coterie::state::search
