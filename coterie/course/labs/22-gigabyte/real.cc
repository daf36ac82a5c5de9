// See real.h.
#include "coterie/course/labs/22-gigabyte/real.h"

#include <array>
#include <chrono>
#include <cmath>
#include <thread>

#include <fmt/format.h>
#include <lz4.h>
#include <zstd.h>

#include "coterie/base/codec.h"
#include "coterie/base/random.h"
#include "coterie/course/algorithms/delta/delta.h"
#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/lab_runner/real/socket.h"
#include "coterie/course/lab_runner/real/worker.h"

namespace coterie::labs::bulk {

namespace {

using lab::rounded_number;
using lab::rounded_size;
using lab::rounded_time;
using real::Socket;

constexpr size_t block_bytes = 125'000;  // each is compressed by itself
constexpr size_t sample_bytes = 16 * block_bytes;
constexpr size_t frame_bytes_max = 1 << 20;

// Each function returns how much of `out` it has filled; 0: the result does not fit.
struct Codec {
  const char* name;
  size_t (*compress)(std::string_view in, std::span<char> out);
  size_t (*decompress)(std::string_view in, std::span<char> out);
};

template <auto function>
size_t lz4(std::string_view in, std::span<char> out) {
  const int size =
      function(in.data(), out.data(), static_cast<int>(in.size()), static_cast<int>(out.size()));
  return size < 0 ? 0 : static_cast<size_t>(size);
}

template <auto function, int... level>
size_t zstd(std::string_view in, std::span<char> out) {
  const size_t size = function(out.data(), out.size(), in.data(), in.size(), level...);
  return ZSTD_isError(size) != 0 ? 0 : size;
}

size_t nothing(std::string_view, std::span<char>) { return 0; }

constexpr std::array<Codec, 4> codecs = {
    {{"none", nothing, nothing},
     {"LZ4", lz4<LZ4_compress_default>, lz4<LZ4_decompress_safe>},
     {"zstd 1", zstd<ZSTD_compress, 1>, zstd<ZSTD_decompress>},
     {"zstd 9", zstd<ZSTD_compress, 9>, zstd<ZSTD_decompress>}}};

// A block that does not shrink is sent as it is, which its size tells.
std::string pack(const Codec& codec, std::string_view block) {
  std::string packed(block_bytes - 1, 0);
  packed.resize(codec.compress(block, packed));
  if (packed.empty()) packed = block;
  return packed;
}

// Never more than a block, whatever the bytes claim to be.
std::string unpack(const Codec& codec, const std::string& packed) {
  if (packed.size() == block_bytes) return packed;
  std::string block(block_bytes, 0);
  block.resize(codec.decompress(packed, block));
  return block;
}

std::string log_line(Random& random, size_t number) {
  constexpr std::array paths = {"orders", "accounts", "products", "search"};
  const char* path = paths[random.below(paths.size())];
  const uint64_t id = random.below(10'000), ms = random.below(100);
  return fmt::format(
      R"({{"time":{},"level":"info","method":"GET","path":"/api/{}/{}","status":{},"ms":{}}})"
      "\n",
      1'700'000'000 + number / 50, path, id, random.chance(0.97) ? 200 : 404, ms);
}

std::string numbers_line(Random& random, size_t number) {
  return fmt::format("{},{:.3f}\n", number, random.exponential(20));
}

std::string random_word(Random& random, size_t /*number*/) {
  std::string word(8, 0);
  store_le(word.data(), random.next());
  return word;
}

using Blocks = std::vector<std::string>;

Blocks sample(std::string (*next)(Random&, size_t)) {
  Random random(1);
  Blocks blocks(sample_bytes / block_bytes);
  size_t number = 0;
  for (std::string& block : blocks) {
    while (block.size() < block_bytes) block += next(random, number++);
    block.resize(block_bytes);
  }
  return blocks;
}

// Fills `out` with what `convert` makes of each block. Returns the median in MB/s of plain data.
template <class Convert>
double speed_of(Convert convert, const Codec& codec, const Blocks& in, Blocks& out) {
  out.resize(in.size());
  const auto once = [&]() -> Result<double> {
    const real::Stopwatch watch;
    for (size_t i = 0; i < in.size(); ++i) out[i] = convert(codec, in[i]);
    return sample_bytes / watch.seconds() / 1e6;
  };
  return real::repeat(once)->median;
}

Result<void> measure_codecs(lab::Outcome& outcome) {
  lab::Table table{fmt::format("Measured: compression ({})", real::machine_text()),
                   {"", "ratio", "compress, MB/s", "decompress, MB/s"}};
  uint64_t changed = 0;
  for (const auto& [name, next] :
       {std::pair("JSON log", &log_line), std::pair("CSV of numbers", &numbers_line),
        std::pair("random bytes", &random_word)}) {
    const Blocks blocks = sample(next);
    for (const Codec& codec : std::span(codecs).subspan(1)) {
      Blocks packed, unpacked;
      const double there = speed_of(pack, codec, blocks, packed),
                   back = speed_of(unpack, codec, packed, unpacked);
      changed += unpacked == blocks ? 0 : 1;
      double bytes = 0;
      for (const std::string& block : packed) bytes += static_cast<double>(block.size());
      table.lines.push_back({fmt::format("{}, {}", name, codec.name),
                             fmt::format("{:.1f}", sample_bytes / bytes), rounded_number(there),
                             bytes < sample_bytes ? rounded_number(back) : "-"});
    }
  }
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(
      real::none_row("real data that compression changed", changed, "compared byte by byte"));
  return {};
}

Result<void> send_frame(const Socket& socket, std::string_view bytes) {
  COTERIE_CHECK(socket.send_value(bytes.size()));
  return socket.send(bytes);
}

Result<std::string> receive_frame(const Socket& socket) {
  COTERIE_TRY(size, socket.receive_value<size_t>());
  if (size > frame_bytes_max) return fail(Fault::corrupt, "a frame is larger than 1 MiB");
  std::string bytes(size, 0);
  COTERIE_CHECK(socket.receive(bytes));
  return bytes;
}

// Receives the sample again and again, and answers each time how many blocks were wrong.
Result<void> receive_samples(const Socket& socket, const Codec& codec, const Blocks& blocks) {
  while (true) {
    uint64_t wrong = 0;
    for (const std::string& block : blocks) {
      COTERIE_TRY(packed, receive_frame(socket));
      wrong += unpack(codec, packed) == block ? 0 : 1;
    }
    COTERIE_CHECK(socket.send_value(wrong));
  }
}

// Holds each block back until a line of that bandwidth would have carried it and all before it.
Result<double> send_sample(const Socket& socket, const Codec& codec, const Blocks& blocks,
                           double bits_per_second, uint64_t& wrong) {
  const real::Stopwatch watch;
  double line_s = 0;
  for (const std::string& block : blocks) {
    const std::string packed = pack(codec, block);
    line_s += 8 * static_cast<double>(packed.size()) / bits_per_second;
    std::this_thread::sleep_for(std::chrono::duration<double>(line_s - watch.seconds()));
    COTERIE_CHECK(send_frame(socket, packed));
  }
  COTERIE_TRY(reported, socket.receive_value<uint64_t>());
  wrong += reported;
  return watch.seconds();
}

Result<void> measure_transfers(lab::Outcome& outcome) {
  const Blocks blocks = sample(log_line);
  lab::Table table{"Measured: the JSON log over throttled loopback TCP, scaled to 1 GB",
                   {"", "100 Mbit/s", "1 Gbit/s", "10 Gbit/s"}};
  uint64_t wrong = 0;
  for (const Codec& codec : codecs) {
    COTERIE_TRY(pair, real::tcp_pair());
    COTERIE_TRY(receiver,
                real::Worker::start([&] { return receive_samples(pair.server, codec, blocks); }));
    table.lines.push_back({codec.name});
    for (const double bandwidth : {1e8, 1e9, 1e10}) {
      const auto once = [&] { return send_sample(pair.client, codec, blocks, bandwidth, wrong); };
      COTERIE_TRY(time, real::repeat(once));
      table.lines.back().push_back(rounded_time(time.median * 1e9 / sample_bytes));
    }
  }
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(
      real::none_row("real blocks that arrived changed", wrong, "compared byte by byte"));
  return {};
}

// The side of the rsync algorithm that has the new file.
Result<void> answer_signature(const Socket& socket, std::string_view new_file) {
  COTERIE_TRY(frame, receive_frame(socket));
  COTERIE_TRY(signature, from_wire<delta::Signature>(Payload::copy_of(frame)));
  COTERIE_TRY(changes, diff(signature, new_file));
  return send_frame(socket, to_wire(changes).view());
}

Result<void> measure_delta(lab::Outcome& outcome) {
  constexpr size_t records = 1'000'000, record_bytes = 64, file_bytes = records * record_bytes;
  std::string old_file(file_bytes, 0);
  Random random(1);
  for (size_t at = 0; at < file_bytes; at += 8) store_le(&old_file[at], random.next());
  std::string new_file = old_file;
  new_file.replace(records / 3 * record_bytes, record_bytes, "a shorter record");
  COTERIE_TRY(pair, real::tcp_pair());
  COTERIE_TRY(sender, real::Worker::start([&] { return answer_signature(pair.server, new_file); }));
  pair.server.close();

  const real::Stopwatch watch;
  const auto best_block = static_cast<uint32_t>(std::sqrt(12.0 * file_bytes));  // for one edit
  const Payload signature = to_wire(delta::sign(old_file, best_block, 1));
  COTERIE_CHECK(send_frame(pair.client, signature.view()));
  COTERIE_TRY(frame, receive_frame(pair.client));
  COTERIE_TRY(changes, from_wire<delta::Delta>(Payload::copy_of(frame)));
  COTERIE_TRY(copy, patch(old_file, changes, file_bytes));
  const double took_s = watch.seconds();

  const auto there = static_cast<double>(signature.size()),
             back = static_cast<double>(frame.size());
  outcome.tables.push_back({"Measured: one of a million records has changed",
                            {"file", "block", "signature", "delta", "time, once"},
                            {{rounded_size(file_bytes), rounded_size(best_block),
                              rounded_size(there), rounded_size(back), rounded_time(took_s)}}});
  outcome.rows.push_back(
      real::none_row("real copies that differ", copy == new_file ? 0 : 1, "compared byte by byte"));
  outcome.rows.push_back(real::row(
      example(lab::bounded("one record in a million: sent", lab::Row::Claim::at_most,
                           100 * (there + back) / file_bytes, 0.1, "%", "2 sqrt(12 / N)"))));
  return {};
}

}  // namespace

void measure(const lab::Setup& setup, lab::Outcome& outcome) {
  const std::array parts = {measure_codecs, measure_transfers, measure_delta};
  for (size_t i = 0; i < parts.size(); ++i) {
    setup.at(static_cast<double>(i) / parts.size());
    if (const auto done = parts[i](outcome); !done)
      outcome.rows.push_back(real::failure_row(done.error()));
  }
}

}  // namespace coterie::labs::bulk
