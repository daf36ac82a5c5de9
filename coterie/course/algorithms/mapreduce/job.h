// A MapReduce job is two functions: `map` turns a line of input into pairs, and `reduce` turns all
// values of one key into results. This file has what one task does with them, and the paper's
// examples; coordinator.h has how tasks are spread over machines.
//
// Dean & Ghemawat, "MapReduce: Simplified Data Processing on Large Clusters", 2004, sections 2 and
// 4.1 to 4.3.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::mapreduce {

struct Record {
  std::string key, value;

  bool operator==(const Record&) const = default;
};
using Records = std::vector<Record>;

// Both append to `out`. They must be deterministic, since a task may run more than once.
using Map = std::function<void(std::string_view line, Records& out)>;
using Reduce = std::function<void(const std::string& key, const std::vector<std::string>& values,
                                  Records& out)>;

uint32_t hash_partition(std::string_view key, uint32_t partitions);

struct Job {
  Map map;
  Reduce reduce;
  // Applied to the output of each map task before it is sent; empty: none. `reduce` must give the
  // same with and without it.
  Reduce combine = {};
  std::function<uint32_t(std::string_view key, uint32_t partitions)> partition = hash_partition;
};

// The output of a map task, for each reduce task. REQUIRES: job.partition stays below `partitions`
std::vector<Records> run_map(const Job& job, std::string_view text, uint32_t partitions);

// Keys are reduced in rising order; the values of a key keep the order that they have in `input`.
Records run_reduce(const Reduce& reduce, Records input);

// Runs of letters and digits, in lower case. Bytes beyond ASCII count as letters.
std::vector<std::string> words_in(std::string_view line);

// A Reduce for decimal numbers. REQUIRES of both: a value is one, and fits 64 bits
void sum(const std::string& key, const std::vector<std::string>& values, Records& out);
uint64_t number_in(std::string_view value);

Job word_count();               // a word, and how often it occurs
Job grep(std::string pattern);  // a line that contains it, and how often that line occurs
Job inverted_index();           // of lines "name: text": a word, and the names that have it
// The lines as keys, in order over all partitions. REQUIRES: one rising bound less than partitions
Job sort_lines(std::vector<std::string> bounds);

}  // namespace coterie::mapreduce
