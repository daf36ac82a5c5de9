// See environment.h.
#include "coterie/data/mapreduce/environment.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>
#include <unistd.h>

#include "coterie/base/digest.h"

namespace coterie::map_reduce {

namespace {

bool is_of_locale(std::string_view variable) {
  return variable.starts_with("LC_") || variable.starts_with("LANG=") ||
         variable.starts_with("LANGUAGE=") || variable.starts_with("TZ=");
}

}  // namespace

std::vector<std::string> own_locale() {
  std::vector<std::string> variables;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    if (is_of_locale(*variable)) variables.emplace_back(*variable);
  }
  std::sort(variables.begin(), variables.end());
  return variables;
}

std::vector<std::string> environment_of_programs(const Ticket& ticket,
                                                 const std::string& input_path) {
  std::map<std::string, std::string> values;
  const auto set = [&values](std::string_view variable) {
    const size_t equals = variable.find('=');
    values[std::string(variable.substr(0, equals))] = variable.substr(equals + 1);
  };
  for (char** variable = environ; *variable != nullptr; ++variable) {
    if (!is_of_locale(*variable)) set(*variable);
  }
  const Job& job = ticket.job;
  const bool is_map = ticket.task < job.maps;
  const uint32_t index = is_map ? ticket.task : ticket.task - job.maps;
  const std::string job_id = fmt::format("{}_0001", hash_of(job.output) % 1'000'000'000'000);
  const std::string task_id = fmt::format("{}_{}_{:06}", job_id, is_map ? 'm' : 'r', index);
  values["mapreduce_job_id"] = "job_" + job_id;
  values["mapreduce_job_maps"] = std::to_string(job.maps);
  values["mapreduce_job_reduces"] = std::to_string(job.reducers);
  values["mapreduce_task_id"] = "task_" + task_id;
  values["mapreduce_task_attempt_id"] = fmt::format("attempt_{}_{}", task_id, ticket.attempt);
  values["mapreduce_task_ismap"] = is_map ? "true" : "false";
  values["mapreduce_task_partition"] = std::to_string(index);
  values["mapreduce_output_fileoutputformat_outputdir"] = job.output;
  if (is_map) {
    values["mapreduce_map_input_file"] = values["map_input_file"] = input_path;
    values["mapreduce_map_input_start"] = std::to_string(ticket.split.begin);
    values["mapreduce_map_input_length"] = std::to_string(ticket.split.end - ticket.split.begin);
  }
  for (const std::string& variable : job.environment) set(variable);
  std::vector<std::string> variables;
  variables.reserve(values.size());
  for (const auto& [name, value] : values) variables.push_back(fmt::format("{}={}", name, value));
  return variables;
}

}  // namespace coterie::map_reduce
