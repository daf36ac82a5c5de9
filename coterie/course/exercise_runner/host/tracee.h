// The registers and the memory of a traced thread on x86-64 (ptrace(2); System V ABI, 3.4 and A.2).
// The thread is stopped. If it has been killed meanwhile, nothing is done and zeros are read; its
// end is the next event.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include <sys/types.h>
#include <sys/user.h>

namespace coterie::exercise {

struct SystemCall {
  uint64_t number = 0;
  std::array<uint64_t, 6> arguments{};
};

class Tracee {
 public:
  explicit Tracee(pid_t id) : id_(id) {}
  pid_t id() const { return id_; }

  void resume(int signal) const;
  // Of the event that it has stopped at: a new thread, or who it was before exec.
  pid_t event_thread() const;

  // At the entry of a system call. The next four refer to that call.
  SystemCall enter();
  // Makes another call in its place, and stops when that has returned.
  void begin_instead(const SystemCall& call) const;
  int64_t result() const;
  void finish(int64_t result) const;  // the call returns this when the thread resumes
  void repeat() const;                // the thread makes the call again when it resumes

  // After exec: hides the vDSO, through which clocks are read without a system call. Returns the
  // address of the 16 random bytes that the kernel gives to each program.
  uint64_t hide_vdso() const;
  // After SIGSEGV: if the instruction reads the time stamp counter, gives it `ticks`.
  bool answer_counter(uint64_t ticks) const;

  std::string read_bytes(uint64_t address, size_t size) const;
  void write_bytes(uint64_t address, std::string_view bytes) const;
  template <class T>
  T read(uint64_t address) const {
    T value{};
    read_bytes(address, sizeof value).copy(reinterpret_cast<char*>(&value), sizeof value);
    return value;
  }
  template <class T>
  void write(uint64_t address, const T& value) const {
    write_bytes(address, {reinterpret_cast<const char*>(&value), sizeof value});
  }

 private:
  user_regs_struct registers() const;
  void set(const user_regs_struct& registers) const;

  pid_t id_;
  user_regs_struct entry_{};
};

}  // namespace coterie::exercise
