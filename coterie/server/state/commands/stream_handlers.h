// What the functions of the commands on streams (commands_stream*.cc) share. An Error of these
// functions is the text of the reply.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state::streams {

std::unexpected<Error> refuse(std::string_view text);
std::unexpected<Error> refuse_subcommand_syntax(const Execution& execution);
std::unexpected<Error> refuse_missing_group(std::string_view key, std::string_view group);

// The function of a command, made of one that writes its reply or returns its error.
template <Result<void> (*function)(Execution&)>
void handler(Execution& execution) {
  if (const auto done = function(execution); !done) reply_error(execution, done.error());
}

// Keeps the value, or hands on the error.
template <class Target, class Parsed>
Result<void> assign(Target& target, Result<Parsed> parsed) {
  COTERIE_TRY(value, std::move(parsed));
  target = std::move(value);
  return {};
}

template <uint16_t flags>
inline constexpr KeySpecification subcommand_key[1] = {{.flags = flags, .begin = 2}};

// The arguments of a command, taken one after the other.
class Arguments {
 public:
  explicit Arguments(std::span<const std::string_view> words) : rest_(words) {}

  std::span<const std::string_view> rest() const { return rest_; }
  bool at_end() const { return rest_.empty(); }
  std::string_view take();  // REQUIRES: not at_end()
  // Takes the next one if it is that keyword, and as many values follow it.
  bool option(std::string_view keyword, size_t values = 0);

 private:
  std::span<const std::string_view> rest_;
};

Result<int64_t> parse_number(std::string_view text,
                             std::string_view complaint = errors::not_an_integer);
// "5-3", or "5" with that sequence number.
Result<StreamId> parse_id(std::string_view text, uint64_t sequence = 0);
Result<std::vector<StreamId>> parse_ids(std::span<const std::string_view> texts);
// The same, or "-" for the lowest and "+" for the highest id.
Result<StreamId> parse_bound(std::string_view text, uint64_t sequence = 0);
// Two bounds; "(" before an id leaves it out.
Result<StreamRange> parse_range(std::string_view start, std::string_view end);
// Of a group, a consumer or a producer that is to be made.
Result<void> check_name(std::string_view name);

// nullptr: the key is absent. Valid until the next change.
Result<const Stream*> find_stream(const Execution& execution, std::string_view key);
// Never nullptr: the stream of the first argument, and its group of the second one.
Result<const Stream*> require_stream(const Execution& execution);
Result<const StreamGroup*> require_group(const Execution& execution);

// A group under change; as with an Edit, nothing else may be changed meanwhile. As in Redis, WATCH
// does not notice it. REQUIRES: stream and group exist
class GroupEdit {
 public:
  // `is_recorded`: as for Edit::change_unwatched(). A new consumer always is.
  GroupEdit(Execution& execution, std::string_view key, std::string_view group,
            bool is_recorded = true);

  void record_in_feeds() const { edit_.record_in_feeds(); }
  const Stream& stream() const { return stream_; }
  StreamGroup& group() const { return *group_; }
  // The consumer, made if it is new, which has been seen now. REQUIRES: check_name() passes
  StreamConsumer& see_consumer(std::string_view name);

 private:
  Execution& execution_;
  std::string_view key_;
  Edit edit_;
  Stream& stream_;
  StreamGroups::Change group_;
};

inline int64_t ms_since(int64_t then_ms, int64_t now_ms) {
  return then_ms < now_ms ? now_ms - then_ms : 0;
}

// One more, but the count that XNACK ... FATAL sets stays as it is.
inline uint64_t one_more_delivery(const Execution& execution, uint64_t deliveries) {
  return deliveries >= INT64_MAX && !execution.predates(Old::capped_stream_counts) ? INT64_MAX
                                                                                   : deliveries + 1;
}

void write_id(ReplyBuilder& reply, StreamId id);
// The caller writes `more` further elements of the entry's array.
void write_entry(ReplyBuilder& reply, const StreamEntry& entry, size_t more = 0);
// The entry with that id, which is not read if the reply is too large already. REQUIRES: it is there
StreamEntry entry_for(const ReplyBuilder& reply, const StreamEntries& entries, StreamId id);

// An array of the first `most` entries of a range.
class EntriesReply final : public LargeReply {
 public:
  EntriesReply(StreamEntries entries, const StreamRange& range, uint64_t most,
               StreamOrder order = StreamOrder::rising);

  Cost cost() const override;
  bool keeps_long_strings() const override { return true; }
  bool write(uint64_t elements, ReplyBuilder& reply) override;

 private:
  StreamEntries entries_;
  StreamRange rest_;
  uint64_t left_;
  StreamOrder order_;
  bool begun_ = false;
};

}  // namespace coterie::state::streams
