// The certificates in a folder and in the folders directly below it, with what is wrong with each.
// It needs no authority's key, so it also works on the copy of a node's folder.
#pragma once

#include <string>
#include <vector>

#include "coterie/operate/certs/pem_files.h"

namespace coterie::certs {

struct Listed {
  Path file;  // relative to the folder
  Subject subject;
  tls::Certificate certificate;  // without `x509` if the file cannot be read
  std::string problem;           // empty: none
};

// Ordered by file. The copies of an authority's file are left out unless they differ from it. To
// expire within `horizon` counts as a problem. Fault::not_found: there is no certificate.
Result<std::vector<Listed>> list_certificates(const Path& top, WallTime now, Duration horizon);

}  // namespace coterie::certs
