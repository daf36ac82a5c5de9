// What the verbs of `coterie standby` share: the flags that name two clusters, the links to them, and the
// comparison of their safeguards.
#pragma once

#include <optional>
#include <string>

#include <boost/json/object.hpp>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "coterie/operate/backup/cluster_source.h"
#include "coterie/operate/standby/cluster_link.h"

namespace coterie::cli {

class StandbyRun {
 public:
  enum class From : uint8_t { absent, optional, required };
  // What messages call the clusters of --from and --url.
  struct Names {
    const char *from, *url;
  };

  StandbyRun(std::string_view verb, const std::string& summary, From from,
             Names names = {"the primary", "the standby"});

  // None: the links exist, and have not connected yet. Otherwise the exit code.
  std::optional<int> open(Arguments arguments);

  const std::string& who() const { return who_; }
  // These three print, and return the exit code.
  int wrong(const std::string& mistake) const;
  int failed(const Error& error) const;
  int report(const boost::json::object& object, const std::string& text,
             int code = exit_done) const;

  Flags flags;
  std::optional<ClusterFlags> cluster;
  std::optional<standby::ClusterLink> primary, standby;  // of --from, if it is given, and of --url

 private:
  Result<std::vector<client::RedisUrl>> urls_of_primary(const client::RedisUrl& of_standby);

  const std::string who_;
  const From needs_;
  const Names names_;
  std::optional<backup::ClusterSource> primary_source_, standby_source_;
  std::string from_, patience_ = "30s";
  GivenLogin from_login_{"--from-"};
};

// The flag --drop-safeguards, and the comparison that it relaxes.
class SafeguardCheck {
 public:
  explicit SafeguardCheck(Flags& flags);

  Result<uint32_t> dropped() const;
  // Both REQUIRE: dropped(). Fault::refused: the standby lacks one.
  Result<void> compare(standby::ClusterLink& primary, standby::ClusterLink& standby) const;
  // A gap must outlast the patience, because users protect the standby only once they are copied.
  Result<void> watch(standby::ClusterLink& primary, standby::ClusterLink& standby);

 private:
  Result<uint32_t> lacked(standby::ClusterLink& primary, standby::ClusterLink& standby) const;

  std::string given_;
  Instant compare_at_{INT64_MIN}, end_at_ = Instant::never();
};

}  // namespace coterie::cli
