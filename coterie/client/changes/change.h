// An entry of a change feed or a record of a view, decoded. Both have the same fields
// (docs/data/feeds.md, docs/data/views.md), so a program handles its backfill and what follows with one function.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/resp/value.h"

namespace coterie::changes {

enum class Op : uint8_t {
  put,        // the key has this whole value
  remove,     // the key is gone; `delete` in the feed
  patch,      // a delta to a large value: apply it, or read the key from a view
  reload,     // a large value was written: read the key from a view
  flush,      // all keys of the feed are gone
  reset,      // any key may have changed: read everything again from a view
  too_large,  // only from a view: the value exceeds ViewOptions::record_bytes_max, and is left out
};

// `other`: a type that is newer than this library.
enum class Type : uint8_t { none, string, hash, list, set, zset, stream, json, other };

// The words that the server uses: "put", "delete" ...; "string", "hash" ..., and "" for Type::none.
std::string_view name_of(Op op);
std::string_view name_of(Type type);

// Of a hash: field and value. Of a set: the member and "". Of a sorted set: member and score. Of a list:
// index and element. Of a stream: "ID field" and value.
struct Element {
  std::string name;
  std::string value;

  bool operator==(const Element&) const = default;
};

// All strings are bytes, and need not be UTF-8.
struct Change {
  Op op = Op::put;
  Type type = Type::none;
  bool ends_transaction = false;  // only in a feed, like `id`, `time_ms` and `event`
  bool has_more = false;          // a piece of a record; Scanner and View::get() never return one
  uint64_t revision = 0;
  int64_t time_ms = 0;                     // log time, since 1970
  std::optional<int64_t> expires_ms = {};  // likewise
  std::string id = {};                     // of the entry in the feed's stream
  std::string event = {};                  // "set", "hdel", "expired" ...
  std::string key = {};                    // empty for flush and reset
  std::string value = {};                  // of a string, or the text of a document
  std::vector<Element> elements = {};      // in the value's order; of a patch, those that were set
  std::vector<std::string> removed = {};   // of a patch: the names of elements that are gone
  // Such as "@NAME" with the deadline of a hash's field, and those of patches to lists and strings.
  std::vector<Element> other_fields = {};

  // Of `value`, `elements` and `removed`, with what each element takes in memory.
  size_t content_bytes() const;
  bool operator==(const Change&) const = default;
};

// What a view returns: a put, unless it is too large.
using Record = Change;

// Decodes [name, value, ...], and moves the strings out of it. Without the field `op` it is a put.
// Fault::corrupt: it has another shape, or an `op` that this library does not know.
Result<Change> decode_fields(resp::Value&& fields);
// The same for [id, [name, value, ...]], as FEED READ, XREAD and XRANGE return it.
Result<Change> decode_entry(resp::Value&& entry);

// Joins the pieces in which a view returns a large value.
class RecordJoiner {
 public:
  // A record whose content_bytes() exceed `bytes_max` becomes Op::too_large.
  explicit RecordJoiner(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Appends a record to `whole` if `piece` completes it. Fault::corrupt: it is a piece of another key.
  Result<void> add(Record&& piece, std::vector<Record>& whole);
  bool is_inside_record() const { return partial_.has_value(); }

 private:
  size_t bytes_max_;
  size_t bytes_ = 0;
  std::optional<Record> partial_;
};

}  // namespace coterie::changes
