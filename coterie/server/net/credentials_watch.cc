// See credentials_watch.h.
#include "coterie/server/net/credentials_watch.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::world {

namespace {

constexpr Duration expiry_warning_interval = seconds(3'600);

}  // namespace

bool expires_soon(const tls::Certificate& certificate, WallTime now) {
  constexpr int64_t thirty_days_ms = int64_t{30} * 86'400'000;
  const int64_t life_ms = certificate.not_after.ms - certificate.not_before.ms;
  return certificate.not_after.ms - now.ms < std::min(thirty_days_ms, life_ms / 5);
}

CredentialsWatch::CredentialsWatch(NetWorld& world, std::string whose,
                                   std::shared_ptr<tls::Reloadable> credentials)
    : world_(world), whose_(std::move(whose)), credentials_(std::move(credentials)) {
  log_loaded("uses");
  world_.on_hangup([this] { reload(); });
  poll();
}

void CredentialsWatch::poll() {
  const WallTime now = tls::wall_clock();
  const tls::Reloadable::Polled polled = credentials_->poll(now);
  if (polled.reloaded) note_reloaded();
  if (!polled.problem.empty()) log_refused(polled.problem);
  if (monotonic_now() >= next_warning_) warn_of_expiry(now);
  timer_ = world_.call_at(monotonic_now() + poll_interval, [this] { poll(); });
}

void CredentialsWatch::reload() {
  const Result<void> reloaded = credentials_->reload(tls::wall_clock());
  if (!reloaded) return log_refused(reloaded.error().message);
  note_reloaded();
}

void CredentialsWatch::note_reloaded() {
  const uint64_t generation = credentials_->generation();
  const bool changed = std::exchange(logged_generation_, generation) != generation;
  log_loaded(changed ? "has reloaded its files, and uses"
                     : "has found nothing new in its files, and keeps");
  if (on_reload) on_reload({});
}

void CredentialsWatch::log_loaded(std::string_view verb) {
  const tls::Credentials& loaded = credentials_->credentials();
  world_.log(LogLevel::info,
             fmt::format("TLS for {} {} a certificate for {}, valid until {}", whose_, verb,
                         loaded.chain.front().hosts(), tls::date_text(loaded.chain_expiry())));
  for (const std::string& remark : loaded.remarks) world_.log(LogLevel::warning, remark);
  next_warning_ = {};
}

void CredentialsWatch::log_refused(const std::string& problem) {
  if (on_reload) on_reload(problem);
  world_.log(LogLevel::error,
             fmt::format("TLS for {} keeps its old certificates, because {}", whose_, problem));
}

void CredentialsWatch::warn_of_expiry(WallTime now) {
  next_warning_ = monotonic_now() + expiry_warning_interval;
  const auto warn = [&](std::string_view what, const std::string& path,
                        const tls::Certificate& certificate) {
    if (!expires_soon(certificate, now)) return;
    const bool expired = now > certificate.not_after;
    world_.log(expired ? LogLevel::error : LogLevel::warning,
               fmt::format("TLS for {}: the {} ({}) in {} {} on {}: renew it", whose_, what,
                           certificate.subject, readable(path), expired ? "expired" : "expires",
                           tls::date_text(certificate.not_after)));
  };
  const tls::Credentials& loaded = credentials_->credentials();
  for (const tls::Certificate& certificate : loaded.chain)
    warn("certificate", credentials_->files().certificate, certificate);
  if (loaded.authorities.empty()) return;
  // The others may be on their way out.
  warn("authority", credentials_->files().authorities,
       *std::ranges::max_element(loaded.authorities, {}, &tls::Certificate::not_after));
}

std::string CredentialsWatch::info(std::string_view prefix) const {
  const tls::Credentials& loaded = credentials_->credentials();
  std::string text =
      fmt::format("{}_cert_expires_at:{}\r\n", prefix, loaded.chain_expiry().ms / 1'000);
  if (!loaded.authorities.empty())
    text +=
        fmt::format("{}_ca_cert_expires_at:{}\r\n", prefix, loaded.authorities_expiry().ms / 1'000);
  return text + fmt::format("{0}_reloads:{1}\r\n{0}_last_reload_status:{2}\r\n", prefix,
                            credentials_->generation() - 1,
                            credentials_->problem().empty() ? "ok" : "err");
}

}  // namespace coterie::world
