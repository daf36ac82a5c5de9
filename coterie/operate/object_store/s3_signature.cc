// See s3_signature.h.
#include "coterie/operate/object_store/s3_signature.h"

#include <algorithm>
#include <array>
#include <map>

#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/trim_all.hpp>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "coterie/base/assert.h"
#include "coterie/base/text/date_time.h"
#include "coterie/base/text/escaping.h"
#include "coterie/server/hashing/sha256.h"

namespace coterie::object_store {

namespace {

std::string hmac_sha256(std::string_view key, std::string_view text) {
  std::string mac(32, '\0');
  const unsigned char* done = HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
                                   reinterpret_cast<const unsigned char*>(text.data()), text.size(),
                                   reinterpret_cast<unsigned char*>(mac.data()), nullptr);
  COTERIE_ASSERT(done != nullptr);
  return mac;
}

}  // namespace

void sign_request(HttpRequest& request, const AwsCredentials& credentials, std::string_view region,
                  std::string_view service, std::time_t now) {
  const std::string moment = utc_text({now * 1'000}, without_separators);
  const std::string day = moment.substr(0, moment.find('T'));
  const std::string body_hash = hashing::sha256(request.body);
  request.headers.push_back(fmt::format("Host: {}", authority_of(request.url)));
  request.headers.push_back("x-amz-date: " + moment);
  request.headers.push_back("x-amz-content-sha256: " + body_hash);
  if (!credentials.session_token.empty())
    request.headers.push_back("x-amz-security-token: " + credentials.session_token);

  std::map<std::string, std::string> sorted;
  for (const std::string& line : request.headers) {
    const size_t colon = line.find(':');
    sorted[boost::to_lower_copy(line.substr(0, colon))] =
        boost::trim_all_copy(line.substr(colon + 1));
  }
  std::string names, lines;
  for (const auto& [name, value] : sorted) {
    names += (names.empty() ? "" : ";") + name;
    lines += fmt::format("{}:{}\n", name, value);
  }
  const size_t path_at = request.url.find('/', request.url.find("://") + 3);
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method,
                  path_at == std::string::npos ? "/" : request.url.substr(path_at),
                  query_text(request.query), lines, names, body_hash);
  const std::string scope = fmt::format("{}/{}/{}/aws4_request", day, region, service);
  const std::string text =
      fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", moment, scope, hashing::sha256(canonical));
  std::string key = "AWS4" + credentials.secret_key;
  for (const std::string_view part :
       std::array<std::string_view, 5>{day, region, service, "aws4_request", text})
    key = hmac_sha256(key, part);
  request.headers.push_back(fmt::format(
      "Authorization: AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
      credentials.access_key, scope, names, in_hex(key)));
}

// It is a checksum and protects no secret, so it may come from outside a FIPS module.
std::string content_md5(std::string_view body) {
  std::array<unsigned char, 16> digest{};
  if (EVP_Q_digest(nullptr, "MD5", "-fips", body.data(), body.size(), digest.data(), nullptr) != 1)
    return {};
  std::array<unsigned char, 25> text{};
  const int size = EVP_EncodeBlock(text.data(), digest.data(), digest.size());
  return {text.begin(), text.begin() + size};
}

}  // namespace coterie::object_store
