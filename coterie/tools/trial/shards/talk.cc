// See talk.h.
#include "coterie/tools/trial/shards/talk.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/tools/trial/plan/plan_features.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"
#include "coterie/tools/workload/conversation.h"

namespace coterie::trial {

namespace {

constexpr Duration talk_patience = seconds(12);  // above the node's own request timeout
constexpr uint32_t second_connections = 200;     // have the number of their client plus this

bool is_expected_error(std::string_view error) {
  constexpr std::string_view starts[] = {"STALETOKEN", "ONCEEXPIRED",     "NOPERM",
                                         "WRONGPASS",  "ERR no such key", "ERR Function not found"};
  return std::ranges::any_of(starts, [&](auto start) { return error.starts_with(start); });
}

std::string in_short(const Talk::Words& words) {
  constexpr size_t shown_bytes = 100;
  return fmt::format("{}", fmt::join(words, " ")).substr(0, shown_bytes);
}

}  // namespace

Talk::Talk(TalkSetting& setting, uint32_t number, Workload* workload, PlannedClient planned)
    : Runner(setting.simulation, number, setting.connect(number)),
      setting_(setting),
      planned_(std::move(planned)),
      second_(setting.connect(second_connections + number + 1)),
      workload_(workload),
      random_(mix_seed(setting.plan.seed, 2'000 + number)) {
  work_for(workload);
}

void Talk::work_for(const Workload* workload) {
  database_ = workload != nullptr && workload->takes_any_database() ? shape_of(plan()).database : 0;
}

void Talk::move_to(const std::vector<NodeId>& nodes) {
  Runner::move_to(nodes);
  second_->move_to(nodes);
}

void Talk::go_on() {
  Duration pause;
  const auto draw_pause = [&] {
    random_ = Random(mix_seed(mix_seed(plan().seed, 2'000 + number_), conversation_));
    const double mean_ns = static_cast<double>(plan().pause_us) * 1'000;
    return nanoseconds(static_cast<int64_t>(random_.exponential(mean_ns)));
  };
  if (planned_.held.empty()) {
    do {
      if (++conversation_ > planned_.conversations_max) return;
      pause = pause + draw_pause();
    } while (planned_.left_out.contains(conversation_));
  } else {
    const auto next = planned_.held.upper_bound(conversation_);
    if (next == planned_.held.end()) return;
    conversation_ = next->first;
    draw_pause();  // which nobody waits for: what is said stays the same
    pause = std::max(started_ + next->second.at - now(), Duration());
  }
  simulation_.after(pause, [this] { begin(); });
}

void Talk::begin() {
  if (finishing_) return;
  values_ = 0;
  recorded_ = false;
  begin_conversation();
  ++under_way_;
  workload_->converse(*this);
  ended_one();
}

void Talk::ended_one() {
  if (--under_way_ == 0 && workload_ != nullptr && !finishing_) go_on();
}

void Talk::ask(const Pipeline& pipeline, How how, Then then) {
  ask_all(pipeline, how, [then = std::move(then)](const std::vector<Told>& all) {
    if (then) then(all.back());
  });
}

void Talk::ask_all(const Pipeline& pipeline, How how, ThenAll then) {
  const Words& telling = pipeline[pipeline.size() > 1 ? 1 : 0];
  last_asked_ = in_short(telling);
  if (!std::exchange(recorded_, true)) record_conversation(telling);
  const bool hurried = random_.below(1'000) < planned_.hurry_permille;
  const Duration hurry = milliseconds(random_.between(1, 50));
  const Duration patience = how.endless ? seconds(36'000) : hurried ? hurry : talk_patience;
  struct Asked {
    std::vector<Told> answers;
    ThenAll then;
  };
  const auto asked = std::make_shared<Asked>(Asked{{}, std::move(then)});
  ++under_way_;
  SimClient& connection = how.elsewhere ? *second_ : *connection_;
  // Any pipeline may be the first on a new connection.
  if (database_ != 0) {
    connection.command(
        {{}, {}, {"SELECT", std::to_string(database_)}, patience, how.same_connection});
  }
  for (const Words& words : pipeline) {
    const auto done = [this, asked, words, how, called = now(),
                       count = pipeline.size()](const workload::Answer& answer) {
      asked->answers.push_back(told(words, answer, called, how));
      if (asked->answers.size() < count) return;
      const Told& last = asked->answers.back();
      Seen& seen = setting_.seen;
      ++(last.ok() ? seen.acknowledged : last.failed() ? seen.refused : seen.unknown);
      asked->then(asked->answers);
      ended_one();
    };
    connection.command({{}, {}, words, patience, how.same_connection}, done);
  }
}

Told Talk::told(const Words& words, const workload::Answer& answer, Instant called,
                const How& how) {
  Told result{checker::Outcome::failed, answer.value.value_or(resp::Value()), called, now(),
              answer.pushed};
  if (!answer.sent) return result;
  const std::string& text = result.value.text;
  // An import that lacks a group has been executed by the control group all the same.
  const bool is_open = text.starts_with("UNKNOWN") ||
                       (words[0] == "COTERIE" && words[1] == "IMPORT" && words[2] != "STEP" &&
                        text.starts_with("TRYAGAIN an import needs all groups"));
  const bool may_fail = std::ranges::any_of(
      how.may_fail, [&](std::string_view start) { return text.starts_with(start); });
  if (!answer.value || (result.value.is_error() && is_open)) {
    result.outcome = checker::Outcome::unknown;
  } else if (!result.value.is_error() || is_expected_error(text)) {
    if (words[0] != "EXEC" || !result.value.is_null()) result.outcome = checker::Outcome::ok;
  } else if (words[0] == "COTERIE" && words[1] == "BACKUP" &&
             (text.starts_with("TRYAGAIN") || text.starts_with("NOLOG"))) {
    return result;  // a group is down, or has compacted its log
  } else if (!may_fail && !workload::says_not_executed(text) && !text.starts_with("EXECABORT") &&
             setting_.seen.surprise.empty()) {
    setting_.seen.surprise =
        fmt::format("client {}: {} was answered: {}", number_, in_short(words), text);
  }
  return result;
}

void Talk::attempt(const Pipeline& pipeline, How how, Then then) {
  ask(pipeline, std::move(how), [then = std::move(then)](const Told& last) {
    if (last.ok()) then(last);
  });
}

void Talk::insist(const Pipeline& pipeline, How how, Then then) {
  ask(pipeline, how, [this, pipeline, how, then = std::move(then)](const Told& last) {
    if (!last.ok()) return after(milliseconds(20), [=, this] { insist(pipeline, how, then); });
    if (then) then(last);
  });
}

void Talk::after(Duration pause, std::function<void()> then) {
  ++under_way_;
  simulation_.after(pause, [this, then = std::move(then)] {
    then();
    ended_one();
  });
}

void Talk::wrong(const std::string& what) {
  if (setting_.wrong.empty()) setting_.wrong = fmt::format("{} (client {})", what, number_);
}

std::string Talk::describe() const {
  return fmt::format("client {}, conversation {}: {} at node {}", number_, conversation_,
                     last_asked_, connection_->at());
}

std::optional<std::string> Talk::unfinished() const {
  return done() ? std::nullopt : std::optional(describe() + " waits");
}

std::string Talk::unique() { return fmt::format("{}-{}-{}", number_, conversation_, ++values_); }

std::string tagged(uint64_t tag, std::string_view name) {
  if (tag % shared_tags == tag_without_braces) return fmt::format("{}:{}", shared_tag(tag), name);
  return fmt::format("{{{}}}{}", shared_tag(tag), name);
}

Talk::Words on_tagged(std::string command, uint64_t count, std::string_view name) {
  Talk::Words words{std::move(command)};
  for (uint64_t tag = 0; tag < count; ++tag) words.push_back(tagged(tag, name));
  return words;
}

Talk::Words set_tagged(uint64_t count, std::string_view name, const std::string& value) {
  Talk::Words words{"MSET"};
  for (uint64_t tag = 0; tag < count; ++tag) words.insert(words.end(), {tagged(tag, name), value});
  return words;
}

Talk::Pipeline in_multi(Talk::Pipeline commands) {
  commands.insert(commands.begin(), {"MULTI"});
  commands.push_back({"EXEC"});
  return commands;
}

std::optional<node::BackupPiece> backup_piece_in(const Told& told) {
  if (!told.ok() || told.value.elements.size() != 2) return std::nullopt;
  const auto piece = from_wire<node::BackupPiece>(Payload::copy_of(told.value.elements[0].text));
  return piece ? std::optional(*piece) : std::nullopt;
}

int64_t number_in(const resp::Value& value) {
  int64_t number = 0;
  if (value.kind == resp::Value::Kind::integer) return value.integer;
  return parse_number(value.text, number) ? number : 0;
}

}  // namespace coterie::trial
