// Where AWS' tools keep their settings: in environment variables, and in the profiles of the shared
// files ~/.aws/config and ~/.aws/credentials.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace coterie::object_store {

// Gives the value of an environment variable, or an empty string.
using Variables = std::function<std::string(const char*)>;

std::string_view without_outer(std::string_view text, std::string_view characters = " \t\r\n");
// Trimmed, because a value that came from a file often ends with a line break.
std::string aws_variable(const Variables& variables, const char* name);
// Its first MiB. None: it cannot be read.
std::optional<std::string> read_aws_file(const std::string& path);

// A setting that is indented below another one has a name such as "s3.addressing_style".
using AwsProfile = std::map<std::string, std::string>;
using AwsProfiles = std::map<std::string, AwsProfile>;

// Of both files, as they are now. The credentials file wins. A file that cannot be read is empty.
AwsProfiles read_aws_profiles(const Variables& variables);
// The sections [services NAME] of the config file, with settings such as "s3.endpoint_url".
AwsProfiles read_aws_services(const Variables& variables);
// Empty: none is named, which means "default".
std::string named_aws_profile(const Variables& variables);

}  // namespace coterie::object_store
