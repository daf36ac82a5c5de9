// See feed_source.h.
#include "coterie/data/pipe/feed_source.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <unordered_set>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/losses.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/changes/feed_reader.h"
#include "coterie/client/changes/view.h"
#include "coterie/data/pipe/json_parts.h"

namespace coterie::pipe {

namespace {

constexpr Duration backfill_view_ttl = seconds(300);  // the time that a restart may take
constexpr Duration fetch_view_ttl = seconds(15);
constexpr Duration view_close_time = seconds(2);
constexpr size_t fetched_bytes_max = size_t{4} << 20;
constexpr const char* position_without_feed = "none";

// Cursors and the feed's positions are opaque, and known only at the ends of replies. Any place in between is
// a number of records after such an end.
struct FeedPlace {
  std::string feed = {};    // during a backfill: the position of the view
  std::string view = {};    // empty: the backfill is done
  std::string cursor = {};  // of the view
  uint64_t skip = 0;
  bool is_detailed = false;  // so was the view of the backfill; only noted if groups are wanted
};

std::string encode_place(const FeedPlace& place) {
  std::string json;
  append_json_bytes(json += R"({"feed":)", place.feed);
  if (!place.view.empty()) {
    append_json_bytes(json += R"(,"view":)", place.view);
    append_json_bytes(json += R"(,"cursor":)", place.cursor);
  }
  if (place.is_detailed) json += R"(,"detailed":true)";
  return json + fmt::format(R"(,"skip":{}}})", place.skip);
}

Result<FeedPlace> decode_place(const std::string& position) {
  const auto members = members_of(position).value_or(std::vector<JsonMember>());
  const auto text = [&](std::string_view name) { return text_of(member_named(members, name)); };
  const auto skip = number_of<uint64_t>(member_named(members, "skip"));
  if (skip && !text("feed").empty())
    return FeedPlace{text("feed"), text("view"), text("cursor"), *skip,
                     member_named(members, "detailed") == "true"};
  return fail(
      Fault::corrupt,
      fmt::format("'{}' is no position in a feed: start over with --restart", readable(position)));
}

bool omits_something(const changes::Change& change) {
  return std::ranges::count(change.other_fields, "omits", &changes::Element::name) > 0;
}

// The error concerns one key: its dump is too large, or a node of an earlier version makes none.
bool refuses_dump(const Error& error) {
  return error.fault == Fault::refused && error.message.starts_with("ERR ");
}

// The view of a fetch is not part of the position, so reading again opens another.
Result<void> retried_without_view(Result<void> fetched) {
  if (fetched || !changes::is_view_gone(fetched.error())) return fetched;
  return fail(Fault::timed_out, fetched.error().message);
}

class FeedSource final : public Source {
 public:
  FeedSource(client::Client client, FeedSourceOptions options, ReadingOptions reading)
      : client_(std::move(client)), options_(std::move(options)), reading_(std::move(reading)) {}

  Result<void> seek(const std::string& position) override {
    FeedPlace place;
    if (!position.empty()) {
      COTERIE_TRY(decoded, decode_place(position));
      place = std::move(decoded);
    }
    if (view_ && view_->info().id != place.view) close_view();
    go_to(std::move(place));
    lossy_.clear();
    lacks_details_ = wants_details() && !place_.is_detailed;
    if (is_snapshot() || (position.empty() && !options_.prefixes.empty())) return {};
    // A missing feed is not created again here: with a wrong --url, that would empty the mirror.
    const Result<changes::FeedInfo> info = changes::feed_info(client_, options_.feed, limit());
    if (!info) return explained(info.error());
    if (options_.feed_bytes && *options_.feed_bytes != info->max_bytes) {
      COTERIE_CHECK(changes::create_feed(client_, options_.feed,
                                         {info->prefixes, options_.feed_bytes}, limit()));
    }
    return {};
  }

  Result<Batch> read(Duration wait) override {
    batch_ = {};
    batch_bytes_ = 0;
    if (const Result<void> filled = fill(wait); !filled)
      COTERIE_CHECK(recover_from(filled.error()));
    FeedPlace place = place_;
    place.skip += unskipped_;
    batch_.position = encode_place(place);
    return std::move(batch_);
  }

  void committed(const std::string& position) override {
    if (view_ && !position.empty() && !is_backfill_position(position) && place_.view.empty())
      close_view();
  }

 private:
  client::Limit limit() const { return {.stop = reading_.stop}; }
  bool is_snapshot() const { return options_.feed.empty(); }
  bool wants_details() const { return options_.groups != Groups::unwanted; }

  Result<void> fill(Duration wait) {
    if (std::exchange(lacks_details_, false)) {
      COTERIE_TRY(has_details, ask_for_details());
      if (has_details && !place_.feed.empty())
        return backfill_again("the copy may lack consumer groups and the deadlines of fields");
    }
    if (place_.feed.empty()) return begin_backfill();
    return place_.view.empty() ? follow(wait) : backfill();
  }

  // With a view, because a restricted user may not send INFO.
  Result<bool> ask_for_details() const {
    const changes::ViewOptions options{.prefixes = options_.prefixes,
                                       .feed = options_.prefixes.empty() ? options_.feed : "",
                                       .ttl = fetch_view_ttl};
    COTERIE_TRY(view, changes::View::open(client_, options, limit()));
    if (view.info().is_detailed || options_.accepts_loss) return view.info().is_detailed;
    return fail(Fault::refused,
                refusal_of_loss("the source is below feature level 19. Upgrade it, or the copy "
                                "lacks consumer groups and the deadlines of fields"));
  }

  std::unexpected<Error> explained(const Error& error) const {
    if (!changes::is_no_feed(error)) return std::unexpected(error);
    const char* advice = options_.prefixes.empty()
                             ? "Check --url, or create the feed with FEED CREATE"
                             : "Check --url: a pipe from a second cluster needs a --name, table or "
                               "folder of its own. If the feed was dropped, start over with "
                               "--restart, which removes from a mirror what this cluster lacks";
    return fail(Fault::not_found,
                fmt::format("the cluster has no feed '{}'. {}", readable(options_.feed), advice));
  }

  void go_to(FeedPlace place) {
    place_ = std::move(place);
    unskipped_ = std::exchange(place_.skip, 0);
    unread_.clear();
    after_unread_.reset();
    scanner_.reset();
    fetch_view_.reset();
    reader_.emplace(client_, options_.feed, place_.feed);
    until_.clear();
    is_between_transactions_ = true;
  }

  void close_view() {
    static_cast<void>(view_->close(client::Limit::in(view_close_time)));
    view_.reset();
  }

  Result<void> create_feed() const {
    const Result<std::string> created = changes::create_feed(
        client_, options_.feed, {options_.prefixes, options_.feed_bytes}, limit());
    if (created) return {};
    Error error = created.error();
    if (error.message.find(" feeds") != std::string::npos)
      error.message +=
          ". --snapshot copies without a feed, and FEED LIST shows those that earlier pipes have "
          "left";
    return std::unexpected(std::move(error));
  }

  Result<void> begin_backfill() {
    changes::ViewOptions view{.feed = options_.feed, .ttl = backfill_view_ttl};
    if (is_snapshot()) {
      view.prefixes = options_.prefixes;
    } else if (place_.feed.empty() && !options_.prefixes.empty()) {
      COTERIE_CHECK(create_feed());
    }
    if (view_) close_view();
    COTERIE_TRY(opened, changes::View::open(client_, view, limit()));
    // Unlike the view that was opened, an attached one outlives this process.
    COTERIE_TRY(attached,
                changes::View::attach(client_, opened.info().id, limit(), record_bytes_max));
    go_to({.feed = is_snapshot() ? position_without_feed : opened.info().position,
           .view = opened.info().id,
           .cursor = "0",
           .is_detailed = wants_details() && opened.info().is_detailed});
    opened.detach();
    view_ = std::move(attached);
    batch_ = {.records = {{.op = Op::mark}}, .backfills = true};
    return {};
  }

  // What the batch has so far is dropped, because the backfill replaces it.
  Result<void> recover_from(const Error& error) {
    const bool has_lost_view = changes::is_view_gone(error) && !place_.view.empty();
    if (!has_lost_view && !changes::is_overtaken(error)) return explained(error);
    const bool is_harmless = has_lost_view && place_.cursor == "0" && place_.skip + unskipped_ == 0;
    return backfill_again(
        has_lost_view
            ? "the view of the unfinished backfill has expired or was lost"
            : "the feed has dropped changes that the pipe had not read (--feed-size keeps "
              "more), or the cluster was restored",
        is_harmless);
  }

  Result<void> backfill_again(std::string_view cause, bool is_harmless = false) {
    if (!reading_.accepts_gaps && !is_harmless) {
      return fail(
          Fault::refused,
          fmt::format("{}, so the log would have a gap. With --accept-gaps, the pipe appends a "
                      "flush and a new backfill",
                      cause));
    }
    reading_.say(fmt::format("{}: backfilling again", cause));
    const Result<void> begun = begin_backfill();
    if (!begun && changes::is_view_gone(begun.error()))
      return fail(Fault::timed_out, begun.error().message);
    return begun ? begun : explained(begun.error());
  }

  Result<void> backfill() {
    batch_.backfills = true;
    if (!view_) {
      COTERIE_TRY(attached, changes::View::attach(client_, place_.view, limit(), record_bytes_max));
      view_ = std::move(attached);
    }
    if (!scanner_) {
      scanner_ = view_->scan();
      scanner_->resume_at(place_.cursor);
    }
    while (!is_full(1)) {
      if (!unread_.empty()) {
        if (unskipped_ == 0) COTERIE_CHECK(add(unread_.front(), view_));
        pop();
      } else if (scanner_->is_done()) {
        go_to({.feed = place_.feed, .is_detailed = place_.is_detailed});
        batch_.records.push_back({.op = Op::sweep});
        break;
      } else {
        COTERIE_TRY(records, scanner_->next(limit()));
        queue(std::move(records), scanner_->cursor());
      }
    }
    return {};
  }

  Result<void> follow(Duration wait) {
    if (is_snapshot()) {
      batch_.caught_up = batch_.is_last = true;
      return {};
    }
    if (reading_.once && until_.empty()) {
      COTERIE_TRY(info, changes::feed_info(client_, options_.feed, limit()));
      until_ = std::move(info.position);
    }
    for (bool has_read = false; !is_full(1) && !(is_full(2) && is_consistent());) {
      if (unread_.empty()) {
        if (has_read && behind_ == 0 && until_.empty()) break;
        COTERIE_TRY(has_more, read_feed(has_read || batch_bytes_ > 0 ? Duration() : wait));
        has_read = true;
        if (!has_more) break;
      } else if (unskipped_ == 0 && unread_.front().op == changes::Op::reset) {
        if (!batch_.records.empty()) break;
        return backfill_again("SWAPDB has replaced all keys");
      } else {
        if (unskipped_ == 0) COTERIE_CHECK(take_change(unread_.front()));
        pop();
      }
    }
    const uint64_t entries = behind_ + unread_.size();
    batch_.ends_transaction = is_consistent();
    batch_.caught_up = batch_.is_last || (entries == 0 && batch_.ends_transaction);
    batch_.lag = {.entries = entries, .time = entries == 0 ? Duration() : age_of(last_time_ms_)};
    return {};
  }

  // False: the batch ends here.
  Result<bool> read_feed(Duration wait) {
    if (reader_->position() != until_) {
      const changes::ReadOptions options{.until = until_,
                                         .block = until_.empty() ? wait : Duration()};
      COTERIE_TRY(entries, reader_->read(options, limit()));
      behind_ = entries.behind;
      queue(std::move(entries.changes), reader_->position());
      if (!unread_.empty()) return true;
    }
    fetch_view_.reset();
    is_between_transactions_ = true;
    batch_.is_last = reading_.once;
    if (!reading_.once) until_.clear();
    return false;
  }

  Result<void> take_change(const changes::Change& change) {
    is_between_transactions_ = change.ends_transaction;
    last_time_ms_ = change.time_ms;
    if (change.op == changes::Op::patch || change.op == changes::Op::reload || needs_dump(change))
      return retried_without_view(fetch(change));
    if (change.op == changes::Op::flush) fetched_.clear();
    if (!fetched_.empty()) fetched_.erase(change.key);
    return add(change, std::nullopt);
  }

  Result<void> open_fetch_view() {
    if (fetch_view_) return {};
    const changes::ViewOptions options{
        .feed = options_.feed, .ttl = fetch_view_ttl, .record_bytes_max = record_bytes_max};
    COTERIE_TRY(opened, changes::View::open(client_, options, limit()));
    until_ = opened.info().position;
    fetch_view_ = std::move(opened);
    fetched_.clear();
    fetched_bytes_ = 0;
    return {};
  }

  // The view is ahead of `change`. The entries in between follow, and the last one for the key decides.
  Result<void> fetch(const changes::Change& change) {
    COTERIE_CHECK(open_fetch_view());
    if (fetched_bytes_ > fetched_bytes_max) {
      fetched_.clear();
      fetched_bytes_ = 0;
    }
    if (!fetched_.insert(change.key).second) return {};
    fetched_bytes_ += change.key.size() + sizeof(std::string);
    COTERIE_TRY(found, fetch_view_->get(change.key, limit()));
    if (!found) return {};
    found->event = change.event;
    found->time_ms = change.time_ms;
    return add(*found, fetch_view_);
  }

  bool needs_dump(const changes::Change& change) const {
    return options_.groups == Groups::dumped && change.op == changes::Op::put &&
           (change.type == changes::Type::other || omits_something(change));
  }

  // REQUIRES: a change that needs a dump is a record of `view`
  Result<void> add(const changes::Change& change, const std::optional<changes::View>& view) {
    Result<Record> record = needs_dump(change) ? dump_of(change, *view) : record_of(change);
    if (!record && record.error().fault != Fault::invalid) return std::unexpected(record.error());
    if (options_.groups == Groups::lost && omits_something(change) &&
        lossy_.insert(change.key).second) {
      batch_.rejected.push_back(make_rejected(
          change.key,
          "only its entries pass through a program, not its consumer groups, producers or last id",
          ""));
    }
    if (!record) {
      batch_.rejected.push_back(make_rejected(change.key, record.error().message, ""));
      if (!options_.for_mirror) return {};
      record = Record{.op = Op::remove, .key = change.key};
    }
    batch_bytes_ += record->bytes();
    batch_.records.push_back(*std::move(record));
    return {};
  }

  // Fault::invalid: there is none for this key.
  Result<Record> dump_of(const changes::Change& change, const changes::View& view) const {
    Result<std::optional<std::string>> dump = view.dump(change.key, limit());
    if (!dump && !refuses_dump(dump.error())) return std::unexpected(dump.error());
    if (!dump) return fail(Fault::invalid, "the source has answered: " + dump.error().message);
    if (!*dump) return fail(Fault::invalid, "this user may not read it any more");
    return Record{.op = Op::put,
                  .key = change.key,
                  .value = "null",
                  .expires = change.expires_ms,
                  .dump = **std::move(dump)};
  }

  // `after`: the cursor or the position behind these changes, if there is one.
  void queue(std::vector<changes::Change> arrived, std::optional<std::string> after) {
    unread_.assign(std::make_move_iterator(arrived.begin()),
                   std::make_move_iterator(arrived.end()));
    after_unread_ = std::move(after);
    advance_if_all_read();
  }

  void pop() {
    unread_.pop_front();
    ++place_.skip;
    if (unskipped_ > 0) --unskipped_;
    advance_if_all_read();
  }

  void advance_if_all_read() {
    if (!unread_.empty() || !after_unread_) return;
    (place_.view.empty() ? place_.feed : place_.cursor) =
        *std::exchange(after_unread_, std::nullopt);
    place_.skip = 0;
  }

  // Whether the batch has at least one of so many parts of what it may have.
  bool is_full(size_t parts) const {
    return (batch_.records.size() + batch_.rejected.size()) * parts >= reading_.batch_records ||
           batch_bytes_ * parts >= batch_bytes_max;
  }

  bool is_consistent() const { return is_between_transactions_ && !fetch_view_; }

  const client::Client client_;
  const FeedSourceOptions options_;
  const ReadingOptions reading_;

  FeedPlace place_;         // before `unread_`; without a feed position: at the beginning
  uint64_t unskipped_ = 0;  // of the records to come, so many were committed before seek()
  std::deque<changes::Change> unread_;
  std::optional<std::string> after_unread_;
  Batch batch_;
  size_t batch_bytes_ = 0;

  std::optional<changes::View> view_;  // of the backfill, until its end is committed
  std::optional<changes::Scanner> scanner_;

  std::optional<changes::FeedReader> reader_;
  std::string until_;  // the position of `fetch_view_`, or else the one at which `once` ends
  uint64_t behind_ = 0;
  int64_t last_time_ms_ = 0;
  bool is_between_transactions_ = true;
  std::optional<changes::View> fetch_view_;
  std::unordered_set<std::string> fetched_;  // keys whose last record has the value in that view
  size_t fetched_bytes_ = 0;
  bool lacks_details_ = false;  // and the source has not been asked for them since seek()
  std::unordered_set<std::string> lossy_;  // streams whose loss has been set aside
};

}  // namespace

std::unique_ptr<Source> make_feed_source(client::Client client, FeedSourceOptions options,
                                         ReadingOptions reading) {
  return std::make_unique<FeedSource>(std::move(client), std::move(options), std::move(reading));
}

Result<Lag> feed_lag(const client::Client& client, const std::string& feed,
                     const std::string& position) {
  COTERIE_TRY(place, decode_place(position));
  const uint64_t skip = place.view.empty() ? place.skip : 0;
  COTERIE_TRY(next, changes::FeedReader(client, feed, place.feed).read({.count = skip + 1}));
  const uint64_t entries = next.changes.size() + next.behind;
  if (entries <= skip || next.changes.empty()) return Lag{.entries = 0, .time = Duration()};
  return Lag{.entries = entries - skip, .time = age_of(next.changes.back().time_ms)};
}

bool is_backfill_position(const std::string& position) {
  const Result<FeedPlace> place = decode_place(position);
  return place && !place->view.empty();
}

void abandon_position(const client::Client& client, const std::string& position) {
  if (const Result<FeedPlace> place = decode_place(position); place && !place->view.empty())
    static_cast<void>(
        client.write({"VIEW", "CLOSE", place->view}, client::Limit::in(view_close_time)));
}

Duration age_of(int64_t time_ms) {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  const int64_t now_ms = std::chrono::duration_cast<std::chrono::milliseconds>(since_1970).count();
  return milliseconds(now_ms - std::clamp<int64_t>(time_ms, 0, now_ms));
}

}  // namespace coterie::pipe
