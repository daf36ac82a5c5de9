// See key_value_service.h.
#include "coterie/course/exercise_runner/key_value_service.h"

namespace coterie::exercise {

namespace {

json::object error(int64_t code, std::string_view text) {
  return {{"type", "error"}, {"code", code}, {"text", text}};
}

}  // namespace

json::object KeyValueService::answer(const std::string& sender, const json::object& request) {
  json::object reply = execute(seen_[sender], request);
  reply["in_reply_to"] = field(request, "msg_id");
  return reply;
}

json::object KeyValueService::execute(int64_t& seen, const json::object& request) {
  const std::string_view type = type_of(request);
  if (type != "read" && type != "write" && type != "cas")
    return error(code_not_supported, "the types are read, write and cas");
  if (!request.contains("key")) return error(code_malformed, "\"key\" is missing");

  const bool may_lag = type == "read" && consistency_ == Consistency::sequential;
  seen = may_lag ? random_.between(seen, writes_) : writes_;
  auto& versions = versions_[canonical(request.at("key"))];
  const auto later = versions.upper_bound(seen);
  const json::value* value = later == versions.begin() ? nullptr : &std::prev(later)->second;

  const bool creates =
      type == "write" ||
      (type == "cas" && field(request, "create_if_not_exists") == json::value(true));
  if (value == nullptr && !creates) return error(code_no_such_key, "the key does not exist");
  if (type == "read") return {{"type", "read_ok"}, {"value", *value}};
  if (type == "cas" && value != nullptr && canonical(*value) != canonical(field(request, "from")))
    return error(code_precondition_failed, "the key has another value");

  if (consistency_ == Consistency::linearizable) versions.clear();
  seen = ++writes_;
  versions[seen] = field(request, type == "cas" ? "to" : "value");
  return {{"type", type == "cas" ? "cas_ok" : "write_ok"}};
}

}  // namespace coterie::exercise
