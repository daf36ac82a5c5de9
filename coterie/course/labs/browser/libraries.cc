// What the programs get from shared libraries, for WebAssembly, which has only their headers.
#include <boost/crc.hpp>
#include <fmt/format-inl.h>

#include "coterie/base/crc32c.h"

// Debian's compiler-rt is built with the stack protector, which its wasi-libc lacks.
uintptr_t stack_guard asm("__stack_chk_guard") = 0xff0a0d00;

// The one thread ends with the program, whose memory is dropped: no destructor needs to run.
extern "C" int __cxa_thread_atexit(void (*)(void*), void*, void*) { return 0; }  // NOLINT

// The templates that fmt/format.h expects of its library.
namespace fmt::detail {
template dragonbox::decimal_fp<float> dragonbox::to_decimal(float) noexcept;
template dragonbox::decimal_fp<double> dragonbox::to_decimal(double) noexcept;
template thousands_sep_result<char> thousands_sep_impl(locale_ref);
template char decimal_point_impl(locale_ref);
template void vformat_to(buffer<char>&, string_view, basic_format_args<format_context>, locale_ref);
}  // namespace fmt::detail

namespace coterie {

uint32_t crc32c(std::string_view bytes, uint32_t seed) {
  // Boost wants the register with its bits in the other order.
  boost::crc_optimal<32, 0x1EDC6F41, ~0U, ~0U, true, true> crc(__builtin_bitreverse32(~seed));
  crc.process_bytes(bytes.data(), bytes.size());
  return crc.checksum();
}

}  // namespace coterie
