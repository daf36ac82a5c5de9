// The calls of wire.h over loopback TCP, to a server in another process. Both ends encode and decode
// every message, but route nothing by its headers: this compares encodings, not frameworks.
#include <array>
#include <charconv>
#include <optional>
#include <string>

#include <boost/json/parse.hpp>
#include <fmt/format.h>

#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/lab_runner/real/socket.h"
#include "coterie/course/lab_runner/real/worker.h"
#include "coterie/course/labs/28-architectures/wire.h"
#include "coterie/tools/encoding/protobuf.h"

namespace coterie::labs::structure {

namespace {

constexpr uint64_t calls = 1024, first_id = 4000;

// One end of a connection. The take_ functions give nothing until a whole message is in `stream`.
// What cannot be decoded becomes a wrong product, which the client counts.
struct RestEnd {
  static constexpr const char* name = "REST";

  std::string request(uint64_t id) { return rest_request(id); }
  std::optional<std::string> take_and_answer(std::string_view& stream) {
    const auto message = encoding::take_http1_message(stream);
    if (!message) return std::nullopt;
    const std::string_view line = message->first_line;
    uint64_t id = 0;
    if (line.starts_with(rest_request_start))
      std::from_chars(line.data() + rest_request_start.size(), line.data() + line.size(), id);
    return rest_reply(product_of(id));
  }
  std::optional<Product> take_reply(std::string_view& stream) {
    const auto message = encoding::take_http1_message(stream);
    if (!message) return std::nullopt;
    boost::json::error_code error;
    boost::json::value value = boost::json::parse(message->body, error);
    boost::json::object* object = value.if_object();
    if (object == nullptr || !(*object)["name"].is_string()) return Product();
    const auto number = [&](const char* key) { return (*object)[key].to_number<uint64_t>(error); };
    return Product{number("id"), std::string((*object)["name"].get_string()), number("price_cents"),
                   number("in_stock")};
  }
};

class GrpcEnd {
 public:
  static constexpr const char* name = "gRPC";

  std::string request(uint64_t id) { return grpc_request(headers_, 2 * requests_++ + 1, id); }
  std::optional<std::string> take_and_answer(std::string_view& stream) {
    const auto asked = take_reply(stream);  // a request is a product with nothing but its id
    if (!asked) return std::nullopt;
    return grpc_reply(headers_, last_stream_, product_of(asked->id));
  }
  std::optional<Product> take_reply(std::string_view& stream) {
    using encoding::Frame;
    while (const auto frame = encoding::take_http2_frame(stream)) {
      last_stream_ = frame->stream;
      if (frame->type == Frame::data && frame->payload.size() >= encoding::grpc_prefix_size)
        decode(frame->payload.substr(encoding::grpc_prefix_size));
      if ((frame->flags & Frame::end_stream) != 0) return std::exchange(product_, {});
    }
    return std::nullopt;
  }

 private:
  void decode(std::string_view message) {
    const auto fields = encoding::read_fields(message);
    if (!fields) return;
    for (const encoding::Field& one : *fields) {
      if (one.field == 1) product_.id = one.number;
      if (one.field == 2) product_.name = one.bytes;
      if (one.field == 3) product_.price_cents = one.number;
      if (one.field == 4) product_.in_stock = one.number;
    }
  }

  encoding::HeaderEncoder headers_;
  uint32_t requests_ = 0, last_stream_ = 0;
  Product product_;
};

// Appends what has come; the end of the stream is an error.
Result<size_t> receive_more(const real::Socket& socket, std::string& input) {
  std::array<char, 16'384> buffer;
  COTERIE_TRY(size, socket.receive_some(buffer));
  if (size == 0) return fail(Fault::io, "the other process has closed the connection");
  input.append(buffer.data(), size);
  return size;
}

template <class End>
Result<void> serve(const real::Socket& socket) {
  End end;
  std::string input;
  for (uint64_t answered = 0; answered < calls;) {
    COTERIE_CHECK(receive_more(socket, input));
    std::string_view stream = input;
    std::string output;
    while (const auto reply = end.take_and_answer(stream)) {
      output += *reply;
      answered += 1;
    }
    input.erase(0, input.size() - stream.size());
    COTERIE_CHECK(socket.send(output));
  }
  return {};
}

struct Counts {
  uint64_t made = 0, right = 0, bytes = 0;
};

template <class End>
Result<double> microseconds_per_call(uint64_t at_once, Counts& counts) {
  COTERIE_TRY(pair, real::tcp_pair());
  COTERIE_TRY(server, real::Worker::start([&] { return serve<End>(pair.server); }));
  pair.server.close();
  End end;
  std::string input;
  const real::Stopwatch watch;
  for (uint64_t sent = 0, received = 0; received < calls;) {
    std::string output;
    for (; sent < calls && sent - received < at_once; ++sent)
      output += end.request(first_id + sent);
    COTERIE_CHECK(pair.client.send(output));
    COTERIE_TRY(size, receive_more(pair.client, input));
    counts.bytes += output.size() + size;
    std::string_view stream = input;
    while (const auto product = end.take_reply(stream))
      counts.right += *product == product_of(first_id + received++) ? 1 : 0;
    input.erase(0, input.size() - stream.size());
  }
  const double took = watch.seconds();
  counts.made += calls;
  COTERIE_CHECK(server.wait());
  return 1e6 * took / calls;
}

template <class End>
lab::Row measure(lab::Table& table) {
  Counts counts;
  std::vector<std::string> line = {End::name};
  for (const uint64_t at_once : {1u, 8u, 64u}) {
    const auto time = real::repeat([&] { return microseconds_per_call<End>(at_once, counts); });
    if (!time) return real::failure_row(time.error());
    line.push_back(fmt::format("{:.1f} ({:.1f} to {:.1f})", time->median, time->least, time->most));
  }
  line.push_back(std::to_string(counts.bytes / counts.made));
  table.lines.push_back(line);
  return real::row(lab::counted(fmt::format("{} on sockets: right replies", End::name),
                                counts.right, counts.made, "", "one for each call"));
}

}  // namespace

void add_real_calls(lab::Outcome& outcome) {
  lab::Table table{fmt::format("Microseconds a call on this machine ({}): median and range",
                               real::machine_text()),
                   {"", "1 at a time", "8", "64", "bytes a call"}};
  outcome.rows.push_back(measure<RestEnd>(table));
  outcome.rows.push_back(measure<GrpcEnd>(table));
  outcome.tables.push_back(table);
}

}  // namespace coterie::labs::structure
