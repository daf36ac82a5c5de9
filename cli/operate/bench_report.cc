// See bench_report.h.
#include "cli/operate/bench_report.h"

#include <vector>

#include <fmt/format.h>

#include "cli/version.h"
#include "coterie/base/text/readable.h"

namespace coterie::cli {

namespace {

using guard::Histogram;
using load::Plan;
using load::Tally;

struct Percentile {
  std::string_view name;
  double share;
};

constexpr Percentile percentiles[] = {{"p50", 0.5},     {"p90", 0.9},       {"p99", 0.99},
                                      {"p99.9", 0.999}, {"p99.99", 0.9999}, {"max", 1}};

double in_ms(int64_t ns) { return static_cast<double>(ns) / 1e6; }

double per_second(const Tally& tally) {
  return tally.elapsed.ns == 0 ? 0 : static_cast<double>(tally.succeeded) / tally.elapsed.seconds();
}

double processor_us_a_request(const Tally& tally) {
  const uint64_t sent = tally.requests() - tally.unsent;
  return sent == 0 ? 0 : tally.processor_time.seconds() * 1e6 / static_cast<double>(sent);
}

// Without the password.
std::string url_of(const load::Target& target) {
  return (target.protocol == load::Target::Protocol::etcd ? "etcd://"
          : target.url.is_unix()                          ? "unix://"
          : target.url.use_tls                            ? "rediss://"
                                                          : "redis://") +
         readable(target.url.address());
}

std::string latency_heading() {
  std::string text;
  for (const Percentile& one : percentiles) text += fmt::format(" {:>8}", one.name);
  return text + "  ms";
}

std::string latency_columns(const Histogram& latency) {
  std::string text;
  for (const Percentile& one : percentiles) {
    text += latency.count() == 0 ? fmt::format(" {:>8}", "-")
                                 : fmt::format(" {:8.3f}", in_ms(latency.quantile(one.share)));
  }
  return text;
}

std::string latency_table(const Plan& plan, const Tally& tally) {
  std::string text = fmt::format("{:>10}{}\n", "requests", latency_heading());
  const auto row = [&](const Histogram& latency, std::string_view name) {
    text += fmt::format("{:10}{}  {}\n", latency.count(), latency_columns(latency), readable(name));
  };
  const auto& templates = plan.mixture.templates;
  if (templates.size() > 1) {
    for (size_t i = 0; i < tally.latency_by_template.size(); ++i)
      row(tally.latency_by_template[i], templates[i].text);
  }
  row(tally.latency(), templates.size() > 1 ? "all" : templates.front().text);
  return text;
}

std::string failures(const Tally& tally) {
  std::string text;
  const auto row = [&](uint64_t count, std::string_view what) {
    if (count > 0) text += fmt::format("{:10} {}\n", count, what);
  };
  for (const auto& [kind, errors] : tally.errors)
    row(errors.count, "failed, such as: " + errors.example);
  row(tally.lost, "lost with their connection");
  row(tally.unanswered, "unanswered at the end");
  row(tally.unsent, "unsent at the end");
  row(tally.disconnects, fmt::format("connections broke ({}); {} were opened again",
                                     tally.disconnect_reason, tally.reconnects));
  return text.empty() ? text : text + "\n";
}

std::string remarks(const Plan& plan, const Tally& tally) {
  std::string text =
      plan.is_open_loop()
          ? "Open loop: latency counts from when a request was due, sent or not.\n"
          : "Closed loop: latency counts from the send, and clients send nothing while they wait,\n"
            "so the percentiles understate pauses of the server. --rate measures those.\n";
  if (tally.lost + tally.unanswered + tally.latency_of_unsent.count() > 0)
    text +=
        "Unanswered requests count only until they were given up, so the true latencies are "
        "higher.\n";
  text += fmt::format("The generator took {:.2f} us of processor time per request.\n",
                      processor_us_a_request(tally));
  if (tally.processor_time.seconds() >
      0.9 * tally.elapsed.seconds() * static_cast<double>(plan.threads))
    text += "It was hardly ever idle, and may be the limit: try more --threads.\n";
  return text;
}

std::string latency_json(const Histogram& latency) {
  if (latency.count() == 0) return "null";
  std::string text =
      fmt::format(R"({{"min":{:.4f},"mean":{:.4f})", in_ms(latency.least()), latency.mean() / 1e6);
  for (const Percentile& one : percentiles)
    text += fmt::format(R"(,"{}":{:.4f})", one.name, in_ms(latency.quantile(one.share)));
  return text + "}";
}

std::string errors_json(const Tally& tally) {
  std::string text;
  for (const auto& [kind, errors] : tally.errors) {
    text += fmt::format(R"({}{}:{{"count":{},"example":{}}})", text.empty() ? "" : ",",
                        json_quoted(kind), errors.count, json_quoted(errors.example));
  }
  return "{" + text + "}";
}

std::string commands_json(const Plan& plan, const Tally& tally) {
  std::string text;
  for (size_t i = 0; i < tally.latency_by_template.size(); ++i) {
    const Histogram& latency = tally.latency_by_template[i];
    text += fmt::format(R"({}{{"command":{},"requests":{},"latency_ms":{}}})", i == 0 ? "" : ",",
                        json_quoted(readable(plan.mixture.templates[i].text)), latency.count(),
                        latency_json(latency));
  }
  return "[" + text + "]";
}

}  // namespace

std::string bench_progress_heading() {
  return fmt::format("{:>6} {:>11}{}\n", "second", "succeeded/s", latency_heading());
}

std::string bench_progress(const Plan& plan, Duration since_start, const Tally& recent) {
  std::string text = fmt::format("{:6.0f} ", since_start.seconds());
  if (since_start - recent.elapsed < plan.warm_up) return text + "    warm-up\n";
  text += fmt::format("{:11.0f}{}", per_second(recent), latency_columns(recent.latency()));
  if (recent.failed() > 0) text += fmt::format("  {} failed", recent.failed());
  if (recent.lost > 0) text += fmt::format("  {} lost", recent.lost);
  return text + "\n";
}

std::string bench_report(const Plan& plan, const Tally& tally, std::string_view build) {
  std::string text = fmt::format("{}: clients {}, pipeline {}, threads {}", url_of(plan.target),
                                 plan.clients, plan.pipeline, plan.threads);
  if (plan.is_open_loop()) text += fmt::format(", rate {}", plan.rate);
  text +=
      fmt::format("\n{:.0f} requests a second: {} of {} succeeded in {:.2f} s\n\n",
                  per_second(tally), tally.succeeded, tally.requests(), tally.elapsed.seconds());
  text += latency_table(plan, tally) + "\n" + failures(tally) + remarks(plan, tally);
  return build.empty() ? text : text + build_sentence(build) + "\n";
}

std::string bench_json(const Plan& plan, const Tally& tally, std::string_view build) {
  std::string text = "{\"url\":" + json_quoted(url_of(plan.target));
  const auto field = [&](std::string_view name, const auto& value) {
    text += fmt::format(R"(,"{}":{})", name, value);
  };
  field("loop", json_quoted(plan.is_open_loop() ? "open" : "closed"));
  field("rate", plan.rate);
  field("clients", plan.clients);
  field("pipeline", plan.pipeline);
  field("threads", plan.threads);
  field("seconds", tally.elapsed.seconds());
  field("per_second", fmt::format("{:.1f}", per_second(tally)));
  field("requests", tally.requests());
  field("succeeded", tally.succeeded);
  field("failed", tally.failed());
  field("lost", tally.lost);
  field("unanswered", tally.unanswered);
  field("unsent", tally.unsent);
  field("errors", errors_json(tally));
  field("disconnects", tally.disconnects);
  field("reconnects", tally.reconnects);
  field("latency_ms", latency_json(tally.latency()));
  field("commands", commands_json(plan, tally));
  field("generator_us", fmt::format("{:.3f}", processor_us_a_request(tally)));
  if (!build.empty()) field("server_build", json_quoted(build));
  return text + "}\n";
}

}  // namespace coterie::cli
