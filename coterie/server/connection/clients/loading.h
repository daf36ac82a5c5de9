// While an import is alone (state/data/import_record.h), or a standby is between two moments of its primary
// (state/data/standby.h), the keys are incomplete, and a client that asks for
// them gets LOADING. The importer has to compare them, so this is decided for each connection, not in the state.
#pragma once

#include <string_view>

#include "coterie/server/node/messages/catalog.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::server {

inline bool is_loading_import(const node::Catalog* catalog) {
  return catalog != nullptr && catalog->data().current_import != nullptr &&
         (catalog->data().current_import->is_alone || state::is_partial_standby(catalog->data()));
}

// REQUIRES: is_loading_import(catalog)
inline std::string_view importing_error(const node::Catalog* catalog) {
  if (state::is_standby(catalog->data())) {
    return "LOADING not executed: this standby is within a copy, so its data are not those of one "
           "moment. Try again. To read them as they are, send COTERIE IMPORT READ";
  }
  return "LOADING not executed: an import is under way, so the data are incomplete. Let it finish, "
         "or give it up with COTERIE IMPORT END. To read them as they are, send COTERIE IMPORT "
         "READ";
}

// Writes are left to the state, which refuses them.
inline bool shows_data(const state::CommandDefinition& command) {
  if (command.kind == state::CommandClass::cluster) return !command.keys.empty();
  if (command.has(state::flag_write) || command.has(state::flag_loading) ||
      command.has(state::trait_kills_scripts) || command.has(state::trait_kills_functions))
    return false;
  return command.kind == state::CommandClass::read || command.has(state::flag_readonly) ||
         command.has(state::trait_of_views) || command.reach == state::Reach::script;
}

}  // namespace coterie::server
