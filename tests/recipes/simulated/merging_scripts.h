// The scripts of python/coterie/merging.py. The build takes them from there with merging_scripts.py.
#pragma once

namespace coterie::trial {

extern const char* const merging_write_script;
extern const char* const merging_add_script;
extern const char* const merging_remove_script;

}  // namespace coterie::trial
