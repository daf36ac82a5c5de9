// See redirects.h. The questions are described in docs/formats/frame.md.
#include "coterie/server/connection/pubsub/redirects.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/resp/value.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

constexpr Duration redirect_timeout = seconds(1), redirect_retry_interval = milliseconds(500);
constexpr std::string_view invalidate_all = "_\r\n";

// The node that gives out the client's id answers with a number, the others with null.
std::optional<int64_t> number_among(const std::vector<Payload>& answers) {
  for (const Payload& answer : answers) {
    const std::string_view text = answer.view();
    if (text.starts_with(':')) return state::parse_integer(text.substr(1, text.find('\r') - 1));
  }
  return std::nullopt;
}

Reply no_answer_error(ClientId id) {
  return reply_error(
      fmt::format("TRYAGAIN client ID {} belongs to another node, which does not answer", id));
}

bool may_hear_of_list(const ClientInfo& receiver, const Reply& keys) {
  if (may_hear_of_all_keys(receiver)) return true;
  resp::ReplyParser parser;
  parser.feed(keys.view());
  const auto list = parser.next();
  return list && *list && std::ranges::all_of((*list)->elements, [&](const resp::Value& key) {
           return may_hear_of(receiver, key.text);
         });
}

// Faces bytes from a peer.
void deliver_lists(Client& receiver, std::string_view lists) {
  resp::ReplyParser parser;
  parser.feed(lists);
  for (auto list = parser.next(); list && *list; list = parser.next()) {
    ReplyBuilder keys;
    if ((*list)->is_null()) {
      keys.null();
    } else {
      keys.array((*list)->elements.size());
    }
    for (const resp::Value& key : (*list)->elements) keys.bulk(key.text);
    send_invalidation(receiver, keys.take(), true);
  }
}

}  // namespace

void Redirects::look_up(Client& client, ClientId id, Found found) {
  const node::Ticket ticket = context_.administration().ask_others(
      {"redirect-target", std::to_string(id)}, redirect_timeout);
  if (ticket == 0) return client.pipeline().answer(no_answer_error(id));
  look_ups_.emplace(
      ticket, LookUp{client.info().id, client.pipeline().answer_later(), id, std::move(found)});
}

void Redirects::end_look_up(const LookUp& look_up, std::optional<int64_t> token) {
  Client* client = clients_.find(look_up.client);
  if (client == nullptr) return;
  Reply reply = !token       ? no_answer_error(look_up.target)
                : *token > 0 ? look_up.found(*client, {look_up.target, *token})
                             : reply_error(no_redirect_target_error);
  if (reply.empty()) return;  // `found` has left it to a request
  client->on_answer(look_up.sequence, std::move(reply));
}

void Redirects::send(RedirectTarget target, const Reply& keys) {
  std::string& waiting = deliveries_[target].waiting;
  if (waiting == invalidate_all) return;  // it arrives after this change, too
  if (keys.view() == invalidate_all || waiting.size() + keys.size() > waiting_bytes_max) {
    waiting = invalidate_all;
  } else {
    waiting += keys.view();
  }
  context_.want_turn();
}

void Redirects::start_deliveries() {
  std::vector<RedirectTarget> unreachable;
  for (auto& [target, delivery] : deliveries_) {
    if (delivery.ticket != 0 || context_.now().monotonic < delivery.retry_at) continue;
    delivery.ticket = context_.administration().ask_others(
        {"invalidate", std::to_string(target.id), std::to_string(target.token),
         std::exchange(delivery.waiting, {})},
        redirect_timeout);
    if (delivery.ticket == 0) {
      unreachable.push_back(target);
    } else {
      under_way_[delivery.ticket] = target;
    }
  }
  for (const RedirectTarget& target : unreachable) end_delivery(target, std::nullopt);
}

void Redirects::end_delivery(RedirectTarget target, std::optional<int64_t> delivered) {
  Delivery& delivery = deliveries_.at(target);
  delivery.ticket = 0;
  delivery.failures = delivered ? 0 : delivery.failures + 1;
  if (!delivered && delivery.failures < attempts_max) {
    delivery.waiting = invalidate_all;
    delivery.retry_at = context_.now().monotonic + redirect_retry_interval;
  } else if (delivered == 1 && !delivery.waiting.empty()) {
    context_.want_turn();
  } else {
    deliveries_.erase(target);
    if (delivered != 1) lost_(target, delivered.has_value());
  }
}

bool Redirects::on_answers(node::Ticket ticket, const std::vector<Payload>& answers) {
  if (const auto look_up = look_ups_.extract(ticket)) {
    end_look_up(look_up.mapped(), number_among(answers));
    return true;
  }
  const auto delivery = under_way_.extract(ticket);
  if (delivery) end_delivery(delivery.mapped(), number_among(answers));
  return !delivery.empty();
}

std::optional<Payload> Redirects::on_question(const std::vector<std::string>& words) {
  const bool looks_up = words.size() == 2 && words[0] == "redirect-target";
  if (!looks_up && (words.size() != 4 || words[0] != "invalidate")) return std::nullopt;
  const auto id = static_cast<ClientId>(state::parse_integer(words[1]).value_or(0));
  if (!clients_.gives_out(id)) return Payload::copy_of("_\r\n");
  Client* target = clients_.find(id);
  if (target == nullptr || target->closed()) return reply_integer(0);
  if (looks_up) return reply_integer(make_target(*target));
  const int64_t token = target->info().redirect_token;
  if (token == 0 || state::parse_integer(words[2]) != token) return reply_integer(0);
  deliver_lists(*target, words[3]);
  return reply_integer(1);
}

int64_t Redirects::make_target(Client& target) const {
  int64_t& token = target.info().redirect_token;
  if (token == 0) token = std::max<int64_t>(context_.now().wall.ms, 1);
  return token;
}

void send_invalidation(Client& receiver, const Reply& changed, bool redirected) {
  // A receiver that may not learn the names is told to drop everything.
  const Reply keys =
      !redirected || may_hear_of_list(receiver.info(), changed) ? changed : all_keys();
  ReplyBuilder message(keys.size() + 64);
  if (receiver.info().protocol == resp::Protocol::resp3) {
    message.push(2);
    message.bulk("invalidate");
    message.raw(keys.view());
    receiver.deliver(message.take());
  } else if (redirected && receiver.subscriptions().any()) {
    message.push(3);
    message.bulk("message");
    message.bulk("__redis__:invalidate");
    message.raw(keys.view());
    receiver.deliver(resp::convert(message.take(), resp::Protocol::resp2));
  }
}

Reply all_keys() {
  ReplyBuilder out;
  out.null();
  return out.take();
}

}  // namespace coterie::server
