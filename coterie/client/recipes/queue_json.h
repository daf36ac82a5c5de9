// Payloads and results as JSON. The queue stores the text and nothing else, so any client can read it.
#pragma once

#include <functional>
#include <string_view>

#include <boost/json/value.hpp>

#include "coterie/client/recipes/queue_worker.h"

namespace coterie::recipes {

// No bytes at all are null. Fault::invalid, with `what` in its message: it is not JSON.
Result<boost::json::value> parse_job_json(std::string_view data,
                                          std::string_view what = "the data");

// A job with this payload, and the other fields of `options`.
NewJob json_job(const boost::json::value& payload, NewJob options = {});
// As JobOutcome::done.
JobOutcome json_done(const boost::json::value& result, std::vector<client::Command> writes = {});
// As Queue::result.
Result<boost::json::value> json_result(const Queue& queue, std::string_view id,
                                       const client::Limit& limit = {});

// Gives the handler the parsed payload. A job whose payload is not JSON becomes a dead letter at once.
QueueWorker::Handler json_handler(
    std::function<JobOutcome(const Job&, const boost::json::value& payload)> handler);

}  // namespace coterie::recipes
