// See prepare_plan.h.
#include "coterie/server/shard/router/prepare_plan.h"

#include <algorithm>
#include <map>
#include <utility>

#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/permission.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::shard {

namespace {

// Of one request. A position among a group's commands has 16 bits (state::routed_position_shift).
constexpr size_t prepared_request_bytes_max = 4u << 20, prepared_fragments_max = 65'535;

// Whether its reply stays the same as time passes, for as long as none of its keys or fields expires.
bool is_timeless(const state::CommandView& view) {
  using enum state::Family;
  constexpr state::Family timeless[] = {string,     generic, hash, list,        set,
                                        sorted_set, bitmap,  geo,  hyperloglog, json};
  const state::CommandDefinition& command = *state::command_by_number(view.command());
  if (state::is_publication(command)) return true;
  if (command.reach != state::Reach::keys || command.keys.empty() || command.name_words > 1 ||
      command.has(state::flag_blocking) || command.has(state::flag_refused_in_multi) ||
      std::ranges::count(timeless, command.family) == 0 ||
      command.has(state::trait_depends_on_time))
    return false;
  for (uint32_t i = 2; i < view.argc() && command.has(state::trait_compares_deadlines); ++i) {
    if (state::same_word(view.arg(i), "gt") || state::same_word(view.arg(i), "lt")) return false;
  }
  return true;
}

}  // namespace

class PreparePlan::Builder {
 public:
  Builder(PreparePlan& plan, Routing& routing, bool divides)
      : plan_(plan), routing_(routing), divides_(divides) {}

  // False: it cannot be prepared, and the plan is of no further use.
  bool add(const Request& request) {
    if (!request.may_be_prepared() || request.needs_locks ||
        request.route == Request::Route::transaction ||
        request.bytes.size() > prepared_request_bytes_max)
      return false;
    const state::CommandView view = request.view();
    const bool is_exec = view.command() == state::number::exec;
    ticket_ = request.ticket;
    caller_ = view.caller();
    if (is_exec && !add_guards(view.arg(0))) return false;
    const size_t first = plan_.commands_.size();
    if (divides_) {
      if (!(is_exec ? add_queued(view.arg(1)) : add_divided(view))) return false;
    } else {
      plan_.commands_.push_back({view, plan_.fragments_.size(), 1});
      const GroupId group = request.group(routing_);
      add_fragment(state::is_publication(*request.command) ? publisher(group) : group,
                   view.bytes());
    }
    if (!usable_ || plan_.fragments_.size() > prepared_fragments_max) return false;
    plan_.requests_.push_back(
        {ticket_, is_exec && divides_, first, plan_.commands_.size() - first});
    return true;
  }

 private:
  using Words = std::vector<std::string_view>;

  GroupId publisher(GroupId usual) const {
    return plan_.shares_.empty() ? usual : plan_.shares_[0].group;
  }

  // The control group has slots only while the cluster is first sharded.
  size_t share_of(GroupId group) {
    std::vector<Share>& shares = plan_.shares_;
    const auto found = std::ranges::find(shares, group, &Share::group);
    if (found != shares.end()) return static_cast<size_t>(found - shares.begin());
    usable_ = usable_ && group && group != state::control_group;
    shares.push_back({group});
    return shares.size() - 1;
  }

  void add_fragment(GroupId group, std::string_view bytes) {
    const size_t index = share_of(group);
    Share& share = plan_.shares_[index];
    plan_.fragments_.push_back({index, share.tickets.size()});
    share.commands += bytes;
    share.tickets.push_back(ticket_);
  }

  // Guards are checked before any command runs, so only the first request may have some.
  bool add_guards(std::string_view encoded) {
    const auto guards = state::decode_guards(encoded);
    if (!guards || (!guards->empty() && !plan_.requests_.empty())) return false;
    if (!divides_) return true;
    for (const state::Guard& guard : *guards) {
      const size_t index = share_of(routing_.owner_of_key(guard.key));
      plan_.shares_[index].guards.push_back(guard);
    }
    return true;
  }

  // No command of an indivisible Prepare fails, so ONERROR ROLLBACK has nothing to do.
  bool add_queued(std::string_view commands) {
    for (bool first = true; !commands.empty(); first = false) {
      const auto queued = state::CommandView::check(commands);
      if (!queued || state::command_by_number(queued->command()) == nullptr) return false;
      commands.remove_prefix(queued->size_bytes());
      if (first && queued->command() == state::number::onerror && queued->argc() == 1 &&
          state::same_word(queued->arg(0), "rollback")) {
        plan_.commands_.push_back({*queued});
      } else if (!add_divided(*queued)) {
        return false;
      }
    }
    return !plan_.shares_.empty();
  }

  bool add_divided(const state::CommandView& view) {
    if (!is_timeless(view) || view.argc() == 0) return false;
    const state::CommandDefinition& command = *state::command_by_number(view.command());
    view.args(args_);
    plan_.commands_.push_back({view, plan_.fragments_.size()});
    if (state::is_publication(command)) {
      add_words(publisher(routing_.owner_of_key(args_[0])), args_);
      return true;
    }
    keys_.clear();
    state::add_named_keys(command, args_, keys_);
    if (keys_.empty()) return false;
    const GroupId group = routing_.owner_of_key(keys_[0]);
    if (std::ranges::any_of(keys_, [&](auto key) { return routing_.owner_of_key(key) != group; }))
      return is_permitted(command) && add_by_key(command.split);
    add_words(group, args_);
    return true;
  }

  // Different selectors of a user could allow the fragments of a command that none allows as a whole.
  bool is_permitted(const state::CommandDefinition& command) const {
    const state::StateData& control = routing_.control();
    if (control.users == nullptr) return true;
    const state::Account* account = control.users->find(caller_.user);
    return account != nullptr && state::check_permission(account->rules, state::command_table(),
                                                         command, args_, control.feature_level)
                                     .allowed();
  }

  bool add_by_key(state::Split split) {
    using state::Split;
    const size_t step = split == Split::pairs ? 2 : 1;
    if ((split != Split::sum && split != Split::array && split != Split::pairs) ||
        keys_.size() * step != args_.size())
      return false;
    std::map<GroupId, Words> by_group;
    for (size_t i = 0; i < args_.size(); i += step) {
      const auto own = std::span<const std::string_view>(args_).subspan(i, step);
      const GroupId group = routing_.owner_of_key(own[0]);
      if (split == Split::array) {
        add_words(group, own);
      } else {
        Words& words = by_group[group];
        words.insert(words.end(), own.begin(), own.end());
      }
    }
    for (const auto& [group, words] : by_group) add_words(group, words);
    return true;
  }

  // A fragment of the last command, with these arguments.
  void add_words(GroupId group, std::span<const std::string_view> words) {
    Command& command = plan_.commands_.back();
    PayloadBuilder bytes;
    state::encode_command(bytes, command.view.command(), command.view.db(), words, caller_);
    add_fragment(group, bytes.view());
    ++command.count;
  }

  PreparePlan& plan_;
  Routing& routing_;
  const bool divides_;
  bool usable_ = true;
  node::Ticket ticket_ = 0;  // both of the request that is being added
  state::Caller caller_;
  Words args_, keys_;
};

PreparePlan::PreparePlan(Routing& routing, std::span<const Request* const> requests) {
  const auto build = [&](size_t count, bool divides) {
    shares_.clear();
    fragments_.clear();
    commands_.clear();
    requests_.clear();
    fragments_.reserve(count);
    commands_.reserve(count);
    requests_.reserve(count);
    indivisible_ = divides;
    Builder builder(*this, routing, divides);
    while (requests_.size() < count && builder.add(*requests[requests_.size()])) continue;
    return requests_.size();
  };
  // Whole requests may be of any kind. Once one is divided, all must be timeless.
  const size_t whole = build(requests.size(), false);
  if (whole == requests.size()) return;
  const size_t divided = build(requests.size(), true);
  if (divided < requests.size()) build(std::max(whole, divided), divided > whole);
}

std::vector<GroupId> PreparePlan::participants() const {
  std::vector<GroupId> all;
  all.reserve(shares_.size());
  for (const Share& share : shares_) all.push_back(share.group);
  return all;
}

Reply PreparePlan::reply_of(const Command& command) const {
  if (command.count == 0) return reply_ok();  // ONERROR
  const auto fragments = std::span(fragments_).subspan(command.first, command.count);
  const auto reply_to = [&](const Fragment& one) -> const Reply& {
    return shares_[one.share].replies[one.position];
  };
  if (command.count == 1) return reply_to(fragments[0]);
  const state::Split split = state::command_by_number(command.view.command())->split;
  if (split == state::Split::pairs) return reply_ok();
  if (split == state::Split::sum) {
    int64_t sum = 0;
    for (const Fragment& one : fragments) sum += leading_number(reply_to(one));
    return reply_integer(sum);
  }
  ReplyBuilder all;
  all.array(command.count);
  for (const Fragment& one : fragments) all.raw(after_first_line(reply_to(one)));
  return all.take();
}

std::vector<Reply> PreparePlan::replies() const {
  std::vector<Reply> all;
  all.reserve(requests_.size());
  for (const Planned& request : requests_) {
    if (!request.is_multi) {
      all.push_back(reply_of(commands_[request.first]));
      continue;
    }
    ReplyBuilder array;
    array.array(request.count);
    for (const Command& command : std::span(commands_).subspan(request.first, request.count))
      array.raw(reply_of(command).view());
    all.push_back(array.take());
  }
  return all;
}

// As one call, which has taken as long as its fragments together.
void PreparePlan::add_to_trace(const Command& command, Duration words_from,
                               CallTrace& trace) const {
  if (command.count == 0) return;
  TracedCall call{.command = command.view.command(), .db = command.view.db()};
  for (const Fragment& one : std::span(fragments_).subspan(command.first, command.count)) {
    const CallTrace& own = shares_[one.share].traces[one.position];
    if (own.calls.empty()) continue;  // it was lost with a leader
    trace.user = own.user;
    trace.hits += own.hits;
    trace.misses += own.misses;
    call.spent = call.spent + own.calls[0].spent;
  }
  for (uint32_t i = 0; call.spent >= words_from && i < command.view.argc(); ++i)
    call.words.emplace_back(command.view.arg(i));
  if (!trace.calls.empty()) {
    call.depth = 1;
    trace.calls[0].spent = trace.calls[0].spent + call.spent;
  }
  trace.calls.push_back(std::move(call));
}

void PreparePlan::report(node::ClientSink& clients) const {
  state::Observer* observer = clients.observer();
  state::Activity* activity = clients.key_activity();
  const Duration words_from =
      observer != nullptr ? observer->wants_words_from() : Duration{INT64_MAX};
  for (const Planned& request : requests_) {
    if (!indivisible_) {
      const Fragment& only = fragments_[commands_[request.first].first];
      replay(shares_[only.share].traces[only.position], request.ticket, observer, activity);
      continue;
    }
    CallTrace trace;
    if (request.is_multi) trace.calls.push_back({.command = state::number::exec});
    for (const Command& command : std::span(commands_).subspan(request.first, request.count))
      add_to_trace(command, words_from, trace);
    replay(trace, request.ticket, observer, activity);
  }
}

}  // namespace coterie::shard
