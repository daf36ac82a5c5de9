// See s3_http.h.
#include "coterie/operate/object_store/s3_http.h"

#include <array>
#include <utility>

#include <curl/curl.h>
#include <fmt/format.h>

#include "coterie/base/text/escaping.h"

namespace coterie::object_store {

namespace {

constexpr size_t response_bytes_max = 64u << 20;

size_t collect_body(char* data, size_t /*one*/, size_t size, void* target) {
  std::string& body = *static_cast<std::string*>(target);
  if (body.size() + size > response_bytes_max) return 0;
  body.append(data, size);
  return size;
}

std::string response_header(CURL* curl, const char* name) {
  curl_header* header = nullptr;
  return curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK ? header->value
                                                                                 : "";
}

CURL* new_curl_handle() {
  [[maybe_unused]] static const CURLcode once = curl_global_init(CURL_GLOBAL_DEFAULT);
  return curl_easy_init();
}

void limit_time(CURL* curl, Duration limit) {
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, 10L);
  curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, static_cast<long>(limit.ms()));
  if (limit.ns > 0) return;
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, 30L);
}

}  // namespace

std::string query_text(const std::map<std::string, std::string>& query) {
  std::string text;
  for (const auto& [name, value] : query)
    text += fmt::format("{}{}={}", text.empty() ? "" : "&", percent_encoded(name),
                        percent_encoded(value));
  return text;
}

std::string_view authority_of(std::string_view url) {
  const std::string_view own_port = url.starts_with("https:") ? ":443" : ":80";
  url.remove_prefix(url.find("://") + 3);
  url = url.substr(0, url.find_first_of("/?#"));
  if (url.ends_with(own_port)) url.remove_suffix(own_port.size());
  return url;
}

std::string_view host_of(std::string_view url) {
  const std::string_view authority = authority_of(url);
  if (authority.starts_with('[')) return authority.substr(1, authority.find(']') - 1);
  return authority.substr(0, authority.find(':'));
}

HttpClient::HttpClient(std::string ca_file)
    : ca_file_(std::move(ca_file)), curl_(new_curl_handle(), curl_easy_cleanup) {}

Result<HttpResponse> HttpClient::send(const HttpRequest& request) {
  CURL* curl = curl_.get();
  if (curl == nullptr) return fail(Fault::io, "libcurl could not be started");
  std::unique_ptr<curl_slist, void (*)(curl_slist*)> headers(nullptr, curl_slist_free_all);
  for (const std::string& line : request.headers)
    headers.reset(curl_slist_append(headers.release(), line.c_str()));
  const std::string url =
      request.query.empty() ? request.url : request.url + "?" + query_text(request.query);
  HttpResponse response;
  std::array<char, CURL_ERROR_SIZE> reason{};
  curl_easy_reset(curl);
  if (const std::string_view method = request.method; method == "PUT" || method == "POST") {
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                     static_cast<curl_off_t>(request.body.size()));
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
  }
  curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method);
  curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  if (request.is_direct) curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
  if (!ca_file_.empty()) curl_easy_setopt(curl, CURLOPT_CAINFO, ca_file_.c_str());
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, collect_body);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &response.body);
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, reason.data());
  limit_time(curl, request.time_limit);
  const CURLcode result = curl_easy_perform(curl);
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, nullptr);
  if (result != CURLE_OK) {
    const std::string why = reason[0] != 0 ? reason.data() : curl_easy_strerror(result);
    if (result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE)
      return fail(Fault::invalid, why + ". Name the server's authority in AWS_CA_BUNDLE");
    return fail(Fault::io, why);
  }
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &response.status);
  response.etag = response_header(curl, "ETag");
  response.content_range = response_header(curl, "Content-Range");
  return response;
}

}  // namespace coterie::object_store
