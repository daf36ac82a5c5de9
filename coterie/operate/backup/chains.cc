// See chains.h.
#include "coterie/operate/backup/chains.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/operate/backup/points.h"

namespace coterie::backup {

namespace {

using object_store::ObjectInfo;
using object_store::ObjectStore;

// 9 stands for a digit, and f for a hex digit.
constexpr std::string_view chain_shape = "99999999T999999999Z-ffffffff";
constexpr std::string_view segment_shape = "log-99999999999999999999-99999999999999999999";
constexpr size_t index_digits = 20;
constexpr size_t spans_named_max = 4;

bool has_shape(std::string_view text, std::string_view shape) {
  return std::ranges::equal(text, shape, [](char is, char wanted) {
    const bool digit = is >= '0' && is <= '9';
    return wanted == '9' ? digit : wanted == 'f' ? digit || (is >= 'a' && is <= 'f') : is == wanted;
  });
}

std::string mark_name(const std::string& chain) { return chain + "/damaged"; }

// None: the digits are no date. REQUIRES: has_shape(name, chain_shape)
std::optional<int64_t> time_in_name(std::string_view name) {
  const Result<Moment> moment = read_moment(
      fmt::format("{}-{}-{}:{}:{}.{}", name.substr(0, 4), name.substr(4, 2), name.substr(6, 5),
                  name.substr(11, 2), name.substr(13, 2), name.substr(15, 4)));
  return moment ? moment->time_ms : std::nullopt;
}

// 0: it is too large.
Index index_in(std::string_view digits) {
  uint64_t value = 0;
  std::from_chars(digits.data(), digits.data() + index_digits, value);
  return Index(value);
}

// 0: it is of the chain's own log. None: it is no segment.
std::optional<GroupId> group_of_segment(std::string_view leaf) {
  if (has_shape(leaf, segment_shape)) return GroupId();
  uint64_t group = 0;
  if (!leaf.empty()) std::from_chars(leaf.data() + 1, leaf.data() + leaf.size(), group);
  const std::string prefix = fmt::format("g{}-", group);
  const bool fits =
      group > 1 && leaf.starts_with(prefix) && has_shape(leaf.substr(prefix.size()), segment_shape);
  return fits ? std::optional(GroupId(group)) : std::nullopt;
}

Result<std::vector<ObjectInfo>> list_parts(ObjectStore& store, const std::string& chain,
                                           const Meanwhile& meanwhile) {
  COTERIE_CHECK(object_store::give_way(meanwhile));
  COTERIE_TRY(objects, store.list_folder(chain, meanwhile));
  std::erase_if(objects, [&](const ObjectInfo& object) {
    const std::string_view leaf = std::string_view(object.name).substr(chain.size() + 1);
    return leaf != "snapshot" && leaf != "manifest" && leaf != "head" &&
           object.name != mark_name(chain) && !group_of_segment(leaf);
  });
  return objects;
}

class PausingReader final : public object_store::ObjectReader {
 public:
  PausingReader(ObjectReader& in, const Meanwhile& meanwhile) : in_(in), meanwhile_(meanwhile) {}

  Result<std::string_view> next() override {
    COTERIE_CHECK(object_store::give_way(meanwhile_));
    return in_.next();
  }

 private:
  ObjectReader& in_;
  const Meanwhile& meanwhile_;
};

Result<void> read_ends(ObjectStore& store, Chain& chain) {
  auto manifest = read_header_part(store, chain.name, PartKind::manifest);
  if (!manifest) {
    if (!is_damage(manifest.error())) return std::unexpected(manifest.error());
    std::string text = damage_text(part_name(chain.name, PartKind::manifest), manifest.error());
    if (manifest.error().fault == Fault::not_found)
      text += ": the chain is incomplete, as after an interrupted backup or removal";
    chain.problems.push_back(std::move(text));
    return {};
  }
  chain.manifest = chain.head = *std::move(manifest);
  auto head = read_header_part(store, chain.name, PartKind::head);
  if (!head && !is_damage(head.error())) return std::unexpected(head.error());
  chain.has_head = head.has_value();
  if (head) {
    chain.head = *std::move(head);
  } else {
    chain.problems.push_back(damage_text(part_name(chain.name, PartKind::head), head.error()));
  }
  return {};
}

void take_stock(const std::vector<ObjectInfo>& parts, Chain& chain) {
  const std::string snapshot = part_name(chain.name, PartKind::snapshot);
  std::optional<uint64_t> snapshot_bytes;
  for (const ObjectInfo& part : parts) {
    chain.objects.push_back(part.name);
    chain.stored_bytes += part.size_bytes;
    if (part.name == snapshot) snapshot_bytes = part.size_bytes;
    if (part.name == mark_name(chain.name)) chain.is_marked = true;
    const std::string_view leaf = std::string_view(part.name).substr(chain.name.size() + 1);
    const std::optional<GroupId> group = group_of_segment(leaf);
    if (!group) continue;
    (*group ? chain.group_segments[*group] : chain.segments)
        .push_back({part.name, index_in(leaf.substr(leaf.rfind('-') - index_digits)),
                    index_in(leaf.substr(leaf.rfind('-') + 1)), part.size_bytes});
  }
  if (!chain.manifest) return;
  chain.has_snapshot = snapshot_bytes == chain.manifest->snapshot_bytes;
  if (!snapshot_bytes) {
    chain.problems.push_back(snapshot + " is missing");
  } else if (!chain.has_snapshot) {
    chain.problems.push_back(fmt::format("{} is damaged: it has {} bytes instead of {}", snapshot,
                                         *snapshot_bytes, chain.manifest->snapshot_bytes));
  }
}

void find_missing_segments(Chain& chain) {
  Index last = chain.manifest->position.index;
  std::optional<Index> first_gap;
  const auto missing_up_to = [&](Index index) {
    if (!first_gap) first_gap = last;
    const GroupId group = chain.manifest->group;
    chain.problems.push_back(
        fmt::format("{}: the log{} with the entries {} to {} is missing", chain.name,
                    group ? fmt::format(" of group {}", group) : "", last.next(), index));
  };
  for (const Segment& segment : chain.segments) {
    if (segment.first > last.next()) missing_up_to(segment.first.previous());
    last = std::max(last, segment.last);
  }
  if (chain.head.position.index > last) missing_up_to(chain.head.position.index);
  chain.reaches = first_gap.value_or(last);
}

Chain with_parts(Chain chain, const std::vector<ObjectInfo>& parts) {
  chain.is_listed = true;
  take_stock(parts, chain);
  if (!chain.manifest) return chain;
  find_missing_segments(chain);
  for (size_t i = 1; i < chain.head.point.size(); ++i) {
    Chain log = log_of_group(chain, chain.head.point[i].group);
    // Later ones are not needed yet, and may be written during the listing.
    std::erase_if(log.segments,
                  [&](const Segment& one) { return one.first > log.head.position.index; });
    find_missing_segments(log);
    chain.problems.insert(chain.problems.end(), log.problems.begin(), log.problems.end());
  }
  return chain;
}

bool covers(const Chain& chain, const Moment& moment) {
  if (moment.index) {
    return chain.manifest->position.index <= *moment.index &&
           *moment.index <= std::max(chain.head.position.index, chain.reaches);
  }
  // Without a head only the log itself can tell where it ends.
  return chain.begin_ms() <= *moment.time_ms &&
         (*moment.time_ms <= chain.end_ms() || !chain.has_head);
}

// REQUIRES: `chains` is not empty, and each has a manifest
Error not_covered(const std::vector<const Chain*>& chains, const Moment& moment) {
  const auto is_before = [&](const Chain* chain) {
    return moment.index ? *moment.index < chain->manifest->position.index
                        : *moment.time_ms < chain->begin_ms();
  };
  const auto later = static_cast<size_t>(std::ranges::count_if(chains, is_before));
  std::string text = fmt::format(
      "{} is {}. It has",
      moment.index ? fmt::format("index {}", *moment.index) : time_text(*moment.time_ms),
      later == chains.size() ? "before the beginning of the backup"
      : later == 0           ? "beyond the end of the backup"
                             : "in a gap between two chains of the backup");
  const size_t earlier = chains.size() - later;
  const size_t first = earlier - std::min(earlier, spans_named_max / 2);
  const size_t end = std::min(chains.size(), first + spans_named_max);
  for (size_t i = first; i < end; ++i) {
    const Chain& chain = *chains[i];
    text += fmt::format("{} {} to {} (index {} to {})", i == first ? "" : ",",
                        time_text(chain.begin_ms()), time_text(chain.end_ms()),
                        chain.manifest->position.index, chain.head.position.index);
  }
  return {Fault::invalid, text + ". `coterie backup list` shows all spans"};
}

// Whether another backup has continued `older` after `later` began, and beyond the end of that.
// REQUIRES: they are of one cluster
bool outlasts(const Chain& older, const Chain& later) {
  const PartHeader& manifest = *later.manifest;
  const Index end = older.head.position.index;
  // A snapshot that leaves out groups has no point, so the next point may have the same index.
  const bool follows_at_same_index = !manifest.left_out.empty() && end == later.head.position.index;
  return end > manifest.earlier_index && (end > later.head.position.index || follows_at_same_index);
}

// The end of the backup is not taken from an older chain without a word, nor from one of several clusters.
Result<std::vector<const Chain*>> latest_of(const std::vector<Chain>& chains) {
  const std::vector<const Chain*> of_clusters = last_chain_of_each_cluster(chains);
  if (of_clusters.size() > 1) {
    std::string text = "this place has the backups of several clusters. Choose one with";
    for (const Chain* chain : of_clusters) {
      text += fmt::format("{} --chain {} (cluster {}, until {}, keys in its snapshot: {})",
                          chain == of_clusters.front() ? "" : " or", chain->name,
                          chain->manifest->cluster.text(), time_text(chain->end_ms()),
                          chain->manifest->keys);
    }
    return fail(Fault::invalid, text);
  }
  const Chain* latest = of_clusters.front();
  for (const Chain& chain : chains) {
    if (chain.manifest || chain.name < latest->name) continue;
    // Of an interrupted backup nobody was told that it had succeeded.
    const std::string manifest = part_name(chain.name, PartKind::manifest);
    if (chain.segments.empty() && std::ranges::count(chain.objects, manifest) == 0) continue;
    return fail(Fault::corrupt, fmt::format("{}. To restore the chain before it, add --chain {}",
                                            chain.problems.front(), latest->name));
  }
  return std::vector{latest};
}

}  // namespace

std::vector<Segment> Chain::all_segments() const {
  std::vector<Segment> all = segments;
  for (const auto& [group, own] : group_segments) all.insert(all.end(), own.begin(), own.end());
  return all;
}

bool Chain::has_objects() const {
  size_t of_groups = 0;
  for (const auto& [group, own] : group_segments) of_groups += own.size();
  return objects.size() > of_groups;
}

std::string chain_name(int64_t time_ms, uint32_t random) {
  std::string time = time_text(time_ms);
  std::erase_if(time, [](char c) { return c == '-' || c == ':' || c == '.'; });
  return fmt::format("{}-{:08x}", time, random);
}

std::string next_chain_name(const std::vector<Chain>& chains, int64_t time_ms, uint32_t random) {
  for (const Chain& chain : chains)
    time_ms = std::max(time_ms, time_in_name(chain.name).value_or(0) + 1);
  return chain_name(time_ms, random);
}

std::string part_name(const std::string& chain, PartKind kind) {
  return chain + (kind == PartKind::snapshot   ? "/snapshot"
                  : kind == PartKind::manifest ? "/manifest"
                                               : "/head");
}

std::string segment_name(const std::string& chain, Index first, Index last, GroupId data_group) {
  return fmt::format("{}/{}log-{:020}-{:020}", chain,
                     data_group ? fmt::format("g{}-", data_group) : "", first.value, last.value);
}

bool is_damage(const Error& error) {
  return error.fault == Fault::corrupt || error.fault == Fault::not_found;
}

std::string damage_text(const std::string& name, const Error& error) {
  return error.fault == Fault::not_found ? name + " is missing"
                                         : name + " is damaged: " + error.message;
}

Result<uint64_t> write_header_part(ObjectStore& store, const PartHeader& header) {
  COTERIE_TRY(out, store.create(part_name(header.chain, header.kind)));
  PartWriter part(*out, header, nullptr);
  COTERIE_CHECK(part.finish());
  return part.stored_bytes();
}

Result<PartHeader> read_header_part(ObjectStore& store, const std::string& chain, PartKind kind) {
  COTERIE_TRY(in, store.open(part_name(chain, kind)));
  PartReader part(*in);
  COTERIE_TRY(header, part.open(nullptr));
  COTERIE_TRY(frame, part.next());
  if (frame || header.kind != kind || header.chain != chain)
    return fail(Fault::corrupt, "it is another part than its name says");
  return header;
}

Result<void> check_part(ObjectStore& store, const std::string& name, const Meanwhile& meanwhile) {
  COTERIE_TRY(in, store.open(name));
  PausingReader pausing(*in, meanwhile);
  return PartReader(pausing).check();
}

Result<void> mark_chain(ObjectStore& store, const Chain& chain,
                        const std::vector<std::string>& problems) {
  if (!chain.manifest || chain.is_marked == !problems.empty()) return {};
  if (problems.empty()) return store.remove(mark_name(chain.name));
  return store.put(mark_name(chain.name), fmt::format("{}\n", fmt::join(problems, "\n")));
}

Result<bool> is_chain_marked(ObjectStore& store, const std::string& chain,
                             const Meanwhile& meanwhile) {
  const std::string name = mark_name(chain);
  const auto mark = store.open(name);
  if (mark || mark.error().fault == Fault::not_found) return mark.has_value();
  // Another user may have written it. But S3 can also deny access to an object that is not there.
  COTERIE_TRY(objects, store.list_folder(chain, meanwhile));
  return std::ranges::count(objects, name, &ObjectInfo::name) > 0;
}

Result<std::vector<Chain>> read_chain_ends(ObjectStore& store, const Meanwhile& meanwhile) {
  COTERIE_TRY(folders, store.folders(meanwhile));
  std::vector<Chain> chains;
  for (const std::string& name : folders) {
    if (!has_shape(name, chain_shape)) continue;
    COTERIE_CHECK(object_store::give_way(meanwhile));
    chains.push_back({.name = name});
    COTERIE_CHECK(read_ends(store, chains.back()));
  }
  return chains;
}

// The head was read before, so the listing has all segments that it names.
Result<void> list_chain(ObjectStore& store, Chain& chain, const Meanwhile& meanwhile) {
  if (chain.is_listed) return {};
  COTERIE_TRY(parts, list_parts(store, chain.name, meanwhile));
  Chain listed = with_parts(chain, parts);
  // Of the segments that are written during a listing, it may show a later one without an earlier.
  if (listed.manifest && listed.reaches >= listed.head.position.index && !listed.segments.empty() &&
      listed.segments.back().first > listed.reaches.next()) {
    const std::string newest = listed.segments.back().name;
    COTERIE_TRY(again, list_parts(store, chain.name, meanwhile));
    std::erase_if(again, [&](const ObjectInfo& part) {
      return part.name > newest && part.name.starts_with(chain.name + "/log-");
    });
    listed = with_parts(chain, again);
  }
  chain = std::move(listed);
  return {};
}

Result<std::vector<Chain>> list_chains(ObjectStore& store, std::vector<Chain> chains) {
  for (Chain& chain : chains) COTERIE_CHECK(list_chain(store, chain));
  std::erase_if(chains, [](const Chain& chain) { return !chain.has_objects(); });
  return chains;
}

Result<std::vector<Chain>> read_chains(ObjectStore& store) {
  COTERIE_TRY(chains, read_chain_ends(store));
  return list_chains(store, std::move(chains));
}

std::vector<const Chain*> last_chain_of_each_cluster(const std::vector<Chain>& chains) {
  std::vector<const Chain*> all;
  for (auto chain = chains.rbegin(); chain != chains.rend(); ++chain) {
    if (!chain->manifest) continue;
    const auto last = std::ranges::find(all, chain->manifest->cluster,
                                        [](const Chain* one) { return one->manifest->cluster; });
    if (last == all.end()) {
      all.push_back(&*chain);
    } else if ((*last)->has_head && outlasts(*chain, **last)) {
      *last = &*chain;
    }
  }
  return all;
}

Result<std::vector<const Chain*>> chains_for(const std::vector<Chain>& chains,
                                             const Moment& moment) {
  std::vector<const Chain*> usable;
  for (const Chain& chain : chains) {
    if (chain.manifest) usable.push_back(&chain);
  }
  if (chains.empty()) return fail(Fault::not_found, "there is no backup");
  if (usable.empty())
    return fail(Fault::corrupt, "no chain can be restored: " + chains.back().problems.front());
  if (!moment.time_ms && !moment.index) return latest_of(chains);
  std::vector<const Chain*> covering;
  std::copy_if(usable.rbegin(), usable.rend(), std::back_inserter(covering),
               [&](const Chain* chain) { return covers(*chain, moment); });
  if (covering.empty()) return std::unexpected(not_covered(usable, moment));
  for (const Chain* chain : covering) {
    if (chain->manifest->cluster == covering.front()->manifest->cluster) continue;
    return fail(Fault::invalid,
                fmt::format("the backups of two clusters have that point: choose one with --chain "
                            "{} or --chain {}",
                            chain->name, covering.front()->name));
  }
  return covering;
}

}  // namespace coterie::backup
