// See summaries.h.
#include "coterie/server/audit/summaries.h"

namespace coterie::audit {

namespace {
std::pair<std::string, std::string> user_and_host_of(const Record& record) {
  return {record.user.substr(0, text_bytes_max),
          record.address.substr(0, record.address.rfind(':'))};
}
}  // namespace

bool Summaries::admit(const Record& record) {
  Table& table = tables_[{record.event, record.outcome}];
  const auto source = user_and_host_of(record);
  const size_t sources_max =
      record.outcome == Outcome::failed ? failing_sources_max : other_sources_max;
  if (table.by_user_and_host.size() >= sources_max && !table.by_user_and_host.contains(source)) {
    ++table.others;
    return false;
  }
  Counts& counts = table.by_user_and_host[source];
  const bool admits = counts.admitted < records_per_source;
  ++(admits ? counts.admitted : counts.unwritten);
  return admits;
}

void Summaries::count_unwritten(const Record& record) {
  ++tables_[{record.event, record.outcome}].by_user_and_host[user_and_host_of(record)].unwritten;
}

std::vector<Record> Summaries::end_period() {
  std::vector<Record> summaries;
  for (const auto& [kind, table] : std::exchange(tables_, {})) {
    for (const auto& [source, counts] : table.by_user_and_host) {
      if (counts.unwritten == 0) continue;
      summaries.push_back({kind.first, kind.second, source.first, source.second});
      summaries.back().fields.number("count", counts.unwritten);
    }
    if (table.others == 0) continue;
    summaries.push_back({kind.first, kind.second});
    summaries.back().fields.number("count", table.others);
  }
  return summaries;
}

}  // namespace coterie::audit
