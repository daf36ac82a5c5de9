// See node_monitor.h.
#include "coterie/server/serve/console/node_monitor.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <sys/statvfs.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/connection/hub.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/monitor/console.h"
#include "coterie/server/monitor/metrics.h"
#include "coterie/server/net/credentials_watch.h"
#include "coterie/server/serve/console/work_watch.h"
#include "coterie/server/tls/reloadable.h"

namespace coterie::server {

namespace {

monitor::CertificateReading read_certificates(std::string_view port, const tls::Reloadable& files) {
  const auto validity = [](const tls::Certificate& certificate) {
    return monitor::Validity{certificate.not_before, certificate.not_after,
                             world::expires_soon(certificate, tls::wall_clock())};
  };
  const tls::Credentials& loaded = files.credentials();
  monitor::CertificateReading reading{
      .port = port,
      .own = validity(*std::ranges::min_element(loaded.chain, {}, &tls::Certificate::not_after)),
      .reloads = files.generation() - 1,
      .reload_failed = !files.problem().empty()};
  if (!loaded.authorities.empty()) {
    reading.authority =
        validity(*std::ranges::max_element(loaded.authorities, {}, &tls::Certificate::not_after));
  }
  return reading;
}

monitor::LedGroup read_led_group(GroupId id, const node::Group& group) {
  monitor::LedGroup led{id, group.consensus().commit, {}};
  for (const auto& [node, follower] : group.membership().followers)
    led.followers[node] = follower.match;
  return led;
}

}  // namespace

NodeMonitor::NodeMonitor(world::NetWorld& world, const node::Node& node, Hub& hub,
                         HttpLogins& logins, const ServeOptions& options, WorkWatch& work)
    : world_(world),
      node_(node.control()),
      held_(node.held_groups()),
      services_(hub),
      logins_(logins),
      options_(options),
      work_(work),
      started_(world.now().wall),
      exchange_(world, node, hub, history_, events_, !options.http.host.empty()) {
  sample();
}

monitor::Reading NodeMonitor::read() {
  monitor::Reading reading;
  reading.now = world_.now();
  reading.started = started_;
  reading.version = services_.settings().version;
  reading.status = services_.view().status();
  reading.caught_up = caught_up_ = caught_up_ || reading.status.ready;
  reading.elections = events_.elections();
  for (const auto& [id, group] : held_) {
    if (id != state::control_group && group->leader() == options_.node)
      reading.led.push_back(read_led_group(id, *group));
    const uint64_t rounds = group->consensus().leased_rounds;
    const uint64_t before = std::exchange(leased_rounds_[id], rounds);
    leased_read_batches_ += rounds >= before ? rounds - before : rounds;
  }
  reading.leased_read_batches = leased_read_batches_;
  if (const node::StateSnapshot local = node_.snapshot()) {
    reading.counted_bytes = state::counted_bytes(local->data());
    reading.credit_bytes = state::credit_bytes(local->data());
    reading.data_limit_bytes = state::data_limit_bytes(local->data());
    // As in a sharded cluster: the size at which a node is full if the data grow in proportion.
    if (const state::LimitUse use = state::fullest_limit(local->data());
        use.is_ceiling && state::has_two_limits(local->data()))
      reading.data_limit_bytes =
          static_cast<uint64_t>(static_cast<double>(reading.counted_bytes) / use.share());
    reading.memory_level = state::memory_level(local->data());
    reading.views = state::view_figures(local->data());
  }
  if (const node::Shards* shards = services_.administration().shards())
    reading.shards = shards->health();
  if (reading.shards != nullptr) {
    reading.credit_bytes = reading.shards->credit_bytes();
    reading.counted_bytes = 0;
    for (const node::GroupHealth& group : reading.shards->groups)
      reading.counted_bytes += group.status.counted_bytes();
    reading.data_limit_bytes = reading.shards->limit_bytes();
    reading.memory_level = static_cast<state::MemoryLevel>(reading.shards->memory_level());
  }
  reading.ceiling_bytes = services_.cluster_settings().memory_ceiling;
  reading.process_limit_bytes = services_.settings().memory_limit_bytes;
  reading.clients = services_.clients().all().size();
  reading.clients_max = services_.limits().clients_max;
  reading.counters = services_.counters();
  const auto& keys = services_.activity().counters;
  reading.hits = keys.hits;
  reading.misses = keys.misses;
  reading.expired = keys.expired;
  reading.evicted = keys.evicted;
  if (const ProtectionBoard* board = services_.settings().protections)
    reading.protections = board->all();
  read_process(reading);
  return reading;
}

void NodeMonitor::read_process(monitor::Reading& reading) const {
  const ProcessorTime used = services_.process().facts().all_threads;
  reading.processor_time = used.system + used.user;
  if (struct statvfs disk{}; ::statvfs(options_.data.c_str(), &disk) == 0 && disk.f_blocks > 0) {
    reading.disk_bytes = uint64_t{disk.f_blocks} * disk.f_frsize;
    reading.disk_free_bytes = uint64_t{disk.f_bavail} * disk.f_frsize;
  }
  if (options_.tls_credentials)
    reading.certificates.push_back(read_certificates("clients", *options_.tls_credentials));
  if (options_.peer_credentials)
    reading.certificates.push_back(read_certificates("peers", *options_.peer_credentials));
}

void NodeMonitor::sample() {
  monitor::Reading reading = read();
  // At whole seconds, so that each second of the cluster's history gets one sample of this node.
  const int64_t next_second = monitor::second_of(reading.now.monotonic) + 1;
  timer_ = world_.call_at(Instant{} + seconds(next_second), [this] { sample(); });
  ResponseTimes& times = services_.measurements().response_times;
  history_.add(reading, times.take_recent(RequestKind::read),
               times.take_recent(RequestKind::write));
  moves_.follow(reading.shards.get());
  events_.compare(std::move(reading));
  exchange_.on_sample();
}

void NodeMonitor::after_turn() {
  if (!node_.is_enrolled()) return;
  const node::ConsensusReport control = node_.consensus();
  if (events_.is_new_leader(control.term, control.leader))
    events_.note_leader(control.term, control.leader, world_.now().monotonic);
}

std::optional<http::HttpReply> NodeMonitor::page(const http::HttpRequest& request) {
  using Page = http::HttpReply (NodeMonitor::*)(const http::HttpRequest&);
  static constexpr std::pair<std::string_view, Page> pages[] = {
      {"/metrics", &NodeMonitor::metrics},
      {"/console.json", &NodeMonitor::console_data},
      {"/console/work.json", &NodeMonitor::work_data},
      {"/console-login", &NodeMonitor::console_login},
  };
  Page made = nullptr;
  for (const auto& [path, maker] : pages) {
    if (request.path == path) made = maker;
  }
  std::optional<http::HttpReply> file = monitor::console_file(request.path);
  if (made == nullptr && !file) return {};
  if (request.method != "GET" && request.method != "HEAD")
    return http::HttpReply{.status = 405, .body = "only GET and HEAD\n"};
  if (made != nullptr) return (this->*made)(request);
  // The files hold no data. The refusal of the page makes the browser ask for a login.
  if (!monitor::is_console_page(request.path)) return file;
  std::optional<http::HttpReply> refused = logins_.refusal(request);
  return refused ? refused : file;
}

http::HttpReply NodeMonitor::metrics(const http::HttpRequest& request) {
  const bool is_open = logins_.is_open(request.remote);
  HttpLogins::Visitor visitor = is_open ? HttpLogins::Visitor() : logins_.visitor(request);
  if (visitor.refusal) return *std::move(visitor.refusal);
  monitor::WorkMetrics figures = work_.metrics();
  // Where the page is open, credentials decide only about the names of queues.
  if (is_open && !figures.longest_queues.empty()) visitor = logins_.visitor(request);
  if (!visitor.may_see_key_names) figures.longest_queues.clear();
  monitor::Reading reading = read();
  reading.counters.output_bytes = services_.traffic().output_bytes();  // visits every client
  const Measurements& measured = services_.measurements();
  return {.body = monitor::metrics_text({reading, history_, measured.response_times.histograms(),
                                         measured.commands, std::move(figures)}),
          .content_type = monitor::metrics_content_type};
}

http::HttpReply NodeMonitor::console_data(const http::HttpRequest& request) {
  HttpLogins::Visitor visitor = logins_.visitor(request);
  if (visitor.refusal) return *std::move(visitor.refusal);
  const monitor::Reading reading = read();
  std::vector<monitor::Task> tasks = moves_.follow(reading.shards.get());
  tasks.insert(tasks.end(), exchange_.own_tasks().begin(), exchange_.own_tasks().end());
  return monitor::console_data(
      {reading, history_, exchange_.watch(), tasks, services_.recorder().slow_log,
       services_.settings().slow_microseconds, visitor.user, visitor.may_see_slow_log,
       visitor.may_see_key_names,
       work_.json_fields(visitor.account.get(), monitor::WorkDetail::stuck)});
}

http::HttpReply NodeMonitor::work_data(const http::HttpRequest& request) {
  HttpLogins::Visitor visitor = logins_.visitor(request);
  if (visitor.refusal) return *std::move(visitor.refusal);
  return {200,
          fmt::format(R"({{"id":{},"user":{},{}}})", options_.node.value,
                      json_quoted(readable(visitor.user)),
                      work_.json_fields(visitor.account.get(), monitor::WorkDetail::all)),
          "application/json", monitor::console_headers};
}

// Where the status is open, nothing else makes the browser ask for a login.
http::HttpReply NodeMonitor::console_login(const http::HttpRequest& request) {
  HttpLogins::Visitor visitor = logins_.logged_in_visitor(request);
  if (visitor.refusal) return *std::move(visitor.refusal);
  return {.status = 303, .body = "logged in\n", .headers = "Location: console\r\n"};
}

}  // namespace coterie::server
