// See s3_settings.h.
#include "coterie/operate/object_store/s3_settings.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/written_number.h"
#include "coterie/base/text/written_text.h"
#include "coterie/operate/object_store/s3_http.h"

namespace coterie::object_store {

namespace {

constexpr uint64_t part_mib_min = 5, part_mib_max = 5 << 10;

bool is_host_label(std::string_view text, std::string_view also) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' ||
           also.find(c) != std::string_view::npos;
  });
}

// The first of some variables that is set, or else a setting of the profile.
class SettingReader {
 public:
  // Keys in the environment need not belong to the server or the region of the default profile.
  explicit SettingReader(const Variables& variables) : variables_(variables) {
    const std::string name = named_aws_profile(variables);
    if (name.empty() && !aws_variable(variables, "AWS_ACCESS_KEY_ID").empty()) return;
    profile_ = read_aws_profiles(variables)[name.empty() ? "default" : name];
  }

  std::string get(std::initializer_list<const char*> names, const char* in_profile = "") {
    for (const char* name : names) {
      if (std::string value = aws_variable(variables_, name); !value.empty()) return value;
    }
    return profile_[in_profile];
  }

  bool is_on(const char* name, const char* in_profile) {
    return in_lower_case(get({name}, in_profile)) == "true";
  }

  // The address that is configured for "s3" or "sts". Empty: none, so it is that of AWS.
  Result<std::string> endpoint_of(const std::string& service, const char* variable) {
    if (is_on("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "ignore_configured_endpoint_urls")) return "";
    std::string url = get({variable, "AWS_ENDPOINT_URL"});
    if (const std::string section = profile_["services"]; url.empty() && !section.empty()) {
      AwsProfiles services = read_aws_services(variables_);
      if (!services.contains(section)) {
        return fail(Fault::invalid,
                    fmt::format("the AWS profile refers to a section [services {}]: "
                                "add it to the config file",
                                section));
      }
      url = services[section][service + ".endpoint_url"];
    }
    return url.empty() ? profile_["endpoint_url"] : url;
  }

 private:
  const Variables& variables_;
  AwsProfile profile_;
};

std::string_view aws_domain_of(std::string_view region) {
  constexpr std::pair<std::string_view, std::string_view> partitions[] = {
      {"cn-", "amazonaws.com.cn"},    {"eusc-", "amazonaws.eu"},
      {"us-iso-", "c2s.ic.gov"},      {"us-isob-", "sc2s.sgov.gov"},
      {"us-isof-", "csp.hci.ic.gov"}, {"eu-isoe-", "cloud.adc-e.uk"}};
  for (const auto& [start, domain] : partitions) {
    if (region.starts_with(start)) return domain;
  }
  return "amazonaws.com";
}

bool wants_fips(SettingReader& reader) {
  return reader.is_on("AWS_USE_FIPS_ENDPOINT", "use_fips_endpoint");
}

bool wants_dual_stack(SettingReader& reader) {
  return reader.is_on("AWS_USE_DUALSTACK_ENDPOINT", "use_dualstack_endpoint");
}

std::string s3_of_aws(std::string_view region, SettingReader& reader) {
  const std::string for_s3 = in_lower_case(reader.get({}, "s3.use_dualstack_endpoint"));
  const bool dual_stack = for_s3.empty() ? wants_dual_stack(reader) : for_s3 == "true";
  return fmt::format("https://s3{}{}.{}.{}", wants_fips(reader) ? "-fips" : "",
                     dual_stack ? ".dualstack" : "", region, aws_domain_of(region));
}

std::string sts_of_aws(std::string_view region, SettingReader& reader) {
  std::string_view domain = aws_domain_of(region);
  const bool dual_stack = wants_dual_stack(reader);
  if (dual_stack && domain == "amazonaws.com") domain = "api.aws";
  if (dual_stack && domain == "amazonaws.com.cn") domain = "api.amazonwebservices.com.cn";
  // In GovCloud, the ordinary address is the one for FIPS.
  const bool fips = wants_fips(reader) && (dual_stack || !region.starts_with("us-gov-"));
  return fmt::format("https://sts{}.{}.{}", fips ? "-fips" : "", region, domain);
}

Result<std::string> url_of_bucket(const S3Settings& settings, SettingReader& reader) {
  COTERIE_TRY(given, reader.endpoint_of("s3", "AWS_ENDPOINT_URL_S3"));
  COTERIE_TRY(endpoint, checked_endpoint(given.empty() ? s3_of_aws(settings.region, reader) : given,
                                         "AWS_ENDPOINT_URL"));
  std::string style = reader.get({"COTERIE_S3_ADDRESSING_STYLE"}, "s3.addressing_style");
  if (style.empty() || style == "auto") {
    // A certificate does not cover the host name of a bucket that has a dot in its name.
    const bool has_bucket_hosts = given.empty() || host_of(endpoint).ends_with(".aliyuncs.com");
    style = has_bucket_hosts && is_host_label(settings.bucket, "") ? "virtual" : "path";
  }
  if (style == "path") return fmt::format("{}/{}", endpoint, settings.bucket);
  if (style == "virtual") return endpoint.insert(endpoint.find("://") + 3, settings.bucket + ".");
  return fail(
      Fault::invalid,
      "COTERIE_S3_ADDRESSING_STYLE, or addressing_style in the profile, must be auto, path or "
      "virtual");
}

// R2 refuses parts that grow, so it gets large ones from the beginning.
Result<uint64_t> first_part_mib(const S3Settings& settings, SettingReader& reader) {
  const std::string given = reader.get({"COTERIE_S3_PART_MIB"});
  if (given.empty())
    return host_of(settings.bucket_url).ends_with(".r2.cloudflarestorage.com") ? 64u : 8u;
  const uint64_t mib = read_whole_number(given).value_or(0);
  if (mib >= part_mib_min && mib <= part_mib_max) return mib;
  return fail(Fault::invalid, fmt::format("COTERIE_S3_PART_MIB must be a number from {} to {}",
                                          part_mib_min, part_mib_max));
}

}  // namespace

uint64_t S3Settings::bytes_of_part(size_t index) const {
  constexpr size_t equal_parts = 9'000, parts_of_later_size = 100;
  const size_t doublings =
      index < equal_parts ? 0 : 1 + (index - equal_parts) / parts_of_later_size;
  return std::min(first_part_bytes << doublings, part_mib_max << 20);
}

Result<std::string> checked_endpoint(std::string_view url, std::string_view setting) {
  url = url.substr(0, url.find_last_not_of('/') + 1);
  if ((!url.starts_with("http://") && !url.starts_with("https://")) ||
      url.find_first_of("@?# \t\r\n") != std::string_view::npos)
    return fail(Fault::invalid,
                fmt::format("{} must be https://HOST[:PORT] or http://HOST[:PORT]", setting));
  return std::string(url);
}

Result<S3Settings> s3_settings(std::string_view location, const Variables& variables) {
  const std::string_view path = location.substr(std::string_view("s3://").size());
  S3Settings settings;
  settings.variables = variables;
  settings.bucket = path.substr(0, path.find('/'));
  if (!is_host_label(settings.bucket, "._") || settings.bucket.front() == '.')
    return fail(Fault::invalid,
                "write s3://BUCKET/PREFIX, where BUCKET consists of lower-case letters, digits, "
                "'-' and '.'. The server's address belongs in AWS_ENDPOINT_URL");
  settings.prefix = without_outer(path.substr(settings.bucket.size()), "/");
  if (!settings.prefix.empty()) settings.prefix += '/';
  for (const std::string_view part : {"//", "/./", "/../"}) {
    if (("/" + settings.prefix).find(part) != std::string::npos)
      return fail(Fault::invalid,
                  fmt::format("the prefix in an s3:// address may not contain {}", part));
  }
  SettingReader reader(variables);
  settings.region = reader.get({"AWS_REGION", "AWS_DEFAULT_REGION"}, "region");
  if (settings.region.empty()) settings.region = "us-east-1";
  if (!is_host_label(settings.region, "_"))
    return fail(Fault::invalid, "AWS_REGION must be the name of a region, such as eu-west-1");
  settings.ca_file = reader.get({"AWS_CA_BUNDLE"}, "ca_bundle");
  if (settings.ca_file.empty()) settings.ca_file = reader.get({"SSL_CERT_FILE"});
  COTERIE_TRY(bucket_url, url_of_bucket(settings, reader));
  settings.bucket_url = std::move(bucket_url);
  COTERIE_TRY(sts, reader.endpoint_of("sts", "AWS_ENDPOINT_URL_STS"));
  if (sts.empty()) sts = sts_of_aws(settings.region, reader);
  COTERIE_TRY(sts_url, checked_endpoint(sts, "AWS_ENDPOINT_URL_STS"));
  settings.sts_url = std::move(sts_url);
  COTERIE_TRY(mib, first_part_mib(settings, reader));
  settings.first_part_bytes = mib << 20;
  return settings;
}

Result<S3Settings> s3_settings_from_environment(std::string_view location) {
  return s3_settings(location, [](const char* name) {
    const char* value = std::getenv(name);
    return std::string(value == nullptr ? "" : value);
  });
}

}  // namespace coterie::object_store
