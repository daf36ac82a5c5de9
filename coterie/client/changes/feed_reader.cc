// See feed_reader.h.
#include "coterie/client/changes/feed_reader.h"

#include <algorithm>

#include "coterie/client/recipes/waiting.h"

namespace coterie::changes {

Result<std::string> create_feed(const client::Client& client, const std::string& feed,
                                const FeedOptions& options, const client::Limit& limit) {
  client::Command command{"FEED", "CREATE", feed};
  for (const std::string& prefix : options.prefixes)
    command.insert(command.end(), {"PREFIX", prefix});
  if (options.max_bytes)
    command.insert(command.end(), {"MAXBYTES", std::to_string(*options.max_bytes)});
  if (options.whole_bytes)
    command.insert(command.end(), {"WHOLE", std::to_string(*options.whole_bytes)});
  COTERIE_TRY(reply, answer_of(client.write(command, limit)));
  if (reply.text.empty()) return unexpected_reply("a position", reply);
  return std::move(reply.text);
}

Result<bool> drop_feed(const client::Client& client, const std::string& feed,
                       const client::Limit& limit) {
  COTERIE_TRY(reply, answer_of(client.write({"FEED", "DROP", feed}, limit)));
  return reply.integer != 0;
}

Result<FeedInfo> feed_info(const client::Client& client, const std::string& feed,
                           const client::Limit& limit) {
  COTERIE_TRY(reply, answer_of(client.read({"FEED", "INFO", feed}, limit)));
  FeedInfo info;
  for (size_t i = 0; i + 1 < reply.elements.size(); i += 2) {
    const std::string& name = reply.elements[i].text;
    const resp::Value& field = reply.elements[i + 1];
    const auto number = static_cast<uint64_t>(number_in(field).value_or(0));
    if (name == "prefixes") {
      for (const resp::Value& prefix : field.elements) info.prefixes.push_back(prefix.text);
    }
    if (name == "first-position") info.first_position = field.text;
    if (name == "position") info.position = field.text;
    if (name == "length") info.length = number;
    if (name == "bytes") info.bytes = number;
    if (name == "max-bytes") info.max_bytes = number;
    if (name == "whole-bytes") info.whole_bytes = number;
  }
  if (info.position.empty()) return unexpected_reply("the description of a feed", reply);
  return info;
}

Result<FeedBatch> FeedReader::read(const ReadOptions& options, const client::Limit& limit) {
  Result<FeedBatch> batch = read_now(options, limit);
  if (!batch || !batch->changes.empty() || options.block.ms() <= 0 || position_ == options.until)
    return batch;
  COTERIE_CHECK(wait_for_entry(options.block, limit));
  return recipes::waiting::is_reached(limit) ? batch : read_now(options, limit);
}

Result<FeedBatch> FeedReader::read_now(const ReadOptions& options, const client::Limit& limit) {
  client::Command command{"FEED", "READ", feed_, position_, "COUNT", std::to_string(options.count)};
  if (!options.until.empty()) command.insert(command.end(), {"UNTIL", options.until});
  COTERIE_TRY(reply, answer_of(client_.read(command, limit)));
  if (reply.elements.size() < 3 || reply.elements[0].text.empty())
    return unexpected_reply("the entries of a feed", reply);
  FeedBatch batch{.changes = {}, .behind = static_cast<uint64_t>(reply.elements[1].integer)};
  batch.changes.reserve(reply.elements[2].elements.size());
  for (resp::Value& entry : reply.elements[2].elements) {
    COTERIE_TRY(change, decode_entry(std::move(entry)));
    batch.changes.push_back(std::move(change));
  }
  position_ = std::move(reply.elements[0].text);
  if (!batch.changes.empty()) is_inside_transaction_ = !batch.changes.back().ends_transaction;
  return batch;
}

// A blocked command is bound to one node and its reply passes through the log, so it only serves as a
// signal. Whatever it answers about the feed, the read that follows answers too.
Result<void> FeedReader::wait_for_entry(Duration most, const client::Limit& limit) const {
  if (limit.deadline) most = std::min(most, *limit.deadline - client::now());
  if (most.ms() <= 0) return {};
  const Result<resp::Value> reply = client_.block(
      {"FEED", "READ", feed_, position_, "COUNT", "1", "BLOCK", std::to_string(most.ms())}, most,
      limit.stop);
  if (!reply && !recipes::waiting::is_transient(reply.error()))
    return std::unexpected(reply.error());
  if (!reply || reply->is_error()) recipes::waiting::pause(limit);
  return {};
}

}  // namespace coterie::changes
