// See listing.h.
#include "coterie/operate/certs/listing.h"

#include <algorithm>

#include <fmt/format.h>
#include <unistd.h>

#include "coterie/operate/certs/layout.h"

namespace coterie::certs {

namespace {

std::vector<Path> entries_of(const Path& folder) {
  std::vector<Path> entries;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(folder, error))
    entries.push_back(entry.path());
  std::ranges::sort(entries);
  return entries;
}

Result<std::string> normalized(const Path& path) {
  COTERIE_TRY(certificates, read_certificates(path));
  return pem_of(certificates);
}

std::string problem_with_files(const Path& path, const Listed& listed) {
  const Path folder = path.parent_path(), key_path = key_file(folder, path.stem().string());
  if (!is_present(key_path)) return "its key is missing";
  if (::access(key_path.c_str(), R_OK) == 0) {  // a monitor may not be allowed to read keys
    const Result<Key> key = read_key(key_path);
    if (!key) return key.error().message;
    if (!belongs_to(*key, listed.certificate)) return "does not match its key";
  }
  const Path trusted =
      certificate_file(folder, path.stem() == peer_stem ? peers_authority : clients_authority);
  const auto authorities = read_certificates(trusted);
  if (!authorities) return authorities.error().message;
  const bool known = std::ranges::any_of(
      *authorities, [&](const auto& one) { return is_signed_by(listed.certificate, one); });
  return known ? "" : fmt::format("its issuer is not in {}", trusted.filename().string());
}

void list_file(const Path& top, const Path& path, WallTime now, Duration horizon,
               std::vector<Listed>& all) {
  const Path file = path.lexically_relative(top), original = top / path.filename();
  const auto certificates = read_certificates(path);
  if (!certificates) return all.push_back({file, {}, {}, certificates.error().message});
  for (const tls::Certificate& certificate : *certificates) {
    Listed listed{file, subject_of(certificate), certificate, {}};
    const bool is_authority = listed.subject.role == Role::authority;
    const bool is_copy = is_authority && file.has_parent_path() && is_present(original);
    if (is_copy && normalized(path).value_or("") == normalized(original).value_or("")) return;
    if (is_copy) listed.problem = fmt::format("differs from {}", original.string());
    if (!is_authority) listed.problem = problem_with_files(path, listed);
    if (certificate.not_after <= now) {
      listed.problem = "expired";
    } else if (certificate.not_before > now) {
      listed.problem = "not yet valid";
    } else if (listed.problem.empty() && certificate.not_after.ms - now.ms <= horizon.ms()) {
      listed.problem = "expires soon";
    }
    all.push_back(std::move(listed));
  }
}

}  // namespace

Result<std::vector<Listed>> list_certificates(const Path& top, WallTime now, Duration horizon) {
  std::vector<Path> paths = entries_of(top);
  for (const Path& entry : entries_of(top)) paths.append_range(entries_of(entry));
  std::vector<Listed> all;
  for (const Path& path : paths) {
    if (path.extension() == ".crt") list_file(top, path, now, horizon, all);
  }
  if (!all.empty()) return all;
  return fail(Fault::not_found,
              fmt::format("there are no certificates in {}: `coterie certs create` makes them, "
                          "--dir names another folder",
                          top.string()));
}

}  // namespace coterie::certs
