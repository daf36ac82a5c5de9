// CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO. See tracking.h.
#include "coterie/server/connection/pubsub/tracking.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/client_commands.h"
#include "coterie/server/connection/pubsub/redirects.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using Mode = TrackingOptions::Mode;

auto refusal(std::string_view error) { return fail(Fault::invalid, std::string(error)); }

// The options as they were written.
struct Request {
  bool broadcast = false, opt_in = false, opt_out = false, no_loop = false;
  ClientId redirect = 0;
  std::vector<std::string_view> prefixes;
};

Result<Request> parse_request(const Services& services, Words words) {
  Request request;
  for (size_t i = 0; i < words.size(); ++i) {
    const bool has_value = i + 1 < words.size();
    if (same_word(words[i], "redirect") && has_value) {
      if (request.redirect != 0)
        return refusal("ERR A client can only redirect to a single other client");
      const auto id = state::parse_integer(words[++i]);
      if (!id) return refusal(state::errors::not_an_integer);
      request.redirect = static_cast<ClientId>(*id);
      if (*id <= 0 || (services.clients().gives_out(request.redirect) &&
                       services.clients().find(request.redirect) == nullptr))
        return refusal(no_redirect_target_error);
    } else if (same_word(words[i], "prefix") && has_value) {
      request.prefixes.push_back(words[++i]);
    } else if (same_word(words[i], "bcast")) {
      request.broadcast = true;
    } else if (same_word(words[i], "optin")) {
      request.opt_in = true;
    } else if (same_word(words[i], "optout")) {
      request.opt_out = true;
    } else if (same_word(words[i], "noloop")) {
      request.no_loop = true;
    } else {
      return refusal(state::errors::syntax);
    }
  }
  return request;
}

Result<Mode> mode_of(const Request& request, const Tracking::Tracker* before) {
  const auto cannot_switch = [](std::string_view what) {
    return refusal(
        fmt::format("ERR You can't switch {} before disabling tracking for this client, and then "
                    "re-enabling it with a different mode.",
                    what));
  };
  const auto was = [&](Mode mode) { return before != nullptr && before->options.mode == mode; };
  if (!request.broadcast && !request.prefixes.empty())
    return refusal("ERR PREFIX option requires BCAST mode to be enabled");
  if (before != nullptr && was(Mode::broadcast) != request.broadcast)
    return cannot_switch("BCAST mode on/off");
  if (request.broadcast && (request.opt_in || request.opt_out))
    return refusal("ERR OPTIN and OPTOUT are not compatible with BCAST");
  if (request.opt_in && request.opt_out)
    return refusal("ERR You can't specify both OPTIN mode and OPTOUT mode");
  if ((request.opt_in && was(Mode::opt_out)) || (request.opt_out && was(Mode::opt_in)))
    return cannot_switch("OPTIN/OPTOUT mode");
  if (request.broadcast) return Mode::broadcast;
  return request.opt_in ? Mode::opt_in : request.opt_out ? Mode::opt_out : Mode::every_read;
}

template <class Prefixes>
Result<void> check_overlap(std::string_view prefix, const Prefixes& others,
                           std::string_view which) {
  for (std::string_view other : others) {
    if (!prefix.starts_with(other) && !other.starts_with(prefix)) continue;
    return refusal(
        fmt::format("ERR Prefix '{}' overlaps with {} prefix '{}'. Prefixes for a single client "
                    "must not overlap.",
                    prefix, which, other));
  }
  return {};
}

Result<void> add_prefixes(Words added, std::set<std::string>& prefixes) {
  const auto too_long = [](std::string_view prefix) {
    return prefix.size() > Tracking::prefix_bytes_max;
  };
  if (prefixes.size() + added.size() > Tracking::prefixes_max ||
      std::ranges::any_of(added, too_long)) {
    return refusal(fmt::format("ERR a client tracks at most {} prefixes of {} bytes each",
                               Tracking::prefixes_max, Tracking::prefix_bytes_max));
  }
  for (size_t i = 0; i < added.size(); ++i) {
    COTERIE_CHECK(check_overlap(added[i], prefixes, "an existing"));
    COTERIE_CHECK(check_overlap(added[i], added.subspan(i + 1), "another provided"));
  }
  for (std::string_view prefix : added) prefixes.emplace(prefix);
  if (added.empty()) prefixes.emplace();
  return {};
}

const Tracking::Tracker* tracking_of(const LocalCall& call) {
  return call.services.tracking().find(call.client.info().id);
}

// The options that CLIENT TRACKING ON asks for.
Result<TrackingOptions> options_of(const Request& request, const Tracking::Tracker* before) {
  COTERIE_TRY(mode, mode_of(request, before));
  TrackingOptions options{mode, request.no_loop, {request.redirect}, {}};
  if (before != nullptr) options.prefixes = before->options.prefixes;
  if (request.broadcast) COTERIE_CHECK(add_prefixes(request.prefixes, options.prefixes));
  return options;
}

Outcome start_tracking(LocalCall& call, TrackingOptions options) {
  Tracking& tracking = call.services.tracking();
  node::Gateway& gateway = call.services.gateway();
  // In the other modes, a group learns of the interest from the read that is to be tracked.
  const bool broadcasts = options.mode == TrackingOptions::Mode::broadcast;
  const ClientId redirect = options.redirect.id;
  if (redirect == 0 || call.services.clients().gives_out(redirect)) {
    if (redirect != 0)
      call.services.redirects().make_target(*call.services.clients().find(redirect));
    tracking.start(call.client, std::move(options));
    const node::Ticket reports = broadcasts ? gateway.await_reports() : 0;
    if (reports == 0 || call.in_transaction) return call.ok();
    call.client.pipeline().answer_later(reports);
    return Outcome::done;
  }
  const auto start = [&tracking, &gateway, broadcasts, options](Client& client,
                                                                RedirectTarget target) mutable {
    options.redirect = target;
    tracking.start(client, std::move(options));
    const node::Ticket reports = broadcasts ? gateway.await_reports() : 0;
    if (reports == 0) return reply_ok();
    client.pipeline().answer_last_by(reports);
    return Reply();
  };
  call.services.redirects().look_up(call.client, redirect, start);
  return Outcome::done;
}

}  // namespace

Outcome run_client_tracking(LocalCall& call) {
  if (call.client.pipeline().waiting())
    return Outcome::held;  // earlier reads go by the earlier options
  const Result<Request> request = parse_request(call.services, call.words.subspan(3));
  if (!request) return call.refuse(request.error().message);
  if (same_word(call.words[2], "off")) {
    call.services.tracking().stop(call.client);
    return call.ok();
  }
  if (!same_word(call.words[2], "on")) return call.refuse(state::errors::syntax);
  Result<TrackingOptions> options = options_of(*request, tracking_of(call));
  return options ? start_tracking(call, *std::move(options)) : call.refuse(options.error().message);
}

Outcome run_client_caching(LocalCall& call) {
  const Tracking::Tracker* client = tracking_of(call);
  if (client == nullptr) {
    return call.refuse(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  const bool yes = same_word(call.words[2], "yes");
  if (!yes && !same_word(call.words[2], "no")) return call.refuse(state::errors::syntax);
  if (client->options.mode != (yes ? Mode::opt_in : Mode::opt_out)) {
    return call.refuse(
        fmt::format("ERR CLIENT CACHING {} is only valid when tracking is enabled in {} mode.",
                    yes ? "YES" : "NO", yes ? "OPTIN" : "OPTOUT"));
  }
  call.client.info().caching_given = true;
  return call.ok();
}

Outcome run_client_getredir(LocalCall& call) {
  return call.integer(redirection(tracking_of(call)));
}

Outcome run_client_trackinginfo(LocalCall& call) {
  const Tracking::Tracker* client = tracking_of(call);
  const TrackingOptions options = client != nullptr ? client->options : TrackingOptions{};
  const bool given = call.client.info().caching_given;
  const std::pair<std::string_view, bool> flags[] = {
      {client != nullptr ? "on" : "off", true},
      {"bcast", options.mode == Mode::broadcast},
      {"optin", options.mode == Mode::opt_in},
      {"caching-yes", options.mode == Mode::opt_in && given},
      {"optout", options.mode == Mode::opt_out},
      {"caching-no", options.mode == Mode::opt_out && given},
      {"noloop", options.no_loop},
      {"broken_redirect", client != nullptr && client->redirect_broken}};
  call.reply.map(3);
  call.reply.bulk("flags");
  call.reply.set(static_cast<size_t>(
      std::ranges::count_if(flags, [](const auto& flag) { return flag.second; })));
  for (const auto& [name, holds] : flags) {
    if (holds) call.reply.bulk(name);
  }
  reply_field(call.reply, "redirect", redirection(client));
  call.reply.bulk("prefixes");
  call.reply.array(options.prefixes.size());
  for (const std::string& prefix : options.prefixes) call.reply.bulk(prefix);
  return Outcome::done;
}

std::string tracking_flags(const Tracking::Tracker* client) {
  if (client == nullptr) return {};
  return fmt::format("t{}{}", client->redirect_broken ? "R" : "",
                     client->options.mode == Mode::broadcast ? "B" : "");
}

int64_t redirection(const Tracking::Tracker* client) {
  return client == nullptr ? -1 : static_cast<int64_t>(client->options.redirect.id);
}

}  // namespace coterie::server
