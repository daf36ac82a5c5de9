// See shard_link.h.
#include "cli/operate/shard_link.h"

#include <algorithm>
#include <sstream>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/login_flags.h"
#include "cli/operate/diagnosis.h"
#include "cli/operate/json_fields.h"
#include "coterie/base/text/readable.h"

namespace coterie::cli {

namespace {

constexpr Duration shard_retry_patience = seconds(3);  // an election is over by then

// These throw for a reply of another form.
std::string shard_text(const boost::json::value& value) { return std::string(value.as_string()); }

auto shard_counts(const char* first, const char* second) {
  return [=](const boost::json::value& json) {
    return std::pair(json_count(json.at(first)), json_count(json.at(second)));
  };
}

ListedPrefix listed_prefix(const boost::json::value& json) {
  return {shard_text(json.at("prefix")), shard_text(json.at("state")), json_count(json.at("slot")),
          json_count(json.at("group"))};
}

ListedGroup listed_group(const boost::json::value& json) {
  return {json_count(json.at("id")),
          json_count(json.at("leader")),
          json_count(json.at("copies")),
          json_count(json.at("slot_count")),
          json_count(json.at("keys")),
          json_count(json.at("bytes")),
          shard_text(json.at("slots")),
          json_list(json.at("members"), json_count),
          json_list(json.at("zones"), shard_text),
          json.at("pinned_only").as_bool(),
          json.at("leaving").as_bool(),
          json_count(json.at("load")),
          json_list(json.at("busy_slots"), shard_counts("slot", "load")),
          json.as_object().contains("witness") ? json_count(json.at("witness")) : 0};
}

std::string planned_group_step(const boost::json::value& json) {
  const uint64_t id = json_count(json.at("id"));
  const std::vector<uint64_t> nodes = json_list(json.at("nodes"), json_count);
  const std::vector<uint64_t> before = json_list(json.at("nodes_before"), json_count);
  if (json.at("added").as_bool())
    return fmt::format("add group {} on the nodes {}", id, fmt::join(nodes, ", "));
  if (nodes == before) return fmt::format("remove group {}", id);
  if (std::ranges::is_permutation(nodes, before))
    return fmt::format("let node {} lead group {}", nodes.front(), id);
  return fmt::format("move group {} from the nodes {} to the nodes {}", id, fmt::join(before, ", "),
                     fmt::join(nodes, ", "));
}

std::string planned_move_step(const boost::json::value& json) {
  const uint64_t slots = json_count(json.at("slot_count"));
  return fmt::format("move {} slot{} (about {}) from group {} to group {}", slots,
                     slots == 1 ? "" : "s", size_in_words(json_count(json.at("bytes"))),
                     json_count(json.at("from")), json_count(json.at("to")));
}

std::unexpected<Error> malformed_shard_reply() {
  return fail(Fault::corrupt, "the node's reply to COTERIE SHARD is malformed");
}

Result<ShardList> parse_shard_list(const std::string& text) {
  try {
    const boost::json::value json = boost::json::parse(text);
    const auto pin = [](const boost::json::value& one) {
      return std::pair(shard_text(one.at("tag")), json_count(one.at("group")));
    };
    return ShardList{text,
                     json.at("sharded").as_bool(),
                     json.at("settled").as_bool(),
                     json_count(json.at("version")),
                     json_count(json.at("rate")),
                     json_count(json.at("slots_planned")),
                     json_list(json.at("groups"), listed_group),
                     json_list(json.at("pins"), pin),
                     shard_text(json.at("cause")),
                     json_list(json.at("pending"), shard_text),
                     json_list(json.at("problems"), shard_text),
                     json_list(json.at("prefixes"), listed_prefix)};
  } catch (const std::exception&) {
    return malformed_shard_reply();
  }
}

}  // namespace

bool ListedGroup::has_slots(uint64_t first, uint64_t last) const {
  std::istringstream ranges(slots);
  for (uint64_t from = 0; ranges >> from; ranges.ignore()) {
    uint64_t to = from;
    if (ranges.peek() == '-') ranges.ignore() >> to;
    if (from <= first && first <= to) first = to + 1;
  }
  return first > last;
}

uint64_t ShardList::count(bool pinned_only) const {
  return static_cast<uint64_t>(std::ranges::count_if(groups, [&](const ListedGroup& group) {
    return !group.leaving && group.pinned_only == pinned_only;
  }));
}

std::string ShardList::waits_for() const {
  std::string line =
      pending.empty() ? "the node that was asked has not caught up" : pending.front();
  return problems.empty() ? line : line + "; " + problems.front();
}

Result<std::string> ShardLink::ask(const std::vector<std::string>& words, Duration keep_trying,
                                   uint64_t version) const {
  client::Command command{"COTERIE", "SHARD"};
  command.insert(command.end(), words.begin(), words.end());
  const auto passes_on = [version](const resp::Value& reply) {
    if (reply.is_error()) return !reply.text.starts_with("ERR ") && !reply.text.starts_with("NO");
    return version != 0 && parse_shard_list(reply.text).value_or(ShardList{}).version < version;
  };
  const auto with_advice = [](const Error& error) {
    return fail(error.fault, error.message + login_advice(error));
  };
  const Result<client::NodeReply> reply =
      client_.ask(command, {.keep_trying = keep_trying, .passes_on = passes_on});
  if (!reply) return with_advice(reply.error());
  if (!reply->value.is_error()) return reply->value.text;
  const std::string text = readable(reply->value.text, 2'000);
  if (text.starts_with("ERR unknown")) {
    return fail(Fault::invalid, fmt::format("the server at {} has no COTERIE SHARD: it is not "
                                            "Coterie, or an older version",
                                            reply->node.address()));
  }
  if (text.starts_with("ERR ")) return fail(Fault::invalid, text.substr(4));
  if (text.starts_with("NO")) return with_advice({Fault::refused, text});
  return fail(text.starts_with("UNKNOWN") ? Fault::outcome_unknown : Fault::timed_out, text);
}

Result<ShardList> ShardLink::list(uint64_t version) const {
  COTERIE_TRY(text, ask({"LIST"}, {}, version));
  return parse_shard_list(text);
}

std::vector<PrefixProposal> ShardLink::proposals() const {
  return ask_for_proposals(client_, shard_retry_patience).value_or(std::vector<PrefixProposal>());
}

Result<ShardPlan> ShardLink::change(const std::vector<std::string>& words) const {
  COTERIE_TRY(text, ask(words, shard_retry_patience));
  try {
    const boost::json::value json = boost::json::parse(text);
    ShardPlan plan{text,
                   json.at("changed").as_bool(),
                   json_count(json.at("version")),
                   json_list(json.at("groups"), planned_group_step),
                   json_list(json.at("reasons"), shard_text),
                   json_list(json.at("planned"), shard_counts("id", "slot_count"))};
    plan.steps.append_range(json_list(json.at("moves"), planned_move_step));
    return plan;
  } catch (const std::exception&) {
    return malformed_shard_reply();
  }
}

}  // namespace coterie::cli
