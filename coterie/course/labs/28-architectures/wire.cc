// See wire.h. The frames of a call are those of the specification "gRPC over HTTP2".
#include "coterie/course/labs/28-architectures/wire.h"

#include <fmt/format.h>

#include "coterie/tools/encoding/protobuf.h"

namespace coterie::labs::structure {

namespace {

using encoding::Frame;
using encoding::grpc_message;
using encoding::HeaderEncoder;
using encoding::http2_frame;
using encoding::number_field;

std::string as_json(const Product& product) {
  return fmt::format(R"({{"id":{},"name":"{}","price_cents":{},"in_stock":{}}})", product.id,
                     product.name, product.price_cents, product.in_stock);
}

std::string as_protobuf(const Product& product) {
  return number_field(1, product.id) + encoding::bytes_field(2, product.name) +
         number_field(3, product.price_cents) + number_field(4, product.in_stock);
}

}  // namespace

Product product_of(uint64_t id) { return {id, "Blue teapot", 1000 + id % 1000, 1 + id % 50}; }

std::string rest_request(uint64_t id) {
  return encoding::http1_message(fmt::format("{}{} HTTP/1.1", rest_request_start, id),
                                 {{"Host", "shop"}, {"Accept", "application/json"}}, "");
}

std::string rest_reply(const Product& product) {
  return encoding::http1_message("HTTP/1.1 200 OK", {{"Content-Type", "application/json"}},
                                 as_json(product));
}

std::string grpc_request(HeaderEncoder& headers, uint32_t stream, uint64_t id) {
  const std::string head = headers.encode({{":method", "POST"},
                                           {":scheme", "http"},
                                           {":path", "/Shop/GetProduct"},
                                           {":authority", "shop"},
                                           {"te", "trailers"},
                                           {"content-type", "application/grpc"}});
  return http2_frame({Frame::headers, Frame::end_headers, stream, head}) +
         http2_frame({Frame::data, Frame::end_stream, stream, grpc_message(number_field(1, id))});
}

std::string grpc_reply(HeaderEncoder& headers, uint32_t stream, const Product& product) {
  const std::string head =
      headers.encode({{":status", "200"}, {"content-type", "application/grpc"}});
  const std::string trailers = headers.encode({encoding::Header("grpc-status", "0")});
  return http2_frame({Frame::headers, Frame::end_headers, stream, head}) +
         http2_frame({Frame::data, 0, stream, grpc_message(as_protobuf(product))}) +
         http2_frame({Frame::headers, Frame::end_headers | Frame::end_stream, stream, trailers});
}

void add_layers(bool connection_kept, lab::Outcome& outcome) {
  // One packet each way, with the smallest headers: TCP 20, IPv4 20, Ethernet 18.
  constexpr size_t packets = 2, lower_layers = packets * (20 + 20 + 18);
  const Product product = product_of(4711);
  HeaderEncoder client, server;
  const auto grpc_call = [&](uint32_t stream) {
    if (!connection_kept) client = server = {};
    return grpc_request(client, stream, product.id).size() +
           grpc_reply(server, stream, product).size();
  };
  const size_t first = grpc_call(1), later = grpc_call(3);
  const size_t fields = number_field(1, product.id).size() + as_protobuf(product).size();

  lab::Table table{"Bytes of one call and its reply, layer by layer",
                   {""},
                   {{"JSON or Protocol Buffers"},
                    {"HTTP/1.1 or HTTP/2"},
                    {"TCP, IP, Ethernet (at least)"},
                    {"in all"}}};
  const auto add_column = [&](const char* name, size_t data, size_t with_http) {
    table.head.emplace_back(name);
    size_t line = 0;
    for (const size_t bytes : {data, with_http - data, lower_layers, with_http + lower_layers})
      table.lines[line++].push_back(std::to_string(bytes));
  };
  add_column("REST", as_json(product).size(),
             rest_request(product.id).size() + rest_reply(product).size());
  add_column("gRPC, first", fields, first);
  add_column("gRPC, later", fields, later);
  outcome.tables.push_back(table);
  outcome.rows.push_back(lab::counted("a later gRPC call: beside its data", later - fields,
                                      5 * 9 + 2 * 5 + 9, "bytes",
                                      "5 frames, 2 prefixes, 9 headers"));
}

}  // namespace coterie::labs::structure
