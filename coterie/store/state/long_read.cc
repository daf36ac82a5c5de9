// See long_read.h. The command is executed as State::read() does it; only its LargeReply is kept,
// and goes on when it is asked to.
#include "coterie/store/state/long_read.h"

#include <algorithm>
#include <string>
#include <vector>

#include "coterie/store/state/executor.h"
#include "coterie/store/state/large_reply.h"
#include "coterie/store/state/observer.h"

namespace coterie::state {

namespace {

constexpr uint64_t elements_of_a_turn_max = 10'000;  // what State::read() may look at
constexpr uint64_t bytes_of_a_turn_max = 4u << 20;

}  // namespace

bool is_long_read(const State& state, const CommandDefinition& command, uint8_t db,
                  std::span<const std::string_view> args) {
  if ((command.flags & flag_large_reply) == 0) return false;
  LargeReplyUse use;
  use.only_cost = true;
  ReplyBuilder errors(0);
  run_read(state.data(), 0, command, db, args, errors, &use);
  return use.cost.elements > elements_of_a_turn_max || use.cost.bytes > bytes_of_a_turn_max;
}

struct LongRead::Impl {
  std::vector<std::string> words;
  std::vector<std::string_view> args;  // views of `words`
  ReplyBuilder reply;
  LargeReplyUse large;
  Observer* observer = nullptr;
  RequestOrigin origin;
  std::optional<ObservedCall> call;  // none: it is not observed
};

LongRead::LongRead(const State& state, const CommandDefinition& command, uint8_t db,
                   std::span<const std::string_view> args, uint64_t chance)
    : impl_(std::make_unique<Impl>()) {
  impl_->words.assign(args.begin(), args.end());
  impl_->args.assign(impl_->words.begin(), impl_->words.end());
  if (Observer* observer = state.observer(); observer != nullptr && observer->interested()) {
    impl_->observer = observer;
    impl_->origin = observer->origin();
    observer->begin(impl_->call.emplace(ObservedCall{command, db, impl_->args}));
  }
  run_read(state.data(), chance, command, db, impl_->args, impl_->reply, &impl_->large);
  if (impl_->call) impl_->observer->suspend(*impl_->call);
}

LongRead::~LongRead() = default;
LongRead::LongRead(LongRead&&) noexcept = default;
LongRead& LongRead::operator=(LongRead&&) noexcept = default;

std::optional<Reply> LongRead::advance(size_t elements) {
  LargeReply* large = impl_->large.reply.get();  // nullptr: a short one, which is there
  Observer* observer = impl_->observer;
  if (observer != nullptr) {
    observer->set_origin(impl_->origin);
    observer->resume(*impl_->call);
  }
  const bool complete =
      large == nullptr || large->write(std::max<size_t>(elements, 1), impl_->reply);
  if (observer != nullptr) {
    complete ? observer->end(*impl_->call, impl_->reply.view()) : observer->suspend(*impl_->call);
    observer->clear_origin();
  }
  if (!complete) return std::nullopt;
  return impl_->reply.take();
}

}  // namespace coterie::state
