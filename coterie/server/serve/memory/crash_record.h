// Remembers which entry a node was applying when its process died, in the file `applying` of its
// data directory (docs/formats/log.md). An entry that kills a process does so again after every
// start, so the file follows each request only until the node has been serving for a while; that
// also covers the kernel's out-of-memory killer. Later it is written only on a fatal signal.
#pragma once

#include <csignal>
#include <cstdint>
#include <optional>
#include <string>

#include "coterie/server/node/replica/applying.h"

namespace coterie::server {

class CrashRecord {
 public:
  struct Death {
    uint64_t index = 0;  // as in node::Applying
    uint16_t command = 0;
    uint32_t times = 0;  // at this entry, with no death at another one in between
  };

  CrashRecord();  // one at a time in a process
  ~CrashRecord();
  CrashRecord(const CrashRecord&) = delete;
  CrashRecord& operator=(const CrashRecord&) = delete;

  // For the replica to write; its address never changes.
  node::Applying* applying() { return &page_->applying; }
  // Begins to record, and returns where the process before died, if that was within an entry. It
  // is only an aid: where the file cannot be made, nothing is recorded. It is called again when
  // the process starts its node anew.
  std::optional<Death> open(const std::string& data_directory);
  // Of any earlier process, also if a later one has ended otherwise. 0: none has died in an entry.
  uint64_t last_death_index() const { return page_->last_death_index; }
  // From now on applying touches no file. REQUIRES: nothing is being applied
  void record_only_fatal_signals();

 private:
  struct Page {
    node::Applying applying;
    uint64_t last_death_index = 0;
    uint64_t deaths = 0;
  };
  static void on_fatal_signal(int signal, siginfo_t* about, void*);

  Page* page_;
  int file_ = -1;
  bool mapped_ = false;
};

std::string name_of_entry(uint64_t index);  // as in node::Applying
// The line for the log.
std::string describe(const CrashRecord::Death& death);

}  // namespace coterie::server
