// See compressed_file.h.
#include "coterie/operate/import/compressed_file.h"

#include <memory>

#include <fmt/format.h>
#include <lz4frame.h>
#include <zstd.h>

namespace coterie::importer {

namespace {

// The magic, the header's version, the codec, a reserved byte, and the kind of the content.
constexpr std::string_view lz4_header("VCS\1\1\0\1", 7), zstd_header("VCS\1\2\0\1", 7);

struct UnpackedPart {
  size_t taken = 0, given = 0;
  bool ends_frame = false;
  const char* error = nullptr;
};

template <class Unpack>
Result<MappedFile> unpack_frame(std::string_view rest, const std::string& spool_directory,
                                Unpack unpack) {
  COTERIE_TRY(spool, SpoolFile::create(spool_directory));
  std::string buffer(1 << 20, '\0');
  for (UnpackedPart part; !part.ends_frame;) {
    part = unpack(rest, buffer);
    if (part.error != nullptr)
      return fail(Fault::corrupt, fmt::format("is damaged ({}): copy it again", part.error));
    if (part.taken + part.given == 0 && !part.ends_frame) {
      return fail(Fault::corrupt,
                  "is truncated. Copy it again, after the server has finished writing it");
    }
    COTERIE_CHECK(spool->append(std::string_view(buffer).substr(0, part.given)));
    rest.remove_prefix(part.taken);
  }
  COTERIE_CHECK(spool->append(rest));
  return spool->map();
}

Result<MappedFile> unpack_lz4(std::string_view frame, const std::string& spool_directory) {
  LZ4F_dctx* created = nullptr;
  if (LZ4F_isError(LZ4F_createDecompressionContext(&created, LZ4F_VERSION)) != 0)
    return fail(Fault::io, "cannot be unpacked, for lack of memory");
  const std::shared_ptr<LZ4F_dctx> context(created, LZ4F_freeDecompressionContext);
  return unpack_frame(frame, spool_directory, [&](std::string_view in, std::string& out) {
    size_t taken = in.size(), given = out.size();
    const size_t left = LZ4F_decompress(created, out.data(), &given, in.data(), &taken, nullptr);
    return UnpackedPart{taken, given, left == 0,
                        LZ4F_isError(left) != 0 ? LZ4F_getErrorName(left) : nullptr};
  });
}

Result<MappedFile> unpack_zstd(std::string_view frame, const std::string& spool_directory) {
  const std::shared_ptr<ZSTD_DCtx> context(ZSTD_createDCtx(), ZSTD_freeDCtx);
  if (context == nullptr) return fail(Fault::io, "cannot be unpacked, for lack of memory");
  return unpack_frame(frame, spool_directory, [&](std::string_view in, std::string& out) {
    ZSTD_inBuffer from{in.data(), in.size(), 0};
    ZSTD_outBuffer to{out.data(), out.size(), 0};
    const size_t left = ZSTD_decompressStream(context.get(), &to, &from);
    return UnpackedPart{from.pos, to.pos, left == 0,
                        ZSTD_isError(left) != 0 ? ZSTD_getErrorName(left) : nullptr};
  });
}

}  // namespace

Result<MappedFile> unpacked_file(const MappedFile& file, const std::string& spool_directory) {
  const std::string_view bytes = file.bytes();
  if (!bytes.starts_with("VCS")) return file;
  if (bytes.starts_with(lz4_header))
    return unpack_lz4(bytes.substr(lz4_header.size()), spool_directory);
  if (bytes.starts_with(zstd_header))
    return unpack_zstd(bytes.substr(zstd_header.size()), spool_directory);
  return fail(Fault::invalid,
              "is compressed in a way that Valkey 9.2 does not write: save it again with "
              "`rdbcompression yes`");
}

}  // namespace coterie::importer
