// See client.h.
#include "coterie/client/client.h"

#include <algorithm>
#include <atomic>
#include <ctime>

#include <fmt/format.h>
#include <sys/random.h>
#include <unistd.h>

#include "coterie/base/assert.h"
#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/once_writer.h"
#include "coterie/client/warning.h"

namespace coterie::client {

namespace {

// The reply that ends a blocked command goes through the log, perhaps during an election.
constexpr Duration block_reply_margin = seconds(2);
constexpr Duration option_time_max = seconds(86'400);

Result<void> check_commands(std::span<const Command> commands) {
  for (const Command& command : commands) {
    if (command.empty()) return fail(Fault::invalid, "a command needs at least its name");
    if (!changes_connection(command)) continue;
    return fail(Fault::invalid,
                fmt::format("{} would change a connection that other calls share: use a RedisLink",
                            readable(command[0])));
  }
  return {};
}

Result<Request> request_for(const Command& command, const CallRules& rules, std::stop_token stop) {
  COTERIE_CHECK(check_commands({&command, 1}));
  Request request{.rules = rules, .stop = std::move(stop)};
  request.rules.slot = likely_slot(command);
  append_request(request.bytes, {}, command);
  return request;
}

template <class Value>
void take_from_url(ClientOptions& options, Value ClientOptions::*option, std::string_view name,
                   const std::optional<Value>& of_url) {
  if (!of_url) return;
  if (options.*option == ClientOptions().*option) options.*option = *of_url;
  if (options.*option != *of_url)
    warn(fmt::format("the option `{}` replaces what the URL says", name));
}

}  // namespace

Instant now() {
  timespec time{};
  clock_gettime(CLOCK_BOOTTIME, &time);
  return Instant{} + seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
}

Instant after(Duration time) {
  const Instant start = now();
  return time >= Instant::never() - start ? Instant::never() : start + time;
}

uint64_t random_bits() {
  uint64_t bits = 0;
  const ssize_t drawn = system_call([&] { return ::getrandom(&bits, sizeof bits, 0); });
  COTERIE_ASSERT(drawn == static_cast<ssize_t>(sizeof bits));
  return bits;
}

// What a child must not share with its parent after fork(): connections, names and locks.
struct ProcessState {
  explicit ProcessState(std::unique_ptr<Dispatcher> its_dispatcher)
      : dispatcher(std::move(its_dispatcher)) {}

  template <class Write>
  auto with_writer(const Limit& limit, Write&& write) {
    std::unique_lock lock(mutex);
    if (idle_names.empty())
      idle_names.push_back({fmt::format("{:016x}{:016x}", random_bits(), random_bits())});
    OnceName name = std::move(idle_names.back());
    idle_names.pop_back();
    lock.unlock();
    OnceWriter writer(*dispatcher, abandoned, name, *limit.deadline, limit.stop);
    auto result = write(writer);
    lock.lock();
    idle_names.push_back(std::move(name));
    return result;
  }

  const pid_t process = ::getpid();
  const std::unique_ptr<Dispatcher> dispatcher;
  AbandonedNumbers abandoned;
  std::mutex mutex;
  std::vector<OnceName> idle_names;
};

// A child leaves its parent's state untouched: even closing a TLS connection would end it for both.
struct Client::Shared {
  Shared(Duration call_timeout, std::string own_zone, uint32_t own_database,
         std::unique_ptr<Dispatcher> dispatcher)
      : timeout(call_timeout),
        zone(std::move(own_zone)),
        database(own_database),
        state(new ProcessState(std::move(dispatcher))) {}
  ~Shared() {
    if (state.load()->process == ::getpid()) delete state.load();
  }

  ProcessState& own() {
    ProcessState* present = state.load();
    if (present->process == ::getpid()) return *present;
    auto fresh = std::make_unique<ProcessState>(present->dispatcher->after_fork());
    return state.compare_exchange_strong(present, fresh.get()) ? *fresh.release() : *present;
  }

  const Duration timeout;
  const std::string zone;
  const uint32_t database;
  std::atomic<ProcessState*> state;
};

Result<Client> Client::create(ClientOptions options) {
  COTERIE_TRY(urls, with_settings_of_first(options.urls));
  const RedisUrl& first = options.urls.front();
  take_from_url(options, &ClientOptions::timeout, "timeout", first.timeout);
  take_from_url(options, &ClientOptions::discover, "discover", first.discover);
  if (!first.zone.empty())
    take_from_url(options, &ClientOptions::zone, "zone", std::optional(first.zone));
  if (options.timeout.ns <= 0) return fail(Fault::invalid, "`timeout` must be positive");
  for (const Duration time : {options.silence, options.connect_timeout}) {
    if (time.ns <= 0 || time > option_time_max)
      return fail(Fault::invalid,
                  "`silence` and `connect_timeout` must be positive, and at most a day");
  }
  std::optional<tls::Context> context;
  if (urls[0].use_tls) {
    Result<tls::Context> loaded = tls_context_for(urls[0]);
    if (!loaded) return fail(Fault::invalid, loaded.error().message);
    context = *std::move(loaded);
  }
  const RouterOptions routing{std::move(urls),    options.zone,        options.discover,
                              options.silence,    options.hedge_reads, random_bits(),
                              options.one_cluster};
  return Client(std::make_shared<Shared>(
      options.timeout, std::move(options.zone), first.database,
      std::make_unique<Dispatcher>(routing, std::move(context), options.connect_timeout)));
}

const std::string& Client::zone() const { return shared_->zone; }

uint32_t Client::database() const { return shared_->database; }

Limit Client::with_deadline(Limit limit) const {
  if (!limit.deadline) limit.deadline = after(shared_->timeout);
  return limit;
}

Result<resp::Value> Client::read(const Command& command, const Limit& limit) const {
  const CallRules rules{.kind = CallKind::read, .deadline = *with_deadline(limit).deadline};
  COTERIE_TRY(request, request_for(command, rules, limit.stop));
  COTERIE_TRY(answer, shared_->own().dispatcher->run(request));
  return std::move(answer.replies[0]);
}

Result<resp::Value> Client::write(const Command& command, const Limit& limit) const {
  COTERIE_CHECK(check_commands({&command, 1}));
  return shared_->own().with_writer(with_deadline(limit),
                                    [&](OnceWriter& writer) { return writer.write(command); });
}

Result<std::vector<resp::Value>> Client::pipeline(std::span<const Command> commands,
                                                  const Limit& limit) const {
  COTERIE_CHECK(check_commands(commands));
  return shared_->own().with_writer(with_deadline(limit),
                                    [&](OnceWriter& writer) { return writer.pipeline(commands); });
}

Result<resp::Value> Client::transaction(std::span<const Command> commands,
                                        const Limit& limit) const {
  COTERIE_CHECK(check_commands(commands));
  if (commands.empty()) return resp::Value{resp::Value::Kind::array, 0, {}, {}};
  return shared_->own().with_writer(
      with_deadline(limit), [&](OnceWriter& writer) { return writer.transaction(commands); });
}

Result<resp::Value> Client::block(const Command& command, Duration blocks_for,
                                  std::stop_token stop) const {
  const Duration longest = Duration{INT64_MAX} - block_reply_margin;
  const CallRules rules{
      .kind = CallKind::block,
      .deadline = after(std::clamp(blocks_for, Duration{}, longest) + block_reply_margin),
      .retry_until = after(std::min(blocks_for, shared_->timeout))};
  COTERIE_TRY(request, request_for(command, rules, std::move(stop)));
  COTERIE_TRY(answer, shared_->own().dispatcher->run(request));
  resp::Value& reply = answer.replies[0];
  const bool was_sent_away =
      is_error_with(reply, "UNBLOCKED this node") || is_error_with(reply, "UNBLOCKED the session");
  return was_sent_away ? resp::Value{} : std::move(reply);
}

Result<NodeReply> Client::ask(const Command& command, const AskOptions& options) const {
  const CallRules rules{.kind = CallKind::ask,
                        .retry_until = after(options.keep_trying),
                        .attempt_timeout = std::min(options.reply_timeout, option_time_max)};
  COTERIE_TRY(request, request_for(command, rules, options.stop));
  request.judge = [&](const resp::Value& reply) {
    return options.passes_on && options.passes_on(reply) ? guard::Outcome::failed
                                                         : guard::Outcome::done;
  };
  COTERIE_TRY(answer, shared_->own().dispatcher->run(request));
  return NodeReply{std::move(answer.replies[0]), std::move(answer.node)};
}

}  // namespace coterie::client
