// A scene is a story that is played on a small cluster of its own, one step after the other. Nobody else uses that
// cluster, so a scene may set its limits, count its statistics, or cut a node off, and still knows every reply.
// play.h explains the text.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace coterie::trial {

// Plays the scene whose turn it is at this seed, and returns what went wrong. `narrate` may be empty.
std::optional<std::string> play_scene(uint64_t seed,
                                      const std::function<void(const std::string&)>& narrate);

// Each scene begins with a line "# name".
extern const std::string_view access_scenes, client_scenes, cluster_scenes, copy_scenes,
    limit_scenes, member_scenes, operator_scenes, pipeline_scenes, shard_scenes, start_scenes;

}  // namespace coterie::trial
