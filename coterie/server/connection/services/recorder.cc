// See recorder.h.
#include "coterie/server/connection/services/recorder.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/connection/clients/audit.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::server {

namespace {

using state::ObservedCall;

// The client's EXEC, or what stands for it in the log.
bool is_transaction(const ObservedCall& call) {
  return call.command.number == state::number::exec ||
         call.command.has(state::flag_runs_transaction);
}

bool is_from_script(const ObservedCall& call) {
  return call.outer != nullptr &&
         (call.outer->command.reach == state::Reach::script || is_from_script(*call.outer));
}

// The log holds a command's number and not its name: that is written in the case that the client
// used last.
std::vector<std::string> words_of_name(std::string_view name, const Client* client) {
  const std::string whole =
      client != nullptr && client->info().upper_case ? upper_case(name) : std::string(name);
  const size_t bar = whole.find('|');
  if (bar == whole.npos) return {whole};
  return {whole.substr(0, bar), whole.substr(bar + 1)};
}

std::string shown_argument(const ObservedCall& call, size_t i, size_t bytes_max) {
  const auto is_secret = local_part(call.command).is_secret;
  if (is_secret != nullptr && is_secret(call.args, i)) return "(redacted)";
  const std::string_view word = call.args[i];
  if (word.size() <= bytes_max) return std::string(word);
  return fmt::format("{}... ({} more bytes)", word.substr(0, bytes_max), word.size() - bytes_max);
}

uint64_t requests_worth(const ObservedCall& call) {
  return static_cast<uint64_t>(call.spent.ns / Tenants::time_per_request.ns);
}

void charge_time(Tenants& tenants, const Client& client, const ObservedCall& call) {
  if (client.info().share != nullptr) tenants.charge_work(client, requests_worth(call));
}

std::string more_arguments(size_t count) { return fmt::format("... ({} more arguments)", count); }

// In the notation that inline commands are read in (resp::split_words).
void append_quoted(std::string& line, std::string_view word) {
  constexpr std::string_view special = "\\\"\n\r\t\a\b", letters = "\\\"nrtab";
  constexpr std::string_view digits = "0123456789abcdef";
  line += " \"";
  for (const char c : word) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= ' ' && byte <= '~' && c != '\\' && c != '"') {
      line += c;
    } else if (const size_t place = special.find(c); place != special.npos) {
      line += {'\\', letters[place]};
    } else {
      line += {'\\', 'x', digits[byte >> 4], digits[byte & 15]};
    }
  }
  line += '"';
}

}  // namespace

void Recorder::settings_changed() {
  constexpr int64_t far = 1'000'000'000;  // higher thresholds would overflow as nanoseconds
  const int64_t slow = settings_.slow_microseconds < 0 ? far : settings_.slow_microseconds;
  const int64_t spike = settings_.spike_ms == 0 ? far : settings_.spike_ms;
  notable_ = std::min(microseconds(std::min(slow, far)), milliseconds(std::min(spike, far)));
  notable_ = std::min(notable_, Tenants::time_per_request);
  slow_log.resize(std::min(slow_log.size(), static_cast<size_t>(settings_.slow_log_length)));
  choose_nodes();
}

void Recorder::set_monitor(ClientInfo& client, bool monitor) {
  client.monitor = monitor;
  if (monitor) {
    monitors_.insert(client.id);
  } else {
    monitors_.erase(client.id);
  }
  choose_nodes();
}

Duration Recorder::wants_words_from() const {
  if (!monitors_.empty() || settings_.audit != nullptr) return {};
  if (hot_keys != nullptr && !hot_keys->has_ended(context_.now().monotonic)) return {};
  constexpr int64_t never = 1'000'000'000;
  // Replaying a command adds a little to its time.
  const int64_t slow = settings_.slow_microseconds < 0 ? never : settings_.slow_microseconds;
  return microseconds(std::min(slow, never) / 2);
}

void Recorder::begin(ObservedCall& call) {
  call.outer = innermost_;
  if (!monitors_.empty()) [[unlikely]] {
    if (!is_transaction(call)) {
      show_executed(call, call.command.name);
    } else if (!origin().own) {  // else its connection has shown MULTI
      show_executed(call, "multi");
    }
  }
  resume(call);
}

void Recorder::resume(ObservedCall& call) {
  innermost_ = &call;
  call.since = std::exchange(back_to_back, false) ? last_end_ : process_.monotonic();
}

void Recorder::suspend(ObservedCall& call) {
  last_end_ = process_.monotonic();
  call.spent = call.spent + (last_end_ - call.since);
  innermost_ = call.outer;
  // Between the commands of a script the script runs.
  back_to_back = call.outer == nullptr || call.outer->command.number == state::number::exec;
}

void Recorder::end(ObservedCall& call, std::string_view reply) {
  suspend(call);
  if (origin().own) {
    const bool failed = state::has_failed(reply);
    count(call, failed);
    if (hot_keys != nullptr) [[unlikely]]
      count_for_keys(call, reply);
    if (settings_.audit != nullptr && is_from_script(call)) [[unlikely]]
      settings_.audit->executed_in_script(requester(), origin().user, call, reply);
    if (failed || !inner_error_.empty()) [[unlikely]] {
      if (failed && inner_error_of_ == &call) inner_error_.clear();
      note_inner_error(failed ? reply.substr(1) : std::string_view{});
    }
  }
  if (call.spent >= notable_ && !is_from_script(call)) [[unlikely]] {
    const Client* client = requester();
    if (origin().own) log_if_slow(call, client);
    if (call.outer == nullptr && client != nullptr) {
      charge_time(tenants_, *client, call);
    } else if (call.outer == nullptr && origin().own && origin().node) {
      tenants_.charge_user(origin().user, requests_worth(call));
    }
    note_if_spike(call);
  }
  if (!monitors_.empty() && is_transaction(call)) show_executed(call, "exec");
}

void Recorder::refused(const state::CommandDefinition& command, std::string_view error) {
  if (!origin().own) return;
  ++measurements_.commands.of(command).rejected;
  note_inner_error(error);
}

void Recorder::denied(const state::DeniedRequest& denial) {
  if (!origin().own) return;
  refused(*denial.command, denial.error);
  permissions_.deny(requester(), denial);
}

void Recorder::logged(std::string_view text) {
  constexpr size_t bytes_max = 1'000;
  if (origin().own) context_.warn("script: " + readable(text, bytes_max));
}

Outcome Recorder::run_local(const state::CommandDefinition& command, LocalCall& call) {
  const ReplyQueue& replies = call.client.pipeline().replies();
  const auto under_way = [&] { return replies.log_under_way() + replies.reads_under_way(); };
  const size_t before = under_way();
  const Instant began = process_.monotonic();
  if (command.local == nullptr) {
    reply_help(*context_.commands().find(call.words[0]), call.reply);
  } else if (local_part(command).run(call) == Outcome::held) {
    return Outcome::held;
  }
  // A transaction that went to the state is recorded when it is executed.
  if (under_way() > before && command.has(state::flag_runs_transaction)) return Outcome::done;
  ObservedCall done{command, call.client.info().db, call.words.subspan(command.name_words)};
  done.spent = process_.monotonic() - began;
  measurements_.response_times.set_time(began + done.spent);
  const bool failed = state::has_failed(call.reply.view());
  if (failed && call.in_transaction) measurements_.count_error(call.reply.view().substr(1));
  executed_locally(call.client, done, failed);
  if (hot_keys != nullptr) count_for_keys(done, call.reply.view());
  return Outcome::done;
}

void Recorder::executed_locally(const Client& client, const ObservedCall& call, bool failed) {
  count(call, failed);
  if (call.spent >= notable_) {
    log_if_slow(call, &client);
    charge_time(tenants_, client, call);
    note_if_spike(call);
  }
  if (!monitors_.empty()) show(call, call.command.name, client.info().remote, &client);
}

void Recorder::count(const ObservedCall& call, bool failed) {
  CommandCounts& counts = measurements_.commands.of(call.command);
  ++counts.calls;
  if (failed) ++counts.failed;
  counts.spent = counts.spent + call.spent;
  if (settings_.latency_histograms) counts.latencies.add(call.spent);
}

// As in Redis, a script counts for the keys that it declares, and a transaction command by command.
void Recorder::count_for_keys(const ObservedCall& call, std::string_view reply) {
  if (!hot_keys->is_active(context_.now().monotonic) ||
      call.command.reach == state::Reach::wrapper || is_from_script(call))
    return;
  const Instant began = process_.monotonic();
  back_to_back = false;
  std::vector<std::string_view> keys;
  state::add_named_keys(call.command, call.args, keys);
  if (keys.empty()) return;
  const node::Catalog* state = context_.view().catalog();
  hot_keys->add(keys, state != nullptr ? state->data().keyspace.prefix_rules().get() : nullptr,
                call.spent, state::traffic_bytes_of(call, reply));
  hot_keys->overhead = hot_keys->overhead + (process_.monotonic() - began);
}

// The errors of outermost commands are counted by their connections.
void Recorder::note_inner_error(std::string_view error) {
  if (!inner_error_.empty()) measurements_.count_error(inner_error_);
  inner_error_of_ = innermost_;
  inner_error_ =
      error.substr(0, innermost_ == nullptr ? 0 : CommandStatistics::error_code_bytes_max + 1);
}

// nullptr: it is another node's, or has left.
const Client* Recorder::requester() const {
  const state::RequestOrigin& from = origin();
  if (!from.own) return nullptr;
  return requests_.requester(from.node ? context_.gateway().ticket_of(from.number) : from.number);
}

void Recorder::log_if_slow(const ObservedCall& call, const Client* client) {
  if (settings_.slow_microseconds < 0 || call.spent.ns / 1'000 < settings_.slow_microseconds)
    return;
  if (is_transaction(call)) return;  // its commands are looked at one by one
  SlowCommand& slow = slow_log.emplace_front();
  slow.id = slow_commands_++;
  slow.at = context_.now().wall;
  slow.spent = call.spent;
  slow.words = words_of_name(call.command.name, client);
  const size_t room = SlowCommand::words_max - slow.words.size();
  const size_t shown = call.args.size() <= room ? call.args.size() : room - 1;
  for (size_t i = 0; i < shown; ++i)
    slow.words.push_back(shown_argument(call, i, SlowCommand::word_bytes_max));
  if (shown < call.args.size()) slow.words.push_back(more_arguments(call.args.size() - shown));
  if (client != nullptr) {
    slow.remote = client->info().remote;
    slow.client_name = client->info().name;
  }
  if (std::ssize(slow_log) > settings_.slow_log_length) slow_log.pop_back();
  back_to_back = false;
}

void Recorder::note_if_spike(const ObservedCall& call) {
  if (settings_.spike_ms == 0 || call.spent.ms() < settings_.spike_ms) return;
  const bool fast = (call.command.flags & state::flag_fast) != 0;
  spikes[fast ? "fast-command" : "command"].add(context_.now().wall, call.spent);
}

void Recorder::show_executed(const ObservedCall& call, std::string_view name) {
  back_to_back = false;
  const Client* client = requester();
  if (is_from_script(call)) return show(call, name, "lua", client);
  if (client != nullptr) return show(call, name, client->info().remote, client);
  show(call, name, fmt::format("node:{}", origin().node.value), nullptr);
}

void Recorder::show(const ObservedCall& call, std::string_view name, std::string_view source,
                    const Client* client) {
  if ((call.command.flags & state::flag_admin) != 0) return;
  const int64_t time = process_.wall_microseconds();
  std::string line =
      fmt::format("+{}.{:06} [{} {}]", time / 1'000'000, time % 1'000'000, call.db, source);
  for (const std::string& word : words_of_name(name, client)) append_quoted(line, word);
  const size_t end = line.size() + monitored_bytes_max;
  const size_t arguments = is_transaction(call) ? 0 : call.args.size();
  size_t i = 0;
  for (; i < arguments && line.size() < end; ++i)
    append_quoted(line, shown_argument(call, i, end - line.size()));
  if (i < arguments) append_quoted(line, more_arguments(arguments - i));
  line += "\r\n";
  const Payload bytes = Payload::copy_of(line);
  for (const ClientId id : monitors_) {
    // Its own command would come before the reply to it.
    Client* monitor = clients_.find(id);
    if (monitor != client &&
        permissions_.may_see_in_monitor(monitor->info(), call.command, call.args))
      monitor->deliver(bytes);
  }
}

}  // namespace coterie::server
