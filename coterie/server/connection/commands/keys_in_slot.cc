// See keys_in_slot.h.
#include "coterie/server/connection/commands/keys_in_slot.h"

#include <string>
#include <vector>

#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/loading.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/sharding/slot_keys.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

// `count`: none, or the word that says how many keys to list.
Outcome ask_group_for_keys(LocalCall& call, uint16_t slot, Words count) {
  if (call.in_transaction) {
    if (call.group_answer.empty()) return call.refuse(sharded_meanwhile_error);
    return call.raw(call.group_answer.view());
  }
  const std::string key = state::some_key_in(slot);
  std::vector<std::string_view> args{key};
  args.insert(args.end(), count.begin(), count.end());
  Client& client = call.client;
  client.pipeline().ask_read(*state::command_by_number(state::number::keys_in_slot),
                             client.info().db, args, client.info().stale_reads, nullptr);
  return Outcome::done;
}

}  // namespace

// COUNTKEYSINSLOT slot and GETKEYSINSLOT slot count. Without shards: of what this node has applied.
Outcome run_cluster_keys_in_slot(LocalCall& call) {
  const bool lists = call.words.size() == 4;
  const auto slot = state::parse_integer(call.words[2]);
  const auto count = state::parse_integer(lists ? call.words[3] : "0");
  if (!slot || !count) return call.refuse(state::errors::not_an_integer);
  if (*slot < 0 || *slot >= state::slots || *count < 0)
    return call.refuse(lists ? "ERR Invalid slot or number of keys" : "ERR Invalid slot");
  if (!call.in_transaction && call.client.pipeline().waiting()) return Outcome::held;
  const node::StateSnapshot state = call.services.view().snapshot();
  if (state == nullptr) return call.refuse("CLUSTERDOWN The cluster is down");
  if (is_loading_import(call.services.view().catalog()) && !call.client.info().reads_import)
    return call.refuse(importing_error(call.services.view().catalog()));
  if (state::shard_map(state->data()) != nullptr)
    return ask_group_for_keys(call, static_cast<uint16_t>(*slot), call.words.subspan(3));
  if (call.services.settings().witness) return call.refuse(node::witness_error);
  if (state->keys_dropped()) return call.refuse(node::loading_snapshot_error);
  const auto keys = state->keys_in_slot(call.client.info().db, static_cast<uint16_t>(*slot),
                                        static_cast<uint64_t>(*count));
  if (lists) {
    call.reply.array(keys.first.size());
  } else {
    call.reply.integer(static_cast<int64_t>(keys.count));
  }
  for (std::string_view key : keys.first) call.reply.bulk(key);
  return Outcome::done;
}

void queue_keys_in_slot(Services& services, Transaction& transaction, Words words) {
  const node::Catalog* state = services.view().catalog();
  const int64_t slot = state::parse_integer(words[2]).value_or(-1);
  if (state == nullptr || state::shard_map(state->data()) == nullptr || slot < 0 ||
      slot >= state::slots)
    return transaction.queue_local(words);
  const std::string key = state::some_key_in(static_cast<uint16_t>(slot));
  std::vector<std::string_view> args{key};
  args.insert(args.end(), words.begin() + 3, words.end());
  transaction.queue_local_with_read(words, state::number::keys_in_slot, args);
}

}  // namespace coterie::server
