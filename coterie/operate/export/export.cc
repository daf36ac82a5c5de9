// See export.h.
#include "coterie/operate/export/export.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/client.h"
#include "coterie/operate/export/users.h"
#include "coterie/operate/failover/attempts.h"
#include "coterie/operate/import/connection.h"
#include "coterie/os/files.h"

namespace coterie::exporter {

namespace {

namespace rdb = state::rdb;

constexpr std::string_view announcement = "$EOF:";
constexpr size_t mark_bytes = 40, checksum_bytes = 8;
constexpr size_t beginning_bytes_max = 4u << 20;  // far more than any manifest

Result<void> check_written(int error, const std::string& path) {
  if (error == 0) return {};
  return fail(Fault::no_space,
              fmt::format("cannot write {}: {}. Name a file in a writable folder with enough room",
                          readable(path), std::generic_category().message(error)));
}

Result<void> check_place(const std::string& path, bool replace) {
  std::error_code ignored;  // writing will tell
  const auto found = std::filesystem::symlink_status(path, ignored);
  if (!exists(found) || (is_regular_file(found) && replace)) return {};
  return fail(Fault::no_space,
              readable(path) + (is_regular_file(found)
                                    ? " exists: choose another name, or add --replace"
                                    : " is not an ordinary file: name the file to write"));
}

Result<void> check_places(const Options& options) {
  for (const std::string& path : {options.path, options.users_path}) {
    if (!path.empty() && !options.only_reports) COTERIE_CHECK(check_place(path, options.replace));
  }
  return {};
}

Result<void> commit_draft(std::optional<os::DraftFile>& draft, const std::string& path) {
  if (!draft) return {};
  COTERIE_CHECK(check_written(draft->commit(path), path));
  return check_written(os::sync_folder(std::filesystem::path(path).parent_path()), path);
}

// One attempt at one node. Fault::io: another one may succeed.
class Download {
 public:
  Download(const Options& options, importer::Connection node)
      : options_(options), node_(std::move(node)) {}

  Result<Report> run() {
    std::optional<os::DraftFile> draft, users_draft;
    COTERIE_CHECK(begin_draft(draft, options_.path));
    COTERIE_CHECK(begin_draft(users_draft, options_.users_path));
    Result<ClusterUsers> users = ClusterUsers();
    if (!options_.users_path.empty()) users = fetch_users(node_);
    if (!users) return std::unexpected(users.error());
    COTERIE_TRY(mark, request(draft.has_value()));
    COTERIE_TRY(manifest, read_manifest());
    Report report{std::move(manifest), 0, users->by_name.size()};
    const std::string acl_file =
        options_.users_path.empty() ? "" : add_users(*users, report.manifest);
    if (options_.only_reports || (report.manifest.has_losses() && !options_.force)) return report;
    if (users_draft)
      COTERIE_CHECK(check_written(users_draft->append(acl_file), options_.users_path));
    if (draft) {
      COTERIE_TRY(bytes, copy_until(mark, *draft));
      report.bytes = bytes;
    }
    COTERIE_CHECK(check_places(options_));
    // Data without their users would be open to everybody.
    COTERIE_CHECK(commit_draft(users_draft, options_.users_path));
    COTERIE_CHECK(commit_draft(draft, options_.path));
    return report;
  }

 private:
  Result<void> begin_draft(std::optional<os::DraftFile>& draft, const std::string& path) const {
    if (path.empty() || options_.only_reports) return {};
    return check_written(draft.emplace(path + ".part-").error(), path);
  }

  // Returns the ACL file.
  std::string add_users(const ClusterUsers& users, rdb::Manifest& manifest) const {
    std::erase_if(manifest.remarks,
                  [](const rdb::Remark& one) { return one.what == "the file lacks users"; });
    const auto of_data = static_cast<std::ptrdiff_t>(manifest.remarks.size());
    std::string file = acl_file_for(users, *rdb::Target::parse(options_.target), manifest);
    if (options_.path.empty())
      manifest = {.remarks = {manifest.remarks.begin() + of_data, manifest.remarks.end()}};
    return file;
  }

  std::unexpected<Error> failure(Fault fault, std::string_view why) const {
    return fail(fault, fmt::format("{}: {}", node_.address(), why));
  }

  std::unexpected<Error> refusal(std::string_view line) const {
    if (line.starts_with('-')) line.remove_prefix(1);
    const std::string said = readable(line, 1'000);
    if (line.starts_with("NOAUTH"))
      return failure(Fault::refused, said + " Log in with --user and --password-file");
    if (line.starts_with("NOPERM"))
      return failure(Fault::refused, said + ". An export needs %R~* +dump +sync +replconf");
    // The node has asked all others for the value.
    if (line.find("no peer has supplied") != line.npos) return failure(Fault::corrupt, said);
    if (importer::is_temporary(line)) return failure(Fault::io, said);
    return failure(Fault::invalid,
                   "an export needs Coterie 0.5 or later on all nodes. The server says: " + said);
  }

  Result<void> receive() {
    const Instant deadline = client::now() + options_.patience;
    while (!options_.is_interrupted() && client::now() < deadline) {
      const Result<std::string_view> bytes = node_.bytes(milliseconds(100));
      if (!bytes) return fail(Fault::io, bytes.error().message);
      unread_ += *bytes;
      if (!bytes->empty()) return {};
    }
    return failure(Fault::io, "no reply in time");
  }

  // A node sends line feeds while it looks through its keys. Unlike Connection::line(), this can be interrupted.
  Result<std::string> ask(std::initializer_list<std::string_view> words) {
    importer::Requests request;
    request.add(words);
    COTERIE_CHECK(node_.send(request.bytes));
    size_t end = std::string::npos;
    while (end == std::string::npos) {
      if (unread_.size() > beginning_bytes_max) return refusal(unread_);
      COTERIE_CHECK(receive());
      end = unread_.erase(0, unread_.find_first_not_of('\n')).find("\r\n");
    }
    std::string line = unread_.substr(0, end);
    unread_.erase(0, end + 2);
    return line;
  }

  // Returns the mark that follows the file.
  Result<std::string> request(bool writes_data) {
    const bool takes_any = options_.may_be_plaintext || !writes_data;
    COTERIE_TRY(agreed,
                ask({"REPLCONF", "capa", "eof", "capa", takes_any ? "eof" : "no-encrypted-data",
                     "rdb-only", "1", "rdb-for", options_.target}));
    if (agreed.starts_with("-ENCRYPTED")) {
      return failure(Fault::refused,
                     "it encrypts its disk, and an RDB file cannot be encrypted. To write the data "
                     "unencrypted, add --plaintext");
    }
    if (agreed != "+OK") return refusal(agreed);
    COTERIE_TRY(line, ask({"SYNC"}));
    if (!line.starts_with(announcement) || line.size() != announcement.size() + mark_bytes)
      return refusal(line);
    return line.substr(announcement.size());
  }

  Result<rdb::Manifest> read_manifest() {
    while (unread_.size() <= beginning_bytes_max) {
      if (auto manifest = rdb::Manifest::read(unread_)) return *std::move(manifest);
      COTERIE_CHECK(receive());
    }
    return failure(Fault::corrupt, "the file has a damaged beginning. Try another node");
  }

  // Returns the size of the file. What could be its checksum and the mark is held back.
  Result<uint64_t> copy_until(std::string_view mark, os::DraftFile& draft) {
    uint64_t bytes = 0, checksum = 0;
    while (true) {
      const size_t held = std::min(unread_.size(), checksum_bytes + mark_bytes);
      const std::string_view body(unread_.data(), unread_.size() - held);
      checksum = rdb::checksum(body, checksum);
      COTERIE_CHECK(check_written(draft.append(body), options_.path));
      options_.progress(bytes += body.size());
      if (unread_.erase(0, body.size()).ends_with(mark)) break;
      COTERIE_CHECK(receive());
    }
    unread_.resize(checksum_bytes);
    if (rdb::Reader(unread_).little_endian(checksum_bytes) != checksum)
      return failure(Fault::corrupt, "the file has a wrong checksum. Try another node");
    COTERIE_CHECK(check_written(draft.append(unread_), options_.path));
    return bytes + checksum_bytes;
  }

  const Options& options_;
  importer::Connection node_;
  std::string unread_;
};

}  // namespace

Result<Report> export_file(const Options& options) {
  COTERIE_CHECK(check_places(options));
  client::Router router({.urls = options.nodes, .seed = client::random_bits()}, client::now());
  std::optional<Result<Report>> outcome;  // one that no further attempt would change
  bool has_connected = false;
  const auto attempt = [&](client::RouteId route) -> Result<void> {
    if (options.is_interrupted()) return {};
    COTERIE_TRY(node, importer::Connection::open(router.url(route), options.patience));
    has_connected = true;
    Result<Report> report = Download(options, std::move(node)).run();
    if (!report && report.error().fault == Fault::io) return std::unexpected(report.error());
    outcome = std::move(report);
    return {};
  };
  const auto try_for = [&](Duration time) {
    return failover::try_nodes(router,
                               {.kind = client::CallKind::ask, .retry_until = client::now() + time},
                               {client::now, importer::pause_for}, attempt);
  };
  // A wrong address fails at once. Patience is for a cluster that is busy, or that loses a node.
  Result<void> tried = try_for({});
  if (!tried && has_connected) tried = try_for(options.patience);
  if (outcome) return *std::move(outcome);
  if (tried || options.is_interrupted())
    return fail(Fault::timed_out, "interrupted. No file was written");
  if (!has_connected || tried.error().fault == Fault::refused)
    return std::unexpected(tried.error());
  return fail(Fault::timed_out,
              tried.error().message + ". No file was written: run the export again");
}

}  // namespace coterie::exporter
