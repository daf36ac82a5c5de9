// A source and a sink in memory that fail at any chosen step, and a pipe between them in virtual time.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "coterie/data/pipe/pipe.h"

namespace coterie::pipe::fakes {

// Counts the steps of both ends, and lets one of them fail.
struct Steps {
  size_t taken = 0;
  size_t failing = SIZE_MAX;
  Fault fault = Fault::io;  // which ends the process, as a kill does
  std::function<void()> before = {};

  Result<void> next() {
    if (before) before();
    if (taken++ == failing) return fail(fault, "a step has failed");
    return {};
  }
};

// The position is the number of batches that were read.
class FakeSource final : public Source {
 public:
  FakeSource(std::vector<Batch> batches, Steps& steps)
      : batches_(std::move(batches)), steps_(steps) {}

  Result<void> seek(const std::string& position) override {
    next_ = position.empty() ? 0 : std::stoul(position);
    return steps_.next();
  }

  Result<Batch> read(Duration /*wait*/) override {
    Batch batch = next_ < batches_.size() ? batches_[next_++] : Batch();
    COTERIE_CHECK(steps_.next());
    batch.position = std::to_string(next_);
    batch.caught_up = batch.is_last = next_ == batches_.size();
    return batch;
  }

 private:
  std::vector<Batch> batches_;
  Steps& steps_;
  size_t next_ = 0;
};

struct Contents {
  std::vector<Record> records;
  std::vector<Rejected> rejected;

  // As a mirror has them.
  std::map<std::string, std::string> keys() const {
    std::map<std::string, std::string> all;
    for (const Record& record : records) {
      if (record.op == Op::put) all[record.key] = record.value;
      if (record.op == Op::remove) all.erase(record.key);
      if (record.op == Op::flush) all.clear();
    }
    return all;
  }
  bool operator==(const Contents&) const = default;
};

// What outlives a process.
struct Store {
  // Mistakes that a sink can make: one of its three parts is committed apart from the others.
  enum class Bug { none, position_first, rows_first, rejected_first };

  bool is_mirror = false;
  Bug bug = Bug::none;
  size_t bytes_max = SIZE_MAX;
  Contents contents = {};
  std::string checkpoint = {};
  std::vector<size_t> sizes = {};  // the number of records after each commit
};

// It refuses a record whose value has the word "bad".
class FakeSink final : public Sink {
 public:
  FakeSink(Store& store, Steps& steps) : store_(store), steps_(steps) {}

  bool is_mirror() const override { return store_.is_mirror; }
  size_t transaction_bytes_max() const override { return store_.bytes_max; }

  Result<std::string> load() override {
    COTERIE_CHECK(steps_.next());
    return store_.checkpoint;
  }

  Result<void> begin(const std::string& checkpoint) override {
    expected_ = checkpoint;
    next_ = store_.contents;
    return steps_.next();
  }

  Result<std::vector<Refusal>> write(std::span<const Record> records) override {
    std::vector<Refusal> refusals;
    for (size_t i = 0; i < records.size(); ++i) {
      if (records[i].value.find("bad") != std::string::npos) {
        refusals.push_back({i, "it is bad"});
      } else {
        next_.records.push_back(records[i]);
      }
    }
    COTERIE_CHECK(steps_.next());
    return refusals;
  }

  Result<void> set_aside(std::span<const Rejected> rejected) override {
    next_.rejected.insert(next_.rejected.end(), rejected.begin(), rejected.end());
    return steps_.next();
  }

  Result<void> forget_rejected() override {
    next_.rejected.clear();
    return steps_.next();
  }

  Result<void> commit(const std::string& checkpoint) override {
    if (store_.checkpoint != expected_) return std::unexpected(checkpoint_changed());
    if (store_.bug == Store::Bug::position_first) expected_ = store_.checkpoint = checkpoint;
    if (store_.bug == Store::Bug::rows_first) store_.contents.records = next_.records;
    if (store_.bug == Store::Bug::rejected_first) store_.contents.rejected = next_.rejected;
    COTERIE_CHECK(steps_.next());
    if (store_.checkpoint != expected_) return std::unexpected(checkpoint_changed());
    store_.contents = next_;
    store_.checkpoint = checkpoint;
    store_.sizes.push_back(next_.records.size());
    return steps_.next();  // the answer is lost
  }

  Result<void> list_rejected(const std::function<void(const Rejected&)>& take) override {
    std::ranges::for_each(store_.contents.rejected, take);
    return {};
  }

  Result<uint64_t> count_owned() override {
    return store_.is_mirror ? store_.contents.keys().size() : 0;
  }

  Result<void> remove() override {
    store_.checkpoint.clear();
    store_.contents.rejected.clear();
    return {};
  }

 private:
  Store& store_;
  Steps& steps_;
  std::string expected_;
  Contents next_;
};

// One process. Each look at its clock takes `tick`, so by default every batch is due to be committed.
struct FakeProcess {
  explicit FakeProcess(std::string owner = "first") {
    options.origin = {.description = "the test's batches"};
    options.owner = std::move(owner);
    options.now = [this] { return Now{time = time + tick, {}}; };
    options.pause = [this](Duration length) { time = time + length; };
    options.say = [this](const std::string& line) { said += line + "\n"; };
    options.report = [](const PipeState&) {};
  }
  FakeProcess(const FakeProcess&) = delete;
  FakeProcess& operator=(const FakeProcess&) = delete;

  Result<PipeState> run(const std::vector<Batch>& batches, Sink& sink) {
    FakeSource source(batches, steps);
    return run_pipe(source, sink, options);
  }
  Result<PipeState> run(const std::vector<Batch>& batches, Store& store) {
    FakeSink sink(store, steps);
    return run(batches, sink);
  }

  PipeOptions options;
  Steps steps;
  Instant time;
  Duration tick = seconds(1);
  std::string said;
};

inline Record put(std::string key, std::string value) {
  return {.op = Op::put, .key = std::move(key), .value = std::move(value)};
}

// Five batches of two rows. The third and the fourth are one transaction, and two records are rejected.
inline std::vector<Batch> some_batches() {
  std::vector<Batch> batches(5);
  for (size_t i = 0; i < 10; ++i) {
    batches[i / 2].records.push_back(
        {.value = "{\"n\":" + std::to_string(i) + "}", .origin = "row " + std::to_string(i)});
  }
  batches[1].rejected.push_back({"line 3", "it is torn", "{"});
  batches[2].ends_transaction = false;
  batches[4].records.push_back({.value = R"({"bad":1})", .origin = "row 10"});
  return batches;
}

// A program that applies `change` to each line of its input, and writes the lines that it returns.
inline auto program_of(std::function<std::vector<std::string>(std::string)> change) {
  return
      [change = std::move(change)](std::string_view input, const LineTaker& take) -> Result<void> {
        for (size_t end = input.find('\n'); end != input.npos; end = input.find('\n')) {
          for (const std::string& line : change(std::string(input.substr(0, end))))
            COTERIE_CHECK(take(line));
          input.remove_prefix(end + 1);
        }
        return {};
      };
}

}  // namespace coterie::pipe::fakes
