// VIEW (docs/data/views.md). OPEN, RENEW and CLOSE change the leases, and so go through the log. SCAN and GET read
// this node's own copy, and so never stand in it.
#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/changes/view_copies.h"
#include "coterie/server/state/changes/view_scan.h"
#include "coterie/server/state/commands/changes/feed_access.h"
#include "coterie/server/state/commands/changes/feed_commands.h"
#include "coterie/server/state/commands/stream_handlers.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/permission.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

namespace view_handlers {

namespace {

using streams::Arguments;
using streams::assign;
using streams::handler;
using streams::refuse;

// nullptr: the user may do everything.
const acl::User* restrictions_of(Execution& x) {
  static const acl::User deleted;
  if (x.state().users == nullptr) return nullptr;
  const Account* account = x.state().users->find(x.context().user);
  if (account == nullptr) return &deleted;
  return account->unrestricted() ? nullptr : &account->rules;
}

// Whether the user's rules would allow this command if it named the key, and read it.
class KeyReader {
 public:
  KeyReader(const acl::User& user, const CommandDefinition& command) : user_(user), as_(command) {
    as_.arity = 3;
    as_.keys = streams::subcommand_key<key_ro | key_access>;
  }

  bool operator()(std::string_view key, uint64_t& work) const {
    constexpr uint64_t steps_of_key = 64;
    static const CommandTable table(std::array{view_commands()});
    const Permission permission = check_permission(user_, table, as_, {&key, 1});
    work += permission.steps / steps_of_key;
    return permission.allowed();
  }

 private:
  const acl::User& user_;
  CommandDefinition as_;
};

bool may_use(Execution& x, const ViewLease& lease) {
  return lease.user == x.context().user || restrictions_of(x) == nullptr;
}

const ViewLease* own_lease(Execution& x) {
  const ViewLease* lease = find_view(x.state(), x.arg(0));
  return lease != nullptr && may_use(x, *lease) ? lease : nullptr;
}

Result<const ViewLease*> require_lease(Execution& x) {
  if (const ViewLease* lease = own_lease(x)) return lease;
  // A read after READONLY does not wait for the node to catch up.
  if (x.executor() == nullptr && is_view_ahead(x.state(), x.arg(0)))
    return refuse("VIEWLOST this node has not applied the opening of the view: ask another node");
  return refuse(
      "NOVIEW this user has no such view: it was closed, or was not renewed within its TTL. Open a "
      "new one");
}

Result<int64_t> parse_ttl(std::string_view text) {
  const int64_t ms = parse_integer(text).value_or(0);
  if (ms >= ViewLease::ttl_ms_least && ms <= ViewLease::ttl_ms_max) return ms;
  return refuse(fmt::format("ERR TTL takes {} to {} milliseconds", ViewLease::ttl_ms_least,
                            ViewLease::ttl_ms_max));
}

// What only VIEW INFO tells.
void describe_scope(Execution& x, const ViewLease& lease) {
  const Users& users = x.state().users != nullptr ? *x.state().users : Users::initial();
  const Account* owner = users.find(lease.user);
  ReplyBuilder& reply = x.reply();
  reply.bulk("expires"), reply.integer(lease.deadline_ms);
  reply.bulk("db"), reply.integer(lease.db);
  reply.bulk("user");
  owner != nullptr ? reply.bulk(owner->name) : reply.null();
  reply.bulk("prefixes"), reply.array(lease.prefixes.size());
  for (const std::string& prefix : lease.prefixes) reply.bulk(prefix);
}

// New pairs come last, because a client of RESP2 gets an array and may read it by position.
void describe_lease(Execution& x, const ViewLease& lease, bool with_scope) {
  const bool is_detailed = x.has(Feature::detailed_feeds);
  ReplyBuilder& reply = x.reply();
  reply.map(5 + (with_scope ? 4 : 0) + (is_detailed ? 1 : 0));
  reply.bulk("id"), reply.bulk(lease.id);
  reply.bulk("revision"), reply.integer(static_cast<int64_t>(lease.revision.value));
  reply.bulk("time"), reply.integer(lease.time_ms);
  reply.bulk("ttl"), reply.integer(lease.ttl_ms);
  reply.bulk("position");
  lease.position.empty() ? reply.null() : reply.bulk(lease.position);
  if (with_scope) describe_scope(x, lease);
  if (is_detailed) reply.bulk("detailed"), reply.integer(1);
}

Result<void> join_feed(Execution& x, std::string_view name, ViewLease& lease) {
  uint64_t work = 0;
  if (const acl::User* user = restrictions_of(x);
      user && !KeyReader(*user, x.command())(name, work))
    return refuse("NOPERM this user may not read that feed");
  const Feed* feed = find_feed(x.state(), x.db(), name);
  if (feed == nullptr)
    return refuse("NOFEED this database has no feed of that name: create it with FEED CREATE");
  if (!may_read_feed(x.state(), x.context().user, *feed))
    return refuse(permission_error({Denial::feed_prefixes}));
  lease.position = feed_position(x.state(), *feed);
  if (lease.prefixes.empty()) lease.prefixes = feed->prefixes;
  return {};
}

Result<void> view_open(Execution& x) {
  if (x.context().holds_expiry) return refuse("ERR a step of an import cannot open a view");
  ViewLease lease;
  std::optional<std::string_view> feed;
  for (Arguments in(x.args()); !in.at_end();) {
    if (in.option("PREFIX", 1)) {
      const std::string_view prefix = in.take();
      if (lease.prefixes.size() == Feed::prefixes_max || prefix.size() > Feed::name_bytes_max) {
        return refuse(fmt::format("ERR a view takes up to {} prefixes of up to {} bytes",
                                  Feed::prefixes_max, Feed::name_bytes_max));
      }
      lease.prefixes.emplace_back(prefix);
    } else if (!feed && in.option("FEED", 1)) {
      feed = in.take();
    } else if (in.option("TTL", 1)) {
      COTERIE_CHECK(assign(lease.ttl_ms, parse_ttl(in.take())));
    } else {
      return refuse(errors::syntax);
    }
  }
  if (feed) COTERIE_CHECK(join_feed(x, *feed, lease));
  lease.user = x.context().user;
  if (!has_room_for_view(x.state(), lease)) {
    return refuse(
        "ERR too many views are open, or their prefixes are too long: close some (VIEW LIST), or "
        "wait until they expire");
  }
  StateData& state = x.state_for_write();
  // In a sharded cluster this is a speculation, and the groups open the view with a step each.
  const bool is_speculation = x.context().speculation != nullptr;
  lease.id = new_view_id(is_speculation ? Index() : state.applied, *x.chance());
  lease.db = x.db();
  lease.revision = state.revision;
  lease.time_ms = x.now_ms();
  lease.deadline_ms = x.now_ms() + lease.ttl_ms;
  describe_lease(x, lease, false);
  if (!is_speculation) watch_for_views(state).add(state, lease);
  store_view(state, std::move(lease));
  return {};
}

Result<void> view_renew(Execution& x) {
  std::optional<int64_t> ttl_ms;
  Arguments in(x.args().subspan(1));
  if (in.option("TTL", 1)) COTERIE_CHECK(assign(ttl_ms, parse_ttl(in.take())));
  if (!in.at_end()) return refuse(errors::syntax);
  COTERIE_TRY(old, require_lease(x));
  ViewLease lease = *old;
  lease.ttl_ms = ttl_ms.value_or(lease.ttl_ms);
  lease.deadline_ms = x.now_ms() + lease.ttl_ms;
  store_view(x.state_for_write(), std::move(lease));
  x.reply().simple("OK");
  return {};
}

void view_close(Execution& x) {
  const bool is_open = own_lease(x) != nullptr;
  if (is_open) remove_view(x.state_for_write(), x.arg(0));
  x.reply().integer(is_open ? 1 : 0);
}

void view_list(Execution& x) {
  std::vector<std::string_view> ids;
  if (const ViewLeases* leases = x.state().views.get()) {
    for (const ViewLease& lease : leases->all) {
      if (may_use(x, lease)) ids.push_back(lease.id);
    }
  }
  x.reply().array(ids.size());
  for (const std::string_view id : ids) x.reply().bulk(id);
}

Result<void> view_info(Execution& x) {
  COTERIE_TRY(lease, require_lease(x));
  describe_lease(x, *lease, true);
  return {};
}

Result<ViewRead> begin_read(Execution& x, std::string_view cursor) {
  if (x.executor() != nullptr) {
    return refuse(fmt::format(
        "ERR '{}' reads this node's own copy, so no other command can hold it: send it by itself",
        x.command().name));
  }
  COTERIE_TRY(lease, require_lease(x));
  if (x.state().shard != nullptr && cursor.starts_with(cursor_of_share)) {
    cursor.remove_prefix(1);
  } else if (shares_of_view(x.state(), lease->id) != nullptr) {
    return refuse("VIEWLOST this node has only just learned of the view: ask again");
  }
  const ViewCopies* copies = x.state().view_copies.get();
  const Keyspace* keys = copies != nullptr ? copies->find(lease->id) : nullptr;
  if (keys == nullptr) {
    return refuse(
        "VIEWLOST this node has no copy of the view: it has restarted or loaded a snapshot, or "
        "views have pinned more than view-memory or than the node could spare");
  }
  ViewRead read{*lease, *keys, lease->time_ms, nullptr, cursor};
  if (const acl::User* user = restrictions_of(x)) read.may_read = KeyReader(*user, x.command());
  return read;
}

struct ScanOptions {
  ViewPart part;
  uint64_t count = 0;
};

Result<ScanOptions> parse_scan_options(std::span<const std::string_view> args) {
  ViewPart part;
  int64_t count = 1'000;
  for (Arguments in(args.subspan(2)); !in.at_end();) {
    if (in.option("PART", 2)) {
      part.index = static_cast<uint64_t>(parse_integer(in.take()).value_or(-1));
      part.count = static_cast<uint64_t>(parse_integer(in.take()).value_or(0));
      if (part.index >= part.count || part.count > ViewPart::count_max) {
        return refuse(
            fmt::format("ERR PART takes an index from 0, and then the number of parts, "
                        "which is higher and at most {}",
                        ViewPart::count_max));
      }
    } else if (in.option("COUNT", 1)) {
      count = parse_integer(in.take()).value_or(0);
      if (count < 1) return refuse("ERR COUNT must be 1 or more");
    } else {
      return refuse(errors::syntax);
    }
  }
  return ScanOptions{part, static_cast<uint64_t>(count)};
}

Result<void> view_scan(Execution& x) {
  COTERIE_TRY(options, parse_scan_options(x.args()));
  COTERIE_TRY(read, begin_read(x, x.arg(1)));
  scan_view(read, options.part, options.count, x.reply());
  return {};
}

Result<void> view_get(Execution& x) {
  COTERIE_TRY(read, begin_read(x, x.arg(2)));
  get_from_view(read, x.arg(1), x.reply());
  return {};
}

std::optional<ViewRead> foresee_read(const StateData& state, std::string_view id,
                                     std::string_view cursor) {
  const ViewLease* lease = find_view(state, id);
  const Keyspace* keys = state.view_copies != nullptr ? state.view_copies->find(id) : nullptr;
  if (lease == nullptr || keys == nullptr) return std::nullopt;
  if (cursor.starts_with(cursor_of_share)) cursor.remove_prefix(1);
  return ViewRead{*lease, *keys, lease->time_ms, nullptr, cursor};
}

void want_scanned_values(const StateData& state, uint8_t /*db*/,
                         std::span<const std::string_view> args, WantedValues& wanted) {
  const auto options = parse_scan_options(args);
  if (const auto read = foresee_read(state, args[0], args[1]); read && options)
    want_for_scan(*read, options->part, options->count, wanted);
}

void want_value_of_view(const StateData& state, uint8_t /*db*/,
                        std::span<const std::string_view> args, WantedValues& wanted) {
  if (const auto read = foresee_read(state, args[0], args[2])) want_for_get(*read, args[1], wanted);
}

// A view changes no data, so a user who may only read can have one.
constexpr uint32_t changes_lease = flag_noscript | flag_keeps_data;
constexpr uint32_t reads_copy = flag_readonly | flag_noscript | flag_refused_in_multi;
constexpr KeySpecification key_behind_id[] = {{.flags = key_ro | key_access, .begin = 3}};

constexpr CommandDefinition view_subcommands[] = {
    {.number = 1771,
     .name = "view|open",
     .arity = -2,
     .flags = changes_lease | flag_refused_in_multi,
     .kind = CommandClass::write,
     .reach = Reach::all_groups,
     .traits = trait_of_views | trait_creates,
     .categories = acl_keyspace | acl_read,
     .summary = "Freezes the keys of this database, and names the feed's position at that moment.",
     .arguments = "[PREFIX prefix ...] [FEED feed] [TTL milliseconds]",
     .run = handler<view_open>},
    {.number = 1772,
     .name = "view|scan",
     .arity = -4,
     .flags = reads_copy,
     .reach = Reach::view_copy,
     .traits = trait_of_views,
     .categories = acl_keyspace,
     .summary = "The next keys of a view, or of one of its parts, with their values.",
     .arguments = "id cursor [PART index count] [COUNT count]",
     .run = handler<view_scan>,
     .wants_values = want_scanned_values},
    {.number = 1773,
     .name = "view|get",
     .arity = 5,
     .flags = reads_copy,
     .keys = key_behind_id,
     .reach = Reach::view_copy,
     .traits = trait_of_views,
     .categories = acl_keyspace,
     .summary = "One key of a view, with its value.",
     .arguments = "id key cursor",
     .run = handler<view_get>,
     .wants_values = want_value_of_view},
    {.number = 1774,
     .name = "view|renew",
     .arity = -3,
     .flags = changes_lease,
     .kind = CommandClass::write,
     .reach = Reach::all_groups,
     .traits = trait_of_views,
     .categories = acl_keyspace | acl_read,
     .summary = "Starts the time to live of a view again.",
     .arguments = "id [TTL milliseconds]",
     .run = handler<view_renew>},
    {.number = 1775,
     .name = "view|close",
     .arity = 3,
     .flags = changes_lease,
     .kind = CommandClass::write,
     .reach = Reach::all_groups,
     .traits = trait_of_views,
     .categories = acl_keyspace | acl_read,
     .summary = "Ends a view, and frees the memory that it pins.",
     .arguments = "id",
     .run = view_close},
    {.number = 1776,
     .name = "view|list",
     .arity = 2,
     .flags = flag_readonly | flag_noscript,
     .reach = Reach::control,
     .traits = trait_of_views,
     .categories = acl_keyspace,
     .summary = "The ids of the open views that this user may use, the oldest first.",
     .run = view_list},
    {.number = 1777,
     .name = "view|info",
     .arity = 3,
     .flags = flag_readonly | flag_noscript,
     .reach = Reach::control,
     .traits = trait_of_views,
     .categories = acl_keyspace,
     .summary = "The revision, position, lease, owner and prefixes of a view.",
     .arguments = "id",
     .run = handler<view_info>},
    help_of("view|help"),
};

constexpr CommandDefinition view_definitions[] = {
    {.number = 1770,
     .name = "view",
     .arity = -2,
     .family = Family::generic,
     .summary = "Opens and reads copies of the data at one revision.",
     .arguments = "OPEN | SCAN | GET | RENEW | CLOSE | LIST | INFO ...",
     .subcommands = view_subcommands},
};

}  // namespace

}  // namespace view_handlers

std::span<const CommandDefinition> view_commands() { return view_handlers::view_definitions; }

}  // namespace coterie::state
