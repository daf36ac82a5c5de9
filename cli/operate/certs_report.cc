// See certs_report.h.
#include "cli/operate/certs_report.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::cli {

namespace {

constexpr size_t shown_bytes_max = 4'096;

std::string shown(std::string_view text) { return readable(text, shown_bytes_max); }

template <class Texts>
std::string json_texts(const Texts& texts) {
  std::string items;
  for (const auto& text : texts)
    items += (items.empty() ? "" : ",") + json_quoted(shown(std::string(text)));
  return "[" + items + "]";
}

int64_t days_left(const certs::Listed& one, WallTime now) {
  return std::max<int64_t>(0, one.certificate.not_after.ms - now.ms) / 86'400'000;
}

// What others check: the user, or the hosts and the node.
std::string names_in(const certs::Subject& subject) {
  std::vector<std::string> names = subject.uris;
  names.insert(names.end(), subject.hosts.begin(), subject.hosts.end());
  return shown(names.empty() ? subject.name : fmt::format("{}", fmt::join(names, ", ")));
}

}  // namespace

std::string written_text(const std::vector<certs::Path>& written, std::string_view next_step) {
  if (written.empty()) return "nothing had to be changed\n";
  std::string text;
  for (const certs::Path& path : written) text += fmt::format("wrote {}\n", shown(path.string()));
  return next_step.empty() ? text : fmt::format("{}{}\n", text, next_step);
}

std::string written_json(const std::vector<certs::Path>& written) {
  return fmt::format("{{\"written\":{}}}\n", json_texts(written));
}

std::string listing_table(const std::vector<certs::Listed>& all, WallTime now) {
  size_t width = 0;
  for (const certs::Listed& one : all) width = std::max(width, shown(one.file.string()).size());
  const auto row = [&](std::string_view file, std::string_view role, std::string_view expires,
                       std::string_view left, std::string_view names) {
    return fmt::format("{:<{}}  {:<9}  {:<10}  {:>4}  {}\n", file, width, role, expires, left,
                       names);
  };
  std::string table = row("file", "role", "expires", "days", "names"), problems;
  for (const certs::Listed& one : all) {
    const std::string file = shown(one.file.string());
    if (!one.problem.empty()) problems += fmt::format("{}: {}\n", file, shown(one.problem));
    if (!one.certificate.x509) continue;
    table += row(file, certs::role_name(one.subject.role),
                 tls::date_text(one.certificate.not_after).substr(0, 10),
                 std::to_string(days_left(one, now)), names_in(one.subject));
  }
  return table + problems;
}

std::string listing_json(const std::vector<certs::Listed>& all, WallTime now) {
  std::string items;
  for (const certs::Listed& one : all) {
    items += fmt::format("{}{{\"file\":{},\"problem\":{}", items.empty() ? "" : ",",
                         json_quoted(shown(one.file.string())),
                         one.problem.empty() ? "null" : json_quoted(shown(one.problem)));
    if (one.certificate.x509) {
      items += fmt::format(
          R"(,"role":"{}","name":{},"hosts":{},"uris":{},"issuer":{},"not_before":{},"not_after":{},"days_left":{})",
          certs::role_name(one.subject.role), json_quoted(shown(one.subject.name)),
          json_texts(one.subject.hosts), json_texts(one.subject.uris),
          json_quoted(one.certificate.issuer), one.certificate.not_before.ms / 1'000,
          one.certificate.not_after.ms / 1'000, days_left(one, now));
    }
    items += "}";
  }
  return fmt::format("{{\"certificates\":[{}]}}\n", items);
}

}  // namespace coterie::cli
