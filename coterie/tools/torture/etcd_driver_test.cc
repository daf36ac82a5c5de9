#include "coterie/tools/torture/etcd_driver.h"

#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/os/socket_for_test.h"

namespace coterie::torture {
namespace {

using testing::HasSubstr;

// The value as redis-cli would show it; "unknown" when the outcome is.
std::string reply(const std::vector<std::string>& words, int status, const std::string& body) {
  const auto value = etcd_reply(words, {.status = status, .body = body});
  return value ? resp::describe(*value) : "unknown";
}

TEST(Base64, ThereAndBack) {
  // RFC 4648, section 10
  const std::pair<const char*, const char*> known[] = {{"", ""},
                                                       {"f", "Zg=="},
                                                       {"fo", "Zm8="},
                                                       {"foo", "Zm9v"},
                                                       {"foob", "Zm9vYg=="},
                                                       {"fooba", "Zm9vYmE="},
                                                       {"foobar", "Zm9vYmFy"}};
  for (const auto& [bytes, text] : known) {
    EXPECT_EQ(to_base64(bytes), text);
    EXPECT_EQ(from_base64(text), bytes);
  }
  std::string all;
  for (int c = 0; c < 256; ++c) all += static_cast<char>(c);
  EXPECT_EQ(from_base64(to_base64(all)), all);
  for (const char* wrong : {"Zg", "Z===Zg==", "Zm9v!Zm9", "Zm 9"})
    EXPECT_EQ(from_base64(wrong), std::nullopt) << wrong;
}

TEST(EtcdRequest, SpeaksTheGatewaysWords) {
  EXPECT_EQ(etcd_request({"GET", "k"}).path, "/v3/kv/range");
  EXPECT_EQ(etcd_request({"GET", "k"}).json, R"({"key":"aw=="})");
  EXPECT_EQ(etcd_request({"DEL", "k"}).path, "/v3/kv/deleterange");
  EXPECT_EQ(etcd_request({"SET", "k", "v"}).path, "/v3/kv/put");
  EXPECT_EQ(etcd_request({"SET", "k", "v"}).json, R"({"key":"aw==","value":"dg=="})");
  const EtcdRequest cas = etcd_request({"SET", "k", "new", "IFEQ", "old"});
  EXPECT_EQ(cas.path, "/v3/kv/txn");
  EXPECT_EQ(cas.json,
            R"({"compare":[{"result":"EQUAL","target":"VALUE","key":"aw==","value":"b2xk"}],)"
            R"("success":[{"requestPut":{"key":"aw==","value":"bmV3"}}]})");
  EXPECT_DEATH(etcd_request({"INCR", "k"}), "a command that etcd does not have");
}

TEST(EtcdReply, IsReadAsRedisWouldSayIt) {
  const std::string header = R"("header":{"revision":"7"})";
  EXPECT_EQ(reply({"GET", "k"}, 200, "{" + header + "}"), "nil");
  EXPECT_EQ(reply({"GET", "k"}, 200, "{" + header + R"(,"kvs":[{"key":"aw==","value":"dg=="}]})"),
            "\"v\"");
  EXPECT_EQ(reply({"GET", "k"}, 200, "{" + header + R"(,"kvs":[{"key":"aw=="}]})"), "\"\"");
  EXPECT_EQ(reply({"SET", "k", "v"}, 200, "{" + header + "}"), "\"OK\"");
  EXPECT_EQ(reply({"DEL", "k"}, 200, "{" + header + R"(,"deleted":"1"})"), "1");
  EXPECT_EQ(reply({"DEL", "k"}, 200, "{" + header + "}"), "0");
  EXPECT_EQ(reply({"SET", "k", "a", "IFEQ", "b"}, 200, "{" + header + R"(,"succeeded":true})"),
            "1");
  EXPECT_EQ(reply({"SET", "k", "a", "IFEQ", "b"}, 200, "{" + header + "}"), "0");
}

TEST(EtcdReply, KnowsWhatItDoesNotKnow) {
  EXPECT_THAT(reply({"SET", "k", "v"}, 400, "bad key"), HasSubstr("(error) ETCD bad key"));
  EXPECT_EQ(reply({"SET", "k", "v"}, 503, "etcdserver: request timed out"), "unknown");
  for (const char* body : {"", "[]", "{}", "{", R"({"error":"x"})", R"({"header":{},"kvs":[7]})",
                           R"({"header":{},"kvs":[{"value":"?"}]})"})
    EXPECT_EQ(reply({"GET", "k"}, 200, body), "unknown") << body;
}

// Each gRPC code with the HTTP status that old and new versions of the gateway give it.
TEST(EtcdOutcome, IsKnownByTheGrpcCode) {
  struct Case {
    int code;
    std::vector<int> statuses;
    bool not_done;
  };
  const std::vector<Case> cases = {
      {1, {408, 499}, false},                    // cancelled
      {2, {500}, false},      {3, {400}, true},  // invalid argument
      {4, {408, 504}, false},                    // deadline exceeded
      {5, {404}, true},                          // not found
      {6, {409}, true},                          // already exists
      {7, {403}, true},                          // permission denied
      {8, {403, 429}, false},                    // resource exhausted
      {9, {400, 412}, false},                    // failed precondition
      {10, {409}, false},                        // aborted
      {11, {400}, true},                         // out of range
      {12, {501}, true},                         // unimplemented
      {13, {500}, false},                        // internal
      {14, {503}, false},  // unavailable: the leader has changed, it timed out
      {15, {500}, false},  // data loss
      {16, {401}, true},   // unauthenticated
      {17, {500}, false},  // of a later version
      {-1, {400}, false}};
  for (const Case& one : cases) {
    for (const int status : one.statuses) {
      const std::string body = R"({"error":"etcdserver: why","message":"etcdserver: why","code":)" +
                               std::to_string(one.code) + "}";
      const std::string said = reply({"SET", "k", "v"}, status, body);
      EXPECT_EQ(said != "unknown", one.not_done) << one.code << " " << status << ": " << said;
    }
  }
  ASSERT_EQ(grpc_codes().size(), 17u);
  for (size_t i = 0; i < grpc_codes().size(); ++i) EXPECT_EQ(grpc_codes()[i].number, i);
}

TEST(EtcdOutcome, WithoutACodeOnlyTheGatewayItselfIsSureOfIt) {
  for (const int status : {400, 404, 405})
    EXPECT_NE(reply({"SET", "k", "v"}, status, "Not Found"), "unknown") << status;
  for (const int status : {301, 401, 403, 408, 409, 412, 429, 499, 500, 502, 503, 504})
    EXPECT_EQ(reply({"SET", "k", "v"}, status, "{}"), "unknown") << status;
}

// A time that is over and a connection that breaks: it was sent, and nobody knows what came of it.
TEST(EtcdDriver, WithoutAnAnswerTheOutcomeIsUnknown) {
  const os::TestSocket server = os::TestSocket::listen();
  for (const bool breaks : {false, true}) {
    EtcdDriver driver({server.port()}, 1);
    std::thread other([&] {
      os::TestSocket client = server.accept();
      client.receive_through("}");
      if (breaks) return;
      client.ending();  // the driver gives up
    });
    const workload::Step step{.words = {"SET", "k", "v"},
                              .patience = breaks ? seconds(30) : milliseconds(50)};
    const workload::Answer answer = driver.perform(step);
    other.join();
    EXPECT_TRUE(answer.sent) << breaks;
    EXPECT_FALSE(answer.value) << breaks;
  }
}

}  // namespace
}  // namespace coterie::torture
