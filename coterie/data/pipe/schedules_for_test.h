// Runs of a pipe with a failure at every step, each with the planted bug that it must find. They pass in
// pipe_test.cc and folder_sink_test.cc, and fail in tests/mutants/pipe_mutants_test.cc.
#pragma once

#include <filesystem>

#include <gtest/gtest.h>

#include "coterie/base/test_golden.h"
#include "coterie/data/pipe/fakes_for_test.h"
#include "coterie/data/pipe/folder_sink.h"

namespace coterie::pipe::fakes {

using Verdict = ::testing::AssertionResult;

// After a kill (Fault::io) another process finishes the work. After other faults the same one does.
inline Verdict fails_at_every_step(Fault fault, Store::Bug bug = Store::Bug::none) {
  Store clean;
  FakeProcess undisturbed;
  if (!undisturbed.run(some_batches(), clean)) return Verdict(false) << "a clean run has failed";
  for (size_t step = 0; step < undisturbed.steps.taken; ++step) {
    Store store{.bug = bug};
    FakeProcess first, second("second");
    first.steps = {.failing = step, .fault = fault};
    Result<PipeState> state = first.run(some_batches(), store);
    if (fault == Fault::io) state = second.run(some_batches(), store);
    if (!state || store.contents != clean.contents || state->committed.records != 10 ||
        state->committed.rejected != 2)
      return Verdict(false) << "the result differs after a failure at step " << step;
    if (std::ranges::count(store.sizes, 6) > 0)
      return Verdict(false) << "half of a transaction was committed";
  }
  return Verdict(true);
}

// While the first process is at any of its steps, a second one starts, commits something and is killed.
inline Verdict earlier_process_changes_nothing() {
  for (size_t step = 5; step < 25; ++step) {
    Store store;
    FakeProcess first, second("second");
    second.steps.failing = 10;
    std::string checkpoint;
    first.steps.before = [&] {
      if (first.steps.taken != step) return;
      static_cast<void>(second.run(some_batches(), store));
      checkpoint = store.checkpoint;
    };
    const Result<PipeState> state = first.run(some_batches(), store);
    if (state || state.error() != taken_over() || store.checkpoint != checkpoint)
      return Verdict(false) << "the first process has gone on after step " << step;
  }
  return Verdict(true);
}

// At any step of a second process, the sink goes back to what the first one had committed.
inline Verdict failover_loses_commits() {
  Store clean, standby;
  FakeProcess first;
  first.steps.failing = 10;
  if (!FakeProcess().run(some_batches(), clean) || first.run(some_batches(), standby))
    return Verdict(false) << "the preparation has failed";
  for (size_t step = 0; step < 25; ++step) {
    Store store = standby;
    FakeProcess second("second");
    second.steps = {.failing = step, .fault = Fault::outcome_unknown};
    second.steps.before = [&] {
      if (second.steps.taken == step) store = standby;
    };
    if (!second.run(some_batches(), store) || store.contents != clean.contents)
      return Verdict(false) << "the result differs after a failover at step " << step;
  }
  return Verdict(true);
}

// Wherever a restart of a mirror is killed, a command with another source or destination changes nothing.
inline Verdict other_pipe_is_refused() {
  const std::vector<Batch> batches{{.records = {put("a", "1")}}};
  for (size_t step = 0; step < 12; ++step) {
    Store store{.is_mirror = true};
    FakeProcess first, again("again"), other_source("third"), other_destination("fourth");
    first.options.destination = again.options.destination = other_source.options.destination =
        "here";
    other_source.options.origin.description = "other batches";
    other_destination.options.destination = "there";
    again.options.restarts = true;
    again.steps.failing = step;
    if (!first.run(batches, store)) return Verdict(false) << "a clean run has failed";
    static_cast<void>(again.run(batches, store));
    const std::string checkpoint = store.checkpoint;
    if (other_source.run(batches, store) || other_destination.run(batches, store) ||
        store.checkpoint != checkpoint)
      return Verdict(false) << "another pipe has got the mirror after a kill at step " << step;
  }
  return Verdict(true);
}

inline Verdict filter_keeps_mirror_right() {
  Store store{.is_mirror = true};
  FakeProcess process;
  process.options.middle.program = program_of([](const std::string& line) {
    return line.find("adult") == line.npos ? std::vector<std::string>() : std::vector{line};
  });
  const std::vector<Batch> batches{
      {.records = {put("a", R"("adult")"), put("b", R"("adult")"), put("c", R"("adult")")}},
      {.records = {put("a", R"("adult 2")"),
                   put("a", R"("child")"),
                   {.op = Op::remove, .key = "b"}}},
      {.records = {{.op = Op::remove, .key = "c"}, put("c", R"("adult 3")")}}};
  const std::map<std::string, std::string> expected{{"c", R"("adult 3")"}};
  return Verdict(process.run(batches, store) && store.contents.keys() == expected);
}

inline std::string new_folder() {
  static int count = 0;
  return ::testing::TempDir() + "/pipe " + std::to_string(++count);
}

// The visible parts, with those of the rejected records, by their paths in the folder.
inline std::map<std::string, std::string> parts_in(const std::string& folder) {
  std::map<std::string, std::string> parts;
  std::error_code missing;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder, missing)) {
    if (!entry.path().filename().string().starts_with("part-")) continue;
    parts[entry.path().string().substr(folder.size() + 1)] = file_text(entry.path());
  }
  return parts;
}

// Once `changes` have been made, the disk takes no more, as if the process were dead.
inline Result<PipeState> run_to_folder(const std::string& folder, const char* owner,
                                       size_t changes = SIZE_MAX) {
  const auto count = [&]() -> Result<void> {
    if (changes == 0) return fail(Fault::io, "killed");
    --changes;
    return {};
  };
  const auto sink =
      make_folder_sink({.path = folder, .part_bytes = 20, .before_change = count}, {});
  return FakeProcess(owner).run(some_batches(), *sink);
}

inline Verdict folder_is_killed_at_every_step() {
  const std::string clean = new_folder();
  if (!run_to_folder(clean, "first")) return Verdict(false) << "a clean run has failed";
  for (size_t changes = 0;; ++changes) {
    const std::string folder = new_folder();
    if (run_to_folder(folder, "first", changes)) return Verdict(changes > 20);
    size_t visible = 0;
    for (const auto& [name, text] : parts_in(folder))
      visible +=
          name.starts_with("part-") ? static_cast<size_t>(std::ranges::count(text, '\n')) : 0;
    const auto stored = load_checkpoint(*make_folder_sink({.path = folder}, {}));
    if (!stored || visible > stored->value_or(Checkpoint()).records)
      return Verdict(false) << "uncommitted records are visible after " << changes << " changes";
    if (!run_to_folder(folder, "second") || parts_in(folder) != parts_in(clean) ||
        !std::filesystem::is_empty(folder + "/_pending"))
      return Verdict(false) << "the files differ after a kill at change " << changes;
  }
}

inline Verdict folder_refuses_stale_writer() {
  const std::string folder = new_folder();
  const auto stale = make_folder_sink({.path = folder}, {}),
             other = make_folder_sink({.path = folder}, {});
  const std::vector<Record> rows{{.value = "{}"}};
  if (!other->load() || !other->begin("") || !other->commit("1") || !stale->load() ||
      !stale->begin("1") || !stale->write(rows) || !other->begin("1") || !other->commit("2"))
    return Verdict(false) << "a step has failed";
  const Result<void> late = stale->commit("3");
  return Verdict(!late && late.error() == checkpoint_changed() && other->load() == "2" &&
                 parts_in(folder).empty());
}

struct Schedule {
  const char* mutant;
  Verdict (*run)();
};

// In the order of the names.
inline const Schedule schedules[] = {
    {"pipe-adopts-foreign-keys", other_pipe_is_refused},
    {"pipe-checkpoint-not-compared", folder_refuses_stale_writer},
    {"pipe-commits-inside-transaction", [] { return fails_at_every_step(Fault::io); }},
    {"pipe-failover-taken-for-takeover", failover_loses_commits},
    {"pipe-filtered-key-stays", filter_keeps_mirror_right},
    {"pipe-part-visible-before-commit", folder_is_killed_at_every_step},
    {"pipe-parts-stay-hidden", folder_is_killed_at_every_step},
    {"pipe-stale-process-goes-on", earlier_process_changes_nothing},
    {"pipe-unknown-taken-for-failed", [] { return fails_at_every_step(Fault::outcome_unknown); }},
};

}  // namespace coterie::pipe::fakes
