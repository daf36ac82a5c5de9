// See nodes.h.
#include "coterie/course/labs/06-cap/nodes.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/course/lab_runner/nodes.h"

namespace coterie::labs::split {

namespace {

// What Raft says, for those who do not know it yet; its own names are seen on a click.
std::string plainly(const picture::Message& message) {
  const bool no = message.text.find("refused") != std::string::npos;
  const std::pair<std::string_view, std::string_view> words[] = {
      {"pre-vote request", "may I lead?"}, {"pre-vote reply", no ? "no" : "yes"},
      {"vote request", "vote for me"},     {"vote reply", no ? "no" : "yes"},
      {"append", "for the log"},           {"append reply", no ? "no" : "have it"},
      {"read index", "still so?"},         {"read index reply", no ? "no" : "yes"},
      {"forward", "for the leader"}};
  for (const auto& [kind, plain] : words)
    if (message.kind == kind) return std::string(plain);
  return message.kind;
}

// Nodes also ask for themselves whether they are up to date, with no customer waiting.
bool idle(const picture::Message& message, const picture::Run& run) {
  if (!message.kind.starts_with("read index")) return false;
  return std::none_of(run.operations.begin(), run.operations.end(),
                      [&message](const picture::ClientOperation& one) {
                        return (message.from == one.node || message.to == one.node) &&
                               message.sent_ns >= one.operation.called_ns &&
                               message.sent_ns <= one.operation.returned_ns;
                      });
}

class Nodes final : public Store {
 public:
  explicit Nodes(const NodesOptions& options)
      : own_memory_(options.own_memory),
        nodes_({.seed = options.seed, .leader = options.leader, .watched = options.watched}),
        began_(nodes_.now()) {
    if (options.watched) look_around();
  }

  Instant now() const override { return nodes_.now(); }
  void after(Duration delay, std::function<void()> action) override {
    nodes_.world().after(delay, std::move(action));
  }
  void run_for(Duration how_long) override { nodes_.world().run_for(how_long); }
  void block(NodeId from, NodeId to) override { nodes_.world().block(from, to); }
  void heal() override { nodes_.world().heal(); }

  void look(NodeId office, Heard heard) override {
    nodes_.ask(
        office, {"GET", "seat"},
        [heard = std::move(heard)](const lab::Reply& reply) { heard(reply.outcome, reply.text); },
        own_memory_);
  }
  void book(NodeId office, const std::string& customer, Heard heard) override {
    nodes_.ask(office, {"SET", "seat", customer, "NX"},
               [customer, heard = std::move(heard)](const lab::Reply& reply) {
                 heard(reply.outcome, reply.text == "OK" ? customer : "");
               });
  }

  picture::Run finish(std::vector<picture::ClientOperation> operations,
                      picture::Verdict verdict) override {
    picture::Run run = nodes_.finish(std::move(operations), std::move(verdict));
    for (picture::Node& node : run.nodes) node.name = office_name(NodeId(node.id));
    run.commits.clear();  // the log's own numbers are another lab's subject
    leave_out(run, "heartbeats, and the nodes' own requests",
              [&run](const picture::Message& one) { return one.routine || idle(one, run); });
    for (picture::Message& one : run.messages) one.text = plainly(one);
    run.standings = with_seats(run.standings);
    return run;
  }

 private:
  struct Sight {  // from then on
    Duration at;
    NodeId office;
    std::string owner;
  };

  // Whose seat it is by each replica, over and over.
  void look_around() {
    constexpr Duration often = milliseconds(5);
    for (const NodeId office : {office_a, office_b, office_c}) {
      std::string owner = nodes_.held(office, "seat");
      if (owner == owners_[office]) continue;
      owners_[office] = owner;
      sights_.push_back({nodes_.now() - began_, office, std::move(owner)});
    }
    nodes_.world().after(often, [this] { look_around(); });
  }

  // What each node took itself for, and beside it whose seat it holds.
  std::vector<picture::Standing> with_seats(const std::vector<picture::Standing>& standings) const {
    using Role = picture::Standing::Role;
    std::vector<picture::Standing> all;
    for (const picture::Standing& one : standings) {
      const std::string role = one.role == Role::leader ? "leads, "
                               : one.leader == 0        ? "hears no majority, "
                                                        : "";
      const auto add = [&](const std::string& owner, int64_t from_ns, int64_t to_ns) {
        if (from_ns >= to_ns) return;
        const std::string text = role + seat_text(owner);
        picture::Standing* last = all.empty() ? nullptr : &all.back();
        if (last != nullptr && last->node == one.node && last->text == text)
          last->span.end_ns = to_ns;
        else
          all.push_back({one.node, {from_ns, to_ns}, Role::other, seat_colour(owner), 0, text});
      };
      std::string owner;
      int64_t since_ns = one.span.start_ns;
      for (const Sight& sight : sights_) {
        if (sight.office.value != one.node || sight.at.ns >= one.span.end_ns) continue;
        add(owner, since_ns, sight.at.ns);
        owner = sight.owner;
        since_ns = std::max(since_ns, sight.at.ns);
      }
      add(owner, since_ns, one.span.end_ns);
    }
    return all;
  }

  bool own_memory_;
  lab::Nodes nodes_;
  Instant began_;
  std::map<NodeId, std::string> owners_;  // as last seen
  std::vector<Sight> sights_;             // in the order of time
};

}  // namespace

std::unique_ptr<Store> make_nodes(const NodesOptions& options) {
  return std::make_unique<Nodes>(options);
}

}  // namespace coterie::labs::split
