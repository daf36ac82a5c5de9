// HTTP requests, made with libcurl, for S3 and for the services that issue its credentials.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::object_store {

struct HttpRequest {
  const char* method = "GET";
  std::string url{};                           // encoded, and without a query
  std::map<std::string, std::string> query{};  // not encoded
  std::vector<std::string> headers{};          // "Name: value"
  std::string_view body{};
  Duration time_limit{};   // 0: none, but a transfer that stands still for 30 s fails
  bool is_direct = false;  // no proxy is used
};

struct HttpResponse {
  long status = 0;
  std::string etag{};
  std::string content_range{};
  std::string body{};
};

// "a=1&b=2", encoded.
std::string query_text(const std::map<std::string, std::string>& query);
// The host of an http:// or https:// URL, with its port unless that is the scheme's own.
std::string_view authority_of(std::string_view url);
// The same without any port, and without brackets.
std::string_view host_of(std::string_view url);

// It keeps its connections between requests, and follows no redirection.
class HttpClient {
 public:
  explicit HttpClient(std::string ca_file);  // empty: the system's authorities

  // A response of any status. Fault::io: none has come. Fault::invalid: the server is not trusted.
  Result<HttpResponse> send(const HttpRequest& request);

 private:
  std::string ca_file_;
  std::unique_ptr<void, void (*)(void*)> curl_;
};

}  // namespace coterie::object_store
