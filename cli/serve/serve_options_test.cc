#include "cli/serve/serve_options.h"

#include <filesystem>
#include <fstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/common/files.h"
#include "coterie/base/test_paths.h"

namespace coterie::cli {
namespace {

using testing::HasSubstr;

// What is wrong, or nothing.
std::string complaint(const ServeSettings& settings) {
  const Result<server::ServeOptions> options = check_serve_settings(settings);
  return options ? "" : options.error().message;
}

ServeSettings settings_in(const std::string& config, ServeSettings settings = {}) {
  apply_config(parse_config(config, "c.toml").value(), settings);
  return settings;
}

Result<server::ServeOptions> options_of(const std::string& config) {
  return check_serve_settings(settings_in(config));
}

ServeSettings member(const std::string& node, const std::string& cluster) {
  ServeSettings settings;
  settings.node = node;
  settings.cluster = cluster;
  return settings;
}

TEST(ServeOptions, SeveralAddressesAndASocket) {
  ServeSettings settings =
      settings_in("listen = ['-[::]:1', '127.0.0.1:1']\nunixsocket = 's'\nunixsocketperm = 0o660");
  const server::ServeOptions options = check_serve_settings(settings).value();
  EXPECT_EQ(options.advertised_listen.text(), "127.0.0.1:1");
  EXPECT_EQ(options.default_peer_address, "");
  EXPECT_TRUE(options.listen.tcp.at(1).is_optional && options.listen.tcp.at(1).is_v6_only);
  EXPECT_EQ(options.listen.socket->path, "./s");
  EXPECT_EQ(options.listen.socket->mode, 0660u);
  settings.unixsocketperm = "778";
  EXPECT_THAT(complaint(settings), HasSubstr("not an octal mode"));
  settings.unixsocket = std::string(108, '/');
  EXPECT_THAT(complaint(settings), HasSubstr("choose a shorter one"));
  settings.unixsocket = "";
  settings.listen = "off";
  EXPECT_THAT(complaint(settings), HasSubstr("no way in"));
}

TEST(ServeOptions, TheDefaultIsASingleNode) {
  const Result<server::ServeOptions> options = check_serve_settings({});
  ASSERT_TRUE(options) << options.error().message;
  EXPECT_EQ(options->node, NodeId(1));
  EXPECT_TRUE(options->cluster.empty());
  EXPECT_EQ(options->listen.first().text(), "127.0.0.1:7379");
  EXPECT_EQ(options->http.text(), "127.0.0.1:7479");
  EXPECT_EQ(options->data, "./coterie-data/1");
  EXPECT_EQ(options->fsync, store::FsyncMode::always);
  EXPECT_EQ(options->request_timeout, seconds(10));
}

TEST(ServeOptions, AMemberOfACluster) {
  const auto options =
      check_serve_settings(member("2", "1=127.0.0.1:7579,2=127.0.0.1:7580,3=127.0.0.1:7581"));
  ASSERT_TRUE(options) << options.error().message;
  EXPECT_EQ(options->cluster.size(), 3u);
  EXPECT_EQ(options->cluster.at(NodeId(3)).port, 7581);
  EXPECT_EQ(options->data, "./coterie-data/2");
}

TEST(ServeOptions, AClusterThatMakesNoSense) {
  EXPECT_THAT(complaint(member("4", "1=127.0.0.1:1,2=127.0.0.1:2")),
              HasSubstr("does not name node 4: add 4=HOST:PORT"));
  EXPECT_THAT(complaint(member("1", "1=127.0.0.1:1,1=127.0.0.1:2")),
              HasSubstr("names node 1 twice"));
  EXPECT_THAT(complaint(member("1", "1=127.0.0.1:1,2=127.0.0.1:1")),
              HasSubstr("nodes 1 and 2 have the same address"));
  EXPECT_THAT(complaint(member("1", "127.0.0.1:1")), HasSubstr("is not NODE=HOST:PORT"));
  EXPECT_THAT(complaint(member("1", "0=127.0.0.1:1")), HasSubstr("not a number from 1"));
  EXPECT_THAT(complaint(member("1", "1=127.0.0.1")),
              HasSubstr("--cluster: '127.0.0.1' is not a valid address"));
  EXPECT_THAT(complaint(member("1", "1=127.0.0.1:0")), HasSubstr("needs a port"));
  EXPECT_THAT(complaint(member("x", "")), HasSubstr("--node 'x'"));
  std::string many = "1=127.0.0.1:1";
  for (size_t i = 2; i <= cluster_nodes_max; ++i)
    many += "," + std::to_string(i) + "=127.0.0.1:" + std::to_string(i);
  EXPECT_EQ(complaint(member("1", many)), "");
  EXPECT_THAT(complaint(member("1", many + ",777=127.0.0.1:777")), HasSubstr("256 at most"));
}

TEST(ServeOptions, BeyondLoopbackOnlyWhenAllowed) {
  ServeSettings settings = member("1", "1=10.0.0.1:7579,2=10.0.0.2:7579");
  EXPECT_THAT(complaint(settings), HasSubstr("whoever reaches it can read and change everything"));
  EXPECT_THAT(complaint(settings), HasSubstr("--insecure-network"));
  settings.insecure_network = "true";
  EXPECT_EQ(complaint(settings), "");

  ServeSettings http;
  http.http = "0.0.0.0:7479";
  EXPECT_THAT(complaint(http), HasSubstr("--http 0.0.0.0:7479 can be reached from other machines"));
  http.insecure_network = "true";
  EXPECT_EQ(complaint(http), "");
}

TEST(ServeOptions, OnlyThisNodesOwnAddressMatters) {
  EXPECT_EQ(complaint(member("1", "1=127.0.0.1:7579,2=10.0.0.2:7579")), "");
}

TEST(ServeOptions, AWildcardIsAdvertisedAsTheNodesOwnHost) {
  ServeSettings settings = member("1", "1=10.0.0.1:7579,2=10.0.0.2:7579");
  settings.insecure_network = "true";
  settings.listen = "0.0.0.0:7379";
  settings.http = "[::]:7479";
  const auto options = check_serve_settings(settings);
  ASSERT_TRUE(options) << options.error().message;
  EXPECT_EQ(options->listen.first().text(), "0.0.0.0:7379");
  EXPECT_EQ(options->advertised_listen.text(), "10.0.0.1:7379");
  EXPECT_EQ(options->advertised_http.text(), "10.0.0.1:7479");
}

TEST(ServeOptions, AddressesToBindAndToAnnounceAreSeparate) {
  const ServeSettings settings = settings_in(
      "listen = '0.0.0.0:7379'\nannounce = 'one.example:17379'\n"
      "announce-http = '[2001:db8::1]'\npeer-listen = '10.0.0.1:7579'\n"
      "insecure-network = true\n",
      member("1", "1=203.0.113.1:17579,2=203.0.113.2:17579"));
  const auto options = check_serve_settings(settings);
  ASSERT_TRUE(options) << options.error().message;
  EXPECT_EQ(options->listen.first().text(), "0.0.0.0:7379");
  EXPECT_EQ(options->advertised_listen.text(), "one.example:17379");
  EXPECT_EQ(options->advertised_http.text(), "[2001:db8::1]:7479");
  EXPECT_EQ(options->peer_listen, (world::HostPort{"10.0.0.1", 7579}));
  EXPECT_EQ(options->cluster.at(NodeId(1)).text(), "203.0.113.1:17579");
}

TEST(ServeOptions, TheClusterPortIsAnotherPortOrNone) {
  ServeSettings settings;
  EXPECT_EQ(check_serve_settings(settings)->listen.cluster_port, std::nullopt);
  settings = settings_in("cluster-port = 7679\nannounce-cluster-port = 17679\n");
  EXPECT_EQ(check_serve_settings(settings)->listen.cluster_port, 7679);
  EXPECT_EQ(check_serve_settings(settings)->advertised_cluster_port, 17679);
  for (const char* wrong : {"7379", "65536", "-1", "localhost:7679", ""}) {
    settings.cluster_port = wrong;
    EXPECT_THAT(complaint(settings), HasSubstr("--cluster-port")) << wrong;
  }
}

TEST(ServeOptions, AnAddressThatCannotWorkIsRefused) {
  ServeSettings settings = member("1", "1=127.0.0.1:7579");
  for (const char* wildcard : {"0.0.0.0", "[::]:7379", "[0::0]"}) {
    settings.announce = wildcard;
    EXPECT_THAT(complaint(settings), HasSubstr("--announce: nobody can connect to"));
  }
  settings.announce = "7379";
  EXPECT_THAT(complaint(settings), HasSubstr("found only the number 7379"));
  settings.announce = "";
  settings.peer_listen = "0.0.0.0";
  EXPECT_THAT(complaint(settings), HasSubstr("--peer-listen 0.0.0.0:7579 can be reached"));
  settings.peer_listen = "127.0.0.1:0";
  EXPECT_THAT(complaint(settings), HasSubstr("cannot connect to port 0"));
  settings.cluster = "";
  EXPECT_THAT(complaint(settings), HasSubstr("give --announce-peer HOST:PORT"));
}

TEST(ServeOptions, ANodeWithoutClusterStatesItsPeerAddress) {
  ServeSettings settings;
  EXPECT_EQ(check_serve_settings(settings)->default_peer_address, "127.0.0.1:7579");
  settings.listen = "10.0.0.4:7379";
  EXPECT_EQ(check_serve_settings(settings)->default_peer_address, "");
  settings.read_replica = "true";
  EXPECT_THAT(complaint(settings), HasSubstr("--read-replica needs --join"));
  settings.join = "redis://10.0.0.1, 10.0.0.2:7379";
  EXPECT_EQ(check_serve_settings(settings)->default_peer_address, "10.0.0.4:7579");
  EXPECT_FALSE(check_serve_settings(settings)->peers_may_be_remote);
  settings.peer_listen = "0.0.0.0:7000";
  settings.announce = "node4.example";
  EXPECT_THAT(complaint(settings), HasSubstr("the peer address node4.example:7000 can be reached"));
  settings.insecure_network = "true";
  settings.announce_peer = "outside.example:17000";
  EXPECT_EQ(check_serve_settings(settings)->cluster.at(NodeId(1)).text(), "outside.example:17000");
  EXPECT_EQ(check_serve_settings(settings)->peer_listen->text(), "0.0.0.0:7000");
  settings.join = "http://10.0.0.1";
  EXPECT_THAT(complaint(settings), HasSubstr("--join: "));
}

TEST(ServeOptions, HttpCanBeOff) { EXPECT_EQ(options_of("http = 'off'")->http.host, ""); }

TEST(ServeOptions, WordsAndTimes) {
  const std::pair<const char*, const char*> wrong_words[] = {
      {"fsync = 'sometimes'", "--fsync: 'sometimes' is not one of always|interval|never"},
      {"log-level = 'loud'", "debug|info|warning|error"},
      {"log-format = 'xml'", "text|json"},
      {"insecure-network = 'yes'", "true|false"}};
  for (const auto& [line, why] : wrong_words)
    EXPECT_THAT(complaint(settings_in(line)), HasSubstr(why));
  EXPECT_EQ(parse_duration("500ms").value(), milliseconds(500));
  EXPECT_EQ(parse_duration("10s").value(), seconds(10));
  EXPECT_EQ(parse_duration("2m").value(), seconds(120));
  EXPECT_EQ(parse_duration("1,5 s").value(), milliseconds(1500));
  for (const char* wrong :
       {"", "10", "s", "-1s", "0s", "1w", "99999999999999999999s", "86400001s"}) {
    EXPECT_FALSE(parse_duration(wrong)) << wrong;
  }
}

TEST(ServeOptions, ASlipOfTheHandMeansNothing) {
  ServeSettings settings =
      member(" 1", " 1 = 127.0.0.1:7579 ; 2=127.0.0.1:7580,\n 3=127.0.0.1:7581 ;");
  settings.listen = " 127.0.0.1:7379\t";
  settings.http = "Off";
  settings.fsync = "Interval ";
  const auto options = check_serve_settings(settings);
  ASSERT_TRUE(options) << options.error().message;
  EXPECT_EQ(options->cluster.size(), 3u);
  EXPECT_EQ(options->cluster.at(NodeId(3)).text(), "127.0.0.1:7581");
  EXPECT_EQ(options->listen.first().text(), "127.0.0.1:7379");
  EXPECT_EQ(options->http.host, "");
  EXPECT_EQ(options->fsync, store::FsyncMode::interval);
}

TEST(ServeOptions, AnAddressIsAHostAndAPort) {
  const std::pair<const char*, const char*> wrong[] = {
      {"http://127.0.0.1:7379", "it begins with http://"},
      {"127.0.0.1:7379/", "the port is not a number"},
      {"127.0.0.1 :7379", "no host has ' '"},
      {"127,0.0.1:7379", "'127' is not a valid address"}};
  for (const auto& [text, why] : wrong) {
    ServeSettings settings;
    settings.listen = text;
    EXPECT_THAT(complaint(settings), testing::AllOf(HasSubstr("--listen"), HasSubstr(why)));
  }
}

TEST(ServeOptions, ATildeIsNoHome) {
  EXPECT_THAT(complaint(settings_in("data = '~/coterie'")),
              HasSubstr("--data: '~/coterie' is not an absolute path: write /"));
}

// A folder of this name may hold what an earlier start has written.
TEST(ServeOptions, AFolderThatIsThereIsMeant) {
  const std::filesystem::path before = std::filesystem::current_path();
  const std::filesystem::path here = std::filesystem::path(testing::TempDir()) / "tilde_test";
  std::filesystem::create_directories(here / "~" / "coterie");
  std::filesystem::create_directories(here / "data ");
  std::filesystem::current_path(here);
  for (const char* name : {"~/coterie", "data "}) {
    ServeSettings settings;
    settings.data = name;
    const auto options = check_serve_settings(settings);
    EXPECT_TRUE(options && options->data == name) << name;
  }
  std::filesystem::current_path(before);
  std::filesystem::remove_all(here);
}

TEST(ServeOptions, ThePasswordMayComeFromAFile) {
  const std::filesystem::path path =
      std::filesystem::path(testing::TempDir()) / "serve_options_password";
  std::ofstream(path) << "secret word\r\nsecond line\n";
  ServeSettings settings;
  settings.requirepass_file = path.string();
  EXPECT_EQ(check_serve_settings(settings)->password, "secret word");
  settings.requirepass = "another";
  EXPECT_THAT(complaint(settings), HasSubstr("exclude each other"));
  settings.requirepass.clear();
  std::ofstream(path) << "\n";
  EXPECT_THAT(complaint(settings), HasSubstr("is empty"));
  std::filesystem::remove(path);
  EXPECT_EQ(check_serve_settings(settings).error().fault, Fault::not_found);
}

TEST(Password, IsTheFirstLineByteForByte) {
  for (const char* bytes : {"secret", "secret\n", "secret\r\n", "secret\nand more\n"}) {
    EXPECT_EQ(password_in(bytes)->text, "secret") << bytes;
    EXPECT_EQ(password_in(bytes)->remark, "") << bytes;
  }
  for (const std::string line : {"two  words\tand \"quotes\"", "Schl\u00fcssel"}) {
    EXPECT_EQ(password_in(line + "\n")->text, line);
    EXPECT_EQ(password_in(line + "\n")->remark, "");
  }
}

TEST(Password, WhatOneDoesNotSeeBelongsToItAndIsTold) {
  const std::pair<std::string, const char*> hidden[] = {{"\xef\xbb\xbfsecret", "byte order mark"},
                                                        {"secret ", "begins or ends with a blank"},
                                                        {"\tsecret", "begins or ends with a blank"},
                                                        {"Schl\xfcssel", "not UTF-8"}};
  for (const auto& [line, remark] : hidden) {
    const auto password = password_in(line + "\n");
    ASSERT_TRUE(password) << line;
    EXPECT_EQ(password->text, line);
    EXPECT_THAT(password->remark, HasSubstr(remark));
  }
}

TEST(Password, WhatNobodyCanMeanIsRefused) {
  using namespace std::string_literals;
  const std::pair<std::string, const char*> bad[] = {{"\xff\xfes\0e\0c\0"s, "UTF-16"},
                                                     {"s\0e\0c\0\n\0"s, "UTF-16"},
                                                     {"   \n", "the first line is empty"},
                                                     {"", "the first line is empty"}};
  for (const auto& [bytes, why] : bad) {
    const auto password = password_in(bytes);
    ASSERT_FALSE(password) << bytes;
    EXPECT_THAT(password.error().message, HasSubstr(why));
  }
}

TEST(Config, NamesTheFlags) {
  const ServeSettings settings = settings_in(
      "node = 2\nlisten = '127.0.0.1:1'\ninsecure-network = true\n[cluster]\n1 = 'a:1'\n2 = "
      "'b:2'\n");
  EXPECT_EQ(settings.node, "2");
  EXPECT_EQ(settings.listen, "127.0.0.1:1");
  EXPECT_EQ(settings.insecure_network, "true");
  EXPECT_EQ(settings.cluster, "1=a:1,2=b:2");
  EXPECT_EQ(settings.fsync, "always");
}

TEST(Config, NumbersAreReadAsTheyAreWritten) {
  for (const char* written : {"5000", "5_000", "5e3", "5000.0", "'5 000'", "'5,000'"})
    EXPECT_EQ(options_of(std::string("maxclients = ") + written)->clients_max, 5'000u) << written;
  EXPECT_EQ(options_of("maxclients = '5.000'").error().message,
            "--maxclients '5.000' may be 5.000 or 5000: write it without the point");
  EXPECT_TRUE(options_of("disk-io = 'direct'")->direct_io);
  EXPECT_FALSE(options_of("disk-io = 'Buffered'")->direct_io);
  EXPECT_TRUE(options_of("io-uring = 'auto'")->io_uring);
  EXPECT_FALSE(options_of("io-uring = 'Off'")->io_uring);
  EXPECT_TRUE(options_of("io-threads = 16"));
  EXPECT_EQ(options_of("io-threads = 17").error().message,
            "--io-threads '17' is not a number from 1 to 16");
  EXPECT_THAT(options_of("request-timeout = 1.5").error().message, HasSubstr("'1.5' is no time"));
}

TEST(Config, SetsTheElectionTimeoutWithinItsRange) {
  EXPECT_EQ(options_of("node = 1")->election_timeout, server::ServeOptions().election_timeout);
  EXPECT_EQ(options_of("election-timeout = \"1500ms\"")->election_timeout, milliseconds(1'500));
  for (const char* line : {"election-timeout = \"99ms\"", "election-timeout = \"11s\""})
    EXPECT_THAT(options_of(line).error().message, HasSubstr("give 100ms to 10s"));
}

TEST(Config, WhatIsWrongIsSaidWithItsPlace) {
  const std::pair<const char*, const char*> wrong[] = {
      {"node = 1\nnode = \n", "c.toml:2:"},
      {"listen = [1]\n", "c.toml:1:1: listen is a list, expected one value"},
      {"[listen]\n", "c.toml:1:2: listen is a table, expected one value"},
      {"[cluster]\n1 = 2\n", "c.toml:2:1: node 1 of [cluster] is 2, expected \"HOST:PORT\""},
      {"[cluster]\n1 = 'a:1'\ndata = '/d'\n", "c.toml:3:1: the setting 'data' is below [cluster]"},
      {"cluster = ['a:1']\n", "c.toml:1:1: cluster is a list, expected [cluster] and below it"},
      {"\n[Cluster]\n1 = 'a:1'\n",
       "c.toml:2:2: there is no setting 'Cluster'; did you mean 'cluster'?"},
      {"colour = 'red'\n", "c.toml:1:1: there is no setting 'colour'"},
      {"node = 1\n listen = 127.0.0.1:7379\n", "put strings in straight quotes"},
      {"listen = \u201c127.0.0.1:7379\u201d\n", "put strings in straight quotes"}};
  for (const auto& [text, why] : wrong) {
    const auto config = parse_config(text, "c.toml");
    ASSERT_FALSE(config) << text;
    EXPECT_THAT(config.error().message, HasSubstr(why));
  }
  EXPECT_EQ(read_config_file("/nowhere/c.toml").error().fault, Fault::not_found);
}

TEST(Config, AWrongValueIsSaidWithItsPlace) {
  const auto config = parse_config("node = 1\nfsync = 'never again'\n", "c.toml").value();
  ServeSettings settings;
  apply_config(config, settings);
  const auto options = check_serve_settings(settings);
  ASSERT_FALSE(options);
  EXPECT_THAT(with_place(options.error(), config).message,
              testing::StartsWith("c.toml:2:1: --fsync: 'never again' is not one of"));
  EXPECT_EQ(with_place({Fault::invalid, "--listen: no"}, config).message, "--listen: no");
}

TEST(Config, TheOneInDistIsGoodAndSaysTheDefaults) {
  const auto config = read_config_file(source_path("dist/coterie.toml"));
  ASSERT_TRUE(config) << config.error().message;
  ServeSettings settings;
  apply_config(*config, settings);
  EXPECT_EQ(complaint(settings), "");
}

}  // namespace
}  // namespace coterie::cli
