// See job_options.h.
#include "cli/serve/job_options.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include <fmt/format.h>

#include "cli/common/in_context.h"
#include "cli/common/secret_arguments.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/client/redis_url.h"
#include "coterie/os/own_files.h"
#include "coterie/server/encryption/key_source.h"

namespace coterie::cli {

namespace {

using JobWords = std::vector<std::string>;

jobs::JobCommand job_command(JobWords words, const server::ServeOptions& options) {
  words.insert(words.end(), {"--url", std::string(jobs::url_of_node), "--as-job"});
  JobWords variables = move_secrets_to_environment(words);
  // In a container, the data directory may be the only one that can be written.
  if (std::getenv("TMPDIR") == nullptr) variables.push_back("TMPDIR=" + options.data);
  words.insert(words.begin(), os::own_program());
  return {std::move(words), std::move(variables)};
}

Result<std::string> backup_place(const std::string& given, const std::string& data) {
  namespace fs = std::filesystem;
  if (given.starts_with("s3://")) return given;
  if (given == "-" || given.contains("://") || in_lower_case(given).starts_with("s3:")) {
    return fail(Fault::invalid, fmt::format("--backup-to: '{}' is neither a directory nor "
                                            "s3://BUCKET/PREFIX",
                                            readable(given)));
  }
  COTERIE_TRY(path, parse_path("--backup-to", given));
  std::error_code ignored;
  const auto whole = [&](const std::string& one) {
    return fs::weakly_canonical(fs::absolute(one, ignored), ignored) / "";
  };
  if (!whole(path).string().starts_with(whole(data).string())) return path;
  return fail(
      Fault::invalid,
      "--backup-to: a backup in the data directory would be lost with it. Name a bucket, or a "
      "directory that all nodes share");
}

// A key that cannot be read is reported now, and not when this node first gets the job.
Result<JobWords> backup_key_flags(const ServeSettings& settings,
                                  const server::ServeOptions& options) {
  const std::string &file = settings.backup_key_file, &command = settings.backup_key_command;
  if (!file.empty() && !command.empty())
    return fail(Fault::invalid, "--backup-key-file and --backup-key-command exclude each other");
  if (!command.empty()) return JobWords{"--key-command", command};
  if (file.empty() && options.keys != nullptr && options.keys->current() != 0) {
    return fail(Fault::invalid,
                "--backup-to: this node encrypts its disk, so its backup needs a key too: add "
                "--backup-key-file or --backup-key-command");
  }
  if (file.empty()) return JobWords();
  COTERIE_CHECK(encryption::read_keys(
      {.file = file, .command = {}, .previous_file = {}, .file_setting = "--backup-key-file"}));
  return JobWords{"--key-file", file};
}

Result<void> parse_backup_job(const ServeSettings& settings, server::ServeOptions& options) {
  COTERIE_TRY(place, backup_place(settings.backup_to, options.data));
  COTERIE_TRY(key, backup_key_flags(settings, options));
  JobWords words{"backup", "--continuous", "--to", place};
  words.append_range(key);
  if (!settings.backup_retain.empty()) {
    COTERIE_CHECK(in_context("--backup-retain", parse_duration(settings.backup_retain)));
    words.insert(words.end(), {"--retain", settings.backup_retain});
  }
  options.jobs.backup = job_command(std::move(words), options);
  const std::string every = in_lower_case(without_blanks(settings.backup_verify_every));
  if (every == "never") return {};
  COTERIE_TRY(interval,
              in_context("--backup-verify-every", parse_duration(every.empty() ? "1d" : every)));
  words = {"backup", "verify", "--from", place};
  words.append_range(key);
  options.jobs.verification = job_command(std::move(words), options);
  options.jobs.verification_interval = interval;
  return {};
}

Result<void> parse_standby_job(const ServeSettings& settings, server::ServeOptions& options) {
  auto urls = client::parse_redis_urls(settings.standby_of);
  if (urls) urls = client::with_settings_of_first(*urls);
  if (!urls) return fail(Fault::invalid, "--standby-of: " + urls.error().message);
  if (std::ranges::any_of(*urls, &client::RedisUrl::database))
    return fail(Fault::invalid, "--standby-of: all databases are copied: leave out the number");
  JobWords words{"standby", "keep", "--from", settings.standby_of};
  if (!settings.drop_safeguards.empty())
    words.insert(words.end(), {"--drop-safeguards", settings.drop_safeguards});
  options.jobs.standby = job_command(std::move(words), options);
  return {};
}

}  // namespace

Result<void> parse_job_options(const ServeSettings& settings, server::ServeOptions& options) {
  if (settings.backup_to.empty() && !(settings.backup_retain + settings.backup_verify_every +
                                      settings.backup_key_file + settings.backup_key_command)
                                         .empty())
    return fail(Fault::invalid,
                "--backup-to is missing, so the other settings of backups have no effect");
  if (options.witness) return {};  // it may share a file of settings with the others
  if (!settings.backup_to.empty()) COTERIE_CHECK(parse_backup_job(settings, options));
  if (!settings.standby_of.empty()) COTERIE_CHECK(parse_standby_job(settings, options));
  return {};
}

}  // namespace coterie::cli
