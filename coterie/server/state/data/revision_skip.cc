// See revision_skip.h.
#include "coterie/server/state/data/revision_skip.h"

#include <algorithm>
#include <string_view>

#include "coterie/server/state/format/leader_section.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {
constexpr int64_t start_of_2020_ms = 1'577'836'800'000;
constexpr int64_t start_of_2089_ms = 3'755'376'000'000;
constexpr int64_t revisions_per_ms = 4'096;
constexpr int64_t floor_max = (start_of_2089_ms - start_of_2020_ms) * revisions_per_ms;
static_assert(floor_max + (int64_t{1} << 46) < (int64_t{1} << 53));
}  // namespace

std::optional<Revision> revision_floor_at(int64_t time_ms) {
  if (time_ms < start_of_2020_ms || time_ms >= start_of_2089_ms) return std::nullopt;
  return Revision(static_cast<uint64_t>((time_ms - start_of_2020_ms) * revisions_per_ms));
}

int64_t time_of_revision_floor(Revision revision) {
  const auto per_ms = static_cast<uint64_t>(revisions_per_ms);
  return start_of_2020_ms + static_cast<int64_t>(revision.value / per_ms) +
         (revision.value % per_ms == 0 ? 0 : 1);
}

void encode_revision_skip(Revision floor, PayloadBuilder& body) {
  encode_leader_section(body, skip_revisions_number, floor.value);
}

bool is_revision_skip(const Entry& entry) {
  return entry.kind == EntryKind::commands &&
         find_leader_command(entry.bytes.view().substr(entry_header_bytes), skip_revisions_number);
}

void apply_revision_skip(const CommandView& command, Revision& revision) {
  if (command.argc() == 1) raise_revision(command.arg(0), revision);
}

bool raise_revision(std::string_view floor_text, Revision& revision) {
  const auto floor = parse_integer(floor_text);
  if (!floor || *floor < 0 || *floor > floor_max) return false;
  revision = std::max(revision, Revision(static_cast<uint64_t>(*floor)));
  return true;
}

}  // namespace coterie::state
