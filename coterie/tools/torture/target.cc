// See target.h.
#include "coterie/tools/torture/target.h"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "coterie/base/text/host.h"
#include "coterie/base/text/written_text.h"
#include "coterie/client/redis_link.h"
#include "coterie/tools/torture/etcd_driver.h"
#include "coterie/tools/torture/register_script.h"

namespace coterie::torture {

namespace {

constexpr Duration answer_patience = seconds(5);

Result<void> prepare_redis(const client::RedisUrl& url, bool flush) {
  COTERIE_TRY(link, client::RedisLink::connect(url));
  if (flush) {
    const std::string_view command = url.written.database ? "FLUSHDB" : "FLUSHALL";
    COTERIE_TRY(flushed, link.command({command}));
    // A replica takes no writes; it follows its primary.
    if (flushed.is_error() && !flushed.text.starts_with("READONLY"))
      return fail(Fault::refused, fmt::format("{}: {}: {}", url.address(), command, flushed.text));
  }
  COTERIE_TRY(size, link.command({"DBSIZE"}));
  if (size.is_error())
    return fail(Fault::refused, fmt::format("{}: DBSIZE: {}", url.address(), size.text));
  if (size.integer == 0) return {};
  return fail(Fault::refused, fmt::format("{} holds {} keys, but torture must begin with none: "
                                          "name an empty server, or add --flush to remove them all",
                                          url.address(), size.integer));
}

Result<void> prepare_etcd(const Target& target, bool flush) {
  EtcdDriver driver({target.nodes.front().port}, 1);
  for (uint32_t n = 0; n < register_keys; ++n) {
    const std::string key = register_key(n);
    const workload::Step step{.words = {flush ? "DEL" : "GET", key}, .patience = answer_patience};
    const workload::Answer answer = driver.perform(step);
    if (!answer.value)
      return fail(Fault::io,
                  fmt::format("{} does not answer as etcd does", target.nodes.front().address()));
    if (answer.value->is_error()) return fail(Fault::refused, answer.value->text);
    if (!flush && !answer.value->is_null()) {
      return fail(
          Fault::refused,
          fmt::format(
              "the key {} is there from an earlier run: add --flush to remove all such keys", key));
    }
  }
  return {};
}

}  // namespace

Result<Target> parse_target(std::string_view text) {
  Target target;
  text = without_blanks(text);
  const std::string_view scheme = text.substr(0, text.find("://"));
  if (scheme == text ||
      (scheme != "redis" && scheme != "rediss" && scheme != "unix" && scheme != "etcd")) {
    return fail(Fault::invalid,
                fmt::format("'{}' does not begin with redis://, rediss://, unix:// or etcd://",
                            client::without_password(text)));
  }
  if (scheme == "etcd") target.protocol = Target::Protocol::etcd;
  text.remove_prefix(scheme.size() + 3);
  do {
    const std::string_view one = without_blanks(text.substr(0, text.find(',')));
    text.remove_prefix(std::min(text.size() - 1, text.find(',')) + 1);
    const auto parsed = client::parse_redis_url(
        one.find("://") != std::string_view::npos
            ? std::string(one)
            : fmt::format("{}://{}", scheme == "etcd" ? "redis" : scheme, one));
    // This may be the front of a password, which no message must show.
    if ((!parsed || (!parsed->is_unix() && !is_loopback_host(parsed->host))) &&
        one.find('@') == std::string_view::npos && text.find('@') != std::string_view::npos)
      return fail(Fault::invalid,
                  "an address is wrong, or a password has a comma: write it as %2C");
    COTERIE_TRY(url, parsed);
    if (scheme == "etcd" && url != client::RedisUrl().at(url))
      return fail(Fault::invalid,
                  "write etcd://HOST:PORT, without a password, a database or options");
    if (!url.is_unix() && !is_loopback_host(url.host)) {
      return fail(
          Fault::invalid,
          fmt::format(
              "{} is not on this machine: torture takes loopback addresses only, such as 127.0.0.1",
              url.host));
    }
    target.nodes.push_back(url);
  } while (!text.empty());
  return target;
}

Result<void> prepare_target(const Target& target, bool flush) {
  if (target.protocol == Target::Protocol::etcd) return prepare_etcd(target, flush);
  for (const client::RedisUrl& url : target.nodes) COTERIE_CHECK(prepare_redis(url, flush));
  return {};
}

}  // namespace coterie::torture
