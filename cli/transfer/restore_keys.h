// coterie restore --url: brings a key, a prefix or a database back into a running cluster (docs/operate/undo.md).
#pragma once

#include <cstdint>
#include <string>

#include "cli/operate/cluster_flags.h"
#include "cli/transfer/undo_flags.h"
#include "coterie/operate/undo/plan.h"

namespace coterie::cli {

class KeyRestore {
 public:
  // The flags that both forms of a restore have.
  struct Backup {
    std::string from, chain;
    backup::Moment at;
    const store::Keyring* keys = nullptr;
    bool accepts_loss = false;
  };

  explicit KeyRestore(Flags& flags);  // declares its own flags, and --json

  // The rest is for after parsing.
  bool json() const { return cluster_.json(); }
  bool is_asked_for() const;
  int run(const Backup& given) const;  // returns the exit code

 private:
  struct Request {
    undo::PastQuestion question;
    undo::PlanRules rules;
  };

  Result<Request> read_request(const Backup& given) const;
  Result<undo::PastKeys> read_backup(const Backup& given, const Request& request,
                                     const undo::LiveCluster::Identity& target) const;
  Result<int> restore(const Backup& given, const Request& request,
                      undo::LiveCluster& cluster) const;

  const Flags& flags_;
  ClusterFlags cluster_;
  SelectionFlags selection_;
  undo::CauseFilter causes_;
  std::string until_, as_, patience_ = "30s";
  uint64_t to_db_ = 0;
  bool overwrites_ = false, is_dry_run_ = false, may_be_other_cluster_ = false;
};

}  // namespace coterie::cli
