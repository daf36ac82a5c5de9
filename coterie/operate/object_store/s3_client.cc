// See s3_client.h.
#include "coterie/operate/object_store/s3_client.h"

#include <chrono>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/escaping.h"
#include "coterie/operate/object_store/s3_xml.h"

namespace coterie::object_store {

namespace {

constexpr int attempts_max = 6;  // with pauses of about three seconds in all

// S3 reports these with the status 400.
bool is_about_token(std::string_view code) {
  return code == "ExpiredToken" || code == "InvalidToken" || code == "TokenRefreshRequired";
}

// The connection was too slow or has damaged the body, or an earlier try is still at work.
bool is_passing_refusal(std::string_view code) {
  return code == "RequestTimeout" || code == "BadDigest" || code == "XAmzContentSHA256Mismatch" ||
         code == "OperationAborted";
}

Fault fault_of_refusal(long status, std::string_view code) {
  if (status == 507 || code.find("Quota") != std::string_view::npos ||
      code.find("StorageFull") != std::string_view::npos)
    return Fault::no_space;
  if (status == 401 || status == 403 || is_about_token(code)) return Fault::refused;
  if (code == "NoSuchBucket" || status == 301) return Fault::invalid;
  return status == 404 ? Fault::not_found : Fault::io;
}

std::string_view advice_for_refusal(long status, std::string_view code) {
  if (code == "NoSuchBucket") return ". Create the bucket first";
  if (code == "RequestTimeTooSkewed") return ". Correct this machine's clock";
  if (status == 301 || code == "AuthorizationHeaderMalformed") return ". Check AWS_REGION";
  if (is_about_token(code)) return ". Get new credentials, or use a source that renews them";
  if (status == 401 || status == 403)
    return ". Check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the profile or role, and the "
           "bucket's policy";
  if (status == 412) return ". The object was replaced while it was being read";
  return "";
}

}  // namespace

struct S3Client::Attempt {
  Result<S3Response> response;
  bool worth_repeating = false;
  bool token_is_refused = false;
};

S3Client::S3Client(S3Settings settings)
    : settings_(std::move(settings)),
      http_(settings_.ca_file),
      credentials_(settings_, [this](const HttpRequest& request) { return http_.send(request); }) {}

Result<S3Response> S3Client::send(std::string_view verb, const S3Request& request) {
  std::chrono::milliseconds pause(100);
  for (int count = 1;; ++count, pause *= 2) {
    Attempt made = attempt(request);
    if (made.response) return std::move(made.response);
    if (!made.worth_repeating || count == attempts_max) {
      return fail(made.response.error().fault,
                  fmt::format("cannot {} s3://{}/{}{}: {}", verb, settings_.bucket,
                              request.key.empty() ? settings_.prefix : request.key,
                              count > 1 ? fmt::format(" in {} tries", count) : "",
                              made.response.error().message));
    }
    std::this_thread::sleep_for(pause);
  }
}

S3Client::Attempt S3Client::attempt(const S3Request& request) {
  const auto without_credentials = [](const Error& error) {
    return Attempt{std::unexpected(error), error.fault == Fault::io};
  };
  const Result<AwsCredentials> used = credentials_.current(std::time(nullptr));
  if (!used) return without_credentials(used.error());
  Attempt made = attempt_as(*used, request);
  if (made.response || made.response.error().fault != Fault::refused) return made;
  const Result<AwsCredentials> renewed = credentials_.renew(std::time(nullptr));
  if (!renewed && made.token_is_refused) return without_credentials(renewed.error());
  if (!renewed || *renewed == *used) return made;
  return attempt_as(*renewed, request);
}

S3Client::Attempt S3Client::attempt_as(const AwsCredentials& credentials,
                                       const S3Request& request) {
  HttpRequest http{.method = request.method,
                   .url = settings_.bucket_url + "/" + percent_encoded(request.key, "-._~/"),
                   .query = request.query,
                   .headers = request.headers,
                   .body = request.body,
                   .time_limit = request.time_limit};
  const std::string_view method = request.method;
  if (method == "PUT" || method == "POST")
    http.headers.emplace_back("Content-Type: application/octet-stream");
  // Object Lock demands a checksum, and servers differ in the newer ones that they take.
  if (const std::string md5 = method == "PUT" ? content_md5(request.body) : ""; !md5.empty())
    http.headers.push_back("Content-MD5: " + md5);
  sign_request(http, credentials, settings_.region, "s3", std::time(nullptr));
  Result<HttpResponse> sent = http_.send(http);
  if (!sent) return {fail(Fault::io, sent.error().message), sent.error().fault == Fault::io};
  S3Response& response = *sent;

  // A server that completes an upload sends the status 200 first, and may report an error after it.
  const bool accepted = response.status / 100 == 2 || response.status == 416;
  if (accepted && method != "POST") return {std::move(response)};
  const S3Refusal refusal = parse_s3_refusal(response.body);
  if (accepted && refusal.code.empty()) return {std::move(response)};
  const Fault fault = fault_of_refusal(response.status, refusal.code);
  return {fail(fault, fmt::format("the server answered {}{}{}", response.status, refusal.quoted(),
                                  advice_for_refusal(response.status, refusal.code))),
          fault == Fault::io && (accepted || response.status >= 500 || response.status == 429 ||
                                 is_passing_refusal(refusal.code)),
          is_about_token(refusal.code)};
}

}  // namespace coterie::object_store
