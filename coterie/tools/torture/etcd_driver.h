// The driver of etcd, over the gateway by which it can be spoken to in JSON (etcd's documentation,
// "gRPC gateway"). Of Redis' words it knows GET, SET, DEL and SET new IFEQ old; the last is a
// transaction that compares the value.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/client/http/http_connection.h"
#include "coterie/tools/torture/driver.h"

namespace coterie::torture {

// What is asked of etcd for a command: a path of the gateway and a JSON document.
struct EtcdRequest {
  std::string path, json;
};
// REQUIRES: one of the commands above
EtcdRequest etcd_request(const std::vector<std::string>& words);
// What its answer means in Redis' words. None: the outcome is not known. An error reply: it was not
// done.
std::optional<resp::Value> etcd_reply(const std::vector<std::string>& words,
                                      const client::HttpAnswer& answer);

std::string to_base64(std::string_view bytes);
// None: it is no base64.
std::optional<std::string> from_base64(std::string_view text);

class EtcdDriver : public Driver {
 public:
  // Goes from one of the nodes of this machine to another by chance, whenever a connection fails.
  // REQUIRES: at least one
  EtcdDriver(std::vector<uint16_t> ports, uint64_t seed);

  workload::Answer perform(const workload::Step& step) override;

 private:
  std::vector<uint16_t> ports_;
  Random random_;
  std::optional<client::HttpConnection> connection_;
  uint64_t connections_ = 0;
};

// Whether a request that etcd answered with an error is known not to have been carried out. Where
// that is in doubt it is not known: a checker that is told "not done" of what was done reports a
// violation of a store that is right.
//
// Sources: gRPC, doc/statuscodes.md; etcd, api/v3rpc/rpctypes/error.go (which error has which code)
// and server/etcdserver/apply (what has been done by then); grpc-gateway, runtime/errors.go.
struct GrpcCode {
  uint8_t number;
  std::string_view name;
  bool not_done;
  std::string_view reason;
};

// By number, from 0 to 16.
std::span<const GrpcCode> grpc_codes();

// By the gRPC code in the answer's body. Its HTTP status alone does not tell: versions of the
// gateway map codes differently, and 403 or 408 stand for several. Without a code the request has
// not come further than the gateway, or something else has answered.
bool is_known_not_done(const client::HttpAnswer& answer);

}  // namespace coterie::torture
