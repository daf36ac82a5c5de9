// See queue_json.h.
#include "coterie/client/recipes/queue_json.h"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/format.h>

namespace coterie::recipes {

Result<boost::json::value> parse_job_json(std::string_view data, std::string_view what) {
  if (data.empty()) return boost::json::value();
  boost::json::parse_options options;
  options.max_depth = 500;
  boost::system::error_code error;
  boost::json::value value = boost::json::parse(data, error, {}, options);
  if (!error) return value;
  return fail(Fault::invalid, fmt::format("{} is not JSON: {}", what, error.message()));
}

NewJob json_job(const boost::json::value& payload, NewJob options) {
  options.payload = boost::json::serialize(payload);
  return options;
}

JobOutcome json_done(const boost::json::value& result, std::vector<client::Command> writes) {
  return JobOutcome::done(boost::json::serialize(result), std::move(writes));
}

Result<boost::json::value> json_result(const Queue& queue, std::string_view id,
                                       const client::Limit& limit) {
  COTERIE_TRY(text, queue.result(id, limit));
  return parse_job_json(text, "the result");
}

QueueWorker::Handler json_handler(
    std::function<JobOutcome(const Job&, const boost::json::value& payload)> handler) {
  return [handler = std::move(handler)](const Job& job) {
    const Result<boost::json::value> payload = parse_job_json(job.payload(), "the payload");
    return payload ? handler(job, *payload) : JobOutcome::rejected(payload.error().message);
  };
}

}  // namespace coterie::recipes
