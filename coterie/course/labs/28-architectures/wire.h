// One call, "get this product", in the bytes of two styles: REST (HTTP/1.1 and JSON) and gRPC
// (HTTP/2 and Protocol Buffers). Both have as few headers as will do.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/tools/encoding/http.h"

namespace coterie::labs::structure {

struct Product {
  uint64_t id = 0;
  std::string name;  // nothing in it needs an escape in JSON
  uint64_t price_cents = 0, in_stock = 0;
  bool operator==(const Product&) const = default;
};
Product product_of(uint64_t id);

inline constexpr std::string_view rest_request_start = "GET /products/";
std::string rest_request(uint64_t id);
std::string rest_reply(const Product& product);

// `headers` belongs to the connection and the direction; `stream` is 1, 3, 5 ...
std::string grpc_request(encoding::HeaderEncoder& headers, uint32_t stream, uint64_t id);
std::string grpc_reply(encoding::HeaderEncoder& headers, uint32_t stream, const Product& product);

// The bytes of a call, layer by layer.
void add_layers(bool connection_kept, lab::Outcome& outcome);
// The same calls between two processes of this machine (real.cc).
void add_real_calls(lab::Outcome& outcome);

}  // namespace coterie::labs::structure
