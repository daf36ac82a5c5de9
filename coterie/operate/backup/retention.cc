// See retention.h.
#include "coterie/operate/backup/retention.h"

#include <map>
#include <span>
#include <vector>

namespace coterie::backup {

namespace {

// A chain without a manifest may be that of a slow backup that is about to write it.
constexpr int64_t incomplete_chain_kept_ms = 86'400'000;

class Retention {
 public:
  Retention(object_store::ObjectStore& store, const Meanwhile& meanwhile)
      : store_(store), meanwhile_(meanwhile) {}

  Result<bool> is_superseded(Chain& old, std::span<Chain> later_ones) {
    for (auto later = later_ones.rbegin(); later != later_ones.rend(); ++later) {
      if (!later->manifest || !later->manifest->left_out.empty()) continue;
      COTERIE_CHECK(list_chain(store_, old, meanwhile_));
      if (old.objects.empty()) break;
      COTERIE_CHECK(list_chain(store_, *later, meanwhile_));
      if (!later->problems.empty() || later->is_marked) continue;
      // Another backup may have continued the old chain beyond the end of the later one.
      if (later->reaches < old.reaches) continue;
      COTERIE_TRY(good, is_good(*later));
      if (good) return true;
    }
    return false;
  }

  Result<void> remove(const Chain& chain) {
    COTERIE_CHECK(store_.remove(part_name(chain.name, PartKind::manifest)));
    for (const std::string& object : chain.objects) {
      COTERIE_CHECK(object_store::give_way(meanwhile_));
      COTERIE_CHECK(store_.remove(object));
    }
    return {};
  }

 private:
  Result<bool> is_good(const Chain& chain) {
    if (const auto known = good_.find(chain.name); known != good_.end()) return known->second;
    Result<void> checked =
        check_part(store_, part_name(chain.name, PartKind::snapshot), meanwhile_);
    const std::vector<Segment> segments = chain.all_segments();
    for (size_t i = 0; checked && i < segments.size(); ++i)
      checked = check_part(store_, segments[i].name, meanwhile_);
    if (!checked && !is_damage(checked.error())) return std::unexpected(checked.error());
    return good_[chain.name] = checked.has_value();
  }

  object_store::ObjectStore& store_;
  const Meanwhile& meanwhile_;
  std::map<std::string, bool> good_;
};

}  // namespace

Result<void> remove_old_chains(object_store::ObjectStore& store, const RetentionRules& rules) {
  COTERIE_TRY(chains, read_chain_ends(store, rules.meanwhile));
  // A chain without a manifest cannot be restored, whichever cluster it is of.
  std::erase_if(chains, [&](const Chain& chain) {
    return chain.manifest && chain.manifest->cluster != rules.cluster;
  });
  Retention retention(store, rules.meanwhile);
  const int64_t limit_ms = rules.now_ms - rules.retain.ms();
  const std::string incomplete_limit = chain_name(limit_ms - incomplete_chain_kept_ms, 0);
  for (size_t i = 0; i < chains.size(); ++i) {
    Chain& chain = chains[i];
    if (chain.manifest ? chain.end_ms() >= limit_ms : chain.name >= incomplete_limit) continue;
    COTERIE_TRY(superseded, retention.is_superseded(chain, std::span(chains).subspan(i + 1)));
    if (!superseded) continue;
    COTERIE_CHECK(retention.remove(chain));
    rules.on_removed(chain.name);
  }
  return {};
}

}  // namespace coterie::backup
