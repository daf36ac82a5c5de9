// See once_writer.h.
#include "coterie/client/once_writer.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::client {

namespace {

void append_once(std::string& bytes, std::string_view name, uint64_t number,
                 std::span<const std::string> command) {
  const std::string digits = std::to_string(number);
  const std::string_view prefix[] = {"ONCE", name, digits};
  append_request(bytes, prefix, command);
}

// A command that only fails. There are two, because a user may be allowed just one of them.
struct Spoiler {
  Command command;
  std::string_view error;
};

std::vector<Spoiler> spoilers() {
  return {{{"FCALL", "coterie_no_such_function", "0"}, "ERR Function not found"},
          {{"ONERROR", "ROLLBACK"}, "ERR ONERROR ROLLBACK must be the first command"}};
}

bool may_be_unstored(const resp::Value& reply) {
  return is_error_with(reply, "OOM ") || is_error_with(reply, "NOPERM ") ||
         is_error_with(reply, "NOAUTH ") || is_error_with(reply, "DISKFULL ");
}

// The error of a transaction that has failed, with the place of the command among the caller's own.
// `replies` are those to MULTI, ONERROR, the commands and EXEC.
resp::Value transaction_error(std::vector<resp::Value> replies) {
  const auto first = std::ranges::find_if(replies, &resp::Value::is_error);
  if (first == replies.end())
    return {resp::Value::Kind::error, 0, "EXECABORT Nothing was done", {}};
  const auto place = first - replies.begin() - 1;
  std::string& text = first->text;
  if (place < 1) {
    text = "EXECABORT Transaction discarded because of: " + text;
  } else if (first + 1 != replies.end()) {
    text =
        fmt::format("EXECABORT Transaction discarded because command {} failed: {}", place, text);
  }
  return std::move(*first);
}

}  // namespace

void AbandonedNumbers::add(const std::string& name, uint64_t first, size_t count) {
  const std::lock_guard lock(mutex_);
  for (size_t i = 0; i < count && numbers_.size() < numbers_max; ++i)
    numbers_.emplace(name, first + i);
}

// A number stays listed until it is used up, so a write that begins meanwhile waits for it too.
Result<void> AbandonedNumbers::use_up(Dispatcher& dispatcher, Instant deadline,
                                      const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  if (numbers_.empty()) return {};
  const auto numbers = numbers_;
  lock.unlock();
  Request all{.rules = {.kind = CallKind::write, .deadline = deadline},
              .replies = numbers.size() * spoilers().size(),
              .stop = stop};
  for (const Spoiler& spoiler : spoilers()) {
    for (const auto& [name, number] : numbers)
      append_once(all.bytes, name, number, spoiler.command);
  }
  // A number that has expired is used up. Neither a full table of names nor a cluster that lacks
  // ONERROR may hold up other writes.
  all.judge = [](const resp::Value& reply) {
    return is_error_with(reply, "ONCE") || is_error_with(reply, "TRYAGAIN 'onerror'")
               ? guard::Outcome::done
               : outcome_of(reply);
  };
  if (const Result<Answer> answer = dispatcher.run(all); !answer) {
    if (answer.error().fault != Fault::outcome_unknown) return std::unexpected(answer.error());
    return fail(Fault::timed_out, "not sent, because an earlier write is still unanswered");
  }
  lock.lock();
  for (const auto& one : numbers) numbers_.erase(one);
  return {};
}

template <class Send>
auto OnceWriter::with_numbers(size_t count, size_t decisive, Send&& send) -> decltype(send(0)) {
  if (!has_written_) COTERIE_CHECK(abandoned_.use_up(dispatcher_, deadline_, stop_));
  const uint64_t first = std::exchange(name_.next_number, name_.next_number + count);
  auto result = send(first);
  if (!result && result.error().fault == Fault::outcome_unknown)
    abandoned_.add(name_.text, first, decisive);
  return result;
}

Request OnceWriter::request() const {
  return {.rules = {.kind = CallKind::write, .deadline = deadline_, .has_written = has_written_},
          .stop = stop_};
}

Request OnceWriter::request_of_many(std::span<const Command> commands, uint64_t first,
                                    bool rolls_back) const {
  Request many = request();
  if (!commands.empty()) many.rules.slot = likely_slot(commands[0]);
  many.after_multi = true;
  many.replies = commands.size() + (rolls_back ? 2 : 1);
  if (rolls_back) append_request(many.bytes, {}, Command{"ONERROR", "ROLLBACK"});
  for (size_t i = 0; i < commands.size(); ++i) {
    // A long transaction needs further names to have all its replies kept.
    const size_t part = i / replies_kept;
    append_once(many.bytes, part == 0 ? name_.text : fmt::format("{}/{}", name_.text, part),
                first + i, commands[i]);
  }
  append_request(many.bytes, {}, Command{"EXEC"});
  return many;
}

Result<std::optional<resp::Value>> OnceWriter::use_up(uint64_t number) {
  has_written_ = true;
  const std::vector<Spoiler> all = spoilers();
  resp::Value stored;
  for (const Spoiler& spoiler : all) {
    Request last = request();
    append_once(last.bytes, name_.text, number, spoiler.command);
    last.judge = [&](const resp::Value& reply) {
      if (&spoiler != &all.back() && is_error_with(reply, "NOPERM "))
        return guard::Outcome::refused;
      return may_be_unstored(reply) ? guard::Outcome::failed : outcome_of(reply);
    };
    COTERIE_TRY(answer, dispatcher_.run(last));
    stored = std::move(answer.replies[0]);
    if (!may_be_unstored(stored)) break;
  }
  const auto has_used_it = [&](const Spoiler& one) { return is_error_with(stored, one.error); };
  if (std::ranges::any_of(all, has_used_it)) return std::nullopt;
  return stored;
}

Result<resp::Value> OnceWriter::confirm(resp::Value reply, uint64_t number, bool in_doubt) {
  if (!in_doubt || !may_be_unstored(reply)) return reply;
  COTERIE_TRY(stored, use_up(number));
  return stored ? *std::move(stored) : std::move(reply);
}

Result<resp::Value> OnceWriter::write_numbered(const Command& command, uint64_t number,
                                               bool in_doubt) {
  has_written_ |= in_doubt;
  Request one = request();
  one.rules.slot = likely_slot(command);
  append_once(one.bytes, name_.text, number, command);
  COTERIE_TRY(answer, dispatcher_.run(one));
  has_written_ = true;
  return confirm(std::move(answer.replies[0]), number, in_doubt || answer.in_doubt);
}

Result<resp::Value> OnceWriter::write(const Command& command) {
  return with_numbers(1, 1,
                      [&](uint64_t number) { return write_numbered(command, number, false); });
}

// A batch is a transaction for the sake of its order. Of separate commands, a node could refuse one for
// the moment and then execute the next.
Result<void> OnceWriter::write_batch(std::span<const Command> commands, uint64_t first,
                                     std::vector<resp::Value>& replies) {
  COTERIE_TRY(answer, dispatcher_.run(request_of_many(commands, first, false)));
  std::vector<resp::Value>& executed = answer.replies.back().elements;
  // One command that is refused when it is queued discards them all. Then each is sent by itself.
  const bool is_discarded = executed.size() != commands.size();
  has_written_ |= !is_discarded;
  for (size_t i = 0; i < commands.size(); ++i) {
    COTERIE_TRY(reply, is_discarded ? write_numbered(commands[i], first + i, answer.in_doubt)
                                    : confirm(std::move(executed[i]), first + i, answer.in_doubt));
    replies.push_back(std::move(reply));
  }
  return {};
}

Result<std::vector<resp::Value>> OnceWriter::pipeline(std::span<const Command> commands) {
  constexpr size_t batch_bytes_max = 1u << 20;
  std::vector<resp::Value> replies;
  replies.reserve(commands.size());
  while (!commands.empty()) {
    size_t count = 0;
    for (size_t bytes = 0; count < std::min(commands.size(), replies_kept); ++count) {
      for (const std::string& word : commands[count]) bytes += word.size();
      if (count > 0 && bytes > batch_bytes_max) break;
    }
    if (count == 1) {
      COTERIE_TRY(reply, write(commands[0]));
      replies.push_back(std::move(reply));
    } else {
      const auto send = [&](uint64_t first) {
        return write_batch(commands.first(count), first, replies);
      };
      COTERIE_CHECK(with_numbers(count, count, send));
    }
    commands = commands.subspan(count);
  }
  return replies;
}

Result<resp::Value> OnceWriter::transaction(std::span<const Command> commands) {
  return with_numbers(commands.size(), 1,
                      [&](uint64_t first) { return write_transaction(commands, first); });
}

Result<resp::Value> OnceWriter::write_transaction(std::span<const Command> commands,
                                                  uint64_t first) {
  COTERIE_TRY(answer, dispatcher_.run(request_of_many(commands, first, true)));
  if (answer.replies.back().elements.empty() && answer.in_doubt) {
    // An error under the first number rolls back every copy that comes later.
    COTERIE_TRY(stored, use_up(first));
    if (stored) {
      Request again = request_of_many(commands, first, true);
      again.judge = [](const resp::Value& reply) {
        return reply.is_error() ? guard::Outcome::unknown : guard::Outcome::done;
      };
      COTERIE_TRY(committed, dispatcher_.run(again));
      answer = std::move(committed);
    }
  }
  resp::Value& all = answer.replies.back();
  if (all.elements.empty()) return transaction_error(std::move(answer.replies));
  all.elements.erase(all.elements.begin());  // that of ONERROR
  return std::move(all);
}

}  // namespace coterie::client
