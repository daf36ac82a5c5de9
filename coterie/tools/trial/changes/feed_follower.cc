// See feed_follower.h.
#include "coterie/tools/trial/changes/feed_follower.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::trial {

namespace {

constexpr int view_attempts = 5;

bool is_refusal(const resp::Value& reply, std::string_view code) {
  return reply.is_error() && reply.text.starts_with(code);
}

uint64_t revision_in(const resp::Value& fields) {
  return std::strtoull(field_named(fields, "revision").c_str(), nullptr, 10);
}

// The second half of an entry's id, also within a position.
uint64_t feed_number_in(const std::string& id) {
  return std::strtoull(id.c_str() + id.rfind('-') + 1, nullptr, 10);
}

}  // namespace

FeedFollower::FeedFollower(ViewJudge& judge, std::string feed, uint64_t seed, Send send)
    : judge_(judge), feed_(std::move(feed)), random_(seed), send_(std::move(send)) {
  prefixes_ = random_.chance(0.7) ? Words{""} : Words{"s", "hash:", "list:1", "volatile:", "json"};
  whole_bytes_ = random_.chance(0.5) ? "0" : std::to_string(random_.between(20, 600));
  max_bytes_ = std::to_string(4'096 << (2 * random_.below(4)));
  judge_.name_feed(feed_, prefixes_);
}

void FeedFollower::report(const std::optional<std::string>& wrong, std::string_view what) {
  if (wrong) judge_.fail(fmt::format("{} of {}: {}", what, feed_, *wrong));
}

void FeedFollower::begin() {
  Words create{"FEED", "CREATE", feed_, "WHOLE", whole_bytes_, "MAXBYTES", max_bytes_};
  for (const std::string& prefix : prefixes_) create.insert(create.end(), {"PREFIX", prefix});
  send_(milliseconds(random_.between(1, 300)), false, create,
        [this](const resp::Value& reply) { reply.is_error() ? begin() : open_view(); });
}

void FeedFollower::open_view() {
  const Words open{"VIEW", "OPEN", "FEED", feed_, "TTL", std::to_string(random_.between(100, 600))};
  send_(milliseconds(random_.between(1, 20)), false, open, [this](const resp::Value& reply) {
    view_ = field_named(reply, "id");
    const ViewJudge::Opened* opened = judge_.find(view_);
    if (opened == nullptr) return open_view();
    expected_ = *opened;
    view_position_ = field_named(reply, "position");
    view_revision_ = revision_in(reply);
    scanned_ = Mirror();
    parts_ = 1 + random_.below(4);
    position_.empty() || random_.chance(0.3) ? scan(0, "0") : read_to_view();
  });
}

void FeedFollower::read_view(const Words& command, int attempts, const Then& then) {
  if (random_.chance(0.1)) {
    return send_(milliseconds(random_.between(0, 150)), false, {"VIEW", "RENEW", view_},
                 [=, this](const resp::Value&) { read_view(command, attempts, then); });
  }
  const bool moves = attempts < view_attempts || random_.chance(0.2);
  send_(short_pause(), moves, command, [=, this](const resp::Value& reply) {
    if (!reply.is_error()) return then(reply);
    const bool has_ended = is_refusal(reply, "NOVIEW");
    if (is_refusal(reply, "ERR") ||
        (has_ended && !judge_.is_sharded() && judge_.find(view_) != nullptr))
      report("it is refused although its lease is running: " + reply.text, "a view");
    if (!has_ended && attempts > 1) return read_view(command, attempts - 1, then);
    if (command[1] == "GET") position_.clear();  // the mirror has half of that key
    close_view();
  });
}

void FeedFollower::take_records(const resp::Value& reply, Mirror& into) {
  for (const resp::Value& record : reply.elements.at(1).elements)
    report(into.add_record(record), "a view");
}

void FeedFollower::scan(uint64_t part, const std::string& cursor) {
  const Words command{"VIEW",
                      "SCAN",
                      view_,
                      cursor,
                      "PART",
                      std::to_string(part),
                      std::to_string(parts_),
                      "COUNT",
                      std::to_string(random_.between(1, 30))};
  read_view(command, view_attempts, [this, part](const resp::Value& reply) {
    take_records(reply, scanned_);
    const std::string& next = reply.elements.at(0).text;
    if (next != "0") return scan(part, next);
    part + 1 < parts_ ? scan(part + 1, "0") : scanned();
  });
}

void FeedFollower::scanned() {
  report(difference_between(scanned_.keys(), expected_.keys), "a view");
  if (!position_.empty()) return read_to_view();
  mirror_ = std::move(scanned_);
  position_ = view_position_;
  revision_ = view_revision_;
  is_inside_transaction_ = false;
  close_view();
}

// Work that was undone leaves a key its old revision. Only the groups of a stream change without a new one.
void FeedFollower::take_entry(const resp::Value& fields) {
  if (!is_inside_transaction_) revision_before_ = revision_;
  const std::string type = field_named(fields, "type");
  const uint64_t revision = revision_in(fields);
  if (!type.empty() && type != "stream" && revision <= revision_before_ && !judge_.is_sharded())
    report("an entry tells of no change: " + readable(resp::describe(fields)), "the stream");
  revision_ = std::max(revision_, revision);
  report(mirror_.apply_entry(fields), "the mirror");
  is_inside_transaction_ = field_named(fields, "end") != "1";
}

bool FeedFollower::take_entries(const resp::Value& reply) {
  if (is_refusal(reply, "OVERTAKEN")) {
    if (judge_.has_entry_at(feed_, position_))
      report("it is told that it was overtaken, but its entries are there", "the reader");
    position_.clear();
  }
  if (is_refusal(reply, "ERR") || is_refusal(reply, "NOFEED")) report(reply.text, "the reader");
  if (reply.elements.size() < 3) return false;
  uint64_t number = feed_number_in(position_);
  for (const resp::Value& entry : reply.elements[2].elements) {
    if (feed_number_in(entry.elements.at(0).text) != ++number)
      report("entries are missing before " + entry.elements[0].text, "the reader");
    take_entry(entry.elements.at(1));
  }
  position_ = reply.elements[0].text;
  if (is_inside_transaction_ && reply.elements[1].integer == 0)
    report("its newest entry does not end a transaction", "the stream");
  if (mirror_.was_reset()) position_.clear();
  return !position_.empty();
}

void FeedFollower::read_to_view() {
  if (position_ == view_position_) return fetch_unknown();
  send_(short_pause(), random_.chance(0.1),
        {"FEED", "READ", feed_, position_, "UNTIL", view_position_},
        [this](const resp::Value& reply) { take_entries(reply) ? read_to_view() : close_view(); });
}

void FeedFollower::fetch_unknown() {
  if (mirror_.unknown().empty()) return compare();
  const std::string key = *mirror_.unknown().begin();
  mirror_.begin_fetch(key);
  fetch(key, "0");
}

void FeedFollower::fetch(const std::string& key, const std::string& cursor) {
  read_view({"VIEW", "GET", view_, key, cursor}, view_attempts,
            [this, key](const resp::Value& reply) {
              take_records(reply, mirror_);
              const std::string& next = reply.elements.at(0).text;
              next == "0" ? fetch_unknown() : fetch(key, next);
            });
}

void FeedFollower::compare() {
  if (is_inside_transaction_) report("its position is inside a transaction", "a view");
  if (!expected_.has_backlog) {
    report(difference_between(mirror_.keys(), expected_.keys), "the mirror");
    ++judge_.comparisons;
  }
  close_view();
}

// Now and then it leaves the view to expire, or moves the limit at which nodes drop their copies.
void FeedFollower::close_view() {
  Words command{"VIEW", "CLOSE", view_};
  if (random_.chance(0.15))
    command = {"CONFIG", "SET", "view-memory", random_.chance(0.3) ? "20000" : "0"};
  send_(short_pause(), false, command,
        [this](const resp::Value&) { follow(random_.between(0, 6)); });
}

void FeedFollower::follow(int64_t reads) {
  if (reads == 0 || position_.empty()) return open_view();
  Words command{"FEED", "READ", feed_, position_, "COUNT", std::to_string(random_.between(1, 40))};
  if (random_.chance(0.5)) command.insert(command.end(), {"BLOCK", "50"});
  const Duration pause = random_.chance(0.02) ? milliseconds(300) : short_pause();
  send_(pause, false, command, [this, reads](const resp::Value& reply) {
    take_entries(reply);
    follow(reads - 1);
  });
}

}  // namespace coterie::trial
