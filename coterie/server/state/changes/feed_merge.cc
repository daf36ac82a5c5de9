// See feed_merge.h.
#include "coterie/server/state/changes/feed_merge.h"

#include <algorithm>
#include <vector>

#include "coterie/server/state/format/batch.h"

namespace coterie::state {

namespace {

// Among the words of an entry, as FeedWriter::begin_entry() writes them.
constexpr size_t op_word = 7, end_word = 9;

using EntryWords = std::vector<std::string_view>;

// A group has dropped what came before its flush, so the one flush belongs before all other entries.
std::vector<EntryWords> entries_of_transaction(std::span<const FeedChunk> chunks) {
  std::vector<EntryWords> entries;
  EntryWords for_all_keys;
  size_t flushed_slots = 0;
  for (const FeedChunk& chunk : chunks) {
    for (std::string_view rest = chunk.entries.view(); !rest.empty();) {
      const auto entry = CommandView::check(rest);
      if (!entry || entry->argc() <= end_word || entry->argc() % 2 != 0) break;
      rest.remove_prefix(entry->size_bytes());
      EntryWords words;
      entry->args(words);
      const bool is_flush = words[op_word] == "flush";
      if (is_flush) flushed_slots += chunk.slots;
      if (!is_flush && words[op_word] != "reset") {
        entries.push_back(std::move(words));
      } else if (for_all_keys.empty() || !is_flush) {
        for_all_keys = std::move(words);
      }
    }
  }
  if (for_all_keys.empty()) return entries;
  if (flushed_slots < slots) for_all_keys[op_word] = "reset";
  entries.insert(entries.begin(), std::move(for_all_keys));
  return entries;
}

}  // namespace

void visit_merged_entries(std::span<const FeedChunk> chunks,
                          const std::function<void(std::span<const std::string_view>)>& visit) {
  while (!chunks.empty()) {
    size_t count = 1;
    while (count < chunks.size() && chunks[count].clock == chunks[0].clock &&
           chunks[count].origin == chunks[0].origin)
      ++count;
    std::vector<EntryWords> entries = entries_of_transaction(chunks.first(count));
    for (EntryWords& words : entries) {
      words[end_word] = &words == &entries.back() ? "1" : "0";
      visit(words);
    }
    chunks = chunks.subspan(count);
  }
}

}  // namespace coterie::state
