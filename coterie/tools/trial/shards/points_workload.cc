// A client writes one marker after the other into different groups, while a point for a backup is taken.
// The logs up to that point must hold a prefix of the markers, with all that were acknowledged before.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/node/messages/backup_piece.h"
#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

class PointsWorkload final : public Workload {
 public:
  void converse(Talk& talk) override {
    talk.after(milliseconds(200),
               [] {});  // frequent points would leave the other clients little time
    talk.ask({{"COTERIE", "BACKUP", "LOG", "0"}}, [&talk](const Told& told) {
      const auto about = backup_piece_in(told);
      if (!about || !about->has_points) return;
      take_point(talk, [&talk](const node::Point& first) {
        const auto round = std::make_shared<Round>(Round{first});
        write(talk, round);
        talk.after(milliseconds(talk.random().between(0, 40)),
                   [&talk, round] { end(talk, round); });
      });
    });
  }

 private:
  static constexpr size_t markers_max = 12;

  struct Round {
    node::Point read;  // up to here
    node::Point end = {};
    std::vector<std::string> markers = {};
    size_t acknowledged = 0, required = 0;
    std::string logs = {};
  };
  using SharedRound = std::shared_ptr<Round>;

  static void take_point(Talk& talk, const std::function<void(const node::Point&)>& then) {
    talk.ask({{"COTERIE", "BACKUP", "POINT"}}, {.same_connection = true}, [then](const Told& told) {
      if (const auto about = backup_piece_in(told)) then(about->point);
    });
  }

  static void write(Talk& talk, const SharedRound& round) {
    if (round->markers.size() == markers_max || !round->end.empty()) return;
    const std::string marker =
        round->markers.emplace_back(fmt::format("<marker {}>", talk.unique()));
    const std::string key = tagged(talk.random().below(shared_tags), "marker");
    talk.ask({{"SET", key, marker}}, {.elsewhere = true}, [&talk, round](const Told& told) {
      if (!told.ok() || told.value.is_error()) return;
      ++round->acknowledged;
      write(talk, round);
    });
  }

  static void end(Talk& talk, const SharedRound& round) {
    round->required = round->acknowledged;
    take_point(talk, [&talk, round](const node::Point& point) {
      round->end = point;
      const auto is_same = [](const node::GroupPosition& one, const node::GroupPosition& other) {
        return one.group == other.group && one.identity == other.identity;
      };
      if (std::ranges::equal(round->read, point, is_same)) read_logs(talk, round, 0);
    });
  }

  static void read_logs(Talk& talk, const SharedRound& round, size_t place) {
    if (place == round->end.size()) return judge(talk, *round);
    const Index first = round->read[place].position.index.next(),
                last = round->end[place].position.index;
    if (first > last.next()) return talk.wrong("a later point has an earlier entry");
    if (first > last) return read_logs(talk, round, place + 1);
    const Talk::Words request{"COTERIE",
                              "BACKUP",
                              "GROUPLOG",
                              std::to_string(round->end[place].group.value),
                              std::to_string(first.value),
                              std::to_string(last.value)};
    talk.ask({request}, {.same_connection = true}, [&talk, round, place](const Told& told) {
      if (!backup_piece_in(told) || told.value.elements[1].text.empty()) return;
      round->logs += told.value.elements[1].text;
      Index& index = round->read[place].position.index;
      for (Payload rest = Payload::copy_of(told.value.elements[1].text); !rest.empty();) {
        const Result<Entry> entry = Entry::from_bytes(rest);
        index = index.next();
        if (!entry || entry->index != index) return talk.wrong("GROUPLOG sends another entry");
        rest = rest.slice(entry->bytes.size(), rest.size() - entry->bytes.size());
      }
      read_logs(talk, round, place);
    });
  }

  static void judge(Talk& talk, const Round& round) {
    const auto is_logged = [&](const std::string& marker) { return round.logs.contains(marker); };
    const auto missing = std::ranges::find_if_not(round.markers, is_logged);
    if (static_cast<size_t>(missing - round.markers.begin()) < round.required)
      return talk.wrong(fmt::format("a point lacks the acknowledged write of {}", *missing));
    if (std::any_of(missing, round.markers.end(), is_logged))
      talk.wrong(fmt::format("a point lacks {}, but has a later write", *missing));
  }
};

}  // namespace

std::unique_ptr<Workload> points_workload() { return std::make_unique<PointsWorkload>(); }

}  // namespace coterie::trial
