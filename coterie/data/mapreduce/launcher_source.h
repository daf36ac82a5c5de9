// The text of launcher.py. It is compiled in, so that it is wherever the program is.
#pragma once

namespace coterie::map_reduce {

const char* launcher_source();

}  // namespace coterie::map_reduce
