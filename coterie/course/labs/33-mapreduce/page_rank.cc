// See page_rank.h.
#include "coterie/course/labs/33-mapreduce/page_rank.h"

#include <map>
#include <string>

#include <fmt/format.h>

#include "coterie/base/random.h"

namespace coterie::labs::word_counting {

namespace {

using Inputs = std::vector<const mr::Records*>;

mr::Records equal_ranks(const Inputs& links) {
  mr::Records ranks = *links[0];
  for (mr::Record& page : ranks) page.value = "1000000";
  return ranks;
}

// A page divides its rank among those it links to. Links and ranks are partitioned alike.
mr::Records contributions(const Inputs& links_and_ranks) {
  std::map<std::string, uint64_t> ranks;
  for (const mr::Record& page : *links_and_ranks[1]) ranks[page.key] = mr::number_in(page.value);
  mr::Records out;
  for (const mr::Record& page : *links_and_ranks[0]) {
    const std::vector<std::string> targets = mr::words_in(page.value);
    for (const std::string& target : targets)
      out.push_back({target, std::to_string(ranks[page.key] / targets.size())});
  }
  return out;
}

void new_rank(const std::string& page, const std::vector<std::string>& received, mr::Records& out) {
  mr::sum(page, received, out);
  out.back().value = std::to_string(150'000 + mr::number_in(out.back().value) * 85 / 100);
}

mr::Records without_first_worker(const Inputs& ranks) {
  mr::Records left = *ranks[0];
  std::erase_if(
      left, [](const mr::Record& page) { return mr::hash_partition(page.key, rank_workers) == 0; });
  return left;
}

}  // namespace

mr::Records random_links(uint64_t seed) {
  Random random(seed);
  mr::Records links(20);
  for (size_t page = 0; page < links.size(); ++page)
    links[page] = {std::to_string(page),
                   fmt::format("{} {}", (page + 1) % links.size(), random.below(links.size()))};
  return links;
}

Ranked page_rank(const mr::Records& links, const Iterations& iterations) {
  const Keep keep = iterations.keep;
  mr::Datasets sets(rank_workers, 100'000);
  const auto kept = [&](mr::Datasets::Id id) {
    if (keep == Keep::in_memory || keep == Keep::no_lineage) sets.persist(id);
    return id;
  };
  const mr::Datasets::Id file = kept(sets.stored(links));
  mr::Datasets::Id ranks = kept(sets.transformed({file}, equal_ranks));
  Ranked ranked;
  for (uint32_t done = 0; done < iterations.count; ++done) {
    if (done == iterations.death_after) {
      sets.lose(0);
      if (keep == Keep::no_lineage) ranks = sets.transformed({ranks}, without_first_worker);
    }
    ranks = kept(sets.reduced(kept(sets.transformed({file, ranks}, contributions)), new_rank));
    if (keep == Keep::in_storage || done + 1 == iterations.count) {
      sets.checkpoint(ranks);
    } else {
      sets.collect(ranks);  // as a program does that looks whether the ranks still change
    }
    ranked.work.push_back(sets.work());
  }
  ranked.ranks = sets.collect(ranks);
  return ranked;
}

}  // namespace coterie::labs::word_counting
