// See backup.h. The node does the work (server/shard/backups/cluster_backups.h).
#include "coterie/server/connection/commands/backup.h"

#include <memory>
#include <optional>
#include <vector>

#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/connection/access/protection.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/admin/backup_times.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

std::optional<node::BackupRequest> parse_backup_request(Words args) {
  using enum node::BackupRequest::Kind;
  if (args.size() == 1 && same_word(args[0], "next")) return {{.kind = next}};
  if (args.size() == 1 && same_word(args[0], "snapshot")) return {{.kind = snapshot}};
  if (same_word(args[0], "point") &&
      (args.size() == 1 || (args.size() == 2 && same_word(args[1], "new"))))
    return {{.kind = point, .is_new = args.size() == 2}};
  const bool leaves_out =
      args.size() > 2 && same_word(args[0], "snapshot") && same_word(args[1], "without");
  std::vector<uint64_t> numbers;
  for (const std::string_view word : args.subspan(leaves_out ? 2 : 1)) {
    const int64_t number = state::parse_integer(word).value_or(-1);
    if (number < 0) return std::nullopt;
    numbers.push_back(static_cast<uint64_t>(number));
  }
  if (leaves_out)
    return {{.kind = snapshot, .left_out = std::vector<GroupId>(numbers.begin(), numbers.end())}};
  if (numbers.size() == 1 && same_word(args[0], "log"))
    return {{.kind = log, .first = Index(numbers[0])}};
  if (numbers.size() != 3 || !same_word(args[0], "grouplog") || numbers[1] == 0)
    return std::nullopt;
  return {{.kind = group_log,
           .first = Index(numbers[1]),
           .last = Index(numbers[2]),
           .group = GroupId(numbers[0])}};
}

uint32_t own_safeguards(Services& services) {
  const Settings& settings = services.settings();
  uint32_t set = settings.password.empty() ? 0 : bit_of(Safeguard::login);
  if (settings.protections == nullptr) return set;
  const auto own = settings.protections->all().find(services.node());
  if (own == settings.protections->all().end()) return set;
  for (const auto& [safeguard, has] : own->second) set |= has ? bit_of(safeguard) : 0;
  return set;
}

Outcome record_backup_time(LocalCall& call) {
  Pipeline& pipeline = call.client.pipeline();
  if (pipeline.reads_under_way()) return Outcome::held;
  pipeline.ask_log(*state::command_by_number(state::record_backup_number), 0,
                   call.words.subspan(3));
  return Outcome::done;
}

}  // namespace

bool encrypts_its_disk(Services& services) {
  const auto encryption = services.view().status().encryption;
  return encryption && encryption->key_id != 0;
}

Outcome run_coterie_backup(LocalCall& call) {
  Client& client = call.client;
  if (!may_read_everything(client.info())) {
    return call.refuse(
        "NOPERM a backup holds all data: the user must be allowed to read all keys (%R~*) and "
        "channels (&*)");
  }
  const Words args = call.words.subspan(2);
  if (args.size() == 3 && same_word(args[0], "record")) return record_backup_time(call);
  if (args.size() == 1 && same_word(args[0], "continuous")) {
    client.info().backup_use = ClientInfo::BackupUse::continuous;
    return call.ok();
  }
  if (args.size() == 1 && same_word(args[0], "protection")) {
    return call.integer(int64_t{own_safeguards(call.services)} * 2 +
                        (encrypts_its_disk(call.services) ? 1 : 0));
  }
  const auto request = parse_backup_request(args);
  if (!request) return call.refuse(syntax_error);
  // The audit log records how a backup begins, and not each of its rounds.
  if (request->kind > node::BackupRequest::Kind::next && !client.info().reads_backup)
    return call.refuse("ERR this connection reads no backup: begin with COTERIE BACKUP LOG 0");
  if (client.pipeline().waiting()) return Outcome::held;
  const node::Ticket ticket = call.services.durability().read_backup(client.info().id, *request);
  if (ticket == 0) return call.refuse("CLUSTERDOWN not executed: this node is in no cluster yet");
  client.info().reads_backup = true;
  client.pipeline().answer_later(ticket);
  return Outcome::done;
}

}  // namespace coterie::server
