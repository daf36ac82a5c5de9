// See s3_store.h.
#include "coterie/operate/object_store/s3_store.h"

#include <algorithm>
#include <charconv>
#include <ctime>
#include <optional>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/date_time.h"
#include "coterie/operate/object_store/s3_client.h"
#include "coterie/operate/object_store/s3_xml.h"

namespace coterie::object_store {

namespace {

constexpr size_t s3_range_bytes = 8u << 20;
// A server that completes an upload may send next to nothing for minutes.
constexpr Duration completion_time_max = seconds(900);
// S3 cannot tell whether an upload's writer is alive. None takes this long.
constexpr std::time_t upload_seconds_max = std::time_t{24} * 3'600;

class S3Writer final : public ObjectWriter {
 public:
  S3Writer(S3Client& client, std::string key) : client_(client), key_(std::move(key)) {}
  ~S3Writer() override {
    // If this fails, remove_abandoned() does it later.
    if (!upload_.empty())
      (void)client_.send("abort",
                         {.method = "DELETE", .key = key_, .query = {{"uploadId", upload_}}});
  }

  Result<void> append(std::string_view bytes) override {
    while (!bytes.empty() && state_) {
      const size_t room = client_.settings().bytes_of_part(etags_.size()) - part_.size();
      if (room == 0) {
        state_ = upload_part();
        part_.clear();
      }
      part_ += bytes.substr(0, room);
      bytes.remove_prefix(std::min(room, bytes.size()));
    }
    return state_;
  }

  Result<void> finish() override {
    COTERIE_CHECK(state_);
    if (upload_.empty()) {
      COTERIE_CHECK(client_.send("write", {.method = "PUT", .key = key_, .body = part_}));
      return {};
    }
    COTERIE_CHECK(upload_part());
    const Result<S3Response> completed = client_.send("write", {.method = "POST",
                                                                .key = key_,
                                                                .query = {{"uploadId", upload_}},
                                                                .body = s3_completion(etags_),
                                                                .time_limit = completion_time_max});
    // The status 200 is sent before the work is done, so only the body confirms it.
    const bool is_confirmed =
        completed && completed->body.find("CompleteMultipartUploadResult") != std::string::npos;
    if (!is_confirmed && !is_stored()) {
      if (!completed) return failure_of_upload(completed.error());
      return fail(Fault::io,
                  fmt::format("cannot write s3://{}/{}: the server has not completed the upload",
                              client_.settings().bucket, key_));
    }
    upload_.clear();
    return {};
  }

 private:
  // The server does not know the upload, which is no missing input of the caller's.
  static std::unexpected<Error> failure_of_upload(const Error& error) {
    return fail(error.fault == Fault::not_found ? Fault::io : error.fault, error.message);
  }

  // A try whose answer was lost may have completed the upload. An older object of the same name must
  // not pass for it, so the size and the last bytes are compared.
  bool is_stored() {
    const size_t count = std::min(part_.size(), s3_range_bytes);
    const std::string range = fmt::format("{}-{}", uploaded_bytes_ - count, uploaded_bytes_ - 1);
    const Result<S3Response> end =
        client_.send("read", {.key = key_, .headers = {"Range: bytes=" + range}});
    return end && end->content_range == fmt::format("bytes {}/{}", range, uploaded_bytes_) &&
           end->body == std::string_view(part_).substr(part_.size() - count);
  }

  Result<void> upload_part() {
    if (etags_.size() == S3Settings::parts_max) {
      return fail(
          Fault::no_space,
          fmt::format(
              "cannot write s3://{}/{}: it needs more than {} parts. Raise COTERIE_S3_PART_MIB",
              client_.settings().bucket, key_, S3Settings::parts_max));
    }
    if (upload_.empty()) {
      COTERIE_TRY(begun, client_.send("write",
                                      {.method = "POST", .key = key_, .query = {{"uploads", ""}}}));
      COTERIE_TRY(id, parse_s3_upload_id(begun.body));
      upload_ = std::move(id);
    }
    const S3Request request{
        .method = "PUT",
        .key = key_,
        .query = {{"partNumber", std::to_string(etags_.size() + 1)}, {"uploadId", upload_}},
        .body = part_};
    Result<S3Response> stored = client_.send("write", request);
    if (!stored) return failure_of_upload(stored.error());
    etags_.push_back(std::move(stored->etag));
    uploaded_bytes_ += part_.size();
    return {};
  }

  S3Client& client_;
  std::string key_;
  std::string part_;    // not sent yet, or the last one
  std::string upload_;  // the id of the multipart upload, while there is one
  std::vector<std::string> etags_;
  uint64_t uploaded_bytes_ = 0;
  Result<void> state_;  // after an error bytes are missing, so it stays
};

// The 1234 of "bytes 0-99/1234".
std::optional<uint64_t> size_in_range(std::string_view range) {
  const std::string_view digits = range.substr(range.rfind('/') + 1);
  uint64_t size = 0;
  if (std::from_chars(digits.data(), digits.data() + digits.size(), size).ec != std::errc())
    return std::nullopt;
  return size;
}

class S3Reader final : public ObjectReader {
 public:
  S3Reader(S3Client& client, std::string key) : client_(client), key_(std::move(key)) {}

  Result<void> fetch() {
    S3Request request{
        .key = key_,
        .headers = {fmt::format("Range: bytes={}-{}", offset_, offset_ + s3_range_bytes - 1)}};
    if (!etag_.empty()) request.headers.push_back("If-Match: " + etag_);
    COTERIE_TRY(response, client_.send("read", request));
    if (response.status == 416) response.body.clear();
    // A server may answer the first range of a small or empty object with all of it.
    const bool whole = offset_ == 0 && response.status != 206;
    const std::optional<uint64_t> size =
        whole ? response.body.size() : size_in_range(response.content_range);
    const bool is_the_range =
        response.content_range.starts_with(fmt::format("bytes {}-", offset_)) &&
        !response.body.empty();
    if (!size || (!whole && *size > 0 && !is_the_range))
      return fail(
          Fault::io,
          fmt::format(
              "cannot read s3://{}/{}: the server has not sent the range that was asked for",
              client_.settings().bucket, key_));
    size_ = *size;
    etag_ = std::move(response.etag);
    piece_ = std::move(response.body);
    offset_ += piece_.size();
    unread_ = true;
    return {};
  }

  Result<std::string_view> next() override {
    if (!unread_) {
      if (offset_ >= size_) return std::string_view();
      COTERIE_CHECK(fetch());
    }
    unread_ = false;
    return std::string_view(piece_);
  }

 private:
  S3Client& client_;
  std::string key_;
  std::string etag_;
  std::string piece_;
  bool unread_ = false;
  uint64_t offset_ = 0;
  uint64_t size_ = 0;
};

class S3Store final : public ObjectStore {
 public:
  explicit S3Store(S3Settings settings) : client_(std::move(settings)) {}

  Result<std::unique_ptr<ObjectWriter>> create(const std::string& name) override {
    COTERIE_CHECK(check_object_name(name));
    return std::make_unique<S3Writer>(client_, prefix() + name);
  }

  Result<std::unique_ptr<ObjectReader>> open(const std::string& name) override {
    COTERIE_CHECK(check_object_name(name));
    auto reader = std::make_unique<S3Reader>(client_, prefix() + name);
    COTERIE_CHECK(reader->fetch());
    return reader;
  }

  Result<std::vector<ObjectInfo>> list_folder(const std::string& folder,
                                              const Meanwhile& meanwhile) override {
    if (!folder.empty()) COTERIE_CHECK(check_object_name(folder));
    const std::string begin = prefix() + (folder.empty() ? "" : folder + "/");
    std::vector<ObjectInfo> objects;
    const auto take = [&](const S3Listing& page) {
      for (const ObjectInfo& object : page.objects) {
        if (is_ours(object.name) && object.name.starts_with(begin))
          objects.push_back({object.name.substr(prefix().size()), object.size_bytes});
      }
    };
    COTERIE_CHECK(each_page({.query = {{"list-type", "2"}, {"prefix", begin}}}, take, meanwhile));
    std::ranges::sort(objects, {}, &ObjectInfo::name);
    return objects;
  }

  Result<std::vector<std::string>> folders(const Meanwhile& meanwhile) override {
    std::set<std::string> names;
    const auto take_folder_of = [&](std::string_view key) {
      const size_t slash = key.find('/', prefix().size());
      if (slash != key.npos && is_ours(key.substr(0, slash)))
        names.emplace(key.substr(prefix().size(), slash - prefix().size()));
    };
    const auto take = [&](const S3Listing& page) {
      for (const std::string& folder : page.folders) take_folder_of(folder);
      // A server that ignores the delimiter lists the objects themselves.
      for (const ObjectInfo& object : page.objects) take_folder_of(object.name);
    };
    COTERIE_CHECK(
        each_page({.query = {{"delimiter", "/"}, {"list-type", "2"}, {"prefix", prefix()}}}, take,
                  meanwhile));
    return std::vector(names.begin(), names.end());
  }

  Result<void> remove(const std::string& name) override {
    COTERIE_CHECK(check_object_name(name));
    const Result<S3Response> response =
        client_.send("remove", {.method = "DELETE", .key = prefix() + name});
    if (!response && response.error().fault != Fault::not_found)
      return std::unexpected(response.error());
    return {};
  }

  // One page of uploads at each call. A policy may forbid listing them, which must not stop a backup.
  Result<void> remove_abandoned() override {
    const Result<S3Response> response =
        client_.send("list", {.query = {{"prefix", prefix()}, {"uploads", ""}}});
    if (!response && response.error().fault == Fault::refused) return {};
    COTERIE_CHECK(response);
    COTERIE_TRY(uploads, parse_s3_uploads(response->body));
    const std::string too_old =
        utc_text({(std::time(nullptr) - upload_seconds_max) * 1'000}, to_the_second);
    for (const S3Upload& upload : uploads) {
      // Some servers state no time, or the year 1.
      if (!is_ours(upload.key) || upload.initiated < "2000" || upload.initiated >= too_old)
        continue;
      (void)client_.send(
          "abort", {.method = "DELETE", .key = upload.key, .query = {{"uploadId", upload.id}}});
    }
    return {};
  }

  std::string location() const override {
    const std::string whole = fmt::format("s3://{}/{}", client_.settings().bucket, prefix());
    return whole.substr(0, whole.size() - 1);
  }

 private:
  Result<void> each_page(S3Request request, const std::function<void(const S3Listing&)>& take,
                         const Meanwhile& meanwhile) {
    while (true) {
      COTERIE_TRY(response, client_.send("list", request));
      COTERIE_TRY(page, parse_s3_listing(response.body));
      take(page);
      if (page.continuation.empty()) return {};
      if (std::exchange(request.query["continuation-token"], page.continuation) ==
          page.continuation)
        return fail(Fault::io, fmt::format("cannot list {}: the server sends the same page again",
                                           location()));
      COTERIE_CHECK(give_way(meanwhile));
    }
  }

  const std::string& prefix() const { return client_.settings().prefix; }
  bool is_ours(std::string_view key) const {
    return key.starts_with(prefix()) && is_object_name(key.substr(prefix().size()));
  }

  S3Client client_;
};

}  // namespace

std::unique_ptr<ObjectStore> make_s3_store(S3Settings settings) {
  return std::make_unique<S3Store>(std::move(settings));
}

}  // namespace coterie::object_store
