// See view.h.
#include "coterie/client/changes/view.h"

#include <algorithm>
#include <mutex>

#include <unistd.h>

#include "coterie/client/recipes/lease.h"

namespace coterie::changes {

namespace {

constexpr Duration close_time_max = seconds(2);
// A node that is restarting may get its copy again from its log, and a proxy may choose another node.
constexpr Duration search_time = seconds(3);
constexpr Duration search_reply_timeout = seconds(5);

Result<ViewInfo> view_info_in(const resp::Value& reply) {
  ViewInfo info;
  for (size_t i = 0; i + 1 < reply.elements.size(); i += 2) {
    const std::string& name = reply.elements[i].text;
    const resp::Value& field = reply.elements[i + 1];
    if (name == "id") info.id = field.text;
    if (name == "revision") info.revision = static_cast<uint64_t>(field.integer);
    if (name == "time") info.time_ms = field.integer;
    if (name == "ttl") info.ttl = milliseconds(std::clamp<int64_t>(field.integer, 0, INT32_MAX));
    if (name == "position") info.position = field.text;
    if (name == "detailed") info.is_detailed = field.integer != 0;
  }
  if (info.id.empty() || info.ttl.ns <= 0)
    return unexpected_reply("the description of a view", reply);
  return info;
}

bool is_view_lost(const resp::Value& reply) { return client::is_error_with(reply, "VIEWLOST "); }

bool cannot_serve(const resp::Value& reply) { return !guard::is_answer(client::outcome_of(reply)); }

// A user who may only read cannot use ONCE. Then a repetition may open a second view, which expires.
Result<resp::Value> send_opening(const client::Client& client, const client::Command& command,
                                 const client::Limit& limit) {
  const client::Limit bounded = client.with_deadline(limit);
  Result<resp::Value> reply = client.write(command, bounded);
  if (!reply || !client::is_error_with(*reply, "NOPERM ")) return reply;
  COTERIE_TRY(answer, client.ask(command, {*bounded.deadline - client::now(), search_reply_timeout,
                                           cannot_serve, limit.stop}));
  return std::move(answer.value);
}

}  // namespace

struct View::Shared {
  Shared(client::Client its_client, ViewInfo its_info, size_t bytes_max)
      : client(std::move(its_client)), info(std::move(its_info)), record_bytes_max(bytes_max) {}

  // The first renewal comes a third of the ttl after `renewed`. Like CLOSE it may be repeated, and so is
  // sent as a read.
  void keep_alive(Instant renewed) {
    lease = recipes::Lease(info.ttl, renewed,
                           [by = client, id = info.id](const client::Limit& limit) -> Result<void> {
                             COTERIE_CHECK(answer_of(by.read({"VIEW", "RENEW", id}, limit)));
                             return {};
                           });
  }

  void stop_renewing() {
    const std::lock_guard lock(mutex);
    is_wanted = false;
    lease.end();
  }

  // The holder of a lease gives it up before the cluster does, so the view may have survived.
  void note_alive() {
    const std::lock_guard lock(mutex);
    if (is_wanted && !lease.valid()) keep_alive(client::now() - info.ttl / 3);
  }

  Result<resp::Value> read(const client::Command& command, const client::Limit& limit) {
    const client::Limit bounded = client.with_deadline(limit);
    Result<resp::Value> reply = client.read(command, bounded);
    if (reply && is_view_lost(*reply)) reply = search_copy(command, bounded, *std::move(reply));
    if (reply && !reply->is_error()) note_alive();
    return answer_of(std::move(reply));
  }

  Result<resp::Value> search_copy(const client::Command& command, const client::Limit& limit,
                                  resp::Value lost) const {
    bool is_undecided = false;  // a node that may have a copy cannot serve reads at the moment
    const auto passes_on = [&](const resp::Value& reply) {
      is_undecided |= cannot_serve(reply);
      return cannot_serve(reply) || is_view_lost(reply);
    };
    do {
      is_undecided = false;
      Result<client::NodeReply> answer =
          client.ask(command, {std::min(search_time, *limit.deadline - client::now()),
                               search_reply_timeout, passes_on, limit.stop});
      if (answer && !passes_on(answer->value)) return std::move(answer->value);
      if (limit.stop.stop_requested()) return fail(Fault::timed_out, "the call was cancelled");
      if (!answer && answer.error().fault == Fault::refused) return std::unexpected(answer.error());
      is_undecided |= !answer;
    } while (is_undecided && client::now() < *limit.deadline);
    lost.text = "VIEWLOST no node that answers has a copy of the view: open a new one (" +
                lost.text.substr(lost.text.find(' ') + 1) + ")";
    return lost;
  }

  const client::Client client;
  const ViewInfo info;
  const size_t record_bytes_max;
  const pid_t process = ::getpid();
  std::mutex mutex;  // of the following
  recipes::Lease lease;
  bool is_wanted = true;
};

Result<View> View::open(const client::Client& client, const ViewOptions& options,
                        const client::Limit& limit) {
  client::Command command{"VIEW", "OPEN", "TTL", std::to_string(options.ttl.ms())};
  for (const std::string& prefix : options.prefixes)
    command.insert(command.end(), {"PREFIX", prefix});
  if (!options.feed.empty()) command.insert(command.end(), {"FEED", options.feed});
  const Instant sent = client::now();
  COTERIE_TRY(reply, answer_of(send_opening(client, command, limit)));
  COTERIE_TRY(info, view_info_in(reply));
  auto shared = std::make_shared<Shared>(client, std::move(info), options.record_bytes_max);
  shared->keep_alive(sent);
  return View(std::move(shared), true);
}

Result<View> View::attach(const client::Client& client, const std::string& id,
                          const client::Limit& limit, size_t record_bytes_max) {
  COTERIE_TRY(reply, answer_of(client.read({"VIEW", "INFO", id}, limit)));
  COTERIE_TRY(info, view_info_in(reply));
  auto shared = std::make_shared<Shared>(client, std::move(info), record_bytes_max);
  shared->note_alive();
  return View(std::move(shared), false);
}

View& View::operator=(View&& other) noexcept {
  if (this == &other) return *this;
  end();
  shared_ = std::move(other.shared_);
  closes_ = other.closes_;
  return *this;
}

View::~View() { end(); }

// A child of fork() must not close its parent's view.
void View::end() {
  if (!shared_ || shared_->process != ::getpid()) return;
  if (closes_) static_cast<void>(close(client::Limit::in(close_time_max)));
  detach();
}

const ViewInfo& View::info() const { return shared_->info; }

Result<void> View::close(const client::Limit& limit) {
  detach();
  COTERIE_CHECK(answer_of(shared_->client.read({"VIEW", "CLOSE", info().id}, limit)));
  return {};
}

void View::detach() {
  closes_ = false;
  shared_->stop_renewing();
}

Scanner View::scan(Part part, uint32_t count) const {
  return Scanner(shared_,
                 {"VIEW", "SCAN", info().id, "0", "PART", std::to_string(part.index),
                  std::to_string(part.count), "COUNT", std::to_string(count)},
                 3);
}

Result<std::optional<Record>> View::get(const std::string& key, const client::Limit& limit) const {
  Scanner pieces(shared_, {"VIEW", "GET", info().id, key, "0"}, 4);
  while (!pieces.is_done()) {
    COTERIE_TRY(records, pieces.next(limit));
    if (!records.empty()) return std::move(records[0]);
  }
  return std::nullopt;
}

Result<std::optional<std::string>> View::dump(const std::string& key,
                                              const client::Limit& limit) const {
  COTERIE_TRY(reply, shared_->read({"VIEW", "GET", info().id, key, "DUMP"}, limit));
  if (reply.is_null()) return std::nullopt;
  return std::move(reply.text);
}

Scanner::Scanner(std::shared_ptr<View::Shared> view, client::Command command, size_t cursor_at)
    : view_(std::move(view)),
      command_(std::move(command)),
      cursor_at_(cursor_at),
      joiner_(view_->record_bytes_max) {}

Result<std::vector<Record>> Scanner::next(const client::Limit& limit) {
  std::vector<Record> records;
  if (is_done_) return records;
  COTERIE_TRY(reply, view_->read(command_, limit));
  if (reply.elements.size() < 2 || reply.elements[0].text.empty())
    return unexpected_reply("a cursor and records", reply);
  records.reserve(reply.elements[1].elements.size());
  for (resp::Value& fields : reply.elements[1].elements) {
    COTERIE_TRY(piece, decode_fields(std::move(fields)));
    COTERIE_CHECK(joiner_.add(std::move(piece), records));
  }
  const bool is_last = reply.elements[0].text == "0";
  if (is_last && joiner_.is_inside_record())
    return fail(Fault::corrupt, "the scan of a view has ended inside a large value");
  command_[cursor_at_] = std::move(reply.elements[0].text);
  is_done_ = is_last;
  return records;
}

}  // namespace coterie::changes
