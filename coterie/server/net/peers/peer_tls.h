// The rules for TLS between nodes (docs/secure/peer-tls.md). Both sides of a link present a certificate of
// the peers' authority, and each checks that the other's certificate names the member that it claims
// to be. The source address of a connection is never used for that.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"
#include "coterie/server/net/options/net_options.h"
#include "coterie/server/tls/credentials.h"
#include "coterie/server/tls/session.h"

namespace coterie::world {

// The N of each of its URI names of the form coterie://node/N, as written.
std::vector<std::string> node_names(const tls::Certificate& certificate);

// A certificate with node names is valid for exactly those nodes. Any other must list `host`,
// which --cluster gives for the member, among its alternative names: a wildcard would let one
// certificate pass for every member. The message begins with "the certificate".
Result<void> check_member(const tls::Certificate& certificate, NodeId member,
                          std::string_view host);
// The same for the other side of a session, with any host that `options` has for the member.
// REQUIRES: the handshake is done
Result<void> check_member(const tls::Session& session, NodeId member, const NetOptions& options);

// Whether a peer that trusts the same authorities would accept these credentials from `self`, as a
// client and as a server. Costs one handshake. REQUIRES: there is a certificate
Result<void> check_own_credentials(const tls::Credentials& credentials, NodeId self,
                                   std::string_view host);

// How long after a reload the link between two nodes is closed, so that it is authenticated again.
// The delays of one node's peers all differ, so that it stays in touch with the others
// meanwhile. REQUIRES: `options` names `peer`
Duration renewal_delay(const NetOptions& options, NodeId peer);

}  // namespace coterie::world
