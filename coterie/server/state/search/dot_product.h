// The inner loop of a vector scan. It adds integers, so every implementation gives the same result.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace coterie::state::search {

// A sum of so many products fits into 32 bits.
inline constexpr size_t dot_product_size_max = 4'096;
inline constexpr int16_t wide_code_max = 4'095;

using DotProduct = int32_t (*)(const int16_t* wide, const char* narrow, size_t size);

// Those that this processor can execute, from the plain loop to the fastest.
std::vector<DotProduct> dot_products();

}  // namespace coterie::state::search
