// See export_into.h.
#include "cli/transfer/export_into.h"

namespace coterie::cli {

IntoFlags::IntoFlags(Flags& flags) {
  flags.text("--into", "URL", url_,
             "a node of an empty Redis Cluster, into which the file is then loaded");
  flags.text("--into-user", "NAME", login_.user, "log in to that cluster as this user");
  flags.text("--into-password-file", "FILE", login_.password_file, "the file with its password");
  flags.text("--into-cacert", "FILE", login_.ca_file,
             "for TLS: the authorities to trust for that cluster");
  flags.text("--into-cert", "FILE", login_.cert_file, "for TLS: the certificate to show to it");
  flags.text("--into-key", "FILE", login_.key_file, "the private key of that certificate");
}

Result<std::optional<exporter::ClusterTarget>> IntoFlags::target(bool replace,
                                                                 Duration patience) const {
  constexpr uint16_t port_of_redis = 6379;
  if (url_.empty()) {
    if ((login_.user + login_.password_file + login_.ca_file + login_.cert_file + login_.key_file)
            .empty())
      return std::nullopt;
    return fail(Fault::invalid, "the flags that begin with --into- need --into");
  }
  auto given = client::parse_redis_urls(
      url_, {.port = port_of_redis, .has_password = !login_.password_file.empty()});
  if (!given) return fail(Fault::invalid, "--into: " + given.error().message);
  if (given->size() > 1 || given->front().database != 0)
    return fail(Fault::invalid,
                "--into: name one node, without a database. The others are found through it");
  drop_client_options(*given);
  COTERIE_TRY(urls, login_.apply(*given));
  return exporter::ClusterTarget{urls.front(), replace, patience};
}

}  // namespace coterie::cli
