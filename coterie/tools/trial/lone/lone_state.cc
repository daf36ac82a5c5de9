// See lone_state.h.
#include "coterie/tools/trial/lone/lone_state.h"

#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/fingerprint.h"
#include "coterie/server/state/format/element_reservations.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/checks/judged_state.h"
#include "coterie/tools/trial/lone/crowded_tables.h"
#include "coterie/tools/trial/lone/drawn_requests.h"
#include "coterie/tools/trial/lone/lone_feed.h"
#include "coterie/tools/trial/lone/lone_index.h"
#include "coterie/tools/trial/lone/mishaps.h"
#include "coterie/tools/trial/lone/outside_copy.h"
#include "coterie/tools/trial/lone/restless_twin.h"
#include "coterie/tools/trial/lone/transcripts.h"

namespace coterie::trial {

namespace lone {

namespace {

class LoneRun {
 public:
  explicit LoneRun(uint64_t seed) : random_(seed) { judged_.apply(opening_entry(first_ms)); }

  Wrong run(uint64_t entries) {
    constexpr uint64_t bytes_that_double_work = 24 << 10;
    for (uint64_t work = 0; work < entries * bytes_that_double_work;
         work += bytes_that_double_work + calm().nominal_bytes()) {
      for (const auto step : {&LoneRun::write, &LoneRun::read, &LoneRun::look_at_copies}) {
        const Wrong wrong = (this->*step)();
        if (judged_.broken()) return judged_.broken();
        if (wrong) return fmt::format("in entry {}, {}", calm().applied(), *wrong);
      }
    }
    judged_.compare_all();
    return judged_.broken();
  }

 private:
  using Change = workload::model::Change;

  const state::State& calm() const { return judged_.state(); }

  Wrong write() {
    std::vector<std::string> requests = std::exchange(acceptances_, {});
    for (int64_t left = random_.chance(0.7) ? 1 : random_.between(2, 4); left > 0; --left)
      requests.push_back(requests_.next());
    const int64_t passed_ms =
        random_.chance(0.6) ? 0 : random_.between(1, random_.chance(0.03) ? 1'500 : 40);
    const bool is_alone =
        requests.size() == 1 && calm().next_deadline_ms() > calm().now_ms() + passed_ms;
    const Entry entry = entry_for(calm(), calm().now_ms() + passed_ms, requests);
    const uint64_t keys_before = calm().data().keyspace.digest();
    watch_all_keys();
    replies_.clear();
    judged_.apply(entry);
    if (auto wrong = unnoticed_change()) return wrong;
    if (is_alone && replies_.size() == 1) {
      if (auto wrong = undeclared_change(requests[0])) return wrong;
      requests_.hear(requests[0], replies_[0], calm().now_ms());
      if (leaves_nothing(requests[0], replies_[0]) &&
          calm().data().keyspace.digest() != keys_before)
        return fmt::format("{} fails or only reads, but changes a key",
                           describe_request(requests[0]));
    }
    Wrong wrong = repeat_in_twin(entry, is_alone ? std::string_view(requests[0]) : "");
    if (!wrong && salvaged_) wrong = salvaged_->apply(entry, calm());
    return wrong;
  }

  static bool leaves_nothing(std::string_view request, std::string_view reply) {
    const auto [command, db, args] = parts_of_request(request);
    if (command.kind == state::CommandClass::read) return true;
    const bool may_run_script = command.reach == state::Reach::script;
    return reply.starts_with('-') && (!may_run_script || reply.contains("undone"));
  }

  void watch_all_keys() {
    seen_.clear();
    changes_.clear();
    seen_when_absent_ = state::seen(calm().data(), 0, "absent");
    visit_records(calm(), [&](uint8_t db, const state::Record& record) {
      seen_[{db, std::string(record.key())}] = state::seen(calm().data(), db, record.key());
    });
  }

  Wrong unnoticed_change() const {
    for (const Change& change : changes_) {
      const auto known = seen_.find(change.key);
      const state::Guard guard{static_cast<uint8_t>(change.key.first), change.key.second,
                               known != seen_.end() ? known->second : seen_when_absent_};
      if (state::unchanged(calm().data(), guard))
        return fmt::format("WATCH does not notice that {} has changed {}",
                           change.command.empty() ? "expiry" : change.command, guard.key);
    }
    return {};
  }

  // Permissions, locks and the routing of a command go by the keys that it declares.
  Wrong undeclared_change(std::string_view request) const {
    const auto [command, db, args] = parts_of_request(request);
    if (command.keys.empty() || command.reach != state::Reach::keys) return {};
    std::set<std::string_view> written;
    for (const state::ArgumentRun& run : state::keys_of_request(command, args).keys) {
      for (size_t i = 0; i < run.count && state::acl::grants(run.needed, state::acl::Access::write);
           ++i)
        written.insert(args[run.first + i * run.step]);
    }
    for (const Change& change : changes_) {
      if (change.cause == Change::Cause::command && !written.contains(change.key.second))
        return fmt::format("{} changes {} without declaring it", describe_request(request),
                           change.key.second);
    }
    return {};
  }

  Wrong repeat_in_twin(const Entry& entry, std::string_view only_request) {
    state::ApplyEffects effects;
    if (auto wrong = twin_.apply(entry, only_request, effects)) return wrong;
    std::vector<std::string> replies;
    for (const state::SessionReply& one : effects.replies) {
      if (one.reply.view() != state::reservation_notice) {
        replies.push_back(one.reply.text());
      } else if (random_.chance(0.9)) {
        acceptances_.push_back(
            internal_request(state::accept_reservation_number, {std::to_string(one.number)}));
      }
    }
    if (replies != replies_) return "the twin gives other replies";
    return twin_.stir(calm());
  }

  Wrong read() {
    const Words words = requests_.next_read();
    const std::string request = request_of(words, requests_.db());
    const auto [command, db, args] = parts_of_request(request);
    const uint64_t chance = random_.next();
    const Reply reply = calm().read(command, db, args, chance);
    judged_.judge_read(model_command(command, db, args), reply.view());
    requests_.hear(request, reply.view(), calm().now_ms());
    return twin_.read(request, chance, reply);
  }

  // A copy keeps writes from changing values in place, so there are times without one.
  Wrong look_at_copies() {
    if (salvaged_ && (salvaged_->is_in_doubt() || random_.chance(0.05))) salvaged_.reset();
    if (!salvaged_ && random_.chance(0.02)) salvaged_.emplace(calm(), random_);
    if (random_.chance(0.01)) return wrong_time_reset(calm(), random_.between(1'001, 9'000));
    if (random_.chance(0.02)) outside_.reset();
    if (!random_.chance(outside_ ? 0.2 : 0.08)) return {};
    if (outside_) return outside_->follow(follows_twin_ ? twin_.state() : calm(), calm());
    follows_twin_ = random_.chance(0.4);
    return outside_.emplace(random_.next()).load(follows_twin_ ? twin_.state() : calm(), calm());
  }

  Random random_;
  DrawnRequests requests_{random_.next()};
  std::vector<std::string> replies_;  // of the last entry, without reservations
  std::vector<Change> changes_;       // likewise
  std::vector<std::string> acceptances_;
  std::map<workload::model::Key, uint64_t> seen_;  // by a WATCH before that entry
  uint64_t seen_when_absent_ = 0;
  ModelsOfGroups models_;
  JudgedState judged_{
      models_,
      {.replied = [this](const auto&, std::string_view reply) { replies_.emplace_back(reply); },
       .changed = [this](const Change& change) { changes_.push_back(change); },
       .before_request = [] {}}};
  RestlessTwin twin_{random_.next()};
  std::optional<OutsideCopy> outside_;
  bool follows_twin_ = false;
  std::optional<SalvagedCopy> salvaged_;
};

}  // namespace

}  // namespace lone

std::optional<std::string> try_lone_state(const Plan& plan) {
  if (const auto behaves = state::check_behaviour(); !behaves) return behaves.error().message;
  Random random(mix_seed(plan.seed, 4'950));
  lone::Wrong wrong = lone::LoneRun(random.next()).run(plan.knobs.lone_entries);
  if (!wrong) wrong = lone::wrong_transcript(random);
  if (!wrong) wrong = lone::wrong_table(random);
  if (!wrong) wrong = lone::wrong_index(random.next());
  if (!wrong) wrong = lone::wrong_feed(random.next());
  return wrong ? "in a lone state, " + *wrong : wrong;
}

}  // namespace coterie::trial
