// See lineage.h.
#include "coterie/operate/import/lineage.h"

#include <algorithm>
#include <map>
#include <sstream>
#include <vector>

#include "coterie/server/state/format/batch.h"

namespace coterie::importer {

namespace {

std::vector<std::string> ids_of(const Source& source) {
  std::vector<std::string> ids;
  for (const Primary& primary : source.primaries) {
    for (const char* name : {"run_id", "master_replid", "master_replid2"}) {
      const auto id = primary.facts().find(name);
      if (id != primary.facts().end() && id->second.find_first_not_of('0') != std::string::npos)
        ids.push_back(id->second);
    }
  }
  return ids;
}

// SCAN returns keys in the order of their hashes, so its first ones are a fair sample. A user who may
// not scan gets none.
Result<std::vector<std::string>> sample_of_target(Target& target, uint64_t db) {
  std::string cursor = "0";
  while (true) {
    Requests requests;
    requests.add({"SELECT", std::to_string(db)});
    requests.add({"SCAN", cursor, "COUNT", scan_count});
    COTERIE_TRY(replies, target.ask(std::move(requests)));
    auto keys = replies[0].is_error() ? std::nullopt : scanned_keys(replies[1], cursor);
    if (!keys) return std::vector<std::string>();
    if (!keys->empty() || cursor == "0") return *std::move(keys);
  }
}

}  // namespace

void Lineage::remember(const Source& source) { ids_.insert_range(ids_of(source)); }

void Lineage::remember_position(const std::string& position) {
  std::istringstream words(position);
  for (std::string word; words >> word;) {
    if (word.size() == history_bytes) ids_.insert(word);
  }
}

Result<bool> Lineage::includes(Source& source, Target& target) const {
  if (std::ranges::any_of(ids_of(source), [this](const auto& id) { return ids_.contains(id); }))
    return true;
  size_t sampled = 0, missing = 0;
  for (uint64_t db = 0; db < state::databases; ++db) {
    COTERIE_TRY(keys, sample_of_target(target, db));
    sampled += keys.size();
    std::map<size_t, std::vector<std::string>> by_owner;
    for (std::string& key : keys) by_owner[source.owner_of(key)].push_back(std::move(key));
    for (const auto& [owner, own] : by_owner) {
      const Result<std::vector<std::string>> absent = source.primaries[owner].absent(db, own);
      if (!absent && absent.error().fault != Fault::refused) return std::unexpected(absent.error());
      missing += absent ? absent->size() : own.size();
    }
  }
  return sampled > 0 && missing * 2 <= sampled;
}

}  // namespace coterie::importer
