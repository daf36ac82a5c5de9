// See log_memory.h.
#include "coterie/server/raft/log_memory.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"

namespace coterie::raft {

Term LogMemory::term_at(Index index) const {
  if (index == base_) return base_term_;
  if (index < base_) {
    const auto run = std::find_if(released_.rbegin(), released_.rend(),
                                  [&](const TermRun& each) { return each.first <= index; });
    return run == released_.rend() ? Term() : run->term;
  }
  const Entry* entry = at(index);
  return entry == nullptr ? Term() : entry->term;
}

const Entry* LogMemory::at(Index index) const {
  if (index <= base_ || index > last()) return nullptr;
  return &entries_[index.value - base_.value - 1];
}

void LogMemory::append(Entry entry) {
  COTERIE_ASSERT(entry.index == last().next());
  COTERIE_ASSERT(entry.term >= last_term());
  bytes_ += entry.bytes.size();
  entries_.push_back(std::move(entry));
}

void LogMemory::note_term(Index first, Term term) {
  if (released_.empty() || released_.back().term != term) released_.push_back({first, term});
}

void LogMemory::append_unloaded(Index last, Term term) {
  COTERIE_ASSERT(entries_.empty() && term >= base_term_);
  if (last <= base_) return;
  note_term(base_, base_term_);
  note_term(first(), term);
  unloaded_ += last.value - base_.value;
  base_ = last;
  base_term_ = term;
}

void LogMemory::truncate(Index from) {
  COTERIE_ASSERT(from > (released_.empty() ? base_ : released_.front().first));
  if (from > last()) return;
  ++truncations_;
  while (last() >= from && !entries_.empty()) {
    bytes_ -= entries_.back().bytes.size();
    entries_.pop_back();
  }
  if (from > base_) return;
  unloaded_ -= std::min(unloaded_, first().value - from.value);
  base_term_ = term_at(from.previous());
  base_ = from.previous();
  while (released_.back().first > base_) released_.pop_back();
}

void LogMemory::pop_front() {
  base_ = base_.next();
  base_term_ = entries_.front().term;
  bytes_ -= entries_.front().bytes.size();
  entries_.pop_front();
}

void LogMemory::drop_before(Index from) {
  COTERIE_ASSERT(from <= last().next());
  if (from >= first()) released_.clear();
  while (released_.size() > 1 && released_[1].first < from) released_.erase(released_.begin());
  while (first() < from) pop_front();
  forget_unloaded_before(from);
}

void LogMemory::release_before(Index from) {
  unload_before(from);
  forget_unloaded_before(from);
}

void LogMemory::unload_before(Index from) {
  COTERIE_ASSERT(from <= last().next());
  for (; first() < from; ++unloaded_) {
    note_term(base_, base_term_);
    pop_front();
  }
}

// REQUIRES: from <= first()
void LogMemory::forget_unloaded_before(Index from) {
  unloaded_ = std::min(unloaded_, first().value - from.value);
}

void LogMemory::reset(Index base, Term base_term) {
  ++truncations_;
  base_ = base;
  base_term_ = base_term;
  released_.clear();
  entries_.clear();
  bytes_ = unloaded_ = 0;
}

void LogMemory::add_to(Digest& digest) const {
  for (const TermRun& run : released_) {
    digest.add(run.first.value);
    digest.add(run.term.value);
  }
  if (unloaded_ > 0) digest.add(unloaded_);
  digest.add(base_.value);
  digest.add(base_term_.value);
  digest.add(entries_.size());
  // The record's own CRC stands for its bytes.
  for (const Entry& entry : entries_) {
    digest.add(entry.term.value);
    digest.add(load_le<uint64_t>(entry.bytes.data()));
  }
}

}  // namespace coterie::raft
