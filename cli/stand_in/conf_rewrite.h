// CONFIG REWRITE for a redis.conf. Redis can still start from the result.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/connection/context/settings.h"

namespace coterie::cli {

// A directive is replaced if its value has changed, and added unless it has its default. Every other byte
// stays. The value `user` is a whole ACL file, and replaces all such directives.
std::string with_directives(std::string_view conf,
                            const std::vector<server::ParameterValue>& values);
Result<void> rewrite_redis_conf(const std::string& path,
                                const std::vector<server::ParameterValue>& values);

}  // namespace coterie::cli
