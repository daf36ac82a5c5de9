// See tracee.h.
#if defined(__x86_64__)
#include "coterie/course/exercise_runner/host/tracee.h"

#include <elf.h>
#include <sys/ptrace.h>
#include <sys/uio.h>

namespace coterie::exercise {

namespace {

constexpr uint64_t no_call = ~uint64_t{0};
constexpr std::string_view syscall_code = "\x0f\x05", rdtsc_code = "\x0f\x31",
                           rdtscp_code = "\x0f\x01\xf9";

// ERESTARTSYS and its kin, which the kernel turns into EINTR or a new start of the call.
bool asks_for_restart(int64_t result) { return result <= -512 && result >= -516; }

}  // namespace

user_regs_struct Tracee::registers() const {
  user_regs_struct registers{};
  ptrace(PTRACE_GETREGS, id_, nullptr, &registers);
  return registers;
}

void Tracee::set(const user_regs_struct& registers) const {
  ptrace(PTRACE_SETREGS, id_, nullptr, &registers);
}

void Tracee::resume(int signal) const { ptrace(PTRACE_CONT, id_, nullptr, int64_t{signal}); }

pid_t Tracee::event_thread() const {
  uint64_t thread = 0;
  ptrace(PTRACE_GETEVENTMSG, id_, nullptr, &thread);
  return static_cast<pid_t>(thread);
}

SystemCall Tracee::enter() {
  entry_ = registers();
  return {entry_.orig_rax, {entry_.rdi, entry_.rsi, entry_.rdx, entry_.r10, entry_.r8, entry_.r9}};
}

void Tracee::begin_instead(const SystemCall& call) const {
  user_regs_struct changed = entry_;
  changed.orig_rax = call.number;
  changed.rdi = call.arguments[0];
  changed.rsi = call.arguments[1];
  changed.rdx = call.arguments[2];
  changed.r10 = call.arguments[3];
  changed.r8 = call.arguments[4];
  changed.r9 = call.arguments[5];
  set(changed);
  ptrace(PTRACE_SYSCALL, id_, nullptr, nullptr);
}

int64_t Tracee::result() const { return static_cast<int64_t>(registers().rax); }

void Tracee::finish(int64_t result) const {
  user_regs_struct changed = entry_;
  if (!asks_for_restart(result)) changed.orig_rax = no_call;
  changed.rax = static_cast<uint64_t>(result);
  set(changed);
}

void Tracee::repeat() const {
  user_regs_struct changed = entry_;
  changed.rax = entry_.orig_rax;
  changed.orig_rax = no_call;
  changed.rip -= syscall_code.size();
  set(changed);
}

// The stack holds the count of arguments, arguments, 0, environment, 0, and the auxiliary vector.
uint64_t Tracee::hide_vdso() const {
  constexpr uint64_t word = sizeof(uint64_t);
  uint64_t at = registers().rsp;
  at += (read<uint64_t>(at) + 2) * word;
  while (read<uint64_t>(at) != 0) at += word;
  uint64_t random_bytes = 0;
  for (at += word; read<uint64_t>(at) != AT_NULL; at += 2 * word) {
    const auto type = read<uint64_t>(at);
    if (type == AT_SYSINFO_EHDR) write(at, uint64_t{AT_IGNORE});
    if (type == AT_RANDOM) random_bytes = read<uint64_t>(at + word);
  }
  return random_bytes;
}

bool Tracee::answer_counter(uint64_t ticks) const {
  user_regs_struct changed = registers();
  const std::string code = read_bytes(changed.rip, rdtscp_code.size());
  const bool with_processor = code == rdtscp_code;
  if (!with_processor && !code.starts_with(rdtsc_code)) return false;
  changed.rip += with_processor ? rdtscp_code.size() : rdtsc_code.size();
  changed.rax = ticks & UINT32_MAX;
  changed.rdx = ticks >> 32;
  if (with_processor) changed.rcx = 0;
  set(changed);
  return true;
}

std::string Tracee::read_bytes(uint64_t address, size_t size) const {
  std::string bytes(size, '\0');
  const iovec here{bytes.data(), size}, there{reinterpret_cast<void*>(address), size};
  if (address != 0) process_vm_readv(id_, &here, 1, &there, 1, 0);
  return bytes;
}

void Tracee::write_bytes(uint64_t address, std::string_view bytes) const {
  const iovec here{const_cast<char*>(bytes.data()), bytes.size()},
      there{reinterpret_cast<void*>(address), bytes.size()};
  if (address != 0) process_vm_writev(id_, &here, 1, &there, 1, 0);
}

}  // namespace coterie::exercise
#endif
