// See call_filter.h.
#include "coterie/course/exercise_runner/host/call_filter.h"

#include <cstddef>

#include <linux/seccomp.h>
#include <sys/prctl.h>

namespace coterie::exercise {

CallFilter::CallFilter()
    : code_{BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
            BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)} {}

void CallFilter::skip(uint32_t call, uint16_t error) { add(call, SECCOMP_RET_ERRNO | error); }

void CallFilter::trace(uint32_t call) { add(call, SECCOMP_RET_TRACE); }

void CallFilter::add(uint32_t call, uint32_t action) {
  code_.insert(code_.end() - 1, {BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1),
                                 BPF_STMT(BPF_RET | BPF_K, action)});
}

bool CallFilter::install() const {
  const sock_fprog program{static_cast<uint16_t>(code_.size()),
                           const_cast<sock_filter*>(code_.data())};
  return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
         prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

}  // namespace coterie::exercise
