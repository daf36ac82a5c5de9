// See standby_run.h.
#include "cli/transfer/standby_run.h"

#include <csignal>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/transfer/backup_flags.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/connection/access/protection.h"

namespace coterie::cli {

namespace {

using standby::ClusterLink;

// The safeguards that some member has, and those that some member lacks.
struct ClusterSafeguards {
  uint32_t has = 0, lacks = 0;
};

Result<ClusterSafeguards> safeguards_at(ClusterLink& cluster) {
  COTERIE_TRY(node, cluster.connect());
  const std::string_view words[] = {"COTERIE", "STATUS"};
  const Result<resp::Value> reply = node->ask(words);
  if (!reply) {
    cluster.disconnect();
    return cluster.named(reply.error());
  }
  boost::json::error_code error;
  const boost::json::value status = boost::json::parse(reply->text, error);
  const boost::json::value* members = status.find_pointer("/members", error);
  if (members == nullptr || !members->is_array())
    return cluster.named({Fault::refused, readable(reply->text, 400)});
  ClusterSafeguards found;
  for (const boost::json::value& member : members->get_array()) {
    for (const server::SafeguardWords& one : server::safeguards) {
      const auto* has = member.find_pointer(fmt::format("/protection/{}", one.key), error);
      if (has != nullptr && has->is_bool())
        (has->get_bool() ? found.has : found.lacks) |= bit_of(one.safeguard);
    }
  }
  if (members->get_array().size() == 1)
    found.lacks &=
        ~(bit_of(server::Safeguard::peer_tls) | bit_of(server::Safeguard::peer_allow_list));
  return found;
}

Error lack_of_safeguards(uint32_t gap) {
  return {Fault::refused, server::lack_text("the standby", gap, "the primary has")};
}

}  // namespace

StandbyRun::StandbyRun(std::string_view verb, const std::string& summary, From from, Names names)
    : flags(fmt::format("coterie standby {}", verb),
            fmt::format("{} --url names {}.", summary, names.url)),
      who_(fmt::format("coterie standby {}", verb)),
      needs_(from),
      names_(names) {
  if (from != From::absent) {
    flags.text("--from", "URL,...", from_,
               fmt::format("nodes of {}. The login flags apply to both clusters", names.from));
    flags.text("--from-password-file", "FILE", from_login_.password_file,
               fmt::format("if {} has another password", names.from));
    flags.text("--from-cacert", "FILE", from_login_.ca_file, "if it has another authority");
    flags.text("--from-cert", "FILE", from_login_.cert_file,
               "if it needs another client certificate");
    flags.text("--from-key", "FILE", from_login_.key_file, "the key of that certificate");
  }
  flags.text("--patience", "DURATION", patience_, "how long to wait for a cluster");
  cluster.emplace(flags, ClusterFlags::Use::importing);
}

std::optional<int> StandbyRun::open(Arguments arguments) {
  if (const auto code = flags.parse(arguments)) return code;
  if (needs_ == From::required && from_.empty())
    return wrong(fmt::format("name {} with --from redis://HOST:PORT", names_.from));
  const Result<Duration> patience = positive_duration("--patience", patience_);
  if (!patience) return wrong(patience.error().message);
  Result<std::vector<client::RedisUrl>> urls = cluster->urls();
  if (urls) standby.emplace(names_.url, standby_source_.emplace(*urls, &stop_requests), *patience);
  if (urls && !from_.empty()) urls = urls_of_primary(urls->front());
  if (!urls)
    return report_failure(who_, urls.error(), cluster->json(), exit_code_for_login(urls.error()));
  if (!from_.empty())
    primary.emplace(names_.from, primary_source_.emplace(*urls, &stop_requests), *patience);
  std::signal(SIGPIPE, SIG_IGN);
  return std::nullopt;
}

int StandbyRun::wrong(const std::string& mistake) const {
  return wrong_backup_flags(who_, mistake, cluster->json());
}

int StandbyRun::failed(const Error& error) const {
  const bool is_no = error.fault == Fault::not_found;
  return report_failure(who_, {error.fault, error.message + login_advice(error)}, cluster->json(),
                        is_no ? exit_no : exit_code_for(error.fault));
}

int StandbyRun::report(const boost::json::object& object, const std::string& text, int code) const {
  fmt::print("{}\n", cluster->json() ? boost::json::serialize(object) : text);
  return code;
}

// What neither the URL nor a flag of its own says is as for the standby.
Result<std::vector<client::RedisUrl>> StandbyRun::urls_of_primary(
    const client::RedisUrl& of_standby) {
  const bool has_password = !of_standby.password.empty() || !from_login_.password_file.empty();
  auto given = client::parse_redis_urls(from_, {.has_password = has_password});
  if (!given) return fail(Fault::invalid, "--from: " + given.error().message);
  if (std::ranges::any_of(*given, &client::RedisUrl::database))
    return fail(Fault::invalid, "--from: all databases are copied: leave out the number");
  drop_client_options(*given);
  const std::pair<const char*, std::string&> files[] = {{"--cacert", from_login_.ca_file},
                                                        {"--cert", from_login_.cert_file},
                                                        {"--key", from_login_.key_file}};
  for (const auto& [flag, file] : files) {
    if (file.empty() && flags.given(flag) && from_.starts_with("rediss:")) file = flags.value(flag);
  }
  COTERIE_TRY(urls, from_login_.apply(*given));
  for (client::RedisUrl& url : urls) {
    if (url.user.empty()) url.user = of_standby.user;
    if (!url.password.empty()) continue;
    url.password = of_standby.password;
    url.password_file = of_standby.password_file;
  }
  return urls;
}

SafeguardCheck::SafeguardCheck(Flags& flags) {
  flags.text("--drop-safeguards", "NAME,...", given_,
             "safeguards of the primary that it may lack, such as audit_log; all: every one");
}

Result<uint32_t> SafeguardCheck::dropped() const { return server::parse_safeguards(given_); }

Result<uint32_t> SafeguardCheck::lacked(ClusterLink& primary, ClusterLink& standby) const {
  COTERIE_TRY(of_primary, safeguards_at(primary));
  COTERIE_TRY(of_standby, safeguards_at(standby));
  return of_primary.has & of_standby.lacks & ~*dropped();
}

Result<void> SafeguardCheck::compare(ClusterLink& primary, ClusterLink& standby) const {
  COTERIE_TRY(gap, lacked(primary, standby));
  if (gap != 0) return std::unexpected(lack_of_safeguards(gap));
  return {};
}

Result<void> SafeguardCheck::watch(ClusterLink& primary, ClusterLink& standby) {
  const Instant now = primary.source().now();
  if (now < compare_at_) return {};
  compare_at_ = now + std::min(seconds(5), primary.patience());
  const Result<uint32_t> gap = lacked(primary, standby);
  if (!gap) return {};  // the next round deals with a cluster that does not answer
  if (*gap != 0 && now >= end_at_) return std::unexpected(lack_of_safeguards(*gap));
  end_at_ = *gap == 0 ? Instant::never() : std::min(end_at_, now + primary.patience());
  return {};
}

}  // namespace coterie::cli
