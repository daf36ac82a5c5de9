// See rdb_export.h.
#include "coterie/server/state/rdb_export.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/rdb/rdb_file.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

std::string RdbExport::next(size_t bytes) {
  if (file_.has_begun()) {
    std::string piece = keys_.next(bytes);
    return file_.add(std::move(piece), keys_.complete());
  }
  keys_.seek_version(bytes);
  if (!keys_.version()) return {};
  file_.need_version(*keys_.version());
  return file_.begin();
}

RdbFile::RdbFile(Libraries libraries, int64_t now_ms)
    : libraries_(std::move(libraries)),
      now_ms_(now_ms),
      version_(libraries_.size() > 0 ? rdb::version_of_redis_7_0 : rdb::version_of_redis_6) {}

std::string RdbFile::begin() {
  rdb::Writer out;
  out.raw(rdb::file_header(version_));
  out.byte(rdb::opcode_auxiliary);
  out.string("ctime");
  out.string(std::to_string(now_ms_ / 1'000));
  for (uint64_t rank = 0; rank < libraries_.size(); ++rank) {
    out.byte(rdb::opcode_library);
    out.string(libraries_.at(rank).source.view());
  }
  has_begun_ = true;
  return add(out.take(), false);
}

std::string RdbFile::add(std::string keys, bool is_last) {
  if (is_last) keys += static_cast<char>(rdb::opcode_end);
  checksum_ = rdb::checksum(keys, checksum_);
  if (!is_last) return keys;
  rdb::Writer out;
  out.little_endian(checksum_, 8);
  return keys + out.take();
}

RdbKeys::RdbKeys(Keyspace keyspace, int64_t now_ms)
    : keyspace_(std::move(keyspace)), now_ms_(now_ms), version_(rdb::version_of_redis_6) {
  keyspace_.release_deadlines();
}

std::optional<uint16_t> RdbKeys::version() const {
  return stage_ == Stage::version ? std::nullopt : std::optional(version_);
}

void RdbKeys::seek_version(size_t bytes) {
  if (walk(bytes)) return;
  db_ = 0;
  stage_ = Stage::keys;
}

std::string RdbKeys::next(size_t bytes) {
  if (!walk(bytes)) stage_ = Stage::complete;
  if (!complete() && out_.size() == 0) {  // it has found only expired keys
    out_.byte(rdb::opcode_database);
    out_.length(static_cast<uint64_t>(std::max(selected_db_, 0)));
  }
  return out_.take();
}

void RdbKeys::want_values(size_t bytes, WantedValues& wanted) const {
  const uint64_t most = 2 * bytes;  // a value can take less room in the file
  if (value_)
    want_content(value_->value(), 0, 0, wanted);  // a stream ends with the id of its first entry
  const uint64_t own =
      value_ ? want_content(value_->value(), value_->next_rank(), most, wanted) : 0;
  if (stage_ == Stage::keys && own < most)
    want_records(keyspace_, db_, slot_, rank_, most - own, wanted);
}

bool RdbKeys::walk(size_t bytes) {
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
      // The search for the version reads only streams, and learns only now that it needs these blocks.
      if (stage_ == Stage::version && value_ &&
          value_->value().footprint().storable > value_->value().footprint().unstored)
        break;
    }
  }
  return true;
}

void RdbKeys::take(const Record& record) {
  constexpr uint64_t work_of_any_key = 32, step_bytes = 16'384, step_max = 256;
  work_ += work_of_any_key;
  const Value& value = record.value;
  const bool may_raise_version =
      value.is(ValueType::stream) ||
      (record.has_field_deadlines() && version_ < rdb::version_of_redis_7_4);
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

void RdbKeys::continue_value() {
  const bool ended = value_->advance(step_);
  const std::string part = value_->take_part();
  work_ += 1 + part.size();
  if (stage_ == Stage::keys) out_.raw(part);
  version_ = std::max(version_, value_->version());
  if (ended) value_.reset();
}

}  // namespace coterie::state
