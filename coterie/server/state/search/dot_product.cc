// See dot_product.h.
#include "coterie/server/state/search/dot_product.h"

namespace coterie::state::search {

namespace {

int32_t plain_dot_product(const int16_t* wide, const char* narrow, size_t size) {
  int32_t sum = 0;
#ifdef __clang__  // its wider steps would leave all of an outline to the scalar loop
#pragma clang loop vectorize_width(32) interleave_count(1)
#endif
  for (size_t i = 0; i < size; ++i) sum += wide[i] * static_cast<int8_t>(narrow[i]);
  return sum;
}

#ifdef __x86_64__
// The compiler vectorizes the same loop for each set of instructions (server/CMakeLists.txt).
[[gnu::target("avx2"), gnu::flatten]] int32_t avx2_dot_product(const int16_t* wide,
                                                               const char* narrow, size_t size) {
  return plain_dot_product(wide, narrow, size);
}

[[gnu::target("avx512bw"), gnu::flatten]] int32_t avx512_dot_product(const int16_t* wide,
                                                                     const char* narrow,
                                                                     size_t size) {
  return plain_dot_product(wide, narrow, size);
}
#endif

}  // namespace

std::vector<DotProduct> dot_products() {
  std::vector<DotProduct> all{plain_dot_product};
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx2")) all.push_back(avx2_dot_product);
  if (__builtin_cpu_supports("avx512bw")) all.push_back(avx512_dot_product);
#endif
  return all;
}

}  // namespace coterie::state::search
