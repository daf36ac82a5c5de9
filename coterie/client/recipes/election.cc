// See election.h.
#include "coterie/client/recipes/election.h"

#include "coterie/client/recipes/reply_shape.h"
#include "coterie/client/recipes/waiting.h"

namespace coterie::recipes {

namespace {

struct Observation {
  std::optional<Leader> leader;
  Duration wait;          // until the leader's lease may have ended
  std::string change_id;  // of the last change

  uint64_t token() const { return leader ? leader->token : 0; }
};

Result<Observation> observe_once(const Object& election, const client::Limit& limit) {
  COTERIE_TRY(reply, with_elements(5, election.call("observe", {}, limit)));
  const std::vector<resp::Value>& fields = reply.elements;
  Observation seen{std::nullopt, milliseconds(fields[3].integer), fields[4].text};
  if (fields[0].integer != 0)
    seen.leader = Leader{static_cast<uint64_t>(fields[0].integer), fields[1].text, fields[2].text};
  return seen;
}

}  // namespace

Result<Term> Election::campaign(std::string_view value, const client::Limit& limit) const {
  COTERIE_TRY(held, enter(value, true, limit));
  return Term(std::move(held));
}

Result<Term> Election::try_campaign(std::string_view value, const client::Limit& limit) const {
  COTERIE_TRY(held, enter(value, false, limit));
  return Term(std::move(held));
}

Result<std::optional<Leader>> Election::leader(const client::Limit& limit) const {
  COTERIE_TRY(state, inspect(limit));
  if (state.holders.empty()) return std::optional<Leader>();
  const Contender& holder = state.holders.front();
  return std::optional(Leader{holder.token, holder.owner, holder.value});
}

Result<std::optional<Leader>> Election::observe(uint64_t known, const client::Limit& limit) const {
  COTERIE_TRY(first, observe_once(object(), limit));
  Result<Observation> seen = std::move(first);
  while (!seen || seen->token() == known) {
    if (seen) {
      COTERIE_CHECK(waiting::next_entry(object().client(), object().key() + ":changes",
                                        seen->change_id, seen->wait, limit));
    } else if (waiting::is_transient(seen.error())) {
      waiting::pause(limit);
    } else {
      return std::unexpected(seen.error());
    }
    if (waiting::is_reached(limit))
      return fail(Fault::timed_out, "no change of leader was seen before the wait ended");
    seen = observe_once(object(), limit);
  }
  return seen->leader;
}

}  // namespace coterie::recipes
