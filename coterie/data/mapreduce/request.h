// What a user asks of the driver, and what the driver answers.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "coterie/client/client.h"
#include "coterie/data/mapreduce/engine.h"
#include "coterie/data/mapreduce/job.h"
#include "coterie/data/mapreduce/scheduler.h"

namespace coterie::map_reduce {

struct Request {
  Job job;  // the driver fills in `maps`
  std::vector<std::string> inputs;
  uint64_t split_bytes = 32u << 20;
  bool raw = false;
  std::string encoding;  // of the inputs without a byte order mark; empty: they are not converted
  std::vector<std::string> view_prefixes;  // in place of `inputs`
  uint32_t view_parts = 8;
  std::optional<client::Client> client;  // for the view
  bool restart = false;                  // ignore what earlier drivers have finished
  Policy policy;
  EngineOptions engine;

  std::stop_token stop;
  std::function<void(const std::string&)> say;   // something that has happened
  std::function<void(const std::string&)> show;  // the progress, often
};

struct Summary {
  uint32_t maps = 0, reducers = 0;
  uint32_t resumed = 0;  // tasks that an earlier driver had finished
  uint32_t retried = 0;  // failed attempts and lost outputs
  uint32_t backups = 0;  // second copies that were started
  uint64_t input_lines = 0, map_output_lines = 0, reduce_input_lines = 0, output_lines = 0;
  uint64_t output_bytes = 0;
  std::vector<Counter> counters;     // of one attempt of each task
  std::optional<uint64_t> revision;  // of the view
};

}  // namespace coterie::map_reduce
