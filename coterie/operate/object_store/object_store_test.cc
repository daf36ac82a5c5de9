// The contract of an ObjectStore. It is checked in a directory, and also under the s3:// address in
// COTERIE_TEST_S3 if that is set (tests/engines/test_s3.py).
#include "coterie/operate/object_store/object_store.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "coterie/operate/object_store/s3_settings.h"
#include "coterie/operate/object_store/s3_signature.h"
#include "coterie/operate/object_store/s3_xml.h"

namespace coterie::object_store {
namespace {

namespace fs = std::filesystem;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class Stores : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = fs::temp_directory_path() / "coterie-store-XXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    folder = pattern;
    const char* s3 = std::getenv("COTERIE_TEST_S3");
    const std::string name = ::testing::UnitTest::GetInstance()->current_test_info()->name();
    location = fmt::format("{}/not yet there/{}", s3 == nullptr ? pattern : s3, name);
    store = open_store(location + "/").value();
  }
  void TearDown() override { fs::remove_all(folder); }

  fs::path folder;
  std::string location;
  std::unique_ptr<ObjectStore> store;
};
using DirectoryStores = Stores;

#define EXPECT_DONE(expression) \
  if (const auto done = (expression); !done) ADD_FAILURE() << done.error().message

TEST_F(Stores, KeepListAndRemoveObjects) {
  EXPECT_EQ(store->location(), location);
  EXPECT_THAT(store->list().value(), IsEmpty());
  EXPECT_DONE(store->put("b/deep/one.log", "old"));
  EXPECT_DONE(store->put("b/deep/one.log", "newer"));
  EXPECT_DONE(store->put("a", ""));
  EXPECT_THAT(store->list().value(),
              ElementsAre(ObjectInfo{"a", 0}, ObjectInfo{"b/deep/one.log", 5}));
  EXPECT_EQ(store->get("a", 0).value(), "");
  EXPECT_EQ(store->get("b/deep/one.log", 5).value(), "newer");
  EXPECT_EQ(store->get("b/deep/one.log", 4).error().fault, Fault::corrupt);
  EXPECT_DONE(store->remove("b/deep/one.log"));
  EXPECT_DONE(store->remove("b/deep/one.log"));
  EXPECT_EQ(store->open("b/deep/one.log").error().fault, Fault::not_found);
  EXPECT_THAT(store->list().value(), ElementsAre(ObjectInfo{"a", 0}));
}

TEST_F(Stores, ListTheirFoldersAndEachByItself) {
  EXPECT_THAT(store->folders({}).value(), IsEmpty());
  for (const char* name : {"b/deep/one", "b/two", "bb/three", "a/four", "five"})
    EXPECT_DONE(store->put(name, "x"));
  EXPECT_THAT(store->folders({}).value(), ElementsAre("a", "b", "bb"));
  EXPECT_THAT(store->list_folder("b", {}).value(),
              ElementsAre(ObjectInfo{"b/deep/one", 1}, ObjectInfo{"b/two", 1}));
  EXPECT_THAT(store->list_folder("c", {}).value(), IsEmpty());
  EXPECT_EQ(store->list_folder("..", {}).error().fault, Fault::invalid);
}

TEST_F(Stores, ShowALargeObjectOnlyWhenItIsFinished) {
  std::string bytes;
  for (int i = 0; bytes.size() < (17u << 20); ++i)
    bytes += std::string(1'000, 'x') + std::to_string(i);
  auto finished = store->create("finished").value();
  auto dropped = store->create("dropped").value();
  EXPECT_DONE(finished->append(bytes));
  EXPECT_DONE(dropped->append(bytes));
  EXPECT_THAT(store->list().value(), IsEmpty());
  dropped.reset();
  EXPECT_DONE(store->remove_abandoned());
  EXPECT_DONE(finished->finish());
  EXPECT_THAT(store->list().value(), ElementsAre(ObjectInfo{"finished", bytes.size()}));
  EXPECT_TRUE(store->get("finished", bytes.size()).value() == bytes);
}

TEST_F(Stores, RefuseNamesThatLeadElsewhere) {
  for (const char* name :
       {"", "../out", "a/../../out", "/etc/passwd", "a//b", "a/", ".hidden", "a b"}) {
    EXPECT_EQ(store->create(name).error().fault, Fault::invalid) << name;
    EXPECT_EQ(store->open(name).error().fault, Fault::invalid) << name;
    EXPECT_EQ(store->remove(name).error().fault, Fault::invalid) << name;
  }
}

TEST_F(DirectoryStores, RemoveWhatAKilledWriterLeftAndNothingElse) {
  EXPECT_DONE(store->put("chain/kept", "data"));
  for (const char* name : {"chain/.unfinished-abcdef", ".DS_Store", "my notes.txt"})
    std::ofstream(fs::path(location) / name) << "text";
  EXPECT_DONE(store->remove_abandoned());
  EXPECT_FALSE(fs::exists(fs::path(location) / "chain/.unfinished-abcdef"));
  EXPECT_TRUE(fs::exists(fs::path(location) / "my notes.txt"));
  EXPECT_THAT(store->list().value(), ElementsAre(ObjectInfo{"chain/kept", 4}));
  EXPECT_EQ(fs::status(fs::path(location) / "chain/kept").permissions(),
            fs::perms::owner_read | fs::perms::owner_write);
}

TEST_F(DirectoryStores, NameAFileThatIsInTheWay) {
  std::ofstream(folder / "file") << "text";
  const auto in_a_file = open_store(folder / "file").value();
  EXPECT_THAT(in_a_file->put("a", "").error().message, HasSubstr("file: Not a directory"));
  EXPECT_THAT(in_a_file->list().error().message, HasSubstr("file: Not a directory"));
  EXPECT_THAT(open_store("gs://bucket").error().message, HasSubstr("gs:// is not supported"));
}

Result<S3Settings> settings_with(std::string_view location,
                                 std::map<std::string, std::string> variables) {
  return s3_settings(location, [variables](const char* name) mutable { return variables[name]; });
}

TEST(S3Addresses, AreReadAsAwsToolsReadThem) {
  const S3Settings aws =
      settings_with("s3://data/a/b/", {{"AWS_DEFAULT_REGION", "eu-west-1"}}).value();
  EXPECT_EQ(aws.bucket_url, "https://data.s3.eu-west-1.amazonaws.com");
  EXPECT_EQ(aws.prefix, "a/b/");
  EXPECT_EQ(aws.sts_url, "https://sts.eu-west-1.amazonaws.com");
  EXPECT_EQ(settings_with("s3://a.b", {}).value().bucket_url,
            "https://s3.us-east-1.amazonaws.com/a.b");
  EXPECT_EQ(
      settings_with("s3://data", {{"AWS_ENDPOINT_URL", "http://host:9000/"}}).value().bucket_url,
      "http://host:9000/data");
  for (const char* wrong : {"s3://", "s3:///a", "s3://host:9000/data", "s3://data/../other"})
    EXPECT_FALSE(settings_with(wrong, {})) << wrong;
  EXPECT_FALSE(settings_with("s3://data", {{"AWS_ENDPOINT_URL", "host:9000"}}));
}

TEST(S3Addresses, DependOnThePartitionAndTheStyle) {
  const auto url = [](const std::map<std::string, std::string>& variables) {
    return settings_with("s3://data", variables).value().bucket_url;
  };
  const S3Settings china = settings_with("s3://data", {{"AWS_REGION", "cn-north-1"}}).value();
  EXPECT_EQ(china.bucket_url, "https://data.s3.cn-north-1.amazonaws.com.cn");
  EXPECT_EQ(china.sts_url, "https://sts.cn-north-1.amazonaws.com.cn");
  EXPECT_EQ(url({{"AWS_ENDPOINT_URL", "https://oss-cn-hangzhou.aliyuncs.com"}}),
            "https://data.oss-cn-hangzhou.aliyuncs.com");
  EXPECT_EQ(
      url({{"AWS_ENDPOINT_URL", "http://host:9000"}, {"COTERIE_S3_ADDRESSING_STYLE", "virtual"}}),
      "http://data.host:9000");
  EXPECT_EQ(url({{"COTERIE_S3_ADDRESSING_STYLE", "path"}}),
            "https://s3.us-east-1.amazonaws.com/data");
  EXPECT_FALSE(settings_with("s3://data", {{"COTERIE_S3_ADDRESSING_STYLE", "other"}}));
}

TEST(S3Addresses, FollowTheServicesOfAProfileAndItsVariants) {
  const std::string config = ::testing::TempDir() + "/aws-config";
  std::ofstream(config) << "[default]\nendpoint_url = http://general\nservices = own\n"
                           "[services own]\ns3 =\n  endpoint_url = http://own\n"
                           "[profile lost]\nservices = other\n"
                           "[profile fips]\nuse_fips_endpoint = True\n";
  const auto urls = [&](std::map<std::string, std::string> variables) {
    variables["AWS_CONFIG_FILE"] = config;
    const Result<S3Settings> settings = settings_with("s3://b", variables);
    return settings ? settings->bucket_url + " " + settings->sts_url : settings.error().message;
  };
  EXPECT_EQ(urls({}), "http://own/b http://general");
  EXPECT_EQ(urls({{"AWS_ENDPOINT_URL", "http://set"}}), "http://set/b http://set");
  EXPECT_THAT(urls({{"AWS_PROFILE", "lost"}}), HasSubstr("[services other]"));
  EXPECT_EQ(urls({{"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true"}}),
            "https://b.s3.us-east-1.amazonaws.com https://sts.us-east-1.amazonaws.com");
  EXPECT_EQ(
      urls({{"AWS_PROFILE", "fips"}, {"AWS_REGION", "us-gov-west-1"}}),
      "https://b.s3-fips.us-gov-west-1.amazonaws.com https://sts.us-gov-west-1.amazonaws.com");
  EXPECT_EQ(
      urls({{"AWS_PROFILE", "fips"}, {"AWS_USE_DUALSTACK_ENDPOINT", "true"}}),
      "https://b.s3-fips.dualstack.us-east-1.amazonaws.com https://sts-fips.us-east-1.api.aws");
}

TEST(S3Parts, AreEqualUntilTheirNumberNearsTheLimit) {
  const S3Settings usual = settings_with("s3://data", {}).value();
  uint64_t total = 0;
  for (size_t i = 0; i < S3Settings::parts_max; ++i) {
    ASSERT_EQ(usual.bytes_of_part(i) == 8u << 20, i < 9'000) << i;
    ASSERT_LE(usual.bytes_of_part(i), uint64_t{5} << 30);
    total += usual.bytes_of_part(i);
  }
  EXPECT_GT(total, uint64_t{1'300} << 30);
  EXPECT_EQ(settings_with("s3://data", {{"AWS_ENDPOINT_URL", "https://a.r2.cloudflarestorage.com"}})
                .value()
                .bytes_of_part(8'999),
            64u << 20);
  EXPECT_EQ(settings_with("s3://data", {{"COTERIE_S3_PART_MIB", "100"}}).value().bytes_of_part(0),
            100u << 20);
  for (const char* wrong : {"4", "5121", "many"})
    EXPECT_FALSE(settings_with("s3://data", {{"COTERIE_S3_PART_MIB", wrong}})) << wrong;
}

// The example "GET Bucket (List Objects)" of S3's manual on Signature Version 4.
TEST(S3Signatures, AgreeWithTheManual) {
  HttpRequest request{.url = "https://examplebucket.s3.amazonaws.com:443/",
                      .query = {{"prefix", "J"}, {"max-keys", "2"}}};
  sign_request(request, {"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"},
               "us-east-1", "s3", 1'369'353'600);
  EXPECT_THAT(
      request.headers.back(),
      HasSubstr("Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
  EXPECT_EQ(query_text({{"token", "a+b/c= d"}, {"uploads", ""}}),
            "token=a%2Bb%2Fc%3D%20d&uploads=");
  EXPECT_EQ(content_md5(""), "1B2M2Y8AsgTpgAmY7PhCfg==");
}

TEST(S3Documents, ThatAreIncompleteOrForeignAreNoListing) {
  const S3Listing page = parse_s3_listing(
                             "<ListBucketResult><IsTruncated>true</"
                             "IsTruncated><NextContinuationToken>a&amp;b</NextContinuationToken>"
                             "<Contents><Key>k</Key><Size>7</Size></Contents></ListBucketResult>")
                             .value();
  EXPECT_EQ(page.continuation, "a&b");
  EXPECT_THAT(page.objects, ElementsAre(ObjectInfo{"k", 7}));
  std::string deep;
  for (int i = 0; i < 100'000; ++i) deep += "<a>";
  for (const std::string& xml :
       {std::string("<html>Welcome</html>"), std::string("<ListBucketResult><Contents>"), deep,
        std::string("<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>")})
    EXPECT_FALSE(parse_s3_listing(xml)) << xml.substr(0, 80);
}

}  // namespace
}  // namespace coterie::object_store
