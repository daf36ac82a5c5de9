// See frame.h.
#include "coterie/course/lab_runner/page/frame.h"

#include "coterie/course/lab_runner/page/parts.h"
#include "coterie/course/lab_runner/page/rows.h"
#include "coterie/tools/picture/plot/svg.h"
#include "coterie/tools/picture/space_time_part.h"

namespace coterie::lab {

std::string page_head(const PageHead& head) {
  std::string out = "<!DOCTYPE html>\n<html lang=\"en\"";
  if (head.asks) out += " data-asks";
  out += ">\n<head>\n<meta charset=\"utf-8\">\n";
  // Nothing is loaded from elsewhere, whatever the data say.
  out +=
      "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src "
      "'unsafe-inline'; script-src 'unsafe-inline'";
  if (head.wasm) out += " 'self' file: 'wasm-unsafe-eval'; worker-src blob:";
  out +=
      "\">\n"
      "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
      "<meta name=\"color-scheme\" content=\"light dark\">\n";
  out += "<title>" + html_text(head.title) + "</title>\n";
  out += "<script>\n" + std::string(page_begin()) + "</script>\n";
  out += "<style>\n";
  out += page_style();
  out += picture::plot_style();
  if (head.diagram) out += picture::space_time_style();
  return out + "</style>\n</head>\n<body>\n";
}

std::string page_end(bool diagram) {
  std::string out = "<script>\n";
  if (diagram) out += picture::space_time_script();
  out += page_script();
  return out + "</script>\n</body>\n</html>\n";
}

}  // namespace coterie::lab
