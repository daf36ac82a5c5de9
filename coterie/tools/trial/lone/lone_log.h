// Entries for a state that has no cluster around it. Most come from the session of node 1, which the first entry opens.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/values/record.h"

namespace coterie::trial::lone {

using Words = std::vector<std::string>;
using Wrong = std::optional<std::string>;  // what a check has found

inline constexpr int64_t first_ms = 1'800'000'000'000;

// A request as it stands in the log. REQUIRES: `words` name a command. An internal one is in lower case
std::string request_of(const Words& words, size_t db = 0, state::Caller caller = {});
std::string internal_request(uint16_t number, const Words& args);
std::string describe_request(std::string_view request);

// The next block of the node's session, or without a node the leader's own.
std::string block_for(const state::State& state, NodeId node,
                      std::span<const std::string> requests);
Entry entry_of_blocks(const state::State& state, int64_t now_ms, std::string_view blocks,
                      uint16_t level = feature_level_known);
std::string opening_request(NodeId node);

Entry opening_entry(int64_t now_ms);
// The next entry of the state. It acknowledges all earlier replies. REQUIRES: the session is open
Entry entry_for(const state::State& state, int64_t now_ms, std::span<const std::string> requests);
Entry leaders_entry_for(const state::State& state, int64_t now_ms, const std::string& request);

state::State opened_state(int64_t now_ms);
// In an entry of its own, while time stands still. REQUIRES: the request does not wait
state::ApplyEffects execute(state::State& state, const std::string& request);

// Replaces the state by what its snapshot loads as, which must be the same.
Wrong restart(state::State& state);

// Calls visit(db, record), also for keys that have expired. It must not change the state.
void visit_records(const state::State& state,
                   const std::function<void(uint8_t, const state::Record&)>& visit);

}  // namespace coterie::trial::lone
