// The environment variables by which the images of Valkey, Redis Stack and Bitnami are configured, as
// directives (docs/operate/stand-in-packages.md). The place of each directive is its variable.
#pragma once

#include <functional>
#include <string>

#include "cli/stand_in/redis_conf.h"

namespace coterie::cli {

struct ImageDirectives {
  Directives first;      // the configuration file overrides these
  Directives overrides;  // they follow that file
  Directives last;       // they follow the command line
};

// Empty: the variable is not set.
using Environment = std::function<std::string(const std::string& name)>;

// There are none without COTERIE_IMAGE_VARIABLES=yes: outside an image, these names belong to applications.
// Reads the file that NAME_FILE names in place of NAME.
Result<ImageDirectives> directives_in_environment(const Environment& environment);

}  // namespace coterie::cli
