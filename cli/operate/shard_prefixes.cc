// See shard_prefixes.h.
#include "cli/operate/shard_prefixes.h"

#include <array>
#include <cstdio>

#include <boost/json.hpp>
#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/state/format/slot.h"

namespace coterie::cli {

namespace {

constexpr int answer_patience_s = 30;

// In a script or a pipeline, another process leads the terminal's foreground.
bool was_typed_at_terminal() {
  return ::isatty(STDOUT_FILENO) != 0 && ::tcgetpgrp(STDIN_FILENO) == ::getpid();
}

// Deployment tools allocate terminals too, and never answer.
bool user_wants_rules() {
  fmt::print("Add these prefix rules first? Without an answer, it is no after {} s. [y/N] ",
             answer_patience_s);
  std::fflush(stdout);
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  std::array<char, 256> line{};
  if (system_call([&] { return ::poll(&input, 1, answer_patience_s * 1'000); }) > 0 &&
      system_call([&] { return ::read(STDIN_FILENO, line.data(), line.size()); }) > 0)
    return line[0] == 'y' || line[0] == 'Y';
  fmt::print("\n");
  return false;
}

}  // namespace

std::string prefix_step(std::string_view prefix, bool adds, bool is_sharded) {
  const std::string keys = fmt::format("the keys with the prefix '{}'", readable(prefix));
  const char* when = is_sharded ? "" : " when the cluster is sharded";
  if (!adds) return fmt::format("spread {} over all slots{}", keys, when);
  return fmt::format("gather {} in slot {}{}", keys, state::key_slot(prefix), when);
}

std::string OfferedPrefixes::added_to(std::string_view plan_json) const {
  boost::json::array listed;
  for (const PrefixProposal& one : proposals) {
    listed.push_back(
        boost::json::object{{"prefix", one.prefix}, {"share", one.share}, {"added", accepted}});
  }
  return fmt::format(R"({},"proposed_prefixes":{}}})", plan_json.substr(0, plan_json.rfind('}')),
                     boost::json::serialize(listed));
}

Result<OfferedPrefixes> offer_prefix_rules(const ShardLink& link, const PrefixOffer& offer,
                                           std::vector<std::string> add) {
  OfferedPrefixes offered{offer.choice == "ignore" ? std::vector<PrefixProposal>()
                                                   : link.proposals()};
  if (offered.proposals.empty()) return offered;
  add.emplace_back("DRYRUN");
  COTERIE_CHECK(link.change(add));
  if (!offer.json) {
    fmt::print("These keys are used together, which is slow if they lie in several groups:\n");
    for (const PrefixProposal& one : offered.proposals)
      fmt::print("  {}* in {}\n", one.prefix, one.share_in_words());
  }
  offered.accepted = offer.choice == "add" || (!offer.json && !offer.dry_run &&
                                               was_typed_at_terminal() && user_wants_rules());
  if (!offered.accepted && !offer.json)
    fmt::print("To keep each prefix in one group, give --prefixes add, or run at any time:\n");
  for (const PrefixProposal& one : offered.proposals) {
    if (offered.accepted && !offer.dry_run)
      COTERIE_CHECK(link.change({"prefix", "add", one.prefix}));
    if (offer.json) continue;
    if (offered.accepted) {
      fmt::print("{}{}\n", offer.dry_run ? "would " : "", prefix_step(one.prefix, true, true));
    } else {
      fmt::print("  {}\n", one.command());
    }
  }
  offered.accepted = offered.accepted && !offer.dry_run;
  return offered;
}

}  // namespace coterie::cli
