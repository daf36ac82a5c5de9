// See roster_file.h.
#include "coterie/server/node/group/roster_file.h"

#include <utility>

#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"

namespace coterie::node {

namespace {
constexpr std::string_view roster_magic = "COTMEMB1";
constexpr std::string_view unfinished_roster_file = "members.new";
constexpr size_t roster_record_at = 12;  // behind the magic and the CRC
constexpr Duration roster_retry_interval = seconds(1);
}  // namespace

std::optional<RosterRecord> RosterFile::load() {
  const Result<Payload> file = io_.disk().load(roster_file);
  if (!file && file.error().fault == Fault::not_found) return {};
  if (file && file->size() > roster_record_at && file->view().starts_with(roster_magic)) {
    const Payload bytes = file->slice(roster_record_at, file->size() - roster_record_at);
    auto record = from_wire<RosterRecord>(bytes);
    if (crc32c(bytes.view()) == load_le<uint32_t>(file->data() + roster_magic.size()) && record &&
        is_well_formed(record->roster))
      return *std::move(record);
  }
  io_.log(world::LogLevel::warning,
          "the file `members` is damaged: the members are taken from the log and the peers");
  return {};
}

void RosterFile::save(const RosterRecord& record) {
  const Payload bytes = to_wire(record);
  PayloadBuilder file;
  file.append(roster_magic);
  wire::put_integer(file, crc32c(bytes.view()));
  file.append(bytes.view());
  wanted_ = file.take();
  io_.want_turn();
}

world::Disk::Done RosterFile::then(std::function<void()> next) {
  return [this, alive = std::weak_ptr(alive_), go_on = std::move(next)](const Result<void>& step) {
    if (alive.expired()) return;
    if (step) return go_on();
    if (!std::exchange(failing_, true)) {
      io_.log(world::LogLevel::warning,
              "the file `members` cannot be written now: " + step.error().message);
    }
    if (wanted_.empty()) wanted_ = current_;
    writing_ = false;
    retry_at_ = io_.now().monotonic + roster_retry_interval;
  };
}

void RosterFile::write() {
  writing_ = true;
  current_ = std::exchange(wanted_, {});
  const auto finish = [this] { writing_ = failing_ = false; };
  const auto rename = [=, this] {
    io_.disk().rename(unfinished_roster_file, roster_file, then(finish));
  };
  const auto fill = [=, this] {
    io_.disk().write(unfinished_roster_file, 0, {current_}, world::Sync::yes, then(rename));
  };
  // An earlier attempt may have left the file behind, and usually has not.
  io_.disk().remove(unfinished_roster_file, [](const Result<void>&) {});
  io_.disk().create(unfinished_roster_file, current_.size(), then(fill));
}

}  // namespace coterie::node
