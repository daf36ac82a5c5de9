// Where a pipe writes. Beside the records, a sink stores the rejected records and one text for each
// pipe, its checkpoint, which holds the source's position. All three change in one transaction, and only
// if the checkpoint is still the one that the writer knows. That is why nothing is lost or written twice.
//
// A sink is a mirror or a log. A mirror has one row for each key, and gets put, remove, flush, mark and
// sweep. A log appends what it gets: rows, or else put, remove and flush.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/data/pipe/column.h"
#include "coterie/data/pipe/record.h"

namespace coterie::pipe {

// What every sink is made with. Making a sink connects to nothing and creates nothing.
struct SinkOptions {
  std::string name;    // of the pipe; pipes with different names may share a database
  bool keyed = false;  // the records are changes of keys, and no rows
  // Not empty: the records were rows, and have become puts whose key is this field of their value.
  std::string key_field = {};
  // A backfill's sweep would remove rows that were in a mirror before the pipe's first commit, so the
  // sink refuses such a mirror unless the user has allowed that with --restart.
  bool may_replace_rows = false;
  std::stop_token stop = {};  // a request ends any long wait, with Fault::timed_out
};

struct Refusal {
  size_t index = 0;  // among the records of one write()
  std::string reason;
};

// The calls come from one thread, in this order: load (begin (write | set_aside | forget_rejected)*
// commit)*. A transaction may have no records, or any number, and the sink's memory must not grow with it.
//
// After any error the pipe starts again with load(), or ends. The faults:
//   timed_out        the sink is away or busy, and the transaction has changed nothing: the pipe retries
//   outcome_unknown  likewise, but commit() may have happened, or may still happen
//   refused          from begin() or commit(): see checkpoint_changed()
//   any other        ends the pipe with the error's message, which never has a password
class Sink {
 public:
  virtual ~Sink() = default;

  virtual bool is_mirror() const = 0;
  // A transaction is committed once it has this many bytes, even inside a transaction of the source.
  virtual size_t transaction_bytes_max() const { return SIZE_MAX; }
  // How to get a pipe beside this one, as the end of a sentence.
  virtual std::string advice_for_second_pipe() const { return "give it a --name of its own"; }

  // Abandons an open transaction, connects if need be, and returns the committed checkpoint. Empty:
  // there is no such pipe. It creates nothing, because --status calls it too.
  virtual Result<std::string> load() = 0;

  // Begins a transaction that replaces `checkpoint` (empty: none), and creates what is missing. The
  // sink compares here or in commit(), so that of two writers with the same checkpoint one fails.
  virtual Result<void> begin(const std::string& checkpoint) = 0;
  // Applies the records in their order; a key may occur several times. Returns those that the sink
  // cannot take, by rising index, and takes the others. In a mirror, a refused put removes the key's
  // row, so that no outdated row stays and a backfill gives the same result as following does.
  virtual Result<std::vector<Refusal>> write(std::span<const Record> records) = 0;
  // Appends to the pipe's rejected records. The pipe passes what write() has refused here too.
  virtual Result<void> set_aside(std::span<const Rejected> rejected) = 0;
  // Removes the rejected records of earlier transactions.
  virtual Result<void> forget_rejected() = 0;
  // Durable when it returns. `checkpoint` is UTF-8 without NUL bytes, and differs from all before it.
  virtual Result<void> commit(const std::string& checkpoint) = 0;

  // After load(), outside a transaction: the committed rejected records, oldest first.
  virtual Result<void> list_rejected(const std::function<void(const Rejected&)>& take) = 0;
  // Likewise: how many keys or rows a backfill would remove if the source had none of them.
  virtual Result<uint64_t> count_owned() { return 0; }
  // Likewise, while there is nothing to write. A sink that can lose commits in a failover fails here
  // after one, so that the pipe writes them again without waiting for the next change.
  virtual Result<void> check_connection() { return {}; }
  // Likewise: the types of the sink's columns. Null: it has none, or none yet.
  virtual Result<DeclaredKinds> declared_kinds() { return DeclaredKinds(); }
  // Likewise: removes the checkpoint and the rejected records. The data stays.
  virtual Result<void> remove() = 0;
};

// The error of begin() or commit() when the stored checkpoint is another one.
inline Error checkpoint_changed() {
  return {Fault::refused, "another process has changed the pipe's checkpoint"};
}

// The error of commit() when the sink has learnt only then that it must refuse a record. The pipe repeats the
// transaction at once, and write() then returns the refusal.
inline Error refused_at_commit() { return {Fault::timed_out, "the sink has refused a record"}; }

}  // namespace coterie::pipe
