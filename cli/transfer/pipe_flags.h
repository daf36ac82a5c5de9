// The flags of `coterie pipe` (docs/data/pipe.md), and the source and the sink that they describe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "cli/common/flags.h"
#include "cli/common/login_flags.h"
#include "cli/operate/cluster_flags.h"
#include "cli/transfer/pipe_table_flags.h"
#include "coterie/base/result.h"
#include "coterie/data/pipe/checkpoint.h"
#include "coterie/data/pipe/sink.h"
#include "coterie/data/pipe/source.h"

namespace coterie::cli {

struct PipeFlags {
  enum class From : uint8_t { nothing, keys, feed, stream, files };
  enum class To : uint8_t { postgres, folder, keys, stream };

  explicit PipeFlags(Flags& flags);

  // After parsing, with the words behind `--`. Fault::invalid is a usage error.
  Result<void> finish(std::vector<std::string> words);

  bool reads_changes() const { return from == From::keys || from == From::feed; }
  bool reads_coterie() const { return reads_changes() || from == From::stream; }
  bool runs() const { return !status && !rejected && !remove; }

  // As they were written.
  std::vector<std::string> patterns, file_patterns;
  std::string feed, stream;
  std::string destination, table, to_prefix, to_stream, to_type = "hash", format, columns;
  GivenLogin to_login{"--to-"};
  std::string name, key, through, timeout_text = "60s", interval_text, patience_text;
  uint64_t batch = pipe::batch_records_max, feed_mebibytes = 0, part_kibibytes = 4'096;
  bool once = false, restart = false, accept_gaps = false, pass_deletes = false, strict = false;
  bool snapshot = false, dry_run = false, keep_formulas = false, merge = false, accept_loss = false;
  bool status = false, rejected = false, remove = false;
  PipeTableFlags tables;

  // What finish() has made of them.
  From from = From::nothing;
  To to = To::folder;
  std::vector<std::string> prefixes;
  std::vector<std::string> command;  // empty: there is no program
  Duration timeout, interval;
  std::optional<Duration> patience;

 private:
  void add_source_flags();
  void add_sink_flags();
  Result<void> choose_source();
  Result<void> choose_sink();
  Result<void> check_combinations() const;
  Result<void> read_times();

  Flags& flags_;
};

// What both ends are made with.
struct PipeSetting {
  const PipeFlags& given;
  const ClusterFlags& cluster;
  std::stop_token source_stop, sink_stop;
  std::function<void(const std::string&)> say;
};

// Names the flags among `arguments` that have no effect. They are no mistake, so that a script can add
// --status to the command that runs the pipe, or pass the same login to all its pipes.
void tell_of_idle_flags(const PipeSetting& setting, Arguments arguments);

// For the cluster of --url. Errors as ClusterFlags::client().
Result<client::Client> client_of_pipe(const PipeSetting& setting);
// The same in the database that a stored pipe reads, whichever the URL names.
Result<client::Client> client_of_origin(const PipeSetting& setting, const pipe::Origin& origin);

// It has written nothing yet. Fault::invalid is a usage error.
Result<std::unique_ptr<pipe::Sink>> make_pipe_sink(const PipeSetting& setting);

// A pipe that has made a feed keeps it, even if its destination is then written in another way.
pipe::Origin origin_of_pipe(const PipeSetting& setting,
                            const std::optional<pipe::Checkpoint>& stored);

// See Checkpoint::destination.
std::string destination_of_pipe(const PipeFlags& given);

// REQUIRES: the sink is loaded
Result<std::unique_ptr<pipe::Source>> make_pipe_source(const PipeSetting& setting,
                                                       const pipe::Origin& origin,
                                                       pipe::Sink& sink);

}  // namespace coterie::cli
