// The files that Valkey writes from 9.2 on with `rdbcompression lz4` or `zstd`: a header of seven bytes,
// and the whole RDB file as one frame (docs/formats/rdb.md).
#pragma once

#include <string>

#include "coterie/operate/import/spool.h"

namespace coterie::importer {

// Unpacks such a file into `spool_directory`, and keeps the commands that follow its frame. Any other file is
// returned as it is. Fault::no_space is that of the spool. The other errors continue the sentence "The file ...".
Result<MappedFile> unpacked_file(const MappedFile& file, const std::string& spool_directory);

}  // namespace coterie::importer
