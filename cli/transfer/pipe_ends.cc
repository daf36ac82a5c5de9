// Makes the source and the sink that the flags describe. See pipe_flags.h.
#include <charconv>
#include <filesystem>

#include <fmt/format.h>

#include "cli/transfer/pipe_flags.h"
#include "coterie/base/crc32c.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/client/changes/feed_reader.h"
#include "coterie/data/pipe/coterie_sink.h"
#include "coterie/data/pipe/feed_source.h"
#include "coterie/data/pipe/folder_sink.h"
#include "coterie/data/pipe/stream_source.h"

namespace coterie::cli {

namespace {

using From = PipeFlags::From;
using To = PipeFlags::To;

// How the description of a source outside database 0 begins.
constexpr std::string_view other_database = "database ";

Result<client::Client> client_of_to_flag(const PipeFlags& given) {
  const auto written = client::parse_redis_urls(given.destination, given.to_login.context());
  if (!written) return fail(Fault::invalid, "--to: " + written.error().message);
  COTERIE_TRY(urls, given.to_login.apply(*written));
  return client::Client::create({.urls = std::move(urls)});
}

Result<std::unique_ptr<pipe::Sink>> coterie_sink_for(const PipeSetting& setting,
                                                     pipe::SinkOptions options) {
  const PipeFlags& given = setting.given;
  COTERIE_TRY(target,
              given.destination.empty() ? client_of_pipe(setting) : client_of_to_flag(given));
  pipe::CoterieOptions coterie{given.to_stream, given.to_prefix, given.to_type == "json"};
  coterie.merges = given.merge;
  coterie.refuses_rounding =
      coterie.as_documents && given.from == From::files && !given.tables.cast;
  if (given.runs() && given.reads_coterie()) {
    COTERIE_TRY(origin, client_of_pipe(setting));
    COTERIE_TRY(is_same,
                given.destination.empty() || origin.database() != target.database()
                    ? Result<bool>(given.destination.empty())
                    : pipe::is_same_cluster(origin, target, {.stop = setting.source_stop}));
    if (is_same) {
      coterie.read_prefixes = given.prefixes;
      coterie.read_stream = given.stream;
    }
    if (is_same && given.from == From::feed) {
      COTERIE_TRY(feed, changes::feed_info(origin, given.feed, {.stop = setting.source_stop}));
      coterie.read_prefixes = feed.prefixes;
    }
    COTERIE_CHECK(pipe::check_for_feedback(coterie, options));
  }
  return pipe::make_coterie_sink(std::move(target), std::move(coterie), std::move(options));
}

std::vector<std::string> names_in_list(std::string_view list) {
  std::vector<std::string> names;
  while (!list.empty()) {
    const size_t comma = std::min(list.find(','), list.size());
    names.emplace_back(without_blanks(list.substr(0, comma)));
    list.remove_prefix(std::min(comma + 1, list.size()));
  }
  return names;
}

// The same for the same command, so that a feed is used again when its table or folder was deleted.
std::string feed_name_for(const PipeFlags& given, const std::string& description) {
  std::error_code ignored;
  std::string place = given.destination;
  if (given.to == To::folder) place = std::filesystem::absolute(place, ignored).string();
  if (given.to != To::folder)
    place = place.substr(place.rfind('@') + 1, place.find('?') - place.rfind('@') - 1);
  if (given.to == To::keys || given.to == To::stream) {
    const auto urls = client::parse_redis_urls(given.destination, {.has_password = true});
    if (urls && urls->front().database != 0) place += fmt::format("/{}", urls->front().database);
  }
  const std::string all = fmt::format(
      "{}\n{}\n{}", description, place,
      given.tables.schema.empty() ? given.table : given.tables.schema + "." + given.table);
  return fmt::format("coterie:pipe:{{{}}}:feed:{:08x}", given.name, crc32c(all));
}

}  // namespace

Result<client::Client> client_of_pipe(const PipeSetting& setting) {
  COTERIE_TRY(urls, setting.cluster.urls());
  return setting.cluster.client(std::move(urls));
}

Result<client::Client> client_of_origin(const PipeSetting& setting, const pipe::Origin& origin) {
  const std::string& source = origin.description;
  uint32_t database = 0;
  if (source.starts_with(other_database))
    std::from_chars(source.data() + other_database.size(), source.data() + source.size(), database);
  COTERIE_TRY(urls, setting.cluster.urls());
  if (urls.front().written.database && urls.front().database != database)
    setting.say(fmt::format("the stored pipe reads database {}, not that of the URL", database));
  for (client::RedisUrl& url : urls) url.database = database;
  return setting.cluster.client(std::move(urls));
}

Result<std::unique_ptr<pipe::Sink>> make_pipe_sink(const PipeSetting& setting) {
  const PipeFlags& given = setting.given;
  pipe::SinkOptions options{.name = given.name,
                            .keyed = given.reads_changes() || !given.key.empty(),
                            .key_field = given.key,
                            .may_replace_rows = given.restart,
                            .stop = setting.sink_stop};
  if (given.to == To::postgres) return postgres_sink_for(setting, options);
  if (given.to != To::folder) return coterie_sink_for(setting, std::move(options));
  return pipe::make_folder_sink(
      {given.destination, given.format, names_in_list(given.columns), given.part_kibibytes << 10,
       given.keep_formulas, setting.say, given.tables.shape},
      std::move(options));
}

pipe::Origin origin_of_pipe(const PipeSetting& setting,
                            const std::optional<pipe::Checkpoint>& stored) {
  const PipeFlags& given = setting.given;
  const std::string by_key = given.key.empty() ? "" : " by the key " + readable(given.key);
  if (given.from == From::files) return {.description = "files" + by_key};
  const auto urls = setting.cluster.urls();  // whoever connects reports a mistake in them
  const uint32_t database = urls ? urls->front().database : 0;
  const std::string whose = database == 0 ? "the" : fmt::format("{}{}'s", other_database, database);
  if (given.from == From::feed)
    return {.description = whose + " feed " + readable(given.feed, SIZE_MAX), .feed = given.feed};
  if (given.from == From::stream)
    return {.description = whose + " stream " + readable(given.stream, SIZE_MAX) + by_key,
            .stream = given.stream};
  std::string description = whose + " keys";
  for (const std::string& prefix : given.prefixes)
    description += " " + readable(prefix, SIZE_MAX) + "*";
  if (given.snapshot) return {.description = description, .is_snapshot = true};
  if (stored && stored->origin.description == description && stored->origin.owns_feed)
    return stored->origin;
  return {.description = description, .feed = feed_name_for(given, description), .owns_feed = true};
}

std::string destination_of_pipe(const PipeFlags& given) {
  if (given.to == To::stream) return "the stream " + readable(given.to_stream, SIZE_MAX);
  return given.to == To::keys ? "the keys " + readable(given.to_prefix, SIZE_MAX) + "*" : "";
}

Result<std::unique_ptr<pipe::Source>> make_pipe_source(const PipeSetting& setting,
                                                       const pipe::Origin& origin,
                                                       pipe::Sink& sink) {
  const PipeFlags& given = setting.given;
  if (given.from == From::files) return file_source_for(setting, sink);
  const bool for_mirror = sink.is_mirror();
  COTERIE_TRY(client, client_of_pipe(setting));
  COTERIE_CHECK(client.read({"PING"}, {.stop = setting.source_stop}));
  pipe::ReadingOptions reading{given.once, given.accept_gaps, given.batch, setting.source_stop,
                               setting.say};
  if (given.from == From::stream)
    return pipe::make_stream_source(std::move(client), given.stream, std::move(reading));
  reading.accepts_gaps |= for_mirror;
  pipe::FeedSourceOptions options{.feed = origin.feed,
                                  .prefixes = given.prefixes,
                                  .for_mirror = for_mirror,
                                  .accepts_loss = given.accept_loss};
  if (given.to == To::keys)
    options.groups = given.command.empty() ? pipe::Groups::dumped : pipe::Groups::lost;
  if (given.feed_mebibytes > 0) options.feed_bytes = given.feed_mebibytes << 20;
  return pipe::make_feed_source(std::move(client), std::move(options), std::move(reading));
}

}  // namespace coterie::cli
