// See erasures.h.
#include "coterie/server/host/erasures.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/admin/erasure_requests.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::node {

namespace {
constexpr Duration busy_erasure_look = milliseconds(50), idle_erasure_look = milliseconds(500);
constexpr Duration release_pause_min = milliseconds(100), release_pause_max = seconds(10);

// Of the reply to ask-erasure.
std::optional<int64_t> time_of_erasure(std::string_view reply) {
  if (!reply.starts_with(':')) return std::nullopt;
  return state::parse_integer(reply.substr(1, reply.find('\r') - 1));
}
}  // namespace

void Erasures::ask(Ticket ticket, bool waits) {
  groups_.write(state::control_group, *state::command_by_number(state::ask_erasure_number), {},
                [this, ticket, waits](Response reply) {
                  const auto request_ms = time_of_erasure(reply.view());
                  // One that does not wait is answered in a turn too, when status() knows of it.
                  if (request_ms) {
                    waiting_.emplace_back(ticket, waits ? *request_ms : 0);
                  } else {
                    answers_.emplace_back(ticket, std::move(reply));
                  }
                  look_at_ = {0};
                });
}

void Erasures::turn(Instant now) {
  const Catalog* catalog = control_.catalog();
  const state::ClusterSettings* settings = catalog != nullptr ? &catalog->settings() : nullptr;
  if (settings == nullptr || (settings->erasure_ms == 0 && settings->erase_deleted_within == 0)) {
    look_at_ = Instant::never();
    return;
  }
  if (std::exchange(asked_ms_, settings->erasure_ms) != asked_ms_) {
    asked_at_ = now;
    erasing_since_ = Instant::never();
  } else if (now < look_at_ && look_at_ != Instant::never()) {
    if (erasing_since_ != Instant::never()) erase_here();  // a replica may have fallen back
    return;
  }
  ask_if_due(settings->erase_deleted_within, now);
  erase_here();
  release_replies(now);
  answer_waiting();
  if (known_erased_ms_ == 0 || status().unfinished.empty()) known_erased_ms_ = asked_ms_;
  look_at_ = now + (erasing_since_ == Instant::never() ? idle_erasure_look : busy_erasure_look);
}

// Data that are deleted just after one request wait for the next, and then for its work. Log time covers
// restarts, but advances only with entries.
void Erasures::ask_if_due(int64_t within_seconds, Instant now) {
  if (within_seconds == 0 || is_asking_ || control_.leader() != control_.options().node) return;
  const Duration period = seconds(within_seconds) / 2;
  if (now - asked_at_ < period && control_.summary().now_ms - asked_ms_ < period.ms()) return;
  is_asking_ = true;
  groups_.write(state::control_group, *state::command_by_number(state::ask_erasure_number), {},
                [this](const Response&) { is_asking_ = false; });
}

// The journal has copies of recent entries, and may get old ones until the last replica has caught up.
void Erasures::erase_here() {
  control_.erase(asked_ms_);
  int64_t erased_ms = credited(control_.erased_ms());
  for (const auto& [id, replica] : groups_.replicas().all()) {
    if (replica->erase(asked_ms_)) replica->touch();
    erased_ms = std::min(erased_ms, credited(replica->erased_ms()));
  }
  if (std::exchange(erased_by_replicas_ms_, erased_ms) < erased_ms) journal_.outdate();
  const bool has_other_files = journal_.has_old_bytes() || groups_.replicas().deletes_files();
  control_.tell_erased(has_other_files ? std::min(erased_ms, control_.told_erased_ms())
                                       : erased_ms);
}

// A group keeps the last replies to each node, and these may hold deleted data. The requests also give idle
// groups the entries that they need for a new segment.
void Erasures::release_replies(Instant now) {
  const bool goes_on = std::ranges::any_of(control_.erasures(), [this](const auto& member) {
    return member.answers && member.erased_ms != asked_ms_;
  });
  erasing_since_ = goes_on && asked_ms_ > 0 ? std::min(erasing_since_, now) : Instant::never();
  if (erasing_since_ == now) release_at_ = now;
  if (now < std::max(release_at_, erasing_since_) || control_.is_witness()) return;
  release_at_ = now + std::clamp((now - erasing_since_) / 8, release_pause_min, release_pause_max);
  const auto release_in = [this](GroupId group) {
    if (!releasing_.insert(group).second) return;
    groups_.write(group, *state::command_by_number(state::release_replies_number), {},
                  [this, group](const Response&) { releasing_.erase(group); });
  };
  release_in(state::control_group);
  if (const state::ShardMap* map = groups_.map()) {
    for (const state::GroupRecord& group : map->groups) release_in(group.id);
  }
}

void Erasures::answer_waiting() {
  if (waiting_.empty()) return;
  const std::vector<ControlGroup::MemberErasure> members = control_.erasures();
  std::erase_if(waiting_, [&](const auto& waiter) {
    bool is_done = true;
    for (const ControlGroup::MemberErasure& member : members) {
      if (credited(member.erased_ms) >= std::min(waiter.second, asked_ms_)) continue;
      is_done = false;
      if (member.answers) continue;
      COTERIE_COVERAGE_MARK("erasure: a node that must erase does not answer");
      answers_.emplace_back(waiter.first,
                            reply_error(fmt::format(
                                "ERR node {} does not answer, so its files may still hold deleted "
                                "data. It erases them when it returns: see INFO persistence",
                                member.node)));
      return true;
    }
    if (is_done) answers_.emplace_back(waiter.first, reply_ok());
    return is_done;
  });
}

ErasureStatus Erasures::status() const {
  if (asked_ms_ == 0) return {};
  ErasureStatus status{{asked_ms_}, {asked_ms_}};
  for (const ControlGroup::MemberErasure& member : control_.erasures()) {
    status.done.ms = std::min(status.done.ms, credited(member.erased_ms));
    if (member.erased_ms != asked_ms_) status.unfinished.push_back(member.node);
  }
  status.waits_for = control_.erasure_waits_for();
  for (const auto& [id, replica] : groups_.replicas().all()) {
    if (status.waits_for.empty() && !replica->erasure_waits_for().empty())
      status.waits_for = fmt::format("{} (group {})", replica->erasure_waits_for(), id);
  }
  // For a node that has erased nothing yet, only what this process has seen counts.
  const int64_t within_ms = control_.catalog()->settings().erase_deleted_within * 1'000;
  const int64_t since_ms = status.done.ms > 0 ? status.done.ms : known_erased_ms_;
  status.is_overdue = within_ms > 0 && control_.now().wall.ms - since_ms > within_ms;
  return status;
}

}  // namespace coterie::node
