// See history_format.h.
#include "coterie/server/node/group/history_format.h"

#include <algorithm>
#include <string>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"

namespace coterie::node {

namespace {

constexpr std::string_view magic = "COTHIST1";
constexpr size_t crc_at = 8, size_at = 12, record_at = 16;

std::optional<HistoryRecord> decode_slot(const Payload& slot) {
  if (!slot.view().starts_with(magic)) return std::nullopt;
  const auto size_bytes = load_le<uint32_t>(slot.data() + size_at);
  if (size_bytes > slot.size() - record_at) return std::nullopt;
  const Payload bytes = slot.slice(record_at, size_bytes);
  if (crc32c(bytes.view()) != load_le<uint32_t>(slot.data() + crc_at)) return std::nullopt;
  auto record = from_wire<HistoryRecord>(bytes);
  if (!record || record->nonces.size() > std::min<uint64_t>(history_runs_max, record->own.run) ||
      record->peers.size() > history_peers_max || record->peers.size() != record->peer_nodes.size())
    return std::nullopt;
  return *std::move(record);
}

}  // namespace

Payload encode_history_slot(const HistoryRecord& record) {
  const Payload bytes = to_wire(record);
  COTERIE_ASSERT(record_at + bytes.size() <= history_slot_bytes);
  std::string slot(history_slot_bytes, '\0');
  magic.copy(slot.data(), magic.size());
  store_le(slot.data() + crc_at, crc32c(bytes.view()));
  store_le(slot.data() + size_at, static_cast<uint32_t>(bytes.size()));
  bytes.view().copy(slot.data() + record_at, bytes.size());
  return Payload::copy_of(slot);
}

HistoryScan scan_history(const Payload& file) {
  HistoryScan scan;
  const uint64_t slots = std::min<uint64_t>(history_slots, file.size() / history_slot_bytes);
  for (uint64_t slot = 0; slot < slots; ++slot) {
    auto record = decode_slot(file.slice(slot * history_slot_bytes, history_slot_bytes));
    if (record && (!scan.newest || record->sequence > scan.newest->sequence))
      scan.newest = std::move(record);
  }
  scan.damaged = !scan.newest && file.view().find_first_not_of('\0') != std::string_view::npos;
  return scan;
}

}  // namespace coterie::node
