// See credentials.h. The parsers are in pem.cc.
#include "coterie/server/tls/credentials.h"

#include <algorithm>
#include <cstring>
#include <optional>

#include <fcntl.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"

namespace coterie::tls {

namespace {

// A file with its role, for messages.
struct PemFile {
  std::string_view role;
  const std::string& path;

  std::string says(std::string_view what) const {
    return fmt::format("the {} file {} {}", role, readable(path), what);
  }

  Result<std::string> read() const {
    // A named pipe without a writer must not stop the event loop.
    const int fd =
        system_call([&] { return ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK); });
    ssize_t count = fd;
    std::string bytes;
    if (fd >= 0) {
      char piece[16 << 10];
      do {
        count = system_call([&] { return ::read(fd, piece, sizeof piece); });
        if (count > 0) bytes.append(piece, static_cast<size_t>(count));
      } while (count > 0 && bytes.size() <= pem_file_bytes_max);
      ::close(fd);
    }
    if (count < 0) {
      return fail(Fault::not_found,
                  says(fmt::format("cannot be read: {}", std::strerror(static_cast<int>(-count)))));
    }
    if (bytes.size() > pem_file_bytes_max)
      return fail(Fault::invalid, says("is larger than 1 MiB"));
    return bytes;
  }

  Result<std::vector<Certificate>> certificates() const {
    COTERIE_TRY(bytes, read());
    auto parsed = parse_certificates(bytes);
    if (!parsed) return fail(Fault::invalid, says(parsed.error().message));
    return parsed;
  }
};

// Empty: it is valid now.
std::string untimely(const Certificate& certificate, WallTime now) {
  if (now > certificate.not_after) {
    return fmt::format("a certificate ({}) that expired on {}", certificate.subject,
                       date_text(certificate.not_after));
  }
  if (now >= certificate.not_before) return {};
  return fmt::format(
      "a certificate ({}) that is not valid before {}, and this machine's clock says {}",
      certificate.subject, date_text(certificate.not_before), date_text(now));
}

// Takes from `rest` a certificate that `fits`, if possible one that is valid now: a renewed one may
// have been appended to the file. Returns its position, or none.
template <class Fits>
std::optional<size_t> move_to_chain(std::vector<Certificate>& rest, std::vector<Certificate>& chain,
                                    WallTime now, Fits fits) {
  auto found = std::ranges::find_if(
      rest, [&](const Certificate& one) { return fits(one) && untimely(one, now).empty(); });
  if (found == rest.end()) found = std::ranges::find_if(rest, fits);
  ERR_clear_error();
  if (found == rest.end()) return std::nullopt;
  const auto position = static_cast<size_t>(found - rest.begin());
  chain.push_back(std::move(*found));
  rest.erase(found);
  return position;
}

Result<void> load_identity(const Files& files, WallTime now, Credentials& credentials) {
  const PemFile chain_file{"certificate", files.certificate}, key_file{"key", files.key};
  COTERIE_TRY(rest, chain_file.certificates());
  COTERIE_TRY(key_bytes, key_file.read());
  const auto key = parse_private_key(key_bytes, files.key_password);
  OPENSSL_cleanse(key_bytes.data(), key_bytes.size());
  if (!key) return fail(Fault::invalid, key_file.says(key.error().message));
  credentials.key = *key;

  std::vector<Certificate>& chain = credentials.chain;
  std::optional<size_t> position = move_to_chain(rest, chain, now, [&](const Certificate& one) {
    return X509_check_private_key(one.x509.get(), key->get()) == 1;
  });
  if (!position) {
    return fail(Fault::invalid,
                key_file.says(fmt::format("does not match the certificate ({}) in {}",
                                          rest.front().subject, readable(files.certificate))));
  }
  bool in_order = true;
  while (position) {
    in_order = in_order && *position == 0;
    position = move_to_chain(rest, chain, now, [&](const Certificate& one) {
      return X509_check_issued(one.x509.get(), chain.back().x509.get()) == X509_V_OK;
    });
  }
  for (const Certificate& certificate : chain) {
    if (const std::string why = untimely(certificate, now); !why.empty())
      return fail(Fault::invalid, chain_file.says("holds " + why));
  }
  if (!rest.empty()) {
    credentials.remarks.push_back(chain_file.says(
        fmt::format("holds a certificate ({}) that is not part of the chain, and is not sent",
                    rest[0].subject)));
  } else if (!in_order) {
    credentials.remarks.push_back(chain_file.says(
        "has its chain in the wrong order; it is sent with the key's certificate first, and then "
        "each issuer"));
  }
  return {};
}

// While one authority replaces another, the file holds both, and one of them may be out of date.
Result<void> load_authorities(const Files& files, WallTime now, Credentials& credentials) {
  const PemFile file{"authorities", files.authorities};
  COTERIE_TRY(authorities, file.certificates());
  const auto is_valid = [now](const Certificate& one) { return untimely(one, now).empty(); };
  if (const auto invalid = std::ranges::find_if_not(authorities, is_valid);
      invalid != authorities.end()) {
    std::string line = file.says("holds " + untimely(*invalid, now));
    if (std::ranges::none_of(authorities, is_valid)) return fail(Fault::invalid, std::move(line));
    credentials.remarks.push_back(std::move(line));
  }
  credentials.authorities = std::move(authorities);
  return {};
}

}  // namespace

Result<Credentials> Credentials::load(const Files& files, WallTime now) {
  if (files.certificate.empty() != files.key.empty()) {
    return fail(Fault::invalid, files.key.empty() ? "a certificate was given without its key"
                                                  : "a key was given without its certificate");
  }
  Credentials credentials;
  if (!files.certificate.empty()) {
    COTERIE_CHECK(load_identity(files, now, credentials));
  }
  if (!files.authorities.empty()) {
    COTERIE_CHECK(load_authorities(files, now, credentials));
  }
  return credentials;
}

WallTime Credentials::chain_expiry() const {
  return std::ranges::min_element(chain, {}, &Certificate::not_after)->not_after;
}

WallTime Credentials::authorities_expiry() const {
  return std::ranges::max_element(authorities, {}, &Certificate::not_after)->not_after;
}

}  // namespace coterie::tls
