// See tally.h.
#include "coterie/tools/load/tally.h"

#include <algorithm>

#include "coterie/base/text/readable.h"

namespace coterie::load {

namespace {

Tally::Errors& errors_of(Tally& tally, const std::string& kind) {
  const bool has_room = tally.errors.size() < Tally::error_kinds_max || tally.errors.contains(kind);
  return tally.errors[has_room ? kind : "other"];
}

guard::Histogram& latency_of(Tally& tally, size_t template_index) {
  if (template_index >= tally.latency_by_template.size())
    tally.latency_by_template.resize(template_index + 1);
  return tally.latency_by_template[template_index];
}

}  // namespace

void Tally::record_latency(size_t template_index, Duration latency) {
  latency_of(*this, template_index).record(latency.ns);
}

void Tally::record_error(std::string_view error) {
  Errors& of_kind = errors_of(*this, readable(error.substr(0, error.find(' '))));
  if (of_kind.count++ == 0) of_kind.example = readable(error);
}

void Tally::merge(const Tally& other) {
  succeeded += other.succeeded;
  for (const auto& [kind, theirs] : other.errors) {
    Errors& ours = errors_of(*this, kind);
    if (ours.count == 0) ours.example = theirs.example;
    ours.count += theirs.count;
  }
  lost += other.lost;
  unanswered += other.unanswered;
  unsent += other.unsent;
  for (size_t i = 0; i < other.latency_by_template.size(); ++i)
    latency_of(*this, i).merge(other.latency_by_template[i]);
  latency_of_unsent.merge(other.latency_of_unsent);
  disconnects += other.disconnects;
  if (other.disconnects > 0) disconnect_reason = other.disconnect_reason;
  reconnects += other.reconnects;
  elapsed = std::max(elapsed, other.elapsed);
  processor_time = processor_time + other.processor_time;
}

uint64_t Tally::failed() const {
  uint64_t count = 0;
  for (const auto& [kind, of_kind] : errors) count += of_kind.count;
  return count;
}

guard::Histogram Tally::latency() const {
  guard::Histogram all = latency_of_unsent;
  for (const guard::Histogram& one : latency_by_template) all.merge(one);
  return all;
}

}  // namespace coterie::load
