// See scenes.h.
#include "coterie/tools/trial/side/scenes/scenes.h"

#include <ranges>
#include <vector>

#include <fmt/format.h>

#include "coterie/tools/trial/side/scenes/play.h"

namespace coterie::trial {

std::optional<std::string> play_scene(uint64_t seed,
                                      const std::function<void(const std::string&)>& narrate) {
  std::vector<std::string_view> all;
  for (const std::string_view text :
       {access_scenes, client_scenes, cluster_scenes, copy_scenes, limit_scenes, member_scenes,
        operator_scenes, pipeline_scenes, shard_scenes, start_scenes}) {
    for (const auto scene : std::views::split(text, std::string_view("\n# ")) | std::views::drop(1))
      all.emplace_back(scene);
  }
  const std::string_view scene = all[seed % all.size()], name = scene.substr(0, scene.find('\n'));
  const auto wrong = play(scene.substr(name.size()), seed, narrate);
  return wrong.transform(
      [&](const auto& how) { return fmt::format("with the scene \"{}\", {}", name, how); });
}

}  // namespace coterie::trial
