// coterie certs: the flags of coterie/operate/certs.
#include <algorithm>
#include <cstdio>

#include <fmt/format.h>

#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/common/verbs.h"
#include "cli/operate/certs_report.h"
#include "cli/serve/serve_options.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/operate/certs/folder.h"
#include "coterie/operate/certs/layout.h"

namespace coterie::cli {

namespace {

constexpr const char* certs_usage =
    "Creates and renews the authorities and certificates for TLS.\n\n"
    "Usage: coterie certs create [FLAGS]        make the authorities, and a folder for each node\n"
    "       coterie certs client USER [FLAGS]   make a certificate that names a user\n"
    "       coterie certs list [FLAGS]          show when each certificate expires\n"
    "       coterie certs renew [FLAGS]         issue the certificates again, with new dates\n"
    "       coterie certs rotate STEP [FLAGS]   replace the authorities and all keys, in steps\n\n"
    "coterie certs create --help lists the flags, and so does --help after the other verbs.\n";

constexpr const char* certs_name = "coterie certs";

int refuse_certs_flags(std::string_view why) { return complain(certs_name, why, exit_usage); }

int refuse_certs(const Error& error) {
  return complain(certs_name, error.message,
                  error.fault == Fault::not_found ? exit_no_input
                  : error.fault == Fault::io      ? exit_cannot_create
                                                  : exit_data);
}

// The flags that all verbs have, and the work in the folder.
class CertsVerb {
 public:
  CertsVerb(const char* verb, const char* summary)
      : flags(fmt::format("coterie certs {}", verb), summary) {
    flags.text("--dir", "FOLDER", folder, "the folder with the authorities");
    flags.on("--json", as_json, "print the result as JSON");
  }

  void declare_days() { flags.number("--days", "N", days_, "how long new certificates are valid"); }

  template <class Work>
  int change(certs::Folder::IfMissing if_missing, std::string_view next_step, Work work) const {
    if (days_ < 1 || days_ > certs::lifetime_days_max)
      return refuse_certs_flags(
          fmt::format("--days: {} is not from 1 to {}", days_, certs::lifetime_days_max));
    const auto opened = certs::Folder::open(folder, if_missing, tls::wall_clock(),
                                            certs::days(static_cast<int64_t>(days_)));
    if (!opened) return refuse_certs(opened.error());
    const Result<void> done = work(**opened);
    const std::vector<certs::Path>& written = (*opened)->written();
    if (done || !written.empty()) {
      const std::string text =
          as_json ? written_json(written) : written_text(written, done ? next_step : "");
      std::fputs(text.c_str(), stdout);
    }
    return done ? exit_done : refuse_certs(done.error());
  }

  std::string folder = "./certs";
  bool as_json = false;
  Flags flags;

 private:
  uint64_t days_ = certs::lifetime_days_usual;
};

// Every certificate expires within this time.
constexpr uint64_t horizon_days_max = 36'500;

Duration horizon_of(uint64_t days) {
  return certs::days(static_cast<int64_t>(std::min(days, horizon_days_max)));
}

Result<std::vector<certs::NodeHosts>> nodes_to_certify(const std::string& cluster,
                                                       const std::vector<std::string>& hosts) {
  COTERIE_TRY(addresses, parse_cluster(cluster));
  std::vector<certs::NodeHosts> nodes;
  for (const auto& [node, address] : addresses) {
    COTERIE_TRY(host, certs::canonical_host(address.host));
    nodes.push_back({node.value, host});
  }
  if (nodes.empty()) nodes.push_back({1, "localhost"});
  for (const std::string_view given : hosts) {
    const size_t equals = given.find('=');
    const bool for_all = equals == std::string_view::npos;
    COTERIE_TRY(host, certs::canonical_host(for_all ? given : given.substr(equals + 1)));
    bool used = false;
    for (certs::NodeHosts& one : nodes) {
      if (!for_all && read_whole_number(given.substr(0, equals)).value_or(0) != one.node) continue;
      one.client_hosts.push_back(host);
      used = true;
    }
    if (!used) {
      return fail(Fault::invalid,
                  fmt::format("--host: '{}' names no node of --cluster", readable(given)));
    }
  }
  return nodes;
}

int create_certificates(Arguments arguments) {
  std::string cluster;
  std::vector<std::string> hosts;
  CertsVerb verb("create",
                 "Makes two authorities, and for each node a folder for `coterie serve --tls-dir`. "
                 "What exists is kept, so the same command adds a node or a host.");
  verb.flags.text("--cluster", "1=HOST:PORT,...", cluster,
                  "as for coterie serve; without it, there is one node");
  verb.flags.texts("--host", "[NODE=]HOST", hosts,
                   "more names or addresses at which clients reach all nodes, or one node");
  verb.declare_days();
  if (const auto code = verb.flags.parse(arguments)) return *code;
  const auto nodes = nodes_to_certify(cluster, hosts);
  if (!nodes) return refuse_certs_flags(nodes.error().message);
  return verb.change(certs::Folder::IfMissing::create,
                     "Give each node its folder (coterie serve --tls-dir FOLDER), and clients the "
                     "file ca.crt.\nKeep ca.key and peer-ca.key away from the nodes.",
                     [&](certs::Folder& folder) { return folder.create(*nodes); });
}

int certify_client(Arguments arguments) {
  std::string user;
  CertsVerb verb("client", "Makes a client's certificate, whose common name is a user.");
  verb.flags.argument("user", user, "the name of the user", true);
  verb.declare_days();
  if (const auto code = verb.flags.parse(arguments)) return *code;
  if (const Result<void> valid = certs::check_user_name(user); !valid)
    return refuse_certs_flags(valid.error().message);
  return verb.change(certs::Folder::IfMissing::fail,
                     "It logs in its user on nodes that have --tls-auth-clients-user CN.",
                     [&](certs::Folder& folder) { return folder.add_client(user); });
}

int show_certificates(Arguments arguments) {
  uint64_t within = 30;
  CertsVerb verb("list",
                 "Lists the certificates in a folder, which may also be a node's. Exit code 1: one "
                 "of them is not valid, or expires soon.");
  verb.flags.number("--within", "DAYS", within, "how many days count as soon");
  if (const auto code = verb.flags.parse(arguments)) return *code;
  const WallTime now = tls::wall_clock();
  const auto listed = certs::list_certificates(verb.folder, now, horizon_of(within));
  if (!listed) return refuse_certs(listed.error());
  std::fputs((verb.as_json ? listing_json(*listed, now) : listing_table(*listed, now)).c_str(),
             stdout);
  const bool good =
      std::ranges::all_of(*listed, [](const auto& one) { return one.problem.empty(); });
  return good ? exit_done : exit_no;
}

int renew_certificates(Arguments arguments) {
  uint64_t within = horizon_days_max;
  CertsVerb verb("renew",
                 "Issues the certificates again, with the same names and keys. An authority that "
                 "would end before them is extended.");
  verb.flags.number("--within", "DAYS", within, "renew only what expires within so many days");
  verb.declare_days();
  if (const auto code = verb.flags.parse(arguments)) return *code;
  return verb.change(
      certs::Folder::IfMissing::fail,
      "Copy these files to their nodes and clients. Nodes reload them by themselves.",
      [&](certs::Folder& folder) { return folder.renew(horizon_of(within)); });
}

int rotate_authorities(Arguments arguments) {
  using enum certs::RotationStep;
  std::string name, which = "both";
  CertsVerb verb("rotate",
                 "Replaces authorities without an outage. After each step, copy the folders to all "
                 "nodes and clients.");
  verb.flags.argument(
      "step", name,
      "add: trust a new authority too; reissue: let it issue all certificates, with "
      "new keys; retire: stop trusting the old one",
      true);
  verb.flags.choice("--authority", {"both", "clients", "peers"}, which, "which one to replace");
  verb.declare_days();
  if (const auto code = verb.flags.parse(arguments)) return *code;
  if (name != "add" && name != "reissue" && name != "retire")
    return refuse_certs_flags(
        fmt::format("the step '{}' is not add, reissue or retire", readable(name)));
  const certs::RotationStep step = name == "add" ? add : name == "reissue" ? reissue : retire;
  std::string next = "Copy these files to their nodes and clients.";
  if (step != retire) {
    next += fmt::format(" When all of them use the files, run the step `{}`.",
                        step == add ? "reissue" : "retire");
  }
  return verb.change(certs::Folder::IfMissing::fail, next,
                     [&](certs::Folder& folder) -> Result<void> {
                       if (which != "peers")
                         COTERIE_CHECK(folder.rotate(certs::clients_authority, step));
                       if (which != "clients")
                         COTERIE_CHECK(folder.rotate(certs::peers_authority, step));
                       return {};
                     });
}

}  // namespace

int manage_certificates(Arguments arguments) {
  const Result<int> code = run_named_verb(arguments,
                                          {{"create", create_certificates},
                                           {"client", certify_client},
                                           {"list", show_certificates},
                                           {"renew", renew_certificates},
                                           {"rotate", rotate_authorities}},
                                          certs_usage);
  if (code) return *code;
  return refuse_certs_flags(code.error().message + " (see coterie certs --help)");
}

}  // namespace coterie::cli
