// See crash_record.h.
#include "coterie/server/serve/memory/crash_record.h"

#include <csignal>
#include <new>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coterie/base/assert.h"
#include "coterie/base/system_call.h"
#include "coterie/server/node/group/skip_entry.h"

namespace coterie::server {

namespace {

constexpr int fatal_signals[] = {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};
constexpr int read_write = PROT_READ | PROT_WRITE;

CrashRecord* recording = nullptr;  // for the signal handler

// The group, and the index in its log.
std::pair<uint64_t, uint64_t> place_of(uint64_t index) {
  const uint64_t group = index >> node::Applying::index_bits;
  return {group, index - (group << node::Applying::index_bits)};
}

}  // namespace

CrashRecord::CrashRecord() {
  void* memory = ::mmap(nullptr, sizeof(Page), read_write, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  COTERIE_ASSERT(memory != MAP_FAILED);
  page_ = new (memory) Page;
}

CrashRecord::~CrashRecord() {
  recording = nullptr;
  ::munmap(page_, sizeof(Page));
  if (file_ >= 0) ::close(file_);
}

void CrashRecord::on_fatal_signal(int signal, siginfo_t* about, void*) {
  // A full file system with copy-on-write refuses the write to the mapped file. It goes on in memory.
  if (signal == SIGBUS && recording != nullptr && recording->mapped_ &&
      reinterpret_cast<uintptr_t>(about->si_addr) - reinterpret_cast<uintptr_t>(recording->page_) <
          sizeof(Page))
    return recording->record_only_fatal_signals();
  std::signal(signal, SIG_DFL);  // so it ends the process when this returns
  if (recording != nullptr && !recording->mapped_) {
    [[maybe_unused]] const ssize_t written =
        ::pwrite(recording->file_, recording->page_, sizeof(Page), 0);
  }
  std::raise(signal);
}

std::optional<CrashRecord::Death> CrashRecord::open(const std::string& data_directory) {
  const std::string path = data_directory + "/applying";
  if (file_ >= 0) ::close(file_);
  file_ = system_call([&] { return ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600); });
  if (file_ < 0) return {};
  Page before, now;
  const bool whole =
      system_call([&] { return ::pread(file_, &before, sizeof before, 0); }) == sizeof before;
  std::optional<Death> death;
  if (whole) {
    const uint64_t index = before.applying.index;
    const bool again = index == 0 || index == before.last_death_index;
    now.last_death_index = again ? before.last_death_index : index;
    now.deaths = (again ? before.deaths : 0) + (index == 0 ? 0 : 1);
    if (index != 0) death = {index, before.applying.command, static_cast<uint32_t>(now.deaths)};
  }
  if (system_call([&] { return ::pwrite(file_, &now, sizeof now, 0); }) != sizeof now) return death;
  page_->last_death_index = now.last_death_index;
  page_->deaths = now.deaths;
  // A failed mapping at a fixed address may take the old page with it, so it is tried elsewhere.
  // Touching a mapping beyond the end of its file would end the process.
  struct stat status = {};
  const bool long_enough =
      ::fstat(file_, &status) == 0 && status.st_size >= static_cast<off_t>(sizeof(Page));
  void* shared =
      long_enough ? ::mmap(nullptr, sizeof(Page), read_write, MAP_SHARED, file_, 0) : MAP_FAILED;
  mapped_ = shared != MAP_FAILED && ::mremap(shared, sizeof(Page), sizeof(Page),
                                             MREMAP_MAYMOVE | MREMAP_FIXED, page_) != MAP_FAILED;
  recording = this;
  for (const int signal : fatal_signals) {
    struct sigaction action = {};
    ::sigaction(signal, nullptr, &action);
    if (action.sa_handler != SIG_DFL) continue;  // a sanitizer's
    action.sa_sigaction = on_fatal_signal;
    action.sa_flags = SA_SIGINFO;
    ::sigaction(signal, &action, nullptr);
  }
  return death;
}

void CrashRecord::record_only_fatal_signals() {
  if (!mapped_) return;
  const uint64_t index = page_->last_death_index, deaths = page_->deaths;
  void* memory =
      ::mmap(page_, sizeof(Page), read_write, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0);
  COTERIE_ASSERT(memory != MAP_FAILED);
  page_->last_death_index = index;
  page_->deaths = deaths;
  mapped_ = false;
}

std::string name_of_entry(uint64_t index) {
  const auto [group, in_log] = place_of(index);
  return fmt::format("entry {}{}", in_log, group == 0 ? "" : fmt::format(" of group {}", group));
}

std::string describe(const CrashRecord::Death& death) {
  const auto [group, index] = place_of(death.index);
  const std::string what =
      fmt::format("{} ({})", name_of_entry(death.index),
                  death.command == 0 ? "before its first request"
                                     : "command " + node::command_name(death.command));
  if (death.times < 2) {
    return fmt::format(
        "the last process of this node ended while it applied {}. That is harmless unless it "
        "happens again",
        what);
  }
  if (group != 0) {
    return fmt::format(
        "this node has died {} times while it applied {}. Give it more memory. If no replica of "
        "the group gets past the entry, stop their nodes and run `coterie recover --group {} "
        "--skip-entry {}` on one (docs/operate/recovery.md)",
        death.times, what, group, index);
  }
  return fmt::format(
      "this node has died {} times while it applied {}. Give it more memory. If no node gets past "
      "the entry, stop all of them and run `coterie recover --skip-entry {}` on one "
      "(docs/operate/recovery.md)",
      death.times, what, index);
}

}  // namespace coterie::server
