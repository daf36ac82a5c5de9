// See node_reader.h.
#include "coterie/operate/backup/node_reader.h"

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/command.h"
#include "coterie/operate/backup/part.h"

namespace coterie::backup {

namespace {

// Longer than a node waits for a majority, so that it can say that it has none.
constexpr Duration piece_patience = seconds(30);
constexpr Duration status_patience = seconds(10);

// Any error in reply to AUTH counts as a refusal, also that of a node that is loading or full.
bool may_connect_later(const Error& error, const client::RedisUrl& node) {
  if (error.fault == Fault::io || error.fault == Fault::outcome_unknown) return true;
  const std::string named = node.address() + ": ";
  if (!error.message.starts_with(named)) return false;
  const resp::Value reply{resp::Value::Kind::error, 0, error.message.substr(named.size()), {}};
  return client::outcome_of(reply) == guard::Outcome::failed;
}

}  // namespace

Result<NodeReader> NodeReader::connect(Source& source, const client::RedisUrl& node) {
  auto link = source.connect(node);
  if (link) return NodeReader(*std::move(link), node.address());
  return fail(may_connect_later(link.error(), node) ? Fault::timed_out : link.error().fault,
              link.error().message);
}

std::unexpected<Error> NodeReader::failure(Fault fault, std::string_view why) {
  failed_ = failed_ || fault == Fault::timed_out;
  return fail(fault, fmt::format("{}: {}", address_, why));
}

Result<void> NodeReader::send(const std::vector<std::string_view>& words) {
  const Result<void> sent = link_->send(words);
  if (!sent) return failure(Fault::timed_out, sent.error().message);
  return {};
}

Result<resp::Value> NodeReader::any_reply(Duration patience) {
  Result<resp::Value> value = link_->receive(patience);
  if (!value) {
    failed_ = true;
    if (value.error().fault == Fault::corrupt) {
      return failure(
          Fault::refused,
          fmt::format(
              "it does not speak the protocol of Redis ({}): --url must name the port for clients",
              value.error().message));
    }
    // TLS refuses a client's certificate only after the handshake.
    const bool is_refused = value.error().fault == Fault::refused;
    return failure(is_refused ? Fault::refused : Fault::timed_out, value.error().message);
  }
  return value;
}

Result<resp::Value> NodeReader::unless_error(resp::Value value) {
  if (!value.is_error()) return value;
  const std::string text = readable(value.text);
  if (text.starts_with(node::no_log_error))
    return failure(Fault::not_found, text.substr(text.find(' ') + 1));
  if (text.starts_with("ERR unknown"))
    return failure(Fault::refused,
                   "this server cannot be backed up: it must run Coterie, in a version that has "
                   "`coterie backup`");
  const bool refused = text.starts_with("NOPERM") || text.starts_with("NOAUTH") ||
                       text.starts_with("DENIED") || text.find("feature level") != text.npos ||
                       (text.starts_with("ERR") && text.find("sharded cluster") != text.npos);
  return failure(refused ? Fault::refused : Fault::timed_out, text);
}

Result<client::NodeView> NodeReader::status() {
  COTERIE_CHECK(send({std::string_view("COTERIE"), "STATUS"}));
  COTERIE_TRY(any, any_reply(status_patience));
  // A node closes the connection after it has said that it takes no client from there.
  failed_ = failed_ || client::is_error_with(any, "DENIED");
  COTERIE_TRY(value, unless_error(std::move(any)));
  return client::parse_view(value.text);
}

Result<void> NodeReader::announce_continuous() {
  COTERIE_CHECK(send({"COTERIE", "BACKUP", "CONTINUOUS"}));
  COTERIE_CHECK(any_reply(piece_patience));
  return {};
}

Result<NodeProtection> NodeReader::protection() {
  COTERIE_CHECK(send({"COTERIE", "BACKUP", "PROTECTION"}));
  COTERIE_TRY(any, any_reply(piece_patience));
  if (any.is_error() && any.text.starts_with("ERR syntax")) return NodeProtection();
  COTERIE_TRY(value, unless_error(std::move(any)));
  return NodeProtection{(value.integer & 1) != 0, static_cast<uint32_t>(value.integer / 2)};
}

Result<resp::Value> NodeReader::ask(std::span<const std::string_view> words) {
  COTERIE_CHECK(send({words.begin(), words.end()}));
  return any_reply(piece_patience);
}

Result<void> NodeReader::ask_next() { return send({"COTERIE", "BACKUP", "NEXT"}); }

Result<Piece> NodeReader::receive() {
  COTERIE_TRY(any, any_reply(piece_patience));
  return piece_in(std::move(any));
}

Result<Piece> NodeReader::piece_in(resp::Value reply) {
  COTERIE_TRY(value, unless_error(std::move(reply)));
  if (value.elements.size() == 2 && value.elements[1].text.size() <= frame_bytes_max) {
    if (auto about = from_wire<node::BackupPiece>(Payload::copy_of(value.elements[0].text)))
      return Piece{*std::move(about), std::move(value.elements[1].text)};
  }
  return failure(Fault::timed_out, "its reply is no piece of a backup");
}

Result<Piece> NodeReader::snapshot(const std::vector<GroupId>& left_out) {
  std::vector<std::string> words{"COTERIE", "BACKUP", "SNAPSHOT"};
  if (!left_out.empty()) words.emplace_back("WITHOUT");
  for (const GroupId group : left_out) words.push_back(std::to_string(group.value));
  COTERIE_CHECK(send(std::vector<std::string_view>(words.begin(), words.end())));
  return receive();
}

Result<Piece> NodeReader::point(bool is_new) {
  std::vector<std::string_view> words{"COTERIE", "BACKUP", "POINT"};
  if (is_new) words.emplace_back("NEW");
  COTERIE_CHECK(send(words));
  return receive();
}

Result<Piece> NodeReader::group_log(GroupId group, Index first, Index last) {
  COTERIE_CHECK(ask_group_log(group, first, last));
  return receive_group_log();
}

Result<void> NodeReader::ask_group_log(GroupId group, Index first, Index last) {
  return send({"COTERIE", "BACKUP", "GROUPLOG", std::to_string(group.value),
               std::to_string(first.value), std::to_string(last.value)});
}

// Trouble with one group is no reason to leave the node.
Result<Piece> NodeReader::receive_group_log() {
  COTERIE_TRY(any, any_reply(piece_patience));
  if (!client::is_error_with(any, "TRYAGAIN")) return piece_in(std::move(any));
  return fail(Fault::timed_out, fmt::format("{}: {}", address_, readable(any.text)));
}

Result<Piece> NodeReader::log(Index first) {
  COTERIE_CHECK(send({"COTERIE", "BACKUP", "LOG", std::to_string(first.value)}));
  return receive();
}

Result<Piece> NodeReader::next() {
  COTERIE_CHECK(ask_next());
  return receive();
}

Result<void> NodeReader::record(bool verified, int64_t until_ms) {
  COTERIE_CHECK(send(
      {"COTERIE", "BACKUP", "RECORD", verified ? "VERIFIED" : "TAKEN", std::to_string(until_ms)}));
  COTERIE_TRY(any, any_reply(piece_patience));
  COTERIE_CHECK(unless_error(std::move(any)));
  return {};
}

Result<void> each_entry(std::string_view bytes,
                        const std::function<Result<bool>(const Entry&)>& visit) {
  for (Payload rest = Payload::copy_of(bytes); !rest.empty();) {
    COTERIE_TRY(entry, Entry::from_bytes(rest));
    rest = rest.slice(entry.bytes.size(), rest.size() - entry.bytes.size());
    COTERIE_TRY(more, visit(entry));
    if (!more) break;
  }
  return {};
}

}  // namespace coterie::backup
