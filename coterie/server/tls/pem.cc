// The two parsers of credentials.h. They find the PEM blocks and tidy them; OpenSSL decodes them.
#include <algorithm>
#include <cstring>

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/text_decoder.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/tls/credentials.h"

namespace coterie::tls {

namespace {

struct PemBlock {
  std::string label;  // "CERTIFICATE"
  std::string text;   // from BEGIN to END, as OpenSSL wants it

  std::unique_ptr<BIO, decltype(&BIO_free)> reader() const {
    return {BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), BIO_free};
  }
};

// Text that was pasted from YAML or a mail is indented, or has empty lines.
std::string tidy_lines(std::string_view body) {
  std::string lines;
  while (!body.empty()) {
    const std::string_view whole = body.substr(0, body.find('\n'));
    body.remove_prefix(std::min(body.size(), whole.size() + 1));
    const std::string_view line = without_blanks(whole);
    if (line.empty()) continue;
    lines.append(line).append(line.starts_with("DEK-Info:") ? "\n\n" : "\n");  // the last header
  }
  return lines;
}

// At least one. `converter` is the subcommand of openssl that converts such a file from DER.
Result<std::vector<PemBlock>> pem_blocks(std::string_view bytes, std::string_view converter) {
  constexpr std::string_view begin = "-----BEGIN ", dashes = "-----";
  const Result<std::string> written = decode_text(bytes);
  std::string_view rest = written ? std::string_view(*written) : bytes;
  if (rest.find_first_not_of(" \t\n") == std::string_view::npos)
    return fail(Fault::invalid, "is empty");
  std::vector<PemBlock> blocks;
  for (size_t at = rest.find(begin); at != std::string_view::npos; at = rest.find(begin)) {
    rest.remove_prefix(at + begin.size());
    const std::string_view label = rest.substr(0, std::min(rest.find(dashes), rest.find('\n')));
    rest.remove_prefix(std::min(rest.size(), label.size() + dashes.size()));
    const std::string end = fmt::format("-----END {}-----", label);
    const std::string_view body = rest.substr(0, rest.find(end));
    if (body.size() == rest.size() || body.find(begin) != std::string_view::npos) {
      return fail(Fault::invalid,
                  fmt::format("is cut short: block {} has no END line", blocks.size() + 1));
    }
    rest.remove_prefix(body.size() + end.size());
    blocks.push_back({std::string(label),
                      fmt::format("{}{}{}\n{}{}\n", begin, label, dashes, tidy_lines(body), end)});
  }
  if (!blocks.empty()) return blocks;
  constexpr char der_sequence = 0x30;
  if (bytes.front() == der_sequence && !written) {
    return fail(Fault::invalid,
                fmt::format("is binary (DER or PKCS #12), not PEM: convert it with `openssl {} "
                            "-inform der` or `openssl pkcs12`",
                            converter));
  }
  return fail(Fault::invalid, "is not PEM: it has no line that starts with -----BEGIN");
}

std::unexpected<Error> holds_only(const std::vector<PemBlock>& blocks, std::string_view wanted) {
  return fail(Fault::invalid, fmt::format("holds no {}: its first block is a {}", wanted,
                                          readable(blocks.front().label, 40)));
}

// Without a callback, OpenSSL would ask at the terminal.
int give_password(char* buffer, int size, int /*writing*/, void* given) {
  const std::string_view password = given == nullptr ? "" : *static_cast<std::string_view*>(given);
  if (password.empty() || password.size() > static_cast<size_t>(size)) return -1;
  std::memcpy(buffer, password.data(), password.size());
  return static_cast<int>(password.size());
}

}  // namespace

Result<std::vector<Certificate>> parse_certificates(std::string_view bytes) {
  COTERIE_TRY(blocks, pem_blocks(bytes, "x509"));
  std::vector<Certificate> certificates;
  for (const PemBlock& block : blocks) {
    if (!block.label.ends_with("CERTIFICATE")) continue;
    const std::unique_ptr<X509, decltype(&X509_free)> x509(
        PEM_read_bio_X509_AUX(block.reader().get(), nullptr, give_password, nullptr), X509_free);
    ERR_clear_error();
    if (x509 == nullptr) {
      return fail(Fault::invalid, fmt::format("is damaged: certificate {} cannot be decoded",
                                              certificates.size() + 1));
    }
    Result<Certificate> certificate = Certificate::of(x509.get());
    if (!certificate)
      return fail(Fault::invalid, "cannot be used: the certificate " + certificate.error().message);
    certificates.push_back(*std::move(certificate));
  }
  if (certificates.empty()) return holds_only(blocks, "certificate");
  return certificates;
}

Result<std::shared_ptr<evp_pkey_st>> parse_private_key(std::string_view bytes,
                                                       std::string_view password) {
  COTERIE_TRY(blocks, pem_blocks(bytes, "pkey"));
  const auto block = std::ranges::find_if(
      blocks, [](const PemBlock& one) { return one.label.ends_with("PRIVATE KEY"); });
  if (block == blocks.end()) return holds_only(blocks, "private key");
  const bool encrypted = block->label.starts_with("ENCRYPTED") ||
                         block->text.find("Proc-Type: 4,ENCRYPTED") != std::string::npos;
  if (encrypted && password.empty()) {
    return fail(Fault::invalid,
                "is encrypted, and no password was given: decrypt it with `openssl pkey`");
  }
  EVP_PKEY* key = PEM_read_bio_PrivateKey(block->reader().get(), nullptr, give_password, &password);
  ERR_clear_error();
  if (key != nullptr) return std::shared_ptr<evp_pkey_st>(key, EVP_PKEY_free);
  if (encrypted)
    return fail(Fault::invalid, "cannot be decrypted with the password that was given");
  return fail(Fault::invalid,
              fmt::format("holds a {} that is damaged or of a kind that TLS cannot use",
                          readable(block->label, 40)));
}

}  // namespace coterie::tls
