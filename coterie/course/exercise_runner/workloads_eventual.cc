// Broadcast, causal chat and counter. A read may lag behind, but shows nothing that nobody wrote,
// and once writes and faults are over every node comes to show all that was acknowledged
// (Burckhardt, "Principles of Eventual Consistency", 2014, chapter 5). See workloads.h.
#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

#include "coterie/course/exercise_runner/workload.h"
#include "coterie/course/exercise_runner/workloads.h"

namespace coterie::exercise {

namespace {

using Messages = std::set<int64_t>;

Messages messages_of(const Exchange& read) {
  Messages messages;
  if (const json::array* list = read.reply.at("messages").if_array()) {
    for (const json::value& message : *list) messages.insert(*integer_of(message));
  }
  return messages;
}

std::optional<int64_t> first_missing(const Messages& wanted, const Messages& shown) {
  for (const int64_t message : wanted) {
    if (!shown.contains(message)) return message;
  }
  return std::nullopt;
}

// Each client reads in the end, until nothing is missing.
class Converging : public Workload {
 public:
  void observe(const Exchange& exchange) final {
    if (!exchange.is("read")) observe_write(exchange);
    if (exchange.is_final && exchange.succeeded()) missing_[exchange.client] = missing_in(exchange);
  }

  std::optional<json::object> final_request(uint32_t client) final {
    if (missing_.contains(client) && !missing_.at(client)) return std::nullopt;
    return json::object{{"type", "read"}};
  }

  std::optional<Finding> check(Exchanges exchanges) const final {
    if (auto finding = check_reads(exchanges)) return finding;
    for (const auto& [client, finding] : missing_) {
      if (finding) return finding;
    }
    return std::nullopt;
  }

 protected:
  virtual void observe_write(const Exchange& write) = 0;
  virtual std::optional<Finding> missing_in(const Exchange& final_read) const = 0;
  virtual std::optional<Finding> check_reads(Exchanges exchanges) const = 0;

 private:
  std::map<uint32_t, std::optional<Finding>> missing_;  // in the latest final read of a client
};

class Broadcast : public Converging {
 public:
  explicit Broadcast(std::string_view write_type) : write_type_(write_type) {}

  json::object request(uint32_t, Random& random) override {
    if (random.chance(0.6)) return {{"type", "read"}};
    return {{"type", write_type_}, {"message", ++last_}};
  }

 protected:
  size_t write_of(int64_t message) const { return writes_.at(message); }

  void observe_write(const Exchange& write) override {
    if (write.may_have_happened()) writes_[write.asked("message")] = write.index;
    if (write.succeeded()) acknowledged_.insert(write.asked("message"));
  }

  // The picture is of the write: that is where it went wrong.
  std::optional<Finding> missing_in(const Exchange& read) const override {
    const auto missing = first_missing(acknowledged_, messages_of(read));
    if (!missing) return std::nullopt;
    return Finding{Rule::lost,
                   fmt::format("message {} was acknowledged, but n{} still lacks it at {:.0f} s, "
                               "long after the last fault",
                               *missing, read.node, Duration{read.returned.ns}.seconds()),
                   {write_of(*missing)}};
  }

  std::optional<Finding> check_reads(Exchanges exchanges) const override {
    for (const Exchange& read : exchanges) {
      if (!read.succeeded_as("read")) continue;
      for (const int64_t message : messages_of(read)) {
        if (writes_.contains(message) && exchanges[write_of(message)].called <= read.returned)
          continue;
        return Finding{
            Rule::wrong_reply,
            fmt::format("n{} shows message {}, which no client had sent, or which was refused",
                        read.node, message),
            {read.index}};
      }
    }
    return std::nullopt;
  }

 private:
  std::string_view write_type_;
  int64_t last_ = 0;
  std::map<int64_t, size_t> writes_;
  Messages acknowledged_;
};

// A post depends on all that its author had read or posted. Direct dependencies suffice: a read
// that has those of each of its messages has theirs, too.
class Chat final : public Broadcast {
 public:
  Chat() : Broadcast("post") {}

 private:
  std::optional<Finding> check_reads(Exchanges exchanges) const override {
    if (auto finding = Broadcast::check_reads(exchanges)) return finding;
    std::map<uint32_t, Messages> known;  // by client
    std::map<int64_t, Messages> dependencies;
    for (const Exchange& one : exchanges) {
      Messages& past = known[one.client];
      if (one.is("post")) dependencies[one.asked("message")] = past;
      if (one.succeeded_as("post")) past.insert(one.asked("message"));
      if (!one.succeeded_as("read")) continue;
      if (const auto missing = first_missing(past, messages_of(one))) {
        return Finding{
            Rule::causality,
            fmt::format("client {} had posted or read message {}, but its next read lacks it",
                        one.client, *missing),
            {write_of(*missing), one.index}};
      }
      past = messages_of(one);
    }
    for (const Exchange& read : exchanges) {
      if (!read.succeeded_as("read")) continue;
      const Messages shown = messages_of(read);
      for (const int64_t message : shown) {
        const auto missing = first_missing(dependencies[message], shown);
        if (!missing) continue;
        return Finding{
            Rule::causality,
            fmt::format("n{} shows message {} without message {}, which its author had seen",
                        read.node, message, *missing),
            {write_of(*missing), write_of(message), read.index}};
      }
    }
    return std::nullopt;
  }
};

class Counter final : public Converging {
 public:
  json::object request(uint32_t, Random& random) override {
    if (random.chance(0.5)) return {{"type", "read"}};
    return {{"type", "add"}, {"delta", random.between(1, 9)}};
  }

 private:
  void observe_write(const Exchange& add) override {
    if (add.succeeded()) acknowledged_ += add.asked("delta");
  }

  std::optional<Finding> missing_in(const Exchange& read) const override {
    if (read.replied("value") >= acknowledged_) return std::nullopt;
    return Finding{Rule::lost,
                   fmt::format("the acknowledged additions sum to {}, but n{} still counts {}, "
                               "long after the last fault",
                               acknowledged_, read.node, read.replied("value")),
                   {read.index}};
  }

  std::optional<Finding> check_reads(Exchanges exchanges) const override {
    for (const Exchange& read : exchanges) {
      if (!read.succeeded_as("read")) continue;
      int64_t most = 0;
      for (const Exchange& add : exchanges) {
        if (add.is("add") && add.may_have_happened() && add.called <= read.returned)
          most += add.asked("delta");
      }
      const int64_t value = read.replied("value");
      if (value >= 0 && value <= most) continue;
      return Finding{
          value < 0 ? Rule::wrong_reply : Rule::duplicate,
          fmt::format("n{} counts {}, but all additions so far sum to {}", read.node, value, most),
          {read.index}};
    }
    return std::nullopt;
  }

  int64_t acknowledged_ = 0;
};

}  // namespace

std::unique_ptr<Workload> broadcast_workload(Protocol) {
  return std::make_unique<Broadcast>("broadcast");
}
std::unique_ptr<Workload> chat_workload(Protocol) { return std::make_unique<Chat>(); }
std::unique_ptr<Workload> counter_workload(Protocol) { return std::make_unique<Counter>(); }

}  // namespace coterie::exercise
