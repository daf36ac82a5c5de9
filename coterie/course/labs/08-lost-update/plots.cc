// See plots.h.
#include "coterie/course/labs/08-lost-update/plots.h"

#include <algorithm>
#include <array>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/08-lost-update/calls.h"
#include "coterie/course/labs/08-lost-update/contest.h"

namespace coterie::labs::lost {

using picture::Curve;

namespace {

constexpr std::array<uint64_t, 9> crowds = {1, 2, 5, 10, 20, 50, 100, 200, 500};
constexpr std::array<double, 7> losses = {0.001, 0.01, 0.05, 0.1, 0.15, 0.2, 0.3};

std::string rounded(double value) { return lab::number_text(std::round(10 * value) / 10); }

// Enough for a point in a picture.
uint64_t views_for(const lab::Setup& setup) { return std::max<uint64_t>(setup.runs / 50, 40); }

}  // namespace

double counted_soon(const lab::Setup& setup, Site site, Way way) {
  site.way = way;
  const Tally tally = count_views(site, views_for(setup), soon, mix_seed(setup.seed, site.servers));
  return 100 * static_cast<double>(tally.counted) / static_cast<double>(tally.views);
}

picture::Plot crowd_plot(const lab::Setup& setup, const Site& site) {
  picture::Plot plot;
  plot.title = fmt::format("{} servers that read, add one and write back lose {} % of the views",
                           site.servers, rounded(100 * expect_loss(site, 1).lost));
  if (site.servers == 1)
    plot.title =
        fmt::format("One server that reads, adds one and writes back loses {} % of the views",
                    rounded(100 * expect_loss(site, 1).lost));
  plot.x = {"servers that count views of one page", "", true, 1, 500};
  plot.y = {fmt::format("views in the counter, {} round trips after the last", soon), "%", false, 0,
            100};
  if (site.servers <= 500) plot.marks = {{static_cast<double>(site.servers), "as set"}};
  Curve naive{"GET, add one, SET"}, theory{naive.name, Curve::Role::theory};
  Curve checked{"SET ... IFEQ: some still try"}, contested{checked.name, Curve::Role::theory};
  Curve atomic{"INCR"};
  const uint64_t gains = std::max<uint64_t>(setup.runs / 10, 50);
  const uint64_t views = views_for(setup);
  const Contest contest;
  Site one = site;
  for (double servers = 1; servers <= 500; servers += std::ceil(servers / 12)) {
    one.servers = static_cast<uint64_t>(servers);
    theory.points.push_back({servers, 100 - 100 * expect_loss(one, 1).lost});
    contested.points.push_back({servers, 100 * contest.counted(one, views, soon)});
  }
  for (const uint64_t servers : crowds) {
    setup.at(0.5 * static_cast<double>(servers) / 500);
    const auto x = static_cast<double>(servers);
    one.servers = servers;
    one.way = Way::read_write;
    const uint64_t seed = mix_seed(setup.seed, servers);
    naive.points.push_back({x, 100 - 100 * lost_share(one, gains, seed),
                            100 * expect_loss(one, gains).standard_error});
    checked.points.push_back({x, counted_soon(setup, one, Way::compare_and_set)});
    atomic.points.push_back({x, counted_soon(setup, one, Way::increment)});
  }
  plot.curves = {theory, naive, contested, checked, atomic};
  return plot;
}

picture::Plot loss_plot(const lab::Setup& setup) {
  const double loss = setup.settings.real("loss");
  picture::Plot plot;
  plot.title = fmt::format("With {} % of messages lost, asking again counts {} views for 100",
                           lab::number_text(100 * loss), rounded(100 / (1 - loss)));
  plot.x = {"messages that are lost", "%"};
  plot.y = {"in the counter, for 100 views"};
  plot.marks = {{100 * loss, "as set"}};
  struct Line {
    std::string name;
    OnSilence what;
    double (*expected)(double);
  };
  const std::array<Line, 3> lines = {
      {{"ask again", OnSilence::ask_again, [](double p) { return 1 / (1 - p); }},
       {"ask again, with a number", OnSilence::numbered, [](double) { return 1.0; }},
       {"give up", OnSilence::give_up, [](double p) { return 1 - p; }}}};
  for (const Line& line : lines) {
    Curve theory{line.name, Curve::Role::theory}, measured{line.name};
    for (int percent = 0; percent <= 30; ++percent)
      theory.points.push_back({1.0 * percent, 100 * line.expected(percent / 100.0)});
    for (const double p : losses) {
      const uint64_t seed = mix_seed(setup.seed, 1000 + std::llround(1000 * p));
      const lab::Sample counted =
          call_store(p, line.what, std::max<uint64_t>(setup.runs / 10, 50), seed).per_view;
      measured.points.push_back({100 * p, 100 * counted.mean(), 100 * counted.standard_error()});
    }
    plot.curves.insert(plot.curves.end(), {theory, measured});
  }
  return plot;
}

}  // namespace coterie::labs::lost
