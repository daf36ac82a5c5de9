// Fetches an RDB file for a given target from a cluster (docs/operate/export.md). The nodes encode it, so
// this side holds only one buffer of it. The users can be written too (users.h). Each file appears whole and synced, or not at all.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/client/redis_url.h"
#include "coterie/server/state/rdb/manifest.h"

namespace coterie::exporter {

struct Options {
  std::vector<client::RedisUrl> nodes;  // not empty; they are tried in this order
  std::string target;                   // as rdb::Target::parse() takes it
  std::string path;               // empty: none. With `users_path`, the data are then not reported
  std::string users_path;         // of an ACL file. Empty: none
  bool only_reports = false;      // nothing is written
  bool replace = false;           // a file that exists
  bool force = false;             // write the file even if the manifest has losses
  bool may_be_plaintext = false;  // write it even if the node encrypts its disk
  Duration patience = seconds(60);  // with a silent node, and for new attempts
  std::function<bool()> is_interrupted = [] { return false; };
  std::function<void(uint64_t bytes)> progress = [](uint64_t) {};
};

struct Report {
  state::rdb::Manifest manifest;
  uint64_t bytes = 0;  // 0: no RDB file was written
  uint64_t users = 0;  // for the ACL file
};

// Fault::io: no node answers. Fault::refused: the login, the user's rights, or encryption. Fault::invalid: the server
// cannot export. Fault::corrupt: it has sent a damaged file. Fault::no_space: the file cannot be written.
// Fault::timed_out: it was interrupted, or its patience ran out.
Result<Report> export_file(const Options& options);

}  // namespace coterie::exporter
