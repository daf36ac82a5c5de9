// An operator's everyday commands. After SAVE, the snapshots of a node must hold what it had applied before. WAIT
// must count no node that lacks the write. A loaded script must be known at all nodes, and take effect once.
// The other commands must only do no harm.
#include <fmt/format.h>

#include "coterie/server/state/scripting/long_scripts.h"
#include "coterie/tools/trial/operations/workloads.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/workload/conversation.h"

namespace coterie::trial {

namespace {

class ChoresWorkload final : public Workload {
 public:
  explicit ChoresWorkload(const GroupReplicas& groups) : groups_(groups) {}

  void converse(Talk& talk) override {
    talk.after(milliseconds(60), [] {});
    const uint64_t what = talk.random().below(12);
    if (talk.plan().shards > 0) use_a_slot_heavily(talk);
    if (what >= 10 && !has_generated_clients(talk.plan())) return run_new_script(talk);
    if (what < 3) return save(talk);
    if (what < 6) return await_replicas(talk);
    if (what < 7)
      return talk.ask({{"COTERIE", "TRANSFER"}},
                      {.elsewhere = true, .may_fail = {"ERR this node does not lead"}}, {});
    const Talk::Words questions[] = {{"INFO", "everything"},       {"COTERIE", "STATUS", "DIGEST"},
                                     {"COTERIE", "SHARD", "LIST"}, {"COTERIE", "MEMBER", "LIST"},
                                     {"PUBSUB", "CHANNELS"},       {"BGSAVE"}};
    talk.ask({questions[talk.random().below(std::size(questions))]},
             {.may_fail = {"ERR Background save already"}}, {});
  }

 private:
  using Applied = std::map<ReplicaId, Index>;

  void each_replica(NodeId node, const std::function<void(const node::Replica&)>& visit) const {
    for (const GroupId group : groups_.held_by(node)) {
      if (const node::Replica* replica = groups_.replica(node, group)) visit(*replica);
    }
  }

  static void use_a_slot_heavily(Talk& talk) {
    Talk::Words words(1'000, tagged(talk.random().below(3), "busy"));
    words[0] = "EXISTS";
    talk.ask({words}, {.elsewhere = true}, {});
  }

  // It takes more steps than the setting allows at once, so it is set aside first.
  void run_new_script(Talk& talk) const {
    const std::string key = tagged(talk.random().below(shared_tags), talk.unique());
    const std::string source =
        "redis.call('INCR', KEYS[1]) for i = 1, 200000 do end return redis.call('GETDEL', KEYS[1]) "
        "--" +
        key;
    talk.attempt({{"CONFIG", "SET", "script-steps-at-once", "100000"}, {"SCRIPT", "LOAD", source}},
                 [this, &talk, key](const Told& loaded) {
                   talk.ask(
                       {{"EVALSHA", loaded.value.text, "1", key}},
                       {.elsewhere = true, .may_fail = {"NOSCRIPT", state::script_killed_error}},
                       [this, &talk](const Told& told) { judge_script(talk, told); });
                 });
  }

  // A sharded node that has lost the control group cannot learn of new scripts, and has its client send them.
  void judge_script(Talk& talk, const Told& told) const {
    const std::string& text = told.value.text;
    if (told.ok() && text != "1") talk.wrong("a long script has taken effect twice");
    if (!told.failed() || !told.value.is_error() || workload::says_not_executed(text)) return;
    if (talk.plan().kills && text.starts_with(state::script_killed_error)) return;
    bool lacks_control = false;
    for (NodeId node(1); node.value <= talk.plan().nodes; ++node.value) {
      const node::Replica* control = groups_.replica(node, state::control_group);
      lacks_control |= control != nullptr && !control->leader();
    }
    if (!text.starts_with("NOSCRIPT") || talk.plan().shards == 0 || !lacks_control)
      talk.wrong("EVALSHA of a loaded script is answered: " + text);
  }

  void save(Talk& talk) const {
    Applied before;
    for (NodeId node(1); node.value <= talk.plan().nodes; ++node.value)
      each_replica(node, [&](const node::Replica& one) {
        before[one.raft().replica()] = one.state().applied();
      });
    talk.attempt(
        {{"SAVE"}}, {.may_fail = errors_of_save(talk.plan())}, [this, &talk, before](const Told&) {
          each_replica(talk.asked(), [&](const node::Replica& one) {
            const auto applied = before.find(one.raft().replica());
            if (applied != before.end() && one.raft().snapshot().index < applied->second)
              talk.wrong(fmt::format("SAVE is answered, and no snapshot of node {} has entry {}",
                                     talk.asked(), applied->second));
          });
        });
  }

  // The write is behind the entry that was committed last. With shards its group may change meanwhile.
  void await_replicas(Talk& talk) const {
    const auto leader = groups_.leader_of(state::control_group);
    const Index before = leader && talk.plan().shards == 0
                             ? groups_.replica(*leader, state::control_group)->raft().commit()
                             : Index();
    const std::string others = std::to_string(talk.plan().nodes - 1);
    const Talk::Words wait = talk.random().chance(0.5) ? Talk::Words{"WAIT", others, "40"}
                                                       : Talk::Words{"WAITAOF", "1", others, "40"};
    talk.ask_all(
        {{"SET", "awaited", talk.unique()}, wait}, {},
        [this, &talk, before](const std::vector<Told>& all) {
          if (!all[0].ok() || !all[1].ok()) return;
          const resp::Value& reply = all[1].value;
          int64_t unexplained = (reply.elements.empty() ? reply : reply.elements.back()).integer;
          for (NodeId node(1); node.value <= talk.plan().nodes; ++node.value) {
            const node::Replica* replica = groups_.replica(node, state::control_group);
            const bool has_restarted = replica == nullptr || !replica->freshness().complete_at;
            if (node != talk.asked() && (has_restarted || replica->raft().last_index() > before))
              --unexplained;
          }
          if (unexplained > 0) talk.wrong("WAIT counts a node that lacks the write");
        });
  }

  const GroupReplicas& groups_;
};

}  // namespace

std::unique_ptr<Workload> chores_workload(const GroupReplicas& groups) {
  return std::make_unique<ChoresWorkload>(groups);
}

}  // namespace coterie::trial
