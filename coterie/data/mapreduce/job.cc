// See job.h.
#include "coterie/data/mapreduce/job.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"

namespace coterie::map_reduce {

namespace {

constexpr std::string_view record_magic = "CMR1";
constexpr size_t record_header_bytes = 12;

}  // namespace

std::string task_name(const Job& job, uint32_t task) {
  if (task < job.maps) return fmt::format("map-{:05}", task);
  return fmt::format("reduce-{:05}", task - job.maps);
}

std::string task_output(const Job& job, uint32_t task) {
  if (job.reducers > 0 && task < job.maps) return "maps/" + task_name(job, task);
  return fmt::format("output/part-{:05}", job.reducers > 0 ? task - job.maps : task);
}

Result<void> add_counter(std::vector<Counter>& counters, std::string_view group,
                         std::string_view name, int64_t amount) {
  using Name = std::pair<std::string_view, std::string_view>;
  auto place = std::lower_bound(
      counters.begin(), counters.end(), Name(group, name),
      [](const Counter& one, const Name& wanted) { return Name(one.group, one.name) < wanted; });
  if (place == counters.end() || place->group != group || place->name != name) {
    if (counters.size() >= counters_max) {
      return fail(Fault::invalid,
                  fmt::format("a job can have at most {} counters: count by key in the reducer",
                              counters_max));
    }
    place = counters.insert(place, {std::string(group), std::string(name), 0});
  }
  if (__builtin_add_overflow(place->value, amount, &place->value))
    place->value = amount > 0 ? INT64_MAX : INT64_MIN;
  return {};
}

template <class Record>
std::string seal(const Record& record) {
  const Payload body = to_wire(record);
  std::string bytes(record_magic);
  bytes.resize(record_header_bytes);
  store_le(&bytes[4], static_cast<uint32_t>(body.size()));
  store_le(&bytes[8], crc32c(body.view()));
  return bytes.append(body.view());
}

template <class Record>
Result<Record> unseal(std::string_view bytes) {
  if (bytes.size() < record_header_bytes || !bytes.starts_with(record_magic))
    return fail(Fault::corrupt, "it is damaged, or from another version of Coterie");
  const std::string_view body = bytes.substr(record_header_bytes, load_le<uint32_t>(&bytes[4]));
  if (crc32c(body) != load_le<uint32_t>(&bytes[8])) return fail(Fault::corrupt, "it is damaged");
  return from_wire<Record>(Payload::copy_of(body));
}

template std::string seal(const Ticket&);
template std::string seal(const Pulse&);
template std::string seal(const Report&);
template Result<Ticket> unseal(std::string_view);
template Result<Pulse> unseal(std::string_view);
template Result<Report> unseal(std::string_view);

}  // namespace coterie::map_reduce
