// The places that AWS credentials come from, in the order of AWS' own tools (docs/operate/s3.md).
#pragma once

#include <ctime>
#include <functional>
#include <optional>

#include "coterie/operate/object_store/s3_settings.h"
#include "coterie/operate/object_store/s3_signature.h"

namespace coterie::object_store {

enum class CredentialSource { environment, profile, web_identity, container, instance };

using SendHttp = std::function<Result<HttpResponse>(const HttpRequest&)>;

// The credentials that the source has now. None: it is not set up. Fault::io: asking again may help.
// Fault::invalid: a setting is wrong. Fault::refused: it gives none. No error contains a secret.
Result<std::optional<AwsCredentials>> ask_credential_source(CredentialSource source,
                                                            const S3Settings& settings,
                                                            const SendHttp& send, std::time_t now);

}  // namespace coterie::object_store
