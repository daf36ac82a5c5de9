// Makes the source and the sink that the flags describe. See pipe_flags.h.
#include <cstdlib>
#include <filesystem>

#include <fmt/format.h>

#include "cli/files.h"
#include "cli/transfer/pipe_flags.h"
#include "coterie/base/crc32c.h"
#include "coterie/base/readable.h"
#include "coterie/base/written_text.h"
#include "coterie/client/changes/feed_reader.h"
#include "coterie/tools/pipe/coterie_sink.h"
#include "coterie/tools/pipe/feed_source.h"
#include "coterie/tools/pipe/folder_sink.h"
#include "coterie/tools/pipe/stream_source.h"

namespace coterie::cli {

namespace {

using From = PipeFlags::From;
using To = PipeFlags::To;

// The client would ignore the number, and so read or write other keys than the user means.
Result<void> check_database_zero(std::string_view flag, std::string_view url) {
  const std::string_view end = url.substr(std::min(url.rfind('/'), url.size()));
  const bool is_number = end.size() > 1 && end.find_first_not_of("0123456789", 1) == end.npos;
  if (!is_number || end == "/0") return {};
  return fail(Fault::invalid, fmt::format("{}: a pipe works in database 0 only", flag));
}

Result<client::Client> client_of_to_flag(const PipeFlags& given) {
  Result<std::vector<client::RedisUrl>> urls = client::parse_redis_urls(given.destination);
  if (!urls) return fail(Fault::invalid, "--to: " + urls.error().message);
  COTERIE_CHECK(check_database_zero("--to", given.destination));
  for (client::RedisUrl& url : *urls) {
    if (!given.to_password_file.empty()) {
      COTERIE_TRY(password, read_password_file(given.to_password_file));
      url.password = password.text;
      url.password_file = given.to_password_file;
    }
    url.ca_file = given.to_ca_file;
    url.cert_file = given.to_cert_file;
    url.key_file = given.to_key_file;
  }
  return client::Client::create({.urls = *std::move(urls)});
}

Result<std::unique_ptr<pipe::Sink>> coterie_sink_for(const PipeSetting& setting,
                                                     pipe::SinkOptions options) {
  const PipeFlags& given = setting.given;
  COTERIE_TRY(target,
              given.destination.empty() ? client_of_pipe(setting) : client_of_to_flag(given));
  pipe::CoterieOptions coterie{given.to_stream, given.to_prefix, given.to_type == "json"};
  coterie.say = setting.say;
  if (given.runs() && given.reads_coterie()) {
    COTERIE_TRY(origin, client_of_pipe(setting));
    COTERIE_TRY(is_same,
                given.destination.empty()
                    ? Result<bool>(true)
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
  const std::string all = fmt::format(
      "{}\n{}\n{}", description, place,
      given.tables.schema.empty() ? given.table : given.tables.schema + "." + given.table);
  return fmt::format("coterie:pipe:{{{}}}:feed:{:08x}", given.name, crc32c(all));
}

}  // namespace

Result<client::Client> client_of_pipe(const PipeSetting& setting) {
  const char* inherited = setting.given.has_url() ? nullptr : std::getenv("COTERIE_URL");
  COTERIE_CHECK(inherited == nullptr ? check_database_zero("--url", setting.cluster.address())
                                     : check_database_zero("$COTERIE_URL", inherited));
  return setting.cluster.client();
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

pipe::Origin origin_of_pipe(const PipeFlags& given, const std::optional<pipe::Checkpoint>& stored) {
  const std::string by_key = given.key.empty() ? "" : " by the key " + readable(given.key);
  if (given.from == From::files) return {.description = "files" + by_key};
  if (given.from == From::feed)
    return {.description = "the feed " + readable(given.feed, SIZE_MAX), .feed = given.feed};
  if (given.from == From::stream)
    return {.description = "the stream " + readable(given.stream, SIZE_MAX) + by_key,
            .stream = given.stream};
  std::string description = "the keys";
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
  pipe::FeedSourceOptions options{
      .feed = origin.feed, .prefixes = given.prefixes, .for_mirror = for_mirror};
  if (given.feed_mebibytes > 0) options.feed_bytes = given.feed_mebibytes << 20;
  return pipe::make_feed_source(std::move(client), std::move(options), std::move(reading));
}

}  // namespace coterie::cli
