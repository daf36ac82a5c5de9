// Any bytes as a frame about a data group, as the messages of a stream, and as the file `shards`.
#include "coterie/base/assert.h"
#include "coterie/server/shard/groups/group_files.h"
#include "coterie/server/shard/groups/map_file.h"
#include "coterie/server/shard/groups/stream_end.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  using namespace coterie::shard;
  Payload bytes = Payload::copy_of({reinterpret_cast<const char*>(data), size});
  static_cast<void>(decode_map_file(bytes));
  static_cast<void>(decode_message<LinkRequests>(bytes));
  static_cast<void>(decode_message<LinkEvents>(bytes));
  if (const auto file = parse_file_of_group(bytes.view()))
    COTERIE_ASSERT(file_of_group(file->first, file->second) == bytes.view());
  if (!node::open_envelope(bytes)) return 0;
  std::optional<GroupMessage> message = decode_message<GroupMessage>(bytes);
  if (!message) return 0;
  COTERIE_ASSERT(decode_message<GroupMessage>(encode_message(*message)).has_value());
  if (auto* to_link = std::get_if<ToLink>(&*message)) {
    StreamEnd end(seconds(1));
    end.send(bytes);
    static_cast<void>(end.next_segment({}, false));
    static_cast<void>(end.receive(std::move(to_link->segment), {}));
    static_cast<void>(end.next_segment({}, false));
  }
  return 0;
}
