// See checkpoint.h.
#include "coterie/data/pipe/checkpoint.h"

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/data/pipe/json_parts.h"

namespace coterie::pipe {

std::string encode_checkpoint(const Checkpoint& checkpoint) {
  std::string json = R"({"format":1)";
  append_json_bytes(json += R"(,"source":)", checkpoint.origin.description);
  append_json_bytes(json += R"(,"feed":)", checkpoint.origin.feed);
  json += checkpoint.origin.owns_feed ? R"(,"owns_feed":true)" : R"(,"owns_feed":false)";
  append_json_bytes(json += R"(,"stream":)", checkpoint.origin.stream);
  if (checkpoint.origin.is_snapshot) json += R"(,"snapshot":true)";
  if (!checkpoint.destination.empty())
    append_json_bytes(json += R"(,"destination":)", checkpoint.destination);
  if (checkpoint.unaccepted > 0) json += fmt::format(R"(,"unaccepted":{})", checkpoint.unaccepted);
  append_json_bytes(json += R"(,"position":)", checkpoint.position);
  append_json_bytes(json += R"(,"owner":)", checkpoint.owner);
  return json + fmt::format(R"(,"commits":{},"records":{},"rejected":{},"time":{}}})",
                            checkpoint.commits, checkpoint.records, checkpoint.rejected,
                            checkpoint.time_ms);
}

Result<Checkpoint> decode_checkpoint(std::string_view text) {
  const auto members = members_of(text).value_or(std::vector<JsonMember>());
  bool is_whole = true;
  const auto bytes = [&](std::string_view name) {
    std::optional<std::string> found = bytes_of(member_named(members, name));
    is_whole &= found.has_value();
    return std::move(found).value_or("");
  };
  const auto number = [&](std::string_view name) {
    const auto found = number_of<uint64_t>(member_named(members, name));
    is_whole &= found.has_value();
    return found.value_or(0);
  };
  if (number("format") > 1) {
    return fail(Fault::corrupt,
                "a later version of coterie has written the pipe's checkpoint: use that version");
  }
  Checkpoint checkpoint{
      .origin = {bytes("source"), bytes("feed"), member_named(members, "owns_feed") == "true",
                 bytes("stream"), member_named(members, "snapshot") == "true"},
      .position = bytes("position"),
      .owner = bytes("owner"),
      .commits = number("commits"),
      .records = number("records"),
      .rejected = number("rejected"),
      .time_ms = static_cast<int64_t>(number("time")),
      .destination = text_of(member_named(members, "destination")),
      .unaccepted = number_of<uint64_t>(member_named(members, "unaccepted")).value_or(0)};
  if (is_whole) return checkpoint;
  return fail(Fault::corrupt,
              fmt::format("the pipe's checkpoint is damaged, so remove the pipe with --remove: {}",
                          readable(text)));
}

Result<std::optional<Checkpoint>> load_checkpoint(Sink& sink) {
  COTERIE_TRY(text, sink.load());
  if (text.empty()) return std::nullopt;
  COTERIE_TRY(checkpoint, decode_checkpoint(text));
  return std::optional(std::move(checkpoint));
}

}  // namespace coterie::pipe
