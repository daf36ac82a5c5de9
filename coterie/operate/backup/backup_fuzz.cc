// Any bytes, as a part, as a time, and behind right checksums as what the parts of a chain hold: a
// result, never a crash.
#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/entry.h"
#include "coterie/operate/backup/find.h"
#include "coterie/operate/backup/memory_store_for_test.h"
#include "coterie/operate/backup/merged_groups.h"
#include "coterie/operate/backup/replay.h"
#include "coterie/server/state/snapshot/snapshot.h"

namespace {

using namespace coterie;
using namespace coterie::backup;
using backup::testing::MemoryStore;

void put_part(MemoryStore& store, const std::string& name, const PartHeader& header, FrameKind kind,
              std::string_view bytes, uint64_t digest = 0) {
  const auto out = *store.create(name);
  PartWriter part(*out, header, nullptr);
  COTERIE_ASSERT(part.add(kind, bytes) && part.finish(digest));
}

// A whole chain of an empty state at entry 1.
PartHeader put_chain(MemoryStore& store) {
  const Entry first = make_entry({.group = GroupId(1),
                                  .feature_level = feature_level_known,
                                  .term = Term(1),
                                  .index = Index(1),
                                  .bytes = {}},
                                 {});
  state::State state;
  state::ApplyEffects effects;
  state.apply(first, effects);
  PartHeader header{.chain = chain_name(0, 0), .position = LogPosition::of(first)};
  const std::string name = part_name(header.chain, PartKind::snapshot);
  put_part(store, name, header, FrameKind::data, state::SnapshotSource(state).next(4'096)->view(),
           *node::digest_for_backup(state).step(1u << 20));
  header.snapshot_bytes = store.objects[name].size();
  for (const PartKind kind : {PartKind::head, PartKind::manifest}) {
    header.kind = kind;
    COTERIE_ASSERT(write_header_part(store, header));
  }
  header.kind = PartKind::segment;
  return header;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view given(reinterpret_cast<const char*>(data) + 1, size - 1);
  (void)read_moment(given);
  MemoryStore store;
  PartHeader header = put_chain(store);
  const std::string segment = segment_name(header.chain, Index(2), Index(2));
  if (const int way = data[0] % 8; way < 3) {
    store.objects[part_name(header.chain, way == 0   ? PartKind::snapshot
                                          : way == 1 ? PartKind::head
                                                     : PartKind::manifest)] = given;
  } else if (way == 3) {
    store.objects[segment] = given;
  } else if (way == 4) {
    header.kind = PartKind::snapshot;
    put_part(store, part_name(header.chain, header.kind), header, FrameKind::data, given);
    MergedGroups merged(Reading{});
    GroupSnapshots groups(merged);
    const Payload list = to_wire(node::GroupList{{state::control_group}});
    COTERIE_ASSERT(groups.feed(std::string(node::groups_magic) + list.text()));
    if (groups.feed(given)) (void)merged.finish();
  } else if (way < 7) {
    if (const auto point = from_wire<node::Point>(Payload::copy_of(given))) {
      header.point = *point;
      store.objects[segment_name(header.chain, Index(1), Index(1), GroupId(2))] = given;
    }
    put_part(store, segment, header, way == 5 ? FrameKind::data : FrameKind::digests, given);
  } else {
    const Entry entry = make_entry({.group = GroupId(1),
                                    .kind = EntryKind::commands,
                                    .feature_level = feature_level_known,
                                    .term = Term(1),
                                    .index = Index(2),
                                    .bytes = {}},
                                   given);
    put_part(store, segment, header, FrameKind::data, entry.bytes.view());
  }
  const auto chains = read_chains(store);
  if (!chains) return 0;
  (void)verify(store, chains->front(), {});
  (void)find_command(store, *chains, {"del", "key"}, {});
  return 0;
}
