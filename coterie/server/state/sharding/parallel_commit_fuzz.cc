// Any bytes as an operation of a prepared transaction, as a vote, and as what a group keeps of one.
#include "coterie/base/assert.h"
#include "coterie/server/state/sharding/parallel_commit.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  using namespace coterie::state;
  const Payload bytes = Payload::copy_of({reinterpret_cast<const char*>(data), size});
  const auto operation_in = [](const Payload& argument) {
    const std::string_view args[] = {argument.view(), ""};
    PayloadBuilder request;
    encode_command(request, number::parallel_commit, 0, args);
    return parallel_commit_operation_of(CommandView::trusted(request.view()));
  };
  if (const auto operation = operation_in(bytes))
    COTERIE_ASSERT(operation_in(encode(*operation)).has_value());
  if (const auto vote = decode_vote(bytes))
    COTERIE_ASSERT(decode_vote(encode_vote(*vote)).has_value());
  const PreparedPart prepared = decode_prepared_part(bytes);
  static_cast<void>(part_of(prepared, decision_of({}, {&prepared.terms, 1})));
  return 0;
}
