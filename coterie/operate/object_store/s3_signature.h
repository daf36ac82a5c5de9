// AWS' Signature Version 4. libcurl can sign too, but its versions differ in how they read a query.
#pragma once

#include <ctime>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/operate/object_store/s3_http.h"

namespace coterie::object_store {

struct AwsCredentials {
  std::string access_key{}, secret_key{}, session_token{};
  std::optional<std::time_t> expires_at{};

  bool operator==(const AwsCredentials&) const = default;
};

// Adds the headers Host, x-amz-date, x-amz-content-sha256, x-amz-security-token and Authorization.
// The signature covers all headers. REQUIRES: the request has none of these, and no header twice
void sign_request(HttpRequest& request, const AwsCredentials& credentials, std::string_view region,
                  std::string_view service, std::time_t now);

// The value of the header Content-MD5. Empty: this OpenSSL has no MD5.
std::string content_md5(std::string_view body);

}  // namespace coterie::object_store
