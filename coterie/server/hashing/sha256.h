// SHA-256 (FIPS 180-4), which names passwords and stored values. It is a module of its own because the state
// is also compiled for the browser, without OpenSSL.
#pragma once

#include <string>
#include <string_view>

namespace coterie::hashing {

std::string sha256(std::string_view bytes);  // hexadecimal, lower case

}  // namespace coterie::hashing
