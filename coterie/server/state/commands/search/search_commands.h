// FT.* (docs/develop/search.md), vector sets and Bloom filters, and what a router needs to search in several groups.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "coterie/base/reply.h"
#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/execution/permission.h"
#include "coterie/server/state/search/arguments.h"

namespace coterie::state::search {

std::span<const CommandDefinition> index_commands();       // index_commands.cc
std::span<const CommandDefinition> query_commands();       // query_commands.cc
std::span<const CommandDefinition> vector_set_commands();  // vector_sets.cc
std::span<const CommandDefinition> bloom_commands();       // bloom_commands.cc

constexpr CommandDefinition of_one_key(CommandDefinition command) {
  command.keys = command.has(flag_write) ? one_key<key_rw | key_access | key_update>
                                         : one_key<key_ro | key_access>;
  command.reach = Reach::keys;
  return command;
}

// The internal ones. A group may have an older or newer catalog than the router, so they carry the definition.
inline constexpr uint16_t search_part_number = 1520;       // args: Gathering::question()
inline constexpr uint16_t delete_documents_number = 1521;  // args: those of FT.CREATE
inline constexpr uint16_t forget_index_number = 1522;      // for the control group. Args: the name
// Args: the question, and the log index. A null: this replica has no such copy.
inline constexpr uint16_t search_copy_number = 1523;

// The function of a command, made of one that writes its reply or returns its error.
template <Result<void> (*function)(Execution&)>
void handler(Execution& x) {
  if (const Result<void> done = function(x); !done) x.reply().error(done.error().message);
}
Result<void> check_database(uint8_t db);
// Of FT.DROPINDEX.
bool deletes_documents(Words args);

// For a request that the user's rules allow. The user must be able to read all keys of the index, and to
// write them if the command changes the index.
Permission check_index_permission(const StateData& state, uint32_t user,
                                  const CommandDefinition& command, Words args);

// A command with Split::findings. Scores need the statistics of all groups, so it may ask several times.
class Gathering {
 public:
  Gathering(const StateData& control, const CommandDefinition& command, uint8_t db, Words args,
            size_t groups = 1);
  ~Gathering();

  // Also if the request is refused, since the answers prove that the catalog was current. With a `search` that
  // is unique and not 0, a group may keep a copy and answer only its log index, for search_copy_number.
  Payload question(uint64_t search = 0);
  // Takes the answers of all groups, as of one moment. False: ask again.
  bool take(std::span<const Reply> answers);
  // What each group may find, so that all findings fit into twice the working memory. It doubles at least
  // when take() gives some groups what the others have not needed.
  uint64_t room_of_group() const;
  // After that, joins them. None: it has done so much `work` (as Scan counts it), and needs another call.
  std::optional<Reply> join(int64_t work);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie::state::search
