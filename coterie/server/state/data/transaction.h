// A transaction of MULTI as one command (number::exec): guards, then commands. It is applied as a
// whole or, when a guarded key has changed since it was watched, answered with a null array.
//   args[0]  u32 guards, then a guard each: u8 db, u64 seen, u32 key length, key
//   args[1]  the commands, one encoding (batch.h) after the other
//
// A WATCH is about changes, not about the value at the end: a key that was absent must not have
// been made since, also when it is gone again. The history that tells this is bounded. From feature
// level 19 on, a transaction for which it does not suffice gets an error instead of the null array,
// because many programs take that for proof of another writer.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::state {

struct StateData;

// A transaction whose first command is ONERROR ROLLBACK ends at the first error, and is undone.
namespace number {
inline constexpr uint16_t onerror = 1340;
}
inline constexpr std::string_view misplaced_onerror =
    "ERR ONERROR ROLLBACK must be the first command after MULTI";

struct Guard {
  uint8_t db = 0;
  std::string key;
  uint64_t seen = 0;  // what seen() said
};

// What a WATCH sees of a key: the revision of its last change. Of an absent key the revision of the
// state with seen_absent; at feature level 1 it is 0, and what came and went since goes unnoticed.
inline constexpr uint64_t seen_absent = uint64_t{1} << 63;
// From level 19 on: the hash has expired fields, whose removal will give it a revision as a write would.
inline constexpr uint64_t seen_with_expired_fields = uint64_t{1} << 62;
uint64_t seen(const StateData& state, uint8_t db, std::string_view key);
// Whether the key has certainly not been changed since.
bool unchanged(const StateData& state, const Guard& guard);
// Whether it certainly has. The key may have been in another group up to `slots_arrived`.
bool changed(const StateData& state, const Guard& guard, Revision slots_arrived);

// Of several guards, the highest counts.
enum class GuardOutcome : uint8_t { holds, in_doubt, fails };
inline constexpr std::string_view guard_in_doubt_error =
    "EXECABORT Transaction discarded because it is not known whether a watched key has changed. "
    "Try again, beginning with WATCH";

std::string encode_guards(const std::vector<Guard>& guards);
Result<std::vector<Guard>> decode_guards(std::string_view bytes);

}  // namespace coterie::state
