// See plan.h.
#include "coterie/operate/undo/plan.h"

#include <algorithm>
#include <map>
#include <utility>

#include "coterie/base/digest.h"
#include "coterie/operate/undo/restore_notes.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::undo {

namespace {

bool can_be_written(const state::Record* record) {
  return record == nullptr || !record->value.is(state::ValueType::bloom_filter) ||
         record->value.content_bytes() < state::Limits::value_bytes_max;
}

Fate fate_of(const PlannedKey& key, const PastKey& past, const PlanRules& rules, int64_t now_ms) {
  const bool is_wanted = key.wanted.exists(now_ms), is_there = key.seen.exists(now_ms);
  if (key.seen.equals(key.wanted, now_ms))
    return key.record.get() != nullptr && !is_wanted ? Fate::expired : Fate::unchanged;
  if (rules.knows_mistake) {
    if (!past.left) return Fate::newer;
    const bool has_later_write = past.is_mixed || !key.seen.equals(*past.left, now_ms);
    if (has_later_write && !rules.overwrites) return Fate::kept;
  } else if (is_there && !rules.overwrites) {
    return is_wanted ? Fate::kept : Fate::newer;
  }
  if (!is_wanted) return Fate::remove;
  if (!can_be_written(key.record.get())) return Fate::too_large;
  return is_there ? Fate::change : Fate::create;
}

class Planner {
 public:
  Planner(const PlanRules& rules, int64_t at_ms, LiveCluster& cluster, Plan& plan)
      : rules_(rules), at_ms_(at_ms), cluster_(cluster), plan_(plan) {}

  Result<void> add(const std::string& name, const PastKey& past) {
    plan_.keys.push_back({name, Fate::unchanged, past.record, Fingerprint::of(past.record.get())});
    // An absent key has no revision.
    plan_.keys.back().mark =
        hash_of(name, past.record.get() != nullptr ? past.record->revision.value
                                                   : ~static_cast<uint64_t>(at_ms_));
    if (plan_.stored_values != nullptr) plan_.stored_values->trim();
    batch_.emplace_back(plan_.keys.size() - 1, &past);
    bytes_ += name.size();
    return batch_.size() < batch_keys_max && bytes_ < batch_bytes_max ? Result<void>() : decide();
  }

  Result<void> decide() {
    if (batch_.empty()) return {};
    std::vector<std::string_view> names;
    names.reserve(batch_.size());
    for (const auto& [number, past] : batch_) names.emplace_back(plan_.keys[number].name);
    COTERIE_CHECK(cluster_.retry([&]() -> Result<void> {
      COTERIE_TRY(seen, cluster_.read(names, false));
      for (size_t i = 0; i < batch_.size(); ++i) {
        PlannedKey& key = plan_.keys[batch_[i].first];
        key.seen = std::move(seen.keys[i]);
        key.fate = fate_of(key, *batch_[i].second, rules_, seen.now_ms);
      }
      return {};
    }));
    batch_.clear();
    bytes_ = 0;
    return {};
  }

 private:
  const PlanRules& rules_;
  const int64_t at_ms_;
  LiveCluster& cluster_;
  Plan& plan_;
  std::vector<std::pair<size_t, const PastKey*>> batch_;  // with their places in the plan
  size_t bytes_ = 0;
};

}  // namespace

Result<Plan> make_plan(PastKeys past, const PlanRules& rules, LiveCluster& cluster) {
  const auto renamed = [&](const std::string& name) {
    return rules.to.prefix + name.substr(rules.from.prefix.size());
  };
  COTERIE_TRY(restored, read_restore_notes(cluster));
  COTERIE_TRY(live_names, cluster.scan(rules.to));
  COTERIE_TRY(feeds, cluster.feeds());
  std::erase_if(feeds, [&](const std::string& name) { return !rules.to.has(name); });
  for (const std::string& name : past.feeds) feeds.insert(renamed(name));

  Plan plan{{}, past.stored_values};
  for (const std::string& name : feeds) plan.keys.push_back({name, Fate::feed});
  Planner planner(rules, past.at_ms, cluster, plan);
  for (const auto& [old_name, key] : past.keys) {
    const std::string name = renamed(old_name);
    live_names.erase(name);
    if (!feeds.contains(name)) COTERIE_CHECK(planner.add(name, key));
  }
  const PastKey absent;
  for (const std::string& name : live_names) {
    if (feeds.contains(name)) continue;
    if ((rules.overwrites && !rules.knows_mistake) || rules.to.is_one_key) {
      COTERIE_CHECK(planner.add(name, absent));
    } else {
      plan.keys.push_back({name, Fate::newer});  // whatever it holds
    }
  }
  COTERIE_CHECK(planner.decide());
  // The last transaction of a run that was killed may have arrived meanwhile.
  COTERIE_TRY(restored_by_now, read_restore_notes(cluster));
  for (PlannedKey& key : plan.keys) {
    if (key.is_written() && !rules.overwrites && restored_by_now.contains(key.mark))
      key.fate = restored.contains(key.mark) ? Fate::kept : Fate::unchanged;
  }
  std::ranges::sort(plan.keys, {}, &PlannedKey::name);
  return plan;
}

}  // namespace coterie::undo
