// See space_time_html.h. The diagram itself is space_time_part().
#include "coterie/tools/picture/space_time_html.h"

#include "coterie/base/assert.h"
#include "coterie/base/text/readable.h"
#include "coterie/tools/picture/layout.h"
#include "coterie/tools/picture/page_parts.h"
#include "coterie/tools/picture/space_time_part.h"

namespace coterie::picture {

namespace {

std::string head_of(const Run& run) {
  std::string out = "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n";
  // Nothing is loaded from anywhere, whatever the data say.
  out +=
      "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src "
      "'unsafe-inline'; script-src 'unsafe-inline'\">\n"
      "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
      "<meta name=\"color-scheme\" content=\"light dark\">\n<title>";
  if (run.verdict.kind != Verdict::Kind::none) out += verdict_word(run.verdict.kind) + ": ";
  out += html_escaped(readable(run.title, 400));
  out += "</title>\n<style>\n" + space_time_style();
  out += page_parts().page_rules;
  return out + "</style>\n</head>\n<body class=\"space-time-page\">\n<main>\n";
}

}  // namespace

std::string space_time_html(const Run& run, const HtmlOptions& options) {
  COTERIE_ASSERT(options.bytes_max >= html_bytes_least);
  Run titled = run;
  if (run.title.empty()) titled.title = "A run, as it was seen";
  const std::string before = head_of(titled);
  std::string after = "</main>\n<script>\n" + space_time_script();
  after += page_parts().page_script;
  after += "</script>\n</body>\n</html>\n";
  const size_t left = options.bytes_max - before.size() - after.size();
  return before + space_time_part(titled, {options.window, left, options.events_max, 1}) + after;
}

}  // namespace coterie::picture
