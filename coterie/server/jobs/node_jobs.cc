// See node_jobs.h.
#include "coterie/server/jobs/node_jobs.h"

#include <algorithm>
#include <csignal>

#include <fmt/format.h>

#include "coterie/server/state/all_commands.h"

namespace coterie::jobs {

namespace {

constexpr Duration tick_interval = milliseconds(250), tick_interval_without_jobs = seconds(5);
constexpr Duration verification_retry = seconds(3'600);

}  // namespace

NodeJobs::NodeJobs(world::NetWorld& world, node::Node& node, const JobOptions& options, int folder)
    : world_(world),
      node_(node),
      options_(options),
      folder_(folder),
      backup_(job_of(state::backup_job, options.backup)),
      standby_(job_of(state::standby_job, options.standby)),
      verification_(world, "verification of the backup") {
  if (!options.backup.words.empty())
    world.on_hangup([this] {
      if (backup_.health) backup_.process.send(SIGHUP);  // before then it has no handler
    });
  tick();
}

NodeJobs::Job NodeJobs::job_of(const state::JobKind& kind, const JobCommand& command) {
  return {kind, command, JobDuty(node_.control().options().node, !command.words.empty()),
          JobProcess(world_, fmt::format("{} job", kind.name))};
}

bool NodeJobs::is_job(pid_t process) const {
  return backup_.process.is(process) || standby_.process.is(process) || verification_.is(process);
}

void NodeJobs::leave() {
  backup_.duty.leave();
  standby_.duty.leave();
  world_.cancel(timer_);
  tick();
}

void NodeJobs::tick() {
  const node::Catalog* catalog = node_.catalog();
  const bool is_ready = catalog != nullptr && catalog->has(Feature::jobs) &&
                        !node_.control().is_witness() && node_.control().not_ready_reason().empty();
  for (Job* job : {&backup_, &standby_}) {
    follow_process(*job);
    if (is_ready) follow_record(*job, node_.catalog()->settings());
    if (!job->duty.should_run()) {
      job->process.stop();
    } else if (!job->process.exists()) {
      job->process.start(job->command, folder_);
    }
  }
  verify_if_due();
  const bool has_jobs = !options_.backup.words.empty() || !options_.standby.words.empty();
  timer_ = world_.call_at(
      world_.now().monotonic + (has_jobs ? tick_interval : tick_interval_without_jobs),
      [this] { tick(); });
}

void NodeJobs::follow_process(Job& job) {
  if (std::optional<std::string> health = job.process.take_health()) job.health = std::move(health);
  const bool was_stopped = job.process.is_stopping();
  if (std::optional<std::string> failure = job.process.take_end()) {
    job.health.reset();
    if (was_stopped) return;
    if (failure->empty()) failure = "it was stopped by a signal";
    world_.log(world::LogLevel::warning, fmt::format("{} job: {}", job.kind.name, *failure));
    job.duty.fail(*std::move(failure), world_.now().monotonic);
  } else if (job.health && !was_stopped) {
    job.duty.report(job.health->empty() && &job == &backup_ ? verification_failure_ : *job.health);
  }
}

void NodeJobs::follow_record(Job& job, const state::ClusterSettings& settings) {
  Sight sight{state::JobRecord::parse(settings.*job.kind.record)};
  const NodeId self = node_.control().options().node;
  sight.is_leader = node_.control().leader() == self;
  if (sight.record.node && sight.record.node != self) {
    for (const node::MemberStatus& member : node_.control().status().members) {
      if (member.node != sight.record.node) continue;
      sight.record_node_is_member = true;
      sight.record_node_answers = member.connected && !member.silent;
    }
  }
  const std::optional<Change> change = job.duty.tick(sight, world_.now().monotonic);
  if (!change) return;
  const std::string node = std::to_string(change->node.value);
  const std::string_view args[] = {job.kind.name, change->how, node, change->problem};
  node_.router().write({}, *state::command_by_number(state::change_job_number), 0, args, {});
}

// The time of the last verification is replicated, so the schedule outlasts restarts and moves of the job.
void NodeJobs::verify_if_due() {
  const Now now = world_.now();
  const bool was_stopped = verification_.is_stopping();
  if (const std::optional<std::string> failure = verification_.take_end();
      failure && !was_stopped) {
    verification_failure_ = failure->empty() ? "" : "its verification has failed: " + *failure;
    verify_at_ = now.monotonic + std::min(options_.verification_interval, verification_retry);
  }
  if (!backup_.duty.should_run()) return verification_.stop();
  if (options_.verification.words.empty() || verification_.exists() || backup_.health != "" ||
      now.monotonic < verify_at_)
    return;
  const int64_t age_ms = now.wall.ms - node_.catalog()->settings().backups.verified_ms;
  if (age_ms >= options_.verification_interval.ms() || !verification_failure_.empty())
    verification_.start(options_.verification, folder_);
}

}  // namespace coterie::jobs
