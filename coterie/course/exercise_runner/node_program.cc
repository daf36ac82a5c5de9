// See node_program.h.
#include "coterie/course/exercise_runner/node_program.h"

#include <algorithm>
#include <sstream>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/tools/checker/timeline.h"

namespace coterie::exercise {

namespace {

json::object line_of(const Packet& packet) {
  return {{"src", packet.source}, {"dest", packet.destination}, {"body", packet.body}};
}

}  // namespace

Result<void> NodeProgram::start(Now now, uint64_t seed) {
  started_ = now.monotonic;
  if (setup_.protocol == Protocol::maelstrom) {
    COTERIE_TRY(traced, VirtualTime::start(setup_.command, now, seed));
    traced_ = std::move(traced);
    return {};
  }
  COTERIE_TRY(untraced, ProcessGroup::start(setup_.command));
  untraced_ = std::move(untraced);
  return {};
}

Result<std::vector<Output>> NodeProgram::step(const Packet* packet, Now now, Instant when) {
  when_ = when;
  steps_ += 1;
  Result<void> stepped = traced_ ? step_until_idle(packet, now) : step_until_done(packet, now);
  take_errors();
  if (!stepped && stepped.error().fault == Fault::refused)
    stepped.error().message += "; a node must run for as long as its input is open";
  COTERIE_CHECK(std::move(stepped));
  return std::exchange(outputs_, {});
}

Result<void> NodeProgram::step_until_done(const Packet* packet, Now now) {
  const int64_t now_ms = (now.monotonic - started_).ms();
  json::object input = packet != nullptr ? line_of(*packet) : json::object();
  input.insert({{"step", steps_}, {"now", now_ms}, {"wall", now.wall.ms}});
  send(input);
  while (true) {
    const auto line = untraced_->await_line();
    if (!line && line.error().fault == Fault::invalid) {
      return fail(
          Fault::invalid,
          fmt::format(
              R"({}, and has not printed {{"done": {}}}: end each step with that line, flush the output, and use timers instead of sleep{})",
              line.error().message, steps_,
              steps_ == 1 ? ". A program for Maelstrom needs --protocol maelstrom" : ""));
    }
    if (!line) return std::unexpected(line.error());
    COTERIE_TRY(done, take(*line));
    if (!done) continue;
    if (done->step != steps_)
      return fail(Fault::invalid,
                  fmt::format(R"(printed "done": {} in step {})", done->step, steps_));
    deadline_ = done->wake_ms ? started_ + milliseconds(std::max(*done->wake_ms, now_ms + 1))
                              : Instant::never();
    return {};
  }
}

Result<void> NodeProgram::step_until_idle(const Packet* packet, Now now) {
  if (packet != nullptr) {
    json::object input = line_of(*packet);
    input["id"] = steps_;  // Maelstrom numbers its messages, and some libraries demand that
    send(input);
  }
  COTERIE_TRY(deadline, traced_->run(now.monotonic));
  deadline_ = deadline;
  while (const auto line = processes().take_line()) {
    COTERIE_CHECK(take(*line));
  }
  return {};
}

void NodeProgram::send(const json::object& line) {
  const std::string text = json::serialize(line);
  log("<-", text);
  processes().send(text);
}

Result<std::optional<Done>> NodeProgram::take(const std::string& line) {
  if (line.empty() || line == "\r") return std::nullopt;
  log("->", line);
  COTERIE_TRY(output, read_output(line, setup_.protocol));
  if (const Done* done = std::get_if<Done>(&output)) return *done;
  if (std::holds_alternative<Noise>(output)) {
    if (printed_.noise_lines++ == 0) printed_.first_noise = line.substr(0, readable_bytes_usual);
    if (printed_.noise_lines <= Printed::noise_lines_max) return std::nullopt;
    return fail(Fault::timed_out,
                fmt::format("printed too much: a run may have at most {} stray lines",
                            Printed::noise_lines_max));
  }
  printed_.outputs += 1;
  printed_.output_bytes += line.size();
  if (printed_.outputs > Printed::outputs_max ||
      printed_.output_bytes > Printed::output_bytes_max) {
    return fail(
        Fault::timed_out,
        fmt::format("sent or stored too much: a run may have at most {} such lines and {} MiB. "
                    "Are messages being forwarded in a loop?",
                    Printed::outputs_max, Printed::output_bytes_max >> 20));
  }
  outputs_.push_back(std::move(output));
  return std::nullopt;
}

void NodeProgram::take_errors() {
  const std::string errors = processes().take_errors();
  if (errors.empty()) return;
  std::string& kept = printed_.last_errors;
  kept += errors;
  if (kept.size() > Printed::error_bytes_kept) {
    kept = kept.substr(kept.size() - Printed::error_bytes_kept);
    if (const size_t end = kept.find('\n'); end < kept.size() - 1) kept.erase(0, end + 1);
  }
  if (setup_.log == nullptr) return;
  std::istringstream lines(errors);
  for (std::string line; std::getline(lines, line);) log("!!", line);
}

void NodeProgram::log(std::string_view direction, std::string_view line) const {
  if (setup_.log == nullptr) return;
  *setup_.log << fmt::format("{:10.6f} {} {} {}\n", Duration{when_.ns}.seconds(), name_, direction,
                             checker::printable(line));
}

}  // namespace coterie::exercise
