// See join_options.h.
#include "cli/serve/join_options.h"

#include <algorithm>
#include <memory>
#include <sstream>

#include <fmt/format.h>

#include "cli/common/files.h"
#include "cli/common/in_context.h"
#include "cli/common/login_flags.h"
#include "cli/operate/cluster_flags.h"
#include "cli/operate/member_link.h"
#include "coterie/base/text/host.h"
#include "coterie/base/text/written_text.h"
#include "coterie/client/warning.h"
#include "coterie/server/serve/options/join_target.h"

namespace coterie::cli {

namespace {

// As from 7379 to 7579. 0: there is none.
uint16_t usual_peer_port(uint16_t client_port) {
  constexpr int offset = 200;
  return client_port == 0 || client_port > 65'535 - offset
             ? uint16_t{0}
             : static_cast<uint16_t>(client_port + offset);
}

class JoinByClientPort final : public server::JoinTarget {
 public:
  explicit JoinByClientPort(std::vector<client::RedisUrl> urls) : urls_(std::move(urls)) {}

  Result<server::ListedCluster> list() override {
    COTERIE_TRY(listed, MemberLink(urls_).list());
    server::ListedCluster cluster{listed.cluster, listed.version, {}};
    for (const ListedMember& one : listed.members) {
      cluster.peers[NodeId(one.node)] = one.peer;
      if (one.state == "up" && !one.resp.empty()) cluster.running[NodeId(one.node)] = one.resp;
    }
    return cluster;
  }

  Result<void> change(const std::vector<std::string>& words) override {
    COTERIE_CHECK(check_one_cluster(urls_));
    COTERIE_CHECK(MemberLink(urls_).change(words));
    return {};
  }

 private:
  const std::vector<client::RedisUrl> urls_;
};

// Commas and blanks both separate the URLs of --join.
Result<std::vector<client::RedisUrl>> listed_join_urls(const ServeSettings& settings) {
  std::string listed = settings.join;
  for (size_t at = listed.find(','); at != std::string::npos; at = listed.find(',', at + 1)) {
    const bool in_password =
        listed.find('@', at) < listed.find("://", at) && listed.find("://") < at;
    if (!in_password) listed[at] = ' ';
  }
  std::istringstream words(listed);
  std::vector<client::RedisUrl> urls;
  for (std::string word; words >> word;) {
    const auto some =
        client::parse_redis_urls(word, {.has_password = !settings.join_password_file.empty()});
    if (!some) return fail(Fault::invalid, "--join: " + some.error().message);
    urls.insert(urls.end(), some->begin(), some->end());
  }
  drop_database(urls);
  drop_client_options(urls);
  return urls;
}

// The node logs in as its settings say, or else with the password that it asks of its own clients.
Result<std::vector<client::RedisUrl>> parse_join_urls(const ServeSettings& settings,
                                                      const server::ServeOptions& options) {
  COTERIE_TRY(urls, listed_join_urls(settings));
  if (!(settings.join_ca_cert_file + settings.join_cert_file + settings.join_key_file).empty() &&
      !urls.empty() && !urls.front().use_tls)
    return fail(Fault::invalid,
                "--join would send the password without TLS, although it has certificates: write "
                "rediss://" +
                    urls.front().address() + ", or leave out the certificates");
  if (urls.empty()) return urls;
  COTERIE_TRY(path, parse_path("--join-password-file", settings.join_password_file));
  COTERIE_TRY(password, path.empty()
                            ? Password{}
                            : in_context("--join-password-file", read_password_file(path)));
  for (client::RedisUrl& url : urls) {
    replace_by_flag(url.password, password.text, "--join-password-file");
    if (!path.empty()) url.password_file = path;
    if ((url.user + url.password + url.password_file).empty()) url.password = options.password;
    if (!url.use_tls) continue;
    replace_by_flag(url.ca_file, settings.join_ca_cert_file, "--join-ca-cert-file");
    replace_by_flag(url.cert_file, settings.join_cert_file, "--join-cert-file");
    replace_by_flag(url.key_file, settings.join_key_file, "--join-key-file");
    if (url.ca_file.empty()) url.ca_file = settings.tls_ca_cert_file;
  }
  return urls;
}

Result<void> parse_kind_of_member(const ServeSettings& settings, bool joins,
                                  server::ServeOptions& options) {
  COTERIE_TRY(read_replica, parse_switch("--read-replica", settings.read_replica));
  COTERIE_TRY(witness, parse_switch("--witness", settings.witness));
  if (read_replica && !joins)
    return fail(Fault::invalid, "--read-replica needs --join URL, the cluster that it copies");
  if (witness && read_replica)
    return fail(Fault::invalid, "a node cannot be both --witness and --read-replica: choose one");
  if (witness && !joins && options.cluster.size() < 3)
    return fail(Fault::invalid, "--witness needs --join URL, or two other nodes in --cluster");
  options.read_replica = read_replica;
  options.witness = witness;
  return {};
}

}  // namespace

bool expects_peers(const ServeSettings& settings) {
  return !without_blanks(settings.cluster + settings.join + settings.peer_listen +
                         settings.announce_peer)
              .empty();
}

Result<void> parse_peer_address(const ServeSettings& settings, server::ServeOptions& options) {
  const bool announced = !without_blanks(settings.announce_peer).empty();
  if (!announced && (!options.cluster.empty() || without_blanks(settings.peer_listen).empty()))
    return {};
  const auto named = options.cluster.find(options.node);
  world::HostPort own{"", named != options.cluster.end()
                              ? named->second.port
                              : usual_peer_port(options.listen.first().port)};
  if (!settings.peer_listen.empty()) {
    COTERIE_TRY(bound, parse_host("--peer-listen", settings.peer_listen, own.port));
    own = bound;
  }
  if (announced) {
    COTERIE_TRY(stated, parse_host("--announce-peer", settings.announce_peer, own.port));
    own = stated;
  } else if (is_wildcard_host(own.host) && !settings.announce.empty()) {
    COTERIE_TRY(for_clients, parse_host("--announce", settings.announce, own.port));
    own.host = for_clients.host;
  }
  if (is_wildcard_host(own.host) || own.port == 0) {
    return fail(Fault::invalid,
                fmt::format("the other nodes cannot connect to {}: give --announce-peer HOST:PORT, "
                            "the address at which they reach this node",
                            own.text()));
  }
  options.cluster[options.node] = own;
  return {};
}

Result<void> parse_join(const ServeSettings& settings, server::ServeOptions& options) {
  COTERIE_TRY(urls, parse_join_urls(settings, options));
  const bool joins = !urls.empty();
  COTERIE_CHECK(parse_kind_of_member(settings, joins, options));
  COTERIE_TRY(sets_aside,
              parse_switch("--set-aside-when-removed", settings.set_aside_when_removed));
  if (sets_aside && joins) {
    return fail(Fault::invalid,
                "--set-aside-when-removed and --join exclude each other: a node that was removed "
                "would add itself again");
  }
  if (joins) options.join = std::make_shared<JoinByClientPort>(std::move(urls));
  // Nothing else on its machine tells the first node of a grown cluster that it has lost its disk.
  options.awaits_cluster = !joins && without_blanks(settings.cluster).empty() &&
                           !options.cluster.empty() &&
                           !world::is_loopback(options.cluster.begin()->second.host);
  options.peers_may_be_remote = settings.insecure_network == "true" ||
                                (options.peer_credentials && !options.peer_tls_optional);
  // A single node opens a port that nobody has asked for only on loopback, and never one that is
  // weaker than its client port.
  const world::HostPort usual{options.advertised_listen.host,
                              usual_peer_port(options.listen.first().port)};
  const auto is_local = [](const world::ListenAddress& one) {
    return world::is_loopback(one.place.host);
  };
  const bool is_harmless =
      std::ranges::all_of(options.listen.tcp, is_local) && !options.tls_credentials;
  if (options.cluster.empty() && usual.port != 0 && !is_wildcard_host(usual.host) &&
      (joins || (is_harmless && world::is_loopback(usual.host))))
    options.default_peer_address = usual.text();
  return {};
}

}  // namespace coterie::cli
