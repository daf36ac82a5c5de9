// The coordinator of a client's request: it asks the replicas, counts their answers, and replies.
// It keeps the request after that, until it is known what the slower replicas hold. See replica.h.
#include <algorithm>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/majority.h"
#include "coterie/course/algorithms/replicate/replica.h"

namespace coterie::replicate {

size_t Replica::replicas_needed(Level level, size_t standard) const {
  switch (level) {
    case Level::standard:
      return standard;
    case Level::one:
      return 1;
    case Level::quorum:
      return quorum::majority(options_.quorums.n);
    case Level::all:
      return options_.quorums.n;
  }
  return standard;
}

NodeId Replica::coordinator(std::string_view key) const {
  if (placement_.holds(options_.self, key)) return options_.self;
  const std::vector<NodeId> order = placement_.order(key);
  for (size_t i = 0; i < placement_.replicas(); ++i) {
    if (!silent(order[i])) return order[i];
  }
  return options_.sloppy ? options_.self : order.front();
}

// Why the request cannot be begun; empty: it can.
std::string Replica::refusal(const Request& request, size_t bytes) const {
  if (requests_.size() >= options_.requests_most) return "too many requests under way: try later";
  if (bytes > options_.bytes_most) return "key and value are too long";
  if (!options_.fail_fast) return "";
  const std::vector<NodeId> order = placement_.order(request.key);
  const size_t count = options_.sloppy ? order.size() : placement_.replicas();
  const auto end = order.begin() + static_cast<std::ptrdiff_t>(count);
  const auto there = count - static_cast<size_t>(std::count_if(
                                 order.begin(), end, [this](NodeId node) { return silent(node); }));
  return there < std::max(request.reads, request.writes) ? "too few replicas are heard" : "";
}

void Replica::on(Get&& input, Turn& turn) {
  Request request;
  request.client_request = input.request;
  request.key = std::move(input.key);
  request.reads = replicas_needed(input.level, options_.quorums.r);
  if (options_.write_back) request.writes = replicas_needed(input.level, options_.quorums.w);
  if (std::string reason = refusal(request, request.key.size()); !reason.empty())
    return fail(input.request, std::move(reason), turn);
  begin(std::move(request), turn);
}

void Replica::on(Put&& input, Turn& turn) {
  Written written{std::move(input.value)};
  write(std::move(input), std::move(written), turn);
}

void Replica::on(Remove&& input, Turn& turn) {
  Put put{input.request, std::move(input.key), "", std::move(input.context), input.level};
  write(std::move(put), {"", turn.now.wall}, turn);
}

void Replica::write(Put&& input, Written written, Turn& turn) {
  if (const NodeId other = coordinator(input.key); other != options_.self) {
    fail(input.request, "another node must coordinate this write", turn);
    turn.out.answers.back().ask = other;
    return;
  }
  Request request;
  request.client_request = input.request;
  request.put = request.writing = true;
  request.writes = replicas_needed(input.level, options_.quorums.w);
  request.key = std::move(input.key);
  if (std::string reason = refusal(request, request.key.size() + written.value.size());
      !reason.empty())
    return fail(input.request, std::move(reason), turn);
  request.result = store_.versions(request.key);
  if (request.result.empty()) input.context.include({store_.writer, store_.writes_forgotten});
  request.result.write(options_.conflicts, store_.writer, input.context, turn.now.wall,
                       std::move(written));
  if (request.result.siblings.size() > options_.siblings_most)
    return fail(input.request, "too many siblings: read them, and write with their context", turn);
  if (!keep(request.key, request.result))
    return fail(input.request, "no room for another key", turn);
  begin(std::move(request), turn);
}

void Replica::fail(uint64_t client_request, std::string reason, Turn& turn) {
  turn.out.answers.push_back({client_request, Outcome::failed, std::move(reason), {}, {}, {}});
}

void Replica::begin(Request request, Turn& turn) {
  const size_t replicas = placement_.replicas();
  request.order = placement_.order(request.key);
  const auto end = request.order.begin() + static_cast<std::ptrdiff_t>(replicas);
  if (!options_.expanding) {
    for (size_t i = 0; i + 1 < replicas; ++i)
      std::swap(request.order[i], request.order[i + random_.below(replicas - i)]);
  }
  // Who coordinates a write holds it already; perhaps in the place of another.
  const auto self = std::find(request.order.begin(), end, options_.self);
  if (request.put && self != end) std::rotate(request.order.begin(), self, self + 1);

  const uint64_t number = ++number_;
  Request& kept = requests_.emplace(number, std::move(request)).first->second;
  kept.deadline = turn.now.monotonic + options_.timeout;
  set_alarm(number, kept, std::min(turn.now.monotonic + options_.patience, kept.deadline));
  if (kept.put && kept.order.front() != options_.self)
    ask(number, kept, options_.self, kept.order.front(), turn);
  const size_t needed = kept.writing ? kept.writes : kept.reads;
  ask_up_to(number, kept, options_.expanding ? replicas : needed, turn);
  replace_silent(number, kept, turn);
  progress(number, turn);
}

// Asks replicas of the key, until so many have been.
void Replica::ask_up_to(uint64_t number, Request& request, size_t count, Turn& turn) {
  while (request.next < count) {
    const NodeId node = request.order[request.next++];
    ask(number, request, node, node, turn);
  }
}

void Replica::ask(uint64_t number, Request& request, NodeId node, NodeId owner, Turn& turn) {
  request.asked.push_back({node, owner});
  tell(number, request, request.asked.back(), turn);
}

// Sends the question of this phase to one that was chosen, or answers it here.
void Replica::tell(uint64_t number, Request& request, Asked& asked, Turn& turn) {
  const bool stands_in = asked.node != asked.owner;
  if (asked.node != options_.self) {
    if (request.writing) {
      turn.out.messages.push_back({asked.node, Write{number, request.key, request.result,
                                                     stands_in ? asked.owner : NodeId()}});
    } else {
      turn.out.messages.push_back({asked.node, Read{number, request.key}});
    }
  } else if (request.writing) {
    asked.kept =
        keep(request.key, request.result) && (!stands_in || hint(asked.owner, request.key, turn));
    asked.refused = !asked.kept;
    if (asked.refused) drop_if_needless(request.key);
  } else {
    asked.read = true;
    asked.digest = store_.digest(request.key);
    request.found.merge(store_.versions(request.key));
  }
}

// Those of whom it is known already need not be waited for; they were asked all the same, as they
// may be back.
void Replica::replace_silent(uint64_t number, Request& request, Turn& turn) {
  for (size_t i = 0, count = request.asked.size(); i < count; ++i) {
    const bool needed = !settled(request, request.asked[i]) && !request.asked[i].replaced;
    if (needed && silent(request.asked[i].node)) replace(number, request, i, turn);
  }
}

// One that was asked is silent. Another replica is asked, or a node that stands in; when neither
// hands over a write later, this node will.
void Replica::replace(uint64_t number, Request& request, size_t index, Turn& turn) {
  request.asked[index].replaced = true;
  const NodeId owner = request.asked[index].owner;
  const size_t replicas = placement_.replicas();
  const size_t end = options_.sloppy ? request.order.size() : replicas;
  while (request.next < end) {
    const size_t place = request.next++;
    const NodeId node = request.order[place];
    const bool asked = std::any_of(request.asked.begin(), request.asked.end(),
                                   [node](const Asked& other) { return other.node == node; });
    if (asked || silent(node)) continue;
    ask(number, request, node, place < replicas ? node : owner, turn);
    if (place >= replicas) return;
    break;
  }
  if (request.writing && store_.digest(request.key) != 0) hint(owner, request.key, turn);
}

// What a reader will be told must not be unseen by the next one: enough replicas hold it first.
void Replica::begin_write_back(uint64_t number, Request& request, Turn& turn) {
  request.writing = true;
  const uint64_t digest = request.result.digest();
  for (Asked& asked : request.asked) {
    asked.replaced = false;
    asked.kept = asked.read && asked.digest == digest;
    if (!asked.kept) tell(number, request, asked, turn);
  }
  ask_up_to(number, request, request.writes, turn);
  replace_silent(number, request, turn);
  set_alarm(number, request, std::min(turn.now.monotonic + options_.patience, request.deadline));
}

void Replica::handle(NodeId from, ReadReply& message, Turn& turn) {
  const auto at = requests_.find(message.number);
  if (at == requests_.end()) return;
  for (Asked& asked : at->second.asked) {
    if (asked.node != from || asked.read || asked.kept) continue;
    asked.read = true;
    asked.digest = message.versions.digest();
    at->second.found.merge(message.versions);
  }
  progress(message.number, turn);
}

void Replica::handle(NodeId from, WriteReply& message, Turn& turn) {
  if (message.kept) handed_over(from, message.key, message.digest, turn);
  const auto at = requests_.find(message.number);
  if (at == requests_.end()) return;
  for (Asked& asked : at->second.asked) {
    if (asked.node != from) continue;
    (message.kept ? asked.kept : asked.refused) = true;
    if (message.kept) asked.digest = message.digest;
  }
  progress(message.number, turn);
}

bool Replica::settled(const Request& request, const Asked& asked) {
  return request.writing ? asked.kept || asked.refused : asked.read;
}

void Replica::progress(uint64_t number, Turn& turn) {
  const auto at = requests_.find(number);
  if (at == requests_.end()) return;
  Request& request = at->second;
  const auto count = [&request](bool Asked::*what) {
    return static_cast<size_t>(std::count_if(request.asked.begin(), request.asked.end(),
                                             [what](const Asked& asked) { return asked.*what; }));
  };
  if (!request.answered && !request.writing && count(&Asked::read) >= request.reads) {
    request.result = request.found;
    if (request.writes > 0)
      begin_write_back(number, request, turn);
    else
      answer(request, Outcome::done, "", turn);
  }
  if (!request.answered && request.writing && count(&Asked::kept) >= request.writes)
    answer(request, Outcome::done, "", turn);
  const bool all = std::all_of(request.asked.begin(), request.asked.end(),
                               [&](const Asked& asked) { return settled(request, asked); });
  if (request.answered && all) finish(number, turn);
}

void Replica::answer(Request& request, Outcome outcome, std::string reason, Turn& turn) {
  request.answered = true;
  if (outcome == Outcome::failed) return fail(request.client_request, std::move(reason), turn);
  turn.out.answers.push_back({request.client_request,
                              outcome,
                              std::move(reason),
                              request.result.values(),
                              request.result.siblings.context(),
                              {}});
}

// After `patience`, again for those who were asked only then, and when the time is up.
void Replica::alarm(uint64_t number, Turn& turn) {
  Request& request = requests_.at(number);
  const bool over = turn.now.monotonic >= request.deadline;
  bool waiting = false;  // for one that was asked only now
  for (size_t i = 0, count = request.asked.size(); i < count; ++i) {
    if (settled(request, request.asked[i]) || request.asked[i].replaced) continue;
    miss(request.asked[i].node, turn);
    if (!over && (request.writing || !request.answered)) {
      replace(number, request, i, turn);
      waiting |= request.asked.size() > count;
    } else if (request.writing && store_.digest(request.key) != 0) {
      hint(request.asked[i].owner, request.key, turn);
    }
  }
  if (over && !request.answered) {
    if (request.put)
      answer(request, Outcome::unknown, "too few replicas have confirmed the write", turn);
    else
      answer(request, Outcome::failed, "too few replicas have answered", turn);
  }
  if (over || (request.answered && !waiting)) return finish(number, turn);
  const Instant again = turn.now.monotonic + options_.patience;
  set_alarm(number, request, waiting ? std::min(again, request.deadline) : request.deadline);
  progress(number, turn);
}

void Replica::set_alarm(uint64_t number, Request& request, Instant when) {
  alarms_.erase({request.alarm, number});
  request.alarm = when;
  alarms_.insert({when, number});
}

void Replica::finish(uint64_t number, Turn& turn) {
  const auto at = requests_.find(number);
  if (!at->second.put && options_.read_repair) repair(at->second, turn);
  alarms_.erase({at->second.alarm, number});
  requests_.erase(at);
}

// Replicas that answered with less than all together get the rest.
void Replica::repair(const Request& request, Turn& turn) {
  const uint64_t digest = request.found.digest();
  for (const Asked& asked : request.asked) {
    if (!asked.read || asked.digest == digest || asked.node != asked.owner) continue;
    counts_.repairs += 1;
    if (asked.node == options_.self)
      keep(request.key, request.found);
    else
      turn.out.messages.push_back({asked.node, Write{0, request.key, request.found, {}}});
  }
}

}  // namespace coterie::replicate
