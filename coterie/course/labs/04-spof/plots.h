// The pictures of the lab.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/labs/04-spof/clients.h"
#include "coterie/course/labs/04-spof/graph.h"

namespace coterie::labs::failover {

std::string time_text(double ms);  // as one would say it: "0.45 s", "61 ms"

// What clients get when the leader crashes, over the time of the story.
picture::Plot dip_plot(const Told& told);
picture::Plot instant_plot(const RaftServiceOptions& options);
std::vector<lab::Event> events_of(const Told& told);

// The outage and its two parts, over the time that followers wait.
picture::Plot patience_plot(const RaftServiceOptions& options, uint64_t runs, uint64_t seed);

// The course's figure, with what is there only once, and a line that would mend it.
picture::Network course_figure();

}  // namespace coterie::labs::failover
