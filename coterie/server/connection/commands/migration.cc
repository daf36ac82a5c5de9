// See migration.h.
#include "coterie/server/connection/commands/migration.h"

#include <algorithm>
#include <memory>

#include "coterie/base/digest.h"
#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/loading.h"
#include "coterie/server/connection/clients/rdb_transfer.h"
#include "coterie/server/connection/commands/backup.h"
#include "coterie/server/connection/commands/following.h"
#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {

bool may_export(const Services& services, const ClientInfo& client) {
  const std::string_view dump[] = {"dump", ""};
  return may_hear_of_all_keys(client) &&
         (client.account == nullptr ||
          !denial_of(services, *client.account, *state::find_command(dump[0]), dump));
}

// Each frozen copy keeps the old versions of all keys that change meanwhile.
Client* receiver_of_keys(const Services& services) {
  for (const auto& [id, client] : services.clients().all()) {
    const RdbTransfer* transfer = client->info().rdb_transfer.get();
    if (transfer != nullptr && transfer->under_way() && transfer->wants_keys) return client;
  }
  return nullptr;
}

void end_export(Client& client) {
  client.info().rdb_transfer->abandon();
  client.close_at_once();
  client.touch();
}

// The listener gives up only on connections that are closing, and one whose file has pauses is not.
void end_export_if_stalled(Services& services) {
  constexpr Duration stall_max = seconds(15);
  Client* client = receiver_of_keys(services);
  if (client != nullptr && client->info().rdb_transfer->has_pauses() &&
      !client->pipeline().waiting() &&
      services.now().monotonic - client->info().last_active > stall_max)
    end_export(*client);
}

// Called when the node has applied all that was acknowledged before SYNC. Returns the refusal, if any.
Reply begin_export(Services& services, Client& client) {
  RdbTransfer& transfer = *client.info().rdb_transfer;
  const node::StateSnapshot state = services.view().snapshot();
  if (state == nullptr) return reply_error("TRYAGAIN this node is in no cluster yet");
  if (!may_export(services, client.info())) {
    return reply_error(
        "NOPERM an RDB file holds all data: the user must be allowed to read every key with DUMP");
  }
  if (state->keys_dropped()) return reply_error(node::loading_snapshot_error);
  if (transfer.wants_keys && services.view().memory_pressure() == node::MemoryPressure::critical)
    return reply_error("TRYAGAIN this node is short of memory: wait, or ask another");
  end_export_if_stalled(services);
  if (transfer.wants_keys && receiver_of_keys(services) != nullptr)
    return reply_error("TRYAGAIN this node is already sending an RDB file: wait, or ask another");
  const uint64_t seed = services.process().random_bits().value_or(state->applied().value);
  if (transfer.wants_keys && state->data().shard != nullptr) {
    transfer.begin_relay(seed);
  } else {
    transfer.begin(state->data(), seed);
  }
  if (!transfer.wants_keys || transfer.is_relayed()) return {};
  transfer.registration = services.durability().register_export([&client] { end_export(client); });
  if (transfer.has_pauses()) {
    services.clients().reads_stored_values = client.info().id;
    services.want_turn();
  }
  return {};
}

}  // namespace

void tend_export(Services& services) {
  ClientId& id = services.clients().reads_stored_values;
  if (id == 0) return;
  Client* client = services.clients().find(id);
  if (client == nullptr || !client->info().rdb_transfer->under_way()) {
    id = 0;
    if (client != nullptr) client->close_when_sent();
  } else if (RdbTransfer& transfer = *client->info().rdb_transfer; !transfer.has_piece()) {
    if (!transfer.fetch_values()) return end_export(*client);
    client->info().last_active = services.now().monotonic;
  }
  if (client != nullptr) client->touch();
}

Outcome run_coterie_import(LocalCall& call) {
  if (call.words.size() == 3 && same_word(call.words[2], "read")) {
    call.client.info().reads_import = true;
    return call.ok();
  }
  Pipeline& pipeline = call.client.pipeline();
  if (pipeline.reads_under_way()) return Outcome::held;
  pipeline.ask_log(*state::command_by_number(state::import_number), 0, call.words.subspan(2));
  return Outcome::done;
}

Outcome refuse_replication(LocalCall& call) {
  return call.refuse(
      "ERR Coterie replicates through Raft, among the nodes named by --cluster: it follows no "
      "Redis, and a Redis can follow it only with PSYNC");
}

Outcome run_replconf(LocalCall& call) {
  if (call.words.size() < 3 || call.words.size() % 2 == 0) return refuse_replication(call);
  std::shared_ptr<RdbTransfer>& current = call.client.info().rdb_transfer;
  RdbTransfer asked = current != nullptr ? *current : RdbTransfer();
  for (Words rest = call.words.subspan(1); !rest.empty(); rest = rest.subspan(2)) {
    const bool is_of_follower = take_option_of_follower(call, rest[0], rest[1]);
    if (same_word(rest[0], "capa")) {
      if (same_word(rest[1], "no-encrypted-data") && encrypts_its_disk(call.services))
        return call.refuse("ENCRYPTED this node encrypts its disk");
      asked.takes_mark |= same_word(rest[1], "eof");
    } else if (same_word(rest[0], "rdb-only") && rest[1] == "1") {
      asked.wants_only_file = true;
    } else if (same_word(rest[0], "rdb-filter-only") && same_word(rest[1], "functions")) {
      asked.wants_keys = false;
    } else if (same_word(rest[0], "rdb-for")) {
      const auto target = state::rdb::Target::parse(rest[1]);
      if (!target)
        return call.refuse("ERR rdb-for takes " + std::string(state::rdb::Target::names_hint));
      asked.target = *target;
    } else if (!is_of_follower) {
      return refuse_replication(call);
    }
  }
  current = std::make_shared<RdbTransfer>(std::move(asked));
  return call.ok();
}

// A linearizable read comes first. Its own reply is dropped, and the connection ends with the file.
Outcome run_sync(LocalCall& call) {
  Client& client = call.client;
  const RdbTransfer* transfer = client.info().rdb_transfer.get();
  if (transfer == nullptr || !transfer->wants_only_file || !transfer->takes_mark)
    return refuse_replication(call);
  if (client.pipeline().waiting()) return Outcome::held;
  FunctionPlan plan{[&services = call.services, &client](Reply answer) {
    if (is_loading_import(services.view().catalog()))
      answer = reply_error(importing_error(services.view().catalog()));
    if (!is_error(answer)) answer = begin_export(services, client);
    if (answer.empty()) return reply_ok();
    client.deliver(answer);
    return answer;
  }};
  client.info().replies = ClientInfo::Replies::off;
  client.pipeline().ask_read(*state::command_by_number(state::number::revisions), 0,
                             state::catch_up_keys, false,
                             std::make_unique<ReplyPlan>(std::move(plan)));
  client.close_after_replies();
  return Outcome::done;
}

}  // namespace coterie::server
