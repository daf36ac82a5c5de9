// The input as the question of another node, and as its answers. Whatever is accepted can be joined and
// shown: the console's reply is made from it.
#include "coterie/base/assert.h"
#include "coterie/base/reply.h"
#include "coterie/server/monitor/console.h"

namespace coterie::monitor {
namespace {

void run(std::string_view input) {
  Reading reading;
  reading.now.monotonic = Instant{} + seconds(1'000);
  reading.status.node = NodeId(3);
  for (uint64_t id = 0; id <= 3; ++id) reading.status.members.emplace_back().node = NodeId(id);
  const History history;
  if (const auto request = decode_request({"readings", std::string(input)})) {
    NodeReport report;
    add_past(report, *request, history, {});
    COTERIE_ASSERT(decode_report(encode_report(report)));
  }
  // Each half in the frame of a reply, so that a second report meets what the first has left.
  std::vector<Payload> answers{Payload::copy_of(input)};
  for (const std::string_view bytes :
       {input, input.substr(0, input.size() / 2), input.substr(input.size() / 2)}) {
    ReplyBuilder reply;
    reply.bulk(bytes);
    answers.push_back(reply.take());
  }
  ClusterView cluster;
  cluster.take_answers(answers, reading.now.monotonic, reading.status);
  COTERIE_ASSERT(cluster.history().events().size() <= Events::events_max);
  COTERIE_ASSERT(cluster.history().seconds_known().size() <= History::samples_max + 3);
  COTERIE_ASSERT(console_data({reading, history, cluster, {}, {}}).status == 200);
}

}  // namespace
}  // namespace coterie::monitor

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  coterie::monitor::run({reinterpret_cast<const char*>(data), size});
  return 0;
}
