// A reader's copy of the keys of a feed, kept as docs/data/feeds.md describes. It shares no code with the server's
// feeds and views.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/resp/value.h"
#include "coterie/server/state/state.h"

namespace coterie::trial {

// Only the members that belong to its type are used.
struct MirroredValue {
  using Words = std::vector<std::string>;

  std::string type;
  std::string expires;  // empty: never
  std::string text;     // of a string or a document
  Words list;
  std::map<std::string, std::string> elements;  // of a hash, a set or a sorted set
  std::map<std::pair<uint64_t, uint64_t>, Words> entries;

  bool operator==(const MirroredValue&) const = default;
};
using MirroredKeys = std::map<std::string, MirroredValue>;

// The keys with these prefixes as ordinary commands show them, without the streams of feeds.
MirroredKeys read_keys(const state::State& state, size_t db,
                       const std::vector<std::string>& prefixes);
// The first one, in words; none: they are equal.
std::optional<std::string> difference_between(const MirroredKeys& mirror, const MirroredKeys& data);
// Of [name, value, ...]; empty: there is no such field.
std::string field_named(const resp::Value& fields, std::string_view name);

class Mirror {
 public:
  // Both return what is wrong with the fields, if anything.
  std::optional<std::string> add_record(const resp::Value& fields);  // or a piece of one
  std::optional<std::string> apply_entry(const resp::Value& fields);

  // Keys after a `reload`, which the reader has to fetch from a view. They are not among keys().
  const std::set<std::string>& unknown() const { return unknown_; }
  void begin_fetch(const std::string& key) { unknown_.erase(key); }
  bool was_reset() const { return was_reset_; }
  const MirroredKeys& keys() const { return keys_; }

 private:
  MirroredKeys keys_;
  std::set<std::string> unknown_;
  std::optional<std::string> continued_;  // the key whose last piece had `more`
  bool was_reset_ = false;
};

}  // namespace coterie::trial
