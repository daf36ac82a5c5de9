// Creates, renews and rotates the certificates in a folder (layout.h). Every operation may be
// repeated, also after a crash, and then completes what is missing. Only a rotation replaces the key
// of an authority.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/operate/certs/pem_files.h"
#include "coterie/os/descriptor.h"

namespace coterie::certs {

constexpr Duration days(int64_t count) { return seconds(count * 86'400); }

inline constexpr int64_t lifetime_days_usual = 365;
inline constexpr int64_t lifetime_days_max = 3'650;
inline constexpr int64_t authority_lifetime_days = 3'660;

struct NodeHosts {
  uint64_t node = 0;
  std::string peer_host;                    // as in --cluster
  std::vector<std::string> client_hosts{};  // beside that one, localhost, 127.0.0.1 and ::1
};

// Fault::invalid: a certificate, or the name of its folder, cannot hold it.
Result<void> check_user_name(std::string_view user);

// An authority is replaced in three steps. Each must have reached all nodes and clients before the
// next one, so that nobody meets a certificate whose authority it does not trust.
enum class RotationStep {
  add,      // a new authority is trusted beside the old one
  reissue,  // everybody gets a new key, and a certificate from the new authority
  retire,   // only the new authority is trusted
};

// Errors: Fault::refused if the folder's state does not allow it; otherwise as in pem_files.h.
class Folder {
 public:
  enum class IfMissing { fail, create };

  // Waits until no other process works in the folder. The certificates that this object issues are
  // valid from an hour before `now`, for the sake of slow clocks, until `lifetime` after it.
  static Result<std::unique_ptr<Folder>> open(const Path& top, IfMissing if_missing, WallTime now,
                                              Duration lifetime = days(lifetime_days_usual));

  // Makes the authorities if the folder has none, and the certificates that are missing or lack a
  // host. Hosts that a certificate names already are kept.
  Result<void> create(const std::vector<NodeHosts>& nodes);
  Result<void> add_client(std::string_view user);
  // Issues again what expires within `horizon`, is not valid yet or does not match its key. Keys are
  // kept, so each certificate changes in one step. An authority is extended, with its key, when it
  // would end before a certificate that it issues.
  Result<void> renew(Duration horizon);
  // `authority` is one of the two in layout.h.
  Result<void> rotate(std::string_view authority, RotationStep step);

  // The files that this object has changed, in that order.
  const std::vector<Path>& written() const { return written_; }

 private:
  struct Issuer {
    std::string_view stem;
    Authority authority;
    std::vector<tls::Certificate> trusted;  // its own certificate is among them
  };
  // A certificate and its key.
  struct Holder {
    Path folder;
    std::string_view stem;
  };
  enum class Keys { kept, replaced };

  Folder(Path top, int lock, WallTime now, Duration lifetime)
      : top_(std::move(top)), lock_(lock), now_(now), lifetime_(lifetime) {}

  Validity valid_for(Duration lifetime) const;
  Result<std::vector<Holder>> holders_of(std::string_view authority) const;
  Result<Issuer> load(std::string_view authority) const;
  Result<Issuer> load_or_create(std::string_view authority);
  Result<void> outlast_certificates(Issuer& issuer);
  Result<void> write_trusted(const Issuer& issuer, const Path& folder);
  Result<void> distribute(const Issuer& issuer);
  Result<void> ensure(Issuer& issuer, const Holder& holder, Subject subject);
  Result<void> issue_to(Issuer& issuer, const Holder& holder, const Subject& subject, Keys keys);
  Result<void> add_successor(Issuer& issuer);
  Result<void> reissue_all(Issuer& issuer);
  Result<void> retire_others(Issuer& issuer);
  Result<void> note(const Path& path, Result<bool> changed);

  Path top_;
  os::Descriptor lock_;
  WallTime now_;
  Duration lifetime_;
  std::vector<Path> written_;
};

}  // namespace coterie::certs
