// An outcome as text for a terminal: the question, the finding, a picture in characters, and every
// row with theory's number beside it.
#pragma once

#include <string>
#include <vector>

#include "coterie/course/lab_runner/lab.h"

namespace coterie::lab {

struct ReportOptions {
  size_t width = 100;                // columns
  std::vector<std::string> guesses;  // the reader's, as many as questions, or none
};

std::string report_text(const Lab& lab, const Setup& setup, const Outcome& outcome,
                        const ReportOptions& options = {});

// Two or more outcomes of one lab side by side: what was set apart stands above each.
struct Compared {
  std::string name;  // "failover=raft"
  Outcome outcome;
};
std::string comparison_text(const Lab& lab, const Setup& setup, const std::vector<Compared>& all,
                            const ReportOptions& options = {});

// The parameters of a lab, with meaning, range and default; its questions' count, breaks and texts.
std::string description_text(const Lab& lab);

// Aligned columns; the first to the left, the others as `right` says.
std::string columns_text(const std::vector<std::vector<std::string>>& lines, bool right = false);

}  // namespace coterie::lab
