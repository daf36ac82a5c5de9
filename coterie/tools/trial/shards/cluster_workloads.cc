// Commands that concern all groups: counting and flushing a database, and changes of the catalog.
#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>

#include <fmt/format.h>

#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

// A database of its own has a fixed population, and one key that keeps changing its name.
class CensusWorkload final : public Workload {
 public:
  void set_up(Talk& talk) override {
    Talk::Words fill{"MSET", rover_, "x"};
    for (uint64_t i = 0; i < 24; ++i) {
      const std::string name = fmt::format("citizen{}", i);
      population_.push_back(i % 4 == 0 ? name : tagged(i / 4, name));
      fill.insert(fill.end(), {population_.back(), std::string(talk.plan().value_bytes + 1, 'x')});
    }
    std::ranges::sort(population_);
    talk.insist({select_, fill}, {});
  }

  void converse(Talk& talk) override {
    Random& random = talk.random();
    const uint64_t what = random.below(10), tag = random.below(shared_tags);
    const std::string& citizen = population_[random.below(population_.size())];
    if (what < 2) return talk.ask({select_, {"SETRANGE", citizen, "0", talk.unique()}});
    if (what < 4) return rename(talk, tagged(tag, rover));
    if (what < 6) return scan(talk, "0", {});
    if (what < 8) return count(talk);
    list(talk);
  }

  void close(Talk& talk) override {
    list(talk);
    scan(talk, "0", {});
  }

 private:
  static constexpr std::string_view rover = "rover";

  void rename(Talk& talk, const std::string& name) {
    ++renames_begun_;
    talk.ask({select_, {"RENAME", std::exchange(rover_, name), name}},
             [this](const Told& told) { renames_ended_ += told.ok() || told.failed() ? 1 : 0; });
  }

  // Groups answer at different moments, so a key that is renamed meanwhile may count under both names or
  // under none. `ended`: how many renames had ended at the request.
  bool may_find(int64_t rovers, int64_t ended) const {
    return rovers >= 0 && std::abs(rovers - 1) <= renames_begun_ - ended;
  }

  // Within MULTI the count is exact.
  void count(Talk& talk) {
    const bool exact = talk.random().chance(0.3);
    Talk::Pipeline pipeline{select_, {"DBSIZE"}};
    if (exact) pipeline = {select_, {"MULTI"}, {"DBSIZE"}, {"EXEC"}};
    talk.attempt(pipeline, [this, &talk, exact, ended = renames_ended_](const Told& told) {
      const int64_t keys = (exact ? told.value.elements.at(0) : told.value).integer;
      if (!may_find(keys - std::ssize(population_), exact ? renames_begun_ : ended))
        talk.wrong(fmt::format("DBSIZE counts {} of {} keys", keys, population_.size() + 1));
    });
  }

  void list(Talk& talk) {
    talk.attempt({select_, {"KEYS", "*"}}, [this, &talk, ended = renames_ended_](const Told& told) {
      std::vector<std::string> found;
      for (const resp::Value& key : told.value.elements)
        (key.text.ends_with(rover) ? rover_ : found.emplace_back()) = key.text;
      const size_t rovers = told.value.elements.size() - found.size();
      std::ranges::sort(found);
      if (!may_find(static_cast<int64_t>(rovers), ended) || found != population_) {
        talk.wrong(fmt::format("KEYS lists {} of {} fixed keys, and the renamed key {} times",
                               found.size(), population_.size(), rovers));
      }
    });
  }

  void scan(Talk& talk, const std::string& cursor, const std::set<std::string>& so_far) {
    talk.attempt(
        {select_, {"SCAN", cursor, "COUNT", "4"}}, [this, &talk, so_far](const Told& told) {
          std::set<std::string> found = so_far;
          for (const resp::Value& key : told.value.elements.at(1).elements) {
            if (!key.text.ends_with(rover)) found.insert(key.text);
          }
          const std::string next = told.value.elements[0].text;
          // Slots move between the calls.
          if (next != "0")
            return talk.after(milliseconds(5), [=, this, &talk] { scan(talk, next, found); });
          if (!std::ranges::equal(found, population_))
            talk.wrong(fmt::format("SCAN finds {} of {} keys", found.size(), population_.size()));
        });
  }

  const Talk::Words select_{"SELECT", "3"};
  std::vector<std::string> population_;   // ascending
  std::string rover_ = tagged(0, rover);  // its name, as far as it is known
  int64_t renames_begun_ = 0, renames_ended_ = 0;
};

// A database of its own is written and flushed. What a flush has removed does not come back, and nothing
// disappears without one.
class FlushesWorkload final : public Workload {
 public:
  void converse(Talk& talk) override {
    const uint64_t what = talk.random().below(10);
    if (what < 3) return write(talk);
    if (what < 6) return flush(talk);
    read(talk);
  }
  void close(Talk& talk) override { read(talk); }

 private:
  void write(Talk& talk) {
    const std::string value = talk.unique();
    talk.attempt({select_, set_tagged(shared_tags, "flushed", value)},
                 [this, value](const Told& told) {
                   written_[value] = told.returned;
                   last_write_ = std::max(last_write_, told.called);
                 });
  }

  void flush(Talk& talk) {
    ++open_flushes_;
    talk.ask({select_, {"FLUSHDB"}}, [this](const Told& told) {
      if (told.ok() || told.failed()) --open_flushes_;
      if (!told.ok()) return;
      flush_called_ = std::max(flush_called_, told.called);
      flush_returned_ = told.returned;
    });
  }

  void read(Talk& talk) {
    const auto judge = [this, &talk, flushed = flush_called_,
                        written = last_write_](const Told& told) {
      const auto& values = told.value.elements;
      if (!std::ranges::all_of(values, [&](const auto& value) { return value == values[0]; }))
        return talk.wrong("a flush or a write has missed a key: " + resp::describe(told.value));
      const auto write = written_.find(values.at(0).text);
      if (write != written_.end() && write->second < flushed)
        talk.wrong(fmt::format("the value {} is back after a flush", write->first));
      if (values[0].is_null() && open_flushes_ == 0 && flush_returned_ < written)
        talk.wrong("keys are gone, and nobody has flushed them");
    };
    talk.attempt({select_, on_tagged("MGET", shared_tags, "flushed")}, judge);
  }

  const Talk::Words select_{"SELECT", "4"};
  std::map<std::string, Instant> written_;                       // when each value was acknowledged
  Instant last_write_{0}, flush_called_{0}, flush_returned_{0};  // of those that were acknowledged
  uint64_t open_flushes_ = 0;                                    // under way, or without an answer
};

// Each client keeps replacing a user and a function of its own. Once that is acknowledged, it tries them
// through another node, on the keys of all groups.
class CatalogWorkload final : public Workload {
 public:
  void converse(Talk& talk) override {
    const std::string name = fmt::format("own{}", talk.number());
    const int64_t version = ++versions_;
    if (talk.random().chance(0.5)) return change_user(talk, name, version);
    const std::string source = fmt::format(
        "#!lua name={0}\nredis.register_function('{0}', function(keys) "
        "redis.call('INCR', keys[1]) return {1} end)",
        name, version);
    talk.ask({{"FUNCTION", "LOAD", "REPLACE", source}}, [=, this, &talk](const Told& told) {
      if (!told.ok() && !told.failed()) unknown_.insert(version);
      if (told.ok()) call_function(talk, name, version);
    });
  }

 private:
  void call_function(Talk& talk, const std::string& name, int64_t version) {
    const std::string key = tagged(talk.random().below(shared_tags), "called");
    talk.ask(
        {{"AUTH", "default", "any"}, {"FCALL", name, "1", key}}, {.elsewhere = true},
        [=, this, &talk](const Told& told) {
          const int64_t found = told.value.integer;
          if (!told.ok() || found == version || unknown_.contains(found)) return;
          if (told.value.text.starts_with("NOPERM")) return;  // the login was refused
          talk.wrong(fmt::format("version {} of a function is loaded, and FCALL on {} gives {}",
                                 version, key, resp::describe(told.value)));
        });
  }

  // Each version of the user may write only the keys that end with its number.
  void change_user(Talk& talk, const std::string& name, int64_t version) {
    const Talk::Words change{"ACL",    "SETUSER", name,        "on",
                             "nopass", "+@all",   "resetkeys", fmt::format("~*:{}", version)};
    talk.attempt({change}, [=, this, &talk](const Told&) {
      const int64_t revoked = std::exchange(granted_[name], version);
      if (revoked == 0) return;
      const std::string key = tagged(talk.random().below(shared_tags), fmt::format(":{}", revoked));
      talk.ask_all(
          {{"AUTH", name, "any"}, {"DEL", key}}, {.elsewhere = true}, [=, &talk](const auto& all) {
            if (all[0].value.text == "OK" && all[1].ok() && !all[1].value.is_error())
              talk.wrong(fmt::format("the user {} writes {} after that was revoked", name, key));
          });
    });
  }

  int64_t versions_ = 0;
  std::set<int64_t> unknown_;               // these versions may be loaded at any later time
  std::map<std::string, int64_t> granted_;  // by user: the last that was acknowledged
};

}  // namespace

std::unique_ptr<Workload> census_workload() { return std::make_unique<CensusWorkload>(); }
std::unique_ptr<Workload> flushes_workload() { return std::make_unique<FlushesWorkload>(); }
std::unique_ptr<Workload> catalog_workload() { return std::make_unique<CatalogWorkload>(); }

}  // namespace coterie::trial
