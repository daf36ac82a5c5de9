// What the rules of the reference model (model.h) are written with. A rule takes its arguments in
// order and returns the reply that it expects. It need not check for errors on the way: a key of the
// wrong type or a malformed argument is noted in the Call, and gives a harmless value.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/tools/workload/model.h"

namespace coterie::workload::model {

using Reply = resp::Value;
using Replies = std::vector<Reply>;

Reply null();
Reply ok();
Reply simple(std::string value);
Reply text(std::string value);
Reply real(double value, double tolerance = 0);  // matches any text of that number
Reply array(Replies elements);
Reply texts(const Words& words);
Reply in_any_order(Reply all);
Reply pairs_in_any_order(Reply all);
template <class Number>
Reply integer(Number value) {
  return {Reply::Kind::integer, static_cast<int64_t>(value), {}, {}};
}
bool matches(const Reply& expected, const Reply& reply);
// Of a flat list of names and values; a null if there is no such name.
const Reply& field_of(const Reply& reply, std::string_view name);
// A null if there is no such element.
const Reply& element(const Reply& reply, size_t index);

std::optional<int64_t> to_integer(const std::string& word);  // as Redis prints it, and no other
std::optional<double> to_real(const std::string& word);
std::optional<Id> to_id(const std::string& word, uint64_t missing_sequence);
// Of the elements from `start` to `stop`, which count from the end if negative: [first, second).
std::pair<size_t, size_t> span_of(int64_t start, int64_t stop, size_t size);
// Knows `*` and `?`.
bool glob(std::string_view pattern, std::string_view name);

// The key as the store has it; none: it is absent.
std::optional<Item> read_item(const Reader& reader, const Key& key);

class Call {
 public:
  Call(Data& all, Learned& known, const Reader& store, Command& asked, int64_t time_ms,
       const Reply& given)
      : data(all), learned(known), reader(store), command(asked), now_ms(time_ms), reply(given) {}

  Data& data;
  Learned& learned;
  const Reader& reader;
  Command& command;
  const int64_t now_ms;
  const Reply& reply;                     // what the store has answered
  const std::string* only_key = nullptr;  // a waiting command is served from this key
  bool probing = false;  // the rule only says whether there are data: anything but a null
  bool waiting = false;  // the store lets the command wait

  bool is(std::string_view name) const { return command.name == name; }
  bool name_has(std::string_view part) const { return command.name.contains(part); }

  size_t left() const { return command.args.size() - at_; }
  const std::string& word();
  Words words(size_t count);
  Words rest() { return words(left()); }
  Words counted_words() { return words(static_cast<size_t>(number())); }
  int64_t number();
  int64_t count();  // a number that is not negative
  double score();
  bool option(std::string_view keyword);  // takes it if it comes next
  // Takes those that come next, in any order.
  std::set<std::string_view> options(std::initializer_list<std::string_view> keywords);
  std::optional<int64_t> deadline_option();  // EX, PX, EXAT or PXAT

  const Item* find(const std::string& key) const { return find({command.db, key}); }
  const Item* find(const Key& key) const;
  const Item& read(const std::string& key, Type type);  // an empty one if it is absent
  Item& write(const std::string& key, Type type);       // an empty collection is removed afterwards
  void put(const Key& key, std::optional<Item> item);
  void put(const std::string& key, std::optional<Item> item) {
    put({command.db, key}, std::move(item));
  }

  Reply refuse();   // the command must fail, and change nothing
  Reply abstain();  // the model has no opinion
  // For replies of which several are right.
  Reply accept_if(bool right, std::string_view wanted) const;

  bool refused() const { return refused_; }
  bool abstained() const { return abstained_; }
  // Removes what is empty or expired, and notes what has changed.
  void finish(Change::Cause cause = Change::Cause::command);

 private:
  void touch(const Key& key);

  size_t at_ = 0;
  bool refused_ = false, abstained_ = false;
  Item scratch_;
  std::map<Key, uint64_t> touched_;  // with their fingerprints before
};

// The conditions NX, XX, GT and LT of the commands that set deadlines.
bool may_set_deadline(const std::set<std::string_view>& conditions, int64_t old_ms, int64_t new_ms);
// The deadline that EXPIRE and its relatives name, by the name of the command.
int64_t take_deadline(Call& c);
// What TTL and its relatives answer, by the name of the command.
Reply time_left(const Call& c, int64_t deadline_ms, int64_t rounding_ms);
// The cursor and options of SCAN and its relatives, and the elements that it may answer with.
Reply scan(Call& c, const std::map<std::string, std::optional<Reply>>& all);
// SRANDMEMBER and its relatives, from their count on.
Reply sample(Call& c, const std::map<std::string, Reply>& all, std::string_view with_values);
Reply add_integer(Call& c, std::string& value, int64_t amount);
Reply add_real(Call& c, std::string& value, double amount);

using Rules = std::map<std::string, Reply (*)(Call&)>;
void add_rules(Rules& rules, std::string_view names, Reply (*rule)(Call&));  // parted by spaces
void add_string_rules(Rules& rules);
void add_key_rules(Rules& rules);
void add_collection_rules(Rules& rules);
void add_sorted_set_rules(Rules& rules);
void add_stream_rules(Rules& rules);
void add_json_rules(Rules& rules);
void add_search_rules(Rules& rules);

}  // namespace coterie::workload::model
