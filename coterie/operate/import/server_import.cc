// The import of a running server (import.h). Each attempt begins from what the target has stored, so a
// broken connection is handled in the same way as a restart of this program.
#include <algorithm>
#include <functional>
#include <memory>
#include <sstream>
#include <utility>

#include <fmt/format.h>

#include "coterie/client/client.h"
#include "coterie/operate/import/compare.h"
#include "coterie/operate/import/full_copy.h"
#include "coterie/operate/import/import.h"
#include "coterie/operate/import/lineage.h"
#include "coterie/operate/import/replay.h"
#include "coterie/operate/import/replication.h"
#include "coterie/operate/import/settings.h"
#include "coterie/operate/import/users.h"
#include "coterie/operate/import/writers.h"

namespace coterie::importer {

namespace {

// A comparison of few keys is over before a writer would show.
constexpr Duration watch_time_least = milliseconds(200), watch_time_after_writes = seconds(1);
constexpr Duration watched_pause_max = seconds(10);

struct Bookmark {
  StreamPlace place;
  uint64_t db = 0;
};

// The layout of the source, and then a bookmark for each primary. Empty: it is of another layout.
std::vector<Bookmark> bookmarks_in(const std::string& position, const Source& source) {
  std::istringstream in(position);
  uint64_t layout = 0;
  in >> layout;
  std::vector<Bookmark> marks(source.primaries.size());
  for (Bookmark& mark : marks) in >> mark.place.history >> mark.place.offset >> mark.db;
  if (!in || layout != source.layout()) marks.clear();
  return marks;
}

bool opens_protected_data(const client::RedisUrl& source, const client::RedisUrl& target) {
  return !source.login().empty() && target.login().empty() && target.cert_file.empty() &&
         !target.is_unix();
}

class ServerImport {
 public:
  ServerImport(const client::RedisUrl& source, const Options& options)
      : options_(options), known_{source}, name_(source.address()), target_(options_) {}

  Result<Report> run();

 private:
  Result<void> attempt();
  Result<void> discover();
  // These two return false if the source forbids PSYNC.
  Result<bool> open_replications();
  Result<bool> request_replications(const std::vector<Bookmark>& marks);
  Result<Origin> origin_of_copies();
  // False: nothing has been written.
  Result<bool> write_copies();
  void begin_replays();
  Result<bool> advance(size_t primary, int64_t limit, Duration wait);
  Result<void> commit();
  Result<void> catch_up_with(size_t primary, const StreamPlace& place);
  Result<void> catch_up();
  Result<void> follow();
  Result<void> compare();
  Result<void> compare_configuration(bool may_write);
  Result<void> copy_configuration();
  Result<void> follow_and_compare();
  Result<void> note_calls();
  Result<bool> has_further_calls();
  Result<void> outwait_pausing_writers();
  Result<void> look_for_writers(Instant quiet_until, uint64_t writes_before);
  void note_loss(const std::string& what);
  uint64_t writes() const;

  Options options_;
  std::vector<client::RedisUrl> known_;
  const std::string name_;
  Target target_;
  Report report_;
  bool has_answered_ = false;  // the source, ever
  bool needs_full_copy_ = false;
  bool replace_is_new_ = false;
  bool has_begun_ = false;  // a full copy, or to resume
  Lineage lineage_;
  int copies_without_catching_up_ = 0;
  Instant worked_at_;  // when the source was last read

  // Of one attempt. Without replications the source is scanned.
  Source source_;
  std::vector<std::unique_ptr<Replication>> replications_;
  std::vector<Bookmark> marks_;  // where their streams begin
  std::vector<Replay> replays_;
  uint64_t calls_before_ = 0;  // calls_of_writes() when the source should have become quiet
  // While it followed: when the last write came, and the longest time between two.
  std::optional<Instant> written_at_;
  Duration longest_pause_;
  std::vector<char> buffer_ = std::vector<char>(256u << 10);
};

Result<Report> ServerImport::run() {
  constexpr int copies_max = 5;
  COTERIE_CHECK(target_.connect());
  COTERIE_TRY(status, target_.status());
  inherit_merge(status, name_, options_);
  replace_is_new_ = replace_is_new(status, name_, options_);
  COTERIE_CHECK(SpoolFile::create(options_.spool_directory));
  for (std::string said;;) {
    const Result<void> done = attempt();
    if (done) return std::move(report_);
    if (done.error().fault != Fault::io) return std::unexpected(done.error());
    const std::string reason = "the source " + done.error().message;
    if (!has_answered_) return fail(Fault::io, reason);
    COTERIE_CHECK(target_.suspend());
    for (const Replay& replay : replays_) needs_full_copy_ |= replay.needs_full_copy();
    replays_.clear();
    replications_.clear();
    if (copies_without_catching_up_ >= copies_max) {
      return fail(Fault::timed_out,
                  fmt::format("{}. {} full copies have not led to an end: if the source logs that "
                              "it dropped a replica, raise its client-output-buffer-limit",
                              reason, copies_max));
    }
    if (client::Stream::now() - worked_at_ > options_.patience)
      return fail(Fault::timed_out, reason + ". When it is back, run the import again: it resumes");
    if (std::exchange(said, reason) != reason) options_.say(reason + ": trying again");
    pause_for(milliseconds(200));
  }
}

Result<void> ServerImport::discover() {
  Result<Source> found = Source::discover(known_, options_.patience);
  if (!found && found.error().fault != Fault::io)
    return fail(found.error().fault, "the source " + found.error().message);
  if (!found) return std::unexpected(found.error());
  source_ = *std::move(found);
  if (!std::exchange(has_answered_, true)) worked_at_ = client::Stream::now();
  const InfoFields& facts = source_.primaries[0].facts();
  if (const auto cluster = facts.find("cluster");
      cluster != facts.end() && cluster->second == target_.cluster())
    return fail(Fault::refused, "--from and --url name the same cluster");
  return {};
}

Result<void> ServerImport::attempt() {
  report_.unfinished.clear();
  COTERIE_CHECK(discover());
  COTERIE_TRY(replicates, options_.scan ? Result<bool>(false) : open_replications());
  report_.method = replicates ? "psync" : "scan";
  if (!replicates) COTERIE_CHECK(note_calls());
  if (!replicates || replications_[0]->has_full_copy()) {
    COTERIE_TRY(written, write_copies());
    if (!written) return options_.dry_run ? compare_configuration(false) : Result<void>();
  }
  if (replicates) {
    begin_replays();
    COTERIE_CHECK(follow_and_compare());
  } else {
    COTERIE_CHECK(compare());
    COTERIE_CHECK(look_for_writers(client::after(watch_time_least), 0));
  }
  COTERIE_CHECK(source_.check_layout());
  // Last, so that the copy raises no notifications.
  if (report_.unfinished.empty()) COTERIE_CHECK(copy_configuration());
  return report_.unfinished.empty() ? finish_import(target_, report_) : target_.suspend();
}

void ServerImport::note_loss(const std::string& what) {
  if (options_.force) return report_.notes.push_back(what);
  report_.unfinished = what;
}

// A replication that has a full copy is kept.
Result<bool> ServerImport::request_replications(const std::vector<Bookmark>& marks) {
  std::vector<Replication*> asked;
  for (size_t i = 0; i < replications_.size(); ++i) {
    if (replications_[i] != nullptr && replications_[i]->has_full_copy()) continue;
    replications_[i] = std::make_unique<Replication>(source_.primaries[i].url(), options_);
    COTERIE_CHECK(
        replications_[i]->request(marks.empty() ? std::nullopt : std::optional(marks[i].place)));
    asked.push_back(replications_[i].get());
  }
  for (Replication* replication : asked) {
    const Result<void> answered = replication->await_answer();
    if (answered) continue;
    if (answered.error().fault != Fault::refused) return std::unexpected(answered.error());
    const std::string why = fmt::format("the source forbids PSYNC ({})", answered.error().message);
    if (options_.switch_over != nullptr) {
      return fail(Fault::refused, why +
                                      ", so it cannot be followed. Allow PSYNC and REPLCONF, or "
                                      "stop its writers and import without --follow");
    }
    options_.say(why + ": copying with SCAN and DUMP, which misses later writes");
    replications_.clear();
    return false;
  }
  return true;
}

// The keys of all primaries are mixed in the target, so if one of them starts anew, all do.
Result<bool> ServerImport::open_replications() {
  marks_.clear();
  COTERIE_TRY(status, target_.status());
  if (!needs_full_copy_ && can_resume(status, name_, options_)) {
    COTERIE_TRY(taken_over, target_.begin(name_, true));
    if (can_resume(taken_over, name_, options_))
      marks_ = bookmarks_in(taken_over.position, source_);
  }
  replications_.resize(source_.primaries.size());
  COTERIE_TRY(allowed, request_replications(marks_));
  if (!allowed || marks_.empty()) return allowed;
  if (std::ranges::none_of(replications_, &Replication::has_full_copy)) {
    report_.resumed = has_begun_ = true;
    lineage_.remember(source_);
    options_.say("resuming where the import was interrupted");
    return true;
  }
  options_.say("the source cannot continue where the import was interrupted: copying all again");
  return request_replications({});
}

Result<Origin> ServerImport::origin_of_copies() {
  Origin origin{.name = name_,
                .primaries = source_.primaries.size(),
                .may_shrink = needs_full_copy_,
                .may_replace = replace_is_new_ && !has_begun_,
                .is_later = has_begun_};
  COTERIE_TRY(status, target_.status());
  if (status.source != name_ || status.shared || status.keys == 0) return origin;
  lineage_.remember_position(status.position);
  COTERIE_TRY(is_known, lineage_.includes(source_, target_));
  origin.is_stranger = !is_known;
  return origin;
}

Result<bool> ServerImport::write_copies() {
  COTERIE_CHECK(target_.suspend());
  ++copies_without_catching_up_;
  std::vector<FullCopy> copies;
  copies.reserve(source_.primaries.size());
  marks_.clear();
  for (size_t i = 0; i < source_.primaries.size(); ++i) {
    Primary& primary = source_.primaries[i];
    worked_at_ = client::Stream::now();
    Findings unread;
    COTERIE_TRY(file, replications_.empty() ? copy_by_scan(primary, options_, unread)
                                            : replications_[i]->take_copy());
    Result<Survey> survey = survey_rdb(file.bytes(), 0, true, options_);
    if (!survey) {
      return fail(survey.error().fault, fmt::format("the copy from {} {}", primary.url().address(),
                                                    survey.error().message));
    }
    if (i == 0) survey->obstacles.merge(unread);  // each primary has all libraries
    marks_.push_back({{}, survey->stream_db});
    copies.push_back({file, *std::move(survey)});
  }
  add_to_report(copies, report_);
  if (!options_.force && !has_begun_ && opens_protected_data(known_[0], options_.target[0])) {
    report_.refusals.push_back(refusal_of_loss(
        "the source needs a password, and the target does not. Give the target one first, or the "
        "data lose that protection"));
  }
  COTERIE_TRY(origin, origin_of_copies());
  COTERIE_TRY(begun, begin_full_copy(origin, target_, options_, report_));
  if (!begun) return false;
  has_begun_ = true;
  lineage_.remember(source_);
  needs_full_copy_ = false;
  report_.comparison.reset();
  for (const FullCopy& copy : copies) {
    uint64_t offset = 0;
    COTERIE_CHECK(write_full_copy(copy, offset, target_, options_));
  }
  worked_at_ = client::Stream::now();
  return true;
}

void ServerImport::begin_replays() {
  const Replay::Sink sink = std::bind_front(&Target::add, &target_);
  if (options_.existing != Options::Existing::merge) target_.spare_others();
  replays_.reserve(replications_.size());
  for (size_t i = 0; i < replications_.size(); ++i) {
    const Replay::Role role{.in_cluster = replications_.size() > 1,
                            .leads_functions = i == 0,
                            .merges = options_.existing == Options::Existing::merge,
                            .force = options_.force,
                            .renamed_commands = options_.renamed_commands};
    replays_.emplace_back(replications_[i]->first_offset(), marks_[i].db, role, sink, report_);
  }
  target_.position = [this, layout = source_.layout()] {
    std::string text = std::to_string(layout);
    for (size_t i = 0; i < replays_.size(); ++i)
      text += fmt::format(" {} {} {}", replications_[i]->history(), replays_[i].offset(),
                          replays_[i].db());
    return text;
  };
}

// True: more of the stream is waiting.
Result<bool> ServerImport::advance(size_t primary, int64_t limit, Duration wait) {
  Replay& replay = replays_[primary];
  COTERIE_CHECK(replay.run(limit));
  if (replay.offset() >= limit) return false;
  COTERIE_TRY(bytes, replications_[primary]->read(buffer_, wait));
  worked_at_ = client::Stream::now();
  replay.feed(bytes);
  COTERIE_CHECK(replay.run(limit));
  return bytes.size() == buffer_.size();
}

Result<void> ServerImport::commit() {
  COTERIE_CHECK(target_.commit());
  for (size_t i = 0; i < replications_.size(); ++i)
    replications_[i]->acknowledge(replays_[i].offset());
  return {};
}

Result<void> ServerImport::catch_up_with(size_t primary, const StreamPlace& place) {
  const Replay& replay = replays_[primary];
  while (replay.offset() < place.offset && place.history == replications_[primary]->history()) {
    COTERIE_CHECK(advance(primary, place.offset, milliseconds(100)));
    if (replay.offset() >= place.offset) break;
    options_.progress([&] {
      return fmt::format("catching up: {} of writes are left",
                         mebibytes(static_cast<uint64_t>(place.offset - replay.offset())));
    });
  }
  if (place.history != replications_[primary]->history()) {
    return fail(Fault::io, source_.primaries[primary].url().address() +
                               " was restarted or has changed its role");
  }
  return commit();
}

// Until a round is short: the writes that came during a long one take long, too.
Result<void> ServerImport::catch_up() {
  constexpr int rounds_max = 10;
  for (int round = 0; round < rounds_max; ++round) {
    const Instant began = client::Stream::now();
    for (size_t i = 0; i < replays_.size(); ++i) {
      COTERIE_TRY(place, source_.primaries[i].place());
      COTERIE_CHECK(catch_up_with(i, place));
    }
    if (client::Stream::now() - began < seconds(1)) break;
  }
  copies_without_catching_up_ = 0;
  return {};
}

Result<void> ServerImport::follow() {
  COTERIE_CHECK(compare_configuration(false));  // while there is time to act
  for (const Mismatch& setting : report_.settings) options_.say("settings: " + setting.line());
  for (const Mismatch& user : report_.users) options_.say("users: " + user.line());
  options_.say(
      "caught up and following. To switch, stop the writers and press Ctrl-C (or send TERM)");
  Instant look_at;
  int64_t behind = 0;
  bool busy = false;
  while (!*options_.switch_over) {
    const Duration wait = busy ? Duration() : milliseconds(20) / std::ssize(replays_);
    const uint64_t writes_before = writes();
    busy = false;
    for (size_t i = 0; i < replays_.size(); ++i) {
      COTERIE_TRY(more, advance(i, INT64_MAX, wait));
      busy |= more;
    }
    if (const Instant now = client::Stream::now(); writes() > writes_before) {
      longest_pause_ = std::max(longest_pause_, now - written_at_.value_or(now));
      written_at_ = now;
    }
    const bool looks = client::Stream::now() >= look_at;
    if (!busy || looks) COTERIE_CHECK(commit());
    if (looks) {
      look_at = client::Stream::now() + seconds(1);
      COTERIE_CHECK(source_.check_layout());
      behind = 0;
      for (size_t i = 0; i < replays_.size(); ++i) {
        const Result<StreamPlace> place = source_.primaries[i].place();
        if (place) behind += std::max<int64_t>(place->offset - replays_[i].offset(), 0);
      }
    }
    options_.progress([&] {
      return fmt::format("following: {} commands applied, {} behind", report_.commands,
                         mebibytes(static_cast<uint64_t>(behind)));
    });
  }
  return {};
}

Result<void> ServerImport::compare() {
  if (options_.compare == Options::Compare::never) return {};
  CatchUp to_place;
  if (!replays_.empty())
    to_place = [this](size_t i, const StreamPlace& place) { return catch_up_with(i, place); };
  Result<Comparison> comparison = compare_with_server(source_, to_place, target_, options_);
  if (comparison) {
    report_.comparison = *std::move(comparison);
    return {};
  }
  const Error& error = comparison.error();
  if (error.fault != Fault::refused) return std::unexpected(error);
  return fail(error.fault, "while comparing (which --compare never leaves out): " + error.message);
}

Result<void> ServerImport::compare_configuration(bool may_write) {
  COTERIE_TRY(settings, compare_settings(source_.primaries[0], target_, options_, may_write));
  COTERIE_TRY(users, compare_users(source_.primaries[0], target_, options_, may_write));
  report_.settings = std::move(settings);
  report_.users = std::move(users);
  return {};
}

Result<void> ServerImport::copy_configuration() {
  COTERIE_CHECK(compare_configuration(true));
  const auto is_missing = [](const Mismatch& one) { return one.has_failed || one.name.empty(); };
  if ((options_.copy_settings && std::ranges::any_of(report_.settings, is_missing)) ||
      (options_.copy_users && std::ranges::any_of(report_.users, is_missing)))
    note_loss("some settings or users could not be copied");
  return {};
}

uint64_t ServerImport::writes() const {
  uint64_t sum = 0;
  for (const Replay& replay : replays_) sum += replay.writes();
  return sum;
}

Result<void> ServerImport::follow_and_compare() {
  const bool early = options_.compare == Options::Compare::early;
  COTERIE_CHECK(catch_up());
  if (early && !report_.comparison) {
    COTERIE_CHECK(compare());
    for (const auto& finding : report_.comparison->differences) options_.say(describe(finding));
  }
  if (options_.switch_over != nullptr) {
    if (!*options_.switch_over) COTERIE_CHECK(follow());
    COTERIE_CHECK(catch_up());
  }
  COTERIE_CHECK(note_calls());
  const uint64_t writes_before = writes();
  Instant quiet_until =
      client::after(report_.commands > 0 ? watch_time_after_writes : watch_time_least);
  // A writer that connects for each write shows only by its rhythm.
  if (written_at_)
    quiet_until =
        std::max(quiet_until, *written_at_ + std::min(longest_pause_ * 2, watched_pause_max));
  if (!early) COTERIE_CHECK(compare());
  return look_for_writers(quiet_until, writes_before);
}

Result<void> ServerImport::note_calls() {
  COTERIE_TRY(calls, calls_of_writes(source_));
  calls_before_ = calls;
  return {};
}

Result<bool> ServerImport::has_further_calls() {
  COTERIE_TRY(calls, calls_of_writes(source_));
  return calls != calls_before_;
}

// A client that stays connected may have stopped for good, so that alone is no reason to refuse.
Result<void> ServerImport::outwait_pausing_writers() {
  const Instant end = written_at_.value_or(client::Stream::now()) + watched_pause_max;
  for (bool has_told = false; client::Stream::now() < end; pause_for(watch_time_least)) {
    COTERIE_TRY(may_pause, may_have_pausing_writer(source_));
    COTERIE_TRY(has_written, has_further_calls());
    if (!may_pause || has_written) break;
    if (!std::exchange(has_told, true))
      options_.say("a writer may still be connected to the source, so this waits for up to 10 s");
  }
  return {};
}

Result<void> ServerImport::look_for_writers(Instant quiet_until, uint64_t writes_before) {
  pause_for(std::max(quiet_until - client::Stream::now(), Duration()));
  if (report_.commands > 0) COTERIE_CHECK(outwait_pausing_writers());
  COTERIE_CHECK(catch_up());
  COTERIE_TRY(has_written, has_further_calls());
  // The stream also has the writes of commands that Coterie lacks.
  if (has_written || writes() > writes_before)
    note_loss("the source is still being written, and its later writes are not copied");
  return {};
}

}  // namespace

Result<Report> import_server(const client::RedisUrl& source, const Options& options) {
  return ServerImport(source, options).run();
}

}  // namespace coterie::importer
