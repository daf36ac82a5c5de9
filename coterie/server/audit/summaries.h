// Limits the records that anybody can cause at will: logins, denials, failed commands and commands
// in scripts. In each period the first records of a source, which is a user at a host, are written,
// and the others are counted for a summary. Each event and outcome has its own table of sources, so
// that a flood of failed logins hides neither the successful ones nor denials.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/audit/record.h"

namespace coterie::audit {

class Summaries {
 public:
  static constexpr Duration period = seconds(60);
  static constexpr uint64_t records_per_source = 20;
  // Further sources are counted together.
  static constexpr size_t failing_sources_max = 50;
  static constexpr size_t other_sources_max = 1'000;

  // False: it has been counted, and is not to be written.
  bool admit(const Record& record);
  // Counts a record after all. REQUIRES: the last call has admitted it
  void count_unwritten(const Record& record);
  // Returns a record with a "count" for each source that has unwritten ones.
  std::vector<Record> end_period();

 private:
  struct Counts {
    uint64_t admitted = 0, unwritten = 0;
  };
  struct Table {
    std::map<std::pair<std::string, std::string>, Counts> by_user_and_host;
    uint64_t others = 0;
  };
  std::map<std::pair<std::string_view, Outcome>, Table> tables_;
};

}  // namespace coterie::audit
