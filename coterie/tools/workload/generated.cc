// The clients whose commands are drawn from the command table (command_generator.h), and those that
// work beside them. They record no history: the simulator judges what they send and receive against
// the committed log (tools/trial/checks/oracle.h).
#include <algorithm>

#include <fmt/format.h>

#include "coterie/tools/workload/command_generator.h"
#include "coterie/tools/workload/conversation.h"
#include "coterie/tools/workload/document_commands.h"
#include "coterie/tools/workload/scripts.h"
#include "coterie/tools/workload/search_commands.h"

namespace coterie::workload {

namespace {

bool may_swap(const ScriptOptions& options) {
  return std::ranges::count(options.commands, std::string_view("swapdb"), &CommandSyntax::name) > 0;
}

using Use = CommandGenerator::Use;

// A conversation is a pipeline, after a first command that is answered by itself if there is one.
class Pipelines : public Conversation {
 public:
  explicit Pipelines(const ScriptOptions& options) : Conversation(options), generator_(options) {}

 protected:
  using Pipeline = std::vector<Words>;

  virtual Pipeline draw() = 0;
  // Sent first on every new connection.
  virtual Pipeline greeting() { return {}; }

  Words begin() final {
    Pipeline pipeline = greeted_ == 0 ? greeting() : Pipeline();
    greets_ = !pipeline.empty();
    if (!greets_) pipeline = draw();
    if (pipeline.size() == 1 || pipeline[0][0] != "WATCH") return send(std::move(pipeline));
    rest_.assign(pipeline.begin() + 1, pipeline.end());
    return last_ = pipeline[0];
  }

  Words heard(const Heard& heard) final {
    const bool ok = heard.outcome == checker::Outcome::ok;
    if (!ok || greets_ || heard.connection != greeted_)
      greeted_ = ok && greets_ ? heard.connection : 0;
    generator_.hear(last_, heard.value, options().epoch_ms + heard.returned_ns / 1'000'000);
    Pipeline rest = std::exchange(rest_, {});
    return ok && !rest.empty() ? send(std::move(rest)) : Words();
  }

  std::vector<Words> take_ahead() final { return std::exchange(ahead_, {}); }
  bool expects_error(std::string_view) const final { return true; }
  bool same_connection() const final { return true; }
  Duration pause_within() final { return milliseconds(random().between(0, 30)); }

  Words command(Use use) { return generator_.draw(random(), use); }
  const CommandGenerator& generator() const { return generator_; }
  std::string number(int64_t least, int64_t most) {
    return std::to_string(random().between(least, most));
  }
  std::string one_of(std::initializer_list<const char*> all) {
    return all.begin()[random().below(all.size())];
  }

  static Words undone_script(Words words) {
    words.insert(words.begin(), {"EVAL", "redis.pcall(unpack(ARGV, 2)) string.rep('x', 2^30)", "0",
                                 std::string(script_exceeds)});
    return words;
  }

 private:
  Words send(Pipeline pipeline) {
    last_ = std::move(pipeline.back());
    pipeline.pop_back();
    ahead_ = std::move(pipeline);
    return last_;
  }

  CommandGenerator generator_;
  Pipeline ahead_, rest_;
  Words last_;
  uint64_t greeted_ = 0;  // the connection; 0: none
  bool greets_ = false;
};

class Commands final : public Pipelines {
 public:
  using Pipelines::Pipelines;

 protected:
  Pipeline draw() override {
    const uint64_t chosen = random().below(100);
    if (chosen < 2)
      return {{"SELECT", random().chance(0.3) ? "1" : std::to_string(options().shape.database)}};
    if (chosen < 3) return {{"HELLO", number(2, 3)}};
    if (chosen < 4) return {setting()};
    if (chosen < 5 && writes_long_strings()) return long_string();
    if (chosen == 5) return undone_member();
    if (chosen < 20) return transaction();
    Pipeline pipeline(chosen < 45 ? 2 + random().below(5) : 1);
    for (Words& words : pipeline) words = command(Use::any);
    return pipeline;
  }

 private:
  Words setting() {
    if (random().chance(0.5))
      return {"CONFIG", "SET", "notify-keyspace-events", one_of({"KEA", "KA", "Eg$", ""})};
    return {"CONFIG",       "SET", "stream-node-max-entries", number(2, 10), "hll-sparse-max-bytes",
            number(30, 300)};
  }

  // Only few clients do, since the model holds all the bytes of such a string.
  bool writes_long_strings() const {
    return mix_seed(options().run_seed, options().client) % 16 == 0;
  }

  // The store keeps a string above 32 MiB in pages of about 32 KiB. This one is written across the
  // end of a page and read, and is gone before a snapshot or the oracle would have to copy it.
  Pipeline long_string() {
    const int64_t offset = (int64_t{32} << 20) + random().between(0, 40'000);
    std::string bytes;
    while (bytes.size() < 33'000) bytes += number(0, 999'999);
    return {{"MULTI"},
            {"SETRANGE", "long", std::to_string(offset), bytes},
            {"GETRANGE", "long", std::to_string(offset - 8), "-1"},
            {"DEL", "long"},
            {"EXEC"}};
  }

  // A long member keeps a sorted set from being packed. Its undo record then holds single members.
  Pipeline undone_member() {
    const std::string member = one_of({"old", "new"});
    const Words change = random().chance(0.5) ? Words{"ZREM", "ranked", member}
                                              : Words{"ZINCRBY", "ranked", "5", member};
    return {{"ZADD", "ranked", "1", "old", "2", std::string(80, 'm')},
            undone_script(change),
            {"ZRANGE", "ranked", "0", "-1", "WITHSCORES"}};
  }

  Pipeline transaction() {
    Pipeline pipeline;
    if (random().chance(0.4))
      pipeline.push_back({"WATCH", generator().some_key(random()), generator().some_key(random())});
    pipeline.push_back({"MULTI"});
    if (random().chance(0.4)) pipeline.push_back({"ONERROR", "ROLLBACK"});
    for (int64_t left = random().between(1, 5); left > 0; --left)
      pipeline.push_back(command(Use::queued));
    pipeline.push_back({random().chance(0.05) ? "DISCARD" : "EXEC"});
    return pipeline;
  }
};

class Cache final : public Pipelines {
 public:
  using Pipelines::Pipelines;

 protected:
  Pipeline greeting() override {
    mode_ = one_of({"", "", "BCAST", "OPTIN", "OPTOUT"});
    Words track = {"CLIENT", "TRACKING", "ON"};
    if (!mode_.empty()) track.push_back(mode_);
    if (mode_ == "BCAST" && random().chance(0.5))
      track.insert(track.end(), {"PREFIX", generator().some_key(random()).substr(0, 3)});
    return {{"HELLO", "3"}, track};
  }

  // A client that has found its keys in its cache asks the node nothing about them for a while.
  Pipeline draw() override {
    if (random().chance(0.4)) return {{"PING"}};
    Pipeline pipeline;
    for (int64_t left = random().between(1, 3); left > 0; --left) {
      if (mode_.starts_with("OPT") && random().chance(0.5))
        pipeline.push_back({"CLIENT", "CACHING", mode_ == "OPTIN" ? "YES" : "NO"});
      pipeline.push_back(command(random().chance(0.1) ? Use::nested : Use::reading));
    }
    return pipeline;
  }

 private:
  std::string mode_;
};

class PipelinedPublisher final : public Pipelines {
 public:
  using Pipelines::Pipelines;

 protected:
  Pipeline draw() override {
    Pipeline pipeline(1 + random().below(5));
    for (Words& words : pipeline)
      words = {one_of({"PUBLISH", "PUBLISH", "SPUBLISH"}), "channel:" + number(0, 2), own_name()};
    return pipeline;
  }
};

class Listener final : public Pipelines {
 public:
  using Pipelines::Pipelines;

 protected:
  Pipeline greeting() override {
    return {{"HELLO", "3"}, change("SUBSCRIBE"), change("SUBSCRIBE")};
  }

  Pipeline draw() override {
    if (random().chance(0.94)) return {{"PING"}};
    return {change(random().chance(0.4) ? "SUBSCRIBE" : "UNSUBSCRIBE")};
  }

 private:
  Words change(const std::string& verb) {
    const std::string kind = one_of({"", "P", "S"});
    if (kind == "P") return {kind + verb, one_of({"channel:*", "*:1", "__key*"})};
    return {kind + verb, "channel:" + number(0, 2)};
  }
};

// Moves the memory limit about, and gives keys deadlines and takes them away while they are evicted.
class Memory final : public Pipelines {
 public:
  using Pipelines::Pipelines;

 protected:
  Pipeline draw() override {
    const std::string key = "volatile:" + number(0, 2);
    const uint64_t chosen = random().below(100);
    if (chosen < 1) return {{"CONFIG", "SET", "maxmemory", "0"}};
    if (chosen < 4) return random().chance(0.15) ? outgrow_limit() : new_limit();
    if (chosen < 35)
      return {{"PERSIST", "volatile:0"}, {"PERSIST", "volatile:1"}, {"PERSIST", "volatile:2"}};
    if (chosen < 65) return {{"PEXPIRE", key, number(100, 5'000)}};
    if (chosen < 70) return {{"DEL", key}};
    return {{"SET", key, std::string(random().below(8'000), 'v'), "PX", number(100, 5'000)}};
  }

 private:
  // Far more than the limit in one transaction, which leaves nothing of it behind.
  static Pipeline outgrow_limit() {
    Pipeline pipeline = {{"CONFIG", "SET", "maxmemory", "200000", "maxmemory-policy", "noeviction"},
                         {"MULTI"}};
    Words remove = {"DEL"};
    for (int i = 0; i < 6; ++i) {
      remove.push_back(fmt::format("large{}", i));
      pipeline.push_back({"SETRANGE", remove.back(), "400000", "x"});
    }
    pipeline.insert(pipeline.end(), {remove, {"EXEC"}});
    return pipeline;
  }

  // Data without deadlines would soon leave a volatile policy nothing to do.
  Pipeline new_limit() {
    const std::string among = one_of({"volatile-", "volatile-", "allkeys-"});
    std::string policy = among + one_of({"lru", "lfu", "random", "ttl"});
    if (policy == "allkeys-ttl") policy = "noeviction";
    const int64_t bytes = int64_t{2'000} << random().below(4);
    Pipeline pipeline = {
        {"CONFIG", "SET", "maxmemory", number(bytes, 2 * bytes), "maxmemory-policy", policy}};
    if (random().chance(0.3)) pipeline.push_back({"FLUSHALL"});
    return pipeline;
  }
};

// Its quotas cover its own keys and those of the other clients. Their keys are counted in small
// steps, so that writes, snapshots and faults come between the steps.
class QuotaKeeper final : public Pipelines {
 public:
  using Pipelines::Pipelines;

 protected:
  Pipeline draw() override {
    const std::string key = "tenant:" + number(0, 3), value(random().below(1'500), 'v');
    const uint64_t chosen = random().below(100);
    if (chosen < 18) return {change_quota(chosen < 12)};
    if (chosen < 20) return {{"COTERIE", "SETLIMITS", "nobody", "RATE", number(0, 2)}};
    if (chosen < 23 && may_swap(options())) return {{"SWAPDB", "0", "1"}};
    if (chosen < 30) return {{"MOVE", key, "1"}};
    if (chosen < 40) return {{"DEL", key}};
    if (chosen < 55) return {{"SET", "outside:0", value}, {"RENAME", "outside:0", key}};
    if (chosen < 70)
      return {{"EVAL", "return redis.call('SET', KEYS[1], ARGV[1])", "1", key, value}};
    return {{"SET", key, value, "PX", number(100, 5'000)}};
  }

 private:
  Words change_quota(bool set) {
    static const std::vector<Words> scopes = {{"PREFIX", "tenant:"},
                                              {"PREFIX", "tenant:", "DB", "0"},
                                              {"PREFIX", "tenant:1"},
                                              {"PREFIX", "s"},
                                              {"PREFIX", "string:", "DB", "1"},
                                              {"PREFIX", "list:"},
                                              {"DB", "1"}};
    const uint64_t scope = random().below(scopes.size());
    const std::string name = fmt::format("q{}", scope);
    if (!set) return {"COTERIE", "DELQUOTA", name};
    Words words = {"COTERIE", "SETQUOTA", name, number(200, 4'000), "STEP", number(1, 3)};
    words.insert(words.end(), scopes[scope].begin(), scopes[scope].end());
    return words;
  }
};

// A pipeline arrives within one entry, so the keys change between an offer and its acceptance.
class Contender final : public Pipelines {
 public:
  using Pipelines::Pipelines;

 protected:
  Pipeline draw() override {
    if (random().chance(0.35)) return {{"DEL", "contended:0", "contended:1"}, wait()};
    Pipeline pipeline(1 + random().below(5));
    for (Words& words : pipeline) words = change();
    return pipeline;
  }

 private:
  bool uses_lists() const { return options().run_seed % 3 != 0; }
  std::pair<std::string, std::string> both_keys() {
    const uint64_t first = random().below(2);
    return {fmt::format("contended:{}", first), fmt::format("contended:{}", 1 - first)};
  }

  Words wait() {
    const auto [key, other] = both_keys();
    if (random().chance(0.5)) return {uses_lists() ? "BLPOP" : "BZPOPMIN", key, other, "0.1"};
    if (!uses_lists()) return {"BZMPOP", "0.1", "2", key, other, "MAX", "COUNT", "2"};
    if (random().chance(0.5)) return {"BLMOVE", key, other, "LEFT", "RIGHT", "0.1"};
    return {"BLMPOP", "0.1", "2", key, other, "RIGHT", "COUNT", "2"};
  }

  Words change() {
    const auto [key, other] = both_keys();
    const uint64_t chosen = random().below(10);
    if (chosen < 1) return {"DEL", key};
    if (chosen < 2) return {"PEXPIRE", key, "1"};
    if (chosen < 4) return {"RENAME", key, other};
    if (chosen < 6) return {uses_lists() ? "LPOP" : "ZPOPMIN", key};
    if (uses_lists()) return {"RPUSH", key, number(0, 99)};
    return {"ZADD", key, number(0, 9), number(0, 99)};
  }
};

class Documents final : public Pipelines {
 public:
  using Pipelines::Pipelines;

 protected:
  Pipeline draw() override {
    const uint64_t chosen = random().below(100);
    const auto draw_command = [&] {
      return options().kind == Kind::search ? draw_search_command(random(), may_swap(options()))
                                            : draw_document_command(random());
    };
    if (chosen < 2) return {{"HELLO", number(2, 3)}};
    if (chosen < 7) return {undone_script(draw_command())};
    Pipeline pipeline(chosen < 50 ? 2 + random().below(4) : 1);
    for (Words& words : pipeline) words = draw_command();
    if (chosen >= 25) return pipeline;
    if (random().chance(0.6)) pipeline.insert(pipeline.begin(), {"ONERROR", "ROLLBACK"});
    pipeline.insert(pipeline.begin(), {"MULTI"});
    if (random().chance(0.3))
      pipeline.insert(pipeline.begin(), {"WATCH", draw_document_key(random())});
    pipeline.push_back({"EXEC"});
    return pipeline;
  }
};

}  // namespace

std::unique_ptr<Script> generated_script(const ScriptOptions& options) {
  if (options.kind == Kind::documents || options.kind == Kind::search)
    return std::make_unique<Documents>(options);
  if (options.kind == Kind::contender) return std::make_unique<Contender>(options);
  if (options.kind == Kind::cache) return std::make_unique<Cache>(options);
  if (options.kind == Kind::publisher) return std::make_unique<PipelinedPublisher>(options);
  if (options.kind == Kind::listener) return std::make_unique<Listener>(options);
  if (options.kind == Kind::commands) return std::make_unique<Commands>(options);
  if (options.kind == Kind::quotas) return std::make_unique<QuotaKeeper>(options);
  // So fast that some of its writes come between the leader's choice and the eviction.
  ScriptOptions hasty = options;
  hasty.pause_mean.ns /= 4;
  return std::make_unique<Memory>(hasty);
}

}  // namespace coterie::workload
