// See reloadable.h.
#include "coterie/server/tls/reloadable.h"

#include <algorithm>
#include <functional>
#include <utility>

#include <openssl/x509.h>

#include "coterie/server/tls/file_stamp.h"

namespace coterie::tls {

namespace {

std::vector<int64_t> stamps_of(const Files& files) {
  std::vector<int64_t> stamps;
  for (const std::string* path : {&files.certificate, &files.key, &files.authorities}) {
    const FileStamp stamp = file_stamp(*path);
    stamps.insert(stamps.end(), stamp.begin(), stamp.end());
  }
  return stamps;
}

bool same_certificate(const Certificate& left, const Certificate& right) {
  return X509_cmp(left.x509.get(), right.x509.get()) == 0;
}

// The same certificate implies the same key, because loading checks that the two match.
bool same_credentials(const Credentials& one, const Credentials& other) {
  return std::equal(one.chain.begin(), one.chain.end(), other.chain.begin(), other.chain.end(),
                    same_certificate) &&
         std::is_permutation(one.authorities.begin(), one.authorities.end(),
                             other.authorities.begin(), other.authorities.end(), same_certificate);
}

}  // namespace

Result<std::shared_ptr<Reloadable>> Reloadable::open(Files files, Policy policy, WallTime now,
                                                     Check check) {
  std::shared_ptr<Reloadable> reloadable(new Reloadable);
  reloadable->files_ = std::move(files);
  reloadable->policy_ = std::move(policy);
  reloadable->check_ = std::move(check);
  COTERIE_CHECK(reloadable->load(now));
  return reloadable;
}

Result<void> Reloadable::reload(WallTime now) {
  Result<void> loaded = load(now);
  if (loaded) return {};
  keep_after(loaded.error(), now);
  return fail(loaded.error().fault, problem_);
}

// The change that cannot be taken may hold a revocation.
void Reloadable::keep_after(const Error& error, WallTime now) {
  problem_ = error.message;
  const Result<Credentials> listed = Credentials::load({.authorities = files_.authorities}, now);
  Credentials kept = set_->credentials;
  const size_t dropped = std::erase_if(kept.authorities, [&](const Certificate& authority) {
    return !listed || std::ranges::none_of(listed->authorities,
                                           std::bind_front(same_certificate, std::cref(authority)));
  });
  if (dropped == 0) return;
  Result<Set> narrowed = set_of(std::move(kept));
  if (!narrowed) return;  // OpenSSL has taken all of this before
  set_ = *std::move(narrowed);
  if (listed) ++generation_;  // a file that merely cannot be read ends no link between nodes
  problem_ += ". It trusts only those of its authorities that their file still lists";
}

Result<Reloadable::Set> Reloadable::set_of(Credentials credentials) const {
  COTERIE_TRY(for_server, Context::for_server(credentials, policy_));
  COTERIE_TRY(for_client,
              Context::for_client(credentials, policy_, WithoutAuthorities::trust_nobody));
  return Set{std::move(credentials), std::move(for_server), std::move(for_client)};
}

Result<void> Reloadable::load(WallTime now) {
  Stamps stamps = stamps_of(files_);  // first, so that a change during the reading is noticed
  COTERIE_TRY(loaded, Credentials::load(files_, now));
  COTERIE_TRY(next, set_of(std::move(loaded)));
  if (check_) {
    COTERIE_CHECK(check_(next.credentials));
  }
  if (!set_ || !same_credentials(set_->credentials, next.credentials)) ++generation_;
  set_ = std::move(next);
  loaded_ = std::move(stamps);
  problem_.clear();
  return {};
}

Reloadable::Polled Reloadable::poll(WallTime now) {
  const Stamps before = std::exchange(seen_, stamps_of(files_));
  polls_same_ = seen_ == before ? polls_same_ + 1 : 0;
  if (polls_same_ == 0 || (seen_ == loaded_ && problem_.empty())) return {};
  if (polls_same_ != 1 && polls_same_ != quiet_polls && polls_same_ % retry_polls != 0) return {};
  const Result<void> loaded = load(now);
  if (loaded) return {.reloaded = true};
  if (polls_same_ != quiet_polls) return {};
  keep_after(loaded.error(), now);
  return {.problem = problem_};
}

}  // namespace coterie::tls
