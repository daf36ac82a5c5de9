// See s3_credential_sources.h.
#include "coterie/operate/object_store/s3_credential_sources.h"

#include <algorithm>
#include <utility>

#include <boost/algorithm/string/predicate.hpp>
#include <boost/json.hpp>
#include <fmt/format.h>

#include "coterie/base/text/date_time.h"
#include "coterie/base/text/escaping.h"
#include "coterie/base/text/host.h"
#include "coterie/operate/object_store/s3_credential_process.h"
#include "coterie/operate/object_store/s3_xml.h"

namespace coterie::object_store {

namespace {

using FoundCredentials = Result<std::optional<AwsCredentials>>;
using Fields = std::map<std::string, std::string>;

constexpr Duration metadata_patience = seconds(2), container_patience = seconds(10),
                   process_patience = seconds(60);

std::optional<std::time_t> time_of_expiration(std::string_view text) {
  return read_date_time(text).transform(
      [](WrittenTime written) { return written.time.ms / 1'000; });
}

bool fits_a_header(std::string_view text) {
  return std::ranges::none_of(text, [](char c) { return static_cast<unsigned char>(c) < ' '; });
}

// `fields` have the names that AWS' services use. An expiration that cannot be read is left to S3.
FoundCredentials credentials_in(Fields fields, std::string_view origin, Fault if_wrong) {
  AwsCredentials found{fields["AccessKeyId"], fields["SecretAccessKey"],
                       fields[fields.contains("Token") ? "Token" : "SessionToken"],
                       time_of_expiration(fields["Expiration"])};
  if (found.access_key.empty() || found.secret_key.empty())
    return fail(if_wrong, fmt::format("{} must give both an access key and a secret key", origin));
  if (!fits_a_header(found.access_key + found.session_token)) {
    return fail(
        if_wrong,
        fmt::format("the access key and the session token of {} may not contain a line break",
                    origin));
  }
  return found;
}

FoundCredentials credentials_in_json(std::string_view text, std::string_view origin) {
  boost::system::error_code error;
  const boost::json::value document = boost::json::parse(text, error);
  if (error || !document.is_object())
    return fail(Fault::refused, fmt::format("{} has not answered with a JSON object", origin));
  Fields fields;
  for (const auto& [name, value] : document.get_object()) {
    if (value.is_string()) fields[name] = value.get_string();
  }
  return credentials_in(std::move(fields), origin, Fault::refused);
}

class CredentialFinder {
 public:
  CredentialFinder(const S3Settings& settings, const SendHttp& send, std::time_t now)
      : settings_(settings), send_(send), now_(now) {}

  FoundCredentials in_environment() const {
    const std::string key = variable("AWS_ACCESS_KEY_ID"),
                      secret = variable("AWS_SECRET_ACCESS_KEY");
    if (key.empty() && secret.empty()) return std::nullopt;
    if (key.empty() || secret.empty())
      return fail(Fault::invalid, "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY together");
    return credentials_in({{"AccessKeyId", key},
                           {"SecretAccessKey", secret},
                           {"Token", variable("AWS_SESSION_TOKEN")}},
                          "the environment", Fault::invalid);
  }

  FoundCredentials in_profiles() const {
    const AwsProfiles profiles = read_aws_profiles(settings_.variables);
    const std::string name = named_aws_profile(settings_.variables);
    if (name.empty() && !profiles.contains("default")) return std::nullopt;
    return in_profile(profiles, name.empty() ? "default" : name, 0);
  }

  FoundCredentials by_web_identity() const {
    const std::string file = variable("AWS_WEB_IDENTITY_TOKEN_FILE"),
                      role = variable("AWS_ROLE_ARN");
    if (file.empty()) return std::nullopt;
    if (role.empty()) return fail(Fault::invalid, "AWS_WEB_IDENTITY_TOKEN_FILE needs AWS_ROLE_ARN");
    return assume_with_token(
        {{"role_arn", role}, {"role_session_name", variable("AWS_ROLE_SESSION_NAME")}}, file);
  }

  FoundCredentials of_container() const {
    constexpr std::string_view origin = "the container's credential service";
    COTERIE_TRY(url, container_url());
    if (url.empty()) return std::nullopt;
    std::string token = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
    if (const std::string file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
        !file.empty()) {
      COTERIE_TRY(current, token_in(file));
      token = std::move(current);
    }
    if (!fits_a_header(token))
      return fail(Fault::invalid,
                  "the container's authorization token may not contain a line break");
    HttpRequest request{.url = url, .time_limit = container_patience, .is_direct = true};
    if (!token.empty()) request.headers.push_back("Authorization: " + token);
    COTERIE_TRY(body, body_of(request, origin));
    return credentials_in_json(body, origin);
  }

  // Version 2 of the instance metadata service.
  FoundCredentials of_instance() const {
    constexpr std::string_view origin = "the instance metadata service";
    if (boost::iequals(variable("AWS_EC2_METADATA_DISABLED"), "true")) return std::nullopt;
    std::string given = variable("AWS_EC2_METADATA_SERVICE_ENDPOINT");
    if (given.empty()) {
      given = boost::iequals(variable("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"), "ipv6")
                  ? "http://[fd00:ec2::254]"
                  : "http://169.254.169.254";
    }
    COTERIE_TRY(endpoint, checked_endpoint(given, "AWS_EC2_METADATA_SERVICE_ENDPOINT"));
    HttpRequest request{.method = "PUT",
                        .url = endpoint + "/latest/api/token",
                        .headers = {"X-aws-ec2-metadata-token-ttl-seconds: 60"},
                        .time_limit = metadata_patience,
                        .is_direct = true};
    COTERIE_TRY(token, body_of(request, origin));
    if (!fits_a_header(token))
      return fail(Fault::refused, fmt::format("{} has not answered with a token", origin));
    request.method = "GET";
    request.url = endpoint + "/latest/meta-data/iam/security-credentials/";
    request.headers = {"X-aws-ec2-metadata-token: " + token};
    COTERIE_TRY(roles, body_of(request, origin));
    request.url += percent_encoded(roles.substr(0, roles.find_first_of("\r\n")), "-._~+=,@");
    COTERIE_TRY(body, body_of(request, origin));
    return credentials_in_json(body, origin);
  }

 private:
  std::string variable(const char* name) const { return aws_variable(settings_.variables, name); }

  static Result<std::string> token_in(const std::string& path) {
    const std::optional<std::string> text = read_aws_file(path);
    if (!text) return fail(Fault::invalid, fmt::format("cannot read the token file {:?}", path));
    return std::string(without_outer(*text));
  }

  Result<std::string> body_of(const HttpRequest& request, std::string_view origin) const {
    const Result<HttpResponse> response = send_(request);
    if (!response)
      return fail(response.error().fault, fmt::format("{}: {}", origin, response.error().message));
    if (response->status == 200) return std::string(without_outer(response->body));
    const S3Refusal refusal = parse_s3_refusal(response->body);
    const bool may_pass = response->status >= 500 || response->status == 429 ||
                          refusal.code == "Throttling" || refusal.code == "IDPCommunicationError";
    return fail(may_pass ? Fault::io : Fault::refused,
                fmt::format("{} answered {}{}", origin, response->status, refusal.quoted()));
  }

  // Without TLS, the token and the credentials may travel only within the machine. Empty: none is set.
  Result<std::string> container_url() const {
    if (const std::string path = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
        !path.empty()) {
      if (path.starts_with('/')) return "http://169.254.170.2" + path;
      return fail(Fault::invalid, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must begin with /");
    }
    const std::string url = variable("AWS_CONTAINER_CREDENTIALS_FULL_URI");
    if (url.empty() || url.starts_with("https://")) return url;
    if (url.starts_with("http://") && authority_of(url).find('@') == std::string_view::npos) {
      const std::string_view host = host_of(url);
      if (is_loopback_host(host) || host == "169.254.170.2" || host == "169.254.170.23" ||
          host == "fd00:ec2::23")
        return url;
    }
    return fail(Fault::invalid,
                "AWS_CONTAINER_CREDENTIALS_FULL_URI must begin with https://, unless it names this "
                "machine or the agent of ECS or EKS");
  }

  // `signer`: none for a request that proves its right by a token.
  FoundCredentials ask_sts(Fields form, AwsProfile& role,
                           const std::optional<AwsCredentials>& signer) const {
    const std::string action = form["Action"];
    form["Version"] = "2011-06-15";
    form["RoleArn"] = role["role_arn"];
    form["RoleSessionName"] = role["role_session_name"].empty() ? fmt::format("coterie-{}", now_)
                                                                : role["role_session_name"];
    if (!role["duration_seconds"].empty()) form["DurationSeconds"] = role["duration_seconds"];
    const std::string text = query_text(form);
    HttpRequest request{.method = "POST",
                        .url = settings_.sts_url + "/",
                        .headers = {"Content-Type: application/x-www-form-urlencoded"},
                        .body = text};
    if (signer) sign_request(request, *signer, settings_.region, "sts", now_);
    COTERIE_TRY(body, body_of(request, "STS"));
    return credentials_in(parse_sts_credentials(body, action), "STS", Fault::refused);
  }

  FoundCredentials assume_with_token(AwsProfile role, const std::string& file) const {
    COTERIE_TRY(token, token_in(file));
    return ask_sts({{"Action", "AssumeRoleWithWebIdentity"}, {"WebIdentityToken", token}}, role,
                   {});
  }

  static FoundCredentials keys_of(AwsProfile& profile, const std::string& origin) {
    return credentials_in({{"AccessKeyId", profile["aws_access_key_id"]},
                           {"SecretAccessKey", profile["aws_secret_access_key"]},
                           {"Token", profile["aws_session_token"]}},
                          origin, Fault::invalid);
  }

  FoundCredentials source_of_role(const AwsProfiles& profiles, AwsProfile& role, int depth) const {
    if (!role["source_profile"].empty())
      return in_profile(profiles, role["source_profile"], depth + 1);
    const std::string& source = role["credential_source"];
    if (source == "Environment") return in_environment();
    if (source == "EcsContainer") return of_container();
    if (source == "Ec2InstanceMetadata") return of_instance();
    return std::nullopt;
  }

  // A profile that is the source of a role gives its own keys first, so it may be its own source.
  FoundCredentials in_profile(const AwsProfiles& profiles, const std::string& name,
                              int depth) const {
    constexpr int depth_max = 8;
    const std::string origin = fmt::format("the profile {:?}", name);
    if (!profiles.contains(name))
      return fail(Fault::invalid,
                  origin + " is neither in ~/.aws/config nor in ~/.aws/credentials");
    if (depth > depth_max)
      return fail(Fault::invalid, origin + " is in a circle of source_profile");
    AwsProfile profile = profiles.at(name);
    const auto has = [&](const char* setting) { return !profile[setting].empty(); };
    const bool has_keys = has("aws_access_key_id") || has("aws_secret_access_key");
    if (has_keys && (depth > 0 || !has("role_arn"))) return keys_of(profile, origin);
    if (has("role_arn") && has("web_identity_token_file"))
      return assume_with_token(profile, profile["web_identity_token_file"]);
    if (has("role_arn") && !has("mfa_serial")) {
      COTERIE_TRY(signer, source_of_role(profiles, profile, depth));
      if (!signer)
        return fail(Fault::invalid,
                    origin + " needs a source_profile or a credential_source that has credentials");
      Fields form{{"Action", "AssumeRole"}};
      if (has("external_id")) form["ExternalId"] = profile["external_id"];
      return ask_sts(std::move(form), profile, signer);
    }
    if (has("credential_process") && !has("role_arn")) {
      COTERIE_TRY(output, run_credential_process(profile["credential_process"], process_patience));
      return credentials_in_json(output, "credential_process");
    }
    if (!has("role_arn") && !has("sso_session") && !has("sso_start_url") && !has("login_session"))
      return std::nullopt;
    return fail(Fault::invalid,
                origin +
                    " needs an interactive login. Use another profile, with credential_process = "
                    "aws configure export-credentials --profile NAME --format process");
  }

  const S3Settings& settings_;
  const SendHttp& send_;
  std::time_t now_;
};

}  // namespace

Result<std::optional<AwsCredentials>> ask_credential_source(CredentialSource source,
                                                            const S3Settings& settings,
                                                            const SendHttp& send, std::time_t now) {
  const CredentialFinder finder(settings, send, now);
  switch (source) {
    case CredentialSource::environment:
      return finder.in_environment();
    case CredentialSource::profile:
      return finder.in_profiles();
    case CredentialSource::web_identity:
      return finder.by_web_identity();
    case CredentialSource::container:
      return finder.of_container();
    case CredentialSource::instance:
      return finder.of_instance();
  }
  return std::nullopt;
}

}  // namespace coterie::object_store
