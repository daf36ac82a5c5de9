// What the verbs of `coterie queue` share. See docs/recipes/queue.md.
#pragma once

#include <optional>
#include <string>

#include "cli/common/flags.h"
#include "cli/operate/cluster_flags.h"
#include "coterie/client/recipes/queue.h"

namespace coterie::cli {

// A verb adds its own flags, and then calls parse().
class QueueVerb {
 public:
  QueueVerb(const std::string& verb, std::string summary, bool needs_name = true);

  // The argument after NAME, which is taken byte for byte.
  void operand(std::string name, std::string help, bool required);
  // Adds --format. `help` says what json does.
  void format_flag(const std::string& help);
  // As Flags::parse. If the verb is to go on, queue() is ready.
  std::optional<int> parse(Arguments arguments);

  // Nothing if the flag was not given. Fault::invalid is a usage error.
  Result<std::optional<Duration>> duration(const std::string& flag) const;
  Result<std::optional<uint64_t>> number(const std::string& flag) const;

  const std::string& who() const { return who_; }
  Flags& flags() { return flags_; }
  const std::string& name() const { return name_; }
  const std::optional<std::string>& operand() const { return operand_; }
  const recipes::Queue& queue() const { return *queue_; }
  const client::Client& client() const { return *client_; }
  bool has_json_data() const { return format_ == "json"; }
  // A payload, a result or progress for --json: a string, unless it is JSON and --format says so.
  std::string data_as_json(std::string_view data) const;
  bool json() const { return cluster_->json(); }
  // Prints the error, and returns its exit code.
  int failed(const Error& error) const;

 private:
  std::string who_;
  Flags flags_;
  std::string name_;
  std::string format_ = "bytes";
  std::string operand_name_;
  std::string parsed_operand_;
  bool operand_is_required_ = false;
  std::optional<std::string> operand_;
  std::optional<ClusterFlags> cluster_;
  std::optional<client::Client> client_;
  std::optional<recipes::Queue> queue_;
};

int work_on_queue(Arguments arguments);
int show_queue(Arguments arguments);
int configure_queue(Arguments arguments);
int list_queue_jobs(Arguments arguments);
int list_dead_letters(Arguments arguments);

}  // namespace coterie::cli
