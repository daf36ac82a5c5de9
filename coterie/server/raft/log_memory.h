// LogMemory holds the entries that a machine keeps in memory: all behind a base, of which only
// index and term are still known. Entries are appended at the end, truncated there where a leader's
// log differs, and dropped at the front once a snapshot has them. Before that they may be
// released at the front, which leaves their terms, or unloaded: then they are still on the disk.
//
// Properties: 1. indexes are contiguous from base + 1; 2. terms do not fall.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "coterie/base/digest.h"
#include "coterie/base/entry.h"

namespace coterie::raft {

class LogMemory {
 public:
  LogMemory() = default;
  LogMemory(Index base, Term base_term) : base_(base), base_term_(base_term) {}

  Index base() const { return base_; }
  // The entries behind it, up to base(), are unloaded.
  Index stored_base() const { return Index(base_.value - unloaded_); }
  Term base_term() const { return base_term_; }
  Index first() const { return base_.next(); }
  Index last() const { return base_ + entries_.size(); }
  Term last_term() const { return entries_.empty() ? base_term_ : entries_.back().term; }
  uint64_t bytes() const { return bytes_; }
  uint64_t truncations() const { return truncations_; }

  // The term at an index; 0 when it is not known: dropped before the base, or behind the end.
  Term term_at(Index index) const;
  // nullptr when it is not kept. Valid until the next change.
  const Entry* at(Index index) const;

  // REQUIRES: entry.index == last() + 1, entry.term >= last_term()
  void append(Entry entry);
  // Unloaded entries of one term, up to `last`. REQUIRES: no entry is in memory
  void append_unloaded(Index last, Term term);
  // Drops all from `from` on. REQUIRES: the term before `from` is known
  void truncate(Index from);
  // Drops all below `from`. REQUIRES: from <= last() + 1
  void drop_before(Index from);
  // The same, but term_at() goes on knowing them.
  void release_before(Index from);
  // The same, but stored_base() stays.
  void unload_before(Index from);
  // Drops everything; the log goes on behind (base, term).
  void reset(Index base, Term base_term);

  void add_to(Digest& digest) const;

 private:
  struct TermRun {
    Index first;
    Term term;
  };

  void pop_front();
  void note_term(Index first, Term term);
  void forget_unloaded_before(Index from);

  std::vector<TermRun> released_;  // each up to the next, the last one up to the base
  Index base_;
  Term base_term_;
  uint64_t unloaded_ = 0;
  std::deque<Entry> entries_;
  uint64_t bytes_ = 0;
  uint64_t truncations_ = 0;
};

}  // namespace coterie::raft
