// See staged_round.h.
#include "coterie/operate/standby/staged_round.h"

#include "coterie/base/codec.h"

namespace coterie::standby {

namespace {

constexpr Duration tiering_patience = seconds(5);

struct StagedStep {
  std::string position;
  std::vector<std::string> words;
};

}  // namespace

Result<void> borrow_disks(ClusterLink& standby, state::StandbyPosition& position) {
  position.borrows_disks = true;
  COTERIE_CHECK(standby.commit(position));
  backup::Source& clock = standby.source();
  for (const Instant end = clock.now() + tiering_patience; clock.now() < end && !clock.stopping();
       clock.wait(milliseconds(50))) {
    COTERIE_TRY(info, standby.info("tiering"));
    if (info["tiering_in_force"] == "1") break;
  }
  return {};
}

Result<void> stage_step(ClusterLink& standby, const state::StandbyPosition& later,
                        const state::StandbyPosition& now) {
  const Payload step = to_wire(StagedStep{later.text(), standby.take_added()});
  const std::string_view push[] = {"RPUSH", state::staged_round_key, step.view()};
  standby.add(state::staged_round_db, push);
  return standby.commit(now);
}

Result<void> execute_staged_round(ClusterLink& standby, state::StandbyPosition& position,
                                  const std::function<Result<void>()>& meanwhile) {
  const std::string_view pop[] = {"LTRIM", state::staged_round_key, "1", "-1"};
  while (!position.is_consistent) {
    COTERIE_TRY(bytes, standby.first_staged());
    if (!bytes) break;
    Result<StagedStep> step = from_wire<StagedStep>(Payload::copy_of(*bytes));
    if (!step) return standby.named({Fault::corrupt, "its staged round is malformed"});
    standby.set_added(std::move(step->words));
    standby.add(state::staged_round_db, pop);
    const state::StandbyPosition next = state::StandbyPosition::parse(step->position);
    COTERIE_CHECK(standby.commit(next));
    position = next;
    COTERIE_CHECK(meanwhile());
  }
  return {};
}

Result<void> settle_staged_round(ClusterLink& standby, state::StandbyPosition& position) {
  const Result<void> done = execute_staged_round(standby, position, [] { return Result<void>(); });
  if (!done && done.error().fault != Fault::no_space) return done;
  const std::string_view drop[] = {"UNLINK", state::staged_round_key};
  standby.add(state::staged_round_db, drop);
  position.borrows_disks = false;
  return standby.commit(position);
}

}  // namespace coterie::standby
