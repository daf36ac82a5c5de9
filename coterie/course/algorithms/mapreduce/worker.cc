// See worker.h.
#include "coterie/course/algorithms/mapreduce/worker.h"

#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"

namespace coterie::mapreduce {

namespace {

template <class Value>
std::vector<uint32_t> keys_of(const std::map<uint32_t, Value>& map) {
  std::vector<uint32_t> keys;
  keys.reserve(map.size());
  for (const auto& [key, value] : map) keys.push_back(key);
  return keys;
}

}  // namespace

Worker::Worker(WorkerOptions options, Now now)
    : options_(std::move(options)), report_at_(now.monotonic) {}

void Worker::step(Input&& input, Now now, Effects& out) {
  if (auto* received = std::get_if<Received<Message>>(&input))
    receive(received->from, std::move(received->message), out);
  if (stage_ == Stage::computing && now.monotonic >= done_at_) {
    compute();
    report(now.monotonic, out);
  }
  if (now.monotonic >= report_at_) {
    if (stage_ == Stage::fetching) fetch_missing(out);
    report(now.monotonic, out);
  }
  if (stage_ == Stage::fetching && has_input()) {
    stage_ = Stage::computing;
    done_at_ = now.monotonic + options_.task_time;
  }
}

Instant Worker::next_deadline() const {
  return stage_ == Stage::computing ? std::min(done_at_, report_at_) : report_at_;
}

void Worker::receive(NodeId from, Message&& message, Effects& out) {
  if (auto* assign = std::get_if<Assign>(&message)) {
    if (assign->attempt <= assigned_.attempt) return;
    assigned_ = std::move(*assign);
    stage_ = Stage::fetching;
    block_.reset();
    shuffled_.clear();
    result_.clear();
    fetch_missing(out);
  } else if (const auto* release = std::get_if<Release>(&message)) {
    if (release->attempt != assigned_.attempt) return;
    stage_ = Stage::idle;
    result_.clear();
  } else if (const auto* replicate = std::get_if<Replicate>(&message)) {
    if (const Block* block = read(replicate->block))
      out.messages.push_back({replicate->to, BlockData{replicate->block, *block, true}});
  } else if (const auto* fetch = std::get_if<Fetch>(&message)) {
    if (auto data = answer(*fetch)) out.messages.push_back({from, *std::move(data)});
  } else {
    take(std::move(message));
  }
}

void Worker::fetch_missing(Effects& out) {
  std::map<NodeId, Fetch> fetches;
  for (uint32_t i = 0; i < assigned_.sources.size(); ++i) {
    if (shuffled_.contains(i)) continue;
    Fetch& fetch = fetches[assigned_.sources[i]];
    fetch.task = assigned_.task;
    if (!fetch.task.is_map()) fetch.outputs.push_back(i);
  }
  for (auto& [source, fetch] : fetches) {
    if (source != options_.self) {
      out.messages.push_back({source, std::move(fetch)});
    } else if (auto data = answer(fetch)) {
      take(*std::move(data));
    }
  }
}

// What it lacks it leaves out: the coordinator sees that in its next report.
std::optional<Message> Worker::answer(const Fetch& fetch) {
  if (fetch.task.is_map()) {
    const Block* block = read(fetch.task.number);
    if (block == nullptr) return std::nullopt;
    return BlockData{fetch.task.number, *block};
  }
  ShuffleData data{fetch.task.number, {}};
  for (const uint32_t task : fetch.outputs) {
    if (const auto found = outputs_.find(task); found != outputs_.end())
      data.outputs.emplace_back(task, found->second[data.partition]);
  }
  return data;
}

// Tasks are deterministic, so data are as good from one attempt as from another.
void Worker::take(Message&& data) {
  if (auto* block = std::get_if<BlockData>(&data)) {
    if (!block->block.intact()) return;
    if (block->keep) options_.disk[block->number] = block->block;
    if (assigned_.task == Task{Task::Kind::map, block->number}) block_ = std::move(block->block);
  } else if (auto* shuffle = std::get_if<ShuffleData>(&data)) {
    if (assigned_.task != Task{Task::Kind::reduce, shuffle->partition}) return;
    for (auto& [task, records] : shuffle->outputs) shuffled_[task] = std::move(records);
  }
}

const Block* Worker::read(uint32_t number) {
  const auto found = options_.disk.find(number);
  if (found == options_.disk.end()) return nullptr;
  if (found->second.intact()) return &found->second;
  COTERIE_COVERAGE_MARK("mapreduce: a corrupt copy is dropped");
  options_.disk.erase(found);
  return nullptr;
}

bool Worker::has_input() const {
  return assigned_.task.is_map() ? block_.has_value()
                                 : shuffled_.size() == assigned_.sources.size();
}

void Worker::compute() {
  stage_ = Stage::done;
  if (block_) {
    outputs_[assigned_.task.number] = run_map(options_.job, block_->text, options_.partitions);
    return;
  }
  Records input;
  for (const auto& [task, records] : shuffled_)
    input.insert(input.end(), records.begin(), records.end());
  result_ = run_reduce(options_.job.reduce, std::move(input));
}

void Worker::report(Instant now, Effects& out) {
  report_at_ = now + options_.heartbeat_interval;
  const Serial serial{options_.incarnation, ++reports_};
  out.messages.push_back(
      {options_.coordinator, Report{serial, keys_of(options_.disk), keys_of(outputs_),
                                    assigned_.attempt, assigned_.task, stage_, result_}});
}

}  // namespace coterie::mapreduce
