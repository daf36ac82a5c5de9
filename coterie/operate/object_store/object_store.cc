// See object_store.h.
#include "coterie/operate/object_store/object_store.h"

#include <fmt/format.h>

#include "coterie/operate/object_store/directory_store.h"
#include "coterie/operate/object_store/s3_settings.h"
#include "coterie/operate/object_store/s3_store.h"

namespace coterie::object_store {

bool is_object_name(std::string_view name) {
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./";
  return !name.empty() && name.find_first_not_of(allowed) == std::string_view::npos &&
         name.front() != '.' && name.front() != '/' && name.back() != '/' &&
         name.find("/.") == std::string_view::npos && name.find("//") == std::string_view::npos;
}

Result<void> check_object_name(std::string_view name) {
  if (is_object_name(name)) return {};
  return fail(Fault::invalid, fmt::format("{:?} is not a valid name for a stored object", name));
}

Result<void> ObjectStore::put(const std::string& name, std::string_view bytes) {
  COTERIE_TRY(writer, create(name));
  COTERIE_CHECK(writer->append(bytes));
  return writer->finish();
}

Result<std::string> ObjectStore::get(const std::string& name, size_t bytes_max) {
  COTERIE_TRY(reader, open(name));
  std::string bytes;
  while (true) {
    COTERIE_TRY(piece, reader->next());
    if (piece.empty()) return bytes;
    if (piece.size() > bytes_max - bytes.size()) {
      return fail(Fault::corrupt, fmt::format("{}/{} is larger than the {} bytes that it may have",
                                              location(), name, bytes_max));
    }
    bytes += piece;
  }
}

Result<std::unique_ptr<ObjectStore>> open_store(const std::string& location) {
  if (location.starts_with("s3://")) {
    COTERIE_TRY(settings, s3_settings_from_environment(location));
    return make_s3_store(std::move(settings));
  }
  if (location.empty()) return fail(Fault::invalid, "name a directory, or s3://BUCKET/PREFIX");
  if (const size_t scheme = location.find("://"); scheme != std::string::npos) {
    return fail(Fault::invalid,
                fmt::format("{}:// is not supported: name a directory, or s3://BUCKET/PREFIX with "
                            "the server's address in AWS_ENDPOINT_URL",
                            location.substr(0, scheme)));
  }
  return make_directory_store(location);
}

}  // namespace coterie::object_store
