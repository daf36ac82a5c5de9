// An RDB file for an export, sent as a Redis primary sends it without a disk: "$EOF:", a mark,
// the file, and the mark again. The connection asks for the next piece when its socket has taken the
// last one, so the file is never in memory.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "coterie/base/payload.h"
#include "coterie/server/node/messages/durability.h"
#include "coterie/server/state/rdb_export.h"

namespace coterie::server {

class Client;

struct RdbTransfer {
  // What the client has said with REPLCONF.
  bool takes_mark = false;  // capa eof
  bool wants_only_file = false;
  bool wants_keys = true;
  state::rdb::Target target;

  std::shared_ptr<const void> registration;  // of the frozen copy, until the file has ended

  // Freezes the state. `seed`: any number that a client cannot foresee.
  void begin(const state::StateData& state, uint64_t seed);
  // In a sharded cluster the node brings each piece from the groups (Durability::read_backup).
  void begin_relay(uint64_t seed);
  bool under_way() const { return file_.has_value() || is_relayed_; }
  bool is_relayed() const { return is_relayed_; }
  // Its pieces take time to come, so the connection must not close when its output is empty.
  bool has_pauses() const { return is_relayed_ || values_ != nullptr; }
  void abandon() { file_.reset(), values_.reset(), registration.reset(), is_relayed_ = false; }
  bool has_piece() const {
    return file_ && (values_ == nullptr || (has_values_ && table_->storage() != nullptr));
  }
  // Fetches the stored values of the next piece. False: they cannot be had. REQUIRES: under_way(), and
  // neither is_relayed() nor has_piece()
  bool fetch_values();
  // Never empty, so that the socket asks again. REQUIRES: has_piece()
  Payload next_piece();
  // Asks the node for the next piece, unless it has been asked. REQUIRES: is_relayed()
  void ask_for_piece(Client& client, node::Durability& node);

 private:
  void draw_mark(uint64_t seed);
  Payload framed(std::string piece, bool is_last);
  void relay(Client& client, const Reply& answer);

  bool is_relayed_ = false, has_asked_ = false;
  std::optional<state::RdbExport> file_;
  std::shared_ptr<state::ReadAhead> values_;  // null: the state has no stored values
  std::shared_ptr<state::StoredValues> table_;
  bool has_values_ = false;
  std::string mark_;
  bool announced_ = false;
};

}  // namespace coterie::server
