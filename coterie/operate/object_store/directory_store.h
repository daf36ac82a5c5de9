// An ObjectStore in a directory. An object is written under a hidden name, synced and then renamed.
// Only the owner may read what is created, because a backup holds all data.
#pragma once

#include <memory>
#include <string>

#include "coterie/operate/object_store/object_store.h"

namespace coterie::object_store {

std::unique_ptr<ObjectStore> make_directory_store(std::string directory);

}  // namespace coterie::object_store
