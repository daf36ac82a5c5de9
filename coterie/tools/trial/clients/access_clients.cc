// See access_clients.h.
#include "coterie/tools/trial/clients/access_clients.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/checks/judged_state.h"

namespace coterie::trial {

namespace {
constexpr uint32_t first_access_client = 800;
constexpr Duration between_changes = milliseconds(60), between_requests = milliseconds(15);

std::string list_of_area(size_t area) { return name_in_area(area, "list"); }
std::string queue_of_area(size_t area) { return name_in_area(area, "queue"); }
std::string channel_of_area(size_t area) { return name_in_area(area, "news"); }

bool is_denial(const resp::Value& reply) {
  return reply.is_error() && (reply.text.find("NOPERM") != std::string::npos ||
                              reply.text.find("user executing the script") != std::string::npos);
}
}  // namespace

// A message counts when it arrives, although the connection may end before the next reply.
class AccessClients::MessageTap final : public Wiretap {
 public:
  MessageTap(AccessClients& clients, const Actor& client) : clients_(clients), client_(client) {}

  void pushed(const resp::Value& message) override {
    for (size_t area = 0; area < access_areas; ++area) {
      if (message.elements.at(1).text != channel_of_area(area)) continue;
      clients_.received(client_, {{}, area, right_to_channels}, message.elements.at(2).text, {});
    }
  }

 private:
  AccessClients& clients_;
  const Actor& client_;
};

AccessClients::AccessClients(sim::Simulation& simulation, const Plan& plan)
    : ActingClients(simulation, plan, first_access_client, 83) {}

void AccessClients::start() {
  if (plan_.restricted == 0) return;
  for (size_t& user : current_users_) user = add_user();
  administer(add_actor());
  feed(add_actor());
  for (uint32_t i = 0; i < plan_.restricted; ++i) {
    Actor& client = add_actor();
    client.subscribes = i % 4 == 1;
    client.probes = i % 4 == 3;
    client.connection.tap(
        [this, &client](NodeId) { return std::make_unique<MessageTap>(*this, client); });
    go_on(client);
  }
}

size_t AccessClients::add_user() {
  users_.emplace_back(fmt::format("user{}", users_.size()));
  return users_.size() - 1;
}

void AccessClients::go_on(Actor& client) {
  after_pause(client, between_requests, &AccessClients::act);
}

// A restricted client's request must not go out on a new connection, which would be the default user's.
void AccessClients::ask(Actor& actor, Words words, std::function<void(const Response&)> then) {
  const workload::Step step{{}, {}, std::move(words), seconds(1), actor.user.has_value()};
  actor.connection.command(step, [&actor, then = std::move(then)](const workload::Answer& answer) {
    if (!answer.value) actor.user.reset();
    then(answer.value);
  });
}

// A change whose outcome is unknown may take effect at any later time. That user is therefore left
// as it is, and another one takes its place.
void AccessClients::administer(Actor& actor) {
  size_t& user = current_users_[actor.random.below(current_users_.size())];
  ask(actor, users_[user].change(actor.random, simulation_.now()), [&](const Response& reply) {
    if (!reply || reply->text.starts_with("UNKNOWN")) {
      user = add_user();
    } else if (reply->is_error()) {
      users_[user].withdraw();
    } else {
      users_[user].acknowledge(simulation_.now());
      probe(user);
    }
    after_pause(actor, between_changes, &AccessClients::administer);
  });
}

// Their nodes may not have applied the change yet.
void AccessClients::probe(size_t user) {
  for (Actor& client : actors_) {
    if (!client.probes || client.user != user || client.connection.busy() || finished_) continue;
    const size_t area = client.random.below(access_areas);
    if (client.random.chance(0.5)) {
      write(client, area);
    } else {
      attempt(client, {"LRANGE", list_of_area(area), "-1", "-1"},
              {{"lrange", area, right_to_read}});
    }
  }
}

// It also looks at the latest writes, to learn by when those without an answer have taken effect.
void AccessClients::feed(Actor& actor) {
  const size_t area = actor.random.below(access_areas);
  if (actor.random.chance(0.2)) {
    return ask(actor, {"LRANGE", list_of_area(area), "-20", "-1"}, [&](const Response& reply) {
      for (size_t i = 0; reply && i < reply->elements.size(); ++i)
        check(deeds_.at(reply->elements[i].text));
      after_pause(actor, between_requests, &AccessClients::feed);
    });
  }
  const std::string token = new_token();
  deeds_[token].request.from = simulation_.now();
  const bool pushes = waiting_[area] > 0 && actor.random.chance(0.3);
  ask(actor,
      pushes ? Words{"RPUSH", queue_of_area(area), token}
             : Words{"PUBLISH", channel_of_area(area), token},
      [&](const Response&) { after_pause(actor, between_requests, &AccessClients::feed); });
}

void AccessClients::act(Actor& client) {
  if (!client.user) return log_in(client);
  if (client.random.chance(0.03)) {
    return ask(client, {"RESET"}, [&](const Response&) {
      client.user.reset();
      go_on(client);
    });
  }
  if (client.probes) return go_on(client);
  const size_t area = client.random.below(access_areas);
  if (client.subscribes) {
    const Words words =
        client.random.chance(0.3) ? Words{"SUBSCRIBE", channel_of_area(area)} : Words{"PING"};
    return ask(client, words, [&](const Response&) { go_on(client); });
  }
  const AccessNeed reading{"lrange", area, right_to_read};
  switch (client.random.below(12)) {
    case 0:
    case 1:
      return attempt(client, {"LRANGE", list_of_area(area), "-1", "-1"}, {reading});
    case 2:
      return attempt(
          client,
          {"EVAL_RO", "return redis.call('LRANGE', ARGV[1], -1, -1)", "0", list_of_area(area)},
          {{"eval_ro"}, reading});
    case 3:
      return write_in_transaction(client, area);
    case 4:
      return wait_for_item(client, area);
    case 5:
      return repeat_once(client);
    default:
      return write(client, area);
  }
}

void AccessClients::log_in(Actor& client) {
  const size_t user = current_users_[client.random.below(current_users_.size())];
  ask(client, {"AUTH", users_[user].name(), std::string(password_of_users)},
      [this, &client, user](const Response& reply) {
        if (reply && !reply->is_error()) client.user = user;
        client.logged_in = simulation_.now();
        go_on(client);
      });
}

void AccessClients::write(Actor& client, size_t area) {
  const std::string token = new_token(), list = list_of_area(area);
  const AccessNeed pushing{"rpush", area, right_to_write};
  const size_t other = client.random.below(access_areas);
  switch (client.random.below(6)) {
    case 0:
      return attempt(client,
                     {"EVAL", "return redis.call('RPUSH', ARGV[1], ARGV[2])", "0", list, token},
                     {{"eval"}, pushing}, token);
    case 1:
      return attempt(client, {"ONCE", "writer", std::to_string(tokens_), "RPUSH", list, token},
                     {{"once"}, pushing}, token);
    case 2:
      return attempt(client, {"FENCE", name_in_area(other, "lock"), "1", "RPUSH", list, token},
                     {{"fence", other, right_to_write}, pushing}, token);
    case 3:
      return attempt(client, {"PUBLISH", channel_of_area(area), token},
                     {{"publish", area, right_to_channels}}, token);
    default:
      return attempt(client, {"RPUSH", list, token}, {pushing}, token);
  }
}

// What counts is the time of EXEC.
void AccessClients::write_in_transaction(Actor& client, size_t area) {
  const std::string token = new_token();
  const auto execute = [this, &client, area, token] {
    if (!client.user || finished_) return go_on(client);
    attempt(client, {"EXEC"}, {{"rpush", area, right_to_write}}, token);
  };
  ask(client, {"MULTI"}, [this, &client, area, token, execute](const Response& begun) {
    if (!begun || begun->is_error()) return go_on(client);
    ask(client, {"RPUSH", list_of_area(area), token}, [this, &client, execute](const Response&) {
      simulation_.after(milliseconds(client.random.between(0, 100)), execute);
    });
  });
}

void AccessClients::wait_for_item(Actor& client, size_t area) {
  ++waiting_[area];
  ask(client, {"BLPOP", queue_of_area(area), "0.3"},
      [this, &client, area, sent = simulation_.now()](const Response& reply) {
        --waiting_[area];
        if (reply && reply->elements.size() == 2) {
          received(client, {"blpop", area, right_to_read | right_to_write}, reply->elements[1].text,
                   sent);
        }
        go_on(client);
      });
}

// All users use one name and the same few numbers. Each must get its own replies.
void AccessClients::repeat_once(Actor& client) {
  const std::string name = users_[*client.user].name();
  ask(client,
      {"ONCE", "everybody", std::to_string(client.random.below(4)), "EVAL", "return ARGV[1]", "0",
       name},
      [this, &client, name](const Response& reply) {
        if (reply && !reply->is_error() && reply->text != name && !broken_)
          broken_ = fmt::format("ONCE gives {} the reply of {}", name, reply->text);
        go_on(client);
      });
}

void AccessClients::attempt(Actor& client, Words words, std::vector<AccessNeed> needs,
                            std::string token) {
  if (token.empty()) token = new_token();
  Deed& deed = deeds_[token] = {fmt::format("{}", fmt::join(words, " ")),
                                client.user,
                                {std::move(needs), client.logged_in, simulation_.now()}};
  const bool is_transaction = words[0] == "EXEC";
  ask(client, std::move(words), [this, &client, &deed, is_transaction](const Response& reply) {
    if (!client.probes) go_on(client);
    if (!reply) return;
    const resp::Value& own =
        is_transaction && !reply->elements.empty() ? reply->elements[0] : *reply;
    deed.denied = is_denial(own);
    denied_ += deed.denied ? 1 : 0;
    if (!own.is_error()) check(deed);
  });
}

// It cannot have been delivered before it was sent, nor before `since`.
void AccessClients::received(const Actor& client, AccessNeed need, const std::string& token,
                             Instant since) {
  const Deed& sent = deeds_.at(token);
  check(sent);
  check({fmt::format("receiving {} in area {}", token, need.area),
         client.user,
         {{need}, client.logged_in, std::max(since, sent.request.from)}});
}

// It has taken effect by now.
void AccessClients::check(const Deed& deed) {
  if (!deed.user || broken_) return;
  ++allowed_;
  const UserHistory& user = users_[*deed.user];
  if (!deed.denied && user.allows(deed.request, simulation_.now())) return;
  broken_ = fmt::format("{} succeeds with \"{}\", {}", user.name(), deed.text,
                        deed.denied ? std::string("although it was answered with a denial")
                                    : fmt::format("which no version of it allowed from {:.3f} s on",
                                                  (deed.request.from - Instant{0}).seconds()));
}

void AccessClients::check_data(const GroupReplicas& groups) {
  for (size_t area = 0; area < access_areas && plan_.restricted > 0; ++area) {
    const std::string key = list_of_area(area);
    const resp::Value list = value_from(groups.state_with(key), 0, {"LRANGE", key, "0", "-1"});
    for (const resp::Value& token : list.elements) check(deeds_.at(token.text));
  }
}

}  // namespace coterie::trial
