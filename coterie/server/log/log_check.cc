// See log.h. The checks of a running log's files (file_check.h). The identity and the state are written
// again from memory. A damaged segment takes no more records, and goes once a snapshot covers it.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/server/log/identity_format.h"
#include "coterie/server/log/log_impl.h"

namespace coterie::store {

namespace {

// Walks over the header, the records and the rest of a segment. Records that later ones have replaced
// count too: a start would take a bad one for a hole in the log.
struct SegmentWalk {
  Result<FileRange> operator()(uint64_t offset, const Payload& piece) const {
    if (offset == 0) {
      COTERIE_TRY(header, decode_segment_header(piece.view()));
      if (header.sequence != segment.sequence || header.replica != replica)
        return fail(Fault::corrupt, "it has the header of another segment");
    } else if (offset < segment.end) {
      return take_records(offset, piece);
    }
    return from(offset + piece.size());
  }

  Result<FileRange> take_records(uint64_t first, const Payload& piece) const {
    const uint32_t seed = record_seed(segment.sequence, replica, segment.secret);
    const uint64_t end = first + piece.size();
    uint64_t offset = first;
    const auto bad = [&] {
      return fail(Fault::corrupt, fmt::format("the record at byte {} is bad", offset));
    };
    while (offset < end) {
      const std::string_view record = piece.view().substr(offset - first);
      if (end < segment.end && record.size() < record_header_bytes + entry_header_bytes) break;
      if (record.size() < record_header_bytes) return bad();
      const auto length = load_le<uint32_t>(record.data());
      const std::string_view body = record.substr(record_header_bytes, length);
      if (record_crc(record, body, seed) != load_le<uint32_t>(record.data() + 8) ||
          load_le<uint32_t>(record.data() + 16) != offset ||
          offset + record_bytes(length) > segment.end)
        return bad();
      if (body.size() < length)
        return FileRange{offset, std::max(from(offset).bytes, record_bytes(length))};
      if (!is_good(load_le<uint16_t>(record.data() + 12), piece.slice_of(body))) return bad();
      offset = behind_record(offset + record_bytes(length), load_le<uint16_t>(record.data() + 14));
    }
    return from(offset);
  }

  bool is_good(uint16_t kind, const Payload& body) const {
    if (segment.key) {
      return body.size() > record_seal_at &&
             load_le<uint32_t>(body.data()) == crc32c(body.view().substr(record_seal_at));
    }
    return static_cast<RecordKind>(kind) != RecordKind::entry ||
           Entry::from_bytes(body).has_value();
  }

  // Behind the records any bytes will do, but a start must be able to read them.
  FileRange from(uint64_t offset) const {
    if (offset < segment.end) return {offset, std::min(segment.end - offset, checked_piece_bytes)};
    if (offset >= segment.size_bytes) return {};
    if (!with_unused) return {segment.size_bytes - 1, 1};
    return {offset, std::min(segment.size_bytes - offset, checked_piece_bytes)};
  }

  LiveSegment segment;
  ReplicaId replica;
  bool with_unused;
};

}  // namespace

void Log::list_checks(FileChecks& checks, Index snapshot, bool with_unused) {
  Impl& log = *impl_;
  if (!log.is_running()) return;
  checks.push_back(log.identity_check());
  checks.push_back(log.state_check());
  const std::vector<LiveSegment>& live = log.segments.live();
  for (size_t i = log.segments.unneeded(snapshot); i < live.size(); ++i)
    checks.push_back(log.segment_check(live[i], with_unused));
  if (log.segments.spare()) checks.push_back(log.segment_check(*log.segments.spare(), with_unused));
}

FileCheck Log::Impl::identity_check() {
  const Payload bytes = encode_identity(*identity);
  FileCheck check = check_by_crc(std::string(identity_file), bytes.size(), crc32c(bytes.view()));
  check.is_needed = [this, written = identities_written] { return identities_written == written; };
  check.replace = [this, bytes] {
    if (!is_running() || std::exchange(replaces_identity, true)) return;
    run_steps(weak_from_this(),
              replacement(disk, identity_file, identity_file_repaired, bytes.size(), {bytes}),
              [this](const Result<void>& result) {
                replaces_identity = false;
                if (result) ++identities_written;
              });
  };
  return check;
}

FileCheck Log::Impl::state_check() {
  const auto take = [this, least = state.durable().counter](
                        uint64_t, const Payload& file) -> Result<FileRange> {
    COTERIE_TRY(scan, scan_state(file.view(), identity->replica));
    if (scan.state && !scan.one_bad && scan.state->counter >= least) return FileRange();
    return fail(Fault::corrupt, "a copy of term and vote is bad");
  };
  FileCheck check{std::string(state_file), {0, state_file_bytes}, take};
  check.is_needed = [this, replaced = states_replaced] { return states_replaced == replaced; };
  check.replace = [this] {
    if (!is_running() || std::exchange(replaces_state, true)) return;
    state.put_anew(state_file_repaired, guarded([](Impl& log) {
                     log.replaces_state = false;
                     ++log.states_replaced;
                   }));
  };
  return check;
}

FileCheck Log::Impl::segment_check(const LiveSegment& segment, bool with_unused) {
  const uint32_t sequence = segment.sequence;
  const auto is_spare = [this, sequence] {
    return segments.spare() && segments.spare()->sequence == sequence;
  };
  const auto is_live = [this, sequence] {
    return std::ranges::binary_search(segments.live(), sequence, {}, &LiveSegment::sequence);
  };
  FileCheck check{segment_name(sequence),
                  {0, segment_header_bytes},
                  SegmentWalk{segment, identity->replica, with_unused}};
  check.is_needed = [=, this] {
    return is_live() || is_spare() || state.durable().newest_segment == sequence;
  };
  check.replace = [=, this] {
    if (!is_running()) return;
    segments.never_reuse(sequence);
    if (is_live()) damaged_segment = std::max(damaged_segment, sequence);
    if (is_spare()) segments.replace_spare();
  };
  return check;
}

bool Log::drop_damaged_segments(Index snapshot) {
  Impl& log = *impl_;
  if (log.damaged_segment == 0 || !log.is_running()) return false;
  log.compact(snapshot);
  const std::vector<LiveSegment>& live = log.segments.live();
  if (live.front().sequence > log.damaged_segment) {
    log.damaged_segment = 0;
    return false;
  }
  if (live.back().sequence == log.damaged_segment && !log.segments.spare()) return false;
  if (log.next != snapshot.next()) return true;
  // No entry may come that would begin the next segment.
  if (log.resets.durable == log.resets.submitted) reset(log.next);
  return false;
}

}  // namespace coterie::store
