// See statistics.h.
#include "coterie/server/connection/statistics/statistics.h"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace coterie::server {

namespace {

// Fit to be a part of a field's name in INFO.
bool is_error_code(std::string_view word) {
  return !word.empty() && word.size() <= CommandStatistics::error_code_bytes_max &&
         std::all_of(word.begin(), word.end(), [](char c) {
           return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
                  c == '_' || c == '-';
         });
}

}  // namespace

Duration LatencyHistogram::highest_of(size_t bucket) {
  const size_t shift = std::max<size_t>(bucket >> fine_bits, 1) - 1;
  return nanoseconds(static_cast<int64_t>((bucket - (shift << fine_bits) + 1) << shift) - 1);
}

uint64_t LatencyHistogram::count_below(Duration bound) const {
  if (bound.ns > ns_max) return count_;
  return std::accumulate(buckets_.data(), buckets_.data() + bucket_of(bound), uint64_t{0});
}

Duration LatencyHistogram::percentile(double percent) const {
  const auto rank = std::clamp<uint64_t>(
      static_cast<uint64_t>(std::ceil(percent * static_cast<double>(count_) / 100)), 1, count_);
  size_t bucket = 0;
  for (uint64_t seen = buckets_[0]; seen < rank;) seen += buckets_[++bucket];
  return highest_of(bucket);
}

CommandCounts& CommandStatistics::find_by_name(const state::CommandDefinition& command) {
  CommandCounts& counts = by_name_[command.number == state::number::exec ? "exec" : command.name];
  if (command.number == 0) return counts;
  if (by_number_.size() <= command.number) by_number_.resize(command.number + size_t{1});
  by_number_[command.number] = &counts;
  return counts;
}

void CommandStatistics::count_error(std::string_view error) {
  const size_t end = error.substr(0, error_code_bytes_max + 1).find(' ');
  std::string_view code = error.substr(0, end == error.npos ? 0 : end);
  if (!is_error_code(code)) code = "ERR";
  while (errors_.size() >= error_codes_max && code != "ERR" && !errors_.contains(code)) {
    const auto rarest = std::ranges::min_element(errors_, {}, [](const auto& counted) {
      return counted.first == "ERR" ? UINT64_MAX : counted.second;
    });
    const uint64_t count = rarest->second;
    errors_.erase(rarest);
    errors_["ERR"] += count;
  }
  ++errors_[std::string(code)];
}

void CommandStatistics::reset() {
  by_number_.clear();
  by_name_.clear();
  errors_.clear();
}

void LatencySpikes::add(WallTime at, Duration latency) {
  const int64_t second = at.ms / 1'000;
  highest_ms = std::max(highest_ms, latency.ms());
  if (samples.empty() || samples.back().second != second) samples.push_back({second, 0});
  samples.back().ms = std::max(samples.back().ms, latency.ms());
  if (samples.size() > samples_max) samples.pop_front();
}

}  // namespace coterie::server
