// See into_cluster.h.
#include "coterie/operate/export/into_cluster.h"

#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/operate/import/source.h"

namespace coterie::exporter {

namespace {

using importer::RdbItem;

constexpr size_t batch_bytes = 1u << 20, batch_keys = 1'000;

Result<void> check_empty(importer::Primary& primary) {
  COTERIE_TRY(keys, primary.ask({"DBSIZE"}));
  const auto libraries = primary.facts().find("number_of_libraries");
  if (keys.integer == 0 && (libraries == primary.facts().end() || libraries->second == "0"))
    return {};
  return fail(Fault::invalid,
              primary.url().address() +
                  " has keys or functions. To delete those of its whole cluster, add --replace");
}

Result<importer::Source> open_cluster(const ClusterTarget& target) {
  std::vector<client::RedisUrl> known{target.node};
  Result<importer::Source> found = importer::Source::discover(known, target.patience);
  if (!found && found.error().message.contains("NOAUTH"))
    return fail(Fault::refused,
                target.node.address() + " asks for a password: give it with --into-password-file");
  COTERIE_TRY(cluster, std::move(found));
  const auto refusal = [&](std::string_view why) {
    return fail(Fault::invalid, fmt::format("{} {}", target.node.address(), why));
  };
  if (cluster.primaries[0].facts().contains("coterie_version"))
    return refusal("is Coterie. To copy data there, use `coterie import`");
  if (!cluster.is_cluster)
    return refusal("is in no cluster. Leave out --into, and start that server with the file");
  std::bitset<state::slots> slots;
  for (importer::Primary& primary : cluster.primaries) {
    slots |= primary.slots;
    if (!target.replace) COTERIE_CHECK(check_empty(primary));
  }
  if (!slots.all())
    return refusal("is in a cluster that lacks slots: see `redis-cli --cluster check`");
  return cluster;
}

Result<void> visit_items(std::string_view file,
                         const std::function<Result<void>(const RdbItem&)>& visit) {
  COTERIE_TRY(reader, importer::RdbReader::open(file));
  for (RdbItem item;;) {
    COTERIE_TRY(has_item, reader.next(item));
    if (!has_item) return {};
    COTERIE_CHECK(visit(item));
  }
}

Result<void> check_database(const RdbItem& item) {
  if (item.kind != RdbItem::Kind::key || item.db == 0) return {};
  return fail(Fault::invalid,
              fmt::format("the key '{}' is in database {}, but a Redis Cluster has only database "
                          "0. Move or delete the keys of the others. Nothing was loaded",
                          readable(item.name, 120), item.db));
}

class Loader {
 public:
  Loader(importer::Source cluster, const ClusterTarget& target)
      : cluster_(std::move(cluster)), target_(target), batches_(cluster_.primaries.size()) {}

  Result<void> run(std::string_view file) {
    if (target_.replace) COTERIE_CHECK(empty_cluster());
    COTERIE_CHECK(visit_items(file, [this](const RdbItem& item) { return take(item); }));
    for (size_t i = 0; i < batches_.size(); ++i) COTERIE_CHECK(send(i));
    return cluster_.check_layout();
  }

 private:
  Result<void> empty_cluster() {
    for (importer::Primary& primary : cluster_.primaries) {
      COTERIE_CHECK(primary.ask({"FLUSHALL"}));
      // Before Redis 7 there are no functions.
      if (primary.facts().contains("number_of_libraries"))
        COTERIE_CHECK(primary.ask({"FUNCTION", "FLUSH"}));
    }
    return {};
  }

  // With REPLACE, because a request is sent again if its connection breaks.
  Result<void> take(const RdbItem& item) {
    if (item.kind == RdbItem::Kind::library) {
      for (importer::Primary& primary : cluster_.primaries)
        COTERIE_CHECK(primary.ask({"FUNCTION", "LOAD", "REPLACE", item.name}));
    }
    if (item.kind != RdbItem::Kind::key) return {};
    const size_t owner = cluster_.owner_of(item.name);
    importer::Requests& batch = batches_[owner];
    const int64_t deadline_ms = item.deadline_ms == state::no_deadline ? 0 : item.deadline_ms;
    batch.add({"RESTORE", item.name, std::to_string(deadline_ms), importer::payload_of(item.value),
               "ABSTTL", "REPLACE"});
    if (batch.bytes.size() < batch_bytes && batch.count < batch_keys) return {};
    return send(owner);
  }

  Result<void> send(size_t owner) {
    if (target_.is_interrupted()) return fail(Fault::timed_out, "interrupted");
    const importer::Requests batch = std::exchange(batches_[owner], {});
    if (batch.count == 0) return {};
    COTERIE_CHECK(cluster_.primaries[owner].ask(batch));
    target_.progress(keys_ += batch.count);
    return {};
  }

  importer::Source cluster_;
  const ClusterTarget& target_;
  std::vector<importer::Requests> batches_;  // for each primary
  uint64_t keys_ = 0;
};

}  // namespace

Result<void> check_cluster(const ClusterTarget& target) {
  COTERIE_CHECK(open_cluster(target));
  return {};
}

Result<void> load_into_cluster(const std::string& path, const ClusterTarget& target) {
  COTERIE_TRY(file, importer::MappedFile::open(path));
  COTERIE_CHECK(visit_items(file.bytes(), check_database));
  COTERIE_TRY(cluster, open_cluster(target));
  Result<void> loaded = Loader(std::move(cluster), target).run(file.bytes());
  if (!loaded)
    loaded.error().message +=
        ". The target has only a part of the data: run the export again with --replace";
  return loaded;
}

}  // namespace coterie::exporter
