// Writes a page with every plot of coterie/tools/picture/plot/test_plots.h as a page of the labs has
// them, for test_plots.py:   draw_plots KIND PATH   (any KIND gives this one page)
#include <fstream>

#include "coterie/tools/picture/plot/svg.h"
#include "coterie/tools/picture/plot/test_plots.h"

int main(int count, char** arguments) {
  using namespace coterie::picture;
  if (count != 3) return 2;
  std::ofstream page(arguments[2], std::ios::binary);
  page << "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n"
       << "<meta name=\"viewport\" content=\"width=device-width\">\n<title>Plots</title>\n<style>"
       << plot_style() << "\nhtml { color-scheme: light dark; }\n"
       << "body { margin: 0 auto; padding: 12px 16px; max-width: 860px; }\n</style>\n";
  for (const TestPlot& one : test_plots()) {
    page << "<section id=\"" << one.name << "\">\n" << plot_figure(one.plot) << "</section>\n";
  }
  page.flush();
  return page.good() ? 0 : 1;
}
