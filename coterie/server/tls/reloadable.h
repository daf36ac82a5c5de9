// Credentials and their contexts that follow their files. A new set replaces the old one only if it
// is valid as a whole, but an authority that has left its file is not trusted either way. Sessions that exist are not affected. For one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/tls/context.h"
#include "coterie/server/tls/credentials.h"

namespace coterie::tls {

class Reloadable {
 public:
  // A certificate and its key are not replaced at the same instant, so a set has to be invalid for
  // this many polls in a row before that is reported.
  static constexpr int quiet_polls = 8;
  // An invalid set is tried again after this many polls: it may have become valid by waiting.
  static constexpr int retry_polls = 40;

  struct Polled {
    bool reloaded = false;     // the files were read and are valid; see generation()
    std::string problem = {};  // why the files were not taken; given once, and otherwise empty
  };

  // A further condition that every set must meet. It is called only for a set with a certificate.
  using Check = std::function<Result<void>(const Credentials&)>;

  // Errors as Credentials::load, Context::for_server and `check`.
  static Result<std::shared_ptr<Reloadable>> open(Files files, Policy policy, WallTime now,
                                                  Check check = {});

  const Files& files() const { return files_; }
  const Policy& policy() const { return policy_; }
  const Credentials& credentials() const { return set_->credentials; }
  const Context& server() const { return set_->server; }
  // Presents the same certificate. It trusts the set's authorities only, even if there are none.
  const Context& client() const { return set_->client; }
  // 1 at first. It grows when a reload brings another chain, key or set of authorities.
  uint64_t generation() const { return generation_; }
  // Why the files as they are now are not in use, once that was reported. Empty: they are.
  const std::string& problem() const { return problem_; }

  // Reads the files now. After an error the old certificate and key stay.
  Result<void> reload(WallTime now);
  // To be called at intervals. Costs one stat() for each file, which follows symbolic links. Files
  // that have changed are read when two polls in a row find them the same.
  Polled poll(WallTime now);

 private:
  struct Set {
    Credentials credentials;
    Context server;
    Context client;
  };
  using Stamps = std::vector<int64_t>;  // what stat() says of the files

  Reloadable() = default;
  Result<void> load(WallTime now);
  Result<Set> set_of(Credentials credentials) const;
  void keep_after(const Error& error, WallTime now);

  Files files_;
  Policy policy_;
  Check check_;
  std::optional<Set> set_;
  uint64_t generation_ = 0;
  std::string problem_;
  Stamps loaded_;
  Stamps seen_;             // at the last poll
  int64_t polls_same_ = 0;  // since `seen_` changed
};

}  // namespace coterie::tls
