// A reference model of the store: what each command must answer and leave behind, written as
// plainly as possible on standard containers. It shares no code with server/state, so a mistake that
// all replicas make alike shows as a difference from it. It is told the commands in the order in
// which they were executed, with the time of the log and the reply that the store gave.
//
// Where a command may choose (SPOP, SCAN, trimming with `~`), the model checks the store's choice
// and follows it. A command or an option that the model does not know is not judged: the model then
// reads the keys of that command from the store, and goes on from there.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/resp/value.h"

namespace coterie::workload::model {

using Words = std::vector<std::string>;
inline constexpr int64_t never = INT64_MAX;
inline constexpr size_t databases = 16;
// The rules for searches and vector sets know only the forms that are generated. They pass over indexes and
// keys whose names begin like this.
inline constexpr std::string_view free_form_prefix = "visit";

enum class Type : uint8_t { string, list, hash, set, zset, stream, json, vector_set, bloom_filter };

struct Field {
  std::string value;
  int64_t deadline_ms = never;
  bool operator==(const Field&) const = default;
};

using Id = std::pair<uint64_t, uint64_t>;
struct Pending {
  std::string consumer;
  int64_t delivered_ms = 0;
  int64_t deliveries = 0;
  // Higher for a later XNACK. It cannot be read from a store, so it is not compared. 0: unknown.
  uint64_t release = 0;

  bool is_released() const { return consumer.empty() && delivered_ms == 0; }
  bool is_idle_for(int64_t idle_ms, int64_t now_ms) const {
    return is_released() || idle_ms <= 0 || now_ms - delivered_ms >= idle_ms;
  }
  bool operator==(const Pending& other) const {
    return consumer == other.consumer && delivered_ms == other.delivered_ms &&
           deliveries == other.deliveries;
  }
};
struct Group {
  Id last;
  std::map<Id, Pending> pending;
  std::set<std::string> consumers;
  bool operator==(const Group&) const = default;
};
struct Stream {
  std::map<Id, Words> entries;
  Id last, highest_deleted;
  int64_t added = 0;
  std::map<std::string, Group> groups;
  bool operator==(const Stream&) const = default;
};

// The value of a key. Only the member that belongs to its type is used.
struct Item {
  Type type = Type::string;
  int64_t deadline_ms = never;
  std::string text = {};  // also of a JSON document
  Words list = {};
  std::map<std::string, Field> hash = {};
  std::set<std::string> set = {};
  std::map<std::string, double> scores = {};
  Stream stream = {};
  bool operator==(const Item&) const = default;
};

using Key = std::pair<size_t, std::string>;  // with its database

struct Change {
  enum class Cause : uint8_t { command, expiry, flush, swap };
  Key key;
  Cause cause = Cause::command;
  std::string command = {};
  bool only_fields = false;  // of expiry: the key's own deadline has not passed
};

struct Message {
  std::string channel, text;
  bool sharded = false;
  bool operator==(const Message&) const = default;
};

// All that a rollback takes back. A copy shares the items until one of them is written.
struct Data {
  std::array<std::map<std::string, std::shared_ptr<Item>>, databases> keys;
  std::set<std::string> scripts_loaded, scripts_seen;  // must be in the cache; may be in it
  std::map<std::string, std::string> libraries;        // their code, by name
  std::map<std::string, std::string> indexes;          // their prefix, by name
  // The streams of feeds, which no flush or swap moves. Each is an empty item: their entries have a check of
  // their own.
  std::set<Key> feeds;
  int64_t token = 0;                    // the highest that SET has given
  bool deletes_empty_documents = true;  // the setting json-delete-empty
  // Since the caller last cleared them.
  std::vector<Change> changes;
  std::vector<Message> published;
};

// What the model has learned from replies, and a rollback does not take back.
struct Learned {
  std::map<std::string, std::string> script_of_hash;
  std::map<std::string, Item> dumps;                     // by payload
  std::map<std::string, std::set<std::string>> counted;  // by the bytes of a HyperLogLog
};

struct Command {
  size_t db = 0;
  std::string name;  // lower case; of a subcommand "xgroup|create"
  Words args;
  Words keys = {};  // those among the arguments
};
std::string describe(const Command& command);

struct Verdict {
  bool judged = false;
  std::optional<std::string> wrong = {};  // what the model expected instead
};

// Asks the store a command that reads, at the moment that the model is told of. Replies are RESP2.
using Reader = std::function<resp::Value(size_t db, const Words& words)>;

class Model {
 public:
  explicit Model(Reader reader) : reader_(std::move(reader)) {}

  // The time of the log has moved: what has expired is removed.
  void advance(int64_t now_ms);
  // The store has executed the command. The commands within a script or a transaction come first,
  // each by itself.
  Verdict judge(const Command& command, const resp::Value& reply);
  // The store lets the command wait. Arguments that mean "from now on" are replaced in `command`.
  Verdict judge_waiting(Command& command);
  // A command that has waited is answered with data.
  Verdict judge_served(const Command& command, const resp::Value& reply);
  // Whether `key` holds something that this waiting command would be given.
  bool has_data_for(const Command& command, const std::string& key);
  // The leader has chosen the key for eviction.
  void evict(const Key& key, bool only_volatile);
  // Takes the keys of the command as the store has them.
  void adopt(const Command& command);

  // How the store differs from the model, in words; none: it does not.
  std::optional<std::string> compare(const Key& key) const;
  std::optional<std::string> compare_all() const;

  Data& data() { return data_; }  // copy it, and assign the copy to roll back

 private:
  Verdict run(Command& command, const resp::Value* reply, const std::string* only_key);

  Reader reader_;
  Data data_;
  Learned learned_;
  int64_t now_ms_ = 0;
};

}  // namespace coterie::workload::model
