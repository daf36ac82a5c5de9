// See job.h.
#include "coterie/course/algorithms/mapreduce/job.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/digest.h"

namespace coterie::mapreduce {

uint32_t hash_partition(std::string_view key, uint32_t partitions) {
  return static_cast<uint32_t>(hash_of(key) % partitions);
}

std::vector<Records> run_map(const Job& job, std::string_view text, uint32_t partitions) {
  Records pairs;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    job.map(line, pairs);
  }
  if (job.combine) pairs = run_reduce(job.combine, std::move(pairs));
  std::vector<Records> output(partitions);
  for (Record& pair : pairs) {
    const uint32_t partition = job.partition(pair.key, partitions);
    COTERIE_ASSERT(partition < partitions);
    output[partition].push_back(std::move(pair));
  }
  return output;
}

Records run_reduce(const Reduce& reduce, Records input) {
  std::map<std::string, std::vector<std::string>> groups;
  for (Record& pair : input) groups[std::move(pair.key)].push_back(std::move(pair.value));
  Records output;
  for (const auto& [key, values] : groups) reduce(key, values, output);
  return output;
}

std::vector<std::string> words_in(std::string_view line) {
  std::vector<std::string> words;
  bool in_word = false;
  for (char c : line) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    const bool letter =
        (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || static_cast<unsigned char>(c) >= 0x80;
    if (letter && !in_word) words.emplace_back();
    if (letter) words.back() += c;
    in_word = letter;
  }
  return words;
}

uint64_t number_in(std::string_view value) {
  uint64_t number = 0;
  const auto read = std::from_chars(value.data(), value.data() + value.size(), number);
  COTERIE_ASSERT(read.ec == std::errc());
  return number;
}

void sum(const std::string& key, const std::vector<std::string>& values, Records& out) {
  uint64_t total = 0;
  for (const std::string& value : values) total += number_in(value);
  out.push_back({key, std::to_string(total)});
}

Job word_count() {
  const auto map = [](std::string_view line, Records& out) {
    for (std::string& word : words_in(line)) out.push_back({std::move(word), "1"});
  };
  return {map, sum, sum};
}

Job grep(std::string pattern) {
  const auto map = [pattern = std::move(pattern)](std::string_view line, Records& out) {
    if (line.find(pattern) != std::string_view::npos) out.push_back({std::string(line), "1"});
  };
  return {map, sum, sum};
}

Job inverted_index() {
  Job job;
  job.map = [](std::string_view line, Records& out) {
    const std::string name(line.substr(0, line.find(':')));
    for (std::string& word : words_in(line.substr(name.size())))
      out.push_back({std::move(word), name});
  };
  job.reduce = [](const std::string& word, const std::vector<std::string>& names, Records& out) {
    const std::set<std::string> distinct(names.begin(), names.end());
    out.push_back({word, fmt::format("{}", fmt::join(distinct, " "))});
  };
  return job;
}

Job sort_lines(std::vector<std::string> bounds) {
  Job job;
  job.map = [](std::string_view line, Records& out) { out.push_back({std::string(line), ""}); };
  job.reduce = [](const std::string& line, const std::vector<std::string>& copies, Records& out) {
    out.insert(out.end(), copies.size(), {line, ""});
  };
  job.partition = [bounds = std::move(bounds)](std::string_view line, uint32_t) {
    return static_cast<uint32_t>(std::upper_bound(bounds.begin(), bounds.end(), line) -
                                 bounds.begin());
  };
  return job;
}

}  // namespace coterie::mapreduce
