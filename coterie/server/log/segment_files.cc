// See segment_files.h.
#include "coterie/server/log/segment_files.h"

#include <algorithm>
#include <map>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/log/disk_steps.h"

namespace coterie::store {

namespace {
// The free space is asked for more often when it holds fewer segments than this.
constexpr uint64_t few_free_segments = 64;
constexpr Duration free_space_interval = milliseconds(500);
constexpr Duration little_space_interval = milliseconds(10);
// If a segment lasts longer, its zeros hardly matter.
constexpr Duration reuse_patience = seconds(5);
constexpr uint64_t free_segments_for_reuse = 16;
}  // namespace

struct SegmentFiles::Impl : std::enable_shared_from_this<SegmentFiles::Impl> {
  Impl(world::Disk& disk_arg, StateFile& state_arg) : disk(disk_arg), state(state_arg) {}

  uint64_t bytes_on_disk() const;
  void measure();
  uint64_t growth_allowed() const;
  bool needs_segment() const;
  void prepare(uint64_t size_bytes);
  void write_header(const LiveSegment& made);
  Payload header_of(const LiveSegment& made);
  void reuse_for(LiveSegment made);
  void drop_reusable();
  void name_in_state(const LiveSegment& made);
  void became_ready(const LiveSegment& made);
  void found_no_space(uint64_t size_bytes);
  void sweep();
  void retire(std::vector<LiveSegment> segments);
  void remove_in_turn(const std::vector<uint32_t>& sequences);
  void remove(uint32_t sequence, std::function<void()> done);
  world::Disk::Done step(const LiveSegment& made, void (Impl::*next)(const LiveSegment&));
  KeyId current_key() const { return keys == nullptr ? 0 : keys->current(); }
  bool is_old(const LiveSegment& segment) const {
    return segment.key.master() != current_key() || segment.sequence <= outdated_max;
  }
  bool lacks_key(const LiveSegment& segment) const { return !segment.key && current_key() != 0; }

  world::Disk& disk;
  StateFile& state;
  uint64_t segment_bytes = 0;
  uint64_t segment_bytes_min = 0;
  std::function<void()> on_ready;
  std::function<void(Error)> on_failure;
  SegmentHeader header;  // for those to come
  std::vector<LiveSegment> live;
  std::optional<LiveSegment> spare;
  std::vector<uint32_t> dead;
  // Of the usual size and under the current key. The durable state says that they are not needed.
  std::vector<uint32_t> reusable;
  uint32_t secret = 0;  // 0: no file is reused
  bool reuse_pays = false;
  uint32_t timed_sequence = 0;  // sequence_max, when it was last seen to rise
  Instant reuse_until{INT64_MIN};
  const Keyring* keys = nullptr;
  std::map<uint32_t, KeyId> masters;  // of each file, from its creation until its removal completes
  uint32_t sequence_max = 0;
  uint32_t distrusted_max = 0;  // no file up to this one is reused
  uint32_t outdated_max = 0;
  LogEnd end;
  bool is_open = false;     // the last one of `live` takes records
  bool begun = false;       // and has got its opening
  bool superseded = false;  // something durable follows what recovery has found
  bool preparing = false;
  uint64_t refused_bytes = 0;  // the size for which there was no space; 0: none
  bool disk_refused = false;   // not the reserve; set until a segment has been prepared
  uint64_t kept_free_bytes = 0;
  uint64_t size_bytes_max = UINT64_MAX;
  // Measured together, and never while a segment is being prepared.
  std::optional<uint64_t> free_bytes;
  uint64_t used_bytes = 0;
  Instant measure_at{INT64_MIN};
};

uint64_t SegmentFiles::Impl::bytes_on_disk() const {
  uint64_t bytes = (spare ? spare->size_bytes : 0) + reusable.size() * segment_bytes;
  for (const LiveSegment& segment : live) bytes += segment.size_bytes;
  return bytes;
}

void SegmentFiles::Impl::measure() {
  if (kept_free_bytes == 0) return;
  free_bytes = disk.free_bytes();
  used_bytes = bytes_on_disk();
}

uint64_t SegmentFiles::Impl::growth_allowed() const {
  if (!free_bytes) return UINT64_MAX;
  return std::min(*free_bytes - std::min(*free_bytes, kept_free_bytes),
                  size_bytes_max - std::min(size_bytes_max, used_bytes));
}

// Without another one nothing can be written, or the only one can never be removed.
bool SegmentFiles::Impl::needs_segment() const {
  return !spare && (!is_open || live.size() <= 1 || lacks_key(live.back()));
}

world::Disk::Done SegmentFiles::Impl::step(const LiveSegment& made,
                                           void (Impl::*next)(const LiveSegment&)) {
  return [weak = weak_from_this(), made, next](Result<void> result) {
    const auto self = weak.lock();
    if (!self) return;
    if (result) return (self.get()->*next)(made);
    if (result.error().fault != Fault::no_space) return self->on_failure(std::move(result).error());
    self->masters.erase(made.sequence);  // it has no header, so it needs no key
    self->disk_refused = true;
    self->found_no_space(made.size_bytes);
  };
}

void SegmentFiles::Impl::prepare(uint64_t size_bytes) {
  if (preparing || spare) return;
  measure();
  const bool takes_reserve = size_bytes > growth_allowed();
  if (takes_reserve && !(needs_segment() && size_bytes <= segment_bytes) &&
      !COTERIE_MUTANT("disk-log-takes-the-reserve")) {
    disk_refused = false;
    return found_no_space(size_bytes);
  }
  preparing = true;
  refused_bytes = 0;
  LiveSegment made{++sequence_max, size_bytes, Index(UINT64_MAX)};
  if (keys != nullptr) made.key = keys->make_key(segment_identity(made.sequence, header.replica));
  masters[made.sequence] = made.key.master();
  if (!reusable.empty() && size_bytes == segment_bytes) return reuse_for(std::move(made));
  disk.create(segment_name(made.sequence), size_bytes, step(made, &Impl::write_header));
}

Payload SegmentFiles::Impl::header_of(const LiveSegment& made) {
  header.sequence = made.sequence;
  header.size_bytes = made.size_bytes;
  header.wrapped_key = made.key.wrapped;
  header.secret = made.secret;
  return encode_segment_header(header);
}

void SegmentFiles::Impl::write_header(const LiveSegment& made) {
  disk.write(segment_name(made.sequence), 0, {header_of(made)}, world::Sync::yes,
             step(made, &Impl::name_in_state));
}

// The header comes first: under its old name, the file counts for nothing whatever it holds.
void SegmentFiles::Impl::reuse_for(LiveSegment made) {
  COTERIE_COVERAGE_MARK("file of an old segment reused");
  made.secret = secret;
  const uint32_t old = reusable.back();
  reusable.pop_back();
  const Step write = [this, old, page = header_of(made)](world::Disk::Done done) {
    disk.write(segment_name(old), 0, {page}, world::Sync::yes, std::move(done));
  };
  run_steps(weak_from_this(),
            {write, renaming(disk, segment_name(old), segment_name(made.sequence))},
            [this, old, next = step(made, &Impl::name_in_state)](Result<void> result) {
              if (result) {
                masters.erase(old);
              } else if (old <= outdated_max) {
                remove_in_turn({old});
              } else {
                reusable.push_back(old);
              }
              next(std::move(result));
            });
}

void SegmentFiles::Impl::drop_reusable() { remove_in_turn(std::exchange(reusable, {})); }

// From now on a start that does not find this segment knows that something is lost.
void SegmentFiles::Impl::name_in_state(const LiveSegment& made) {
  state.wanted().newest_segment = made.sequence;
  state.put([weak = weak_from_this(), made] {
    if (const auto self = weak.lock()) self->became_ready(made);
  });
}

void SegmentFiles::Impl::became_ready(const LiveSegment& made) {
  preparing = disk_refused = false;
  spare = made;
  measure();
  sweep();
  on_ready();
}

void SegmentFiles::Impl::found_no_space(uint64_t size_bytes) {
  COTERIE_COVERAGE_MARK("no space for the next segment");
  preparing = false;
  refused_bytes = size_bytes;
}

// Removes void segments once nothing can make them count again: what follows them is durable, and
// the state does not name one of them as the newest.
void SegmentFiles::Impl::sweep() {
  const uint32_t named = state.durable().newest_segment;
  if (!superseded || std::count(dead.begin(), dead.end(), named) > 0) return;
  for (const uint32_t sequence : std::exchange(dead, {})) remove(sequence, [] {});
}

// A file that cannot be removed is left to the next start.
void SegmentFiles::Impl::remove(uint32_t sequence, std::function<void()> done) {
  disk.remove(segment_name(sequence),
              [weak = weak_from_this(), sequence, done = std::move(done)](Result<void> result) {
                const auto self = weak.lock();
                const bool gone = result || result.error().fault == Fault::not_found;
                if (self && gone) self->masters.erase(sequence);
                done();
              });
}

// The state says first that they are not needed: whoever misses one later knows why.
void SegmentFiles::Impl::retire(std::vector<LiveSegment> segments) {
  state.wanted().first_segment = live.front().sequence;
  state.put([weak = weak_from_this(), segments = std::move(segments)] {
    const auto self = weak.lock();
    if (!self) return;
    // Those that are left over from a much longer log would never be used up.
    std::vector<uint32_t> useless;
    while (self->reusable.size() > segments.size()) {
      useless.push_back(self->reusable.back());
      self->reusable.pop_back();
    }
    for (const LiveSegment& segment : segments) {
      // A file from an earlier run is not reused, because it may have an unreadable sector.
      const bool fits = segment.sequence > self->distrusted_max &&
                        segment.size_bytes == self->segment_bytes && !self->is_old(segment);
      (self->reuse_pays && fits ? self->reusable : useless).push_back(segment.sequence);
    }
    self->remove_in_turn(useless);
  });
}

// One at a time: the preparation of the next segment must not wait behind all of them.
void SegmentFiles::Impl::remove_in_turn(const std::vector<uint32_t>& sequences) {
  if (sequences.empty()) return;
  std::vector<Step> steps;
  steps.reserve(sequences.size());
  for (const uint32_t sequence : sequences) {
    steps.emplace_back([this, sequence](world::Disk::Done done) {
      remove(sequence, [done = std::move(done)] { done({}); });
    });
  }
  run_steps(weak_from_this(), std::move(steps), [](Result<void>) {});
}

SegmentFiles::SegmentFiles(world::Disk& disk, StateFile& state, const LogOptions& options,
                           std::function<void()> on_ready, std::function<void(Error)> on_failure)
    : impl_(std::make_shared<Impl>(disk, state)) {
  const uint64_t least = segment_header_bytes + 4096;
  impl_->segment_bytes = std::clamp(options.segment_bytes, least, segment_bytes_max) / 4096 * 4096;
  impl_->segment_bytes_min = std::min(impl_->segment_bytes, options.first_segment_bytes_max);
  impl_->on_ready = std::move(on_ready);
  impl_->on_failure = std::move(on_failure);
}
SegmentFiles::~SegmentFiles() = default;

void SegmentFiles::adopt(const ReplicaIdentity& identity, const AssembledLog& log,
                         uint32_t sequence_max) {
  impl_->header.cluster = identity.cluster;
  impl_->header.replica = identity.replica;
  impl_->live = log.live;
  impl_->spare = log.spare;
  impl_->dead = log.dead;
  impl_->reusable.clear();
  impl_->distrusted_max = impl_->timed_sequence = sequence_max;
  impl_->masters = log.masters;
  impl_->sequence_max = sequence_max;
  impl_->end = log.end;
  impl_->is_open = impl_->begun = impl_->superseded = log.continue_in_place;
  impl_->preparing = false;
  if (log.spare) impl_->state.wanted().newest_segment = log.spare->sequence;
}

void SegmentFiles::set_cluster(const ClusterId& cluster) { impl_->header.cluster = cluster; }

void SegmentFiles::set_keys(const Keyring* keys) {
  impl_->keys = keys;
  impl_->drop_reusable();
}

// A spare that this process has filled with zeros may stay, which matters on a full disk.
void SegmentFiles::outdate_all() {
  Impl& files = *impl_;
  const bool has_empty_spare = files.spare && files.spare->secret == 0 &&
                               files.spare->sequence == files.sequence_max &&
                               files.spare->sequence > files.distrusted_max;
  files.outdated_max = files.sequence_max - (has_empty_spare ? 1 : 0);
  files.drop_reusable();
}

void SegmentFiles::renew_spare() {
  if (impl_->spare && impl_->is_old(*impl_->spare)) replace_spare();
}

void SegmentFiles::replace_spare() {
  impl_->dead.push_back(impl_->spare->sequence);
  impl_->spare.reset();
  prepare();
}

void SegmentFiles::start() {
  impl_->sweep();
  prepare();
}

bool SegmentFiles::is_open() const { return impl_->is_open; }
uint32_t SegmentFiles::sequence() const { return impl_->live.back().sequence; }
uint64_t SegmentFiles::offset() const {
  return impl_->begun ? impl_->end.offset : segment_header_bytes;
}
bool SegmentFiles::begun() const { return impl_->begun; }
const DataKey& SegmentFiles::key() const { return impl_->live.back().key; }
bool SegmentFiles::outdated() const {
  if (!impl_->is_old(impl_->live.back()) || COTERIE_MUTANT("old-segment-stays-in-use"))
    return false;
  return impl_->lacks_key(impl_->live.back()) || (impl_->spare && !impl_->is_old(*impl_->spare));
}
uint64_t SegmentFiles::room() const {
  return impl_->is_open ? impl_->live.back().size_bytes - offset() : 0;
}
LogEnd SegmentFiles::end() const { return impl_->end; }

void SegmentFiles::lower(uint32_t sequence, Index low) {
  // Nearly always the last of many.
  const auto segment =
      std::find_if(impl_->live.rbegin(), impl_->live.rend(),
                   [&](const LiveSegment& each) { return each.sequence == sequence; });
  if (segment != impl_->live.rend()) segment->low = std::min(segment->low, low);
}

void SegmentFiles::advance(uint64_t offset) {
  COTERIE_ASSERT(impl_->is_open && offset <= impl_->live.back().size_bytes);
  impl_->end = {impl_->live.back().sequence, offset};
  impl_->live.back().end = offset;
  impl_->begun = true;
  if (!impl_->superseded) {
    impl_->superseded = true;
    impl_->sweep();
  }
}

bool SegmentFiles::open_next(uint64_t body_bytes) {
  const bool encrypted = impl_->current_key() != 0;
  const uint64_t needed =
      segment_header_bytes + opening_bytes(encrypted) + record_bytes(body_bytes, encrypted);
  COTERIE_ASSERT(needed <= segment_bytes_max);
  renew_spare();
  std::optional<LiveSegment>& spare = impl_->spare;
  if (spare && spare->size_bytes < needed) {
    COTERIE_COVERAGE_MARK("prepared segment too small for an entry");
    impl_->dead.push_back(spare->sequence);
    spare.reset();
  }
  if (!spare) {
    // While one is being prepared it may turn out too small: then this is asked again.
    if (impl_->refused_bytes == 0) {
      impl_->prepare(std::max(impl_->segment_bytes, (needed + 4095) / 4096 * 4096));
    } else {
      impl_->refused_bytes = std::max(impl_->segment_bytes, (needed + 4095) / 4096 * 4096);
    }
    return false;
  }
  impl_->live.push_back(*spare);
  spare.reset();
  impl_->is_open = true;
  impl_->begun = false;
  return true;
}

void SegmentFiles::prepare() {
  if (impl_->refused_bytes > 0) return;
  const uint64_t log_bytes = bytes_on_disk() / 4096 * 4096;
  impl_->prepare(std::clamp(log_bytes, impl_->segment_bytes_min, impl_->segment_bytes));
}
bool SegmentFiles::preparing() const { return impl_->preparing; }
bool SegmentFiles::no_space() const { return impl_->refused_bytes > 0; }
void SegmentFiles::retry() {
  if (impl_->refused_bytes > 0) impl_->prepare(impl_->refused_bytes);
}

void SegmentFiles::keep_free(uint64_t bytes, uint64_t size_bytes_max) {
  impl_->kept_free_bytes = bytes;
  impl_->size_bytes_max = size_bytes_max;
}

void SegmentFiles::watch_free_space(Instant now) {
  Impl& files = *impl_;
  if (files.kept_free_bytes == 0 || files.preparing || now < files.measure_at) return;
  files.measure();
  const bool little =
      files.free_bytes && *files.free_bytes < few_free_segments * files.segment_bytes;
  files.measure_at = now + (little ? little_space_interval : free_space_interval);
  if (!files.disk_refused) retry();
}

LogSpace SegmentFiles::space() const {
  const Impl& files = *impl_;
  LogSpace space{files.segment_bytes, files.free_bytes, files.used_bytes, files.live.size() > 1};
  const uint64_t prepared = room() + (files.spare ? files.spare->size_bytes : 0);
  if (files.disk_refused) {
    space.room_bytes = prepared;
  } else if (files.free_bytes) {
    const uint64_t free = *files.free_bytes;
    uint64_t segments = files.growth_allowed() / files.segment_bytes;
    if (files.preparing || (files.needs_segment() && free >= files.segment_bytes))
      segments = std::max<uint64_t>(segments, 1);
    space.room_bytes = prepared + segments * files.segment_bytes;
  }
  return space;
}

size_t SegmentFiles::unneeded(Index keep_from) const {
  // What a later segment says from an index on replaces what earlier ones say from there on.
  const std::vector<LiveSegment>& live = impl_->live;
  Index low(UINT64_MAX);
  for (size_t i = live.size(); i-- > 1;) {
    low = std::min(low, live[i].low);
    if (low <= keep_from) return i;
  }
  return 0;
}

void SegmentFiles::compact(Index keep_from) {
  std::vector<LiveSegment>& live = impl_->live;
  const auto first_kept = live.begin() + static_cast<ptrdiff_t>(unneeded(keep_from));
  if (first_kept == live.begin()) return;
  std::vector<LiveSegment> gone(live.begin(), first_kept);
  live.erase(live.begin(), first_kept);
  impl_->retire(std::move(gone));
}

void SegmentFiles::allow_reuse(uint32_t secret) { impl_->secret = secret; }

void SegmentFiles::tend_reusable(Instant now, bool disk_is_full) {
  Impl& files = *impl_;
  if (files.secret == 0) return;
  if (std::exchange(files.timed_sequence, files.sequence_max) != files.sequence_max)
    files.reuse_until = now + reuse_patience;
  files.reuse_pays = now < files.reuse_until && !disk_is_full &&
                     files.growth_allowed() >= free_segments_for_reuse * files.segment_bytes;
  if (!files.reuse_pays && !files.reusable.empty()) files.drop_reusable();
}

uint64_t SegmentFiles::bytes_on_disk() const { return impl_->bytes_on_disk(); }

uint64_t SegmentFiles::segment_bytes() const { return impl_->segment_bytes; }

const std::vector<LiveSegment>& SegmentFiles::live() const { return impl_->live; }

const std::optional<LiveSegment>& SegmentFiles::spare() const { return impl_->spare; }

void SegmentFiles::never_reuse(uint32_t sequence) {
  impl_->distrusted_max = std::max(impl_->distrusted_max, sequence);
}

std::vector<uint32_t> SegmentFiles::sequences() const {
  std::vector<uint32_t> all = impl_->dead;
  all.insert(all.end(), impl_->reusable.begin(), impl_->reusable.end());
  for (const LiveSegment& segment : impl_->live) all.push_back(segment.sequence);
  if (impl_->spare) all.push_back(impl_->spare->sequence);
  return all;
}

OldSegments SegmentFiles::old_segments() const {
  OldSegments old;
  for (const auto& [sequence, master] : impl_->masters) {
    const bool has_old_key = master != impl_->current_key();
    if (has_old_key) ++(master == 0 ? old.in_clear : old.under_old_keys);
    if (has_old_key || sequence <= impl_->outdated_max) ++old.all;
  }
  if (old.all == 0) return old;
  // Until a write follows what recovery has found, not even void segments are removed.
  if (!impl_->superseded) old.keep_from = Index(UINT64_MAX);
  Index low(UINT64_MAX);
  for (auto segment = impl_->live.rbegin(); segment != impl_->live.rend(); ++segment) {
    if (impl_->is_old(*segment)) {
      old.keep_from = low;
      break;
    }
    low = std::min(low, segment->low);
  }
  return old;
}

}  // namespace coterie::store
