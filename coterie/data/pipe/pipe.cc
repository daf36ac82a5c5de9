// See pipe.h.
#include "coterie/data/pipe/pipe.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/data/pipe/restart.h"

namespace coterie::pipe {

namespace {

constexpr Duration idle_wait = seconds(5);  // each wait for a change costs a log entry
constexpr Duration busy_interval = seconds(1);
constexpr Duration gather_time_max = milliseconds(100);
constexpr Duration retry_pause_min = milliseconds(50), retry_pause_max = seconds(2);
constexpr Duration complaint_interval = seconds(30);
constexpr size_t named_rejections_max = 10;  // in a run; the sink has all of them

bool may_pass(const Error& error) {
  return error.fault == Fault::timed_out || error.fault == Fault::outcome_unknown ||
         error == checkpoint_changed();
}

bool bounds_backfill(const Record& record) {
  return record.op == Op::mark || record.op == Op::sweep;
}

class PipeRun {
 public:
  PipeRun(Source& source, Sink& sink, const PipeOptions& options)
      : source_(source),
        sink_(sink),
        options_(options),
        middle_(options.middle, sink.is_mirror(),
                {[this](std::span<const Record> records) { return write(records); },
                 [this](const Rejected& rejected) { return set_aside(rejected); }}) {}

  Result<PipeState> run() {
    while (true) {
      const Result<void> ended = attempt();
      if (ended) return state_;
      if (!may_pass(ended.error())) return std::unexpected(ended.error());
      if (options_.stop.stop_requested()) return state_;
      if (ended.error() != refused_at_commit()) COTERIE_CHECK(wait_after(ended.error()));
      if (options_.stop.stop_requested()) return state_;
    }
  }

 private:
  // The sink's open transaction.
  struct Transaction {
    Checkpoint checkpoint;
    Instant began;
    size_t bytes = 0;
    bool is_whole = true;  // it ends where a transaction of the source ends
    std::vector<std::string> rejections = {};
  };

  struct Outage {
    Instant began, complain_at;
    Duration pause = retry_pause_min;
  };

  Instant now() const { return options_.now().monotonic; }

  Result<void> wait_after(const Error& error) {
    if (const Instant time = now(); !outage_) outage_ = {time, time};
    if (options_.patience && now() - outage_->began >= *options_.patience)
      return fail(Fault::timed_out, error.message);
    if (now() >= outage_->complain_at && error != checkpoint_changed()) {
      options_.say("trying again: " + error.message);
      outage_->complain_at = now() + complaint_interval;
    }
    options_.pause(std::exchange(outage_->pause, std::min(outage_->pause * 2, retry_pause_max)));
    return {};
  }

  Result<void> attempt() {
    COTERIE_CHECK(resume());
    while (!state_.is_finished && !options_.stop.stop_requested()) {
      Result<Batch> batch =
          source_.read(open_ ? std::clamp(commit_at_ - now(), {}, idle_wait) : idle_wait);
      if (batch) {
        COTERIE_CHECK(take(*std::move(batch)));
        continue;
      }
      if (open_ && open_->is_whole) COTERIE_CHECK(commit());
      return std::unexpected(batch.error());
    }
    return open_ && open_->is_whole ? commit() : Result<void>();
  }

  // This also settles a commit whose outcome is unknown: the stored checkpoint is the old one or the new one.
  Result<void> resume() {
    open_.reset();
    set_aside_.clear();
    COTERIE_TRY(text, sink_.load());
    Checkpoint found;
    if (!text.empty()) {
      COTERIE_TRY(decoded, decode_checkpoint(text));
      found = std::move(decoded);
    }
    stored_ = std::move(text);
    if (found.owner == options_.owner) {
      note_committed(found);
      return source_.seek(state_.committed.position);
    }
    // The process before this one cannot have committed again, so a failover has lost our commits.
    if (!found.owner.empty() && found.owner == predecessor_) start_.reset();
    if (start_) return std::unexpected(taken_over());
    return take_over(found);
  }

  Result<void> take_over(const Checkpoint& found) {
    Checkpoint next = found;
    next.origin = options_.origin;
    next.destination = options_.destination;
    next.owner = options_.owner;
    predecessor_ = found.owner;
    if (options_.restarts || options_.accepts_loss) next.unaccepted = 0;
    std::string warning;
    if (options_.restarts) {
      COTERIE_TRY(effects, effects_of_restart(sink_, found, next.origin));
      warning = std::move(effects);
      next.position.clear();
      next.rejected = 0;
    } else {
      COTERIE_CHECK(check_same_pipe(sink_, found, next.origin, next.destination));
    }
    COTERIE_CHECK(source_.seek(next.position));
    COTERIE_CHECK(sink_.begin(stored_));
    if (options_.restarts) {
      options_.say(warning);
      COTERIE_CHECK(sink_.forget_rejected());
    }
    if (next.position.empty() && options_.release) COTERIE_CHECK(options_.release(found));
    open_ = {std::move(next), now()};
    COTERIE_CHECK(commit());
    commit_at_ = now();
    return {};
  }

  Result<void> take(Batch batch) {
    // Both ends of a backfill are committed at once: a restart must find its view, and then the view can go.
    const bool is_urgent = std::ranges::any_of(batch.records, bounds_backfill);
    const bool is_news = batch.position != (open_ ? open_->checkpoint : state_.committed).position;
    if (is_news) COTERIE_CHECK(add(batch));
    if (!open_ && !batch.is_last) COTERIE_CHECK(sink_.check_connection());
    if (open_) open_->is_whole = batch.ends_transaction;
    if (open_ && (is_due(batch) || (is_urgent && open_->is_whole))) COTERIE_CHECK(commit());
    if (!open_ && outage_) {
      if (outage_->complain_at > outage_->began) options_.say("going on");
      outage_.reset();
    }
    state_.backfills = batch.backfills;
    state_.lag = batch.lag;
    state_.caught_up = batch.caught_up && !open_;
    state_.is_finished = batch.is_last;
    options_.report(state_);
    // Changes that trickle in are cheaper when several are read together.
    if (is_news && batch.caught_up && !batch.is_last)
      options_.pause(std::min(options_.interval / 4, gather_time_max));
    return {};
  }

  Result<void> add(Batch& batch) {
    if (!open_) {
      COTERIE_CHECK(sink_.begin(stored_));
      open_ = {state_.committed, now()};
    }
    if (!sink_.is_mirror()) replace_marks(batch.records);
    for (const Rejected& rejected : batch.rejected) COTERIE_CHECK(set_aside(rejected));
    COTERIE_CHECK(middle_.pass(std::move(batch.records)));
    COTERIE_CHECK(store_rejected());
    open_->checkpoint.position = std::move(batch.position);
    return {};
  }

  // A log cannot take back what it has. A flush tells its readers that a backfill replaces all of that.
  void replace_marks(std::vector<Record>& records) const {
    for (size_t i = 0; i < records.size(); ++i) {
      if (records[i].op == Op::mark && open_->checkpoint.records + i > 0)
        records[i] = {.op = Op::flush, .event = "backfill"};
    }
    std::erase_if(records, bounds_backfill);
  }

  bool is_due(const Batch& batch) const {
    const size_t bytes_max = sink_.transaction_bytes_max();
    if (open_->bytes >= bytes_max) return true;
    if (!batch.ends_transaction) return false;
    if (batch.is_last || open_->bytes >= bytes_max / 8) return true;
    if (batch.caught_up) return now() >= commit_at_;
    return now() - open_->began >=
           std::max(options_.interval, std::min(options_.interval, busy_interval / 10) * 10);
  }

  Result<void> write(std::span<const Record> records) {
    COTERIE_TRY(refusals, sink_.write(records));
    for (const Record& record : records) {
      open_->bytes += record.bytes();
      if (!bounds_backfill(record)) ++open_->checkpoint.records;
    }
    open_->checkpoint.records -= refusals.size();
    for (const Refusal& refusal : refusals) {
      const Record& record = records[refusal.index];
      std::string json;
      if (!bounds_backfill(record)) append_json(json, record);
      COTERIE_CHECK(set_aside(make_rejected(origin_of(record), refusal.reason, json)));
    }
    return {};
  }

  Result<void> set_aside(const Rejected& rejected) {
    const bool is_named = named_ + open_->rejections.size() < named_rejections_max;
    const std::string line =
        is_named ? fmt::format("{}: {}", readable(rejected.origin), readable(rejected.reason, 500))
                 : "";
    if (options_.is_strict) return fail(Fault::invalid, "--strict: " + line);
    if (is_named) open_->rejections.push_back(line);
    ++open_->checkpoint.rejected;
    if (!options_.accepts_loss) ++open_->checkpoint.unaccepted;
    open_->bytes += rejected.origin.size() + rejected.reason.size() + rejected.record.size();
    set_aside_.push_back(rejected);
    return set_aside_.size() < 100 ? Result<void>() : store_rejected();
  }

  Result<void> store_rejected() {
    return set_aside_.empty() ? Result<void>() : sink_.set_aside(std::exchange(set_aside_, {}));
  }

  Result<void> commit() {
    Transaction done = *std::exchange(open_, std::nullopt);
    ++done.checkpoint.commits;
    done.checkpoint.time_ms = options_.now().wall.ms;
    std::string text = encode_checkpoint(done.checkpoint);
    COTERIE_CHECK(sink_.commit(text));
    stored_ = std::move(text);
    commit_at_ = now() + options_.interval;
    note_committed(done.checkpoint);
    for (const std::string& line : done.rejections) {
      options_.say("set aside " + line);
      if (++named_ == named_rejections_max)
        options_.say("further records are set aside without a message; --rejected lists all");
    }
    source_.committed(done.checkpoint.position);
    return {};
  }

  void note_committed(const Checkpoint& checkpoint) {
    if (!start_) start_ = checkpoint;
    state_.committed = checkpoint;
    state_.continues = !start_->position.empty();
    state_.records = checkpoint.records - start_->records;
    state_.rejected = checkpoint.rejected - start_->rejected;
  }

  Source& source_;
  Sink& sink_;
  const PipeOptions& options_;
  Middle middle_;
  PipeState state_;
  std::string stored_;               // the text of the checkpoint in the sink
  std::optional<Checkpoint> start_;  // with which this process has taken over
  std::string predecessor_;          // the owner from which it has done so
  std::optional<Transaction> open_;
  std::vector<Rejected> set_aside_;  // not yet passed to the sink
  Instant commit_at_;                // at the earliest, unless the pipe is behind
  std::optional<Outage> outage_;
  size_t named_ = 0;
};

}  // namespace

Result<PipeState> run_pipe(Source& source, Sink& sink, const PipeOptions& options) {
  return PipeRun(source, sink, options).run();
}

Error taken_over() {
  return {Fault::refused,
          "another process has taken this pipe over or removed it, so this one stops"};
}

}  // namespace coterie::pipe
