// A network is drawn with all its texts in sight, for a page and for a terminal.
#include "coterie/tools/picture/plot/network.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/tools/picture/plot/test_svg.h"

namespace coterie::picture {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

Network square() {
  using Look = Network::Look;
  return {"Node 3 hangs on one line",
          {{"1", 0, 0}, {"2", 1, 0, Look::weak}, {"3", 2, 0}, {"4", 0, 1}, {"5", 1, 1}},
          {{0, 1}, {0, 3}, {3, 4}, {1, 4}, {1, 2, Look::weak}, {2, 4, Look::added}},
          {"Double: there only once."}};
}

TEST(Network, OnATerminal) {
  EXPECT_EQ(network_text(square(), 78),
            "Node 3 hangs on one line\n"
            "   (1)------[2]======(3)\n"
            "    |        |\n"
            "   (4)------(5)\n"
            "Double: there only once.\n");
}

TEST(Network, OnAPageAtBothWidths) {
  const std::string figure = network_figure(square());
  EXPECT_THAT(figure, HasSubstr("class=\"plot wide\""));
  const size_t narrow = figure.find("<svg class=\"plot narrow\"");
  ASSERT_NE(narrow, std::string::npos);
  EXPECT_THAT(badly_placed(figure.substr(figure.find("<svg"), narrow - figure.find("<svg"))),
              IsEmpty());
  EXPECT_THAT(badly_placed(figure.substr(narrow)), IsEmpty());
}

TEST(Network, HostileTextsStayTexts) {
  Network network = square();
  network.title = network.nodes[0].name = network.notes[0] = "<img src=x>\x1b";
  EXPECT_EQ(network_figure(network).find("<img"), std::string::npos);
  EXPECT_EQ(network_text(network, 78).find('\x1b'), std::string::npos);
}

}  // namespace
}  // namespace coterie::picture
