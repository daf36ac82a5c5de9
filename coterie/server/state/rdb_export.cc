// See rdb_export.h.
#include "coterie/server/state/rdb_export.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/rdb/rdb_file.h"

namespace coterie::state {

RdbExport::RdbExport(const StateData& state, bool with_keys)
    : keyspace_(with_keys ? state.keyspace : Keyspace()),
      libraries_(state.libraries),
      now_ms_(state.now_ms),
      version_(libraries_.size() > 0 ? rdb::version_of_redis_7_0 : rdb::version_of_redis_6) {
  keyspace_.release_deadlines();
}

std::string RdbExport::next(size_t bytes) {
  if (!walk(bytes)) {
    if (stage_ == Stage::version) {
      write_beginning();
      db_ = 0;
      stage_ = Stage::keys;
    } else {
      out_.byte(rdb::opcode_end);
      stage_ = Stage::complete;
    }
  }
  if (stage_ == Stage::keys && out_.size() == 0) {  // it has found only expired keys
    out_.byte(rdb::opcode_database);
    out_.length(static_cast<uint64_t>(std::max(selected_db_, 0)));
  }
  std::string piece = out_.take();
  checksum_ = rdb::checksum(piece, checksum_);
  if (!complete()) return piece;
  out_.little_endian(checksum_, 8);
  return piece + out_.take();
}

void RdbExport::write_beginning() {
  out_.raw(rdb::file_header(version_));
  out_.byte(rdb::opcode_auxiliary);
  out_.string("ctime");
  out_.string(std::to_string(now_ms_ / 1'000));
  for (uint64_t rank = 0; rank < libraries_.size(); ++rank) {
    out_.byte(rdb::opcode_library);
    out_.string(libraries_.at(rank).source.view());
  }
}

bool RdbExport::walk(size_t bytes) {
  for (work_ = 0; work_ < bytes;) {
    if (value_) {
      continue_value();
    } else if (db_ == databases) {
      return false;
    } else if (slot_ == slots || keyspace_.records(db_) == 0) {
      ++db_;
      slot_ = 0;
    } else if (rank_ == keyspace_.slot_size(db_, slot_)) {
      if (stage_ == Stage::keys) keyspace_.release_slot(db_, slot_);
      slot_ = keyspace_.next_used_slot(db_, slot_);
      rank_ = 0;
    } else {
      keyspace_.visit_slot(db_, slot_, rank_, [&](const Record& record) {
        ++rank_;
        take(record);
        return !value_ && work_ < bytes;
      });
    }
  }
  return true;
}

void RdbExport::take(const Record& record) {
  constexpr uint64_t work_of_any_key = 32, step_bytes = 16'384, step_max = 256;
  work_ += work_of_any_key;
  const Value& value = record.value;
  const bool may_raise_version = value.is(ValueType::stream) || record.has_field_deadlines();
  if (record.expired(now_ms_) || (stage_ == Stage::version && !may_raise_version)) return;
  value_.emplace(value, now_ms_);
  version_ = std::max(version_, value_->version());
  const uint64_t element_bytes = 1 + value.content_bytes() / value.elements();
  step_ = std::clamp<uint64_t>(step_bytes / element_bytes, 1, step_max);
  if (stage_ == Stage::version) {
    if (!value.is(ValueType::stream))
      value_.reset();  // only a stream's blocks can raise it further
    return;
  }
  if (std::exchange(selected_db_, db_) != db_) {
    out_.byte(rdb::opcode_database);
    out_.length(db_);
  }
  if (record.deadline_ms() != no_deadline) {
    out_.byte(rdb::opcode_deadline_ms);
    out_.little_endian(static_cast<uint64_t>(record.deadline_ms()), 8);
  }
  const std::string beginning = value_->take_part();  // the key follows the encoding
  out_.raw(std::string_view(beginning).substr(0, 1));
  out_.string(record.key());
  out_.raw(std::string_view(beginning).substr(1));
  work_ += record.key().size();
  continue_value();
}

void RdbExport::continue_value() {
  const bool ended = value_->advance(step_);
  const std::string part = value_->take_part();
  work_ += 1 + part.size();
  if (stage_ == Stage::keys) out_.raw(part);
  version_ = std::max(version_, value_->version());
  if (ended) value_.reset();
}

}  // namespace coterie::state
