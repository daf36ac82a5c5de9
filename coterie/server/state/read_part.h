// What one group answers in a read across groups, which takes no locks and writes nothing
// (docs/internals/transactions.md). The group executes its commands, and says whether their
// keys are still as they were at a *mark*, which an earlier answer has given.
//
// The wire form is format (docs/formats/shards.md): fields are only appended.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/sharding/operations.h"

namespace coterie::state {

struct StateData;

// A state of one group, in which no writer held the keys that the mark is used for. A writer that held
// them could still apply a step with a lower revision.
struct ReadMark {
  Index applied = {};  // 0: there is no mark
  Revision revision = {};
  // Of what revisions do not show of one request's keys: deletions, expiry and consumer groups.
  // None: the mark is of another request.
  std::optional<uint64_t> fingerprint = {};
};

struct ReadPart {
  enum class Extent : uint8_t {
    keys,       // those that it names
    all_keys,   // any lock refuses it, and any change counts
    all_slots,  // like `keys`, but the answer has the group's slots
  };

  Payload commands = {};  // reads, one encoding (batch.h) after the other
  // For tracking: which of the call's tickets each command has. Empty: all have the first.
  std::vector<uint16_t> positions = {};
  uint64_t reply_bytes_max = 0;              // of all commands together
  std::vector<std::string> keys = {};        // to be fetched, each in all databases
  uint64_t fetch_bytes = 0;                  // as in Lock
  std::vector<std::string> whole_keys = {};  // likewise, if they fit into `whole_bytes`
  uint64_t whole_bytes = 0;
  // These commands also see lent records. Their own keys are among `keys`.
  std::vector<Crossing> crossings = {};
  Payload guards = {};  // as in Lock, on some of `keys`
  Extent extent = Extent::keys;
  bool ignores_locks = false;
  ReadMark since = {};
};

struct PartAnswer {
  // What it was asked for. That is left out if it is `unchanged` since a mark with a fingerprint.
  struct Contents {
    Payload replies = {};
    std::vector<uint32_t> reply_ends = {};
    uint32_t hits = 0;
    uint32_t misses = 0;
    Fetched fetched = {};
    Fetched whole = {};
    bool guards_hold = true;
    bool guards_in_doubt = false;  // as in Locked

    static constexpr size_t wire_fields_min = 7;

    Reply reply(size_t command) const;  // an error if there is no such reply
  };

  bool unchanged = false;
  ReadMark mark = {};
  bool has_locks = false;  // on any key, so that the mark is good only for this request
  int64_t time_ms = 0;
  int64_t estimated_ms = 0;              // log time between entries, as for TTL
  int64_t next_deadline_ms = INT64_MAX;  // of the named keys and their fields
  uint64_t catalog = 0;
  SlotRanges owned = {};
  uint64_t prefix_rules = 0;  // their version: it decides which keys those slots have
  Contents contents = {};
  int64_t told_us = 0;

  static constexpr size_t wire_fields_min = 10;
};

Payload encode(const ReadPart& part);
// The keys that it names, with repetitions.
std::vector<std::string> keys_of(const ReadPart& part);
// None: it is a RoutedOutcome that refuses the part, or an error.
std::optional<PartAnswer> decode_part_answer(const Reply& reply);

// Serves number::read_part. The caller's permissions are not checked.
Reply answer_read_part(const StateData& state, std::string_view request, uint64_t chance);

}  // namespace coterie::state
