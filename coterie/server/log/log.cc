// See log.h. The public face; the work is done in log_open.cc, log_write.cc, log_read.cc,
// log_check.cc and log_sync.cc.
#include "coterie/server/log/log.h"

#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/log/log_impl.h"

namespace coterie::store {

Log::Log(world::Disk& disk, LogOptions options, std::function<void(uint64_t)> on_durable,
         std::function<void(Error)> on_failure)
    : impl_(std::make_shared<Impl>(disk, options)) {
  impl_->on_durable = std::move(on_durable);
  impl_->on_failure = std::move(on_failure);
}
Log::~Log() { impl_->phase = Impl::Phase::ended; }

Result<Recovery> Log::open(SnapshotTaker* taker, const LogLoading& loading) {
  return impl_->open(taker, loading);
}

bool Log::recovered_is_durable() const {
  return impl_->phase != Impl::Phase::unopened && !impl_->recovery_unsynced;
}

void Log::write_identity(const ReplicaIdentity& identity, std::function<void(Result<void>)> done) {
  impl_->write_identity(identity, std::move(done));
}

void Log::write(uint64_t number, const std::optional<HardState>& hard_state,
                const std::vector<Entry>& entries) {
  Impl& log = *impl_;
  if (log.phase == Impl::Phase::ended) return;
  COTERIE_ASSERT(log.identity && !log.closing && number > log.gathered_number);
  log.gathered_number = number;
  log.accepted = true;
  if (hard_state) log.gathered_hard_state = hard_state;
  if (!entries.empty()) {
    COTERIE_ASSERT(entries.front().index <= log.next);
    log.next = entries.front().index;
  }
  for (const Entry& entry : entries) {
    COTERIE_ASSERT(entry.index == log.next && entry.bytes.size() <= entry_bytes_max);
    log.gathered.push_back({number, entry, Index(0)});
    log.next = log.next.next();
  }
}

void Log::flush(Now now) { impl_->flush(now); }

void Log::compact(Index keep_from) {
  if (impl_->phase != Impl::Phase::ended) impl_->compact(keep_from);
}

void Log::reuse_segments() {
  if (impl_->options.fsync == FsyncMode::always)
    impl_->segments.allow_reuse(impl_->options.reuse_secret);
}

void Log::widen_batches() { impl_->wide_batches |= impl_->options.wide_sectors; }
bool Log::has_wide_batches() const { return impl_->wide_batches; }
bool Log::has_wide_sectors() const { return impl_->options.wide_sectors; }

void Log::reset(Index next) {
  Impl& log = *impl_;
  if (log.phase == Impl::Phase::ended) return;
  COTERIE_ASSERT(log.identity && !log.closing && next > Index(0));
  log.accepted = true;
  log.next = next;
  log.gathered.push_back({log.gathered_number, {}, next});
  ++log.resets.submitted;
  log.places = {};
}

void Log::close(std::function<void()> done) { impl_->close(std::move(done)); }

bool Log::full() const { return impl_->full(); }
LogSpace Log::space() const { return impl_->space(); }
void Log::keep_free(uint64_t bytes, uint64_t size_bytes_max) {
  if (reserve_bytes() > 0) impl_->segments.keep_free(reserve_bytes() + bytes, size_bytes_max);
}
uint64_t Log::reserve_bytes() const { return impl_->options.reserve_bytes; }
Duration Log::recent_sync() const { return impl_->gauge.recent(); }
uint64_t Log::durable_number() const { return impl_->durable_number; }
uint64_t Log::synced_number() const {
  return impl_->unsynced.empty() && !impl_->syncing ? impl_->durable_number : impl_->synced_number;
}
void Log::sync() { impl_->sync_wanted_number = impl_->durable_number; }
uint64_t Log::bytes_on_disk() const { return impl_->segments.bytes_on_disk(); }

const Keyring* Log::keys() const { return impl_->options.keys.get(); }
void Log::set_keys(std::shared_ptr<const Keyring> keys) {
  COTERIE_ASSERT(impl_->options.keys && keys);
  impl_->options.keys = std::move(keys);
  impl_->segments.set_keys(impl_->options.keys.get());
}
void Log::outdate_segments() { impl_->segments.outdate_all(); }
OldSegments Log::old_segments() const { return impl_->segments.old_segments(); }
const std::vector<std::string>& Log::leftovers() const { return impl_->found.leftovers; }

}  // namespace coterie::store
