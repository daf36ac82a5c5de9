// See recipe_client.h.
#include "coterie/tools/trial/clients/recipe_client.h"

#include <algorithm>
#include <span>

#include <fmt/format.h>

#include "coterie/client/functions/library.h"
#include "coterie/tools/trial/recipes/judges.h"

namespace coterie::trial {

RecipeClient::RecipeClient(sim::Simulation& simulation, uint32_t number,
                           const std::vector<NodeId>& nodes, uint64_t seed, bool dependent_jobs,
                           const std::function<void(std::string&)>& edit)
    : simulation_(simulation),
      number_(number),
      connection_(simulation, number, nodes, seed),
      random_(mix_seed(seed, 0)),
      dependent_jobs_(dependent_jobs),
      edit_(edit) {}

void RecipeClient::begin() {
  owner_ = fmt::format("owner-{}-{}", number_, ++requests_);
  ttl_ = std::to_string(random_.between(100, 300));
  if (dependent_jobs_ && random_.chance(0.7)) return use_dependent_jobs();
  const uint64_t choice = random_.below(20);
  if (choice < 3) return use_lock("lock", "data", random_.chance(0.5) ? Words{"SHARED"} : Words());
  if (choice < 6)
    return use_lock("lock", "pool", {"PERMITS", std::to_string(RecipeSettings::permits)});
  if (choice < 7) return use_lock("election", "leader", {});
  if (choice < 9) return put_job();
  if (choice < 12) return take_job("jobs");
  if (choice < 14) return use_barrier();
  if (choice < 15) return use_schedule();
  if (choice < 16) return use_limiter();
  if (choice < 18) {
    choose("cache", "cache", "page");
    return random_.chance(0.3) ? call("invalidate", {}, end()) : claim_value();
  }
  choose("registry", "service", "web");
  if (random_.chance(0.7)) return watch_service();
  const std::string address = fmt::format("web-{}:80", random_.below(6));
  call("register", {owner_, address, ttl_, "up"},
       [this, address](const resp::Value&) { run_service(address); });
}

void RecipeClient::choose(std::string_view recipe, std::string_view kind, std::string_view name) {
  recipe_ = recipe;
  key_ = functions::object_key(kind, name);
}

RecipeClient::Words RecipeClient::once(const Words& command) {
  Words words{"ONCE", once_name_, std::to_string(++requests_)};
  words.insert(words.end(), command.begin(), command.end());
  sent_once_[requests_] = command;
  return words;
}

const RecipeClient::Words* RecipeClient::sent_once(std::string_view name, uint64_t number) const {
  return name == once_name_ && sent_once_.contains(number) ? &sent_once_.at(number) : nullptr;
}

RecipeClient::Words RecipeClient::function(std::string_view verb, const Words& arguments) const {
  Words words{"FCALL", functions::library(recipe_).function(verb), "1", key_};
  words.insert(words.end(), arguments.begin(), arguments.end());
  return words;
}

void RecipeClient::call(std::string_view verb, const Words& arguments, const Then& then) {
  send({once(function(verb, arguments))}, 3, [this, then](const resp::Value& reply) {
    if (!reply.text.starts_with("ERR Function not found"))
      return reply.is_error() || random_.chance(0.04) ? end()(reply) : then(reply);
    Words load{"FUNCTION", "LOAD", std::string(functions::library(recipe_).source)};
    if (edit_) edit_(load.back());
    send({load}, 1, end());
  });
}

void RecipeClient::send(const std::vector<Words>& pipeline, int attempts, const Then& then) {
  if (finished_) return;
  for (const Words& words : std::span(pipeline).first(pipeline.size() - 1))
    connection_.command({{}, {}, words, seconds(1)});
  const workload::Step last{{}, {}, pipeline.back(), seconds(1)};
  connection_.command(last, [=, this](const workload::Answer& answer) {
    if (answer.value) return then(*answer.value);
    attempts > 1 ? send(pipeline, attempts - 1, then) : end()({});
  });
}

void RecipeClient::block(const Words& command, const std::function<void()>& then) {
  send({command}, 1, [then](const resp::Value&) { then(); });
}

void RecipeClient::block_on_stream(const std::string& stream, const std::string& id,
                                   int64_t wait_ms, const std::function<void()>& then) {
  const std::string limit = std::to_string(std::clamp<int64_t>(wait_ms, 1, 100));
  block({"XREAD", "BLOCK", limit, "STREAMS", stream, id}, then);
}

void RecipeClient::work(const std::function<void()>& then) {
  simulation_.after(milliseconds(random_.between(0, random_.chance(0.15) ? 500 : 60)), then);
}

RecipeClient::Then RecipeClient::end() {
  return [this](const resp::Value&) {
    simulation_.after(milliseconds(random_.between(1, 20)), [this] { begin(); });
  };
}

void RecipeClient::use_lock(std::string_view recipe, std::string_view name, Words mode) {
  choose(recipe, recipe, name);
  if (recipe == "election" && random_.chance(0.4)) return call("observe", {}, end());
  mode.insert(mode.begin(), {owner_, ttl_});
  call("acquire", mode, [this](const resp::Value& standing) { stand_in_line(standing); });
}

void RecipeClient::stand_in_line(const resp::Value& standing) {
  const std::string token = std::to_string(standing.elements.at(0).integer);
  const auto renew = [this, token] {
    call("renew", {owner_, token}, [this](const resp::Value& next) { stand_in_line(next); });
  };
  if (token != "0") {
    return work([this, token, renew] {
      random_.chance(0.3) ? renew() : call("release", {owner_, token}, end());
    });
  }
  if (random_.chance(0.1)) return call("cancel", {owner_}, end());
  block_on_stream(key_ + ":wake:" + owner_, "0", standing.elements.at(2).integer, renew);
}

void RecipeClient::put_job() {
  choose("queue", "queue", "jobs");
  if (random_.chance(0.1))
    return call("configure", {"max_length", std::to_string(RecipeSettings::queue_length)}, end());
  const std::string id = random_.chance(0.4) ? fmt::format("common-{}", random_.below(3))
                                             : fmt::format("job-{}-{}", number_, requests_);
  call("put",
       {"ID", id, "PRIORITY", std::to_string(random_.below(3)), "DELAY",
        random_.chance(0.3) ? ttl_ : "0", "ATTEMPTS", std::to_string(RecipeSettings::attempts),
        "BACKOFF", std::to_string(RecipeSettings::backoff_ms), "PAYLOAD", "payload of " + id},
       end());
}

// There are few ids, so that the clients meet each other's jobs, and an id is used again.
void RecipeClient::use_dependent_jobs() {
  choose("queue", "queue", "dependent");
  const auto any_id = [this] { return fmt::format("step-{}", random_.below(12)); };
  const std::string id = any_id();
  const uint64_t choice = random_.below(20);
  if (choice < 4) return take_job("dependent");
  if (choice < 7) return call("remove", {id}, end());
  if (choice < 9) return call("retry", {"ID", id}, end());
  if (choice < 11) return call("inspect", {}, end());
  Words words{"ID",       id,
              "PRIORITY", std::to_string(random_.below(3)),
              "DELAY",    random_.chance(0.3) ? ttl_ : "0",
              "ATTEMPTS", std::to_string(RecipeSettings::attempts),
              "BACKOFF",  std::to_string(RecipeSettings::backoff_ms)};
  for (uint64_t left = random_.below(4); left > 0; --left)
    words.insert(words.end(), {"AFTER", any_id()});
  words.insert(words.end(), {"PAYLOAD", "payload of " + id});
  call("link", words, end());
}

// Of two jobs it handles only one: the other loses its worker.
void RecipeClient::take_job(std::string_view queue) {
  choose("queue", "queue", queue);
  call("take", {owner_, ttl_, random_.chance(0.2) ? "2" : "1"}, [this](const resp::Value& reply) {
    const std::vector<resp::Value>& jobs = reply.elements.at(0).elements;
    if (jobs.empty()) return block({"BLPOP", key_ + ":wake", "0.1"}, [this] { begin(); });
    handle_job(jobs[0].elements.at(0).text, std::to_string(jobs[0].elements.at(2).integer));
  });
}

void RecipeClient::handle_job(const std::string& id, const std::string& token) {
  work([this, id, token] {
    if (random_.chance(0.25)) return call("fail", {id, token, "it failed"}, end());
    if (random_.chance(0.3)) {
      return call("renew", {ttl_, id, token},
                  [this, id, token](const resp::Value&) { handle_job(id, token); });
    }
    const Words count = once({"INCR", jobs_counter}), ack = once(function("ack", {id, token}));
    send({{"MULTI"}, {"ONERROR", "ROLLBACK"}, count, ack, {"EXEC"}}, 3, end());
  });
}

void RecipeClient::use_barrier() {
  Words arguments{owner_, std::to_string(RecipeSettings::barrier_count), ttl_};
  const bool is_double = random_.chance(0.7);
  if (is_double) arguments.emplace_back("DOUBLE");
  choose("barrier", "barrier", is_double ? "double" : "single");
  call("arrive", arguments, [this](const resp::Value& standing) { stand_at_barrier(standing); });
}

void RecipeClient::stand_at_barrier(const resp::Value& standing) {
  const std::string& state = standing.elements.at(0).text;
  if (state == "passed" || state == "broken" || random_.chance(0.15))
    return call("depart", {owner_}, end());
  const auto go_on = [this, verb = state == "inside" ? "finish" : "renew"] {
    call(verb, {owner_}, [this](const resp::Value& next) { stand_at_barrier(next); });
  };
  if (random_.chance(0.3)) return work(go_on);
  block_on_stream(standing.elements.at(5).text, standing.elements.at(6).text,
                  standing.elements.at(4).integer, go_on);
}

void RecipeClient::use_schedule() {
  choose("schedule", "queue", "scheduled");
  if (random_.chance(0.6)) return call("advance", {}, end());
  call("add", {"tick", "* * * * * *", "MISSED", "all"}, end());
}

void RecipeClient::use_limiter() {
  choose("limiter", "limiter", "calls");
  call("take",
       {"1", std::to_string(RecipeSettings::turn_ms), "BURST",
        std::to_string(RecipeSettings::burst), "WAIT", random_.chance(0.5) ? ttl_ : "0"},
       end());
}

void RecipeClient::claim_value() {
  call("claim", {owner_, ttl_}, [this](const resp::Value& reply) {
    const std::string& answer = reply.elements.at(0).text;
    if (answer == "wait")
      return block({"BLPOP", key_ + ":wake:" + owner_, "0.1"}, [this] { claim_value(); });
    if (answer != "load") return end()(reply);
    const Then store = [this](const resp::Value&) {
      work([this] { call("store", {owner_, "loaded by " + owner_, ttl_}, end()); });
    };
    random_.chance(0.3) ? call("renew", {owner_, ttl_}, store) : store(reply);
  });
}

void RecipeClient::run_service(const std::string& address) {
  work([this, address] {
    if (random_.chance(0.4)) return begin();
    if (random_.chance(0.4)) return call("leave", {owner_, address}, end());
    call("renew", {owner_, address, "up"},
         [this, address](const resp::Value&) { run_service(address); });
  });
}

void RecipeClient::watch_service() {
  call("watch", {}, [this](const resp::Value& reply) {
    block_on_stream(key_ + ":changes", reply.elements.at(0).text, reply.elements.at(1).integer,
                    [this] { call("inspect", {}, end()); });
  });
}

}  // namespace coterie::trial
