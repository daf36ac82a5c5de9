// See hash_templates.h.
#include "coterie/operate/import/hash_templates.h"

#include <optional>

#include "coterie/server/state/rdb/rdb_packed.h"

namespace coterie::importer {

namespace {

namespace rdb = state::rdb;

enum : uint8_t { packed_with_fields = 29, packed_with_id, listed_with_fields, listed_with_id };

std::vector<std::string> listed_fields(rdb::Reader& in) {
  std::vector<std::string> fields;
  for (uint64_t left = in.length(); left > 0 && in.ok(); --left) fields.push_back(in.string());
  return fields;
}

std::vector<std::string> fields_of_value(rdb::Reader& in) {
  enum : uint8_t { packed, listed };
  const uint64_t form = in.length();
  if (form == listed) return listed_fields(in);
  in.require(form == packed);
  std::vector<std::string> fields;
  for (rdb::PackedReader names(in, rdb::Packing::listpack); names.has_next();)
    fields.push_back(names.string());
  return fields;
}

}  // namespace

bool HashTemplates::are_used_by(uint8_t encoding, uint16_t version) {
  return version == rdb::version_of_redis_8_10 && encoding >= packed_with_fields &&
         encoding <= listed_with_id;
}

void HashTemplates::add(rdb::Reader& in) {
  const uint64_t id = in.length();
  in.require(fields_.emplace(id, listed_fields(in)).second);
}

std::string HashTemplates::expand(rdb::Reader& in, uint8_t encoding) const {
  const bool has_fields = encoding == packed_with_fields || encoding == listed_with_fields;
  const auto own = has_fields ? fields_of_value(in) : std::vector<std::string>();
  std::optional<rdb::PackedReader> packed;
  uint64_t id = encoding == listed_with_id ? in.length() : 0;
  if (encoding == packed_with_fields || encoding == packed_with_id)
    id = static_cast<uint64_t>(packed.emplace(in, rdb::Packing::listpack).integer());
  const auto shared = fields_.find(id);
  if (!in.require(has_fields || shared != fields_.end())) return {};
  const std::vector<std::string>& fields = has_fields ? own : shared->second;
  rdb::Writer out;
  out.length(fields.size());
  for (const std::string& field : fields) {
    out.string(field);
    out.string(packed ? packed->string() : in.string());
  }
  in.require(!fields.empty() && !(packed && packed->has_next()));
  return out.take();
}

}  // namespace coterie::importer
