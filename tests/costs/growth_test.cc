// Runs every command of the table on data of one size and of ten times that size, in a simulated node. Its
// work may grow only if Redis documents that, or if its reply grows, and then no faster than the data.
// Work is counted in touched pages of the heap, peak memory, and bytes on the disk.
//
// A new command is included by its synopsis. If no request for it succeeds, add one in narrow_requests.cc.
// COTERIE_ONLY='stream: xadd' runs only the requests whose family and text contain that.
#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/costs/growth_rules.h"
#include "tests/costs/metered_heap.h"
#include "tests/costs/narrow_requests.h"

namespace coterie::costs {
namespace {

using state::synopsis::split;

const char* const only = std::getenv("COTERIE_ONLY");
constexpr int few = 2'000, many = 10 * few;

struct GrowthSetting {
  const char* name;
  Shape shape;
  Pipeline preparation = {};
  const char* only_for = "";  // the families whose names contain this
  Pipeline first_reads = {};  // they finish the work that the filling has put off
};

void PrintTo(const GrowthSetting& setting, std::ostream* out) { *out << setting.name; }

struct Work {
  bool succeeded = false;
  uint64_t reply_bytes = 0;
  std::array<uint64_t, 3> counts = {};
};
constexpr std::string_view work_names[] = {"pages touched", "bytes of memory", "bytes on disk"};
// Below one pass over the additional data. A deeper tree may also touch twice as many pages.
constexpr uint64_t noise[] = {128, 128 << 10, 64 << 10};

// A node with the data of one family. Each request finds them as they were, because it runs in a child process.
class FilledNode {
 public:
  FilledNode(const GrowthSetting& setting, const Family& family, int elements)
      : cluster_(setting.shape) {
    for (const std::string name : {"@key", "@small"}) {
      for (const Words& request : family.fill(keys_.at(name), name == "@key" ? elements : 4))
        cluster_.send(client_, {request});
      EXPECT_FALSE(cluster_.receive(client_).is_error()) << family.name;
    }
    EXPECT_FALSE(cluster_.ask(client_, setting.preparation).is_error());
    cluster_.ask(client_, {{"COTERIE", "STATUS", "DIGEST"}});  // trees keep theirs for the next use
    // The first write in each second begins a comparison of the replicas, which must be over.
    cluster_.run_for(milliseconds(5'050 - cluster_.totals().time.ms() % 1'000));
    if (!setting.first_reads.empty()) cluster_.ask(client_, setting.first_reads);
    cluster_.warm_up(client_);
    cluster_.run_for(milliseconds(300));
  }

  Work work_of(Words request) {
    for (std::string& word : request) {
      if (keys_.contains(word)) word = keys_.at(word);
    }
    void* page =
        ::mmap(nullptr, sizeof(Work), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    const pid_t child = ::fork();
    if (child == 0) {
      new (page) Work(count(request));
      ::_exit(0);
    }
    int status = -1;
    ::waitpid(child, &status, 0);
    EXPECT_EQ(status, 0) << fmt::format("{}", fmt::join(request, " "));
    const Work work = *static_cast<const Work*>(page);
    ::munmap(page, sizeof(Work));
    return work;
  }

 private:
  Work count(const Words& request) {
    const Totals before = cluster_.totals();
    forget_heap_peaks();
    count_touched_pages();
    const bool succeeded = !cluster_.ask(client_, {request}).is_error();
    cluster_.run_for(milliseconds(5));  // for the work that was put off
    const Totals after = cluster_.totals();
    return {succeeded,
            after.reply_bytes - before.reply_bytes,
            {touched_pages(), heap_peak_bytes(),
             after.read_bytes + after.written_bytes - before.read_bytes - before.written_bytes}};
  }

  MeteredCluster cluster_;
  MeteredCluster::Client client_ = cluster_.connect(1);
  std::map<std::string, std::string> keys_{{"@key", cluster_.key_led_by(1, "key")},
                                           {"@small", cluster_.key_led_by(1, "small", 1)},
                                           {"@new", cluster_.key_led_by(1, "new", 1)}};
};

// Empty: it grows no faster than it may. Buffers double, so linear work may take over twenty times as much.
std::string excess(const Work& small, const Work& large, bool may_grow) {
  std::string text;
  for (size_t kind = 0; kind < small.counts.size(); ++kind) {
    const uint64_t most = small.counts[kind] * (kind == 0 ? 2 : 1) + noise[kind];
    if (large.counts[kind] > (may_grow ? 25 * small.counts[kind] + 10 * noise[kind] : most))
      text += fmt::format("; {} {} instead of {}", large.counts[kind], work_names[kind],
                          small.counts[kind]);
  }
  return text;
}

class Growth : public ::testing::TestWithParam<GrowthSetting> {
 protected:
  using Request = std::pair<const state::CommandDefinition*, Words>;

  void sweep(const Family& family) {
    std::vector<Request> requests;
    for (const state::CommandDefinition* command : state::synopsis::swept_commands()) {
      if (!works_on(*command, family)) continue;
      for (Words& form : narrow_forms_of(*command)) {
        const std::string text = fmt::format("{}: {}", family.name, fmt::join(form, " "));
        if (only == nullptr || text.find(only) != std::string::npos)
          requests.emplace_back(command, std::move(form));
      }
    }
    if (requests.empty()) return;
    std::vector<Work> on_few;
    on_few.reserve(requests.size());
    auto node = std::make_unique<FilledNode>(GetParam(), family, few);
    for (const auto& [command, form] : requests) on_few.push_back(node->work_of(form));
    node.reset();
    node = std::make_unique<FilledNode>(GetParam(), family, many);
    for (size_t i = 0; i < requests.size(); ++i) {
      if (on_few[i].succeeded)
        judge(family, requests[i], on_few[i], node->work_of(requests[i].second));
    }
  }

  void judge(const Family& family, const Request& request, const Work& small, const Work& large) {
    const auto& [command, form] = request;
    succeeded_.insert(command->name);
    const std::string text = fmt::format("{}", fmt::join(form, " "));
    const bool may_grow =
        large.reply_bytes > 5 * small.reply_bytes || grows_in_redis(family.name, text);
    if (excess(small, large, may_grow).empty()) return;
    const Shortfall* known = known_shortfall(GetParam().name, family.name, text);
    met_.insert(known);
    if (known == nullptr || !excess(small, large, true).empty())
      ADD_FAILURE() << fmt::format("{}: {}{}", family.name, text, excess(small, large, may_grow));
  }

  std::set<std::string_view> succeeded_;
  std::set<const Shortfall*> met_;
};

TEST_P(Growth, IsNoFasterThanInRedis) {
  for (const Family& family : families()) {
    if (family.name.find(GetParam().only_for) != std::string_view::npos) sweep(family);
  }
  if (only != nullptr) return;
  for (const Shortfall& shortfall : shortfalls()) {
    EXPECT_TRUE(shortfall.setting != GetParam().name || met_.contains(&shortfall))
        << "this exception is not needed; remove it from growth_rules.cc and the manual: "
        << shortfall.requests;
  }
  for (const state::CommandDefinition* command : state::synopsis::swept_commands()) {
    EXPECT_TRUE(succeeded_.contains(command->name) ||
                must_succeed_in(command->name) != GetParam().name)
        << "no request succeeds: " << command->name;
  }
}

INSTANTIATE_TEST_SUITE_P(
    Settings, Growth,
    ::testing::Values(
        GrowthSetting{"plain", {.nodes = 1}}, GrowthSetting{"tiered", {.nodes = 1, .tiered = true}},
        GrowthSetting{"sharded", {.nodes = 1, .groups = 2}},
        GrowthSetting{"indexed",
                      {.nodes = 1},
                      {split("ft.create 1 SCHEMA 1 NUMERIC 2 TEXT 3 TAG "
                             "5 VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2"),
                       split("ft.aliasadd alias 1")},
                      "hash",
                      {split("ft.search 1 w2")}},
        GrowthSetting{"indexed_json",
                      {.nodes = 1},
                      {split("ft.create 1 ON JSON SCHEMA $.n AS n NUMERIC")},
                      "document"},
        GrowthSetting{"under_a_feed", {.nodes = 1}, {{"feed", "create", "changes", "PREFIX", ""}}}),
    ::testing::PrintToStringParamName());

}  // namespace
}  // namespace coterie::costs
