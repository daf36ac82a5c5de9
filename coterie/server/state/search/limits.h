// The limits of search (docs/develop/search.md). They are format: a change needs a new feature level.
#pragma once

#include <cstddef>
#include <cstdint>

namespace coterie::state::search::limits {

inline constexpr size_t indexes = 1'000, indexes_below_level_18 = 256;
inline constexpr size_t aliases = 64;  // of one index
inline constexpr size_t fields = 1'024;
inline constexpr size_t name_bytes = 1'024;
inline constexpr size_t definition_bytes = 64u << 10;
inline constexpr size_t dimensions = 32'768;
inline constexpr size_t document_bytes = 4u << 20;  // what one index keeps of one key
inline constexpr size_t term_bytes = 65'535;
inline constexpr size_t sorted_bytes = 256;  // by which texts are ordered

inline constexpr size_t query_bytes = 1u << 20;  // with the parameters that it uses
inline constexpr size_t query_parts = 16'384;
inline constexpr size_t patterns = 64;  // wildcards, fuzzy terms and vectors
inline constexpr size_t pattern_bytes = 256;
inline constexpr size_t nesting = 128;
inline constexpr size_t expression_bytes = 4'096;
inline constexpr size_t expression_result_bytes = 16u << 20;  // of all its functions together
inline constexpr size_t mark_bytes = 256;                     // of a tag of HIGHLIGHT
inline constexpr uint64_t hybrid_window = 10'000;
inline constexpr size_t steps = 64;  // of an aggregation
inline constexpr uint64_t results = 1'000'000;
inline constexpr uint64_t comparisons = uint64_t{1} << 31;  // of parts with documents

}  // namespace coterie::state::search::limits
