// See folder.h. A key is always written before its certificate.
#include "coterie/operate/certs/folder.h"

#include <algorithm>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"
#include "coterie/operate/certs/layout.h"

namespace coterie::certs {

namespace {

constexpr Duration backdating = seconds(3'600);
constexpr size_t user_bytes_max = 64;  // RFC 5280, ub-common-name

Path successor_key_file(const Path& top, std::string_view authority) {
  return key_file(top, fmt::format("{}.next", authority));
}

std::string_view authority_name(std::string_view authority) {
  return authority == peers_authority ? "Coterie peer authority" : "Coterie authority";
}

Result<void> make_folder(const Path& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (!error) return {};
  return fail(Fault::io, fmt::format("cannot create {}: {}", path.string(), error.message()));
}

Result<void> add_hosts(Subject& subject, const std::vector<std::string>& hosts) {
  for (const std::string& given : hosts) {
    COTERIE_TRY(host, canonical_host(given));
    if (std::ranges::count(subject.hosts, host) == 0) subject.hosts.push_back(std::move(host));
  }
  return {};
}

// Null if it cannot be read.
Key key_of(const Path& folder, std::string_view stem) {
  return read_key(key_file(folder, stem)).value_or(nullptr);
}

Result<tls::Certificate> certificate_of(const Path& folder, std::string_view stem) {
  COTERIE_TRY(chain, read_certificates(certificate_file(folder, stem)));
  return chain.front();
}

bool has_its_key(const tls::Certificate& certificate, const Path& folder, std::string_view stem) {
  const Key key = key_of(folder, stem);
  return key && belongs_to(key, certificate);
}

const tls::Certificate* certificate_for(const Key& key, const std::vector<tls::Certificate>& all) {
  const auto found =
      std::ranges::find_if(all, [&](const auto& one) { return belongs_to(key, one); });
  return found == all.end() ? nullptr : &*found;
}

}  // namespace

Result<void> check_user_name(std::string_view user) {
  if (user.empty() || user.size() > user_bytes_max || readable(user) != user ||
      user.find_first_of(" /") != std::string_view::npos) {
    return fail(Fault::invalid,
                fmt::format("a certificate cannot name the user '{}': the name must have 1 to {} "
                            "bytes, without spaces, slashes and invisible characters",
                            readable(user), user_bytes_max));
  }
  return {};
}

Result<std::unique_ptr<Folder>> Folder::open(const Path& top, IfMissing if_missing, WallTime now,
                                             Duration lifetime) {
  if (if_missing == IfMissing::create) COTERIE_CHECK(make_folder(top));
  const int lock = ::open(top.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (lock < 0) {
    return fail(Fault::not_found,
                fmt::format("cannot open {}: {} (`coterie certs create` makes such a folder, --dir "
                            "names another)",
                            top.string(), std::strerror(errno)));
  }
  // Some network file systems cannot lock a folder. That is no reason to refuse the work.
  system_call([&] { return ::flock(lock, LOCK_EX); });
  return std::unique_ptr<Folder>(new Folder(top, lock, now, lifetime));
}

Validity Folder::valid_for(Duration lifetime) const {
  return {{now_.ms - backdating.ms()}, {now_.ms + lifetime.ms()}};
}

Result<void> Folder::note(const Path& path, Result<bool> changed) {
  if (!changed) return std::unexpected(changed.error());
  if (*changed && std::ranges::count(written_, path) == 0) written_.push_back(path);
  return {};
}

Result<std::vector<Folder::Holder>> Folder::holders_of(std::string_view authority) const {
  std::vector<Holder> holders;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(top_, error)) {
    const std::string name = entry.path().filename().string();
    const bool of_peers = authority == peers_authority;
    std::string_view stem;
    if (name.starts_with(node_prefix)) stem = of_peers ? peer_stem : server_stem;
    if (name.starts_with(client_prefix) && !of_peers) stem = client_stem;
    std::error_code no_folder;
    if (!stem.empty() && entry.is_directory(no_folder) &&
        is_present(certificate_file(entry.path(), stem)))
      holders.push_back({entry.path(), stem});
  }
  if (error)
    return fail(Fault::io, fmt::format("cannot read {}: {}", top_.string(), error.message()));
  std::ranges::sort(holders, {}, &Holder::folder);
  return holders;
}

Result<Folder::Issuer> Folder::load(std::string_view authority) const {
  const Path key_path = key_file(top_, authority), path = certificate_file(top_, authority);
  if (!is_present(key_path)) {
    return fail(
        Fault::not_found,
        fmt::format("the authority's key {} is missing: name the folder that `coterie certs "
                    "create` made with --dir, or put the key back",
                    key_path.string()));
  }
  if (!is_present(path)) {
    return fail(Fault::not_found,
                fmt::format("{} is missing: copy it from a node's folder, or remove {} if nothing "
                            "was issued with that key",
                            path.string(), key_path.string()));
  }
  COTERIE_TRY(key, read_key(key_path));
  COTERIE_TRY(trusted, read_certificates(path));
  const tls::Certificate* own = certificate_for(key, trusted);
  if (own == nullptr || subject_of(*own).role != Role::authority) {
    return fail(Fault::invalid, fmt::format("{} is not the key of an authority in {}",
                                            key_path.string(), path.string()));
  }
  return Issuer{authority, {*own, key}, trusted};
}

Result<Folder::Issuer> Folder::load_or_create(std::string_view authority) {
  const Path key_path = key_file(top_, authority), path = certificate_file(top_, authority);
  COTERIE_TRY(holders, holders_of(authority));
  if (holders.empty() && !is_present(key_path) && !is_present(path)) {
    COTERIE_TRY(key, make_key());
    COTERIE_TRY(certificate, make_authority(authority_name(authority), key,
                                            valid_for(days(authority_lifetime_days))));
    COTERIE_CHECK(note(key_path, write_key(key_path, key)));
    COTERIE_CHECK(note(path, write_certificates(path, {certificate})));
  }
  return load(authority);
}

Result<void> Folder::outlast_certificates(Issuer& issuer) {
  const tls::Certificate& old = issuer.authority.certificate;
  if (old.not_before <= now_ && old.not_after >= valid_for(lifetime_).until) return {};
  COTERIE_TRY(extended, extend(issuer.authority, valid_for(days(authority_lifetime_days))));
  for (tls::Certificate& one : issuer.trusted) {
    if (belongs_to(issuer.authority.key, one)) one = extended;
  }
  issuer.authority.certificate = extended;
  return write_trusted(issuer, top_);
}

Result<void> Folder::write_trusted(const Issuer& issuer, const Path& folder) {
  const Path path = certificate_file(folder, issuer.stem);
  return note(path, write_certificates(path, issuer.trusted));
}

Result<void> Folder::distribute(const Issuer& issuer) {
  COTERIE_TRY(holders, holders_of(issuer.stem));
  for (const Holder& holder : holders) COTERIE_CHECK(write_trusted(issuer, holder.folder));
  return {};
}

Result<void> Folder::issue_to(Issuer& issuer, const Holder& holder, const Subject& subject,
                              Keys keys) {
  COTERIE_CHECK(outlast_certificates(issuer));
  const Path key_path = key_file(holder.folder, holder.stem);
  const bool keeps_key = keys == Keys::kept && is_present(key_path);
  COTERIE_TRY(key, keeps_key ? read_key(key_path) : make_key());
  COTERIE_TRY(certificate, issue(issuer.authority, subject, key, valid_for(lifetime_)));
  COTERIE_CHECK(make_folder(holder.folder));
  if (!keeps_key) COTERIE_CHECK(note(key_path, write_key(key_path, key)));
  const Path path = certificate_file(holder.folder, holder.stem);
  return note(path, write_certificates(path, {certificate}));
}

Result<void> Folder::ensure(Issuer& issuer, const Holder& holder, Subject subject) {
  if (is_present(certificate_file(holder.folder, holder.stem))) {
    COTERIE_TRY(present, certificate_of(holder.folder, holder.stem));
    Subject named = subject_of(present);
    COTERIE_CHECK(add_hosts(subject, named.hosts));
    if (subject.hosts.size() == named.hosts.size()) named.hosts = subject.hosts;  // in any order
    if (named == subject && present.not_after > now_ &&
        has_its_key(present, holder.folder, holder.stem))
      return {};
  }
  return issue_to(issuer, holder, subject, Keys::kept);
}

Result<void> Folder::create(const std::vector<NodeHosts>& nodes) {
  // All names are checked before the first file is written.
  std::vector<std::pair<Subject, Subject>> subjects;
  subjects.reserve(nodes.size());
  for (const NodeHosts& one : nodes) {
    Subject server{Role::server, fmt::format("Coterie node {}", one.node)};
    Subject peer{Role::peer, server.name, {}, {fmt::format("coterie://node/{}", one.node)}};
    COTERIE_CHECK(add_hosts(peer, {one.peer_host}));
    COTERIE_CHECK(add_hosts(server, {one.peer_host}));
    COTERIE_CHECK(add_hosts(server, one.client_hosts));
    COTERIE_CHECK(add_hosts(server, {"localhost", "127.0.0.1", "::1"}));
    subjects.emplace_back(std::move(server), std::move(peer));
  }
  COTERIE_TRY(for_clients, load_or_create(clients_authority));
  COTERIE_TRY(for_peers, load_or_create(peers_authority));
  for (size_t i = 0; i < nodes.size(); ++i) {
    const Path folder = node_folder(top_, nodes[i].node);
    COTERIE_CHECK(ensure(for_clients, {folder, server_stem}, subjects[i].first));
    COTERIE_CHECK(ensure(for_peers, {folder, peer_stem}, subjects[i].second));
  }
  COTERIE_CHECK(distribute(for_clients));
  return distribute(for_peers);
}

Result<void> Folder::add_client(std::string_view user) {
  COTERIE_CHECK(check_user_name(user));
  COTERIE_TRY(issuer, load(clients_authority));
  COTERIE_CHECK(
      ensure(issuer, {client_folder(top_, user), client_stem}, {Role::client, std::string(user)}));
  return distribute(issuer);
}

Result<void> Folder::renew(Duration horizon) {
  for (const std::string_view authority : {clients_authority, peers_authority}) {
    COTERIE_TRY(issuer, load(authority));
    COTERIE_TRY(holders, holders_of(authority));
    for (const Holder& holder : holders) {
      COTERIE_TRY(present, certificate_of(holder.folder, holder.stem));
      if (present.not_before <= now_ && present.not_after.ms - now_.ms > horizon.ms() &&
          has_its_key(present, holder.folder, holder.stem))
        continue;
      COTERIE_CHECK(issue_to(issuer, holder, subject_of(present), Keys::kept));
    }
    COTERIE_CHECK(distribute(issuer));
  }
  return {};
}

Result<void> Folder::add_successor(Issuer& issuer) {
  const Path key_path = successor_key_file(top_, issuer.stem);
  COTERIE_TRY(key, is_present(key_path) ? read_key(key_path) : make_key());
  COTERIE_CHECK(note(key_path, write_key(key_path, key)));
  if (certificate_for(key, issuer.trusted) != nullptr) return {};
  COTERIE_TRY(successor, make_authority(authority_name(issuer.stem), key,
                                        valid_for(days(authority_lifetime_days))));
  issuer.trusted.push_back(successor);
  return write_trusted(issuer, top_);
}

Result<void> Folder::reissue_all(Issuer& issuer) {
  const Path next_path = successor_key_file(top_, issuer.stem);
  const bool has_successor = is_present(next_path);
  COTERIE_TRY(key, has_successor ? read_key(next_path) : Result<Key>(issuer.authority.key));
  const tls::Certificate* successor = certificate_for(key, issuer.trusted);
  if (successor == nullptr || issuer.trusted.size() < 2) {
    return fail(Fault::refused,
                fmt::format("{} holds no new authority: run `coterie certs rotate add` first",
                            certificate_file(top_, issuer.stem).string()));
  }
  if (has_successor) {
    COTERIE_CHECK(move_file(next_path, key_file(top_, issuer.stem)));
    written_.push_back(key_file(top_, issuer.stem));
    issuer.authority = {*successor, key};
  }
  COTERIE_TRY(holders, holders_of(issuer.stem));
  for (const Holder& holder : holders) {
    COTERIE_TRY(present, certificate_of(holder.folder, holder.stem));
    if (!is_signed_by(present, issuer.authority.certificate))
      COTERIE_CHECK(issue_to(issuer, holder, subject_of(present), Keys::replaced));
  }
  return {};
}

Result<void> Folder::retire_others(Issuer& issuer) {
  const auto too_early = [](const Path& path, std::string_view why) {
    return fail(Fault::refused,
                fmt::format("{} {}: run `coterie certs rotate reissue` first", path.string(), why));
  };
  if (const Path next = successor_key_file(top_, issuer.stem); is_present(next))
    return too_early(next, "has not issued anything yet");
  COTERIE_TRY(holders, holders_of(issuer.stem));
  for (const Holder& holder : holders) {
    COTERIE_TRY(present, certificate_of(holder.folder, holder.stem));
    if (!is_signed_by(present, issuer.authority.certificate))
      return too_early(certificate_file(holder.folder, holder.stem), "is from the old authority");
  }
  issuer.trusted = {issuer.authority.certificate};
  return write_trusted(issuer, top_);
}

Result<void> Folder::rotate(std::string_view authority, RotationStep step) {
  COTERIE_TRY(issuer, load(authority));
  COTERIE_CHECK(step == RotationStep::add       ? add_successor(issuer)
                : step == RotationStep::reissue ? reissue_all(issuer)
                                                : retire_others(issuer));
  return distribute(issuer);
}

}  // namespace coterie::certs
