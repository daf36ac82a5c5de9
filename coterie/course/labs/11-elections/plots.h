// The pictures of the elections lab.
#pragma once

#include <vector>

#include "coterie/base/time.h"
#include "coterie/course/lab_runner/statistics.h"
#include "coterie/course/labs/11-elections/cut_run.h"
#include "coterie/tools/picture/plot/plot.h"

namespace coterie::labs {

// Everything that is measured of time without a leader, in ms and ascending; endless where nobody
// was elected in ten seconds.
struct Outages {
  std::vector<double> same, five, chosen;  // the paper's elections, by the spread of waits
  std::vector<double> server_same;         // this server's Raft
};
// By when half of them have a leader again. REQUIRES: not empty
double median_of(const std::vector<double>& sorted);
double share_within(const std::vector<double>& sorted, double ms);  // in percent

// First votes that nobody has won, of so many, by how much the waits differ.
struct SplitVotes {
  struct Point {
    Duration spread;
    lab::Share split, rivalled;
  };
  std::vector<Point> points;
  size_t nodes = 0;
};

picture::Plot outages_plot(const Outages& outages, size_t nodes, Duration spread);
picture::Plot splits_plot(const SplitVotes& measured, Duration spread);
picture::Plot cut_plot(const UnderCut& bully, const UnderCut& raft);
picture::Plot messages_plot();

}  // namespace coterie::labs
