// See certificate.h.
#include "coterie/server/tls/certificate.h"

#include <ctime>
#include <optional>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "coterie/base/text/date_time.h"
#include "coterie/base/text/readable.h"

namespace coterie::tls {

namespace {

std::string_view bytes_of(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<size_t>(ASN1_STRING_length(text))};
}

std::string printed(const X509_NAME* name) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> out(BIO_new(BIO_s_mem()), BIO_free);
  if (out == nullptr) return {};
  constexpr unsigned long escapes =
      ASN1_STRFLGS_ESC_MSB | ASN1_STRFLGS_ESC_CTRL | ASN1_STRFLGS_ESC_2253;
  X509_NAME_print_ex(out.get(), name, 0, XN_FLAG_RFC2253 & ~escapes);
  char* text = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(out.get(), &text));
  return size == 0 ? "no subject" : readable({text, size});
}

std::optional<WallTime> time_of(const ASN1_TIME* time) {
  std::tm parts{};
  if (time == nullptr || ASN1_TIME_to_tm(time, &parts) != 1) return std::nullopt;
  return WallTime{int64_t{::timegm(&parts)} * 1'000};
}

// None: one of them is malformed.
std::optional<std::vector<std::string>> common_names(const X509_NAME* subject) {
  std::vector<std::string> names;
  for (int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1); at >= 0;
       at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) {
    unsigned char* text = nullptr;
    const int size =
        ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
    if (size < 0) return std::nullopt;
    names.emplace_back(text, text + size);
    OPENSSL_free(text);
  }
  return names;
}

void add_alternative_names(Certificate& certificate) {
  auto* names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate.x509.get(), NID_subject_alt_name, nullptr, nullptr));
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    int kind = 0;
    const auto* value =
        static_cast<ASN1_STRING*>(GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &kind));
    if (kind == GEN_DNS) certificate.dns_names.emplace_back(bytes_of(value));
    if (kind == GEN_URI) certificate.uris.emplace_back(bytes_of(value));
    if (kind != GEN_IPADD) continue;
    const std::string_view address = bytes_of(value);
    if (address.size() != sizeof(in_addr) && address.size() != sizeof(in6_addr)) continue;
    char text[INET6_ADDRSTRLEN] = "";
    ::inet_ntop(address.size() == sizeof(in_addr) ? AF_INET : AF_INET6, address.data(), text,
                sizeof text);
    certificate.ip_addresses.emplace_back(text);
  }
  GENERAL_NAMES_free(names);
}

}  // namespace

Result<Certificate> Certificate::of(x509_st* certificate) {
  X509_up_ref(certificate);
  Certificate result;
  result.x509 = {certificate, X509_free};
  result.subject = printed(X509_get_subject_name(certificate));
  result.issuer = printed(X509_get_issuer_name(certificate));
  add_alternative_names(result);
  const auto common = common_names(X509_get_subject_name(certificate));
  const auto not_before = time_of(X509_get0_notBefore(certificate));
  const auto not_after = time_of(X509_get0_notAfter(certificate));
  if (!common || !not_before || !not_after) {
    ERR_clear_error();
    return fail(Fault::invalid, fmt::format("({}) has a malformed name or date", result.subject));
  }
  // To a program that reads it as a C string, "admin\0x" is "admin".
  const Certificate& named = result;
  for (const std::vector<std::string>* names : {&*common, &named.dns_names, &named.uris}) {
    for (const std::string& name : *names) {
      if (name.find('\0') == std::string::npos) continue;
      return fail(Fault::invalid, fmt::format("({}) has a NUL byte in the name '{}'",
                                              result.subject, readable(name)));
    }
  }
  if (common->size() == 1) result.common_name = common->front();
  result.not_before = *not_before;
  result.not_after = *not_after;
  return result;
}

bool Certificate::is_valid_for(std::string_view host, HostMatch match) const {
  if (host.ends_with('.')) host.remove_suffix(1);
  // To OpenSSL a leading dot means any name below.
  if (host.empty() || host.starts_with('.') || host.find('\0') != std::string_view::npos)
    return false;
  const std::string without_zone(host.substr(0, host.find('%')));
  constexpr int not_an_address = -2;
  const int as_address = X509_check_ip_asc(x509.get(), without_zone.c_str(), 0);
  if (as_address != not_an_address) return as_address == 1;
  const unsigned flags = match == HostMatch::usual
                             ? X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS
                             : X509_CHECK_FLAG_NO_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT;
  return X509_check_host(x509.get(), host.data(), host.size(), flags, nullptr) == 1;
}

std::string Certificate::hosts() const {
  std::vector<std::string> all = dns_names;
  in6_addr ignored{};
  const bool is_address = ::inet_pton(AF_INET, common_name.c_str(), &ignored) == 1 ||
                          ::inet_pton(AF_INET6, common_name.c_str(), &ignored) == 1;
  if (all.empty() && !common_name.empty() && !is_address) all.push_back(common_name);
  all.insert(all.end(), ip_addresses.begin(), ip_addresses.end());
  return all.empty() ? "no host" : readable(fmt::format("{}", fmt::join(all, ", ")));
}

std::string date_text(WallTime time) {
  return utc_text(time, "{}-{:02}-{:02} {:02}:{:02}:{:02} UTC");
}

WallTime wall_clock() {
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME, &now);
  return {int64_t{now.tv_sec} * 1'000 + now.tv_nsec / 1'000'000};
}

}  // namespace coterie::tls
