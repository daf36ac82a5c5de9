// See cluster_link.h.
#include "coterie/operate/standby/cluster_link.h"

#include <map>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/operate/import/values.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::standby {

namespace {

constexpr Duration retry_pause = milliseconds(100);
constexpr Duration members_interval = seconds(60);

Role role_in(const resp::Value& reply) {
  std::map<std::string, resp::Value> fields;
  for (size_t i = 0; i + 1 < reply.elements.size(); i += 2)
    fields[reply.elements[i].text] = reply.elements[i + 1];
  Role role;
  role.is_empty =
      fields["keys"].integer + fields["libraries"].integer == 0 && fields["source"].text.empty();
  role.time_ms = fields["time-ms"].integer;
  role.keys = static_cast<uint64_t>(fields["keys"].integer);
  role.used_bytes = static_cast<uint64_t>(fields["used-bytes"].integer);
  role.limit_bytes = static_cast<uint64_t>(fields["limit-bytes"].integer);
  if (fields.contains("promotion"))
    role.promotion = state::Promotion::parse(fields["promotion"].text);
  if (!fields.contains("standby-owner")) return role;
  role.primary = fields["source"].text;
  role.owner = fields["standby-owner"].text;
  role.position = state::StandbyPosition::parse(fields["position"].text);
  role.failure = readable(fields["failure"].text, 512);
  return role;
}

}  // namespace

std::unexpected<Error> ClusterLink::named(const Error& error) const {
  return fail(error.fault, fmt::format("{}: {}", name_, error.message));
}

Result<backup::NodeReader*> ClusterLink::connect() {
  if (node_ && source_.now() >= learn_at_) nodes_.learn_members(node_->route, node_->reader);
  if (!node_) {
    Result<backup::ReachedNode> reached = nodes_.connect();
    if (!reached && reached.error().fault == Fault::invalid)
      return named({Fault::refused, "another cluster answers at all of its addresses"});
    if (!reached) {
      const bool is_refused = reached.error().fault == Fault::refused;
      return named({is_refused ? Fault::refused : Fault::timed_out, reached.error().message});
    }
    node_ = *std::move(reached);
  }
  if (source_.now() >= learn_at_) learn_at_ = source_.now() + members_interval;
  return &node_->reader;
}

void ClusterLink::disconnect() {
  if (node_) nodes_.leave(node_->route);
  node_.reset();
}

Result<resp::Value> ClusterLink::ask_once(std::span<const std::string_view> words) {
  COTERIE_TRY(reader, connect());
  Result<resp::Value> reply = reader->ask(words);
  if (reply && !reply->is_error()) return reply;
  Error error = reply ? Error{Fault::refused, readable(reply->text, 400)} : reply.error();
  // A copy of the primary's users can end this connection's login.
  if (importer::is_temporary(error.message) || error.message.starts_with("NOAUTH"))
    error.fault = Fault::timed_out;
  if (error.message.starts_with("IMPORTLOST")) error.fault = Fault::not_found;
  if (error.message.starts_with("OOM")) error.fault = Fault::no_space;
  if (error.message.starts_with("ERR syntax error"))
    error.message = "it runs a version before 0.5: upgrade it";
  if (error.fault == Fault::timed_out || reader->failed()) disconnect();
  return named(error);
}

Result<resp::Value> ClusterLink::with_retries(const std::function<Result<resp::Value>()>& attempt) {
  for (const Instant deadline = source_.now() + patience_;; source_.wait(retry_pause)) {
    Result<resp::Value> reply = attempt();
    if (reply || reply.error().fault != Fault::timed_out || source_.now() >= deadline ||
        source_.stopping())
      return reply;
  }
}

Result<resp::Value> ClusterLink::ask(std::span<const std::string_view> words) {
  return with_retries([&] { return ask_once(words); });
}

Result<importer::InfoFields> ClusterLink::info(std::string_view section) {
  const std::string_view words[] = {"INFO", section};
  COTERIE_TRY(reply, ask_once(words));
  return importer::info_fields(reply.text);
}

Result<size_t> ClusterLink::request_bytes_max() {
  const std::string_view words[] = {"CONFIG", "GET", "client-query-buffer-limit"};
  COTERIE_TRY(reply, ask_once(words));
  uint64_t bytes = 0;
  if (reply.elements.size() == 2 && state::parse_unsigned(reply.elements[1].text, bytes))
    return bytes;
  return named({Fault::corrupt, "it does not tell the size of its largest request"});
}

Result<void> ClusterLink::record_standby(int64_t until_ms) {
  const std::string time = std::to_string(until_ms);
  const std::string_view words[] = {"COTERIE", "BACKUP", "RECORD", "STANDBY", time};
  COTERIE_CHECK(ask_once(words));
  return {};
}

// All three requests must go through one connection.
Result<std::optional<std::string>> ClusterLink::first_staged() {
  const std::string db = std::to_string(state::staged_round_db);
  const std::string_view allow[] = {"COTERIE", "IMPORT", "READ"}, select[] = {"SELECT", db},
                         read[] = {"LINDEX", state::staged_round_key, "0"};
  COTERIE_TRY(reply, with_retries([&]() -> Result<resp::Value> {
                COTERIE_CHECK(ask_once(select));
                // A node of 0.5 hides nothing, and does not know this.
                if (auto allowed = ask_once(allow); !allowed && !is_connected()) return allowed;
                return ask_once(read);
              }));
  return reply.is_null() ? std::nullopt : std::optional(std::move(reply.text));
}

Result<Role> ClusterLink::role() {
  const std::string_view words[] = {"COTERIE", "IMPORT", "STATUS"};
  COTERIE_TRY(reply, ask(words));
  return role_in(reply);
}

Result<Role> ClusterLink::begin(const std::string& primary, std::string_view owner_prefix,
                                std::initializer_list<std::string_view> how) {
  owner_ = fmt::format("{}{:08x}{:08x}", owner_prefix, source_.random(), source_.random());
  step_ = 0;
  take_added();
  std::vector<std::string_view> words{"COTERIE", "IMPORT", "BEGIN", owner_, primary};
  words.insert(words.end(), how);
  COTERIE_TRY(reply, ask(words));
  return role_in(reply);
}

Result<Role> ClusterLink::become_standby_of(const std::string& primary) {
  return begin(primary, "create-", {"STANDBY"});
}

Result<Role> ClusterLink::take_over(const std::string& primary, std::string_view owner_prefix) {
  return begin(primary, owner_prefix, {"FOLLOW"});
}

Result<Role> ClusterLink::stop_for(const std::string& standby, std::string_view owner_prefix,
                                   std::string expected) {
  return begin(standby, owner_prefix, {"STOP", expected});
}

std::vector<backup::NodeReader> ClusterLink::connect_to_all(std::vector<std::string>& silent) {
  std::vector<backup::NodeReader> readers;
  for (const backup::RouteId route : nodes_.routes()) {
    Result<backup::NodeReader> reader = nodes_.open(route);
    const Result<client::NodeView> view =
        reader ? reader->status() : std::unexpected(reader.error());
    if (!view) {
      silent.push_back(nodes_.address_of(route));
    } else if (view->cluster == cluster() && view->role != "witness") {
      readers.push_back(*std::move(reader));
    }
  }
  return readers;
}

void ClusterLink::add(uint8_t db, std::span<const std::string_view> words) {
  added_.push_back(std::to_string(db));
  added_.push_back(std::to_string(words.size()));
  added_.insert(added_.end(), words.begin(), words.end());
  added_bytes_ += importer::request_bytes(words);
}

std::vector<std::string> ClusterLink::take_added() {
  added_bytes_ = 0;
  return std::exchange(added_, {});
}

Result<void> ClusterLink::commit(const state::StandbyPosition& position) {
  const std::vector<std::string> commands = take_added();
  const std::string number = std::to_string(++step_), text = position.text();
  std::vector<std::string_view> words{"COTERIE", "IMPORT", "STEP", owner_, number, text};
  words.insert(words.end(), commands.begin(), commands.end());
  COTERIE_TRY(reply, ask(words));
  if (reply.elements.size() != 2) return named({Fault::corrupt, "its reply is not that of a step"});
  if (reply.elements[0].integer == 0) return {};
  return named({Fault::corrupt, "a command has failed: " + readable(reply.elements[1].text, 512)});
}

Result<void> ClusterLink::end() {
  const std::string_view words[] = {"COTERIE", "IMPORT", "END", owner_};
  COTERIE_CHECK(ask(words));
  return {};
}

}  // namespace coterie::standby
