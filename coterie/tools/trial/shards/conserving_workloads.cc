// Transactions across groups that keep a sum or a set, and reads that must always find it whole.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

// Amounts move between accounts whose sum is 0, and a ledger counts the transfers. Twins are written
// and deleted together.
class AccountsWorkload final : public WorkloadInAnyDatabase {
 public:
  void converse(Talk& talk) override {
    const uint64_t what = talk.random().below(12);
    if (what < 5) return transfer(talk, what);
    if (what < 8) return oracle(talk, false);
    if (what < 10) return write_twins(talk);
    talk.ask({on_tagged("MGET", twins, "twin")}, [&talk](const Told& told) {
      const auto& values = told.value.elements;
      if (told.ok() && std::ranges::count(values, values.at(0)) != twins)
        talk.wrong("MGET finds different twins: " + resp::describe(told.value));
    });
  }
  void close(Talk& talk) override { oracle(talk, true); }

 private:
  static constexpr uint64_t accounts = 4;
  static constexpr int64_t twins = 3;
  // It takes its keys from ARGV, and it writes what it has computed from its reads.
  static constexpr const char* transfer_source =
      "for i, by in ipairs({-ARGV[4], ARGV[4], 1}) do "
      "redis.call('SET', ARGV[i], (redis.call('GET', ARGV[i]) or 0) + by) end return 1";

  void transfer(Talk& talk, uint64_t how) {
    const uint64_t first = talk.random().below(accounts);
    const std::string from = tagged(first, "account");
    const std::string to = tagged((first + 1 + talk.random().below(3)) % accounts, "account");
    const int64_t amount = talk.random().between(1, 1'000);
    const std::string by = std::to_string(amount);
    if (how < 2)
      return count(talk, in_multi({{"DECRBY", from, by}, {"INCRBY", to, by}, {"INCR", ledger_}}));
    if (how == 2) return count(talk, {{"EVAL", transfer_source, "0", from, to, ledger_, by}});
    // It has read the declared key when it meets a lock on another one, and must read it again.
    if (how == 3) return count(talk, {{"EVAL", transfer_source, "1", from, from, to, ledger_, by}});
    talk.ask_all({{"WATCH", from, to}, {"MGET", from, to}}, {}, [=, this, &talk](const auto& all) {
      if (!all[0].ok() || !all[1].ok()) return;
      const auto& held = all[1].value.elements;
      const Talk::Words write{"MSET", from, std::to_string(number_in(held.at(0)) - amount), to,
                              std::to_string(number_in(held.at(1)) + amount)};
      count(talk, in_multi({write, {"INCR", ledger_}}), {.same_connection = true});
    });
  }

  void count(Talk& talk, const Talk::Pipeline& pipeline, Talk::How how = {}) {
    ++possible_;
    talk.ask(pipeline, how, [this](const Told& told) {
      certain_ += told.ok() ? 1 : 0;
      possible_ -= told.failed() ? 1 : 0;
    });
  }

  void oracle(Talk& talk, bool insist) {
    Talk::Words read = on_tagged("MGET", accounts, "account");
    read.push_back(ledger_);
    if (talk.random().chance(0.3)) {
      read[0] = "EVAL_RO";
      read.insert(read.begin() + 1, {"return redis.call('MGET', unpack(ARGV))", "0"});
    }
    const auto judge = [this, &talk, least = certain_](const Told& told) {
      int64_t sum = 0;
      for (size_t i = 0; i < accounts; ++i) sum += number_in(told.value.elements.at(i));
      if (sum != 0) talk.wrong("the accounts do not add up to 0: " + resp::describe(told.value));
      const int64_t counted = number_in(told.value.elements.at(accounts));
      if (counted < least || counted > possible_) {
        talk.wrong(fmt::format("the ledger has {} transfers, and should have {} to {}", counted,
                               least, possible_));
      }
    };
    insist ? talk.insist({read}, {}, judge) : talk.attempt({read}, judge);
  }

  static void write_twins(Talk& talk) {
    if (talk.random().chance(0.3)) {
      return talk.ask({on_tagged("DEL", twins, "twin")}, [&talk](const Told& told) {
        if (told.ok() && told.value.integer % twins != 0)
          talk.wrong(fmt::format("DEL finds {} of {} twins", told.value.integer, twins));
      });
    }
    Talk::Words write = set_tagged(twins, "twin", talk.unique());
    if (talk.random().chance(0.3)) write[0] = "MSETNX";
    talk.ask({write});
  }

  const std::string ledger_ = tagged(accounts, "ledger");
  int64_t certain_ = 0, possible_ = 0;  // transfers
};

// The same items are at all times in three lists, and also in three sets. One of three keys holds a
// baton. With long values the collections are too large to be fetched with their locks.
class ItemsWorkload final : public WorkloadInAnyDatabase {
 public:
  void set_up(Talk& talk) override {
    Talk::Pipeline fill;
    for (uint64_t i = 0; i < items; ++i) {
      items_.push_back(std::to_string(i) + std::string(2 * talk.plan().value_bytes, '.'));
      fill.push_back({"RPUSH", tagged(i % places, "list"), items_.back()});
      fill.push_back({"SADD", tagged(i % places, "set"), items_.back()});
    }
    fill.push_back({"SET", tagged(0, "baton"), items_[0]});
    talk.insist(in_multi(fill), {});
  }

  void converse(Talk& talk) override {
    const uint64_t from = talk.random().below(places);
    const uint64_t to = (from + 1 + talk.random().below(places - 1)) % places;
    const std::string list = tagged(from, "list"), other_list = tagged(to, "list");
    const std::string set = tagged(from, "set"), other_set = tagged(to, "set");
    switch (talk.random().below(12)) {
      case 0:
        return talk.ask({{"LMOVE", list, other_list, "LEFT", "RIGHT"}});
      case 1:
        return talk.ask({{"BLMOVE", list, other_list, "RIGHT", "LEFT", "0.05"}});
      case 2:
        return talk.ask({{"RENAMENX", list, other_list}});
      case 3:
      case 4:
        return talk.ask({{"SMOVE", set, other_set, items_[talk.random().below(items)]}});
      case 5:
        return talk.ask(in_multi({{"SUNIONSTORE", other_set, other_set, set}, {"UNLINK", set}}));
      case 6:
      case 7:
        return talk.ask({{"RENAME", tagged(from, "baton"), tagged(to, "baton")}});
      case 8:
        return talk.ask({on_tagged("SUNION", places, "set")}, [this, &talk](const Told& told) {
          if (told.ok()) judge(talk, "SUNION", {told.value});
        });
      default:
        return talk.attempt(read_all(), [this, &talk](const Told& told) { judge_all(talk, told); });
    }
  }

  void close(Talk& talk) override {
    talk.insist(read_all(), {}, [this, &talk](const Told& told) { judge_all(talk, told); });
  }

 private:
  static constexpr uint64_t places = 3, items = 8;

  static Talk::Pipeline read_all() {
    Talk::Pipeline reads{on_tagged("EXISTS", places, "baton")};
    for (uint64_t i = 0; i < places; ++i) reads.push_back({"LRANGE", tagged(i, "list"), "0", "-1"});
    for (uint64_t i = 0; i < places; ++i) reads.push_back({"SMEMBERS", tagged(i, "set")});
    return in_multi(reads);
  }

  void judge_all(Talk& talk, const Told& told) const {
    const auto& replies = told.value.elements;
    if (replies.at(0).integer != 1)
      talk.wrong(fmt::format("there are {} batons instead of one", replies[0].integer));
    judge(talk, "the lists", {replies.begin() + 1, replies.begin() + 1 + places});
    judge(talk, "the sets", {replies.begin() + 1 + places, replies.end()});
  }

  void judge(Talk& talk, std::string_view what, const std::vector<resp::Value>& replies) const {
    std::vector<std::string> found;
    for (const resp::Value& reply : replies) {
      for (const resp::Value& item : reply.elements) found.push_back(item.text);
    }
    std::ranges::sort(found);
    if (found == items_) return;
    std::string numbers;
    for (const std::string& item : found) numbers += item.substr(0, 1);
    talk.wrong(fmt::format("each of {} items should be in {} once, and they are: {}", items, what,
                           numbers));
  }

  std::vector<std::string> items_;  // ascending
};

// The first write of a transaction exceeds a quota. It has begun below it, so the others must follow.
class RoomWorkload final : public Workload {
 public:
  void set_up(Talk& talk) override {
    talk.insist({{"COTERIE", "SETQUOTA", "tight", "1000", "PREFIX", tagged(0, "tight")}}, {});
  }

  void converse(Talk& talk) override {
    const std::string ballast = tagged(0, "tight-ballast"), value = talk.unique();
    const std::string inside = tagged(0, "tight"), outside = tagged(1, "tight");
    const uint64_t what = talk.random().below(3);
    if (what == 0) return talk.ask({{"DEL", ballast}});
    if (what == 1) {
      return talk.ask(in_multi({{"SET", ballast, std::string(2'000, 'x')},
                                {"SET", inside, value},
                                {"SET", outside, value}}));
    }
    talk.ask({{"MGET", inside, outside}}, [&talk](const Told& told) {
      if (told.ok() && told.value.elements.at(0) != told.value.elements.at(1))
        talk.wrong("a quota has stopped half of a transaction: " + resp::describe(told.value));
    });
  }
};

// The data keep outgrowing maxmemory. A key that is evicted while it is locked makes a step give another
// reply than in the speculation, which every run checks.
class EvictionsWorkload final : public Workload {
 public:
  void set_up(Talk& talk) override {
    talk.insist({{"CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", "12000"}},
                {});
  }

  void converse(Talk& talk) override {
    Talk::Pipeline appends(2);
    for (Talk::Words& append : appends) {
      const uint64_t key = talk.random().below(2 * shared_tags);
      append = {"APPEND", tagged(key, fmt::format("growing{}", key)), std::string(700, 'x')};
    }
    talk.ask(talk.random().chance(0.5) ? in_multi(appends) : Talk::Pipeline{appends[0]},
             [&talk](const Told& told) {
               if (told.value.text.find("OOM") != std::string::npos && talk.plan().faults.empty() &&
                   !talk.plan().ambushes)
                 talk.wrong("a cache refuses a write: " + told.value.text);
             });
  }
};

}  // namespace

std::unique_ptr<Workload> evictions_workload() { return std::make_unique<EvictionsWorkload>(); }
std::unique_ptr<Workload> room_workload() { return std::make_unique<RoomWorkload>(); }
std::unique_ptr<Workload> accounts_workload() { return std::make_unique<AccountsWorkload>(); }
std::unique_ptr<Workload> items_workload() { return std::make_unique<ItemsWorkload>(); }

}  // namespace coterie::trial
