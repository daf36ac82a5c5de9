// See member.h.
#include "coterie/server/connection/commands/member.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/node/messages/roster.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

std::string_view member_role(const node::MemberStatus& member, NodeId leader) {
  if (member.node == leader) return "leader";
  if (member.witness) return "witness";
  if (member.voter) return "voter";
  if (member.standby) return "standby";
  return member.read_replica ? "read-replica" : "learner";
}

std::string_view member_state(const node::MemberStatus& member) {
  if (member.awaited) return "awaited";
  if (!member.connected || member.silent) return "down";
  return member.diverged ? "diverged" : "up";
}

Outcome list_members(LocalCall& call) {
  const node::NodeStatus status = call.services.view().status();
  ReplyBuilder& reply = call.reply;
  const auto voters = std::ranges::count(status.members, true, &node::MemberStatus::voter);
  reply.map(6);
  reply_field(reply, "cluster", status.cluster);
  reply_field(reply, "version", status.roster_version);
  reply_field(reply, "leader", status.leader.value);
  reply_field(reply, "majority", voters / 2 + 1);
  reply_field(reply, "commit", status.commit.value);
  reply.bulk("members");
  reply.array(status.members.size());
  for (const node::MemberStatus& member : status.members) {
    reply.map(7);
    reply_field(reply, "node", member.node.value);
    reply_field(reply, "role", member_role(member, status.leader));
    reply_field(reply, "votes", member.voter ? 1 : 0);
    reply_field(reply, "state", member_state(member));
    reply_field(reply, "log", (member.node == status.node ? status.commit : member.reported).value);
    reply_field(reply, "peer", member.peer_address);
    reply_field(reply, "resp", member.resp_address);
  }
  return Outcome::done;
}

// The error is a whole reply's text.
Result<node::MemberChange> parse_member_change(Words words) {
  using enum node::MemberChange::Kind;
  const auto wrong = [](std::string why) { return fail(Fault::invalid, "ERR " + why); };
  node::MemberChange change;
  if (same_word(words[0], "remove")) {
    change.kind = remove;
  } else if (same_word(words[0], "promote")) {
    change.kind = promote;
  } else if (same_word(words[0], "update")) {
    change.kind = update;
  } else if (!same_word(words[0], "add")) {
    return wrong("COTERIE MEMBER takes LIST, ADD, REMOVE, PROMOTE or UPDATE");
  }
  const size_t options_at = change.kind == add || change.kind == update ? 3 : 2;
  if (words.size() < options_at)
    return wrong("wrong number of arguments for 'coterie|member' command");
  const auto id = state::parse_integer(words[1]);
  if (!id || *id < 1 || static_cast<uint64_t>(*id) > node::node_id_max)
    return wrong(fmt::format("a node is a number from 1 to {}", node::node_id_max));
  change.node = NodeId(static_cast<uint64_t>(*id));
  if (options_at == 3) {
    if (const auto valid = node::check_peer_address(words[2]); !valid)
      return wrong(valid.error().message);
    change.address = words[2];
  }
  for (const std::string_view option : words.subspan(options_at)) {
    const bool takes_kind = change.kind == add && !change.dry_run;
    if (takes_kind && same_word(option, "readreplica") && !change.witness) {
      change.read_replica = true;
    } else if (takes_kind && same_word(option, "witness") && !change.read_replica) {
      change.witness = true;
    } else if (same_word(option, "dryrun")) {
      change.dry_run = true;
    } else {
      return fail(Fault::invalid, std::string(syntax_error));
    }
  }
  return change;
}

}  // namespace

Outcome run_coterie_member(LocalCall& call) {
  if (same_word(call.words[2], "list"))
    return call.words.size() == 3 ? list_members(call) : call.refuse(syntax_error);
  const Result<node::MemberChange> change = parse_member_change(call.words.subspan(2));
  if (!change) return call.refuse(change.error().message);
  if (call.client.pipeline().waiting()) return Outcome::held;
  node::Ticket ticket = 0;
  node::Shards* shards = call.services.administration().shards();
  if (shards != nullptr && change->kind == node::MemberChange::Kind::remove)
    ticket = shards->vacate(change->node, change->dry_run);
  if (ticket == 0) ticket = call.services.administration().change_members(*change);
  if (ticket == 0) return call.refuse("LOADING not executed: this node is in no cluster yet");
  call.client.pipeline().answer_later(ticket);
  return Outcome::done;
}

}  // namespace coterie::server
