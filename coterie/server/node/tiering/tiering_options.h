// How a node keeps values on its disk (docs/operate/tiering.md), and what that needs of its surroundings.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/payload.h"
#include "coterie/base/time.h"
#include "coterie/server/log/keyring.h"
#include "coterie/server/state/values/stored_value.h"
#include "coterie/server/world/block_codec.h"
#include "coterie/server/world/world.h"

namespace coterie::node {

// The sums of all replicas of a node, which share its memory.
struct TieredMemory {
  uint64_t fixed_bytes = 0;  // that cannot leave memory
  uint64_t storable_bytes = 0;
  bool is_in_force = false;  // in the control group, which the data groups follow
  uint32_t compactions = 0;  // of value files, under way
};

struct TieringOptions {
  bool on = false;
  bool accepts_loss = false;  // a replay goes on although its outcome is in doubt (state/salvage.h)
  // For values in memory. None: what the keys leave of the ceiling. 0: even the smallest values are stored.
  std::optional<uint64_t> cache_bytes = {};
  uint64_t burst_bytes = 16u << 20;     // by which one turn may exceed that
  uint64_t overflow_bytes = 16u << 20;  // further memory for changed values while the disk is full
  uint32_t file_bytes = 64u << 20;
  uint64_t block_bytes = state::storable::block_bytes;  // only tests choose less
  Duration first_scrub = seconds(10);                   // after the start
  Duration scrub_pause = seconds(6 * 60 * 60);          // between two rounds
  Duration repair_patience = seconds(10);  // before a replica gives up on values that no peer has
  std::shared_ptr<TieredMemory> memory = {};
  // A command needs a value that cannot be read, so the process must end at once. Only a simulation returns,
  // and then with the content, to finish the turn of a node that it is about to kill.
  std::function<Payload(const state::ValueName&, const std::string& reason)> halt = {};
  std::function<void(const state::ValueName&, std::string_view content)> on_write = {};  // for that
};

struct TieringIo {
  world::Disk& disk;
  std::function<const store::Keyring*()> keys;
  std::function<uint64_t()> entropy;
  std::function<void(world::LogLevel, const std::string&)> log;
  std::function<void(const std::string&)> stop;
  std::string file_prefix = {};              // for messages
  bool wide_sectors = false;                 // as in LogOptions
  const world::BlockCodec* codec = nullptr;  // null: no value is compressed
};

}  // namespace coterie::node
