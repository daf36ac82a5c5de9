// See s3_xml.h.
#include "coterie/operate/object_store/s3_xml.h"

#include <algorithm>
#include <sstream>

#include <boost/property_tree/xml_parser.hpp>
#include <fmt/format.h>

namespace coterie::object_store {

namespace {

using XmlTree = boost::property_tree::ptree;

// The parser calls itself for each level of nesting. S3's documents have a handful.
bool is_nested_deeply(std::string_view xml) {
  int depth = 0;
  for (size_t i = 0; i + 1 < xml.size() && depth <= 32; ++i) {
    if (xml[i] == '<' && xml[i + 1] != '/' && xml[i + 1] != '?') ++depth;
    if (xml.substr(i, 2) == "</" || xml.substr(i, 2) == "/>") depth = std::max(depth - 1, 0);
  }
  return depth > 32;
}

Result<XmlTree> xml_root(std::string_view xml, const char* name) {
  const auto other = [] {
    return fail(Fault::io, "the server's answer is not one of S3: check AWS_ENDPOINT_URL");
  };
  if (is_nested_deeply(xml)) return other();
  try {
    std::istringstream stream{std::string(xml)};
    XmlTree document;
    boost::property_tree::read_xml(stream, document);
    return document.get_child(name);
  } catch (const boost::property_tree::ptree_error&) {
    return other();
  }
}

std::string xml_text(const XmlTree& element, const char* name) {
  const auto child = element.get_child_optional(name);
  return child ? child->data() : "";
}

}  // namespace

std::string S3Refusal::quoted() const {
  return code.empty() ? "" : fmt::format(" {:?}", code + ": " + message);
}

std::map<std::string, std::string> parse_sts_credentials(std::string_view xml,
                                                         const std::string& action) {
  const std::string path = fmt::format("{0}Response.{0}Result.Credentials", action);
  std::map<std::string, std::string> fields;
  for (const auto& [name, element] : xml_root(xml, path.c_str()).value_or(XmlTree()))
    fields[name] = element.data();
  return fields;
}

S3Refusal parse_s3_refusal(std::string_view xml) {
  Result<XmlTree> root = xml_root(xml, "Error");
  if (!root) root = xml_root(xml, "ErrorResponse.Error");
  if (!root) return {};
  return {xml_text(*root, "Code").substr(0, 100), xml_text(*root, "Message").substr(0, 300)};
}

Result<S3Listing> parse_s3_listing(std::string_view xml) {
  COTERIE_TRY(root, xml_root(xml, "ListBucketResult"));
  S3Listing listing;
  for (const auto& [name, element] : root) {
    if (name == "Contents")
      listing.objects.push_back({xml_text(element, "Key"), element.get<uint64_t>("Size", 0)});
    if (name == "CommonPrefixes") listing.folders.push_back(xml_text(element, "Prefix"));
  }
  if (xml_text(root, "IsTruncated") != "true") return listing;
  listing.continuation = xml_text(root, "NextContinuationToken");
  if (listing.continuation.empty())
    return fail(Fault::io,
                "the server lists only some of the objects: it must support ListObjectsV2");
  return listing;
}

Result<std::vector<S3Upload>> parse_s3_uploads(std::string_view xml) {
  COTERIE_TRY(root, xml_root(xml, "ListMultipartUploadsResult"));
  std::vector<S3Upload> uploads;
  for (const auto& [name, element] : root) {
    if (name == "Upload")
      uploads.push_back({xml_text(element, "Key"), xml_text(element, "UploadId"),
                         xml_text(element, "Initiated")});
  }
  return uploads;
}

Result<std::string> parse_s3_upload_id(std::string_view xml) {
  COTERIE_TRY(root, xml_root(xml, "InitiateMultipartUploadResult"));
  std::string id = xml_text(root, "UploadId");
  if (id.empty()) return fail(Fault::io, "the server has not named the upload that it began");
  return id;
}

std::string s3_completion(const std::vector<std::string>& etags) {
  std::string xml = "<CompleteMultipartUpload xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">";
  for (size_t i = 0; i < etags.size(); ++i) {
    xml += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", i + 1,
                       boost::property_tree::xml_parser::encode_char_entities(etags[i]));
  }
  return xml + "</CompleteMultipartUpload>";
}

}  // namespace coterie::object_store
