// Keeps the credentials of a store fresh. The first source that has any is used from then on, so a file
// that vanishes does not turn the program into another user.
#pragma once

#include "coterie/operate/object_store/s3_credential_sources.h"

namespace coterie::object_store {

// Errors: Fault::invalid if there have never been credentials and the settings are at fault, Fault::io
// if asking again may help, and otherwise Fault::refused.
class CredentialCache {
 public:
  // REQUIRES: `settings` outlive the cache
  CredentialCache(const S3Settings& settings, SendHttp send)
      : settings_(settings), send_(std::move(send)) {}

  // They are renewed five minutes before they expire, or after half of their time if that is later. If
  // the renewal fails, they are used for as long as they last.
  Result<AwsCredentials> current(std::time_t now);
  // Asks the source at once, as after the server has refused the credentials.
  Result<AwsCredentials> renew(std::time_t now);

 private:
  Result<AwsCredentials> find_source(std::time_t now);
  Result<AwsCredentials> ask_again(std::time_t now) const;

  const S3Settings& settings_;
  SendHttp send_;
  std::optional<CredentialSource> source_;
  AwsCredentials credentials_;  // from `source_`
  std::time_t renew_at_ = 0;
};

}  // namespace coterie::object_store
