// A client takes snapshots and points for backups, while its second connection raises counters in all groups
// together. Each snapshot must hold the state that its group's log leads to. The states of a backup or a point
// must have each slot once, and equal counters that include all earlier writes.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/server/node/messages/backup_groups.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/tools/trial/operations/workloads.h"
#include "coterie/tools/trial/plan/plan_generated.h"

namespace coterie::trial {

namespace {

class BackupsWorkload final : public Workload {
 public:
  explicit BackupsWorkload(WatchedGroups& watched) : watched_(watched) {
    watched.control().oracle.follow_entries([this](const Oracle& oracle) {
      parts_[&oracle].push_back(part_of(oracle.state().data()));
    });
  }

  void converse(Talk& talk) override {
    talk.after(milliseconds(150), [] {});  // a sharded backup holds up all other clients
    const auto backup = std::make_shared<Backup>();
    count(talk, backup, talk.random().between(1, 6));
    talk.after(milliseconds(talk.random().between(0, 60)), [=, this, &talk] {
      backup->acknowledged = acknowledged_;
      backup->committed = control().invariants.committed();
      talk.plan().shard_first&& talk.random().chance(0.6) ? take_point(talk, backup)
                                                          : read_snapshot(talk, backup, "SNAPSHOT");
    });
  }
  void close(Talk& talk) override { converse(talk); }

 private:
  struct Backup {
    int64_t acknowledged = 0;  // before it began
    Index committed;           // likewise, in the control group
    std::optional<node::BackupPiece> first;
    std::map<GroupId, std::string> snapshots;
  };
  struct Part {  // what one group has after an entry
    state::SlotSet slots;
    std::array<int64_t, shared_tags> counters = {};
  };
  using SharedBackup = std::shared_ptr<Backup>;

  const WatchedGroups::Checks& control() const { return *watched_.find(state::control_group, {}); }

  // Generated commands may delete the counters.
  void count(Talk& talk, const SharedBackup& backup, int64_t left) {
    if (left == 0 || backup->first || has_generated_clients(talk.plan())) return;
    Talk::Pipeline increments;
    for (uint64_t tag = 0; tag < shared_tags; ++tag)
      increments.push_back({"INCR", tagged(tag, "backed-up")});
    talk.attempt(in_multi(increments), {.elsewhere = true}, [=, this, &talk](const Told& told) {
      acknowledged_ = std::max(acknowledged_, told.value.elements.at(0).integer);
      count(talk, backup, left - 1);
    });
  }

  static Part part_of(const state::StateData& data) {
    Part part{data.shard != nullptr ? data.shard->owned : ~state::SlotSet()};
    for (uint64_t tag = 0; tag < shared_tags; ++tag) {
      const std::string key = tagged(tag, "backed-up");
      if (const state::Record* record = data.keyspace.find(0, state::KeyPlace(key), data.now_ms))
        part.counters[tag] = std::stoll(std::string(record->value.string()));
    }
    return part;
  }

  void take_point(Talk& talk, const SharedBackup& backup) {
    talk.ask(
        {{"COTERIE", "BACKUP", "LOG", "0"}, {"COTERIE", "BACKUP", "POINT"}},
        {.may_fail = {"ERR this request is for a sharded", "ERR this connection reads no backup"}},
        [=, this, &talk](const Told& told) {
          backup->first = backup_piece_in(told);
          if (!backup->first) return;
          if (const std::string reason = judge(*backup); !reason.empty())
            talk.wrong("a point " + reason);
        });
  }

  void read_snapshot(Talk& talk, const SharedBackup& backup, const std::string& word) {
    talk.ask({{"COTERIE", "BACKUP", word}}, {.same_connection = backup->first.has_value()},
             [=, this, &talk](const Told& told) {
               const auto about = backup_piece_in(told);
               if (!about) return;
               const std::string& data = told.value.elements[1].text;
               if (!about->sharded) {
                 backup->snapshots[state::control_group] += data;
               } else if (backup->first && !data.empty()) {
                 const auto piece = from_wire<node::GroupPiece>(Payload::copy_of(data));
                 if (!piece) return talk.wrong("a piece of a backup is malformed");
                 backup->snapshots[piece->group] += piece->data.view();
               }
               if (!backup->first) backup->first = about;
               if (!about->last) return read_snapshot(talk, backup, "NEXT");
               if (!about->sharded)
                 backup->first->point = {{state::control_group, {}, about->position}};
               if (const std::string reason = judge(*backup); !reason.empty())
                 return talk.wrong("a backup " + reason);
               if (!about->sharded)
                 talk.after(milliseconds(150),
                            [=, this, &talk] { read_log(talk, about->position.index.next()); });
             });
  }

  static bool holds_state(std::string_view snapshot, const Oracle& oracle, Index index) {
    state::SnapshotLoader loader;
    const Result<void> fed = loader.feed(snapshot);
    const Result<state::State> state = loader.finish();
    return fed && state && state->applied() == index && oracle.leads_to(*state);
  }

  // What is wrong; empty: nothing.
  std::string judge(Backup& backup) const {
    Part all;
    for (const auto& [group, identity, position] : backup.first->point) {
      const WatchedGroups::Checks* checks = watched_.find(group, identity);
      if (checks == nullptr || !position.index || position.index > checks->oracle.state().applied())
        return fmt::format("names no committed entry of group {}", group);
      if (group == state::control_group && position.index < backup.committed)
        return "lacks committed entries";
      if (!backup.snapshots.empty() &&
          !holds_state(backup.snapshots[group], checks->oracle, position.index))
        return fmt::format("of group {} does not hold the state at its index", group);
      const Part& part = parts_.at(&checks->oracle)[position.index.value - 1];
      if ((all.slots & part.slots).any()) return "has a slot in two groups";
      all.slots |= part.slots;
      std::ranges::transform(all.counters, part.counters, all.counters.begin(), std::plus());
    }
    if (!all.slots.all()) return "lacks slots";
    const auto [least, most] = std::ranges::minmax(all.counters);
    if (least != most) return "holds a part of a transaction";
    return least < backup.acknowledged ? "lacks an acknowledged write" : "";
  }

  void read_log(Talk& talk, Index first) {
    talk.ask({{"COTERIE", "BACKUP", "LOG", std::to_string(first.value)}},
             [this, &talk, first, committed = control().invariants.committed()](const Told& told) {
               const auto about = backup_piece_in(told);
               if (!about) return;
               Index next = first;
               for (Payload rest = Payload::copy_of(told.value.elements[1].text); !rest.empty();
                    next = next.next()) {
                 const Result<Entry> entry = Entry::from_bytes(rest);
                 if (!entry || entry->index != next ||
                     entry->term != control().invariants.committed_term(next))
                   return talk.wrong(fmt::format(
                       "a backup gets another entry than the committed entry {}", next));
                 rest = rest.slice(entry->bytes.size(), rest.size() - entry->bytes.size());
               }
               if (about->last && next <= committed)
                 talk.wrong("the log of a backup lacks committed entries");
             });
  }

  const WatchedGroups& watched_;
  std::map<const Oracle*, std::vector<Part>> parts_;  // from the first entry on
  int64_t acknowledged_ = 0;
};

}  // namespace

std::unique_ptr<Workload> backups_workload(WatchedGroups& watched) {
  return std::make_unique<BackupsWorkload>(watched);
}

}  // namespace coterie::trial
