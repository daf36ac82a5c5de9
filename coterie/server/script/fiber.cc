// See fiber.h. The sanitizers have to be told of each change of stack.
#include "coterie/server/script/fiber.h"

#ifdef __wasm__

std::unique_ptr<coterie::script::Fiber> coterie::script::Fiber::make(
    std::function<void()> /*body*/) {
  return nullptr;
}

#else

#include <utility>

#include <sys/mman.h>
#include <ucontext.h>

#ifdef __has_feature
#define COTERIE_FIBER_UNDER(sanitizer) __has_feature(sanitizer)
#else
#define COTERIE_FIBER_UNDER(sanitizer) 0
#endif
#if defined(__SANITIZE_ADDRESS__) || COTERIE_FIBER_UNDER(address_sanitizer)
#define COTERIE_FIBER_ASAN
#include <sanitizer/asan_interface.h>
#elif defined(__SANITIZE_THREAD__) || COTERIE_FIBER_UNDER(thread_sanitizer)
#define COTERIE_FIBER_TSAN
#include <sanitizer/tsan_interface.h>
#endif

namespace coterie::script {

namespace {

// Only addresses are reserved. The limits on nesting keep scripts far below this size.
constexpr size_t fiber_stack_bytes = 4u << 20, fiber_guard_bytes = 64u << 10;

// Where execution goes on when a stack is entered again.
struct StackPlace {
  ucontext_t registers = {};
  const void* bottom = nullptr;
  size_t bytes = 0;
  void* of_sanitizer = nullptr;
};

void note_arrival([[maybe_unused]] StackPlace& here, [[maybe_unused]] StackPlace& from) {
#ifdef COTERIE_FIBER_ASAN
  __sanitizer_finish_switch_fiber(here.of_sanitizer, &from.bottom, &from.bytes);
#endif
}

// Not by swapcontext(), for which AddressSanitizer prints a warning.
[[gnu::noinline]] void switch_stack(StackPlace& from, StackPlace& to) {
  volatile bool is_back = false;
  getcontext(&from.registers);
  if (is_back) return note_arrival(from, to);
  is_back = true;
#if defined(COTERIE_FIBER_ASAN)
  __sanitizer_start_switch_fiber(&from.of_sanitizer, to.bottom, to.bytes);
#elif defined(COTERIE_FIBER_TSAN)
  from.of_sanitizer = __tsan_get_current_fiber();
  __tsan_switch_to_fiber(to.of_sanitizer, 0);
#endif
  setcontext(&to.registers);
}

// A stack that runs one body after the other.
class FiberStack {
 public:
  static std::unique_ptr<FiberStack> make() {
    void* const memory = mmap(nullptr, fiber_stack_bytes, PROT_READ | PROT_WRITE,
                              MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
    if (memory == MAP_FAILED) return nullptr;
    madvise(memory, fiber_stack_bytes, MADV_NOHUGEPAGE);
    auto stack = std::make_unique<FiberStack>(memory);
    return mprotect(memory, fiber_guard_bytes, PROT_NONE) == 0 ? std::move(stack) : nullptr;
  }
  explicit FiberStack(void* memory) : memory_(memory) {
    getcontext(&inside_.registers);
    inside_.bottom = inside_.registers.uc_stack.ss_sp = memory_;
    inside_.bytes = inside_.registers.uc_stack.ss_size = fiber_stack_bytes;
    makecontext(&inside_.registers, run_bodies, 0);
#ifdef COTERIE_FIBER_TSAN
    inside_.of_sanitizer = __tsan_create_fiber(0);
#endif
  }
  ~FiberStack() {
#if defined(COTERIE_FIBER_ASAN)
    // The sanitizer frees its own frames for a stack only when that stack is left for good.
    body = [this] {
      const StackPlace& to = outside_;
      __sanitizer_start_switch_fiber(nullptr, to.bottom, to.bytes);
      setcontext(&to.registers);
    };
    enter();
    __asan_unpoison_memory_region(memory_, fiber_stack_bytes);
#elif defined(COTERIE_FIBER_TSAN)
    __tsan_destroy_fiber(inside_.of_sanitizer);
#endif
    munmap(memory_, fiber_stack_bytes);
  }
  FiberStack(const FiberStack&) = delete;
  FiberStack& operator=(const FiberStack&) = delete;

  void enter() {
    entered = this;
    switch_stack(outside_, inside_);
  }
  void leave() { switch_stack(inside_, outside_); }

  std::function<void()> body;

 private:
  static void run_bodies() {
    FiberStack& stack = *entered;
    note_arrival(stack.inside_, stack.outside_);
    for (;;) {
      stack.body();
      stack.leave();
    }
  }

  static inline constinit thread_local FiberStack* entered = nullptr;
  void* const memory_;
  StackPlace inside_, outside_;
};

// Most bodies return before the next begins, so one spare stack saves nearly all mappings.
thread_local std::unique_ptr<FiberStack> spare_fiber_stack;

class FiberOnStack final : public Fiber {
 public:
  explicit FiberOnStack(std::unique_ptr<FiberStack> stack) : stack_(std::move(stack)) {}
  ~FiberOnStack() override {
    stack_->body = nullptr;
    spare_fiber_stack = std::move(stack_);
  }
  void resume() override { stack_->enter(); }
  void suspend() override { stack_->leave(); }

 private:
  std::unique_ptr<FiberStack> stack_;
};

}  // namespace

std::unique_ptr<Fiber> Fiber::make(std::function<void()> body) {
  std::unique_ptr<FiberStack> stack = std::move(spare_fiber_stack);
  if (stack == nullptr) stack = FiberStack::make();
  if (stack == nullptr) return nullptr;
  stack->body = std::move(body);
  return std::make_unique<FiberOnStack>(std::move(stack));
}

}  // namespace coterie::script

#endif
