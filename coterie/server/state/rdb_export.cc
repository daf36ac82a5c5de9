// See rdb_export.h.
#include "coterie/server/state/rdb_export.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/server/state/rdb/linked_vectors.h"
#include "coterie/server/state/rdb/rdb_file.h"
#include "coterie/server/state/rdb_survey.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

namespace {

void write_rdb_key(const Record& record, uint8_t encoding, rdb::Writer& out) {
  if (record.deadline_ms() != no_deadline) {
    out.byte(rdb::opcode_deadline_ms);
    out.little_endian(static_cast<uint64_t>(record.deadline_ms()), 8);
  }
  out.byte(encoding);
  out.string(record.key());
}

}  // namespace

RdbExport::RdbExport(const StateData& state, bool with_keys, rdb::Target target)
    : keys_(with_keys ? RdbKeys(state, target) : RdbKeys(StateData(), target)),
      file_(state, state.now_ms, target) {}

std::string RdbExport::next(size_t bytes) {
  if (file_.has_begun()) {
    std::string piece = keys_.next(bytes);
    return file_.add(std::move(piece), keys_.complete());
  }
  keys_.survey(bytes);
  if (!keys_.version()) return {};
  file_.expect(*keys_.version(), keys_.manifest());
  return file_.begin();
}

RdbFile::RdbFile(const StateData& state, int64_t now_ms, rdb::Target target)
    : target_(target),
      libraries_(survey_libraries(state.libraries, target, manifest_)),
      now_ms_(now_ms),
      version_(libraries_.size() > 0 ? rdb::version_of_redis_7_0 : rdb::version_of_redis_6) {
  if (target.is_named()) survey_cluster(state, manifest_);
}

void RdbFile::expect(uint16_t version, const rdb::Manifest& keys) {
  version_ = std::max(version_, version);
  manifest_.add(keys);
}

std::string RdbFile::begin() {
  rdb::Writer out;
  out.raw(rdb::file_header(version_));
  rdb::write_auxiliary("ctime", std::to_string(now_ms_ / 1'000), out);
  manifest_.write_remarks(out);
  if (target_.is_named()) manifest_.write_totals(out);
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

RdbKeys::RdbKeys(const StateData& state, rdb::Target target)
    : keyspace_(state.keyspace),
      has_lost_values_(state.stored_values != nullptr && state.stored_values->is_beyond_repair),
      now_ms_(state.now_ms),
      target_(target),
      version_(target.file_version().value_or(rdb::version_of_redis_6)) {
  if (target.is_named()) survey_group(state, manifest_);
  keyspace_.release_deadlines();
}

std::optional<uint16_t> RdbKeys::version() const {
  return stage_ == Stage::survey ? std::nullopt : std::optional(version_);
}

void RdbKeys::survey(size_t bytes) {
  if (!lost_key_.empty() || walk(bytes) || !lost_key_.empty()) return;
  db_ = 0;
  stage_ = Stage::keys;
}

std::string RdbKeys::next(size_t bytes) {
  if (!walk(bytes)) stage_ = Stage::complete;
  if (!complete() && out_.size() == 0) {  // it has only skipped keys, or linked vectors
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
      value_ ? want_listing(value_->value(), value_->next_rank(), most, wanted) : 0;
  if (stage_ == Stage::keys && own < most)
    want_records(keyspace_, db_, slot_, rank_, most - own, wanted);
}

bool RdbKeys::walk(size_t bytes) {
  for (work_ = 0; work_ < bytes;) {
    if (value_) {
      continue_value();
    } else if (vectors_) {
      work_ += vectors_->advance(out_);
      if (vectors_->complete()) vectors_.reset();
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
        return !value_ && !vectors_ && work_ < bytes;
      });
      // The survey reads only streams, and learns only now that it needs these blocks.
      if (stage_ == Stage::survey && value_ &&
          value_->value().footprint().storable > value_->value().footprint().unstored)
        break;
    }
  }
  return true;
}

void RdbKeys::take(const Record& record) {
  constexpr uint64_t work_of_any_key = 32;
  work_ += work_of_any_key;
  if (record.expired(now_ms_)) return;
  if (stage_ == Stage::survey) return survey_record(record);
  if (is_exported(record.value.type(), target_)) return write_record(record);
  work_ += record.value.content_bytes();  // want_values() has counted it, and fetched no further
}

void RdbKeys::survey_record(const Record& record) {
  // Within the file there is no way to say why it ends.
  if (has_lost_values_ && has_missing_content(record.value)) {
    lost_key_ = fmt::format("\"{}\" in database {}", readable(record.key(), 500), db_);
    return;
  }
  survey_key(record, db_, now_ms_, target_, manifest_);
  if (target_.file_version()) return;
  if (record.value.is(ValueType::stream)) {
    begin_value(record.value);  // any of its blocks can raise the version
  } else if (record.has_field_deadlines() && version_ < rdb::version_of_redis_7_4) {
    version_ = std::max(version_, Dump(record.value, now_ms_).version());
  }
}

void RdbKeys::write_record(const Record& record) {
  if (std::exchange(selected_db_, db_) != db_) {
    out_.byte(rdb::opcode_database);
    out_.length(db_);
  }
  work_ += record.key().size();
  if (record.value.is(ValueType::vector_set) && !target_.is_coterie()) {
    rdb::Writer key;
    write_rdb_key(record, rdb::LinkedVectors::encoding, key);
    vectors_ = std::make_shared<rdb::LinkedVectors>(record.value.as<VectorSetValue>(), key.take());
    return;
  }
  begin_value(record.value);
  const std::string beginning = value_->take_part();
  write_rdb_key(record, static_cast<uint8_t>(beginning[0]), out_);
  out_.raw(std::string_view(beginning).substr(1));
  continue_value();
}

void RdbKeys::begin_value(const Value& value) {
  constexpr uint64_t step_bytes = 16'384, step_max = 256;
  value_.emplace(value, now_ms_, feature_level_known, target_);
  const uint64_t element_bytes = 1 + value.content_bytes() / value.elements();
  step_ = std::clamp<uint64_t>(step_bytes / element_bytes, 1, step_max);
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
