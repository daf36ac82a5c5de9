// What the checker of list-append histories finds, and how it says so.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace coterie::checker {

struct Anomaly {
  std::string name;     // "G1a", "G-single-realtime" ...: docs/formats/history.md lists them
  std::string meaning;  // of that name, in a few words
  // The evidence, a clause each. They call the transactions T1, T2 and so on.
  std::vector<std::string> reasons;
  std::vector<size_t> operations;  // T1, T2 ..., as indices into the history
  std::string key;                 // or several, joined by spaces
};

}  // namespace coterie::checker
