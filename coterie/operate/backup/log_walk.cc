// See log_walk.h.
#include "coterie/operate/backup/log_walk.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/operate/backup/node_reader.h"

namespace coterie::backup {

namespace {

class SegmentWalk {
 public:
  SegmentWalk(const Chain& chain, const EntryVisitor& visit, LogWalk& walk)
      : chain_(chain), visit_(visit), walk_(walk) {}

  Result<void> run(object_store::ObjectReader& in, const Segment& segment,
                   const store::Keyring* keys) {
    PartReader part(in);
    COTERIE_TRY(header, part.open(keys));
    if (header.kind != PartKind::segment || header.cluster != chain_.manifest->cluster ||
        header.chain != chain_.name || header.group != chain_.manifest->group ||
        header.position.index.next() != segment.first ||
        part.master_key() != chain_.manifest->master_key)
      return fail(Fault::corrupt, "it is another part than its name says");
    COTERIE_CHECK(pass(header.position));
    while (!walk_.stopped) {
      COTERIE_TRY(frame, part.next());
      if (!frame) break;
      COTERIE_CHECK(take(*frame));
    }
    if (walk_.stopped || at_ == segment.last) return {};
    return fail(Fault::corrupt, "it ends at another entry than its name says");
  }

 private:
  // An entry that an earlier part has brought.
  Result<void> pass(const LogPosition& position) {
    at_ = position.index;
    if (at_ < walk_.last.index || position.is_same_entry(walk_.last)) return {};
    return fail(Fault::corrupt, "it follows another history than the part before it");
  }

  Result<void> take(const PartReader::Frame& frame) {
    if (frame.kind == FrameKind::data)
      return each_entry(frame.bytes, [this](const Entry& entry) { return take(entry); });
    COTERIE_TRY(digests, from_wire<std::vector<node::StateDigest>>(Payload::copy_of(frame.bytes)));
    digests_ = std::move(digests);
    return {};
  }

  Result<bool> take(const Entry& entry) {
    if (entry.index != at_.next()) return fail(Fault::corrupt, "its entries are out of order");
    if (entry.index <= walk_.last.index) {
      COTERIE_CHECK(pass(LogPosition::of(entry)));
      return true;
    }
    at_ = entry.index;
    const auto digest = std::ranges::find(digests_, entry.index, &node::StateDigest::index);
    walk_.stopped = !visit_(entry, digest == digests_.end() ? nullptr : &*digest);
    if (!walk_.stopped) walk_.last = LogPosition::of(entry);
    return !walk_.stopped;
  }

  const Chain& chain_;
  const EntryVisitor& visit_;
  LogWalk& walk_;
  Index at_;
  std::vector<node::StateDigest> digests_;
};

}  // namespace

Result<LogWalk> walk_log(object_store::ObjectStore& store, const Chain& chain,
                         const Reading& reading, const EntryVisitor& visit) {
  LogWalk walk;
  walk.last = chain.manifest->position;
  uint64_t bytes = chain.manifest->snapshot_bytes;
  for (const Segment& segment : chain.segments) {
    if (walk.stopped || segment.first > walk.last.index.next()) break;
    reading.progress(bytes += segment.stored_bytes, chain.stored_bytes);
    if (segment.last <= walk.last.index) continue;  // of a second writer
    walk.read.insert(segment.name);
    auto in = store.open(segment.name);
    const Result<void> done = in ? SegmentWalk(chain, visit, walk).run(**in, segment, reading.keys)
                                 : Result<void>(std::unexpected(in.error()));
    if (done) continue;
    if (!is_damage(done.error())) return std::unexpected(done.error());
    walk.damage.push_back(damage_text(segment.name, done.error()));
  }
  return walk;
}

}  // namespace coterie::backup
