// Writers at fixed nodes change one VersionedValue or one AddWinsSet, with the requests of
// python/coterie/merging.py. The model has no clocks and no order of delivery. It records which
// writes each writer was shown. A version or an add must be there exactly if it has been applied, and
// no write that was shown it has been applied.
#include <algorithm>
#include <set>
#include <sstream>

#include <fmt/format.h>

#include "tests/recipes/simulated/faulty_cluster.h"
#include "tests/recipes/simulated/merging_scripts.h"

namespace coterie::trial {

namespace {

// A write is known by its dot, "WRITER:NUMBER", which is also the text of its version.
using Dots = std::set<std::string>;

struct MergingWrite {
  std::string dot;
  std::string in_clock;  // its entry in a clock, "NAME:NUMBER". Each version has a name of its own
  std::string member;    // empty for a value
  bool adds = false;     // a version or an add, and not a deletion or a removal
  Dots replaces;
};

struct MergingWriter {
  SimClient& client;
  std::string name;
  std::vector<MergingWrite> writes = {};  // the first has the number 1
  size_t known_applied = 0;               // so many of them have left the node's backlog
};

// A version or an add, as a read shows it.
struct ShownWrite {
  std::string member;
  std::string in_clock;  // "NAME:NUMBER"
};
using ShownWrites = std::map<std::string, ShownWrite>;  // by dot

struct MergingRead {
  ShownWrites shown;
  std::map<std::string, size_t> applied;  // by writer: the number of its last applied write
};

// "NAME:NUMBER NAME:NUMBER". Of several numbers for a name, the highest counts.
std::map<std::string, size_t> parse_clock(const std::string& text) {
  std::map<std::string, size_t> clock;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    const size_t colon = word.find(':');
    size_t& number = clock[word.substr(0, colon)];
    number = std::max<size_t>(number, std::stoul(word.substr(colon + 1)));
  }
  return clock;
}

class MergingRun {
 public:
  enum class Kind : uint8_t { value, set };

  MergingRun(Kind kind, uint64_t seed, const EditLua& edit) : kind_(kind), cluster_(seed) {
    for (std::string* script : {&write_script_, &add_script_, &remove_script_}) edit(*script);
  }

  // Many writers conflict often. With a single one, no other write soon replaces a lost version.
  RecipeRun run() {
    const uint64_t writers = cluster_.random().chance(0.5) ? 2 * FaultyCluster::nodes : 1;
    for (uint64_t i = 0; i < writers; ++i) {
      go_on(writers_.emplace_back(MergingWriter{cluster_.client_at(1 + i % FaultyCluster::nodes),
                                                fmt::format("{:016x}", cluster_.random().next())}));
    }
    cluster_.run(seconds(20));
    for (MergingWriter& writer : writers_) {
      const std::string left = resp::describe(cluster_.await(writer.client, {"WAITEVENTUAL", "0"}));
      if (left != "[0, 0]") cluster_.fail("WAITEVENTUAL answers " + left);
    }
    for (MergingWriter& writer : writers_) {
      cluster_.await(writer.client, {"READWRITE"});
      MergingRead read = parse(cluster_.await(writer.client, {"HGETALL", key_}));
      for (const MergingWriter& each : writers_) read.applied[each.name] = each.writes.size();
      judge(read);
    }
    return cluster_.report();
  }

 private:
  void go_on(MergingWriter& writer) {
    if (!cluster_.healed()) cluster_.pause(300, [this, &writer] { read_then_write(writer); });
  }

  void read_then_write(MergingWriter& writer) {
    if (cluster_.random().chance(writers_.size() == 1 ? 0.15 : 0.005))
      cluster_.restart_cut_off(writer.client.at());
    cluster_.ask(writer.client, {{"READONLY"}, {"HGETALL", key_}},
                 [this, &writer](const resp::Value& fields) {
                   MergingRead read = parse(fields);
                   judge(read);
                   add_own_writes(writer, read);
                   cluster_.pause(400, [this, &writer, read] { write(writer, read.shown); });
                 });
  }

  MergingRead parse(const resp::Value& fields) const {
    MergingRead read;
    for (size_t i = 0; i + 1 < fields.elements.size(); i += 2) {
      const std::string &field = fields.elements[i].text, &text = fields.elements[i + 1].text;
      if (field == "writers") {
        read.applied = parse_clock(text);
      } else if (kind_ == Kind::value) {
        read.shown[text] = {"", field.substr(1)};
      } else {
        std::istringstream dots(text);
        for (std::string dot; dots >> dot;) read.shown[dot] = {field.substr(1), dot};
      }
    }
    return read;
  }

  // During the run, the object's own field says which writes are applied. At the end all must be.
  void judge(MergingRead& read) {
    std::map<std::string, std::string> due;  // members by dot
    Dots replaced;
    for (const MergingWriter& writer : writers_) {
      for (size_t i = 0; i < std::min(read.applied[writer.name], writer.writes.size()); ++i) {
        const MergingWrite& write = writer.writes[i];
        if (write.adds) due[write.dot] = write.member;
        replaced.insert(write.replaces.begin(), write.replaces.end());
      }
    }
    for (const std::string& dot : replaced) due.erase(dot);
    std::set<std::string> members;
    for (const auto& [dot, member] : due) {
      if (!read.shown.contains(dot) || read.shown[dot].member != member)
        cluster_.fail(dot + " is lost, although no write that has seen it is applied");
      if (!members.insert(member).second) cluster_.count("concurrent writes kept");
    }
    for (const auto& [dot, shown] : read.shown) {
      if (due.contains(dot)) continue;
      cluster_.fail(dot + (replaced.contains(dot) ? " is there, although it was replaced"
                                                  : " is there, but does not count as applied"));
    }
  }

  // A client's reads include its writes that still wait in the backlog.
  void add_own_writes(MergingWriter& writer, MergingRead& read) {
    if (read.applied[writer.name] < writer.known_applied) cluster_.count("read goes back");
    writer.known_applied = std::max(writer.known_applied, read.applied[writer.name]);
    for (size_t i = writer.known_applied; i < writer.writes.size(); ++i) {
      const MergingWrite& write = writer.writes[i];
      for (const std::string& dot : write.replaces) read.shown.erase(dot);
      if (write.adds) read.shown[write.dot] = {write.member, write.in_clock};
    }
    if (writer.writes.size() > writer.known_applied + 2) cluster_.count("backlog of three writes");
  }

  void write(MergingWriter& writer, const ShownWrites& shown) {
    Random& random = cluster_.random();
    const std::string number = std::to_string(writer.writes.size() + 1);
    MergingWrite write;
    write.dot = write.in_clock = writer.name + ":" + number;
    write.adds = random.chance(kind_ == Kind::value ? 0.85 : 0.55);
    if (kind_ == Kind::set) write.member = random.chance(0.5) ? "tea" : "milk";
    const bool has_clock = !write.adds || (kind_ == Kind::value && random.chance(0.6));
    const std::string clock = has_clock ? replace_shown(write, shown) : "";
    FaultyCluster::Words words{"EVENTUAL", "EVAL", write_script_, "1", key_, writer.name, number};
    words.push_back(clock);
    if (kind_ == Kind::set) {
      words[2] = write.adds ? add_script_ : remove_script_;
      words.push_back(write.member);
      // Whoever sees this add has also seen the writer's earlier ones.
      for (const MergingWrite& earlier : writer.writes)
        if (write.adds && earlier.member == write.member) write.replaces.insert(earlier.dot);
    } else if (write.adds) {
      const std::string version_name = fmt::format("{:016x}", random.next());
      write.in_clock = version_name + ":" + number;
      words.insert(words.end(), {write.dot, version_name});
    }
    writer.writes.push_back(write);
    send(writer, words);
  }

  // Records what the write has seen, and returns the clock that says so.
  static std::string replace_shown(MergingWrite& write, const ShownWrites& shown) {
    std::string all, clock;
    for (const auto& [dot, one] : shown) {
      if (one.member != write.member) continue;
      write.replaces.insert(dot);
      all += one.in_clock + " ";
    }
    for (const auto& [name, number] : parse_clock(all))
      clock += fmt::format("{}{}:{}", clock.empty() ? "" : " ", name, number);
    return clock;
  }

  // Crashes seldom lose just the reply, so the writer also repeats some writes that were answered.
  void send(MergingWriter& writer, const FaultyCluster::Words& words) {
    if (cluster_.random().chance(0.02)) cluster_.crash_soon(writer.client.at());
    cluster_.ask(writer.client, {{"READWRITE"}, words}, [this, &writer, words](const resp::Value&) {
      if (!cluster_.random().chance(0.2)) return go_on(writer);
      cluster_.count("write stored twice");
      cluster_.pause(1'000, [this, &writer, words] { send(writer, words); });
    });
  }

  const Kind kind_;
  const std::string key_ = kind_ == Kind::value ? "coterie:versions:{cart}" : "coterie:set:{cart}";
  std::string write_script_ = merging_write_script, add_script_ = merging_add_script,
              remove_script_ = merging_remove_script;
  FaultyCluster cluster_;
  std::deque<MergingWriter> writers_;
};

}  // namespace

RecipeRun run_versioned_value(uint64_t seed, const EditLua& edit) {
  return MergingRun(MergingRun::Kind::value, seed, edit).run();
}

RecipeRun run_add_wins_set(uint64_t seed, const EditLua& edit) {
  return MergingRun(MergingRun::Kind::set, seed, edit).run();
}

}  // namespace coterie::trial
