// The compression of frames: one JSON line for each kind of data and size of frame.
// frames_bench TEXT_FILE MEBIBYTES
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/random.h"
#include "coterie/server/net/peers/frame_compression.h"

namespace coterie {
namespace {

constexpr size_t sample_bytes = 1u << 20;

std::string orders_as_json() {
  constexpr const char* states[] = {"open", "paid", "shipped", "delivered"};
  Random random(1);
  std::string text;
  for (uint64_t id = 1'000'000; text.size() < sample_bytes; ++id) {
    text += fmt::format(
        R"({{"order_id":{},"customer_id":{},"state":"{}","currency":"EUR","total_cents":{},"gift":false}})",
        id, random.below(100'000), states[random.below(std::size(states))], random.below(50'000));
  }
  return text;
}

std::string random_bytes() {
  Random random(1);
  std::string bytes(sample_bytes, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.below(256));
  return bytes;
}

// REQUIRES: data.size() >= frame_bytes
void measure(std::string_view name, const std::string& data, size_t frame_bytes,
             size_t total_bytes) {
  using Clock = std::chrono::steady_clock;
  const NodeId peer(2);
  const Payload kind = Payload::copy_of("\2"), whole = Payload::copy_of(data);
  world::FrameCompression sender, receiver;
  sender.use_for(peer, true);
  std::chrono::duration<double> packing{}, unpacking{};
  size_t compressed_frames = 0;
  for (size_t i = 0; i * frame_bytes < total_bytes; ++i) {
    const size_t offset = i % (data.size() / frame_bytes) * frame_bytes;
    std::vector<Payload> parts{kind, whole.slice(offset, frame_bytes - 1)};
    const Clock::time_point began = Clock::now();
    sender.pack(peer, parts);
    const Clock::time_point packed = Clock::now();
    packing += packed - began;
    if (parts.size() > 1) continue;
    const Result<Payload> frame = receiver.unpack(parts[0]);
    unpacking += Clock::now() - packed;
    COTERIE_ASSERT(frame &&
                   frame->view().substr(1) == whole.view().substr(offset, frame_bytes - 1));
    ++compressed_frames;
  }
  const auto before = static_cast<double>(sender.bytes(peer).before);
  const auto unpacked = static_cast<double>(compressed_frames * frame_bytes);
  fmt::print(
      R"({{"data":"{}","frame_bytes":{},"ratio":{:.3f},"compress_mb_per_s":{:.0f},"decompress_mb_per_s":{:.0f}}})"
      "\n",
      name, frame_bytes, before / static_cast<double>(sender.bytes(peer).after),
      before / 1e6 / packing.count(),
      compressed_frames == 0 ? 0 : unpacked / 1e6 / unpacking.count());
}

}  // namespace
}  // namespace coterie

int main(int count, char** arguments) {
  constexpr size_t frame_sizes[] = {1u << 10, 16u << 10, 256u << 10};
  std::ifstream file(count == 3 ? arguments[1] : "", std::ios::binary);
  const std::string text(std::istreambuf_iterator<char>(file), {});
  const size_t total_bytes = count == 3 ? std::strtoul(arguments[2], nullptr, 10) << 20 : 0;
  if (text.size() < frame_sizes[2] || total_bytes == 0) {
    fmt::print(stderr, "usage: frames_bench TEXT_FILE MEBIBYTES, with a text of 256 KiB or more\n");
    return 64;
  }
  const std::pair<const char*, std::string> samples[] = {
      {"text", text}, {"JSON", coterie::orders_as_json()}, {"random", coterie::random_bytes()}};
  for (const auto& [name, data] : samples) {
    for (const size_t frame_bytes : frame_sizes)
      coterie::measure(name, data, frame_bytes, total_bytes);
  }
}
