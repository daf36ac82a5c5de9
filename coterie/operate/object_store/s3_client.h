// Signed HTTP requests to one S3 bucket. A request is repeated a few times if the connection breaks or
// the server reports a failure of its own, and once if the credentials are refused and can be renewed.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/operate/object_store/s3_credentials.h"

namespace coterie::object_store {

struct S3Request {
  const char* method = "GET";
  std::string key{};  // with the prefix; empty: the bucket itself
  std::map<std::string, std::string> query{};
  std::vector<std::string> headers{};  // "Name: value"
  std::string_view body{};
  Duration time_limit{};  // as in HttpRequest
};

using S3Response = HttpResponse;

class S3Client {
 public:
  explicit S3Client(S3Settings settings);
  S3Client(const S3Client&) = delete;
  S3Client& operator=(const S3Client&) = delete;

  // The response, if its status is 2xx or 416 (a range of an empty object). Errors as in
  // object_store.h; their text begins with "cannot `verb` s3://...".
  Result<S3Response> send(std::string_view verb, const S3Request& request);

  const S3Settings& settings() const { return settings_; }

 private:
  struct Attempt;
  Attempt attempt(const S3Request& request);
  Attempt attempt_as(const AwsCredentials& credentials, const S3Request& request);

  S3Settings settings_;
  HttpClient http_;
  CredentialCache credentials_;
};

}  // namespace coterie::object_store
