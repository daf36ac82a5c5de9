// The sources of credentials and their renewal. No socket is opened: a function plays all services.
#include "coterie/operate/object_store/s3_credentials.h"

#include <filesystem>
#include <fstream>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "coterie/operate/object_store/s3_credential_process.h"

namespace coterie::object_store {
namespace {

class Credentials : public ::testing::Test {
 protected:
  static constexpr std::time_t noon = 1'769'860'800;  // 2026-01-31T12:00:00Z

  void SetUp() override {
    std::filesystem::remove_all(home);
    std::filesystem::create_directories(home + "/.aws");
  }
  void write(const std::string& name, const std::string& text) const {
    std::ofstream(home + "/" + name) << text;
  }
  CredentialCache new_cache() {
    settings =
        s3_settings("s3://data", [this](const char* name) { return variables[name]; }).value();
    return {settings, [this](const HttpRequest& request) { return answer(request); }};
  }
  // The access key, or the error.
  static std::string shown(const Result<AwsCredentials>& found) {
    return found ? found->access_key
                 : fmt::format("{}: {}", fault_name(found.error().fault), found.error().message);
  }
  std::string first() { return shown(new_cache().current(noon)); }
  static bool has(const std::string& text, std::string_view part) { return text.contains(part); }

  Result<HttpResponse> answer(const HttpRequest& request) {
    asked.push_back(fmt::format("{} {} {} {}", request.method, request.url, request.body,
                                fmt::join(request.headers, "|")));
    if (status == 0) return fail(Fault::io, "no answer");
    if (status != 200) return HttpResponse{.status = status};
    if (request.url.ends_with("/api/token")) return HttpResponse{.status = 200, .body = "pass"};
    if (request.url.ends_with("credentials/")) return HttpResponse{.status = 200, .body = "role\n"};
    const std::string key = fmt::format("issued{}", ++issued);
    if (request.body.empty()) {
      EXPECT_TRUE(request.is_direct);
      return HttpResponse{
          .status = 200,
          .body = fmt::format(
              R"({{"AccessKeyId": "{}", "SecretAccessKey": "s", "Token": "t", "Expiration": "2026-01-31T14:00:00.5+01:00"}})",
              key)};
    }
    return HttpResponse{
        .status = 200,
        .body = fmt::format("<{0}Response><{0}Result><Credentials><AccessKeyId>{1}</AccessKeyId>"
                            "<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>"
                            "</Credentials></{0}Result></{0}Response>",
                            request.body.substr(7, request.body.find('&') - 7), key)};
  }

  const std::string home = ::testing::TempDir() + "/aws-home";
  std::map<std::string, std::string> variables{{"HOME", home}};
  S3Settings settings;
  std::vector<std::string> asked;
  long status = 200;  // 0: nothing answers
  int issued = 0;
};

TEST_F(Credentials, ComeFromTheFirstSourceThatIsSetUp) {
  EXPECT_EQ(first(), "issued1");
  EXPECT_THAT(
      asked,
      ::testing::ElementsAre(
          "PUT http://169.254.169.254/latest/api/token  X-aws-ec2-metadata-token-ttl-seconds: 60",
          "GET http://169.254.169.254/latest/meta-data/iam/security-credentials/  "
          "X-aws-ec2-metadata-token: pass",
          "GET http://169.254.169.254/latest/meta-data/iam/security-credentials/role  "
          "X-aws-ec2-metadata-token: pass"));
  variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "/v2/task";
  EXPECT_EQ(first(), "issued2");
  EXPECT_EQ(asked.back(), "GET http://169.254.170.2/v2/task  ");
  write("token", "a+b\n");
  variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = home + "/token";
  variables["AWS_ROLE_ARN"] = "arn:role";
  write(".aws/config", "[default]\nregion = eu-west-1\n");
  EXPECT_EQ(first(), "issued3");
  EXPECT_PRED2(has, asked.back(),
               "POST https://sts.eu-west-1.amazonaws.com/ "
               "Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Arole&");
  EXPECT_PRED2(has, asked.back(), "&WebIdentityToken=a%2Bb ");
  write(".aws/credentials", "[default]\naws_access_key_id = file\naws_secret_access_key = s\n");
  EXPECT_EQ(first(), "file");
  variables["AWS_ACCESS_KEY_ID"] = "variable\r\n";
  EXPECT_PRED2(has, first(), "invalid: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY together");
  variables["AWS_SECRET_ACCESS_KEY"] = "s\n";
  EXPECT_EQ(first(), "variable");
  EXPECT_EQ(settings.region, "us-east-1");
  variables["AWS_SESSION_TOKEN"] = "a\r\nHost: other";
  EXPECT_PRED2(has, first(), "line break");
}

TEST_F(Credentials, AreMissingWithoutASource) {
  status = 0;
  variables["AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"] = "IPv6";
  EXPECT_PRED2(has, first(), "invalid: there are no credentials");
  EXPECT_PRED2(has, asked.at(0), "http://[fd00:ec2::254]/");
  variables["AWS_EC2_METADATA_DISABLED"] = "True";
  EXPECT_PRED2(has, first(), "invalid: there are no credentials");
  EXPECT_EQ(asked.size(), 1u);
}

TEST_F(Credentials, OfAContainerTravelInPlaintextOnlyOnItsMachine) {
  variables["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = "unused";
  variables["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = home + "/token";
  write("token", "proof\n");
  for (const std::string url : {"http://169.254.170.23/v1", "http://[fd00:ec2::23]/v1",
                                "http://127.0.0.1:1/", "https://a.example/"}) {
    variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = url;
    EXPECT_PRED2(has, first(), "issued");
    EXPECT_EQ(asked.back(), "GET " + url + "  Authorization: proof");
  }
  for (const char* url :
       {"http://a.example/", "http://127.0.0.1:1@a.example/", "file:///etc", "x"}) {
    variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = url;
    EXPECT_PRED2(has, first(), "must begin with https://");
  }
  EXPECT_EQ(asked.size(), 4u);
}

TEST_F(Credentials, OfProfilesAreKeysProgramsOrRoles) {
  write("printed", R"({"Version": 1, "AccessKeyId": "printed", "SecretAccessKey": "s"})");
  write(".aws/credentials",
        "\xEF\xBB\xBF[keys]\r\nAWS_ACCESS_KEY_ID=wins\r\naws_secret_access_key=s\r\n");
  write(".aws/config",
        "[profile keys] # a comment\naws_access_key_id = loses\nendpoint_url = http://host\ns3 =\n "
        " addressing_style = virtual\nregion = here\n"
        "[profile program]\ncredential_process = cat '" +
            home +
            "/printed'\n"
            "[profile failing]\ncredential_process = false\n"
            "[profile role]\nrole_arn = arn\nsource_profile = program\nexternal_id = x\n"
            "[profile circle]\nrole_arn = arn\nsource_profile = circle\n"
            "[profile sso]\nsso_session = mine\n[sso-session mine]\nsso_region = there\n");
  for (const auto& [name, result] :
       {std::pair{"program", "printed"},
        {"failing", "refused: credential_process has ended with code 1"},
        {"role", "issued1"},
        {"circle", "circle of source_profile"},
        {"sso", "export-credentials"},
        {"mine", "invalid: the profile \"mine\" is neither"},
        {"keys", "wins"}}) {
    variables["AWS_PROFILE"] = name;
    EXPECT_PRED2(has, first(), result);
  }
  EXPECT_EQ(settings.bucket_url + " " + settings.region, "http://data.host here");
  ASSERT_EQ(asked.size(), 1u);
  EXPECT_PRED2(has, asked[0], "Action=AssumeRole&ExternalId=x&");
  EXPECT_PRED2(has, asked[0], "Credential=printed/20260131/us-east-1/sts/");
}

TEST_F(Credentials, AreRenewedEarlyAndOutlastAFailureOfTheirSource) {
  CredentialCache cache = new_cache();
  EXPECT_EQ(cache.current(noon).value().expires_at, noon + 3'600);
  EXPECT_EQ(shown(cache.current(noon + 3'299)), "issued1");
  EXPECT_EQ(shown(cache.current(noon + 3'300)), "issued2");
  status = 503;
  asked.clear();
  EXPECT_EQ(shown(cache.current(noon + 3'500)), "issued2");
  EXPECT_EQ(shown(cache.current(noon + 3'501)), "issued2");
  EXPECT_EQ(asked.size(), 1u);
  EXPECT_PRED2(has, shown(cache.current(noon + 3'600)),
               "input/output: the credentials cannot be renewed");
  status = 404;
  EXPECT_PRED2(has, shown(cache.current(noon + 3'601)), "refused: ");
}

TEST_F(Credentials, NeverComeFromAnotherSourceLater) {
  write(".aws/credentials", "[default]\naws_access_key_id = old\naws_secret_access_key = s\n");
  CredentialCache cache = new_cache();
  EXPECT_EQ(shown(cache.current(noon)), "old");
  write(".aws/credentials", "[default]\naws_access_key_id = new\naws_secret_access_key = s\n");
  EXPECT_EQ(shown(cache.renew(noon)), "new");
  write(".aws/credentials", "");
  EXPECT_PRED2(has, shown(cache.renew(noon)), "refused: ");
  EXPECT_TRUE(asked.empty());
}

TEST(CredentialProcesses, HaveLimits) {
  EXPECT_EQ(run_credential_process("sleep 60", milliseconds(50)).error().fault, Fault::io);
  for (const char* command : {"yes", "/no/such/program", "echo a | cat", "echo $(id)", "''"})
    EXPECT_EQ(run_credential_process(command, seconds(30)).error().fault, Fault::refused)
        << command;
}

}  // namespace
}  // namespace coterie::object_store
