// See log.h. Reads entries back from a log that is open.
#include <utility>

#include "coterie/server/log/entry_reader.h"
#include "coterie/server/log/log_impl.h"

namespace coterie::store {

const EntryPlaces& Log::places() const { return impl_->places; }

void Log::read(Index first, Index last, uint64_t bytes, ReadDone done) const {
  impl_->read(first, last, bytes, std::move(done));
}

void Log::Impl::read(Index first, Index last, uint64_t bytes, ReadDone done) {
  const auto gone = [] { return fail(Fault::not_found, "the log does not hold that entry"); };
  const auto run = places.find(first, last, bytes);
  if (!run) return done(gone());
  const EntryReader reader(*run, first, segments.live(), identity->replica);
  const auto completed = [=, done = std::move(done)](Impl& log, const Result<Payload>& piece) {
    if (log.closing) return;
    if (first < log.places.first()) return done(gone());
    auto entries = reader.entries_in(piece);
    if (entries) return done(std::move(entries));
    // Every state says how far the log is durable.
    log.state.put(log.guarded([done, entries](Impl&) { done(entries); }));
  };
  disk.read(reader.file(), reader.offset(), reader.size_bytes(), guarded(completed));
}

Result<std::vector<Entry>> Log::load(Index first) const {
  const auto& owner = impl_->identity ? impl_->identity : impl_->found.recovery.former;
  return load_entries(impl_->found.log, first, owner->replica,
                      std::bind_front(&world::Disk::load_piece, &impl_->disk));
}

}  // namespace coterie::store
