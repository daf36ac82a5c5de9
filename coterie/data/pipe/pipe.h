// The loop of a pipe (docs/data/pipe.md): it reads batches, passes them through the middle, and commits them to
// the sink together with the source's position. After every failure, and after a crash, it asks the sink
// what was committed and reads on from there.
//
// A process first commits its own name into the checkpoint. Every later commit compares the checkpoint, so
// from then on a process that has started earlier can change nothing.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/data/pipe/checkpoint.h"
#include "coterie/data/pipe/middle.h"
#include "coterie/data/pipe/sink.h"
#include "coterie/data/pipe/source.h"

namespace coterie::pipe {

struct PipeState {
  Checkpoint committed = {};
  uint64_t records = 0;  // that this run has committed
  uint64_t rejected = 0;
  bool continues = false;  // from the position of an earlier run
  // Of the last batch that was read.
  bool backfills = false;
  Lag lag = {};
  bool caught_up = false;    // and all of it is committed
  bool is_finished = false;  // the source has ended
};

struct PipeOptions {
  Origin origin;
  std::string owner;             // a name that no other process has
  std::string destination = {};  // see Checkpoint
  MiddleOptions middle = {};
  bool restarts = false;      // reads from the beginning, and forgets the rejected records
  bool is_strict = false;     // a rejected record is an error
  bool accepts_loss = false;  // of the records that this run and earlier ones have set aside
  // The time between commits. While the pipe is behind, a shorter one is tenfold, up to a second.
  Duration interval = milliseconds(100);
  // How long the source or the sink may be away. None: for ever.
  std::optional<Duration> patience = {};
  std::stop_token stop = {};

  std::function<Now()> now;
  std::function<void(Duration)> pause;               // may end early after a stop request
  std::function<void(const std::string& line)> say;  // for the user
  std::function<void(const PipeState&)> report;      // after each batch, however empty
  // Frees what the source holds for a checkpoint that will not be continued, once the sink has accepted
  // this pipe. It may be called again after a failure.
  std::function<Result<void>(const Checkpoint&)> release = {};
};

// Returns when the source has ended or a stop was requested. Before that, and before an error of the source,
// it commits what it has read if that ends with a whole transaction. Errors are those of the source, the
// middle and the sink, and:
//   Fault::refused  taken_over(), or the checkpoint is that of another origin or destination
//   Fault::invalid  a strict pipe has met a record that it would have set aside
Result<PipeState> run_pipe(Source& source, Sink& sink, const PipeOptions& options);

Error taken_over();

}  // namespace coterie::pipe
