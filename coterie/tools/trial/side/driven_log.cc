// See driven_log.h.
#include "coterie/tools/trial/side/driven_log.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::trial {

namespace {

// Some end next to the border of a block.
std::string body_of_snapshot_at(Index index) {
  Random random(index.value);
  const int64_t bytes = random.chance(0.8) ? random.between(1, 3'000)
                                           : 65'536 * random.between(1, 2) + random.between(-1, 1);
  std::string body(static_cast<size_t>(bytes), 's');
  for (size_t at = 0; at < body.size(); at += 97) body[at] = static_cast<char>(random.next());
  return body;
}

HardState hard_state_in(Term term) {
  HardState state{term, {}, false};
  state.vote.low = term.value;
  return state;
}

struct WholeBodyTaker final : store::SnapshotTaker {
  void begin(const store::SnapshotFile& /*about*/) override { body.clear(); }
  Result<void> take(std::string_view piece) override { return body += piece, Result<void>(); }
  Result<void> finish() override { return {}; }

  std::string body;
};

}  // namespace

void DrivenLog::fails(const std::string& what) {
  if (wrong_.empty()) wrong_ = fmt::format("the log of group {} {}", group_, what);
}

std::optional<store::Recovery> DrivenLog::open(world::World& world) {
  const auto on_durable = [this](uint64_t number) {
    reported_ = number;
    durable_term_ = terms_.at(number);
  };
  log_.emplace(files_.emplace(world, group_), options_, on_durable,
               [this](const Error& error) { fails("fails: " + error.message); });
  WholeBodyTaker taker;
  Result<store::Recovery> recovery = log_->open(&taker, {.bytes = 1 + random_.below(2'000)});
  if (!recovery) return fails("cannot be opened: " + recovery.error().message), std::nullopt;
  if (recovery->snapshot && taker.body != body_of_snapshot_at(recovery->snapshot->index))
    fails("loads a wrong snapshot");
  return *std::move(recovery);
}

void DrivenLog::start(world::World& world) {
  const std::optional<store::Recovery> recovery = open(world);
  if (recovery && is_founded_) judge(*recovery);
  number_ = reported_ = 0;
  is_closing_ = is_closed_ = false;
  if (!recovery || is_founded_) return;
  store::ReplicaIdentity identity{{}, NodeId(1), {}, "bootstrap record"};
  identity.cluster.low = identity.replica.low = group_.value;
  log_->write_identity(identity, [this](const Result<void>& done) { is_founded_ = bool{done}; });
}

void DrivenLog::start_damaged(world::World& world) {
  const std::optional<store::Recovery> recovery = open(world);
  if (recovery && !recovery->hard_state.damaged) fails("takes no notice of a damaged journal");
}

void DrivenLog::stop() {
  writer_.reset();
  log_.reset();
  files_.reset();
  is_saving_ = is_installing_ = false;
}

void DrivenLog::judge(const store::Recovery& recovery) {
  if (!recovery.identity || recovery.hard_state.damaged)
    return fails(fmt::format("takes itself for damaged: {}", fmt::join(recovery.notes, "; ")));
  const Index newest_saved = snapshot_.index;
  snapshot_ = recovery.snapshot.value_or(store::SnapshotFile());
  if (snapshot_.index < newest_saved) return fails("has lost its snapshot");
  const Term term = recovery.hard_state.term;
  if (term < durable_term_ || (term > snapshot_.term && recovery.hard_state != hard_state_in(term)))
    return fails("has lost its term or its vote");

  const Result<std::vector<Entry>> all =
      log_->load(std::min(log_->places().first(), snapshot_.index.next()));
  if (!all) return fails("cannot load its entries: " + all.error().message);
  judge_outline(recovery, *all);
  std::vector<Entry> behind = *all;
  std::erase_if(behind, [this](const Entry& entry) { return entry.index <= snapshot_.index; });
  const auto first_lost = model_.restart(snapshot_.index, snapshot_.term, behind);
  if (!first_lost)
    return fails(
        fmt::format("starts with {} entries behind its snapshot at {}, which are not "
                    "what was written",
                    behind.size(), snapshot_.index));
  if (recovery.clean && *first_lost != 0 && *first_lost <= reported_)
    fails("has lost a write, and does not say so");
  if (!recovery.clean && options_.fsync == store::FsyncMode::always)
    fails("says that it may have lost a write");
  committed_ = snapshot_.index;
  term_ = term_.next();
}

// Raft gets only the newest entries, and of the others their terms and the memberships.
void DrivenLog::judge_outline(const store::Recovery& recovery, const std::vector<Entry>& all) {
  if (recovery.entries.size() > all.size() || recovery.entries.empty() != all.empty())
    return fails("returns a wrong number of entries");
  const size_t unloaded = all.size() - recovery.entries.size();
  std::map<Index, Term> terms;
  std::vector<Entry> memberships;
  for (const Entry& entry : std::span(all).first(unloaded)) {
    if (terms.empty() || terms.rbegin()->second != entry.term) terms[entry.index] = entry.term;
    if (entry.kind == EntryKind::membership) memberships.push_back(entry);
  }
  if (!std::ranges::equal(std::span(all).subspan(unloaded), recovery.entries, is_same_entry) ||
      !std::ranges::equal(memberships, recovery.outline.memberships, is_same_entry) ||
      terms != recovery.outline.terms)
    fails("gives a wrong outline of its entries");
}

void DrivenLog::act() {
  if (!is_founded_ || is_closing_ || is_installing_ || !log_->recovered_is_durable()) return;
  if (options_.reuse_secret != 0) log_->reuse_segments();
  const uint64_t dice = random_.below(100), open = model_.last().value - committed_.value;
  if (dice < 45) return append(model_.last().next());
  if (dice < 55 && open > 0) {
    term_ = term_.next();
    return append(model_.last() + 1 - (1 + random_.below(std::min<uint64_t>(open, 4))));
  }
  if (dice < 90) return read_back();
  if (dice < 93) return log_->sync();
  if (dice < 94) return random_.chance(0.5) ? log_->widen_batches() : read_snapshot();
  if (is_saving_) return;
  if (dice == 99) {
    term_ = term_.next();
    return make_snapshot(committed_ + 1 + random_.below(open + 3), term_, true);
  }
  if (model_.settled() <= committed_) return;
  committed_ = committed_ + 1 + random_.below(model_.settled().value - committed_.value);
  make_snapshot(committed_, model_.at(committed_).term, false);
}

void DrivenLog::append(Index first) {
  if (random_.chance(0.1)) term_ = term_.next();
  std::vector<Entry> entries;
  terms_[++number_] = term_;
  for (uint64_t left = 1 + random_.below(4); left > 0; --left) {
    uint64_t bytes = random_.below(random_.chance(0.9) ? 60 : 3'000);
    // It barely fits into a usual segment, or barely into one of its own.
    if (options_.segment_bytes <= (16u << 10) && random_.chance(0.03))
      bytes = options_.segment_bytes - 4'096 * random_.below(2) - random_.below(160);
    const Entry header{.group = group_,
                       .kind = random_.chance(0.1) ? EntryKind::membership : EntryKind::commands,
                       .feature_level = 1,
                       .term = term_,
                       .index = first + entries.size(),
                       .stamp_ms = static_cast<int64_t>(++entries_made_),
                       .bytes = {}};
    model_.write(number_, entries.emplace_back(make_entry(header, std::string(bytes, 'e'))));
  }
  log_->write(number_, hard_state_in(term_), entries);
}

void DrivenLog::read_back() {
  const Index settled = model_.settled();
  if (settled <= snapshot_.index) return;
  const uint64_t stored = settled.value - snapshot_.index.value;
  const Index first(settled.value -
                    random_.below(random_.chance(0.5) ? std::min<uint64_t>(stored, 6) : stored));
  std::vector<Entry> expected;
  for (uint64_t left = 1 + random_.below(12); left > 0 && first + expected.size() <= settled;
       --left)
    expected.push_back(model_.at(first + expected.size()));
  const Index last = expected.back().index;
  const auto done = [this, first, expected](const Result<std::vector<Entry>>& read) {
    // A leader's snapshot takes all entries with it, and so gives up later ones than its own.
    const bool may_be_gone = first <= snapshot_.index || model_.settled() < first ||
                             !is_same_entry(model_.at(first), expected[0]);
    if (!read && read.error().fault == Fault::not_found && may_be_gone) return;
    if (!read) return fails("cannot read back: " + read.error().message);
    if (read->empty() || read->size() > expected.size() ||
        !std::ranges::equal(*read, std::span(expected).first(read->size()), is_same_entry))
      fails(fmt::format("reads back other entries from {} on than were written", first));
  };
  log_->read(first, last, random_.below(8'000), done);
}

void DrivenLog::read_snapshot() {
  if (!snapshot_.index) return;
  const uint64_t offset = random_.below(snapshot_.body_bytes);
  const auto bytes = static_cast<uint32_t>(1 + random_.below(100'000));
  const auto done = [this, offset, bytes, index = snapshot_.index](const Result<Payload>& piece) {
    if (index != snapshot_.index) return;
    if (!piece || piece->view() != body_of_snapshot_at(index).substr(offset, bytes))
      fails(fmt::format("reads a wrong piece of its snapshot at {}", index));
  };
  store::read_snapshot(*files_, snapshot_, offset, bytes, done);
}

void DrivenLog::make_snapshot(Index index, Term term, bool replaces_log) {
  is_saving_ = true;
  is_installing_ = replaces_log;
  const Payload body = Payload::copy_of(body_of_snapshot_at(index));
  const size_t cut = random_.below(body.size());
  writer_.emplace(*files_, store::SnapshotFile{index, term, "header"},
                  store::snapshot_body_bytes_max, options_.keys.get());
  writer_->append(body.slice(0, cut));
  writer_->append(body.slice(cut, body.size() - cut));
  writer_->finish([this, replaces_log](const Result<store::SnapshotFile>& file) {
    is_saving_ = is_installing_ = false;
    if (!file && file.error().fault != Fault::no_space)
      fails("cannot save: " + file.error().message);
    if (!file || is_closing_) return;
    if (snapshot_.index) store::remove_old_snapshots(*files_, snapshot_, *file);
    snapshot_ = *file;
    if (!replaces_log) return log_->compact(file->index + random_.below(2));
    committed_ = file->index;
    log_->reset(file->index.next());
    model_.reset(number_ + 1, file->index);
    append(file->index.next());
  });
}

void DrivenLog::end_turn(Now now) {
  log_->flush(now);
  if (log_->recovered_is_durable()) model_.confirm(log_->synced_number());
}

bool DrivenLog::is_idle() const {
  return is_founded_ && !is_saving_ && log_->recovered_is_durable() && model_.is_confirmed();
}

void DrivenLog::close() {
  is_closing_ = true;
  log_->close([this] {
    is_closed_ = true;
    if (log_->recovered_is_durable()) model_.confirm(reported_);
  });
}

}  // namespace coterie::trial
