// A configuration file in TOML as a flat list of settings, named as the flags of `coterie serve`
// without their dashes:
//
//   node = 1
//   listen = "10.0.0.1:7379"
//   insecure-network = true
//   [cluster]
//   1 = "10.0.0.1:7579"
//   2 = "10.0.0.2:7579"
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/connection/context/settings.h"

namespace coterie::cli {

struct Setting {
  std::string text;   // as a flag would take it
  std::string place;  // "coterie.toml:4:1", line and column, for messages
};
using Settings = std::map<std::string, Setting>;

// The table `cluster` becomes the text that --cluster takes. Fault::not_found: no such file;
// Fault::invalid: with the place of what is wrong, a name that is no setting too.
Result<Settings> read_config_file(const std::string& path);
Result<Settings> parse_config(std::string_view content, const std::string& path);

// An error if the file sets nothing, or has a [cluster] without nodes. That is what remains of a file
// that was not saved completely, and it would turn a member of a cluster into a single node.
Result<void> check_not_empty(const Settings& settings, const std::string& path);

// The file that parse_config() turns into these settings.
std::string config_text(const Settings& settings);

// Whether the text is another way to write the value, as "100mb" is for 104857600.
bool text_means(std::string_view text, const server::ParameterValue& value);

// CONFIG REWRITE. Values that the file names are replaced where they stand, others are added unless
// they are the default; all else stays, comments too.
Result<std::string> with_values(std::string content, const std::string& path,
                                const std::vector<server::ParameterValue>& values);
Result<void> rewrite_config_file(const std::string& path,
                                 const std::vector<server::ParameterValue>& values);

// An error about "--fsync" with the place where `settings` has it; another as it is.
Error with_place(Error error, const Settings& settings);

}  // namespace coterie::cli
