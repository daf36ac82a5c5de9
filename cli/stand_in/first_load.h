// Gives a new stand-in the data of Redis. A private node imports them into FOLDER.loading, and only a
// complete import is renamed to FOLDER. So a start that is killed begins again, and no client sees a
// part of the data. Redis' files are only read.
#pragma once

#include <string>

#include "cli/stand_in/translation.h"
#include "coterie/server/serve/serve.h"

namespace coterie::cli {

// The file that Redis would load from the current folder. Empty: there is none.
std::string redis_data_to_load(const Translation& translation);

// The reasons for an error have been printed.
// REQUIRES: this process has one thread and the folder's lock, and `options.data` does not exist
Result<void> load_redis_data(const std::string& source, const server::ServeOptions& options);

}  // namespace coterie::cli
