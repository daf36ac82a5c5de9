// Gives a stand-in the data of Redis. A private node imports them into FOLDER.loading, and only a complete
// import is renamed to FOLDER. So a start that is killed begins again, and no client sees a part of the
// data. An earlier FOLDER becomes FOLDER.replaced. Redis' files are only read.
#pragma once

#include <functional>
#include <string>

#include "coterie/server/serve/serve.h"

namespace coterie::cli {

// `after_fork` is called before the work begins, and may start threads. Its error ends the load. The reasons
// for other errors have been printed. REQUIRES: this process has one thread and the folder's lock
Result<void> load_redis_data(const std::string& source, const server::ServeOptions& options,
                             bool loads_torn_end, const std::function<Result<void>()>& after_fork);

}  // namespace coterie::cli
