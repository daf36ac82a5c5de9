// See queue.h.
#include "coterie/client/recipes/queue.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/queue_attempt.h"
#include "coterie/client/recipes/reply_shape.h"
#include "coterie/client/recipes/waiting.h"

namespace coterie::recipes {

namespace {

// For one request of a wait. If it were cut short, a job might be taken that nobody works on.
client::Limit queue_request_limit(const client::Limit& wait) {
  const Instant now = client::now();
  return {
      std::clamp(wait.deadline.value_or(Instant::never()), now + seconds(2), now + seconds(15))};
}

void add_queue_time(client::Command& words, const char* name, std::optional<Duration> time) {
  // Rounded up, because 0 can mean "none".
  if (time)
    words.insert(words.end(), {name, std::to_string(time->ms() + (time->ns % 1'000'000 > 0))});
}

void add_queue_number(client::Command& words, const char* name, std::optional<uint64_t> number) {
  if (number) words.insert(words.end(), {name, std::to_string(*number)});
}

Result<client::Command> put_arguments(std::span<const NewJob> jobs) {
  client::Command words;
  size_t bytes = 0;
  for (const NewJob& job : jobs) {
    bytes += job.payload.size();
    if (bytes > job_bytes_max) {
      return fail(Fault::invalid,
                  "INVALID the payloads of one call may have at most 16 MiB. Store the data "
                  "elsewhere, and pass its name");
    }
    if (!job.id.empty()) words.insert(words.end(), {"ID", job.id});
    if (job.priority != 0) words.insert(words.end(), {"PRIORITY", std::to_string(job.priority)});
    if (job.delay != Duration{}) add_queue_time(words, "DELAY", job.delay);
    add_queue_number(words, "ATTEMPTS", job.attempts);
    add_queue_time(words, "BACKOFF", job.backoff);
    add_queue_time(words, "TIMEOUT", job.timeout);
    if (!job.keep_result) words.insert(words.end(), {"FORGET", "1"});
    for (const std::string& parent : job.after) words.insert(words.end(), {"AFTER", parent});
    words.emplace_back("PAYLOAD");
    words.push_back(job.payload);
  }
  return words;
}

QueueState read_queue_state(const resp::Value& reply) {
  const auto field = [&](std::string_view name) -> int64_t {
    for (size_t i = 0; i + 1 < reply.elements.size(); i += 2) {
      if (reply.elements[i].text == name) return reply.elements[i + 1].integer;
    }
    return 0;
  };
  const auto count = [&](std::string_view name) { return static_cast<uint64_t>(field(name)); };
  return {.waiting = count("waiting"),
          .delayed = count("delayed"),
          .running = count("running"),
          .dead = count("dead"),
          .done = count("done"),
          .settings = {.max_length = count("max_length"),
                       .attempts = count("attempts"),
                       .backoff = milliseconds(field("backoff")),
                       .max_backoff = milliseconds(field("max_backoff")),
                       .timeout = milliseconds(field("timeout")),
                       .retention = milliseconds(field("retention")),
                       .max_results = count("max_results")},
          .now = {field("now")},
          .blocked = count("blocked")};
}

Result<JobInfo> read_job_info(resp::Value& reply) {
  COTERIE_CHECK(expect_elements(10, reply));
  std::vector<resp::Value>& fields = reply.elements;
  fields.resize(13);  // a list has fewer, and so has an older library
  std::vector<std::string> after;
  after.reserve(fields[12].elements.size());
  for (resp::Value& parent : fields[12].elements) after.push_back(std::move(parent.text));
  return JobInfo{.id = std::move(fields[0].text),
                 .state = std::move(fields[1].text),
                 .priority = static_cast<int32_t>(fields[2].integer),
                 .attempt = static_cast<uint32_t>(fields[3].integer),
                 .put_at = {fields[4].integer},
                 .at = {fields[5].integer},
                 .worker = std::move(fields[6].text),
                 .error = std::move(fields[7].text),
                 .size = static_cast<uint64_t>(fields[8].integer),
                 .data = std::move(fields[9].text),
                 .progress = std::move(fields[10].text),
                 .waits_for = static_cast<uint64_t>(fields[11].integer),
                 .after = std::move(after)};
}

Lease::Renew job_renewal(std::shared_ptr<const Object> object, client::Command arguments) {
  return [object = std::move(object),
          arguments = std::move(arguments)](const client::Limit& limit) -> Result<void> {
    const Result<resp::Value> reply = object->call("renew", arguments, limit);
    if (!reply) return std::unexpected(reply.error());
    if (!reply->elements.empty() && reply->elements[0].integer == 1) return {};
    return fail(Fault::refused, "LOST the job's lease has ended, or its timeout has passed");
  };
}

}  // namespace

Job::Job(std::unique_ptr<State> state) : state_(std::move(state)) {}
Job::Job(Job&&) noexcept = default;

Job& Job::operator=(Job&& other) noexcept {
  if (this != &other) {
    drop();
    state_ = std::move(other.state_);
  }
  return *this;
}

Job::~Job() { drop(); }

void Job::drop() {
  if (!state_ || !state_->must_be_ended || !state_->lease.valid()) return;
  (void)fail("the worker dropped the job without acknowledging it", client::Limit::in(seconds(2)));
}

const std::string& Job::id() const { return state_->id; }
const std::string& Job::payload() const { return state_->payload; }
uint64_t Job::token() const { return state_->token; }
uint32_t Job::attempt() const { return state_->attempt; }
bool Job::valid() const { return state_->lease.valid() && !state_->lost.stop_requested(); }
Instant Job::valid_until() const { return state_->lease.valid_until(); }
std::stop_token Job::lost() const { return state_->lost.get_token(); }

Result<void> Job::report_progress(std::string progress, const client::Limit& limit) const {
  const Result<resp::Value> reply =
      state_->object->call("progress", {id(), std::to_string(token()), std::move(progress)}, limit);
  if (reply) return {};
  if (has_code(reply.error(), "LOST")) state_->lost.request_stop();
  return std::unexpected(reply.error());
}

Result<void> Job::ack(std::string result, std::span<const client::Command> writes,
                      const client::Limit& limit) {
  if (result.size() > job_bytes_max)
    return coterie::fail(Fault::invalid, "INVALID a result may have at most 16 MiB");
  return end("ack", std::move(result), writes, limit);
}

Result<void> Job::fail(std::string_view error, const client::Limit& limit) {
  return end("fail", std::string(error.substr(0, job_error_bytes_max)), {}, limit);
}

Result<void> Job::reject(std::string_view error, const client::Limit& limit) {
  return end("reject", std::string(error.substr(0, job_error_bytes_max)), {}, limit);
}

Result<void> Job::release(const client::Limit& limit) { return end("release", {}, {}, limit); }

Result<void> Job::end(std::string_view verb, std::string text,
                      std::span<const client::Command> writes, const client::Limit& limit) {
  client::Command arguments{id(), std::to_string(token())};
  arguments.push_back(std::move(text));
  const Object& object = *state_->object;
  const Result<resp::Value> reply =
      writes.empty() ? object.call(verb, std::move(arguments), limit)
                     : object.call_with(verb, std::move(arguments), writes, limit);
  if (reply || has_code(reply.error(), "LOST")) state_->lease.end();
  if (reply) return {};
  if (has_code(reply.error(), "LOST")) state_->lost.request_stop();
  return std::unexpected(reply.error());
}

Queue::Queue(client::Client client, std::string_view name)
    : object_(std::make_shared<const Object>(std::move(client), functions::library("queue"),
                                             functions::object_key("queue", name))) {}

Result<void> Queue::await(std::string_view suffix, Duration time,
                          const client::Limit& limit) const {
  return waiting::next_element(object_->client(), fmt::format("{}:{}", object_->key(), suffix),
                               time, limit);
}

Result<PutJob> Queue::put(const NewJob& job, WhenFull when_full, const client::Limit& limit) const {
  COTERIE_TRY(all, put_many({&job, 1}, when_full, limit));
  return std::move(all.front());
}

Result<std::vector<PutJob>> Queue::put_many(std::span<const NewJob> jobs, WhenFull when_full,
                                            const client::Limit& limit) const {
  std::vector<PutJob> all;
  if (jobs.empty()) return all;
  COTERIE_TRY(arguments, put_arguments(jobs));
  const char* const verb =
      std::ranges::all_of(jobs, [](const NewJob& job) { return job.after.empty(); }) ? "put"
                                                                                     : "link";
  const bool waits = when_full == WhenFull::wait;
  Result<resp::Value> reply =
      object_->call(verb, arguments, waits ? queue_request_limit(limit) : limit);
  if (waits && !reply && has_code(reply.error(), "FULL")) {
    const std::string full = reply.error().message;
    do {
      if (!waiting::is_reached(limit)) COTERIE_CHECK(await("room", queue_wait_max, limit));
      if (waiting::is_reached(limit)) return fail(Fault::timed_out, full);
      reply = object_->call(verb, arguments, queue_request_limit(limit));
    } while (!reply &&
             (has_code(reply.error(), "FULL") || reply.error().fault == Fault::timed_out));
  }
  if (!reply) return std::unexpected(reply.error());
  COTERIE_CHECK(expect_elements(jobs.size(), *reply));
  all.reserve(jobs.size());
  for (resp::Value& one : reply->elements) {
    COTERIE_CHECK(expect_elements(2, one));
    all.push_back({std::move(one.elements[0].text), one.elements[1].integer == 1});
  }
  return all;
}

Result<Queue::Taken> Queue::exchange(const std::string& worker, Duration ttl, size_t count,
                                     client::Command options, const client::Limit& limit) const {
  if (ttl < milliseconds(100) || ttl > seconds(86'400))
    return fail(Fault::invalid, "INVALID the ttl must be from 100 ms to a day");
  const std::string ttl_text = std::to_string(ttl.ms());
  options.insert(options.begin(), {worker, ttl_text, std::to_string(count)});
  const Instant sent = client::now();
  COTERIE_TRY(reply, object_->call("take", std::move(options), limit));
  COTERIE_CHECK(expect_elements(4, reply));
  Taken taken;
  taken.wait = milliseconds(reply.elements[1].integer);
  for (resp::Value& one : reply.elements[0].elements) {
    COTERIE_CHECK(expect_elements(6, one));
    auto job = std::make_unique<Job::State>();
    job->object = object_;
    job->id = std::move(one.elements[0].text);
    job->payload = std::move(one.elements[1].text);
    job->token = static_cast<uint64_t>(one.elements[2].integer);
    job->attempt = static_cast<uint32_t>(one.elements[3].integer);
    job->timeout = milliseconds(one.elements[4].integer);
    if (job->timeout > Duration{}) job->deadline = sent + job->timeout;
    job->is_suspect = one.elements[5].integer == 1;
    job->lease =
        Lease(ttl, sent, job_renewal(object_, {ttl_text, job->id, std::to_string(job->token)}));
    job->on_loss.emplace(job->lease.lost(), [lost = job->lost]() mutable { lost.request_stop(); });
    taken.jobs.push_back(Job(std::move(job)));
  }
  for (resp::Value& state : reply.elements[3].elements)
    taken.states.push_back(std::move(state.text));
  if (reply.elements[2].integer == 1 && count > 0) {
    const Object schedules(object_->client(), functions::library("schedule"), object_->key());
    const Result<resp::Value> advanced = schedules.call("advance", {}, limit);
    // At the memory limit the schedules cannot advance, and working off jobs is what helps.
    if (!advanced) taken.schedule_error = advanced.error();
    taken.wait = advanced ? Duration{} : std::min(taken.wait, seconds(1));
  }
  return taken;
}

Result<Job> Queue::take(const client::Limit& limit, Duration ttl) const {
  const std::string worker = new_owner();
  for (bool was_answered = false;; was_answered = true) {
    Result<Taken> taken = exchange(worker, ttl, 1, {}, queue_request_limit(limit));
    if (!taken) {
      if (was_answered && waiting::is_transient(taken.error()) && !waiting::is_reached(limit))
        continue;
      return std::unexpected(taken.error());
    }
    if (!taken->jobs.empty()) {
      Job& job = taken->jobs.front();
      if (job.valid() && !limit.stop.stop_requested()) return std::move(job);
      job.state_->must_be_ended = false;
      (void)job.release(client::Limit::in(seconds(2)));
    } else if (taken->wait == Duration{}) {
      if (!limit.stop.stop_requested()) continue;
    } else if (!waiting::is_reached(limit)) {
      COTERIE_CHECK(await("wake", taken->wait, limit));
      // It may have been woken, or be the only one who knows when the next job is due.
      if (waiting::is_reached(limit))
        (void)exchange(worker, ttl, 0, {}, client::Limit::in(seconds(2)));
    }
    if (waiting::is_reached(limit))
      return fail(Fault::timed_out, "EMPTY the queue had no job to take");
  }
}

Result<std::string> Queue::result(std::string_view id, const client::Limit& limit) const {
  for (bool was_answered = false;; was_answered = true) {
    Result<resp::Value> reply =
        object_->call("result", {std::string(id)}, queue_request_limit(limit));
    if (!reply) {
      if (was_answered && waiting::is_transient(reply.error()) && !waiting::is_reached(limit))
        continue;
      return std::unexpected(reply.error());
    }
    COTERIE_CHECK(expect_elements(3, *reply));
    const std::string& state = reply->elements[0].text;
    std::string& text = reply->elements[1].text;
    if (state == "done") return std::move(text);
    if (state == "dead")
      return fail(Fault::refused, "DEAD the job failed: " + readable(text, job_error_bytes_max));
    if (!waiting::is_reached(limit)) {
      COTERIE_CHECK(waiting::next_entry(object_->client(),
                                        fmt::format("{}:end:{}", object_->key(), id), "0",
                                        milliseconds(reply->elements[2].integer), limit));
    }
    if (waiting::is_reached(limit))
      return fail(Fault::timed_out, "PENDING the job is not done yet");
  }
}

Result<uint64_t> Queue::change_dead(std::string_view verb, std::span<const std::string> ids,
                                    const client::Limit& limit) const {
  uint64_t changed = 0;
  for (size_t first = 0; first < ids.size(); first += job_batch_max) {
    client::Command arguments;
    for (const std::string& id : ids.subspan(first, std::min(job_batch_max, ids.size() - first)))
      arguments.insert(arguments.end(), {"ID", id});
    COTERIE_TRY(reply, with_elements(2, object_->call(verb, std::move(arguments), limit)));
    changed += static_cast<uint64_t>(reply.elements[0].integer);
  }
  return changed;
}

Result<uint64_t> Queue::change_all_dead(std::string_view verb, const client::Limit& limit) const {
  uint64_t changed = 0;
  // Jobs that die again meanwhile must not keep it going.
  for (std::optional<uint64_t> left; left != uint64_t{0};) {
    const uint64_t count = std::min<uint64_t>(left.value_or(job_batch_max), job_batch_max);
    COTERIE_TRY(reply,
                with_elements(2, object_->call(verb, {"COUNT", std::to_string(count)}, limit)));
    changed += static_cast<uint64_t>(reply.elements[0].integer);
    left = left ? *left - count : static_cast<uint64_t>(reply.elements[1].integer);
  }
  return changed;
}

Result<uint64_t> Queue::retry(std::span<const std::string> ids, const client::Limit& limit) const {
  return change_dead("retry", ids, limit);
}

Result<uint64_t> Queue::retry_all(const client::Limit& limit) const {
  return change_all_dead("retry", limit);
}

Result<uint64_t> Queue::purge(std::span<const std::string> ids, const client::Limit& limit) const {
  return change_dead("purge", ids, limit);
}

Result<uint64_t> Queue::purge_all(const client::Limit& limit) const {
  return change_all_dead("purge", limit);
}

Result<bool> Queue::remove(std::string_view id, const client::Limit& limit) const {
  COTERIE_TRY(reply, object_->call("remove", {std::string(id)}, limit));
  return reply.integer == 1;
}

Result<QueueState> Queue::configure(const QueueSettings& settings,
                                    const client::Limit& limit) const {
  client::Command words;
  add_queue_number(words, "max_length", settings.max_length);
  add_queue_number(words, "attempts", settings.attempts);
  add_queue_time(words, "backoff", settings.backoff);
  add_queue_time(words, "max_backoff", settings.max_backoff);
  add_queue_time(words, "timeout", settings.timeout);
  add_queue_time(words, "retention", settings.retention);
  add_queue_number(words, "max_results", settings.max_results);
  COTERIE_TRY(reply, object_->call("configure", std::move(words), limit));
  return read_queue_state(reply);
}

Result<QueueState> Queue::inspect(const client::Limit& limit) const {
  COTERIE_TRY(reply, object_->look("inspect", {}, limit));
  return read_queue_state(reply);
}

Result<JobInfo> Queue::job(std::string_view id, const client::Limit& limit) const {
  COTERIE_TRY(reply, object_->look("job", {std::string(id)}, limit));
  return read_job_info(reply);
}

Result<std::vector<JobInfo>> Queue::list(std::string_view state, uint64_t offset, uint64_t count,
                                         const client::Limit& limit) const {
  client::Command arguments{std::to_string(offset), std::to_string(count)};
  if (state != "blocked") arguments.emplace(arguments.begin(), state);
  COTERIE_TRY(reply,
              object_->look(state == "blocked" ? "blocked" : "list", std::move(arguments), limit));
  std::vector<JobInfo> jobs;
  jobs.reserve(reply.elements.size());
  for (resp::Value& one : reply.elements) {
    COTERIE_TRY(info, read_job_info(one));
    jobs.push_back(std::move(info));
  }
  return jobs;
}

}  // namespace coterie::recipes
