// One job on a simulated cluster: a random text is stored in blocks, and its words are counted.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/course/algorithms/mapreduce/blocks.h"
#include "coterie/course/algorithms/mapreduce/job.h"
#include "coterie/tools/picture/plot/plot.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::word_counting {

namespace mr = coterie::mapreduce;

inline constexpr Duration task_time = seconds(10);
inline constexpr uint32_t vocabulary_size = 30;

using Counts = std::map<std::string, uint64_t>;

// Sentences of words that follow Zipf's law. Each word is added to `written` as it is drawn.
std::string random_text(uint32_t words, Random& random, Counts& written);

struct Plan {
  mr::Racks racks;
  uint32_t blocks = 0, words = 0;  // words in each block
  mr::Job job = mr::word_count();
  std::vector<NodeId> (*place)(const mr::Racks&, Random&) = mr::place_block;
  bool prefer_local = true, backup_tasks = true;
  double slowdown = 1;                   // of worker 1
  std::optional<Duration> rack_dies_at;  // the last one
  Duration timeout = seconds(10);
  Duration delay = microseconds(100);  // of a message
  uint64_t seed = 1;
  bool story = false;
};

struct JobRun {
  bool finished = false;  // false: it was given up at `seconds`
  double seconds = 0;
  std::vector<picture::PlotPoint> progress;  // how many tasks were done, and at which second
  Counts written, counted;
  std::array<uint64_t, 3> maps{};  // attempts, by the mr::Distance of their block
  // Map tasks that went to a worker without their block, while a block of that worker waited.
  uint64_t local_passed_over = 0;
  uint64_t backups = 0;
  uint64_t bytes_sent = 0;    // of blocks and pairs, between workers
  uint64_t blocks_short = 0;  // of copies, in the end
  std::optional<picture::Run> story;

  uint64_t words_wrong() const;  // different words whose count is not what was written
  uint64_t map_attempts() const { return maps[0] + maps[1] + maps[2]; }
};

// There is one reduce task for each worker.
JobRun run_job(const Plan& plan);

}  // namespace coterie::labs::word_counting
