// See other_nodes.h.
#include "coterie/server/connection/services/other_nodes.h"

#include <algorithm>
#include <set>

#include "coterie/server/resp/value.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/glob.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::server {

using resp::Value;
using Values = std::vector<Value>;

struct Merge {
  const Subscriptions& subscriptions;
  const Value& own;
  const Values& others;
  ReplyBuilder& out;
};

enum class Purpose : uint8_t {
  report,  // an error of any node is the reply
  act,     // not within MULTI: the others would act though EXEC fails
};

// Of the nodes whose answers are missing, the one that matters most.
enum class Missing : uint8_t { none, down, late, unasked };

namespace {

constexpr Duration answer_timeout = seconds(1), unblocking_timeout = seconds(5);

// Faces bytes from a peer. `signer` gets the node whose number follows the value, if one does.
Value parse(std::string_view resp3, NodeId* signer = nullptr) {
  resp::ReplyParser parser;
  parser.feed(resp3);
  auto value = parser.next();
  if (signer != nullptr) {
    if (const auto node = parser.next(); node && *node)
      *signer = NodeId(static_cast<uint64_t>((*node)->integer));
  }
  if (value && *value) return **std::move(value);
  return {Value::Kind::error, 0, "ERR the answer of a node is malformed or too large", {}};
}

Value too_many_questions() {
  return {Value::Kind::error,
          0,
          "ERR a transaction can ask the other nodes at most " +
              std::to_string(questions_per_transaction_max) +
              " different things: send this command outside of it",
          {}};
}

int64_t count_in(const Value& value) { return std::clamp<int64_t>(value.integer, 0, INT32_MAX); }

void add_numbers(const Merge& merge) {
  int64_t sum = merge.own.integer;
  for (const Value& other : merge.others) sum += count_in(other);
  merge.out.integer(sum);
}

// Channel, count, channel, count ...
void add_counts(const Merge& merge) {
  const Values& own = merge.own.elements;
  merge.out.array(own.size());
  for (size_t i = 1; i < own.size(); i += 2) {
    int64_t sum = own[i].integer;
    for (const Value& other : merge.others)
      sum += i < other.elements.size() ? count_in(other.elements[i]) : 0;
    merge.out.bulk(own[i - 1].text);
    merge.out.integer(sum);
  }
}

std::set<std::string_view> names_in(const Values& lists) {
  std::set<std::string_view> names;
  for (const Value& list : lists) {
    for (const Value& name : list.elements) names.insert(name.text);
  }
  return names;
}

void join_names(const Merge& merge) {
  std::set<std::string_view> names = names_in(merge.others);
  for (const Value& name : merge.own.elements) names.insert(name.text);
  merge.out.array(names.size());
  for (std::string_view name : names) merge.out.bulk(name);
}

// A pattern with subscribers on several nodes counts once, so the others answer with their names.
void list_patterns(const Subscriptions& subscriptions, LocalCall& call) {
  const auto& patterns = subscriptions.of(Subscription::pattern);
  call.reply.array(patterns.size());
  for (const auto& [pattern, clients] : patterns) call.reply.bulk(pattern);
}

void count_patterns(const Merge& merge) {
  const auto& here = merge.subscriptions.of(Subscription::pattern);
  auto count = static_cast<int64_t>(here.size());
  for (std::string_view pattern : names_in(merge.others)) count += here.contains(pattern) ? 0 : 1;
  merge.out.integer(count);
}

void join_lines(const Merge& merge) {
  std::string text = merge.own.text;
  for (const Value& other : merge.others) text += other.text;
  merge.out.raw(resp::reply_text(text).view());
}

// Of what only some nodes can do: how often it was done, or OK if it was, or this node's error.
void join_outcomes(const Merge& merge) {
  if (merge.own.kind == Value::Kind::integer) return add_numbers(merge);
  const auto done = [](const Value& value) { return value.kind == Value::Kind::simple; };
  if (done(merge.own) || std::any_of(merge.others.begin(), merge.others.end(), done))
    return merge.out.simple("OK");
  merge.out.error(merge.own.text);
}

// What a node would answer, from its replicated counts.
template <Subscription kind>
Value counted_names(const state::SessionSubscribers& counts,
                    const std::vector<std::string>& words) {
  Value names;
  counts.visit(0, [&](const state::SessionSubscribers::Count& count) {
    if (count.kind == kind &&
        (words.size() < 3 || state::glob_matches(words[2], count.name.view())))
      names.elements.emplace_back().text = count.name.view();
    return true;
  });
  return names;
}

template <Subscription kind>
Value counted_clients(const state::SessionSubscribers& counts,
                      const std::vector<std::string>& words) {
  Value pairs;
  for (size_t i = 2; i < words.size(); ++i) {
    pairs.elements.emplace_back();  // add_counts() takes the names from this node's reply
    pairs.elements.emplace_back().integer = counts.clients(kind, words[i]);
  }
  return pairs;
}

// Of CLIENT KILL or UNBLOCK: whether only one node can have such clients.
bool names_one_node(const auto& words) {
  for (size_t i = 2; i + 1 < words.size(); i += 2) {
    if (same_word(words[i], "id") || same_word(words[i], "addr") || same_word(words[i], "laddr"))
      return true;
  }
  return words.size() == 3 || same_word(words[1], "unblock");
}

// CLIENT KILL TYPE normal is how one node is emptied of its clients: it stays on that node. So does
// CLIENT KILL USER default while there are no users, since it then names all clients.
bool kill_names_its_target(const KnownUsers& users, Words words) {
  for (size_t i = 2; i + 1 < words.size(); i += 2) {
    if (same_word(words[i], "user") && (words[i + 1] != "default" || users.any())) return true;
  }
  return names_one_node(words);
}

}  // namespace

struct MergeRule {
  Purpose purpose;
  void (*merge)(const Merge&);
  // On the other nodes. nullptr: the command's function.
  void (*answer)(const Subscriptions&, LocalCall&) = nullptr;
  Value (*counted)(const state::SessionSubscribers&, const std::vector<std::string>&) = nullptr;
  // Whether the others are asked. nullptr: always.
  bool (*leaves_node)(const KnownUsers&, Words) = nullptr;
  bool misses_answers = false;  // the reply may be untrue without one of them

  bool asks_others(const KnownUsers& users, Words words) const {
    return leaves_node == nullptr || leaves_node(users, words);
  }
};

namespace merge_rules {
using enum Subscription;
const MergeRule channels{Purpose::report, join_names, nullptr, counted_names<channel>};
const MergeRule shard_channels{Purpose::report, join_names, nullptr, counted_names<shard_channel>};
const MergeRule subscribers{Purpose::report, add_counts, nullptr, counted_clients<channel>};
const MergeRule shard_subscribers{Purpose::report, add_counts, nullptr,
                                  counted_clients<shard_channel>};
const MergeRule patterns{Purpose::report, count_patterns, list_patterns, counted_names<pattern>};
const MergeRule lines{.purpose = Purpose::report, .merge = join_lines, .misses_answers = true};
const MergeRule outcomes{Purpose::act, join_outcomes};
const MergeRule unblocks{.purpose = Purpose::act, .merge = join_outcomes, .misses_answers = true};
const MergeRule kills{Purpose::act, join_outcomes, nullptr, nullptr, kill_names_its_target, true};
const MergeRule inquiries{Purpose::act, nullptr, nullptr, nullptr,
                          [](const KnownUsers&, Words) { return false; }};
}  // namespace merge_rules

namespace {

OtherNodes::ReplyId next_reply_of(const Client& client) {
  return {client.info().id, client.pipeline().replies().end_sequence()};
}

// nullptr: the command concerns only the node that is asked.
const MergeRule* rule_of(const state::CommandDefinition& command, const ClientInfo& asker) {
  if (command.at_cluster_port == state::AtClusterPort::own_share && asker.direct) return nullptr;
  if (command.has(state::flag_pubsub) && asker.counts_at_primary()) return nullptr;
  if (is_local(command)) return local_part(command).merge_rule;
  return kills_scripts(command) ? &merge_rules::outcomes : nullptr;
}

}  // namespace

struct OtherNodes::Question {
  const MergeRule* rule = nullptr;
  std::vector<std::string> words;
  std::vector<ReplyId> waiting = {};
  Values answers = {};
  ClientId inquirer = 0;  // of inquire(), whose questions have no rule
  std::optional<Instant> answered_at = {};
  size_t in_touch = 0, asked = 0;  // other nodes, when it was asked
  Missing missing = Missing::none;

  void note_missing_nodes(const NodeContext& context) {
    if (!rule->misses_answers || answers.size() + 1 >= context.nodes()) return;
    // A process that is frozen keeps its links.
    const auto speaking = static_cast<size_t>(std::ranges::count_if(
        context.view().status().members,
        [&](const node::MemberStatus& one) { return one.node != context.node() && !one.silent; }));
    const size_t running =
        std::min({in_touch, context.administration().others_in_touch({}), speaking});
    // A node that got an order may have carried it out before its link broke.
    const size_t owed = rule->purpose == Purpose::act ? std::max(running, asked) : running;
    missing = answers.size() < owed ? Missing::late : Missing::down;
  }

  // Empty: the missing answers could not change the reply.
  std::string_view incompleteness(const Value& own) const {
    if (missing == Missing::none || (own.is_error() && own.text != no_such_client_error)) return {};
    const bool acts = rule->purpose == Purpose::act, is_for_one = acts && names_one_node(words);
    const auto done = [](const Value& one) {
      return one.kind == Value::Kind::simple || one.integer > 0;
    };
    if (is_for_one && (done(own) || std::ranges::any_of(answers, done))) return {};
    if (missing == Missing::unasked)
      return "ERR inside MULTI this reaches only the clients of this node: send it outside";
    if (acts && !is_for_one) {
      return "ERR a node has not answered, and may still have clients of this user. The others "
             "have closed theirs. Repeat this when that node is back, or use ACL DELUSER";
    }
    return missing == Missing::late
               ? "TRYAGAIN a node has not answered in time, so nothing is known of its clients"
               : "";
  }

  // A node that is linked to this one and has not answered is busy, and its subscribers are there.
  void stand_in_for_busy_nodes(const NodeContext& context, const std::set<NodeId>& answered) {
    const node::Catalog* state = context.view().catalog();
    if (rule->counted == nullptr || state == nullptr || answered.size() + 1 >= context.nodes())
      return;
    const auto& counts = state->subscriber_counts().by_session();
    for (const node::MemberStatus& member : context.view().status().members) {
      if (member.node == context.node() || !member.connected || answered.contains(member.node))
        continue;
      for (const SessionId session : state->sessions_of(member.node)) {
        if (const auto found = counts.find(session); found != counts.end())
          answers.push_back(rule->counted(found->second, words));
      }
    }
  }

  void merge(const Subscriptions& subscriptions, std::string_view own_reply,
             ReplyBuilder& out) const {
    if (state::has_failed(own_reply) && rule->purpose != Purpose::act) return out.raw(own_reply);
    const Value own = parse(own_reply);
    if (const std::string_view error = incompleteness(own); !error.empty()) return out.error(error);
    if (rule->purpose == Purpose::report) {
      if (own.is_error()) return out.error(own.text);
      for (const Value& answer : answers) {
        if (answer.is_error()) return out.error(answer.text);
      }
    }
    rule->merge({subscriptions, own, answers, out});
  }
};

void OtherNodes::add(ReplyId id, size_t place, const MergeRule* rule,
                     std::vector<std::string> words) {
  auto found = of_this_turn_.find(words);
  if (found == of_this_turn_.end()) {
    const node::Ticket ticket = context_.administration().ask_others(words, answer_timeout);
    auto question = std::make_shared<Question>(Question{rule, words});
    question->in_touch = context_.administration().others_in_touch({});
    question->asked = context_.administration().others_in_touch(answer_timeout);
    if (ticket == 0) {
      question->note_missing_nodes(context_);
      question->stand_in_for_busy_nodes(context_, {});
      if (!question->answers.empty() || question->missing != Missing::none)
        owed_[id].questions.emplace_back(place, question);
      return;
    }
    open_[ticket] = std::move(question);
    found = of_this_turn_.emplace(std::move(words), open_[ticket]).first;
  }
  Owed& owed = owed_[id];
  owed.questions.emplace_back(place, found->second);
  ++owed.unanswered;
  found->second->waiting.push_back(id);
  // Of two clients that kill the same third, one has done it.
  if (found->second->rule->purpose == Purpose::act) of_this_turn_.erase(found);
}

void OtherNodes::answer(Client& client, const state::CommandDefinition& command, Words words,
                        Reply own) {
  const MergeRule* rule = context_.nodes() == 1 ? nullptr : rule_of(command, client.info());
  if (rule != nullptr && rule->asks_others(known_users_, words))
    add(next_reply_of(client), 0, rule, {words.begin(), words.end()});
  answer_when_complete(client, std::move(own));
}

void OtherNodes::answer(Client& client, const ReplyPlan& plan, Reply own) {
  ask(next_reply_of(client), plan);
  answer_when_complete(client, std::move(own));
}

void OtherNodes::answer_when_complete(Client& client, Reply own) {
  if (complete(next_reply_of(client), own)) return client.pipeline().answer(std::move(own));
  client.pipeline().answer_later();
}

void OtherNodes::ask(ReplyId id, const ReplyPlan& plan) {
  if (context_.nodes() == 1) return;
  const auto* exec = std::get_if<ExecPlan>(&plan);
  if (exec == nullptr) return;
  const ClientInfo& asker = clients_.find(id.first)->info();
  const size_t open_max = open_.size() + questions_per_transaction_max;
  for (size_t place = 0; place < exec->items.size(); ++place) {
    const TransactionItem& item = exec->items[place];
    if (item.kind == TransactionItem::Kind::local) {
      const std::vector<std::string_view> words(item.words.begin(), item.words.end());
      const MergeRule* rule = rule_of(*context_.commands().find(words), asker);
      if (rule == nullptr) continue;
      if (rule->purpose != Purpose::report) {
        if (!rule->misses_answers || !rule->asks_others(known_users_, words)) continue;
        owed_[id].questions.emplace_back(
            place, std::make_shared<Question>(
                       Question{.rule = rule, .words = item.words, .missing = Missing::unasked}));
      } else if (open_.size() < open_max) {
        add(id, place, rule, item.words);
      } else {
        owed_[id].questions.emplace_back(
            place, std::make_shared<Question>(Question{rule, {}, {}, {too_many_questions()}}));
      }
    }
  }
  if (const auto owed = owed_.find(id); owed != owed_.end()) owed->second.transaction = true;
}

bool OtherNodes::complete(ReplyId id, Reply& reply) {
  const auto found = owed_.find(id);
  if (found == owed_.end()) return true;
  found->second.own = reply;
  if (found->second.unanswered > 0) return false;
  reply = merged(found->second);
  owed_.erase(found);
  return true;
}

Reply OtherNodes::merged(const Owed& owed) const {
  std::string_view rest = owed.own.view();
  ReplyBuilder out;
  const auto take = [&rest](size_t bytes) {
    return std::exchange(rest, rest.substr(bytes)).substr(0, bytes);
  };
  if (owed.transaction) {
    // It has failed, or HELLO has changed the protocol within it.
    if (!state::array_elements(rest)) return owed.own;
    out.raw(take(rest.find('\n') + 1));
  }
  size_t next = 0;
  for (const auto& [place, question] : owed.questions) {
    if (out.size() > context_.limits().output_bytes_max) break;  // the connection refuses it
    while (next++ < place) out.raw(take(resp::first_reply_bytes(rest)));
    question->merge(subscriptions_, take(resp::first_reply_bytes(rest)), out);
  }
  out.raw(rest);
  return out.take();
}

std::optional<std::vector<std::string>> OtherNodes::inquire(Client& asker,
                                                            const std::vector<std::string>& words) {
  const ClientId client = asker.info().id;
  if (const auto open = inquiries_.find(client);
      open != inquiries_.end() && !open->second->answered_at) {
    asker.wait_for(Wait::other_nodes);
    return std::nullopt;
  }
  std::vector<std::string> texts;
  // Answers are left over if the command that has asked was refused when it was tried again.
  if (const auto last = inquiries_.extract(client);
      last && last.mapped()->words == words &&
      context_.now().monotonic - *last.mapped()->answered_at < answer_timeout) {
    for (const Value& answer : last.mapped()->answers) {
      if (!answer.is_error()) texts.push_back(answer.text);
    }
    return texts;
  }
  const node::Ticket ticket = context_.administration().ask_others(words, answer_timeout);
  if (ticket == 0) return texts;
  open_[ticket] = inquiries_[client] =
      std::make_shared<Question>(Question{.words = words, .inquirer = client});
  asker.wait_for(Wait::other_nodes);
  return std::nullopt;
}

bool OtherNodes::unblock(LocalCall& call, Client& target, Reply its_reply) {
  const ClientId id = target.info().id;
  const auto tell = [this, id](bool ended) { end_unblocking(id, reply_integer(ended ? 1 : 0)); };
  if (!target.pipeline().unblock(std::move(its_reply), tell)) return false;
  Unblocker& unblocker = unblockers_[id];
  unblocker.due = context_.now().monotonic + unblocking_timeout;
  if (call.is_asked_by_node()) {
    unblocker.answer = context_.administration().defer_answer();
    return true;
  }
  const ReplyId owed{call.client.info().id, call.client.pipeline().answer_later()};
  unblocker.answer = [this, owed](Reply reply) {
    if (Client* asker = clients_.find(owed.first)) asker->on_answer(owed.second, std::move(reply));
  };
  return true;
}

void OtherNodes::end_unblocking(ClientId target, Reply reply) {
  auto found = unblockers_.extract(target);
  if (!found) return;
  unblocked_.emplace_back(std::move(found.mapped()), std::move(reply));
  context_.want_turn();
}

void OtherNodes::end_turn() {
  of_this_turn_.clear();
  for (auto next = unblockers_.begin(); next != unblockers_.end();) {
    const auto& [target, unblocker] = *next++;
    if (unblocker.due > context_.now().monotonic) continue;
    end_unblocking(target, reply_error("UNKNOWN the log has not taken this in time, but the client "
                                       "may still be unblocked"));
  }
  if (unblocked_.empty()) return;
  for (auto& [unblocker, reply] : std::exchange(unblocked_, {})) unblocker.answer(std::move(reply));
}

void OtherNodes::forget(ClientId client) {
  if (unblockers_.contains(client)) end_unblocking(client, reply_integer(0));
  inquiries_.erase(client);
  owed_.erase(owed_.lower_bound({client, 0}), owed_.upper_bound({client, UINT64_MAX}));
}

void OtherNodes::on_answers(node::Ticket ticket, const std::vector<Payload>& answers) {
  of_this_turn_.clear();  // nobody joins a question that is answered
  const std::shared_ptr<Question> question = std::move(open_.at(ticket));
  open_.erase(ticket);
  std::set<NodeId> answered;
  for (const Payload& answer : answers) {
    NodeId signer;
    question->answers.push_back(parse(answer.view(), &signer));
    if (signer) answered.insert(signer);
  }
  if (question->rule == nullptr) {
    question->answered_at = context_.now().monotonic;
    if (Client* client = clients_.find(question->inquirer)) scheduler_.schedule(*client);
    return;
  }
  question->note_missing_nodes(context_);
  question->stand_in_for_busy_nodes(context_, answered);
  for (const ReplyId& id : question->waiting) {
    const auto found = owed_.find(id);
    if (found == owed_.end() || --found->second.unanswered > 0 || found->second.own.empty())
      continue;
    Reply reply = merged(found->second);
    owed_.erase(found);
    clients_.find(id.first)->on_answer(id.second, std::move(reply));
  }
}

Reply OtherNodes::kill_own_scripts(const state::CommandDefinition& command) {
  const auto killed = scheduler_.long_scripts().kill(command.has(state::trait_kills_functions));
  return killed ? reply_ok() : reply_error(killed.error().message);
}

Payload OtherNodes::on_question(LocalCall& call) {
  const state::CommandDefinition* command = context_.commands().find(call.words);
  const MergeRule* rule = command == nullptr ? nullptr : rule_of(*command, call.client.info());
  if (rule == nullptr || !state::arity_fits(*command, call.words.size()))
    return reply_error("ERR this can be asked when all nodes run this version");
  if (kills_scripts(*command)) return kill_own_scripts(*command);
  if (rule->answer != nullptr) {
    rule->answer(subscriptions_, call);
  } else {
    local_part(*command).run(call);
  }
  if (call.reply.size() == 0) return {};  // it is deferred
  PayloadBuilder answer;
  resp::append_converted(answer, call.reply.view(), resp::Protocol::resp3);
  // Signed, so that the node that asks can stand in for those that have not answered.
  if (rule->counted != nullptr && context_.node())
    answer.append(reply_integer(static_cast<int64_t>(context_.node().value)).view());
  return answer.take();
}

}  // namespace coterie::server
