// What `coterie certs` prints. docs/secure/certificates.md describes the JSON.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coterie/operate/certs/listing.h"

namespace coterie::cli {

// `next_step` is printed only if something was written.
std::string written_text(const std::vector<certs::Path>& written, std::string_view next_step);
std::string written_json(const std::vector<certs::Path>& written);

std::string listing_table(const std::vector<certs::Listed>& all, WallTime now);
std::string listing_json(const std::vector<certs::Listed>& all, WallTime now);

}  // namespace coterie::cli
