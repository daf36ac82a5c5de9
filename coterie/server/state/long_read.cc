// See long_read.h. The command is executed as State::read() does it; only its LargeReply is kept,
// and goes on when it is asked to.
#include "coterie/server/state/long_read.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/large_reply.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/lost_values.h"

namespace coterie::state {

namespace {

constexpr uint64_t elements_of_a_turn_max = 10'000;  // what State::read() may look at
constexpr uint64_t bytes_of_a_turn_max = 4u << 20;
constexpr uint64_t slice_bytes = LargeReply::slice_bytes;
constexpr uint64_t element_framing_bytes = 32;  // of an element in a reply, generously

}  // namespace

bool is_long_read(const State& state, const CommandDefinition& command, uint8_t db,
                  std::span<const std::string_view> args) {
  if ((command.flags & flag_large_reply) == 0) return false;
  LargeReplyUse use;
  use.only_cost = true;
  ReplyBuilder errors(0);
  completes_without_loss(state.data().stored_values,
                         [&] { run_read(state.data(), 0, command, db, args, errors, &use); });
  return use.cost.elements > elements_of_a_turn_max || use.cost.bytes > bytes_of_a_turn_max;
}

struct LongRead::Impl {
  void reserve_if_large();
  bool write_slice(uint64_t elements);
  void give_up();  // for a value that cannot be read

  std::vector<std::string> words;
  std::vector<std::string_view> args;                // views of `words`
  std::optional<ReplyBuilder> reply{std::in_place};  // never none
  bool reserved = false;                             // it has room for the whole
  bool all_written = false;                          // but for deferred strings
  std::shared_ptr<StoredValues> stored_values;       // null: there are none
  LargeReplyUse large;
  Observer* observer = nullptr;
  RequestOrigin origin;
  std::optional<ObservedCall> call;  // none: it is not observed
};

// A reply that proves large gets all its room at once: doubling it would copy all that is written,
// in one turn. With long strings the first element would already be too much.
void LongRead::Impl::reserve_if_large() {
  const LargeReply::Cost& cost = large.cost;
  // Strings of stored values may be gone in the next turn.
  const bool defers = stored_values == nullptr && large.reply->keeps_long_strings();
  const bool is_large = reply->size() > slice_bytes / 2 || (defers && cost.bytes > slice_bytes);
  if (!is_large || cost.bytes == 0 || reply->too_large() || std::exchange(reserved, true)) return;
  const Reply written = reply->take();
  const size_t bytes_max = reply->bytes_max();
  const uint64_t expected_bytes = cost.bytes + cost.elements * element_framing_bytes;
  reply.emplace(static_cast<size_t>(std::min<uint64_t>(expected_bytes, bytes_max)), bytes_max);
  reply->raw(written.view());
  if (defers) reply->defer_strings_above(slice_bytes);
}

// Of large elements it takes fewer, and of a long string a part.
bool LongRead::Impl::write_slice(uint64_t elements) {
  if (!reply->has_deferred()) {
    const uint64_t element_bytes = large.cost.bytes / std::max<uint64_t>(large.cost.elements, 1);
    if (element_bytes > 0) elements = std::min(elements, slice_bytes / element_bytes);
    reserve_if_large();
    all_written = large.reply->write(std::max<uint64_t>(elements, 1), *reply);
  }
  if (reply->has_deferred()) reply->copy_deferred(slice_bytes);
  return all_written && !reply->has_deferred();
}

void LongRead::Impl::give_up() {
  reply.emplace().error(unreadable_value_error);
  large.reply = nullptr;
}

LongRead::LongRead(const State& state, const CommandDefinition& command, uint8_t db,
                   std::span<const std::string_view> args, uint64_t chance, uint32_t user,
                   LongScripts* long_scripts)
    : impl_(std::make_unique<Impl>()) {
  impl_->stored_values = state.data().stored_values;
  impl_->words.assign(args.begin(), args.end());
  impl_->args.assign(impl_->words.begin(), impl_->words.end());
  if (Observer* observer = state.observer(); observer != nullptr && observer->interested()) {
    impl_->observer = observer;
    impl_->origin = observer->origin();
    observer->begin(impl_->call.emplace(ObservedCall{command, db, impl_->args}));
  }
  impl_->large.long_scripts = long_scripts;
  const auto begin = [&] {
    run_read(state.data(), chance, command, db, impl_->args, *impl_->reply, &impl_->large, nullptr,
             user);
    if (impl_->large.reply != nullptr) impl_->large.cost = impl_->large.reply->cost();
  };
  if (!completes_without_loss(impl_->stored_values, begin)) impl_->give_up();
  if (!impl_->call) return;
  // An observer that sees only the first slice gets an estimate of the whole.
  impl_->call->traffic_bytes =
      traffic_bytes_of(*impl_->call, impl_->reply->view()) + impl_->large.cost.bytes;
  impl_->observer->suspend(*impl_->call);
  impl_->call->traffic_bytes = 0;
}

LongRead::~LongRead() = default;
LongRead::LongRead(LongRead&&) noexcept = default;
LongRead& LongRead::operator=(LongRead&&) noexcept = default;

bool LongRead::is_waiting() const {
  return impl_->large.reply != nullptr && impl_->large.reply->is_waiting();
}

uint64_t LongRead::timeout_ms() const {
  return impl_->large.reply != nullptr ? impl_->large.reply->timeout_ms() : 0;
}

std::optional<Reply> LongRead::advance(size_t elements) {
  LargeReply* large = impl_->large.reply.get();  // nullptr: a short one, which is there
  Observer* observer = impl_->observer;
  if (observer != nullptr) {
    observer->set_origin(impl_->origin);
    observer->resume(*impl_->call);
  }
  bool complete = true;
  if (large != nullptr && !completes_without_loss(impl_->stored_values,
                                                  [&] { complete = impl_->write_slice(elements); }))
    impl_->give_up();
  if (observer != nullptr) {
    complete ? observer->end(*impl_->call, impl_->reply->view()) : observer->suspend(*impl_->call);
    observer->clear_origin();
  }
  if (!complete) return std::nullopt;
  return impl_->reply->take();
}

}  // namespace coterie::state
