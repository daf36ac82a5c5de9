// Once COTERIE ERASE has answered OK, no file of any node may show a value that was deleted before it was sent.
// That includes the removed files that a loss of power could bring back. When all is healed, it must succeed.
#include <fmt/format.h>

#include "coterie/tools/trial/operations/workloads.h"

namespace coterie::trial {

namespace {

class ErasuresWorkload final : public Workload {
 public:
  explicit ErasuresWorkload(sim::Simulation& simulation) : simulation_(simulation) {}

  void converse(Talk& talk) override {
    talk.after(milliseconds(100), [] {});
    talk.random().chance(0.15) ? erase(talk, false) : write_and_delete(talk);
  }

  void close(Talk& talk) override { erase(talk, true); }

 private:
  struct Usage {
    Talk::Pipeline writes, deletion;
  };

  static Usage draw_usage(Talk& talk, const std::string& key, const std::string& value) {
    const std::string other(300, 'o');
    const Usage all[] = {{{{"SET", key, value}}, {{"DEL", key}}},
                         {{{"SET", key, value}}, {{"GETDEL", key}}},
                         {{{"SET", key, value}}, {{"SET", key, other, "GET"}}},
                         {{{"SET", key, value}}, {{"PEXPIREAT", key, "1"}}},
                         {{{"RPUSH", key, value, other}}, {{"LREM", key, "0", value}}},
                         {{{"RPUSH", key, value}}, {{"BLPOP", key, "0.01"}}},
                         {{{"HSET", key, "a", value, "b", other}}, {{"HDEL", key, "a"}}},
                         {{{"ZADD", key, "1", value, "1", other}}, {{"ZREM", key, value}}},
                         {{{"XADD", key, "1-1", "a", other}, {"XADD", key, "1-2", "a", value}},
                          {{"XDEL", key, "1-2"}}}};
    return all[talk.random().below(std::size(all))];
  }

  // A write whose outcome is unknown could still take effect after its deletion.
  void write_and_delete(Talk& talk) {
    const std::string name = talk.unique();
    const std::string marker = fmt::format("<secret {}>", name);
    Usage usage = draw_usage(talk, tagged(talk.random().below(shared_tags), "erased:" + name),
                             marker + std::string(talk.random().below(2) * 300, 's'));
    if (talk.random().chance(0.3)) usage.writes.push_back({"SAVE"});
    const Duration pause = milliseconds(talk.random().between(0, 150));
    talk.ask_all(usage.writes, {.may_fail = errors_of_save(talk.plan())},
                 [=, this, &talk](const std::vector<Told>& all) {
                   if (!std::ranges::all_of(all, &Told::ok)) return;
                   talk.after(pause, [=, this, &talk] {
                     talk.ask(usage.deletion, {.elsewhere = true}, [=, this](const Told& told) {
                       // Another client may have swapped the databases.
                       const resp::Value& reply = told.value;
                       if (told.ok() &&
                           (reply.integer > 0 || !reply.text.empty() || !reply.elements.empty()))
                         deleted_.push_back(marker);
                     });
                   });
                 });
  }

  void erase(Talk& talk, bool insists) const {
    const Talk::Pipeline command{{"COTERIE", "ERASE"}};
    const auto judge = [this, &talk, count = deleted_.size()](const Told& told) {
      for (NodeId node(1); told.ok() && node.value <= talk.plan().nodes; ++node.value)
        search(talk, node, std::span(deleted_).first(count));
    };
    // Some node does not answer, or the asked one has not caught up.
    const Talk::How how{.endless = insists,
                        .may_fail = {"ERR node ", "ERR deleted data can be erased"}};
    insists ? talk.insist(command, how, judge) : talk.ask(command, how, judge);
  }

  void search(Talk& talk, NodeId node, std::span<const std::string> markers) const {
    const sim::SimDisk& disk = simulation_.disk(node);
    auto files = disk.removed_files();
    for (const std::string& name : disk.names()) files.emplace_back(name, disk.content(name));
    for (const auto& [name, content] : files) {
      for (const std::string& marker : markers) {
        if (content.find(marker) == std::string::npos) continue;
        return talk.wrong(
            fmt::format("the erasure is done, but {} of node {} holds {}", name, node, marker));
      }
    }
  }

  sim::Simulation& simulation_;
  std::vector<std::string> deleted_;  // how those values begin
};

}  // namespace

std::unique_ptr<Workload> erasures_workload(sim::Simulation& simulation) {
  return std::make_unique<ErasuresWorkload>(simulation);
}

}  // namespace coterie::trial
