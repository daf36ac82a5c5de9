// The limits that the hub enforces in its turn: on idle time, and on the memory and the incomplete
// requests of all clients together.
#pragma once

namespace coterie::server {

class Services;

void close_idle(Services& services);
void share_output(Services& services);
void share_input(Services& services);

}  // namespace coterie::server
