// See set_aside_requests.h.
#include "coterie/server/node/replica/set_aside_requests.h"

#include <algorithm>

#include "coterie/server/state/data/cluster_settings.h"

namespace coterie::node {

namespace {
constexpr Duration speculation_interval = milliseconds(1);  // less than a slice takes
constexpr Duration overruns_remembered = seconds(10);
}  // namespace

void SetAsideRequests::applied(const Entry& entry, const state::ApplyEffects& effects) {
  if (entry.term != core_.raft.term()) return;  // its leader will give no ending
  const auto find = [this](SessionId session) {
    return std::ranges::find(requests_, session,
                             [](const Request& one) { return one.request.session; });
  };
  if (const auto decided = find(effects.ending_for); decided != requests_.end()) {
    requests_.erase(decided);
    core_.io.want_turn();  // for the clients that were paused
  }
  for (const state::SetAsideRequest& request : effects.set_aside) {
    if (find(request.session) != requests_.end()) continue;
    const auto script = std::make_shared<state::LongScript>();
    script->function_call = request.function_call;
    script->can_be_killed = core_.raft.role() == raft::Role::leader;
    if (core_.options.long_scripts != nullptr) core_.options.long_scripts->add(script);
    requests_.push_back({request, script});
    if (!script->can_be_killed) continue;
    core_.io.log(world::LogLevel::warning,
                 script->is_function() ? "a long function holds up writes: FUNCTION KILL stops it"
                                       : "a long script holds up writes: SCRIPT KILL stops it");
  }
}

void SetAsideRequests::clear() {
  speculation_.reset();
  requests_.clear();
}

// An endless script that is sent again and again gets less each time.
uint64_t SetAsideRequests::steps_max() const {
  const state::ClusterSettings& settings = core_.state.settings();
  return static_cast<uint64_t>(std::max(settings.script_steps_max >> std::min(overruns_, 63u),
                                        settings.script_steps_at_once));
}

std::optional<state::ScriptEnding> SetAsideRequests::try_first(Instant now) {
  const auto& [request, script] = requests_.front();
  if (!speculation_) {
    if (now - worked_at_ > overruns_remembered) overruns_ = 0;
    speculation_.emplace(core_.state.data(), request, steps_max());
  }
  worked_at_ = now;
  return script->killed ? speculation_->ending_of_kill() : speculation_->advance();
}

bool SetAsideRequests::decide(Instant now, PayloadBuilder& body) {
  if (!awaits_ending()) return false;
  const std::optional<state::ScriptEnding> ending = try_first(now);
  if (!ending) return false;
  speculation_.reset();
  if (!ending->killed) overruns_ = ending->stopped != 0 ? overruns_ + 1 : 0;
  requests_.front().script->can_be_killed = false;
  ending->encode_with(requests_.front().request, body);
  return true;
}

Instant SetAsideRequests::next_deadline() const {
  return awaits_ending() ? worked_at_ + speculation_interval : Instant::never();
}

}  // namespace coterie::node
