// See state_checks.h.
#include "coterie/server/node/replica/state_checks.h"

#include <algorithm>
#include <bit>

namespace coterie::node {

namespace {

// Each pass visits all parts, since their number is a prime. The order differs from pass to pass,
// so that a part which takes long to read does not always crowd out the same others.
unsigned part_of(uint64_t round) {
  const uint64_t stride = 1 + round / state::state_parts % (state::state_parts - 1);
  return static_cast<unsigned>(round % state::state_parts * stride % state::state_parts);
}

}  // namespace

void StateChecks::begin_rounds(const state::State& state, uint64_t before_ms, uint64_t now_ms) {
  if (pending_.size() >= pending_max) return;
  const uint64_t round_ms =
      shortest_round_ms * std::bit_ceil(state.nominal_bytes() / data_bytes_at_fastest + 1);
  const uint64_t last = now_ms / round_ms;
  const uint64_t rounds = std::min<uint64_t>(last - before_ms / round_ms, state::state_parts);
  if (rounds == 0) return;
  std::vector<unsigned> parts;
  Digest which;
  for (uint64_t round = last + 1 - rounds; round <= last; ++round) {
    parts.push_back(part_of(round));
    which.add(parts.back());
  }
  pending_.push_back({{state.applied(), which.value(), 0}, state::PartialDigest(state, parts)});
}

std::vector<StateDigest> StateChecks::work(Instant now) {
  std::vector<StateDigest> done;
  if (now < next_step_) return done;
  while (!pending_.empty()) {
    const auto value = pending_.front().digest.step(step_bytes);
    if (!value) {
      next_step_ = now + step_pause;
      break;
    }
    done.push_back(pending_.front().result);
    done.back().value = *value;
    pending_.pop_front();
  }
  return done;
}

}  // namespace coterie::node
