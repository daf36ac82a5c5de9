// The parameters of CONFIG and of the configuration file, in one table. A parameter is
//   of the cluster   replicated: its row is in server/state/data/cluster_settings.cc;
//   of the node      a field of Settings;
//   without effect   Redis' tuning of things that Coterie does otherwise: checked and remembered;
//   fixed            shown, and refused unless it is set to what it is.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/server/connection/context/settings.h"
#include "coterie/server/state/data/cluster_settings.h"

namespace coterie::server {

struct Parameter {
  std::string_view name;
  std::string_view alias = {};  // an older name
  std::function<std::string(const Settings&)> get = {};
  // The error says what is wrong with the value. Empty: it is fixed, or of the cluster.
  std::function<Result<void>(Settings&, std::string_view)> set = {};
  const state::ClusterSetting* of_cluster = nullptr;  // instead of both
  // For a configuration file, where `get` shows an automatic value that would become a fixed one.
  std::function<std::string(const Settings&)> get_for_file = {};
  // Of a fixed one: whether it takes this value too, without any effect.
  bool (*tolerates)(const Settings&, std::string_view) = nullptr;

  bool fixed() const { return !set && of_cluster == nullptr; }
  std::string value(const Settings& node, const state::ClusterSettings& cluster) const;
  std::string value_for_file(const Settings& node, const state::ClusterSettings& cluster) const {
    return get_for_file ? get_for_file(node) : value(node, cluster);
  }
  // Changes `node`, or adds to what the cluster is to be told.
  Result<void> assign(std::string_view text, Settings& node, state::SettingValues& cluster) const;
};

std::span<const Parameter> parameters();
const Parameter* find_parameter(std::string_view name);  // any case; nullptr: none

}  // namespace coterie::server
