// Any line from a node is read or refused with a reason. Whatever passes as a message can be given
// to a service, and whatever passes as a reply can be judged by every workload.
#include "coterie/base/assert.h"
#include "coterie/course/exercise_runner/key_value_service.h"
#include "coterie/course/exercise_runner/workload.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  using namespace coterie::exercise;
  const auto output = read_output({reinterpret_cast<const char*>(data), size}, Protocol::coterie);
  COTERIE_ASSERT(output || !output.error().message.empty());
  const Packet* packet = output ? std::get_if<Packet>(&*output) : nullptr;
  if (packet == nullptr) return 0;
  KeyValueService service(KeyValueService::Consistency::sequential, size);
  COTERIE_ASSERT(!type_of(service.answer("n1", packet->body)).empty());

  Random random(size);
  for (const Exercise& exercise : exercises()) {
    const auto workload = exercise.workload(Protocol::coterie);
    std::vector<Exchange> exchanges;
    for (int64_t i = 0; i < 4; ++i) {
      Exchange one{exchanges.size(), 1,       1,           workload->request(1, random),
                   packet->body,     {2 * i}, {2 * i + 1}, checker::Outcome::ok};
      one.reply["type"] = std::string(type_of(one.request)) + "_ok";
      if (!check_reply(exercise.request(type_of(one.request)), one.reply)) continue;
      workload->observe(one);
      exchanges.push_back(std::move(one));
    }
    const auto finding = workload->check(exchanges);
    COTERIE_ASSERT(!finding || (!finding->why.empty() && finding->rule != Rule::undecided));
  }
  return 0;
}
