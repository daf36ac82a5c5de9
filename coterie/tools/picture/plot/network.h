// A Network shows machines and the lines between them, and which of them matter: what is there only
// once, and what could be added. It is a plain value, drawn for a page beside its plots, or for a
// terminal. Its title states the finding, as a Plot's does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace coterie::picture {

struct Network {
  enum class Look : uint8_t {
    usual,
    weak,   // there only once: thick, and its own colour
    added,  // not there yet: dashed. Of lines only
  };
  struct Node {
    std::string name;  // short: "5"
    // Its place; no two nodes share one, and lines run between neighbours, aslant too.
    size_t column = 0, row = 0;
    Look look = Look::usual;
  };
  struct Line {
    size_t from = 0, to = 0;  // places in `nodes`
    Look look = Look::usual;
  };

  std::string title;
  std::vector<Node> nodes;
  std::vector<Line> lines;
  std::vector<std::string> notes;  // below: what the looks mean here
};

// For a page that has plot_style(): as plot_figure(), with a drawing for each width.
std::string network_figure(const Network& network);

// In ASCII: a weak node stands in brackets, a weak line is "=" or "#". Lines aslant are left to the
// notes. REQUIRES: width >= 40
std::string network_text(const Network& network, size_t width);

}  // namespace coterie::picture
