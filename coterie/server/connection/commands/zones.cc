// See zones.h.
#include "coterie/server/connection/commands/zones.h"

#include <algorithm>
#include <memory>
#include <set>

#include <fmt/format.h>

#include "coterie/server/connection/clients/bounded_reads.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/commands/status_json.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/connection/topology/drain.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

constexpr std::string_view no_cluster_yet_error =
    "LOADING not executed: this node is not in a cluster yet";

Result<int64_t> parse_bounded(std::string_view option, std::string_view text, int64_t most,
                              std::string_view unit) {
  const int64_t value = state::parse_integer(text).value_or(-1);
  if (value >= 0 && value <= most) return value;
  return fail(Fault::invalid, fmt::format("ERR {} takes 0 to {} {}", option, most, unit));
}

// --- Drains.

// The error for both DRAIN and UNDRAIN; empty: there is none.
std::string drain_change_error(const LocalCall& call) {
  if (const auto valid = state::check_drain_target(call.words[2]); !valid)
    return "ERR " + valid.error().message;
  return call.services.view().catalog() == nullptr ? std::string(no_cluster_yet_error) : "";
}

// REQUIRES: `target` is well-formed
std::string drain_target_error(const node::NodeStatus& status, std::string_view target) {
  bool found = false, voter_left = false;
  std::set<std::string_view> zones;
  for (const node::MemberStatus& member : status.members) {
    const bool meant = member.zone == target || std::to_string(member.node.value) == target;
    found |= meant;
    voter_left |= (member.voter || member.standby) && !member.witness && !meant && !member.draining;
    if (!member.zone.empty()) zones.insert(member.zone);
  }
  if (found && voter_left) return {};
  if (found) return fmt::format("ERR draining {} would leave no voter to lead the cluster", target);
  if (state::parse_integer(target)) return fmt::format("ERR node {} is not a member", target);
  if (zones.empty()) return fmt::format("ERR no node is in zone {}: none has a --zone", target);
  return fmt::format("ERR no node is known to be in zone {}: the zones are {}", target,
                     fmt::join(zones, ", "));
}

Outcome ask_to_change_drains(LocalCall& call, Words args, std::unique_ptr<ReplyPlan> plan) {
  Pipeline& pipeline = call.client.pipeline();
  pipeline.ask_log(*state::command_by_number(state::change_drains_number), 0, args,
                   std::move(plan));
  pipeline.hold_what_follows();
  return Outcome::done;
}

// --- Reads.

void cover_token(ReadBounds& bounds, const ReadToken& token) {
  bounds.after = std::max(bounds.after, token.index);
  node::GroupIndexes& all = bounds.after_in_groups;
  if (token.groups) {
    for (const auto& [group, index] : *token.groups) all[group] = std::max(all[group], index);
  }
  bounds.lacks_groups |= !token.groups || all.size() > ReadToken::groups_max;
  if (bounds.lacks_groups) all.clear();
}

Result<ReadToken> token_of_cluster(const node::NodeView& view, std::string_view text) {
  const auto token = ReadToken::parse(text);
  if (!token)
    return fail(Fault::invalid, "BADTOKEN this is no read token: COTERIE READTOKEN gives one");
  if (view.catalog() == nullptr) return fail(Fault::refused, std::string(no_cluster_yet_error));
  if (token->cluster == view.cluster()) return *token;
  return fail(Fault::invalid,
              "BADTOKEN the read token is from another cluster, or from before a restore");
}

Result<ReadBounds> changed_bounds(ReadBounds bounds, const node::NodeView& view, Words args) {
  if (args.size() % 2 != 0) return fail(Fault::invalid, std::string(syntax_error));
  for (size_t i = 0; i < args.size(); i += 2) {
    if (same_word(args[i], "maxstale")) {
      COTERIE_TRY(
          ms, parse_bounded("MAXSTALE", args[i + 1], ReadBounds::staleness_ms_max, "milliseconds"));
      bounds.staleness = milliseconds(ms);
    } else if (same_word(args[i], "timeout")) {
      COTERIE_TRY(
          ms, parse_bounded("TIMEOUT", args[i + 1], ReadBounds::timeout_ms_max, "milliseconds"));
      bounds.timeout = milliseconds(ms);
    } else if (same_word(args[i], "after")) {
      COTERIE_TRY(token, token_of_cluster(view, args[i + 1]));
      cover_token(bounds, token);
    } else {
      return fail(Fault::invalid, std::string(syntax_error));
    }
  }
  return bounds;
}

}  // namespace

Outcome run_coterie_drain(LocalCall& call) {
  const Words words = call.words;
  const bool has_grace = words.size() == 5 && same_word(words[3], "grace");
  if (words.size() != 3 && !has_grace) return call.refuse(syntax_error);
  const Result<int64_t> grace =
      has_grace ? parse_bounded("GRACE", words[4], state::drain_grace_seconds_max, "seconds")
                : Result<int64_t>(Drain::usual_grace_seconds);
  if (!grace) return call.refuse(grace.error().message);
  if (call.client.pipeline().waiting()) return Outcome::held;
  const node::NodeStatus status = call.services.view().status();
  std::string error = drain_change_error(call);
  if (error.empty()) error = drain_target_error(status, words[2]);
  if (!error.empty()) return call.refuse(error);
  const std::string grace_text = std::to_string(*grace);
  const std::string_view args[] = {"drain", status.cluster, words[2], grace_text};
  FunctionPlan plan{[](Reply answer) { return is_error(answer) ? std::move(answer) : reply_ok(); }};
  return ask_to_change_drains(call, args, std::make_unique<ReplyPlan>(std::move(plan)));
}

Outcome run_coterie_undrain(LocalCall& call) {
  if (call.client.pipeline().waiting()) return Outcome::held;
  if (const std::string error = drain_change_error(call); !error.empty()) return call.refuse(error);
  const std::string cluster = call.services.view().cluster().text();
  const std::string_view args[] = {"undrain", cluster, call.words[2]};
  return ask_to_change_drains(call, args, nullptr);
}

Outcome run_coterie_drains(LocalCall& call) {
  const node::NodeStatus status = call.services.view().status();
  const state::Drains& drains = call.services.cluster_settings().drains;
  return call.bulk(drains_json(status, drains, call.services.view().leader(),
                               call.services.administration().shards()));
}

// Reads that were pipelined behind a refused one must not be served stale.
Outcome run_coterie_readonly(LocalCall& call) {
  BoundedReads& reads = call.services.bounded_reads();
  const Result<ReadBounds> bounds =
      changed_bounds(reads.bounds_of(call.client), call.services.view(), call.words.subspan(2));
  call.client.info().stale_reads = bounds.has_value();
  if (!bounds) return call.refuse(bounds.error().message);
  reads.set_bounds(call.client, *bounds);
  return call.ok();
}

// A command is answered from this node's state, so what is applied here covers all earlier replies.
Outcome run_coterie_readtoken(LocalCall& call) {
  if (!call.in_transaction && call.client.pipeline().waiting()) return Outcome::held;
  const node::NodeView& view = call.services.view();
  const node::Catalog* state = view.catalog();
  if (state == nullptr) return call.refuse(no_cluster_yet_error);
  ReadBounds bounds = call.services.bounded_reads().bounds_of(call.client);
  cover_token(bounds,
              {view.cluster(), view.summary().applied, call.services.gateway().group_indexes()});
  ReadToken token{view.cluster(), bounds.after};
  if (!bounds.lacks_groups) token.groups = std::move(bounds.after_in_groups);
  return call.bulk(token.text());
}

std::string zone_info(const node::NodeStatus& status) {
  std::string text;
  if (!status.zone.empty()) text += fmt::format("zone:{}\r\n", status.zone);
  if (!status.preferred_zone.empty())
    text += fmt::format("preferred_zone:{}\r\n", status.preferred_zone);
  if (status.draining) text += "draining:1\r\n";
  for (const node::MemberStatus& member : status.members) {
    if (member.zone.empty() && !member.draining) continue;
    text += fmt::format("site{}:zone={},draining={},frame_bytes={},frame_bytes_sent={}\r\n",
                        member.node, member.zone, member.draining ? 1 : 0, member.frame_bytes,
                        member.frame_bytes_sent);
  }
  return text;
}

}  // namespace coterie::server
