// An ObjectStore under a prefix of an S3 bucket. Large objects are written as multipart uploads and
// read in ranges, so a failed request repeats only one part, and memory stays bounded.
#pragma once

#include <memory>

#include "coterie/operate/object_store/object_store.h"
#include "coterie/operate/object_store/s3_settings.h"

namespace coterie::object_store {

std::unique_ptr<ObjectStore> make_s3_store(S3Settings settings);

}  // namespace coterie::object_store
