// See serve.h. Makes the parts of a node, connects them, and gives them their turns.
#include "coterie/server/serve/serve.h"

#include <algorithm>
#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/connection/commands/status_json.h"
#include "coterie/server/connection/hub.h"
#include "coterie/server/encryption/key_source.h"
#include "coterie/server/host/node.h"
#include "coterie/server/http/health_pages.h"
#include "coterie/server/http/http_server.h"
#include "coterie/server/http/startup_server.h"
#include "coterie/server/net/files/unnamed_files.h"
#include "coterie/server/net/net_world.h"
#include "coterie/server/net/sockets/descriptors.h"
#include "coterie/server/serve/claim_watch.h"
#include "coterie/server/serve/clients/client_listener.h"
#include "coterie/server/serve/clients/job_port.h"
#include "coterie/server/serve/clients/loading_port.h"
#include "coterie/server/serve/clients/port_filters.h"
#include "coterie/server/serve/console/key_browser.h"
#include "coterie/server/serve/console/node_monitor.h"
#include "coterie/server/serve/console/work_watch.h"
#include "coterie/server/serve/dump_writer.h"
#include "coterie/server/serve/joiner.h"
#include "coterie/server/serve/memory/memory_guard.h"
#include "coterie/server/serve/memory/process_memory.h"
#include "coterie/server/serve/options/addresses.h"
#include "coterie/server/serve/part_options.h"
#include "coterie/server/serve/security/http_logins.h"
#include "coterie/server/serve/security/key_reload.h"
#include "coterie/server/serve/security/node_audit.h"
#include "coterie/server/serve/security/node_tokens.h"
#include "coterie/server/serve/security/protection_keeper.h"
#include "coterie/server/serve/security/protection_watch.h"
#include "coterie/server/serve/security/tls_ports.h"
#include "coterie/server/serve/this_process.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/fingerprint.h"
#include "coterie/server/turn/turn_runner.h"

namespace coterie::server {

namespace {

constexpr int exit_unavailable = 69;   // sysexits: EX_UNAVAILABLE, a port or a directory is in use
constexpr int exit_data = 65;          // EX_DATAERR: the data directory is not this node's
constexpr int exit_software = 70;      // EX_SOFTWARE: this build would compute wrong results
constexpr int exit_input_output = 74;  // EX_IOERR
constexpr int exit_try_later = 75;     // EX_TEMPFAIL: an address or a name is not there yet
constexpr int exit_config = 78;  // EX_CONFIG: too few files, too little memory, or a safeguard less
constexpr Duration end_patience = milliseconds(500);  // for the last replies to leave

int exit_code_of(Fault fault) {
  switch (fault) {
    case Fault::refused:
      return exit_unavailable;
    case Fault::io:
    case Fault::no_space:
      return exit_input_output;
    case Fault::timed_out:
      return exit_try_later;
    default:
      return exit_data;
  }
}

const char* fsync_name(store::FsyncMode mode) {
  switch (mode) {
    case store::FsyncMode::always:
      return "always";
    case store::FsyncMode::interval:
      return "everysec";
    case store::FsyncMode::never:
      return "no";
  }
  return "?";
}

// One node of this process, from its parts to its end.
class Server {
 public:
  Server(ServeOptions options, const world::DescriptorShares& shares, MemoryGuard& guard,
         ProtectionRecord protection, bool& has_lost_records)
      : options_(std::move(options)),
        shares_(shares),
        guard_(guard),
        has_lost_records_(has_lost_records),
        keeper_(options_, std::move(protection)) {}

  // `was_claimed`: it has yielded, and founds no cluster again.
  Result<void> open(bool was_claimed) {
    const std::vector<std::string> warnings = settle_addresses(options_);
    world::NetOptions net = net_options(options_, shares_);
    net.filter = filters_.peers();
    net.secret = keeper_.secret();
    const bool is_temporary = options_.node_parameters.stand_in == StandIn::temporary;
    COTERIE_TRY(world,
                world::NetWorld::open(std::move(net), is_temporary ? &unnamed_files_ : nullptr));
    world_ = std::move(world);
    for (const std::string& warning : warnings) world_->log(world::LogLevel::warning, warning);
    if (shares_.clients < options_.clients_max) {
      world_->log(
          world::LogLevel::warning,
          fmt::format(
              "serves {} clients at once, not {}: this process may not open more files (ulimit -n; "
              "LimitNOFILE= under systemd)",
              shares_.clients, options_.clients_max));
    }
    tls_.emplace(*world_, options_, shares_);
    process_ = std::make_unique<ThisProcess>(*world_, [this] { begin_end(); });
    COTERIE_CHECK(open_hub());
    node::NodeOptions node_settings = settings_of_node();
    node_settings.joins = node_settings.joins || was_claimed;
    std::optional<http::StartupServer> early_http;
    if (!options_.http.host.empty()) early_http.emplace(startup_options());
    COTERIE_TRY(node, node::Node::start(*world_, std::move(node_settings), *hub_));
    node_ = std::move(node);
    hub_->attach(node_->interfaces());
    if (options_.read_keys) key_reload_.emplace(*world_, *node_, options_, audit_.get());
    turns_.emplace(*world_, *hub_, *node_, options_.node, options_.cluster_parameters);
    if (options_.dump.files != nullptr || !options_.dump.refusal.empty()) {
      dumps_.emplace(*world_, *hub_, options_.dump);
      process_->attach(*dumps_);
    }
    COTERIE_CHECK(open_listener());
    COTERIE_CHECK(jobs_.open(*world_, *node_, *hub_, options_));
    work_watch_.emplace(*world_, *node_, *hub_);
    monitor_.emplace(*world_, *node_, *hub_, *http_logins_, options_, *work_watch_);
    if (early_http) COTERIE_CHECK(open_http(early_http->finish()));
    filters_.attach(hub_->tenants(), hub_->counters(), *listener_, http_.get());
    advertise();
    protection_watch_.emplace(*world_, *hub_, node_->control(), hub_->logins(), protections_,
                              options_);
    if (options_.join) joiner_.emplace(*world_, node_->control(), options_);
    tend_protection(world_->now().monotonic);
    claim_watch_.emplace(*world_, node_->control(), hub_->logins(), options_);
    // Records name keys, which must not reach an encrypted node's disk in the clear.
    if (audit_ && !options_.read_keys) audit_->use_spare_file(options_.data);
    guard_.start(*world_, options_.data, static_cast<bool>(options_.read_keys));
    return {};
  }

  int run() {
    // The listener's hook, which sends the replies, was added earlier and runs first.
    world_->add_hooks({.before_process = {}, .after_process = [this] { after_replies(); }});
    world_->on_signal([this](int) { begin_end(); });
    const world::End end = world_->run(*turns_);
    if (node_->control().removed()) {
      std::fprintf(stderr, "coterie serve: %s\n", node_->control().removal_message().c_str());
      return exit_removed;
    }
    if (const uint32_t lacked = node_->control().lacked_safeguards()) {
      std::fprintf(stderr, "coterie serve: %s\n",
                   lack_text("this node", lacked, "other members have").c_str());
      return exit_config;
    }
    if (!end.reason.empty()) std::fprintf(stderr, "coterie serve: %s\n", end.reason.c_str());
    return node_->misplaced() || (joiner_ && joiner_->misplaced()) ? exit_data : end.exit_code;
  }

  // After run(): the node has given its replica up, and joins as a new one when it starts again.
  bool starts_again() const { return !ending_ && (node_->rejoins() || yields()); }
  bool yields() const { return node_->control().yields(); }
  const std::shared_ptr<const store::Keyring>& keys() const { return options_.keys; }

 private:
  node::NodeOptions settings_of_node() {
    node::NodeOptions node = node_options(options_, world_->entropy());
    node.safeguards = keeper_.safeguards();
    node.memory_use = [this] { return memory_.use(); };
    node.allocator = &guard_.allocator();
    node.on_removed = [this] {
      world_->post([this] {
        if (!ending_) begin_end();
      });
    };
    guard_.fit(node.replica);
    guard_.fit(node.log);
    return node;
  }

  void tend_protection(Instant now) {
    keeper_.secret()->guards_users = hub_->logins().has_users();
    keeper_.tend(*world_, node_->control(), now, hub_->settings().allowed_clients.empty());
  }

  // With what its clients' logins need.
  Result<void> open_hub() {
    if (!options_.audit_log.empty()) {
      COTERIE_TRY(opened, NodeAudit::open(*world_, options_, has_lost_records_));
      audit_ = std::move(opened);
      tls_->record_reloads(*audit_);
    }
    if (!options_.tokens.keys_file.empty()) {
      COTERIE_TRY(opened, NodeTokens::open(*world_, options_.tokens, audit_.get()));
      tokens_ = std::move(opened);
    }
    hub_ = std::make_unique<Hub>(settings());
    if (audit_) audit_->attach(*hub_, hub_->logins());
    if (tokens_) tokens_->attach(*hub_);
    http_logins_.emplace(*hub_, hub_->logins(), hub_->tenants(), options_.http_auth, tokens_.get(),
                         audit_.get());
    return {};
  }

  world::TcpListener::Log log() const {
    return [this](world::LogLevel level, const std::string& line) { world_->log(level, line); };
  }

  bool has_loading_port() const {
    return options_.loading_port != nullptr && options_.loading_port->is_open();
  }

  Result<void> open_listener() {
    const auto make = [this](const ClientPorts& ports) {
      listener_ = std::make_unique<ClientListener>(
          *world_, ports,
          ClientLimits{.clients_max = shares_.clients,
                       .draining_max = shares_.clients_leaving,
                       .io_uring = options_.io_uring},
          std::bind_front(&Hub::accept, hub_.get()), tls_->clients());
    };
    if (has_loading_port()) {
      make(options_.loading_port->ports());
      // A node that cannot become ready, as on a full disk, must still let its operator in.
      world_->call_at(world_->now().monotonic + options_.request_timeout,
                      [this] { take_clients_over(); });
      return {};
    }
    COTERIE_TRY(sockets, open_client_sockets(options_.listen, log()));
    make(sockets.ports);
    return listener_->accept_at(std::move(sockets));
  }

  void take_clients_over() {
    if (!has_loading_port()) return;
    ClientSockets sockets = options_.loading_port->finish(log());
    if (ending_) return;
    if (const Result<void> accepts = listener_->accept_at(std::move(sockets)); !accepts)
      world_->stop(accepts.error().message);
  }

  // Nothing that these refer to changes before the node's first turn, except the budget of the
  // handshakes, which the client port does not use before then.
  http::StartupServer::Options startup_options() {
    return {.address = options_.http.text(),
            .limits = http_limits(),
            .filter = filters_.of_http(tls_->http() != nullptr),
            .tls = tls_->http()};
  }

  Result<void> open_http(std::vector<world::Descriptor> sockets) {
    key_browser_.emplace(world_->timers(), *hub_, *http_logins_, options_, http_limits());
    const auto all_pages = [this, health = pages()](const http::HttpRequest& request) {
      std::optional<http::HttpReply> reply = key_browser_->page(request);
      if (!reply) reply = monitor_->page(request);
      return reply ? *std::move(reply) : health(request);
    };
    COTERIE_TRY(http,
                http::HttpServer::open(http::loop_of(*world_), options_.http.text(), http_limits(),
                                       tls_->guarded(all_pages), tls_->http(), std::move(sockets)));
    http_ = std::move(http);
    return {};
  }

  http::HttpLimits http_limits() const {
    http::HttpLimits limits{.connections_max = shares_.http};
    // A token may come in base64 once more, as the password of Basic.
    if (tokens_) limits.request_bytes_max += token::token_bytes_max * 3 / 2;
    if (options_.key_browser != KeyBrowserAccess::no)
      limits.request_bytes_max += KeyBrowser::query_bytes_max;
    return limits;
  }

  Settings settings() {
    Settings settings = options_.node_parameters;
    settings.password = options_.password;
    settings.guards_start = true;
    settings.debug_access = options_.debug_access;
    settings.process = process_.get();
    settings.audit = audit_.get();
    settings.tokens = tokens_.get();
    settings.protections = &protections_;
    settings.limits.clients_max = shares_.clients;
    settings.listen = options_.listen.first().text();
    settings.personality = options_.personality;
    settings.has_cluster_port = options_.listen.cluster_port.has_value();
    settings.sentinel_name = options_.sentinel_name;
    settings.election_patience =
        node::in_proportion(settings.election_patience, options_.election_timeout);
    settings.want_turn = [this] { world_->want_turn(); };
    settings.warn = [this](const std::string& line) {
      world_->log(world::LogLevel::warning, line);
    };
    settings.config = [this] { return fixed_parameters(); };
    settings.tls_info = [this] { return tls_->info() + world_->peer_tls_info(); };
    settings.witness = options_.witness;
    guard_.fit(settings);
    return settings;
  }

  // Of two values for a name, the first counts.
  ConfigTable fixed_parameters() const {
    const ClientAddresses& listen = options_.listen;
    std::string hosts;
    for (const world::ListenAddress& one : listen.tcp)
      hosts += (hosts.empty() ? "" : " ") + one.place.host;
    ConfigTable table =
        options_.node_parameters.config ? options_.node_parameters.config() : ConfigTable();
    table.insert(
        table.end(),
        {{"appendfsync", fsync_name(options_.fsync)},
         {"bind", hosts},
         {"dir", options_.data},
         {"port", std::to_string(listener_ ? listener_->port() : listen.first().port)},
         {"requirepass", hub_->settings().password.empty() ? "" : "(hidden)"},
         {"unixsocket", listen.socket ? listen.socket->path : ""},
         {"unixsocketperm", fmt::format("{:o}", listen.socket ? listen.socket->mode : 0)}});
    tls_->add_parameters(table);
    return table;
  }

  http::HttpHandler pages() {
    return http::health_handler(
        {.not_ready_reason = [this]() -> std::optional<std::string> {
           std::string reason = node_->not_ready_reason();
           if (reason.empty()) reason = node_->control().drain_reason();
           if (reason.empty() && hub_->logins().users_pending() && !options_.witness)
             reason = "its users are not known or in force yet";
           // Load balancers choose by this page.
           if (reason.empty() && options_.witness)
             reason = "this node is a witness, and serves no clients";
           if (reason.empty()) return {};
           return reason;
         },
         .status_json =
             [this] { return status_json(node_->status(), node_->shards(), &protections_); },
         .refusal = std::bind_front(&HttpLogins::refusal, &*http_logins_),
         .warning = [this] { return node_->full_disk_warning(); },
         .is_standby = [this] { return is_in_standby(*hub_); }});
  }

  // The mean of all replicas. In a sum, the heartbeats of many groups would look like reads.
  uint64_t read_activity() {
    const uint64_t sum =
        node_->control().consensus().read_activity + node_->groups().replicas().read_activity();
    return sum / node_->held_groups().size();
  }

  void after_replies() {
    turns_->after_replies();
    world_->count_reads(read_activity());
    count_refused();
    tend_protection(turns_->turn_time());
    monitor_->after_turn();
    if (audit_) audit_->watch_members(node_->control());
    memory_.sample(turns_->turn_time());
    guard_.watch(*world_, node_->groups(), turns_->turn_time());
    hub_->counters().clients_evicted +=
        guard_.watch_sockets(*world_, *listener_, node_->memory_pressure(), turns_->turn_time());
    hub_->set_memory_limit(guard_.allocator().limit_bytes());
    if (!options_.on_ready) return;
    const bool is_ready = turns_->has_parameters() && !hub_->logins().users_pending();
    // The settings of a lone stand-in hold from the first request. A member may wait long for the others.
    if (is_ready || options_.join || hub_->nodes() > 1) take_clients_over();
    if (is_ready) {
      if (dumps_) dumps_->start();
      std::exchange(options_.on_ready, {})(*world_);
      if (options_.each_second) call_each_second();
    }
  }

  void call_each_second() {
    options_.each_second();
    world_->call_at(world_->now().monotonic + seconds(1), [this] { call_each_second(); });
  }

  // Those that were refused before they had a connection of the hub.
  void count_refused() {
    const uint64_t refused = listener_->counts().refused;
    hub_->counters().connections_rejected += refused - std::exchange(refused_counted_, refused);
  }

  // Others are told the ports that were really taken.
  void advertise() {
    world::HostPort listen = options_.advertised_listen;
    if (listen.port == 0) listen.port = listener_->port();
    world::HostPort http = options_.advertised_http;
    if (http_ && http.port == 0) http.port = http_->port();
    const uint16_t announced = options_.advertised_cluster_port;
    node_->control().set_addresses(listen.host.empty() ? "" : listen.text(),
                                   http_ ? http.text() : "",
                                   announced != 0 ? announced : listener_->cluster_port());
  }

  // TERM: no new clients, those that can move told to, leadership handed over, what is under way answered, the log ended
  // cleanly. A second one: only the last.
  void begin_end() {
    const auto go_on = [this] {
      if (!ending_) begin_end();
    };
    if (dumps_ && dumps_->save_last(go_on)) return;
    if (std::exchange(ending_, true)) {
      hurried_ = true;
      hub_->failovers().stop_notifying_all();
      return node_->hurry();
    }
    world_->log(world::LogLevel::info, "stopping: handing over and draining");
    turns_->stop_announcing();
    jobs_.leave();
    take_clients_over();
    listener_->stop_accepting();
    await_moving_clients(world_->now().monotonic + seconds(moving_seconds));
  }

  void await_moving_clients(Instant give_up) {
    const Instant now = world_->now().monotonic;
    if (!hurried_ && now < give_up && hub_->failovers().move_clients()) {
      // The others must stop naming it as the primary: it accepts no connections.
      node_->transfer_leadership(NodeId(0));
      world_->call_at(now + milliseconds(50), [this, give_up] { await_moving_clients(give_up); });
      return;
    }
    hub_->subscription_reports().withdraw();
    // Busy clients would never let the node become idle, and the replies to their last pops would be lost.
    hub_->scheduler().begin_pause(Pause::Mode::writes, Pause::duration_max);
    node_->shut_down([this] {
      hub_->failovers().stop_notifying_all();
      await_last_replies(world_->now().monotonic + end_patience);
    });
    if (hurried_) node_->hurry();
  }

  void await_last_replies(Instant give_up) {
    if (hurried_ || listener_->all_sent() || world_->now().monotonic >= give_up)
      return world_->finish(0);
    world_->call_at(world_->now().monotonic + milliseconds(5),
                    [this, give_up] { await_last_replies(give_up); });
  }

  ServeOptions options_;
  const world::DescriptorShares shares_;
  MemoryGuard& guard_;
  bool& has_lost_records_;  // of the audit log, which is known only when this is destroyed
  ProtectionKeeper keeper_;
  PortFilters filters_{options_};
  ProtectionBoard protections_{options_.node};
  uint64_t refused_counted_ = 0;
  ProcessMemory memory_;
  world::UnnamedFiles unnamed_files_;
  std::unique_ptr<world::NetWorld> world_;
  std::optional<TlsPorts> tls_;
  std::unique_ptr<ThisProcess> process_;
  std::unique_ptr<NodeAudit> audit_;
  std::unique_ptr<NodeTokens> tokens_;
  std::unique_ptr<Hub> hub_;
  std::optional<HttpLogins> http_logins_;
  std::unique_ptr<node::Node> node_;
  std::optional<KeyReload> key_reload_;
  std::optional<Joiner> joiner_;
  std::optional<TurnRunner> turns_;
  std::optional<DumpWriter> dumps_;
  std::unique_ptr<ClientListener> listener_;
  JobPort jobs_;
  std::optional<ProtectionWatch> protection_watch_;
  std::optional<ClaimWatch> claim_watch_;
  std::optional<WorkWatch> work_watch_;
  std::optional<NodeMonitor> monitor_;
  std::optional<KeyBrowser> key_browser_;
  std::unique_ptr<http::HttpServer> http_;
  bool ending_ = false;   // it was asked for
  bool hurried_ = false;  // and asked for again
};

int refuse_start(const Error& error, int exit_code) {
  std::fprintf(stderr, "coterie serve: %s\n", error.message.c_str());
  return exit_code;
}

// Starts the node again for as long as it asks for that.
int run_node(ServeOptions options, const world::DescriptorShares& shares, MemoryGuard& guard) {
  for (bool was_claimed = false, has_lost_records = false;;) {
    if (const auto fits = encryption::check_directory_keys(options.data, options.keys.get()); !fits)
      return refuse_start(fits.error(), exit_code_of(fits.error().fault));
    const Result<ProtectionRecord> protection = check_protection(options);
    if (!protection) return refuse_start(protection.error(), exit_config);
    std::optional<Server> server(std::in_place, options, shares, guard, *protection,
                                 has_lost_records);
    if (const auto opened = server->open(was_claimed); !opened)
      return refuse_start(opened.error(), exit_code_of(opened.error().fault));
    const int exit_code = server->run();
    if (!server->starts_again()) {
      server.reset();
      return exit_code == 0 && has_lost_records ? exit_input_output : exit_code;
    }
    options.keys = server->keys();
    if (!server->yields()) continue;
    server.reset();
    const Result<std::string> aside = set_files_aside(options.data);
    if (!aside) return refuse_start(aside.error(), exit_input_output);
    std::fprintf(stderr,
                 "coterie serve: it joins that cluster. What it has stored alone is not part of "
                 "that cluster's data, and is now in %s\n",
                 aside->c_str());
    was_claimed = true;
  }
}

}  // namespace

int run_server(const ServeOptions& options) {
  const uint64_t descriptors = world::raise_descriptor_limit();
  // Members may be added later. A process that is short of descriptors keeps them for its clients.
  const size_t nodes = descriptors >= 16384  ? node::seats_max
                       : descriptors >= 4096 ? 16
                       : options.join        ? 5
                                             : 1;
  const auto shares =
      world::share_descriptors(descriptors, std::max(nodes, options.cluster.size()),
                               options.clients_max, options.tls_port != nullptr, options.tiering);
  if (!shares) return refuse_start(shares.error(), exit_config);
  MemoryGuard guard(options.memory_limit_bytes);
  if (const auto reserved = guard.reserve(); !reserved)
    return refuse_start(reserved.error(), exit_config);
  if (const auto behaves = state::check_behaviour(); !behaves)
    return refuse_start(behaves.error(), exit_software);
  return run_node(options, *shares, guard);
}

}  // namespace coterie::server
