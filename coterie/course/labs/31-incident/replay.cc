// See replay.h.
#include "coterie/course/labs/31-incident/replay.h"

#include <algorithm>
#include <array>

#include "coterie/base/random.h"
#include "coterie/tools/picture/layout.h"

namespace coterie::labs::outage_2018 {

namespace {

using enum Site;
constexpr Instant never = Instant::never();

// A log entry; its place among all of them is its value.
struct Batch {
  Site client = east;
  uint64_t writes = 0;  // 0: it is sent to measure a time
  Instant sent = {};
  Instant confirmed = never;                              // when the client hears it
  std::array<Instant, 3> stored = {never, never, never};  // by site

  bool only_at(Site site, Instant when) const {
    const auto has = [&](Instant since) { return since <= when; };
    return has(confirmed) && has(stored[static_cast<size_t>(site)]) &&
           std::count_if(stored.begin(), stored.end(), has) == 1;
  }
};

class Clients {
 public:
  Clients(const Deployment& deployment, const Script& script, picture::RunRecorder* diagram)
      : deployment_(deployment),
        script_(script),
        random_(deployment.seed),
        database_(make_database(
            deployment,
            {[this](Site site, uint64_t value) { note_stored(site, value); },
             [this](Site site, uint64_t value) { note_confirmed(site, value); }, diagram})),
        // At any moment between two heartbeats.
        cut_at_(Instant() + seconds(1) + lead_in +
                Duration{random_.between(0, deployment.timeout.ns / 10)}),
        healed_at_(cut_at_ + script.partition) {}

  // Up to the end of the aftermath.
  void play() {
    write_during(cut_at_ - lead_in, lead_in);
    write_during(cut_at_, std::min(script_.writes_on, script_.partition));
    write_during(healed_at_, aftermath);
    database_->run_to(cut_at_);
    database_->cut_off_east(true);
    probe_from_outside();
    database_->run_to(healed_at_);
    database_->cut_off_east(false);
    database_->run_to(healed_at_ + aftermath);
  }

  Replay finish() {
    while (back_at_ == never || !database_->primary())
      database_->run_to(database_->now() + seconds(1));
    const size_t last = batches_.size();
    while (batches_.size() == last || batches_.back().confirmed == never) {
      send(east, 0);
      database_->run_to(database_->now() + seconds(1));
    }
    Replay result;
    result.away = back_at_ - cut_at_;
    result.write_before = batches_.front().confirmed - batches_.front().sent;
    result.write_after = batches_.back().confirmed - batches_.back().sent;
    const std::set<uint64_t> kept = database_->values(last_confirmer_);
    for (size_t value = 0; value < batches_.size(); ++value)
      if (batches_[value].confirmed != never && !kept.contains(value))
        result.missing += batches_[value].writes;
    for (Instant when = cut_at_ - lead_in; when <= healed_at_ + aftermath;
         when = when + seconds(1)) {
      Replay::Moment moment{(when - cut_at_).seconds()};
      for (const Batch& batch : batches_) {
        if (batch.only_at(east, when)) moment.only_east += batch.writes;
        if (batch.only_at(west, when)) moment.only_west += batch.writes;
      }
      result.moments.push_back(moment);
    }
    return result;
  }

  Instant cut_at() const { return cut_at_; }

 private:
  void write_during(Instant from, Duration length) {
    for (Duration begin; begin < length; begin = begin + script_.batch) {
      const Duration span = std::min(script_.batch, length - begin);
      uint64_t writes = 0;
      double left = script_.rate * span.seconds();
      while ((left -= random_.exponential(1)) > 0) writes += 1;
      database_->at(from + begin + span / 2, [this, writes] { send(east, writes); });
    }
  }

  void probe_from_outside() {
    if (back_at_ != never) return;
    send(west, 0);
    database_->at(database_->now() + probe_interval(deployment_.timeout),
                  [this] { probe_from_outside(); });
  }

  // To the primary; in the partition to the one on the client's side, if there is one.
  void send(Site client, uint64_t writes) {
    const Instant now = database_->now();
    const bool cut = now >= cut_at_ && now < healed_at_;
    const std::optional<Site> target = cut && client == east ? east : database_->primary();
    if (!target || (cut && client != east && target == east)) return;
    database_->at(
        now + deployment_.delay(client, *target),
        [this, site = *target, value = batches_.size()] { database_->write(site, value); });
    batches_.push_back({client, writes, now});
  }

  void note_stored(Site site, uint64_t value) {
    Instant& since = batches_[static_cast<size_t>(value)].stored[static_cast<size_t>(site)];
    since = std::min(since, database_->now());
  }

  void note_confirmed(Site site, uint64_t value) {
    Batch& batch = batches_[static_cast<size_t>(value)];
    batch.confirmed =
        std::min(batch.confirmed, database_->now() + deployment_.delay(site, batch.client));
    if (batch.client != east) back_at_ = std::min(back_at_, batch.confirmed);
    last_confirmer_ = site;
  }

  Deployment deployment_;
  Script script_;
  Random random_;
  std::unique_ptr<Database> database_;
  Instant cut_at_, healed_at_, back_at_ = never;
  std::vector<Batch> batches_;
  Site last_confirmer_ = east;
};

}  // namespace

Replay replay(const Deployment& deployment, const Script& script) {
  Clients clients(deployment, script, nullptr);
  clients.play();
  return clients.finish();
}

picture::Run draw_replay(const Deployment& deployment, const Script& script) {
  picture::RunRecorder recorder(picture::RecorderOptions{.from = Instant() + seconds(1)});
  Clients clients(deployment, script, &recorder);
  clients.play();
  picture::Run run = recorder.finish(clients.cut_at() + script.partition + aftermath);
  if (deployment.design == Design::raft) {
    run.nodes = {{1, "East"}, {3, "cloud"}, {2, "West"}};
  } else {
    run.nodes = {{1, "East data"},
                 {3, "East voter"},
                 {5, "cloud voter"},
                 {4, "West voter"},
                 {2, "West data"}};
  }
  std::erase_if(run.messages, [](const picture::Message& message) {
    return message.from != 1 && message.fate != picture::Message::Fate::delivered;
  });
  run.omissions = {{"heartbeats, answers, and what is sent to East in vain", 0}};
  run.span.start_ns = (clients.cut_at() - lead_in).ns;
  picture::begin_at_zero(run);
  return run;
}

}  // namespace coterie::labs::outage_2018
