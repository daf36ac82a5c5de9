// See plan.h.
#include "coterie/tools/load/plan.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/client/warning.h"
#include "coterie/tools/load/codec.h"

namespace coterie::load {

namespace {

constexpr uint16_t etcd_port = 2379;
constexpr uint64_t count_max = 1'000'000'000'000;
constexpr int64_t seconds_max = int64_t{365} * 24 * 3'600;
constexpr uint64_t bytes_under_way_max = uint64_t{4} << 30;
constexpr uint64_t overhead_bytes = 64;  // of a request under way, about

Result<void> check_range(std::string_view flag, uint64_t value, uint64_t least, uint64_t most) {
  if (value >= least && value <= most) return {};
  return fail(Fault::invalid, fmt::format("{} takes {} to {}, not {}", flag, least, most, value));
}

Result<void> check_time(std::string_view flag, Duration value, Duration least) {
  if (value >= least && value <= seconds(seconds_max)) return {};
  return fail(Fault::invalid, fmt::format("{} takes {}ms to 365d", flag, least.ms()));
}

Result<void> check_mixture(const Mixture& mixture, Target::Protocol protocol) {
  COTERIE_CHECK(check_range("--keys", mixture.keys.count, 1, count_max));
  COTERIE_CHECK(check_range("--key-bytes", mixture.key_bytes, mixture.key_bytes_min(), 64u << 10));
  COTERIE_CHECK(check_range("--value-bytes", mixture.value_bytes, 0, 512u << 20));
  if (!(mixture.keys.skew >= 0 && mixture.keys.skew <= 10))
    return fail(Fault::invalid, "--skew takes 0 to 10");
  if (mixture.templates.empty()) return fail(Fault::invalid, "--command is missing");
  if (protocol != Target::Protocol::etcd) return {};
  for (const RequestTemplate& one : mixture.templates) {
    if (std::all_of(one.commands.begin(), one.commands.end(), etcd_knows)) continue;
    return fail(Fault::invalid,
                fmt::format("--command '{}': etcd takes SET key value, GET key and DEL key",
                            readable(one.text)));
  }
  return {};
}

}  // namespace

Result<Target> parse_target(std::string_view text, const client::UrlContext& context) {
  constexpr std::string_view etcd_scheme = "etcd://";
  if (text.starts_with(etcd_scheme)) {
    text.remove_prefix(etcd_scheme.size());
    Result<client::RedisUrl> url = client::parse_redis_url(text, {.port = etcd_port});
    if (!url || *url != client::RedisUrl().at(*url))
      return fail(Fault::invalid,
                  "write etcd://HOST:PORT, without a password, a database or options");
    return Target{Target::Protocol::etcd, *url};
  }
  const std::string scheme = in_lower_case(without_blanks(text.substr(0, text.find("://"))));
  if (!client::has_redis_scheme(scheme + "://") && text.find("://") != std::string_view::npos)
    return fail(Fault::invalid, "only redis://, rediss://, unix:// and etcd:// are known");
  COTERIE_TRY(urls, client::parse_redis_urls(text, context));
  if (urls.size() > 1)
    client::warn("the load goes to the first URL, and the others have no effect");
  return Target{Target::Protocol::redis, urls.front()};
}

Result<void> check_plan(const Plan& plan) {
  COTERIE_CHECK(check_mixture(plan.mixture, plan.target.protocol));
  COTERIE_CHECK(check_range("--clients", plan.clients, 1, 60'000));
  COTERIE_CHECK(check_range("--pipeline", plan.pipeline, 1, 100'000));
  COTERIE_CHECK(check_range("--threads", plan.threads, 1, 256));
  if (plan.threads > plan.clients)
    return fail(Fault::invalid, "--threads is more than --clients: each thread needs a client");
  COTERIE_CHECK(check_range("--rate", plan.rate, 0, 1'000'000'000));
  COTERIE_CHECK(check_range("--requests", plan.requests, 0,
                            plan.is_open_loop() ? plan.rate * seconds_max : count_max));
  COTERIE_CHECK(check_time("--duration", plan.duration, milliseconds(1)));
  COTERIE_CHECK(check_time("--warm-up", plan.warm_up, {}));
  COTERIE_CHECK(check_time("--timeout", plan.patience, milliseconds(1)));
  if (plan.mixture.request_bytes_max() + overhead_bytes >
      bytes_under_way_max / (plan.clients * plan.pipeline))
    return fail(Fault::invalid,
                "more than 4 GiB would be in flight: lower --clients, --pipeline or --value-bytes");
  return {};
}

}  // namespace coterie::load
