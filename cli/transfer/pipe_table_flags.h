// The flags of `coterie pipe` for its files (docs/data/pipe-files.md) and for PostgreSQL
// (docs/data/pipe-postgresql.md).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "cli/common/flags.h"
#include "coterie/base/result.h"
#include "coterie/data/pipe/column.h"
#include "coterie/data/pipe/sink.h"
#include "coterie/data/pipe/source.h"

namespace coterie::cli {

struct PipeSetting;

struct PipeTableFlags {
  void add_file_flags(Flags& flags);
  void add_postgres_flags(Flags& flags);
  // After parsing. Fault::invalid is a usage error.
  Result<void> check(const Flags& flags, bool reads_files, bool writes_postgres) const;

  std::string format, encoding, separator, quote, escape, decimal, dates, header, schema;
  std::vector<std::string> text_columns, nulls;
  uint64_t header_line = 0, data_line = 0;
  bool short_rows = false, ignore_extra_columns = false, cast = false;

  // The source of files fills this in for the sink.
  std::shared_ptr<pipe::RowShape> shape = std::make_shared<pipe::RowShape>();
};

Result<std::unique_ptr<pipe::Sink>> postgres_sink_for(const PipeSetting& setting,
                                                      const pipe::SinkOptions& options);
// Reads all files once, and tells the user what it has detected.
Result<std::unique_ptr<pipe::Source>> file_source_for(const PipeSetting& setting, pipe::Sink& sink);

}  // namespace coterie::cli
