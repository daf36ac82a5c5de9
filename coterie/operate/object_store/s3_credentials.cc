// See s3_credentials.h.
#include "coterie/operate/object_store/s3_credentials.h"

#include <algorithm>

namespace coterie::object_store {

namespace {

constexpr std::time_t renewal_margin_s = 300, renewal_pause_s = 10;

}  // namespace

// Outside EC2 nobody answers at the address of the metadata service, so its failure means "none".
Result<AwsCredentials> CredentialCache::find_source(std::time_t now) {
  using enum CredentialSource;
  std::string remark;
  for (const CredentialSource source : {environment, profile, web_identity, container, instance}) {
    const Result<std::optional<AwsCredentials>> found =
        ask_credential_source(source, settings_, send_, now);
    if (found && *found) {
      source_ = source;
      return **found;
    }
    if (!found && source != instance) return std::unexpected(found.error());
    if (!found) remark = " (" + found.error().message + ")";
  }
  return fail(Fault::invalid,
              "there are no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, name a "
              "profile in AWS_PROFILE, or give this machine or container a role" +
                  remark);
}

Result<AwsCredentials> CredentialCache::ask_again(std::time_t now) const {
  const Result<std::optional<AwsCredentials>> found =
      ask_credential_source(*source_, settings_, send_, now);
  if (found && *found) return **found;
  return fail(!found && found.error().fault == Fault::io ? Fault::io : Fault::refused,
              "the credentials cannot be renewed: " +
                  (found ? "their profile has none any more" : found.error().message));
}

Result<AwsCredentials> CredentialCache::renew(std::time_t now) {
  Result<AwsCredentials> fresh = source_ ? ask_again(now) : find_source(now);
  if (!fresh) return fresh;
  credentials_ = *fresh;
  const std::time_t left_s = credentials_.expires_at.value_or(now) - now;
  renew_at_ = now + std::max({left_s - renewal_margin_s, left_s / 2, renewal_pause_s});
  return fresh;
}

Result<AwsCredentials> CredentialCache::current(std::time_t now) {
  if (source_ && (!credentials_.expires_at || now < renew_at_)) return credentials_;
  Result<AwsCredentials> fresh = renew(now);
  if (fresh || !source_ || now >= *credentials_.expires_at) return fresh;
  renew_at_ = std::min(now + renewal_pause_s, *credentials_.expires_at);
  return credentials_;
}

}  // namespace coterie::object_store
