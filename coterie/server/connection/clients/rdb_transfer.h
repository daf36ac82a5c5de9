// An RDB file for `redis-cli --rdb`, sent as a Redis primary sends it without a disk: "$EOF:", a mark,
// the file, and the mark again. The connection asks for the next piece when its socket has taken the
// last one, so the file is never in memory.
#pragma once

#include <optional>
#include <string>

#include "coterie/base/payload.h"
#include "coterie/server/state/rdb_export.h"

namespace coterie::server {

struct RdbTransfer {
  // What the client has said with REPLCONF.
  bool takes_mark = false;  // capa eof
  bool wants_only_file = false;
  bool wants_keys = true;

  // Freezes the state. `seed`: any number that a client cannot foresee.
  void begin(const state::StateData& state, uint64_t seed);
  bool under_way() const { return file_.has_value(); }
  void abandon() { file_.reset(); }
  // Never empty, so that the socket asks again. REQUIRES: under_way()
  Payload next_piece();

 private:
  std::optional<state::RdbExport> file_;
  std::string mark_;
  bool announced_ = false;
};

}  // namespace coterie::server
