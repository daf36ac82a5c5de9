// See manifest.h.
#include "coterie/server/state/rdb/manifest.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/rdb/rdb_file.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state::rdb {

namespace {

// By Remark::Kind. Redis and Valkey log each field whose name begins with a percent sign.
constexpr std::string_view remark_fields[] = {"%coterie-left-out", "%coterie-changed",
                                              "%coterie-note"};
constexpr std::string_view name_field = "coterie-name", libraries_field = "coterie-libraries",
                           keys_field = "coterie-keys";

Remark& remark_about(std::vector<Remark>& remarks, Remark::Kind kind, std::string_view what) {
  const auto found = std::ranges::find(remarks, what, &Remark::what);
  if (found != remarks.end()) return *found;
  return remarks.emplace_back(Remark{std::min(kind, Remark::Kind::note), std::string(what)});
}

}  // namespace

void write_auxiliary(std::string_view name, std::string_view value, Writer& out) {
  out.byte(opcode_auxiliary);
  out.string(name);
  out.string(value);
}

void Manifest::name(Remark::Kind kind, std::string_view what, std::string_view name, uint64_t db) {
  constexpr size_t shown_bytes = 120;
  Remark& remark = remark_about(remarks, kind, what);
  ++remark.count;
  if (remark.names.size() == Remark::names_max) return;
  remark.names.push_back(fmt::format("'{}'", readable(name, shown_bytes)));
  if (db != 0) remark.names.back() += fmt::format(" in database {}", db);
}

void Manifest::count(Remark::Kind kind, std::string_view what, uint64_t more) {
  if (more > 0) remark_about(remarks, kind, what).count += more;
}

void Manifest::add(const Manifest& other) {
  keys += other.keys;
  libraries += other.libraries;
  for (const Remark& more : other.remarks) {
    Remark& remark = remark_about(remarks, more.kind, more.what);
    remark.count += more.count;
    remark.names.insert(remark.names.end(), more.names.begin(), more.names.end());
    remark.names.resize(std::min(remark.names.size(), Remark::names_max));
  }
}

bool Manifest::has_losses() const {
  return std::ranges::any_of(remarks,
                             [](const Remark& one) { return one.kind != Remark::Kind::note; });
}

void Manifest::write_remarks(Writer& out) const {
  for (const Remark& remark : remarks) {
    write_auxiliary(remark_fields[static_cast<size_t>(remark.kind)],
                    fmt::format("{}: {}", remark.what, remark.count), out);
    for (const std::string& one : remark.names) write_auxiliary(name_field, one, out);
  }
}

void Manifest::write_totals(Writer& out) const {
  write_auxiliary(libraries_field, std::to_string(libraries), out);
  write_auxiliary(keys_field, std::to_string(keys), out);
}

std::optional<Manifest> Manifest::read(std::string_view file) {
  Manifest manifest;
  Reader in(file);
  in.raw(file_header_bytes);
  while (in.byte() == opcode_auxiliary) {
    const std::string field = in.string(), text = in.string();
    if (!in.require(std::ranges::none_of(text, [](unsigned char one) { return one < ' '; }))) break;
    const auto* kind = std::ranges::find(remark_fields, field);
    if (kind != std::end(remark_fields)) {
      const size_t colon = text.rfind(": ");
      Remark remark{static_cast<Remark::Kind>(kind - remark_fields), text.substr(0, colon)};
      in.require(colon != text.npos && parse_unsigned(text.substr(colon + 2), remark.count));
      manifest.remarks.push_back(std::move(remark));
    } else if (field == name_field && in.require(!manifest.remarks.empty())) {
      manifest.remarks.back().names.push_back(text);
    } else if (field == libraries_field) {
      in.require(parse_unsigned(text, manifest.libraries));
    } else if (field == keys_field && in.require(parse_unsigned(text, manifest.keys))) {
      return manifest;
    }
  }
  return std::nullopt;
}

}  // namespace coterie::state::rdb
