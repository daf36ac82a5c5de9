// The XML documents of the S3 API that the store reads and writes. The parsers face bytes from a
// server; a document that is not the expected one is Fault::io.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/operate/object_store/object_store.h"

namespace coterie::object_store {

struct S3Refusal {
  std::string code;  // empty: the document reports no error
  std::string message;

  std::string quoted() const;  // for a message, after a space. Empty without a code
};
S3Refusal parse_s3_refusal(std::string_view xml);  // also of STS

// The elements of the Credentials in STS' answer to `action`, by name. Empty: it has none.
std::map<std::string, std::string> parse_sts_credentials(std::string_view xml,
                                                         const std::string& action);

struct S3Listing {
  std::vector<ObjectInfo> objects;   // the names are whole keys
  std::vector<std::string> folders;  // the common prefixes, if a delimiter was given
  std::string continuation;          // empty: this is the last page
};
Result<S3Listing> parse_s3_listing(std::string_view xml);

struct S3Upload {
  std::string key;
  std::string id;
  std::string initiated;  // 2026-01-31T12:00:00.000Z
};
Result<std::vector<S3Upload>> parse_s3_uploads(std::string_view xml);
Result<std::string> parse_s3_upload_id(std::string_view xml);

// Completes an upload whose parts, from number 1 on, have these ETags.
std::string s3_completion(const std::vector<std::string>& etags);

}  // namespace coterie::object_store
