// See scrubber.h.
#include "coterie/server/node/replica/scrubber.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"

namespace coterie::node {

namespace {
constexpr uint64_t background_ns_a_byte = 125;  // 8 MB a second, for all replicas of a node
constexpr int64_t pause_per_pass_time = 100;
constexpr Duration pass_pause_max = seconds(6 * 60 * 60);
constexpr Duration file_repair_interval = milliseconds(100), file_repair_patience = seconds(8);
constexpr unsigned bad_passes_max = 3;  // the disk damages the new files too
}  // namespace

uint64_t Scrubber::demand() {
  if (!is_on()) return 0;
  if (!is_demanded()) give_up_at_ = core_.io.now().monotonic + file_repair_patience;
  core_.io.want_turn();
  return ++demanded_;
}

std::optional<Result<void>> Scrubber::check_result(uint64_t number) const {
  if (number <= passed_) return Result<void>();
  if (number > decided_) return std::nullopt;
  return Result<void>(fail(Fault::corrupt, failure_));
}

void Scrubber::turn(bool is_saving, Instant now) {
  if (!is_on()) return;
  if (has_damage()) repair(now);
  if (is_saving) give_up_at_ = now + file_repair_patience;
  if (is_reading_ || (!is_demanded() && now < read_at_)) return;
  if (is_demanded() && !in_pass_ && has_damage()) {
    if (now >= give_up_at_) give_up();
    return;
  }
  // A pass in the background gives way, since it may have passed a file long ago.
  if (!in_pass_ || (is_demanded() && served_ <= decided_)) begin_pass(now);
  const auto is_settled = [this](const store::FileCheck& check) {
    return !check.is_needed() ||
           std::ranges::count(damaged_, check.file, &store::FileCheck::file) > 0;
  };
  while (!pass_.empty() && is_settled(pass_.front())) pass_.pop_front();
  if (pass_.empty()) {
    end_pass(now);
  } else {
    read_next(now);
  }
}

Instant Scrubber::next_deadline() const {
  const Instant next = is_on() && !is_reading_ && !is_demanded() ? read_at_ : Instant::never();
  return has_damage() ? std::min(next, repair_at_) : next;
}

void Scrubber::begin_pass(Instant now) {
  pass_.clear();
  core_.log.list_checks(pass_, core_.raft.snapshot().index, !is_demanded());
  for (const Source& source : sources_) source(pass_);
  in_pass_ = true;
  has_found_damage_ = has_damage();
  served_ = demanded_;
  began_at_ = now;
}

void Scrubber::end_pass(Instant now) {
  in_pass_ = false;
  ++passes_;
  if (served_ <= decided_) {
    read_at_ = now + std::max(core_.options.scrub_pause,
                              std::min((now - began_at_) * pause_per_pass_time, pass_pause_max));
    return;
  }
  core_.io.want_turn();
  give_up_at_ = now + file_repair_patience;
  if (!has_found_damage_) {
    passed_ = decided_ = served_;
    bad_passes_ = 0;
  } else if (++bad_passes_ == bad_passes_max) {
    give_up();
  }
}

void Scrubber::give_up() {
  COTERIE_COVERAGE_MARK("scrub: a check that was asked for fails on damage");
  decided_ = demanded_;
  failure_ = has_damage() ? fmt::format("the file {} is damaged, and could not be replaced",
                                        name_of(damaged_.front()))
                          : "the disk damages its files again and again";
  bad_passes_ = 0;
  core_.io.want_turn();
}

void Scrubber::read_next(Instant now) {
  const store::FileCheck& check = pass_.front();
  if (!is_demanded()) {
    read_at_ = now + nanoseconds(static_cast<int64_t>(check.next.bytes * background_ns_a_byte *
                                                      core_.replicas_of_node));
    if (core_.pressure != MemoryPressure::none && check.next.bytes > 2 * store::checked_piece_bytes)
      return;
  }
  is_reading_ = true;
  core_.io.disk().read_back(check.file, check.next.offset, check.next.bytes,
                            [this, alive = std::weak_ptr(alive_)](const Result<Payload>& piece) {
                              if (!alive.expired()) take(piece);
                            });
}

void Scrubber::take(const Result<Payload>& piece) {
  is_reading_ = false;
  store::FileCheck& check = pass_.front();
  if (!check.is_needed()) return pass_.pop_front();
  if (!piece && piece.error().fault == Fault::timed_out) {
    read_at_ = core_.io.now().monotonic + core_.options.scrub_pause;
    failure_ = "the files cannot be checked now (" + piece.error().message + ")";
    decided_ = demanded_;
    return;
  }
  const Result<store::FileRange> next =
      piece ? check.take(check.next.offset, *piece) : std::unexpected(piece.error());
  if (next && next->bytes > 0) {
    check.next = *next;
    return;
  }
  if (!next) {
    COTERIE_COVERAGE_MARK("scrub: a damaged file is found");
    core_.io.log(world::LogLevel::error,
                 fmt::format("the file {} is damaged ({}), and is being replaced: check the disk",
                             name_of(check), next.error().message));
    has_found_damage_ = true;
    repair_at_ = {0};
    damaged_.push_back(std::move(check));
  }
  pass_.pop_front();
}

void Scrubber::repair(Instant now) {
  replaced_ +=
      std::erase_if(damaged_, [](const store::FileCheck& check) { return !check.is_needed(); });
  if (!has_damage()) core_.io.log(world::LogLevel::warning, "all damaged files are replaced");
  if (now < repair_at_) return;
  repair_at_ = now + file_repair_interval;
  for (const store::FileCheck& check : damaged_) check.replace();
}

std::string Scrubber::name_of(const store::FileCheck& check) const {
  return core_.io.group() == only_group ? check.file : file_of_group(core_.io.group(), check.file);
}

void Scrubber::add_to(SaveStatus& status) const {
  status.damaged_files = damaged_.size();
  status.replaced_files = replaced_;
  status.scrub_passes = passes_;
}

}  // namespace coterie::node
