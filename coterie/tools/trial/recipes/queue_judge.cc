// The work queue: a job has one attempt at a time, not before it is due, and in the order of priority
// and arrival. Only the current attempt can end it. No job is forgotten, and none is tried too often.
// A job runs only when all its parents are done, and dies when one of them dies or is removed.
#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "coterie/tools/trial/recipes/judges.h"

namespace coterie::trial {

namespace {

class QueueJudge final : public RecipeJudge {
 public:
  BrokenPromise judge(const RecipeCall& call) override {
    if (call.verb == "put" || call.verb == "link") return put(call);
    if (call.verb == "remove") return remove(call);
    if (call.verb == "retry") return retry(call);
    if (call.verb == "inspect") return inspect(call);
    if (call.verb == "take") return take(call);
    if (call.verb != "configure") return report(call);
    limited_ = true;
    return {};
  }

 private:
  static constexpr int64_t retention_ms = 3'600'000;
  enum class Stage : uint8_t { pending, running, done, dead };
  struct Job {
    std::pair<int64_t, uint64_t> rank;       // the lowest goes first
    int64_t earliest_ms = 0, latest_ms = 0;  // it becomes due between these
    Stage stage = Stage::pending;
    int64_t attempts = 0, token = 0;
    int64_t ends_ms = 0;  // of the lease, or of the result
    bool lost_a_worker = false;
    std::set<uint64_t> needs = {};  // the arrivals of its parents that are not done
    bool lost_a_parent = false;

    uint64_t arrival() const { return rank.second; }
  };

  void bury(Job& job) {
    job.stage = Stage::dead;
    for (auto& [id, child] : jobs_) {
      if (child.stage == Stage::pending && child.needs.contains(job.arrival())) bury(child);
    }
  }

  BrokenPromise remove(const RecipeCall& call) {
    auto removed = jobs_.extract(call.arguments[0]);
    if (!removed) return call.reply.integer == 0 ? BrokenPromise() : "there is no such job";
    bury(removed.mapped());
    for (auto& [id, child] : jobs_)
      child.lost_a_parent |= child.needs.contains(removed.mapped().arrival());
    return {};
  }

  BrokenPromise retry(const RecipeCall& call) {
    const auto found = jobs_.find(call.arguments[1]);
    const bool revives =
        found != jobs_.end() && found->second.stage == Stage::dead && !found->second.lost_a_parent;
    if (revives != (call.reply.elements.at(0).integer == 1))
      return revives ? "it is a dead letter" : "it is not dead, or its parent was removed";
    if (!revives) return {};
    Job& job = found->second;
    job.stage = Stage::pending;
    job.attempts = 0;
    job.earliest_ms = job.latest_ms = call.now_ms;
    return {};
  }

  BrokenPromise inspect(const RecipeCall& call) const {
    int64_t blocked = 0, dead = 0;
    for (const auto& [id, job] : jobs_) {
      blocked += job.stage == Stage::pending && !job.needs.empty() ? 1 : 0;
      dead += job.stage == Stage::dead ? 1 : 0;
    }
    const std::vector<resp::Value>& fields = call.reply.elements;
    for (size_t i = 0; i + 1 < fields.size(); i += 2) {
      const int64_t count = fields[i + 1].integer;
      if ((fields[i].text == "blocked" && count != blocked) ||
          (fields[i].text == "dead" && count != dead))
        return fmt::format("{} jobs are blocked, and {} are dead", blocked, dead);
    }
    return {};
  }

  BrokenPromise put(const RecipeCall& call) {
    std::erase_if(jobs_, [&](const auto& one) {
      return one.second.stage == Stage::done && one.second.ends_ms <= call.now_ms;
    });
    const bool known = jobs_.contains(call.arguments[1]);
    const int64_t due_ms = call.now_ms + call.number(5);
    Job job{{-call.number(3), ++arrivals_}, due_ms, due_ms};
    for (size_t i = 0; !known && i < call.arguments.size(); i += 2) {
      if (call.arguments[i] != "AFTER") continue;
      const auto parent = jobs_.find(call.arguments[i + 1]);
      if (parent == jobs_.end())
        return call.refused_with("NOTFOUND") ? BrokenPromise() : "a parent is unknown";
      if (parent->second.stage != Stage::done) job.needs.insert(parent->second.arrival());
      if (parent->second.stage == Stage::dead) job.stage = Stage::dead;
    }
    if (call.refused_with("NOTFOUND")) return "no parent is missing";
    const auto length = static_cast<size_t>(std::ranges::count_if(
        jobs_, [](const auto& one) { return one.second.stage < Stage::done; }));
    const bool full = !known && limited_ && length >= RecipeSettings::queue_length;
    if (full != call.refused_with("FULL")) return fmt::format("the queue has {} jobs", length);
    if (full) return {};
    if (known == (call.reply.elements.at(0).elements.at(1).integer == 1))
      return known ? "a duplicate is added" : "a new job is taken for a duplicate";
    if (!known) jobs_[call.arguments[1]] = std::move(job);
    return {};
  }

  // After a lost worker, the job may also be retried at once.
  void fail(Job& job, int64_t now_ms, bool lost_its_worker) {
    const int64_t pause_ms = RecipeSettings::backoff_ms << (job.attempts - 1);
    job.stage = Stage::pending;
    if (job.attempts >= RecipeSettings::attempts) bury(job);
    job.earliest_ms = now_ms + (lost_its_worker ? 0 : pause_ms);
    job.latest_ms = now_ms + pause_ms + pause_ms / 4;
    job.lost_a_worker = job.lost_a_worker || lost_its_worker;
  }

  BrokenPromise take(const RecipeCall& call) {
    for (auto& [id, job] : jobs_) {
      if (job.stage == Stage::running && job.ends_ms <= call.now_ms) fail(job, call.now_ms, true);
    }
    const std::vector<resp::Value>& taken = call.reply.elements.at(0).elements;
    for (const resp::Value& one : taken) {
      if (auto broken = begin_attempt(call, one.elements)) return broken;
    }
    for (const auto& [id, job] : jobs_) {
      if (job.stage != Stage::pending || job.latest_ms > call.now_ms || !job.needs.empty())
        continue;
      // Those that may have killed their workers are handed out singly, and out of order.
      if (taken.empty() || (!job.lost_a_worker && std::ssize(taken) < call.number(2)))
        return fmt::format("{} is due, but is not handed out", id);
      for (const resp::Value& one : taken) {
        const Job& other = jobs_.at(one.elements.at(0).text);
        if (!job.lost_a_worker && !other.lost_a_worker && job.rank < other.rank)
          return fmt::format("{} is overtaken", id);
      }
    }
    return {};
  }

  BrokenPromise begin_attempt(const RecipeCall& call, const std::vector<resp::Value>& attempt) {
    const std::string& id = attempt.at(0).text;
    const auto found = jobs_.find(id);
    if (found == jobs_.end() || found->second.stage != Stage::pending)
      return fmt::format("{} is handed out while it runs, or after its end", id);
    Job& job = found->second;
    if (!job.needs.empty()) return fmt::format("{} is handed out before its parents are done", id);
    if (call.now_ms < job.earliest_ms) return fmt::format("{} is handed out before it is due", id);
    if (attempt.at(1).text != "payload of " + id) return fmt::format("{} has another payload", id);
    if (attempt.at(2).integer <= job.token) return fmt::format("{} has no new token", id);
    job.stage = Stage::running;
    job.token = attempt.at(2).integer;
    job.ends_ms = call.now_ms + call.number(1);
    if (attempt.at(3).integer == ++job.attempts) return {};
    return fmt::format("this is attempt {} of {}", job.attempts, id);
  }

  // renew TTL ID TOKEN, and ack or fail ID TOKEN
  BrokenPromise report(const RecipeCall& call) {
    const bool renews = call.verb == "renew";
    const auto found = jobs_.find(call.arguments[renews ? 1 : 0]);
    const bool holds = found != jobs_.end() && found->second.stage == Stage::running &&
                       found->second.token == call.number(renews ? 2 : 1) &&
                       found->second.ends_ms > call.now_ms;
    const bool accepted = renews ? call.reply.elements.at(0).integer == 1 : !call.reply.is_error();
    if (accepted != holds) return holds ? "the worker holds the job" : "a stale worker is accepted";
    if (!holds) return {};
    Job& job = found->second;
    if (renews) {
      job.ends_ms = std::max(job.ends_ms, call.now_ms + call.number(0));
    } else if (call.verb == "ack") {
      job.stage = Stage::done;
      job.ends_ms = call.now_ms + retention_ms;
      for (auto& [id, child] : jobs_) child.needs.erase(job.arrival());
    } else {
      fail(job, call.now_ms, false);
      if ((job.stage == Stage::dead) != (call.reply.text == "dead"))
        return fmt::format("this was attempt {}", job.attempts);
    }
    return {};
  }

  std::map<std::string, Job> jobs_;
  uint64_t arrivals_ = 0;
  bool limited_ = false;
};

}  // namespace

std::unique_ptr<RecipeJudge> queue_judge() { return std::make_unique<QueueJudge>(); }

}  // namespace coterie::trial
