// See bounded_reads.h.
#include "coterie/server/connection/clients/bounded_reads.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {

constexpr size_t token_part_digits = 16, token_separator_at = 32;
constexpr size_t token_head_size = token_separator_at + 1 + token_part_digits;
constexpr std::string_view token_end = "-z";

// "-group.index" for each, and then the end.
std::optional<node::GroupIndexes> parse_group_indexes(std::string_view text) {
  const auto take_number = [&](char sign, uint64_t& value) {
    if (!text.starts_with(sign)) return false;
    const auto [end, error] =
        std::from_chars(text.data() + 1, text.data() + text.size(), value, 16);
    text.remove_prefix(static_cast<size_t>(end - text.data()));
    return error == std::errc();
  };
  node::GroupIndexes indexes;
  while (text != token_end) {
    GroupId group;
    Index index;
    if (!take_number('-', group.value) || !take_number('.', index.value) ||
        indexes.size() == ReadToken::groups_max || !indexes.emplace(group, index).second)
      return std::nullopt;
  }
  return indexes;
}

}  // namespace

std::string ReadToken::text() const {
  std::string text = fmt::format("{}-{:016x}", cluster.text(), index.value);
  if (!groups) return text;
  for (const auto& [group, reached] : *groups)
    text += fmt::format("-{:x}.{:x}", group.value, reached.value);
  return text.append(token_end);
}

std::optional<ReadToken> ReadToken::parse(std::string_view text) {
  if (text.size() < token_head_size || text[token_separator_at] != '-') return std::nullopt;
  const auto read_part = [&](size_t at, uint64_t& value) {
    const char* end = text.data() + at + token_part_digits;
    return std::from_chars(text.data() + at, end, value, 16).ptr == end;
  };
  ReadToken token;
  token.groups = parse_group_indexes(text.substr(token_head_size));
  if (!token.groups && text.size() > token_head_size) return std::nullopt;
  if (read_part(0, token.cluster.high) && read_part(token_part_digits, token.cluster.low) &&
      read_part(token_separator_at + 1, token.index.value))
    return token;
  return std::nullopt;
}

ReadBounds BoundedReads::bounds_of(const Client& client) const {
  return client.info().bounded_reads ? readers_.at(client.info().id).bounds : ReadBounds();
}

void BoundedReads::set_bounds(Client& client, const ReadBounds& bounds) {
  readers_[client.info().id] = {bounds, std::nullopt, false};
  client.info().bounded_reads = std::make_shared<const ReadBounds>(bounds);
}

void BoundedReads::forget(Client& client) {
  ClientInfo& info = client.info();
  if (!info.bounded_reads) return;
  readers_.erase(info.id);
  waiting_.erase(info.id);
  held_.erase(info.id);
  info.bounded_reads = nullptr;
}

// The reads of a pipeline share one time, so one read index serves them all, and they share a timeout.
void BoundedReads::on_input(const Client& client) {
  Reader& reader = readers_.at(client.info().id);
  reader.newer_input = holds(client.info().id);
  if (!reader.newer_input) reader.asked.reset();
}

void BoundedReads::command_done(Client& client) {
  if (held_.empty() || held_.erase(client.info().id) == 0) return;
  waiting_.erase(client.info().id);
  Reader& reader = readers_.at(client.info().id);
  if (std::exchange(reader.newer_input, false)) reader.asked.reset();
}

BoundedReads::Finding BoundedReads::examine(const Reader& reader) const {
  const node::NodeView& view = context_.view();
  const ReadBounds& bounds = reader.bounds;
  const std::optional<Duration> staleness = staleness_at(*reader.asked, view.freshness());
  const bool behind = view.summary().applied < bounds.after;
  const bool too_stale = bounds.staleness && (!staleness || *staleness > *bounds.staleness);
  if (!behind && !too_stale) return Finding::serve;
  // A token names a committed entry, and the node has all that were committed when it was given.
  if (behind && staleness == Duration()) return Finding::false_token;
  if (view.now().monotonic - reader.asked->monotonic < bounds.timeout) return Finding::wait;
  return behind ? Finding::behind_token : Finding::too_stale;
}

std::string BoundedReads::refusal(Finding finding, const Reader& reader) const {
  if (finding == Finding::false_token)
    return "BADTOKEN not executed: the read token names a write that this cluster does not have";
  const std::string what = finding == Finding::behind_token
                               ? "has not applied the writes of the read token"
                               : fmt::format("cannot prove that it is at most {} ms behind",
                                             reader.bounds.staleness->ms());
  return fmt::format("STALE not executed: after {} ms, node {} {}. Ask another node",
                     reader.bounds.timeout.ms(), context_.node(), what);
}

std::optional<Outcome> BoundedReads::stop_read(Client& client) {
  ClientInfo& info = client.info();
  if (!info.bounded_reads || !info.stale_reads) return std::nullopt;
  Reader& reader = readers_.at(info.id);
  if (!reader.asked) reader.asked = context_.view().now();
  const Finding finding = examine(reader);
  if (finding == Finding::wait) {
    client.wait_for(Wait::catch_up);
    held_.insert(info.id);
    waiting_.insert(info.id);
    want_refresh();
    return Outcome::held;
  }
  if (const auto bound = reader.bounds.staleness) {
    // In good time, so that a busy reader never waits.
    const auto staleness = staleness_at(*reader.asked, context_.view().freshness());
    if (!staleness || *staleness > *bound / 2) want_refresh();
  }
  if (finding == Finding::serve) return std::nullopt;
  client.pipeline().answer(reply_error(refusal(finding, reader)));
  if (finding == Finding::false_token) {
    // It must not spoil a pooled connection for good. Linearizable reads keep every promise.
    reader.bounds.after = {};
    info.stale_reads = false;
  }
  return Outcome::done;
}

void BoundedReads::want_refresh() {
  if (refresh_ != 0 || std::exchange(refresh_wanted_, true)) return;
  context_.want_turn();
}

void BoundedReads::turn() {
  if (!std::exchange(refresh_wanted_, false) || refresh_ != 0) return;
  refresh_ = context_.gateway().read({}, *state::command_by_number(state::number::revisions), 0,
                                     state::catch_up_keys, false, {});
}

// Some may have come after it began.
void BoundedReads::on_reply(node::Ticket ticket, const Reply& reply) {
  if (ticket != refresh_) return;
  refresh_ = 0;
  const auto still_waits = [this](ClientId id) {
    return examine(readers_.at(id)) == Finding::wait;
  };
  if (!is_error(reply) && std::ranges::any_of(waiting_, still_waits)) want_refresh();
}

// A client stays in held_ until its read is examined again, which may be turns later.
void BoundedReads::resume_waiting() {
  std::erase_if(waiting_, [this](ClientId id) {
    if (examine(readers_.at(id)) == Finding::wait) return false;
    scheduler_.schedule(*clients_.find(id));
    return true;
  });
}

}  // namespace coterie::server
