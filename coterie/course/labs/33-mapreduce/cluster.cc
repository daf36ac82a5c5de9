// See cluster.h.
#include "coterie/course/labs/33-mapreduce/cluster.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/course/algorithms/mapreduce/node.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs::word_counting {

namespace {

constexpr std::array<const char*, vocabulary_size> vocabulary{
    "the",  "of",      "and",  "to",  "a",    "in",  "is",     "node", "that", "it",
    "for",  "message", "with", "as",  "time", "on",  "leader", "by",   "at",   "log",
    "from", "or",      "copy", "not", "disk", "all", "clock",  "vote", "rack", "late"};

// The k-th word has the weight 1 / k.
const char* random_word(Random& random) {
  static constexpr auto sums = [] {
    std::array<double, vocabulary_size> all{1};
    for (uint32_t k = 1; k < vocabulary_size; ++k) all[k] = all[k - 1] + 1 / (k + 1.0);
    return all;
  }();
  const double drawn = random.unit() * sums.back();
  return vocabulary[static_cast<size_t>(std::lower_bound(sums.begin(), sums.end(), drawn) -
                                        sums.begin())];
}

std::string name_of(mr::Task task) {
  return fmt::format("{} {}", task.is_map() ? "map" : "reduce", task.number + 1);
}

struct MessageNames {
  using Name = picture::MessageName;
  Name operator()(const mr::Report& report) const {
    if (report.stage != mr::Stage::done) return {"heartbeat", "", true};
    return {"done", name_of(report.task) + " done"};
  }
  Name operator()(const mr::Assign& assign) const { return {"task", name_of(assign.task)}; }
  Name operator()(const mr::Release&) const { return {"release"}; }
  Name operator()(const mr::Replicate&) const { return {"repair", "", true}; }
  Name operator()(const mr::Fetch&) const { return {"fetch", "", true}; }
  Name operator()(const mr::BlockData& data) const {
    return {"block", fmt::format("block {}", data.number + 1), data.keep};
  }
  Name operator()(const mr::ShuffleData&) const { return {"pairs"}; }
};

class Cluster {
 public:
  explicit Cluster(const Plan& plan)
      : plan_(plan), simulator_({.seed = plan.seed, .path = {sim::Delay::constant(plan.delay)}}) {
    add_workers();
    mr::CoordinatorOptions options{plan.racks, plan.blocks, plan.racks.workers(), plan.timeout};
    options.prefer_local = plan.prefer_local;
    options.backup_tasks = plan.backup_tasks;
    options.seed = plan.seed;
    simulator_.add(plan.racks.coordinator(),
                   [options](NodeId, Now now) { return mr::Node{mr::Coordinator(options, now)}; });
    simulator_.on_effects([this](NodeId id, const mr::Effects& out) { observe(id, out); });
    if (plan.rack_dies_at) simulator_.after(*plan.rack_dies_at, [this] { crash_rack(); });
    if (plan.story) begin_story();
  }

  JobRun run() {
    const int64_t waves = plan_.blocks / plan_.racks.workers() + 1;
    const Duration patience =
        plan_.timeout + task_time * (4 * waves + 2 * std::llround(plan_.slowdown));
    run_.finished = simulator_.run_until([&] { return coordinator().finished(); }, patience);
    run_.seconds = (simulator_.now() - Instant{}).seconds();
    if (plan_.rack_dies_at && !story_)
      simulator_.run_for(plan_.timeout + seconds(10));  // for the repair
    for (uint32_t block = 0; block < plan_.blocks; ++block)
      run_.blocks_short += coordinator().holders(block).size() < mr::copies_of_block ? 1 : 0;
    if (story_) end_story(*story_);
    return std::move(run_);
  }

 private:
  const mr::Coordinator& coordinator() const {
    return simulator_.machine(plan_.racks.coordinator()).coordinator();
  }

  void add_workers() {
    Random random(plan_.seed);
    std::map<NodeId, mr::Disk> disks;
    for (uint32_t number = 0; number < plan_.blocks; ++number) {
      const mr::Block block = mr::block_of(random_text(plan_.words, random, run_.written));
      for (const NodeId id : plan_.place(plan_.racks, random)) {
        disks[id][number] = block;
        unassigned_[id].insert(number);
      }
    }
    for (const NodeId id : plan_.racks.all()) {
      mr::WorkerOptions options{id,
                                plan_.racks.coordinator(),
                                plan_.job,
                                plan_.racks.workers(),
                                std::move(disks[id]),
                                task_time};
      if (id.value == 1) options.task_time = task_time * std::llround(1000 * plan_.slowdown) / 1000;
      simulator_.add(id, [options = std::move(options)](NodeId, Now now) {
        return mr::Node{mr::Worker(options, now)};
      });
    }
  }

  void crash_rack() {
    for (const NodeId id : plan_.racks.all()) {
      if (plan_.racks.rack_of(id) + 1 == plan_.racks.count) simulator_.crash(id);
    }
  }

  void observe(NodeId id, const mr::Effects& out) {
    for (const auto& [to, message] : out.messages) count(to, message);
    for (const auto& [partition, records] : out.committed) {
      for (const mr::Record& record : records)
        run_.counted[record.key] += mr::number_in(record.value);
    }
    if (id != plan_.racks.coordinator()) return show_task(id);
    const double now = std::round(10 * (simulator_.now() - Instant{}).seconds()) / 10;
    if (const size_t done = coordinator().tasks_done(); done == run_.progress.size())
      run_.progress.push_back({static_cast<double>(done), now});
  }

  void count(NodeId to, const mr::Message& message) {
    if (const auto* assign = std::get_if<mr::Assign>(&message)) {
      if (assign->attempt <= newest_attempt_) return;  // sent again
      newest_attempt_ = assign->attempt;
      run_.backups += assign->backup ? 1 : 0;
      if (assign->task.is_map()) count_map_task(to, *assign);
    } else if (const auto* data = std::get_if<mr::BlockData>(&message)) {
      run_.bytes_sent += data->block.text.size();
    } else if (const auto* shuffle = std::get_if<mr::ShuffleData>(&message)) {
      for (const auto& [task, records] : shuffle->outputs) {
        for (const mr::Record& record : records)
          run_.bytes_sent += record.key.size() + record.value.size();
      }
    }
  }

  void count_map_task(NodeId worker, const mr::Assign& assign) {
    run_.maps[static_cast<size_t>(plan_.racks.distance(worker, assign.sources[0]))] += 1;
    if (assign.sources[0] != worker && !unassigned_[worker].empty()) run_.local_passed_over += 1;
    for (auto& [id, blocks] : unassigned_) blocks.erase(assign.task.number);
  }

  void begin_story() {
    story_.emplace(size_t{plan_.racks.workers()} + 1);
    for (const NodeId id : plan_.racks.all()) story_->name(id, fmt::format("worker {}", id.value));
    story_->name(plan_.racks.coordinator(), "coordinator");
    picture::record(simulator_, *story_,
                    [](const mr::Message& message) { return std::visit(MessageNames{}, message); });
  }

  // Map tasks, reduce tasks and backups have a colour each.
  void show_task(NodeId id) {
    if (!story_) return;
    const mr::Worker& worker = simulator_.machine(id).worker();
    const mr::Assign& assigned = worker.assigned();
    if (worker.stage() != mr::Stage::computing) return story_->rests(simulator_.now(), id);
    const std::string text = name_of(assigned.task) + (assigned.backup ? ", backup" : "");
    const uint64_t colour = assigned.backup ? 3 : assigned.task.is_map() ? 1 : 2;
    story_->stands(simulator_.now(), id, picture::Standing::Role::other, text, colour);
  }

  void end_story(picture::RunRecorder& story) {
    simulator_.run_for(seconds(2));
    run_.story = story.finish(simulator_.now());
    std::erase_if(run_.story->messages, [](const picture::Message& one) { return one.routine; });
    run_.story->omissions.push_back({"heartbeats, requests for data, new copies of blocks", 0});
  }

  const Plan& plan_;
  sim::MessageSimulator<mr::Node> simulator_;
  JobRun run_;
  mr::Serial newest_attempt_;
  std::map<NodeId, std::set<uint32_t>> unassigned_;  // each worker's blocks that await a map task
  std::optional<picture::RunRecorder> story_;
};

}  // namespace

std::string random_text(uint32_t words, Random& random, Counts& written) {
  constexpr uint32_t sentence = 10;
  std::string text;
  for (uint32_t i = 0; i < words; ++i) {
    std::string word = random_word(random);
    written[word] += 1;
    if (i % sentence == 0) word[0] = static_cast<char>(word[0] - 'a' + 'A');
    text.append(word).append((i + 1) % sentence == 0 ? ".\n" : " ");
  }
  return text;
}

uint64_t JobRun::words_wrong() const {
  uint64_t wrong = 0;
  for (const auto& [word, count] : written)
    wrong += counted.contains(word) && counted.at(word) == count ? 0 : 1;
  for (const auto& [word, count] : counted) wrong += written.contains(word) ? 0 : 1;
  return wrong;
}

JobRun run_job(const Plan& plan) { return Cluster(plan).run(); }

}  // namespace coterie::labs::word_counting
