// See hyperloglog.h. The estimator is that of Ertl 2017, "New cardinality estimation algorithms for
// HyperLogLog sketches", algorithm 6; it needs no more than IEEE 754 defines exactly.
#include "coterie/server/state/values/hyperloglog.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numbers>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/codec.h"

namespace coterie::state {

namespace {

constexpr std::string_view magic = "HYLL";
constexpr size_t encoding_at = 4, estimate_at = 8, sketch_header_bytes = 16;
constexpr char encoding_dense = 0, encoding_sparse = 1;
constexpr size_t index_bits = 14, counted_bits = 64 - index_bits;
constexpr size_t register_bits = 6, register_mask = 63;
constexpr size_t dense_bytes =
    sketch_header_bytes + HyperLogLog::register_count * register_bits / 8;

// MurmurHash64A (Appleby 2008), with Redis' seed.
uint64_t murmur_hash(std::string_view bytes) {
  constexpr uint64_t seed = 0xadc83b19, factor = 0xc6a4a7935bd1e995;
  const auto fold = [](uint64_t word) { return word ^ word >> 47; };
  uint64_t hash = seed ^ bytes.size() * factor;
  for (; bytes.size() >= 8; bytes.remove_prefix(8))
    hash = (hash ^ fold(load_le<uint64_t>(bytes.data()) * factor) * factor) * factor;
  char last[8] = {};
  if (bytes.copy(last, sizeof last) > 0) hash = (hash ^ load_le<uint64_t>(last)) * factor;
  return fold(fold(hash) * factor);
}

// The index of the register that an element falls on, and the value that it gives it at least.
std::pair<size_t, uint8_t> register_of(std::string_view element) {
  const uint64_t hash = murmur_hash(element);
  const int zeros = std::countr_zero(hash >> index_bits | uint64_t{1} << counted_bits);
  return {hash % HyperLogLog::register_count, static_cast<uint8_t>(zeros + 1)};
}

// By its sign bit.
void mark_estimate_stale(char* header) { header[sketch_header_bytes - 1] |= '\x80'; }

// Dense: four registers share three bytes, the first in the lowest bits.
uint32_t group_of(const char* dense, size_t index) {
  const auto* group = reinterpret_cast<const uint8_t*>(dense) + sketch_header_bytes + index / 4 * 3;
  return static_cast<uint32_t>(group[0] | group[1] << 8 | group[2] << 16);
}

uint8_t dense_register(const char* dense, size_t index) {
  return group_of(dense, index) >> index % 4 * register_bits & register_mask;
}

void set_dense_register(char* dense, size_t index, size_t value) {
  const size_t shift = index % 4 * register_bits;
  const size_t group = (group_of(dense, index) & ~(register_mask << shift)) | value << shift;
  for (size_t i = 0; i < 3; ++i)
    dense[sketch_header_bytes + index / 4 * 3 + i] = static_cast<char>(group >> 8 * i);
}

// Sparse: neighbouring registers of one value.
struct Run {
  static constexpr size_t value_max = 32, values_max = 4, short_zeros_max = 64;
  uint8_t value = 0;
  size_t length = 0;  // 0: the bytes have ended
  size_t bytes = 0;
};

inline Run run_at(std::string_view sparse, size_t at) {
  if (at >= sparse.size()) return {};
  const size_t code = static_cast<uint8_t>(sparse[at]);
  if (code >= 0x80) return {static_cast<uint8_t>((code >> 2 & 0x1f) + 1), (code & 3) + 1, 1};
  if (code < 0x40) return {0, code + 1, 1};
  if (at + 1 == sparse.size()) return {};
  return {0, ((code & 0x3f) << 8 | static_cast<uint8_t>(sparse[at + 1])) + 1, 2};
}

std::string encoded_run(size_t value, size_t length) {
  if (length == 0) return {};
  const size_t more = length - 1;
  if (value > 0) return {static_cast<char>(0x80 | (value - 1) << 2 | more)};
  if (length <= Run::short_zeros_max) return {static_cast<char>(more)};
  return {static_cast<char>(0x40 | more >> 8), static_cast<char>(more)};
}

// Joins runs of one value around a change. How far it looks decides the bytes, so it is as in Redis.
void join_runs(std::string& sparse, size_t at) {
  for (int steps = 5; steps > 0; --steps) {
    const Run run = run_at(sparse, at), next = run_at(sparse, at + run.bytes);
    if (run.value > 0 && run.value == next.value && run.length + next.length <= Run::values_max) {
      sparse.replace(at, 2, encoded_run(run.value, run.length + next.length));
    } else {
      at += run.bytes;
    }
  }
}

// The corrections for the share of registers that are zero, and of those that are not saturated.
double sigma(double share) {
  double sum = share;
  for (double before = -1, weight = 1; sum != before; weight *= 2) {
    share *= share;
    before = std::exchange(sum, sum + share * weight);
  }
  return sum;
}

double tau(double share) {
  if (share == 0) return 0;
  double sum = 1 - share;
  for (double before = -1, weight = 0.5; sum != before; weight /= 2) {
    share = std::sqrt(share);
    before = std::exchange(sum, sum - (1 - share) * (1 - share) * weight);
  }
  return sum / 3;
}

using Histogram = std::array<size_t, register_mask + 1>;  // registers of each value

int64_t estimate_from(const Histogram& histogram) {
  if (histogram[0] == HyperLogLog::register_count) return 0;
  constexpr double all = HyperLogLog::register_count, alpha = std::numbers::log2e / 2;
  const auto with = [&](size_t value) { return static_cast<double>(histogram[value]); };
  double sum = all * tau(1 - with(counted_bits + 1) / all);
  for (size_t value = counted_bits; value > 0; --value) sum = (sum + with(value)) / 2;
  sum += all * sigma(with(0) / all);
  const double estimate = sum > 0 ? alpha * all * all / sum : HUGE_VAL;
  return estimate < 0x1p63 ? std::llround(estimate) : INT64_MAX;
}

}  // namespace

bool HyperLogLog::has_header(std::string_view bytes) {
  if (bytes.size() < sketch_header_bytes || !bytes.starts_with(magic)) return false;
  return bytes[encoding_at] == encoding_sparse ||
         (bytes[encoding_at] == encoding_dense && bytes.size() == dense_bytes);
}

int64_t HyperLogLog::estimate_of(const Registers& registers) {
  Histogram histogram{};
  for (const uint8_t value : registers) ++histogram[value];
  return estimate_from(histogram);
}

HyperLogLog::HyperLogLog(size_t sparse_bytes_max)
    : copy_(magic), sparse_bytes_max_(sparse_bytes_max) {
  copy_.resize(sketch_header_bytes);
  copy_[encoding_at] = encoding_sparse;
  copy_ += encoded_run(0, register_count);
  forget_estimate();
}

HyperLogLog::HyperLogLog(std::string_view bytes, size_t sparse_bytes_max)
    : original_(bytes),
      sparse_bytes_max_(sparse_bytes_max),
      damaged_(bytes.size() > sketch_header_bytes + 2 * register_count) {}

bool HyperLogLog::dense() const { return bytes()[encoding_at] == encoding_dense; }

std::string& HyperLogLog::change() {
  if (changed()) return copy_;
  copy_.reserve(original_.size() + 4);  // what a run grows by when it is split
  return copy_.assign(original_);
}

void HyperLogLog::forget_estimate() { mark_estimate_stale(change().data()); }

// Calls visit(index of its first register, run).
template <class Visit>
void HyperLogLog::visit_runs(Visit&& visit) {
  const std::string_view sparse = bytes();
  size_t at = sketch_header_bytes, index = 0;
  for (Run run = run_at(sparse, at); run.length > 0 && index + run.length <= register_count;
       run = run_at(sparse, at)) {
    visit(index, run);
    index += run.length;
    at += run.bytes;
  }
  if (index != register_count || at != sparse.size()) damaged_ = true;
}

void HyperLogLog::add(std::string_view element) {
  const auto [index, value] = register_of(element);
  raise(index, value);
}

bool HyperLogLog::changes_dense(const char* dense, std::string_view element) {
  const auto [index, value] = register_of(element);
  return dense_register(dense, index) < value;
}

void HyperLogLog::add_to_dense(char* dense, std::string_view element) {
  const auto [index, value] = register_of(element);
  if (dense_register(dense, index) >= value) return;
  set_dense_register(dense, index, value);
  mark_estimate_stale(dense);
}

void HyperLogLog::raise_to(const Registers& registers) {
  for (size_t index = 0; index < register_count; ++index) {
    if (registers[index] > 0) raise(index, registers[index]);
  }
  forget_estimate();
}

void HyperLogLog::raise(size_t index, uint8_t value) {
  if (damaged_ || (!dense() && raise_sparse(index, value))) return;
  make_dense();
  if (dense_register(bytes().data(), index) >= value) return;
  set_dense_register(change().data(), index, value);
  forget_estimate();
}

// False: the sparse form cannot hold it.
bool HyperLogLog::raise_sparse(size_t index, uint8_t value) {
  const std::string_view sparse = bytes();
  size_t at = sketch_header_bytes, previous_at = at;
  Run run = run_at(sparse, at);
  for (; run.length > 0 && index >= run.length; run = run_at(sparse, at)) {
    index -= run.length;
    previous_at = at;
    at += run.bytes;
  }
  if (run.length == 0 || value > Run::value_max) return false;
  if (run.value >= value) return true;
  const std::string parts = encoded_run(run.value, index) + encoded_run(value, 1) +
                            encoded_run(run.value, run.length - index - 1);
  if (sparse.size() - run.bytes + parts.size() > std::max(sparse.size(), sparse_bytes_max_))
    return false;
  join_runs(change().replace(at, run.bytes, parts), previous_at);
  forget_estimate();
  return true;
}

void HyperLogLog::merge_into(Registers& registers) {
  uint8_t* merged = registers.data();
  if (!dense()) {
    return visit_runs([&](size_t first, const Run& run) {
      for (size_t i = first; run.value > 0 && i < first + run.length; ++i)
        merged[i] = std::max(merged[i], run.value);
    });
  }
  const char* data = bytes().data();
  for (size_t first = 0; first < register_count; first += 4) {
    uint32_t group = group_of(data, first);
    for (size_t i = first; i < first + 4; ++i, group >>= register_bits)
      merged[i] = std::max<uint8_t>(merged[i], group & register_mask);
  }
}

void HyperLogLog::make_dense() {
  if (dense()) return;
  std::string made(bytes().substr(0, sketch_header_bytes));
  made[encoding_at] = encoding_dense;
  made.resize(dense_bytes);
  visit_runs([&](size_t first, const Run& run) {
    for (size_t i = first; run.value > 0 && i < first + run.length; ++i)
      set_dense_register(made.data(), i, run.value);
  });
  copy_ = std::move(made);
}

int64_t HyperLogLog::estimate() {
  if (const auto kept = load_le<int64_t>(bytes().data() + estimate_at); kept >= 0) return kept;
  Histogram histogram{};
  if (dense()) {
    const char* data = bytes().data();
    for (size_t first = 0; first < register_count; first += 4) {
      const uint32_t group = group_of(data, first);
      for (size_t i = 0; i < 4; ++i) ++histogram[group >> i * register_bits & register_mask];
    }
  } else {
    visit_runs([&](size_t, const Run& run) { histogram[run.value] += run.length; });
  }
  const int64_t fresh = estimate_from(histogram);
  store_le(change().data() + estimate_at, fresh);
  return fresh;
}

std::string HyperLogLog::describe_runs() {
  std::string text;
  visit_runs([&](size_t first, const Run& run) {
    if (first > 0) text += ' ';
    text += run.value > 0 ? fmt::format("v:{},{}", run.value, run.length)
                          : fmt::format("{}:{}", run.bytes == 1 ? 'z' : 'Z', run.length);
  });
  return text;
}

}  // namespace coterie::state
